// An item has one effect on a stored key, and only a bad item becomes a dead letter.

#include <troupe/cluster_simulation.hpp>
#include <troupe/kafka_pipeline.hpp>
#include <troupe/module.hpp>
#include <troupe/pipeline.hpp>
#include <troupe/pipeline_inlet.hpp>

#include <google/protobuf/wrappers.pb.h>
#include <gtest/gtest.h>

#include <set>

#include "tests/support/without_general_rules.hpp"

namespace troupe::pipeline_effects_tests {
namespace {

using namespace std::chrono_literals;
using cents = google::protobuf::Int64Value;
using values = std::vector<std::int64_t>;

cents cents_of(std::int64_t value) {
  cents out;
  out.set_value(value);
  return out;
}

struct purse {
  result<cents> operator()(const cents& added) {
    if (total + added.value() < 0) return error{errc::bad_input, "overdrawn"};
    return cents_of(total += added.value());
  }
  [[nodiscard]] cents save() const { return cents_of(total); }
  void restore(const cents& saved) { total = saved.value(); }

  std::int64_t total = 0;
};

class an_item : public testing::Test {
 protected:
  void start(group& host, const pipeline_stages<cents>& stages,
             const pipeline_options& limits = {}) {
    const auto store = [this](const cents& value, const item_info& info) {
      arrived.push_back(value.value());
      writes.insert(info.identity);
    };
    const auto note = [this](const failed_item<cents>& /*item*/, const item_info& info) {
      letters.push_back(info);
    };
    add_pipeline(host, "line", inlet.source(), stages, sink_function<cents>(store), limits,
                 sink_function<failed_item<cents>>(note));
  }
  static cluster_service<cents, cents> add_purses(cluster_handle& cluster) {
    return cluster.add_keyed<purse>("purses", {.recovery = key_recovery::store});
  }
  void offer(std::int64_t value, item_info info = {.key = "ada"}) {
    EXPECT_FALSE(inlet.offer(cents_of(value), std::move(info)));
  }
  void run(duration time) {
    const simulation_report report = world.run(time);
    EXPECT_TRUE(report.passed()) << report;
  }

