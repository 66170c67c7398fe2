// Stored keys beside a database that goes back in time, and beside wrong wall clocks.

#include <nlohmann/json.hpp>

#include "chaos/kit/service_world.hpp"
#include "tests/chaos/outbox/outbox_fixture.hpp"
#include "tests/support/contains.hpp"

namespace troupe::outbox_tests {
namespace {

using namespace std::chrono_literals;

/// Notes each request. ">KEY" also sends "+" to that key, a number sets a timer, and that and "!" send to "plain".
struct clerk {
  note state;

  note operator()(const note& request, call_context& context) {
    const key_context key = this_key(context);
    if (request.text.starts_with('>')) key.send("clerks", request.text.substr(1), note{"+"});
    if (request.text == "!" || request.text == "rung") key.send("plain", "", request);
    if (!request.text.empty() && std::isdigit(request.text.front()) != 0) {
      key.set_timer("bell", std::chrono::seconds(std::stoi(request.text)), note{"rung"});
      return state;
    }
    return {state.text += request.text.starts_with('>') ? "-" : request.text};
  }
  [[nodiscard]] note save() const { return state; }
  void restore(const note& saved) { state = saved; }
};

/// Sends to the service "plain", unless the request is "hold", to which it does not respond.
struct holder {
  std::vector<reply<note>> open;

  void operator()(const note& request, call_context& context, const reply<note>& respond) {
    if (request.text == "hold") return open.push_back(respond);
    this_key(context).send("plain", "", request);
    respond(request);
  }
  [[nodiscard]] static note save() { return {"holder"}; }
  static void restore(const note& /*saved*/) {}
};

class outside_faults : public outbox_fixture {
 protected:
  void begin(std::size_t nodes, std::uint32_t max_keys = 1000) {
    start(nodes, [this, max_keys](group& node, cluster_handle& members) {
      members.add_keyed<clerk>("clerks", {.recovery = key_recovery::store,
                                          .max_keys = max_keys,
                                          .max_timers = 1,
                                          .max_outbox = 100});
      members.add_keyed<holder>("holders", {.recovery = key_recovery::store, .max_outbox = 100});
      node.add_function("plain",
                        [this](const note& request, call_context& context) -> result<note> {
                          if (is_plain_down_) return error{errc::unavailable, "not today"};
                          plain_keys_.push_back(context.attributes().idempotency_key);
                          return request;
                        });
    });
  }

  chaos::database_controls& outside() { return detail::world_of(*world_).database(); }
  void pass(duration time) {
    chaos::simulation& clock = detail::world_of(*world_).clock();
    clock.run_until(clock.now() + time);
  }
  void restart(std::uint32_t node) {
    ASSERT_TRUE(detail::world_of(*world_).node(node).crash(1s));
    pass(4s);
  }
  std::string page(const std::string& path, const char* method = "GET") {
    const auto response = world_->request(
        "n1", {.method = method, .path = path, .headers = {{"authorization", "Bearer admin"}}});
    return response ? response->body : response.error().text;
  }
  std::string health_of(const std::string& name) {
    const auto report = nlohmann::json::parse(page("/health"));
    for (const auto& part : report.at("components")) {
      if (part.at("name") == name) return part.dump();
    }
    return "missing";
  }
  std::string order(const std::string& key, const std::string& text, const std::string& id) {
    const auto response = cluster_->service<note, note>("n1", "clerks", key)
                              .with_attributes({.idempotency_key = id})
                              .call({text}, 1min);
    return response ? response->text : response.error().text;
  }
  /// The timer of the key "a" rings after this time, within two seconds.
  void expect_ring_in(duration time) {
    pass(time - 2s);
    EXPECT_EQ(ask("clerks", "a"), "");
    pass(4s);
    EXPECT_EQ(ask("clerks", "a"), "rung");
  }

