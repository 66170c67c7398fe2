#include <gtest/gtest.h>
#include <troupe/rng.hpp>
#include <troupe/support/text.hpp>

#include "actors/modules/tracing/latency.hpp"
#include "actors/modules/tracing/root_cause.hpp"
#include "actors/modules/tracing/service_map.hpp"
#include "actors/modules/tracing/trace_index.hpp"
#include "actors/modules/tracing/waterfall.hpp"
#include "tests/actors/modules/tracing/span_maker.hpp"
#include "tests/support/contains.hpp"

namespace troupe::tracing {
namespace {

using namespace std::chrono_literals;

struct trace_analysis : testing::Test, span_maker {
  [[nodiscard]] trace_tree tree() const { return assemble(spans).at(0); }
  [[nodiscard]] root_cause cause() const { return find_root_cause(assemble(spans)); }

  void add_order(std::uint64_t trace, bool fails) {
    const errc code = fails ? errc::internal : errc::none;
    add(trace, {{1, 0, "checkout", 0, 9, code},
                {2, 1, "cart", 1, 8, code},
                {3, 2, "stock", 2, 7, code, "n2"}});
  }
};

TEST_F(trace_analysis, the_critical_path_leaves_out_the_faster_of_parallel_calls) {
  add(1, {{1, 0, "shop", 0, 100},
          {2, 1, "slow", 10, 80},
          {3, 1, "fast", 20, 50},
          {4, 1, "last", 85, 95}});
  std::vector<duration> critical;
  std::ranges::transform(tree().spans, std::back_inserter(critical), &tree_span::critical);
  EXPECT_EQ(critical, (std::vector<duration>{20ms, 70ms, 0ms, 10ms}));
  EXPECT_EQ(tree().spans[0].own, 20ms);
}

TEST_F(trace_analysis, a_child_that_ends_just_after_its_parent_stays_on_the_critical_path) {
  add(1, {{1, 0, "shop", 0, 100}, {2, 1, "stock", 10, 110}});
  add(2, {{1, 0, "shop", 0, 100}, {2, 1, "stock", 10, 111}});
  EXPECT_EQ(assemble(spans).at(0).spans[1].critical, 90ms);
  EXPECT_EQ(assemble(spans).at(1).spans[1].critical, 0ms);
}

TEST_F(trace_analysis,
       any_parents_and_times_give_a_tree_whose_critical_path_is_as_long_as_its_root) {
  for (std::uint64_t seed = 1; seed <= 500; ++seed) {
    rng random(seed);
    spans.clear();
    for (std::uint64_t id = 1; id <= 12; ++id) {
      const int start = random.between(0, 50);
      add(1, {{id, random.below(14), "a", start, start + random.between(0, 50), errc::none,
               std::to_string(random.below(2))}});
    }
    spans.push_back(spans.front());
    const trace_tree whole = tree();
    duration critical{0};
    for (const tree_span& each : whole.spans) critical += each.critical;
    ASSERT_EQ(whole.spans.size(), 12U) << "seed " << seed;
    ASSERT_EQ(critical, whole.root().elapsed()) << "seed " << seed;
  }
}

TEST_F(trace_analysis, missing_parents_and_circles_are_shown_as_such) {
  add(1, {{1, 0}, {2, 99}, {3, 4}, {4, 3}, {5, 5}});
  EXPECT_EQ(tree().root().id(), 1U);
  EXPECT_EQ(tree().orphans(), 3U);
  EXPECT_TRUE(contains(waterfall_text(tree()), "its parent is missing"));
}

TEST_F(trace_analysis, clocks_that_are_300_seconds_apart_are_corrected) {
  for (const int skew : {-300'000, 300'000}) {
    spans.clear();
    add(1, {{1, 0, "stock", 0, 10, errc::none, "n1", span_kind::client},
            {2, 1, "stock", skew + 2, skew + 8, errc::none, "n2", span_kind::server},
            {3, 2, "disk", skew + 3, skew + 4, errc::none, "n2"}});
    EXPECT_EQ(tree().spans[2].data.start - tree().root().start, 3ms);
    EXPECT_TRUE(contains(waterfall_text(tree()), "clocks differ by 300 s"));
  }
}

TEST_F(trace_analysis, a_chain_of_a_million_spans_is_analysed_and_shown_in_part) {
  spans.assign(1'000'000, make(1, {.code = errc::internal}));
  for (std::size_t index = 0; index < spans.size(); ++index) {
    spans[index].parent = index;
    spans[index].trace.position.span = index + 1;
  }
  const std::vector<trace_tree> traces = assemble(std::move(spans));
  EXPECT_TRUE(contains(waterfall_text(traces.at(0)), "and 998,000 more spans"));
  EXPECT_EQ(find_root_cause(traces).suspects.at(0).failed_requests, 1);
}

TEST_F(trace_analysis, latency_is_weighted_and_names_what_the_slow_requests_share) {
  for (std::uint64_t trace = 1; trace <= 12; ++trace) {
    add(trace, {{1, 0, "shop", 0, 10}, {2, 1, "stock", 1, 9}}, 0.0625F);
    add(100 + trace, {{1, 0, "shop", 0, 95}, {2, 1, "stock", 1, 94, errc::none, "n2"}});
  }
  const latency_report report = analyse_latency(assemble(spans));
  const operation_latency& shop = report.operations.at(1);
  EXPECT_EQ(std::tuple(shop.count, shop.p90, shop.p99, shop.own, shop.waiting),
            std::tuple(204, 10ms, 95ms, 2ms, 13ms));
  const slow_requests& slow = report.slow.at(0);
  EXPECT_EQ(slow.times.at(0).place, "stock");
  EXPECT_EQ(slow.times.at(0).time, 85ms);
  EXPECT_EQ(slow.traits.at(0).text, "stock on n2");
  const service_link link = map_services(assemble(spans)).at(1);
  EXPECT_EQ(std::tuple(link.caller, link.callee, link.calls), std::tuple("shop", "stock", 204));
}

TEST_F(trace_analysis, a_surge_of_failures_is_followed_to_where_it_begins) {
  for (std::uint64_t trace = 1; trace <= 320; ++trace) add_order(trace, trace > 300);
  EXPECT_EQ(cause().summary,
            "stock on n2 failed first (internal); 20 failures of checkout follow from it");
  EXPECT_EQ(cause().suspects.at(0).path, (std::vector<std::string>{"stock", "cart", "checkout"}));
}

TEST_F(trace_analysis, as_many_failures_that_are_spread_evenly_name_no_cause) {
  EXPECT_TRUE(contains(cause().summary, "there are no traces"));
  for (std::uint64_t trace = 1; trace <= 320; ++trace) add_order(trace, trace % 16 == 0);
  EXPECT_FALSE(cause().is_known());
  EXPECT_EQ(cause().suspects.at(0).service, "stock");
}

TEST_F(trace_analysis, a_missed_deadline_belongs_to_the_call_that_used_up_the_time) {
  constexpr errc late = errc::deadline_exceeded;
  add(1, {{1, 0, "shop", 0, 70}, {2, 1, "stock", 0, 5}, {3, 1, "bank", 5, 70}});
  add(2, {{1, 0, "shop", 0, 100, late}, {2, 1, "stock", 0, 45}, {3, 1, "bank", 45, 100, late}});
  const std::vector<trace_tree> traces = assemble(spans);
  EXPECT_EQ(find_root_cause(traces.at(1), traces).suspects.at(0).service, "stock");
  EXPECT_FALSE(find_root_cause(traces.at(0), traces).is_known());
}

TEST_F(trace_analysis, a_failure_is_followed_through_unmarked_spans_and_a_status_of_422) {
  add(1, {{1, 0},
          {2, 1, "cart", 0, 1, errc::poisoned},
          {3, 2, ""},
          {4, 3, ""},
          {5, 4, "stock", 0, 1, errc::poisoned}});
  EXPECT_TRUE(cause().suspects.at(0).failed_requests == 0 && !tree().root().has_failed());
  spans.front().status = 422;
  EXPECT_EQ(cause().summary,
            "stock on n1 failed first (poisoned); 1 failure of shop follows from it");
}

TEST_F(trace_analysis, a_server_without_a_span_for_its_call_keeps_its_own_failures) {
  for (std::uint64_t trace = 1; trace <= 100; ++trace) {
    const errc code = trace > 80 ? errc::internal : errc::none;
    add(trace, {{1, 0, "shop", 0, 9, code, "n1", span_kind::server},
                {2, 1, "stock", 1, 8, errc::none, "n2", span_kind::server}});
  }
  EXPECT_TRUE(cause().summary.starts_with("shop on n1 failed first")) << cause().summary;
}

TEST_F(trace_analysis, failures_count_if_the_file_lacks_the_first_caller) {
  add(1, {{2, 1, "stock", 0, 5, errc::internal}});
  EXPECT_EQ(cause().suspects.at(0).failed_requests, 1);
}

TEST_F(trace_analysis, the_cause_is_unknown_if_the_spans_of_the_failing_node_are_missing) {
  for (std::uint64_t trace = 1; trace <= 50; ++trace) {
    add(trace, {{.code = errc::internal, .role = span_role::hop}});
    spans.back().has_reply = true;
  }
  EXPECT_TRUE(cause().summary.starts_with("The cause is not known")) << cause().summary;
}

TEST_F(trace_analysis, an_index_joins_kept_and_foreign_spans_as_assemble_does) {
  for (std::uint64_t trace = 1; trace <= 40; ++trace) add_order(trace, trace > 30);
  add(41, {{1, 0, "search"}});
  trace_store store;
  store.configure(1U << 20U);
  std::vector<span> others;
  for (const span& ended : spans) {
    if (ended.id() == 3 || ended.trace.high % 10 == 0) others.push_back(ended);
    if (ended.id() != 3 && ended.trace.high % 20 != 0) store.add(ended);
  }
  const trace_index index(store.share_since(0s), others);
  std::string walked;
  index.all().for_each([&](const trace_tree& found) { walked += waterfall_text(found); });
  EXPECT_EQ(walked, join(assemble(spans), "", [](const auto& all) { return waterfall_text(all); }));
  EXPECT_EQ(find_root_cause(index.all()).summary, cause().summary);
  const trace_index of_stock(store.share_since(0s), others, "stock");
  EXPECT_EQ(of_stock.size(), 40U);
  EXPECT_FALSE(of_stock.find(numbered_trace(41)));
}

}  // namespace
}  // namespace troupe::tracing
