#include <troupe/module.hpp>
#include <troupe/pipeline.hpp>
#include <troupe/pipeline_inlet.hpp>
#include <troupe/simulation.hpp>
#include <troupe/span_feed.hpp>

#include <gtest/gtest.h>

#include <set>

#include <scoring.hpp>

namespace troupe::pipeline_tests {
namespace {

using namespace std::chrono_literals;
using numbers = std::vector<int>;

sink_of<int> into(numbers& received) {
  return sink_function<int>([&received](int value) { received.push_back(value); });
}

struct slow_echo {
  void operator()(const int& value, call_context& context, reply<int> respond) const {
    context.timers().after(
        100ms, [value, respond = std::move(respond)](call_context&) { respond(value); });
  }
};

void offer_all(const pipeline_inlet<int>& inlet, const numbers& values) {
  for (const int value : values) EXPECT_FALSE(inlet.offer(value, {.key = "key"}));
}

TEST(pipeline, drops_multiplies_and_sends_what_fails_to_the_dead_letters) {
  simulation world;
  group& host = world.node("shop");
  const auto copies = host.add_function("copies", [](int count) -> result<numbers> {
    if (count < 0) return error{errc::bad_input, "negative"};
    return numbers(static_cast<std::size_t>(count), count);
  });
  const auto stages =
      pipeline_stages<int>()
          .filter([](int value) { return value != 2; })
          .then("copy", copies)
          .flatten()
          .map([](int value) { return value == 4 ? throw std::range_error("four") : value * 10; });
  numbers received;
  std::map<int, std::string> letters;
  const auto note = [&](const failed_item<int>& item) {
    letters[*item.value] =
        item.stage + " " + std::to_string(item.attempts) + " " + item.reason.text;
  };
  const auto store = [&](int value) {
    if (value == 10) throw std::range_error("ten");
    received.push_back(value);
  };
  const pipeline_inlet<int> inlet(10);
  offer_all(inlet, {0, -1, 1, 2, 3, 4, 5});
  inlet.close();
  const pipeline running =
      add_pipeline(host, "copying", inlet.source(), stages, sink_function<int>(store),
                   {.ordered = true, .max_outputs = 4}, sink_function<failed_item<int>>(note));
  EXPECT_TRUE(world.run(1s).passed());
  EXPECT_EQ(received, (numbers{30, 30, 30}));
  const std::map<int, std::string> expected{
      {-1, "copy 1 negative"},
      {1, "sink 5 the sink threw: [only for operators] ten"},
      {4, "copy 1 a function of the stage threw: [only for operators] four"},
      {5, "copy 1 the stage made 5 items of one; raise max_outputs"}};
  EXPECT_EQ(letters, expected);
  EXPECT_EQ(running.status().acknowledged, 7U);
  EXPECT_TRUE(running.status().has_drained);
}

TEST(pipeline, groups_the_items_that_wait_and_tries_those_of_a_failed_group_alone) {
  std::multiset<numbers> calls;
  simulation world;
  group& host = world.node("shop");
  const auto tenfold = host.add_function("tenfold", [&](numbers values) -> result<numbers> {
    calls.insert(values);
    if (std::ranges::count(values, 2) > 0) return error{errc::bad_input, "two"};
    std::erase(values, 5);
    for (int& value : values) value *= 10;
    return values;
  });
  const pipeline_inlet<int> inlet(10);
  for (int value = 1; value <= 9; ++value)
    EXPECT_FALSE(inlet.offer(value, {.key = value == 1 || value == 7 ? "same" : ""}));
  numbers received;
  std::map<int, std::string> letters;
  const auto note = [&](const failed_item<int>& item) { letters[*item.value] = item.reason.text; };
  const pipeline running = add_pipeline(
      host, "grouped", inlet.source(), pipeline_stages<int>().then_grouped("tenfold", tenfold, 3),
      into(received), {.ordered = true}, sink_function<failed_item<int>>(note));
  EXPECT_TRUE(world.run(1s).passed());
  EXPECT_EQ(calls, (std::multiset<numbers>{
                       {1, 2, 3}, {4, 5, 6}, {8, 9}, {1}, {2}, {3}, {4}, {5}, {6}, {7}}));
  EXPECT_LT(std::ranges::find(received, 10), std::ranges::find(received, 70));
  std::ranges::sort(received);
  EXPECT_EQ(received, (numbers{10, 30, 40, 60, 70, 80, 90}));
  EXPECT_EQ(letters, (std::map<int, std::string>{
                         {2, "two"}, {5, "the stage got 1 items and responded with 0"}}));
  EXPECT_EQ(running.status().acknowledged, 9U);
}

TEST(pipeline, has_an_inlet_that_rejects_or_drops_by_its_rule_and_counts) {
  for (const auto& [rule, kept, dropped] : {std::tuple{overflow_rule::reject, numbers{1, 2}, 0U},
                                            {overflow_rule::drop_newest, {1, 2}, 1U},
                                            {overflow_rule::drop_oldest, {2, 3}, 1U}}) {
    numbers received;
    simulation world;
    const pipeline_inlet<int> inlet(2, rule);
    offer_all(inlet, {1, 2});
    EXPECT_EQ(inlet.offer(3).code, dropped == 0 ? errc::overloaded : errc::none);
    const pipeline running = add_pipeline(world.node("shop"), "plain", inlet.source(),
                                          pipeline_stages<int>(), into(received));
    int drains = 0;
    running.drain([&] { ++drains; });
    EXPECT_TRUE(world.run(1s).passed());
    running.drain([&] { ++drains; });
    EXPECT_EQ(drains, 2);
    EXPECT_EQ(received, kept);
    EXPECT_EQ(running.status().dropped, dropped);
    EXPECT_EQ(inlet.offer(4).code, errc::stopping);
  }
}

TEST(pipeline, slows_its_source_and_names_the_stage_that_holds_it_up) {
  numbers received;
  simulation world;
  group& host = world.node("shop", {pipelines_module()});
  const auto quick = host.add_function("quick", [](int value) { return value; });
  const pipeline_inlet<int> inlet(100);
  offer_all(inlet, numbers(20));
  const pipeline running =
      add_pipeline(host, "uneven", inlet.source(),
                   stage("before", quick)
                       .then("slow", host.add<slow_echo>("slow"), {.concurrent = 1})
                       .then("after", quick),
                   into(received), {.max_items = 5});
  std::string page;
  std::string metrics;
  world.at(550ms, [&] {
    EXPECT_EQ(running.status().read, running.status().acknowledged + 5);
    EXPECT_EQ(running.status().bottleneck, "slow");
    world.request("shop", {.path = "/v1/pipelines"}, [&](const auto& sent) { page = sent->body; });
    world.request("shop", {.path = "/metrics"}, [&](const auto& sent) { metrics = sent->body; });
  });
  world.at(2500ms, [&] { EXPECT_EQ(running.status().bottleneck, ""); });
  EXPECT_TRUE(world.run(3s).passed());
  EXPECT_EQ(received.size(), 20U);
  EXPECT_NE(page.find(R"("bottleneck":"slow","dropped":0,"max_items":5,"name":"uneven")"),
            page.npos)
      << page;
  EXPECT_LT(page.find(R"("name":"slow")"), page.find(R"("name":"after")"));
  EXPECT_NE(metrics.find(R"(stage_bottleneck{pipeline="uneven",stage="slow"} 1)"), metrics.npos);
}

struct span_reader : node_module {
  explicit span_reader(const module_context& node) : feed(open_span_feed(node.parts)) {
    feed->set_sampling({sampler_kind::all});
  }
  std::unique_ptr<span_feed> feed;
};

TEST(pipeline, names_the_bottleneck_in_the_spans_of_the_items_that_it_has_held_up) {
  numbers received;
  simulation world;
  group& host = world.node("shop", {module_of<span_reader>()});
  const pipeline_inlet<int> inlet(100);
  offer_all(inlet, numbers(8));
  add_pipeline(host, "uneven", inlet.source(),
               stage("slow", host.add<slow_echo>("slow"), {.concurrent = 1}), into(received),
               {.max_items = 2});
  std::vector<std::vector<span_attribute>> items;
  world.at(2s, [&] {
    world.find_module<span_reader>("shop").feed->take([&](const ended_span& span) {
      if (span.operation->name == "uneven") items.push_back(span.details->attributes);
    });
  });
  EXPECT_TRUE(world.run(3s).passed());
  ASSERT_EQ(items.size(), 8U);
  EXPECT_TRUE(items.front().empty());
  EXPECT_EQ(items.back(), (std::vector<span_attribute>{{"troupe.pipeline.bottleneck", "slow"}}));
}

TEST(pipeline, gives_all_calls_and_the_sink_the_trace_of_the_item) {
  std::vector<trace_id> seen;
  simulation world;
  group& host = world.node("shop");
  const auto noting = host.add_function("noting", [&](int value, call_context& context) {
    EXPECT_EQ(context.attributes().routing_key, seen.empty() ? "key" : "7");
    seen.push_back(context.trace());
    return value;
  });
  const pipeline_inlet<int> inlet(1);
  EXPECT_FALSE(inlet.offer(7, {.key = "key", .trace = {1, 2}}));
  add_pipeline(
      host, "traced", inlet.source(),
      stage("a", noting).then("b", noting, {}, [](int value) { return std::to_string(value); }),
      sink_function<int>([&](int, const item_info& info) { seen.push_back(info.trace); }));
  EXPECT_TRUE(world.run(1s).passed());
  EXPECT_EQ(seen, std::vector(3, trace_id{1, 2}));
}

TEST(pipeline, is_rejected_with_options_that_cannot_work) {
  numbers received;
  simulation world;
  const auto add = [&](const pipeline_stages<int>& stages, const pipeline_options& limits) {
    add_pipeline(world.node("shop"), "bad", pipeline_inlet<int>(1).source(), stages, into(received),
                 limits);
  };
  const service<int, int> any;
  EXPECT_THROW(add({}, {.max_items = 0}), std::invalid_argument);
  EXPECT_THROW(add({}, {.sink_retries = {.pause = 0s}}), std::invalid_argument);
  EXPECT_THROW(add({}, {.sink_retries = {.give_up_after = -1ns}}), std::invalid_argument);
  EXPECT_THROW(add(stage("a", any).then("a", any), {}), std::invalid_argument);
  EXPECT_THROW(add(stage("a", any, {.concurrent = 0}), {}), std::invalid_argument);
  EXPECT_THROW(add(pipeline_stages<int>().then_grouped("a", service<numbers, numbers>(), 0), {}),
               std::invalid_argument);
}

TEST(pipeline, is_drained_by_the_stop_of_a_real_node_through_a_keyed_stage) {
  for (const bool blocks : {false, true}) {
    options settings;
    settings.log.level = "error";
    settings.node.drain_time = 60s;
    std::size_t received = 0;
    cluster_node host(settings);
    const pipeline_inlet<amount> inlet(2000);
    sink_of<amount> counting = sink_function<amount>([&](const amount&) { ++received; });
    counting.blocks = blocks;
    add_pipeline(host, "payments", inlet.source(),
                 stage("account", host.add_keyed<account>("accounts")), counting, {.max_items = 1});
    for (int count = 0; count < 2000; ++count) EXPECT_FALSE(inlet.offer({}, {.key = "alice"}));
    host.stop();
    EXPECT_EQ(received, 2000U);
  }
}

/// Its sink rejects the negative numbers.
class a_failed_item : public testing::Test {
 protected:
  pipeline start(const pipeline_options& options = {},
                 const sink_of<failed_item<int>>& letters = {}) {
    const auto store = [this](int value) {
      if (value < 0) return error{errc::bad_input, "negative"};
      received_.push_back(value);
      return error{};
    };
    return add_pipeline(world_.node("shop"), "billing", inlet_.source(), pipeline_stages<int>(),
                        sink_function<int>(store), options, letters);
  }
  /// Returns the health of the node after a second.
  std::string play() {
    std::string health;
    world_.at(1s, [&] { health = world_.request("shop", {.path = "/health"})->body; });
    world_.require("the status is read", [this] { return status_ = running_->status(), true; });
    has_passed_ = world_.run(2s).passed();
    return health;
  }

