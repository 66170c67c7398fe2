// A program's own exporter of spans. It includes only public headers.

#include <gtest/gtest.h>

#include <troupe/module.hpp>
#include <troupe/simulation.hpp>
#include <troupe/span_feed.hpp>
#include <troupe/tracing.hpp>

namespace troupe {
namespace {

struct own_exporter : node_module {
  explicit own_exporter(const module_context& node)
      : parts(node.parts),
        feed(open_span_feed(node.parts)),
        tiny_feed(open_span_feed(node.parts, {.max_bytes = 1})) {}

  [[nodiscard]] trace_id record(std::string_view name) const {
    trace_id trace{7, 9};
    trace_span span = start_span(parts.traces, name, trace);
    span.set("shop.items", 3);
    span.fail(errc::unavailable);
    return trace;
  }
  [[nodiscard]] std::vector<ended_span> take(std::string_view name) const {
    std::vector<ended_span> found;
    feed->take([&](const ended_span& each) {
      if (each.operation->name == name) found.push_back(each);
    });
    return found;
  }

  module_parts parts;
  std::unique_ptr<span_feed> feed;
  std::unique_ptr<span_feed> tiny_feed;
};

TEST(a_span_feed, samples_and_gets_each_span_once_without_the_module_for_tracing) {
  options settings;
  settings.log.level = "off";
  node host(settings, {module_of<own_exporter>()});
  const auto& exporter = host.find_module<own_exporter>();
  (void)exporter.record("checkout");
  EXPECT_TRUE(exporter.take("checkout").empty());
  exporter.feed->set_sampling({sampler_kind::all});
  const trace_id trace = exporter.record("checkout");
  const std::vector<ended_span> spans = exporter.take("checkout");
  ASSERT_EQ(spans.size(), 1U);
  EXPECT_EQ(spans[0].trace.position.span, trace.position.span);
  EXPECT_EQ(spans[0].code, errc::unavailable);
  EXPECT_EQ(spans[0].details->attributes.at(0), (span_attribute{"shop.items", std::int64_t{3}}));
  EXPECT_TRUE(exporter.take("checkout").empty());
  EXPECT_EQ(exporter.feed->dropped(), 0U);
  EXPECT_EQ(exporter.tiny_feed->dropped(), 1U);
  EXPECT_THROW(exporter.feed->offer_exemplar(1, trace, {}, {}), std::out_of_range);
}

TEST(a_span_feed, shares_the_spans_with_the_module_for_tracing_whoever_takes_them_first) {
  simulation world;
  world.node("n", {tracing_module(), module_of<own_exporter>()});
  const auto& exporter = world.find_module<own_exporter>("n");
  auto& traces = world.find_module<tracing_handle>("n");
  EXPECT_EQ(exporter.feed->node_name(), "n");
  const trace_id trace = exporter.record("packing");
  EXPECT_EQ(exporter.take("packing").size(), 1U);
  (void)exporter.record("shipping");
  const std::string shown = *traces.show(trace);
  EXPECT_PRED_FORMAT2(testing::IsSubstring, "packing", shown);
  EXPECT_PRED_FORMAT2(testing::IsSubstring, "shipping", shown);
  EXPECT_EQ(exporter.take("shipping").size(), 1U);
}

}  // namespace
}  // namespace troupe