  bool is_plain_down_ = false;
  std::vector<std::string> plain_keys_;
};

TEST_F(outside_faults, a_key_goes_on_from_what_the_standby_has) {
  begin(1);
  ask("clerks", "ann", ">ben");
  pass(2s);
  outside().detach_standby();
  for (int count = 0; count < 5; ++count) ask("clerks", "ann", ">ben");
  pass(2s);
  outside().promote_standby();
  EXPECT_EQ(ask("clerks", "cat", ">ben"), "-");
  pass(3s);
  EXPECT_EQ(ask("clerks", "ann"), "-");
  EXPECT_EQ(ask("clerks", "ben"), "++");
}

TEST_F(outside_faults, each_send_between_nodes_is_whole_or_absent_whenever_the_failover_comes) {
  constexpr int keys = 12;
  begin(3);
  for (int round = 0; round < 10; ++round) {
    outside().detach_standby();
    for (int key = 0; key < keys; ++key) {
      cluster_->service<note, note>("n2", "clerks", "k" + std::to_string(key))
          .call({">k" + std::to_string((key + round) % keys)}, 10s, [](const result<note>&) {});
      if (key == round) outside().detach_standby();
      pass(100us * round);
    }
    outside().promote_standby();
    pass(7s);
  }
  std::string all;
  for (int key = 0; key < keys; ++key) all += ask("clerks", "k" + std::to_string(key));
  EXPECT_EQ(std::ranges::count(all, '+'), std::ranges::count(all, '-')) << all;
  EXPECT_GT(all.size(), 0U);
  EXPECT_LT(all.size(), 2U * 10 * keys);
}

TEST_F(outside_faults, a_retry_does_not_get_the_response_of_a_lost_commit) {
  begin(1);
  EXPECT_EQ(order("a", "x", "first"), "x");
  outside().detach_standby();
  EXPECT_EQ(order("a", "y", "second"), "xy");
  EXPECT_EQ(order("a", "z", "third"), "xyz");
  outside().promote_standby();
  EXPECT_EQ(order("a", "z", "third"), "xz");
  EXPECT_EQ(order("a", "x", "first"), "x");
}

TEST_F(outside_faults,
       a_lost_send_does_not_reach_a_plain_service_later_and_one_that_was_done_again_does) {
  begin(1);
  is_plain_down_ = true;
  outside().detach_standby();
  ask("clerks", "a", "!");
  pass(20s);
  outside().promote_standby();
  is_plain_down_ = false;
  pass(20s);
  EXPECT_EQ(plain_keys_.size(), 0U);

  is_plain_down_ = true;
  ask("clerks", "a", "!");
  outside().detach_standby();
  is_plain_down_ = false;
  pass(5s);
  outside().promote_standby();
  pass(10s);
  ASSERT_EQ(plain_keys_.size(), 2U);
  EXPECT_EQ(plain_keys_[0], plain_keys_[1]);
}

TEST_F(outside_faults, a_new_send_does_not_get_the_idempotency_key_of_a_lost_one) {
  begin(1);
  outside().detach_standby();
  ask("clerks", "a", "!");
  pass(1s);
  outside().promote_standby();
  ask("clerks", "a", "!");
  pass(2s);
  ASSERT_EQ(plain_keys_.size(), 2U);
  EXPECT_NE(plain_keys_[0], plain_keys_[1]);
}

TEST_F(outside_faults, a_send_of_a_quiet_node_does_not_wait_for_a_handler_of_its_key) {
  begin(1);
  is_plain_down_ = true;
  ask("holders", "a", "send");
  cluster_->service<note, note>("n1", "holders", "a").call({"hold"}, 1min, [](const result<note>&) {
  });
  pass(4s);
  is_plain_down_ = false;
  pass(11s);
  EXPECT_EQ(plain_keys_.size(), 1U);
}

TEST_F(outside_faults, a_loss_is_reported_and_audited_until_an_operator_clears_it) {
  begin(1);
  pass(6s);
  outside().detach_standby();
  ask("clerks", "a", "x");
  pass(3s);
  outside().promote_standby();
  ask("clerks", "a");
  const std::string period = "lost confirmed writes from 2020-01-01T";
  EXPECT_TRUE(contains(health_of("cluster"), period)) << health_of("cluster");
  restart(1);
  EXPECT_TRUE(contains(health_of("cluster"), period));
  EXPECT_TRUE(contains(page("/metrics"), "\ntroupe_cluster_loss_reports 1"));
  EXPECT_TRUE(contains(page("/v1/cluster/acknowledge", "POST"), R"({"cleared":1,)"));
  pass(2s);
  EXPECT_TRUE(contains(health_of("cluster"), "healthy"));
  const auto records = cluster_->handle("n1").store().audit_records(0);
  ASSERT_EQ(records->size(), 3U);
  EXPECT_TRUE(records->back().entry.detail.starts_with("from 2020-01-01T"));
  EXPECT_EQ(records->front().entry.action, "store went back");
}

TEST_F(outside_faults, a_failover_without_a_loss_is_not_reported_and_fails_no_call) {
  begin(3);
  for (const char* key : {"a", "b", "c", "d"}) ask("clerks", key, "x");
  outside().detach_standby();
  outside().promote_standby();
  for (const char* key : {"a", "b", "c", "d"}) EXPECT_EQ(ask("clerks", key, "y"), "xy");
  pass(10s);
  EXPECT_TRUE(contains(health_of("cluster"), "healthy"));
}

class a_wrong_clock : public outside_faults, public testing::WithParamInterface<int> {
 protected:
  const duration error_ = std::chrono::hours(GetParam());
};

TEST_P(a_wrong_clock, at_the_start_moves_no_timer_that_is_set_before_its_correction) {
  begin(1, 2);
  outside().step_wall_clock(1, error_);
  restart(1);
  EXPECT_TRUE(contains(health_of("cluster"), "3600 s"));
  ask("clerks", "a", "120");
  for (const char* other : {"b", "c"}) ask("clerks", other, "x");  // "a" leaves the memory.
  outside().step_wall_clock(1, -error_);
  pass(6s);
  EXPECT_TRUE(contains(health_of("cluster"), "healthy"));
  restart(1);
  expect_ring_in(110s);
}

TEST_P(a_wrong_clock, at_the_start_moves_no_timer_of_an_earlier_process) {
  begin(1);
  ask("clerks", "a", "120");
  outside().step_wall_clock(1, error_);
  restart(1);
  EXPECT_EQ(ask("clerks", "a"), "");
  pass(6s);
  outside().step_wall_clock(1, -error_);
  expect_ring_in(110s);
}

TEST_P(a_wrong_clock, of_one_member_is_outvoted_before_it_is_corrected) {
  begin(3);
  ask("clerks", "a", "120");
  for (std::uint32_t node = 1; node <= 3; ++node) {
    outside().step_wall_clock(node, error_);
    restart(node);
    pass(6s);
    if (node < 3) outside().step_wall_clock(node, -error_);
  }
  expect_ring_in(90s);
}

TEST_P(a_wrong_clock, of_two_members_moves_no_timer_of_keys_that_go_to_a_third_with_the_right_one) {
  constexpr std::size_t keys = 12;
  begin(3);
  ASSERT_TRUE(detail::world_of(*world_).node(3).crash(60s));
  for (const std::uint32_t node : {1U, 2U}) {
    outside().step_wall_clock(node, error_);
    ASSERT_TRUE(detail::world_of(*world_).node(node).crash(1s));
  }
  pass(20s);
  for (std::size_t key = 0; key < keys; ++key) ask("clerks", std::to_string(key), "200");
  pass(195s);
  EXPECT_EQ(plain_keys_.size(), 0U);
  pass(10s);
  EXPECT_EQ(plain_keys_.size(), keys);
}

TEST_P(a_wrong_clock, that_steps_on_a_node_or_the_database_changes_only_the_health) {
  begin(1);
  ask("clerks", "a", "120");
  for (const std::uint32_t host : {0U, 1U}) {
    outside().step_wall_clock(host, error_);
    pass(10s);
    EXPECT_TRUE(contains(health_of("cluster"), "3600 s"));
    EXPECT_TRUE(contains(health_of("pending_work"), "healthy"));
    outside().step_wall_clock(host, -error_);
    pass(10s);
    EXPECT_TRUE(contains(health_of("cluster"), "healthy"));
  }
  expect_ring_in(80s);
}

TEST_P(a_wrong_clock, of_all_hosts_moves_no_timer_when_it_is_corrected) {
  begin(1, 2);
  for (const std::uint32_t host : {0U, 1U}) outside().step_wall_clock(host, error_);
  restart(1);
  ask("clerks", "a", "7200");
  for (const char* other : {"b", "c"}) ask("clerks", other, "x");
  for (const std::uint32_t host : {0U, 1U}) outside().step_wall_clock(host, -error_);
  pass(16s);
  restart(1);
  expect_ring_in(7180s);
}

INSTANTIATE_TEST_SUITE_P(hours, a_wrong_clock, testing::Values(-1, 1),
                         [](const auto& hours) { return hours.param < 0 ? "behind" : "ahead"; });

}  // namespace
}  // namespace troupe::outbox_tests