  numbers received_;
  const pipeline_inlet<int> inlet_{10};
  simulation world_;
  std::optional<pipeline> running_;
  pipeline_status status_;
  bool has_passed_ = false;
};

TEST_F(a_failed_item, that_nothing_keeps_stays_unacknowledged_and_degrades_health) {
  running_ = start({.max_items = 2, .ordered = true});
  offer_all(inlet_, {1, -1, 2});
  EXPECT_FALSE(inlet_.offer(3, {.key = "other"}));
  EXPECT_TRUE(play().contains("failed items stay unacknowledged, because nothing keeps them: 1"));
  EXPECT_EQ(received_, (numbers{1, 3})) << "It holds up only its own key.";
  EXPECT_EQ(status_.acknowledged, 2U);
  EXPECT_FALSE(has_passed_) << "Accepted work is never done.";
}

TEST_F(a_failed_item, that_nothing_keeps_ends_a_drain_without_being_acknowledged) {
  running_ = start();
  offer_all(inlet_, {-1, 1});
  bool is_done = false;
  running_->drain([&] { is_done = true; });
  EXPECT_TRUE(play().contains("failed items stay unacknowledged"));
  EXPECT_TRUE(is_done);
  EXPECT_FALSE(status_.has_drained);
  EXPECT_EQ(status_.acknowledged, 1U);
}

TEST_F(a_failed_item, that_nothing_keeps_is_dropped_when_it_is_cancelled) {
  running_ = start();
  std::stop_source sender;
  EXPECT_FALSE(inlet_.offer(-1, {.cancel = sender.get_token()}));
  world_.at(500ms, [&] { sender.request_stop(); });
  EXPECT_FALSE(play().contains("unacknowledged"));
  EXPECT_EQ(status_.dropped, 1U);
}

TEST_F(a_failed_item, is_acknowledged_by_a_discarding_sink) {
  running_ = start({.ordered = true}, discarding_sink<int>());
  offer_all(inlet_, {1, -1, 2});
  EXPECT_FALSE(play().contains("unacknowledged"));
  EXPECT_EQ(received_, (numbers{1, 2}));
  EXPECT_EQ(status_.acknowledged, 3U);
  EXPECT_TRUE(has_passed_);
}

struct waiting_client final : pipeline_source<int> {
  void read(source_output<int>& output) override {
    output.push(1);
    output.end();
  }
  [[nodiscard]] bool has_waiting_clients() const override { return true; }
};

TEST(pipeline, does_not_keep_a_client_waiting_for_a_defect_to_pass) {
  std::uint32_t attempts = 0;
  simulation world;
  const source_of<int> source{
      .make = [](pipeline_context&) { return std::make_unique<waiting_client>(); },
      .poll_period = 1ms};
  add_pipeline(world.node("shop"), "stream", source, pipeline_stages<int>(),
               sink_function<int>([](int) { return error{errc::internal, "a defect"}; }), {},
               sink_function<failed_item<int>>(
                   [&](const failed_item<int>& item) { attempts = item.attempts; }));
  EXPECT_TRUE(world.run(1s).passed());
  EXPECT_EQ(attempts, 1U);
}

}  // namespace
}  // namespace troupe::pipeline_tests
