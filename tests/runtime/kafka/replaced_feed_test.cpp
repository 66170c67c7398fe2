// Feeds in virtual time, on topics that `replaced_kafka_module` stands in for.

#include <troupe/kafka_pipeline.hpp>
#include <troupe/module.hpp>
#include <troupe/module/kafka_partitions.hpp>
#include <troupe/pipeline.hpp>
#include <troupe/pipeline_inlet.hpp>
#include <troupe/simulation.hpp>

#include <gtest/gtest.h>

#include <set>

namespace troupe::kafka_tests {
namespace {

using namespace std::chrono_literals;
using texts = std::vector<std::string>;

using batch_function = std::function<kafka::outcome(std::span<const kafka_record>)>;

class function_handler final : public kafka::partition_handler {
 public:
  explicit function_handler(batch_function function) : function_(std::move(function)) {}

  kafka::outcome process(std::span<const kafka_record> batch,
                         const std::stop_token& /*stop*/) override {
    return batch.empty() ? kafka::outcome{} : function_(batch);
  }

 private:
  batch_function function_;
};

class a_replaced_feed : public testing::Test {
 protected:
  a_replaced_feed()
      : node(world.node(
            "shop", {replaced_kafka_module(
                        {.sources = {{"orders", orders.source()}},
                         .on_write = [this](const std::string& topic, const kafka_record& record) {
                           if (is_away) throw std::runtime_error("away");
                           written[topic].push_back(record.value);
                         }})})) {}

  void feed(kafka_feed_options options) {
    options.output_topic = "prices";
    const auto confirm = [this](const std::string& order,
                                call_context& call) -> result<std::string> {
      calls.push_back(order);
      call.simulated_cost(std::chrono::milliseconds(call.random().between(1, 30)));
      if (order == "stuck") return error{errc::bad_config, "no rate"};
      if (order == "defect") return error{errc::internal, "a defect"};
      if (order.starts_with("bad")) return error{errc::bad_input, "no such item"};
      return order;
    };
    world.find_module<kafka_handle>("shop").feed(
        node.add_function("pricing", confirm, {.workers = 4}), options);
  }
  void handle(const batch_function& function) {
    world.find_module<kafka::partition_feeds>("shop").add_feed(
        {.topic = "orders"}, [function](std::int32_t, const kafka::worker_post&) {
          return std::make_unique<function_handler>(function);
        });
  }
  void produce(std::int32_t partition, const texts& values, const std::string& key = {}) {
    for (const std::string& value : values) {
      EXPECT_FALSE(orders.offer(
          {.partition = partition, .offset = ends[partition]++, .key = key, .value = value}));
    }
  }
  [[nodiscard]] std::string page(const std::string& path) {
    return world.request("shop", {.path = path})->body;
  }