  values arrived;
  std::set<std::string> writes;
  std::vector<item_info> letters;
  pipeline_inlet<cents> inlet{20};
  simulation world{without_general_rules()};
};

TEST_F(an_item, has_one_effect_for_each_piece_and_gets_the_first_responses_if_it_comes_again) {
  const cluster_simulation nodes(world, 1, [&](group& host, cluster_handle& cluster) {
    const auto twice = [](const cents& value) { return std::vector(2, value); };
    start(host, pipeline_stages<cents>().map(twice).flatten().then("book", add_purses(cluster)),
          {.ordered = true, .idempotency_keys = true});
  });
  offer(1, {.key = "ada", .identity = "first"});
  offer(7, {.key = "ada", .identity = "first"});
  offer(1);
  offer(1);
  run(2s);
  EXPECT_EQ(arrived, (values{1, 2, 1, 2, 3, 4, 5, 6}));
  EXPECT_EQ(writes.size(), 6U);
}

TEST_F(an_item, keeps_the_identity_from_its_inlet_over_a_crash_of_the_pipeline) {
  const cluster_simulation nodes(world, 1, [&](group& host, cluster_handle& cluster) {
    const auto slow = host.add_function("slow",
                                        [](const cents& value, call_context& context) {
                                          EXPECT_EQ(context.attributes().idempotency_key, "");
                                          context.simulated_cost(1s);
                                          return value;
                                        },
                                        {.blocking = true});
    start(host, stage("book", add_purses(cluster)).then("slow", slow));
  });
  world.at(1s, [&] { offer(5); });
  world.inject("crash", "how: kill, from: 1500ms, every: 5s, until: 2s, target: '*/services/line'");
  run(4s);
  EXPECT_EQ(arrived, values{5});
  EXPECT_EQ(writes, std::set<std::string>{""});
}

TEST_F(an_item, that_a_stored_key_has_rejected_takes_effect_once_when_its_dead_letter_comes_back) {
  const cluster_simulation nodes(world, 1, [&](group& host, cluster_handle& cluster) {
    start(host, stage("book", add_purses(cluster)), {.ordered = true});
  });
  offer(-3);
  offer(10);
  for (const duration time : {2s, 3s}) world.at(time, [&] { offer(-3, letters.at(0)); });
  run(4s);
  EXPECT_EQ(arrived, (values{10, 7, 7}));
}

TEST_F(an_item,
       of_a_feed_is_recognized_when_it_comes_again_but_not_in_a_topic_that_was_created_anew) {
  const pipeline_inlet<kafka_record> records(9);
  const auto note = [this](const std::string& /*topic*/, const kafka_record& record) {
    arrived.push_back(std::stoll(record.value));
  };
  cluster_service<cents, cents> purses;
  cluster_simulation nodes(world, 0, {});
  nodes.add_node(
      "n1", [&](group&, cluster_handle& cluster) { purses = add_purses(cluster); },
      {replaced_kafka_module({.sources = {{"in", records.source()}}, .on_write = note})});
  world.find_module<kafka_handle>("n1").feed(
      purses, {.topic = "in", .output_topic = "out"},
      [](const kafka_record& record) { return cents_of(std::stoll(record.value)); },
      [](const cents& total) { return std::to_string(total.value()); });
  for (const auto& [time_ms, value] : {std::pair{1, "1"}, {1, "1"}, {2, "1"}, {2, "5"}})
    EXPECT_FALSE(records.offer({.time_ms = time_ms, .key = "ada", .value = value}));
  run(3s);
  EXPECT_EQ(arrived, (values{1, 1, 2, 7}));
}

TEST_F(an_item, uses_no_attempt_while_it_waits_for_a_slow_stage) {
  group& host = world.node("shop");
  const auto slow = host.add_function("slow",
                                      [](const cents& value, call_context& context) {
                                        context.simulated_cost(3s);
                                        return value;
                                      },
                                      {.blocking = true});
  start(host, stage("slow", slow, {.retries = {.attempts = 1}}));
  for (int count = 0; count < 8; ++count) offer(count);
  run(30s);
  EXPECT_EQ(arrived.size(), 8U);
}

TEST_F(an_item, of_a_blocked_key_is_parked_within_the_capacity_of_its_inlet) {
  bool has_quota = false;
  group& host = world.node("shop");
  const auto limited = host.add_function("limited", [&](const cents& value) -> result<cents> {
    if (value.value() == 0 && !has_quota) return error{errc::rate_limited, "no quota"};
    return value;
  });
  start(host, stage("limited", limited), {.max_items = 2});
  for (int count = 0; count < 19; ++count) offer(0);
  offer(1, {.key = "bob"});
  world.at(500ms, [&] {
    EXPECT_EQ(arrived, values{1});
    for (int count = 0; count < 3; ++count) offer(0);
    EXPECT_EQ(inlet.offer({}).code, errc::overloaded);
    has_quota = true;
  });
  run(2s);
  EXPECT_EQ(arrived.size(), 23U);
}

TEST_F(an_item, outlasts_a_passing_defect_and_degrades_health_meanwhile) {
  bool is_mended = false;
  group& host = world.node("shop");
  const auto faulty = host.add_function("faulty", [&](const cents& value) -> result<cents> {
    if (!is_mended) return error{errc::internal, "a defect"};
    return value;
  });
  start(host, stage("book", faulty));
  offer(1);
  const auto complains = [&] {
    return world.request("shop", {.path = "/health"})
               ->body.find("items keep failing in 'book' with internal") != std::string::npos;
  };
  world.at(9s, [&] { EXPECT_FALSE(complains()); });
  world.at(13s, [&] { EXPECT_TRUE(complains()); });
  world.at(25s, [&] { is_mended = true; });
  world.at(28s, [&] { EXPECT_FALSE(complains()); });
  run(29s);
  EXPECT_EQ(arrived, values{1});
}

TEST_F(an_item, is_given_up_without_the_others_of_its_group) {
  using group_of_cents = std::vector<cents>;
  group& host = world.node("shop");
  const auto picky =
      host.add_function("picky", [](const group_of_cents& all) -> result<group_of_cents> {
        if (all.front().value() == 1) return error{errc::unavailable, "the server answered 500"};
        return all;
      });
  offer(1);
  offer(2);
  start(host, pipeline_stages<cents>().then_grouped("book", picky, 2,
                                                    {.retries = {.give_up_after = 1s}}));
  run(3s);
  EXPECT_EQ(arrived, values{2});
  EXPECT_EQ(letters.size(), 1U);
}

TEST_F(an_item, is_judged_by_default_values_that_its_stage_states) {
  group& host = world.node("shop");
  const auto slow = host.add_function("slow",
                                      [](const cents& value, call_context& context) {
                                        context.simulated_cost(3s);
                                        return value;
                                      },
                                      {.blocking = true});
  const auto faulty = host.add_function(
      "faulty", [](const cents&) -> result<cents> { return error{errc::internal, "a defect"}; });
  start(host, stage("slow", slow, {.deadline = 10s, .retries = {.attempts = 1}})
                  .then("faulty", faulty, {.retries = {.attempts = 5}}));
  for (int count = 0; count < 4; ++count) offer(count);
  world.at(11s, [&] { EXPECT_EQ(letters.size(), 4U); });
  run(13s);
}

TEST_F(an_item, waits_behind_the_breaker_while_its_stage_fails_all_items_and_callers) {
  bool is_mended = false;
  group& host = world.node("shop");
  const auto broken = host.add_function("broken", [&](const cents& value) -> result<cents> {
    if (!is_mended) return error{errc::poisoned, "a defect"};
    return value;
  });
  inlet = pipeline_inlet<cents>(1000);
  start(host, stage("book", broken));
  for (int count = 0; count < 500; ++count) world.at(count * 10ms, [&] { offer(1, {}); });
  for (int count = 0; count < 40; ++count)
    world.at(count * 1s, [&] {
      broken.call({}, 1s, [](const result<cents>& response) { EXPECT_FALSE(response); });
    });
  world.at(40s, [&] { is_mended = true; });
  run(45s);
  EXPECT_GE(arrived.size(), 500U - 20 - 40 * 5) << "20 calls open it, and it has 5 probes a second";
}

}  // namespace
}  // namespace troupe::pipeline_effects_tests