  pipeline_inlet<kafka_record> orders{1000};
  std::map<std::int32_t, std::int64_t> ends;
  std::map<std::string, texts> written;
  texts calls;
  bool is_away = false;
  simulation world;
  group& node;
};

TEST_F(a_replaced_feed, loses_no_record_and_keeps_their_order_when_its_worker_crashes) {
  feed({.topic = "orders"});
  texts good;
  texts bad;
  for (int number = 0; number < 300; ++number) {
    texts& kind = number % 50 == 7 ? bad : good;
    kind.push_back((&kind == &bad ? "bad " : "") + std::to_string(number));
    produce(0, {kind.back()}, number % 3 == 0 ? "" : std::to_string(number % 5));
  }
  world.inject("crash",
               "how: kill, from: 300ms, every: 400ms, until: 1500ms, "
               "target: '*/services/kafka_feed_1'");
  const simulation_report report = world.run(20s);
  EXPECT_TRUE(report.passed()) << report;
  EXPECT_GT(calls.size(), 300U);  // The crashes have hit calls.
  for (auto& [topic, values] : written) {
    std::set<std::string> seen;
    std::erase_if(values, [&](const std::string& value) { return !seen.insert(value).second; });
  }
  EXPECT_EQ(written["prices"], good);
  EXPECT_EQ(written["troupe-dead-letters"], bad);
}

TEST_F(a_replaced_feed, counts_attempts_only_for_the_record_that_its_partition_waits_for) {
  feed({.topic = "orders", .attempts = 10});
  produce(0, {"before", "stuck", "stuck", "behind"}, "");
  produce(1, {"beside"});
  world.at(3s, [&] {
    EXPECT_EQ(std::set(written["prices"].begin(), written["prices"].end()),
              (std::set<std::string>{"before", "beside"}));
    EXPECT_NE(
        page("/health").find("partition 0 waits: offset 1: bad_config: no rate (attempt 8 of 10)"),
        std::string::npos);
    EXPECT_NE(page("/metrics").find(R"(troupe_pipeline_read_total{pipeline="kafka_feed_1"} 5)"),
              std::string::npos);
  });
  world.at(15s, [&] { EXPECT_EQ(written["troupe-dead-letters"].size(), 1U); });
  world.at(40s, [&] { EXPECT_EQ(written["troupe-dead-letters"].size(), 2U); });
  EXPECT_TRUE(world.run(41s).passed());
  EXPECT_EQ(written["prices"].back(), "behind");
}

TEST_F(a_replaced_feed, calls_in_the_order_of_the_partition_with_one_open_call) {
  feed({.topic = "orders", .concurrent = 1, .attempts = 2});
  produce(0, {"a", "stuck", "b", "c"});
  EXPECT_TRUE(world.run(5s).passed());
  EXPECT_EQ(calls, (texts{"a", "stuck", "stuck", "b", "c"}));
}

TEST_F(a_replaced_feed, never_has_two_calls_for_a_key_that_is_in_two_partitions) {
  std::vector<time_point> starts;
  const auto confirm = [&](const std::string& order, call_context& call) {
    starts.push_back(call.now());
    call.simulated_cost(100ms);
    return order;
  };
  // The wait for the key is not taken from the deadline.
  world.find_module<kafka_handle>("shop").feed(
      node.add_function("pricing", confirm, {.workers = 4}),
      {.topic = "orders", .output_topic = "prices", .deadline = 150ms, .attempts = 1});
  produce(0, {"a", "c", "e"}, "ada");
  produce(1, {"b", "d", "f"}, "ada");
  EXPECT_TRUE(world.run(2s).passed());
  EXPECT_EQ(written["prices"], (texts{"a", "b", "c", "d", "e", "f"}));
  for (std::size_t index = 1; index < starts.size(); ++index)
    EXPECT_GE(starts[index] - starts[index - 1], 100ms) << index;
}

TEST_F(a_replaced_feed, keeps_what_a_handler_has_done_of_a_batch_and_rests_only_after_a_problem) {
  handle([&](std::span<const kafka_record> batch) -> kafka::outcome {
    calls.push_back(batch.front().value);
    if (calls.back() != "last") return {.done = 1};
    return {.done = 1, .problem = "no room", .retry_after = 3s};
  });
  produce(0, texts(50, "first"));
  produce(0, {"last", "late"});
  world.at(2s, [&] {
    EXPECT_EQ(calls.size(), 51U);
    EXPECT_NE(page("/health").find("partition 0 waits: no room"), std::string::npos);
    const std::string metrics = page("/metrics");
    for (const char* line : {"troupe_kafka_records_total{group=\"troupe\",topic=\"orders\"} 51\n",
                             "troupe_kafka_lag{group=\"troupe\",topic=\"orders\"} 1\n"})
      EXPECT_NE(metrics.find(line), std::string::npos) << line;
  });
  EXPECT_TRUE(world.run(5s).passed());
  EXPECT_EQ(calls.size(), 52U);
  EXPECT_EQ(calls.back(), "late");
}

TEST_F(a_replaced_feed, names_a_handler_that_throws_anything_or_answers_for_other_records) {
  bool is_mended = false;
  handle([&](std::span<const kafka_record> batch) -> kafka::outcome {
    if (is_mended) return {.done = 1};
    if (batch.front().partition == 0) throw 1;
    return {.done = 1, .rejected = {{1, "beyond"}}};
  });
  produce(0, {"a"});
  produce(1, {"b"});
  world.at(1s, [&] {
    const std::string health = page("/health");
    for (const char* text : {"partition 0 waits: the handler", "partition 1 waits: the handler"})
      EXPECT_NE(health.find(text), std::string::npos) << health;
    is_mended = true;
  });
  world.at(3s, [&] { EXPECT_EQ(page("/health").find(" waits: "), std::string::npos); });
  EXPECT_TRUE(world.run(4s).passed());
}

TEST_F(a_replaced_feed, of_a_program_waits_for_its_sink_and_counts_what_that_writes) {
  auto& kafka = world.find_module<kafka_handle>("shop");
  const pipeline copy = add_pipeline(
      node, "copy", topic_source<std::string>(kafka, {.topic = "orders"}),
      pipeline_stages<std::string>(), topic_sink<std::string>(kafka, {.topic = "prices"}));
  is_away = true;
  produce(0, {"a", "b"});
  world.at(2s, [&] {
    EXPECT_EQ(copy.status().under_way, 2U);
    EXPECT_NE(page("/health").find("away"), std::string::npos);
    is_away = false;
    copy.drain();
  });
  world.at(3s, [&] {
    const std::string metrics = page("/metrics");
    for (const char* line : {R"(troupe_kafka_outputs_total{group="",topic="prices"} 2)",
                             R"(troupe_kafka_partitions{group="troupe",topic="orders"} 0)"})
      EXPECT_NE(metrics.find(line), std::string::npos) << line;
  });
  EXPECT_TRUE(world.run(4s).passed());
  EXPECT_EQ(written["prices"], (texts{"a", "b"}));
}

TEST_F(a_replaced_feed, waits_half_a_minute_for_a_defect_to_pass) {
  feed({.topic = "orders"});
  produce(0, {"defect", "behind"});
  world.at(29s, [&] { EXPECT_TRUE(written.empty()); });
  EXPECT_TRUE(world.run(34s).passed());
  EXPECT_EQ(written["troupe-dead-letters"], texts{"defect"});
  EXPECT_EQ(written["prices"], texts{"behind"});
}

}  // namespace
}  // namespace troupe::kafka_tests
