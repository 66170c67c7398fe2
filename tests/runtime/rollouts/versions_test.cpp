#include <troupe/module.hpp>

#include <atomic>
#include <thread>

#include "tests/runtime/rollouts/simulated_shop.hpp"
#include "tests/support/temporary_folder.hpp"

namespace troupe::test {
namespace {

class a_service_with_versions : public simulated_shop {
 protected:
  a_service_with_versions() { node_.add_version<times<2>>("pricing", "2.0"); }

  template <class Function>
  void add_third(Function function, const service_options& options = {}) {
    node_.add_version_workers(
        "pricing", "3.0", [function = std::move(function)](worker_context&) { return function; },
        options);
  }

  service<int, int> prices_ =
      node_.add<times<1>>("pricing", {.shadow = safe_to_shadow<int, int>()});
};

TEST_F(a_service_with_versions, sends_a_new_one_only_the_calls_that_name_it) {
  const auto receipt = std::make_shared<call_receipt>();
  EXPECT_EQ(*prices_.with_attributes({.receipt = receipt}).call(7, 1s), 7);
  EXPECT_EQ(receipt->version, "1.0");
  EXPECT_EQ(*prices_.with_attributes({.version = "2.0", .receipt = receipt}).call(7, 1s), 14);
  EXPECT_EQ(receipt->version, "2.0");
  EXPECT_EQ(prices_.with_attributes({.version = "9"}).call(7, 1s).error().text,
            "pricing has no loaded version 9; it has 1.0, 2.0");
}

TEST_F(a_service_with_versions, lets_a_guest_pin_one_only_while_it_gets_traffic) {
  const auto pinnable = [this] {
    std::string versions;
    for (const char* version : {"1.0", "2.0"}) {
      if (prices_.with_attributes({.version = version, .pins_as_guest = true}).call(1, 1s))
        versions += version[0];
    }
    return versions;
  };
  EXPECT_EQ(pinnable(), "1");
  ASSERT_FALSE(rollouts().start("pricing", {"2.0"}, {.kind = rollout_kind::shadow}));
  EXPECT_EQ(pinnable(), "1");
  ASSERT_FALSE(rollouts().abort("pricing"));
  ASSERT_FALSE(rollouts().start("pricing", {"2.0"}));
  EXPECT_EQ(pinnable(), "12");
  ASSERT_FALSE(rollouts().promote("pricing"));
  EXPECT_EQ(pinnable(), "2");
  EXPECT_EQ(*prices_.with_attributes({.version = "1.0"}).call(1, 1s), 1);
}

TEST_F(a_service_with_versions, keeps_the_version_of_a_handle_also_for_the_call_of_a_guest) {
  const auto guest =
      std::make_shared<const call_attributes>(call_attributes{.pins_as_guest = true});
  const auto handle = std::make_shared<const call_attributes>(call_attributes{.version = "2.0"});
  EXPECT_FALSE(detail::merged(guest, handle)->pins_as_guest);
  EXPECT_FALSE(detail::merged(handle, guest)->pins_as_guest);
  const auto pinning = std::make_shared<const call_attributes>(
      call_attributes{.version = "2.0", .pins_as_guest = true});
  const auto named = std::make_shared<const call_attributes>(call_attributes{.caller = "shop"});
  EXPECT_TRUE(detail::merged(named, pinning)->pins_as_guest);
  EXPECT_TRUE(detail::merged(pinning, named)->pins_as_guest);
}

TEST_F(a_service_with_versions, does_not_pass_a_pinned_version_on_to_other_services) {
  const auto stock = node_.add<times<5>>("stock");
  add_third([stock](const int& number, call_context& context, const troupe::reply<int>& respond) {
    stock.call(number, context, respond);
  });
  const auto receipt = std::make_shared<call_receipt>();
  EXPECT_EQ(*prices_.with_attributes({.version = "3.0", .receipt = receipt}).call(1, 1s), 5);
  EXPECT_EQ(receipt->version, "3.0");
  EXPECT_EQ(stock.with_attributes({.version = "3.0"}).call(1, 1s).error().code, errc::bad_input);
}

TEST_F(a_service_with_versions, promotes_a_good_canary_step_by_step_and_can_take_it_back) {
  ASSERT_FALSE(rollouts().start("pricing", {"2.0"}, quick_steps(), {"faster", "ada"}));
  EXPECT_NEAR(call_often(prices_, 1000)["2"], 250, 50);
  pass(2s);
  EXPECT_NEAR(call_often(prices_, 1000)["2"], 500, 60);
  pass(2s);
  EXPECT_EQ(call_often(prices_, 20), (counts{{"2", 20}}));
  ASSERT_FALSE(rollouts().roll_back("pricing"));
  EXPECT_EQ(call_often(prices_, 20), (counts{{"1", 20}}));
  const std::string history = send("GET", "/v1/rollouts/history").body;
  EXPECT_TRUE(contains(history, R"("user":"ada","action":"rollout start","subject":"pricing",)"
                                R"("detail":"canary of 2.0 at 25 %; reason: faster")"));
  EXPECT_TRUE(contains(history, R"("user":"judge","action":"rollout promoted")"));
}

TEST_F(a_service_with_versions, names_people_in_the_audit_log_by_pseudonyms_that_can_be_erased) {
  ASSERT_FALSE(rollouts().activate("pricing", "2.0", {.user = "ada"}));
  const durable_store& store = world_.find_module<durable_store>("shop");
  EXPECT_TRUE(store.audit_records(0)->at(0).entry.user.starts_with("person-"));
  EXPECT_EQ(send("POST", "/v1/rollouts/forget", {{"user", "ada"}}).status, 200);
  EXPECT_FALSE(contains(send("GET", "/v1/rollouts/history").body, "\"ada\""));
  EXPECT_EQ(store.verify_audit()->problem, "");
}

TEST_F(a_service_with_versions, takes_back_one_that_crashes_on_every_call_before_the_judge_looks) {
  add_third([](const int&) -> int { throw std::runtime_error("broken"); });
  ASSERT_FALSE(rollouts().start("pricing", {"3.0"}));
  EXPECT_GE(call_often(prices_, 1000)["1"], 990);
  pass(1s);
  EXPECT_EQ(status().phase, rollout_phase::rolled_back);
  EXPECT_TRUE(contains(status().reason, "3.0 had errors for 6 calls"));
}

TEST_F(a_service_with_versions, takes_back_one_that_never_responds) {
  const auto kept = std::make_shared<std::vector<troupe::reply<int>>>();
  add_third([kept](const int&, call_context&, const troupe::reply<int>& respond) {
    kept->push_back(respond);
  });
  ASSERT_FALSE(rollouts().start("pricing", {"3.0"}));
  EXPECT_GE(call_often(prices_, 300)["1"], 290);
  EXPECT_EQ(status().phase, rollout_phase::rolled_back);
}

TEST_F(a_service_with_versions, judges_a_canary_by_its_own_errors_although_a_fallback_hides_them) {
  node_.add<times<9>>("spare");
  add_third([](const int&) -> result<int> { return error{errc::internal, "no"}; },
            {.fallback = {.service = "spare"}});
  ASSERT_FALSE(rollouts().start("pricing", {"3.0"}));
  EXPECT_EQ(call_often(prices_, 500), (counts{{"1", 494}, {"9", 6}}));
}

TEST_F(a_service_with_versions, rejects_one_that_cannot_start_warm_up_or_has_other_types) {
  EXPECT_THROW(
      node_.add_version_workers(
          "pricing", "3.0", [](worker_context&) -> times<3> { throw std::runtime_error("no"); }),
      std::runtime_error);
  EXPECT_THROW(add_third([](const int&) -> result<int> { return error{errc::internal, "cold"}; },
                         {.warm_up = warm_up_by<int>({1})}),
               std::runtime_error);
  EXPECT_THROW(add_third([](const int&) { return 1.5; }), std::invalid_argument);
  EXPECT_THROW(node_.add_version<times<3>>("pricing", "2.0"), std::invalid_argument);
  EXPECT_THROW(node_.add_version<times<3>>("pricing", "../3"), std::invalid_argument);
  EXPECT_EQ(rollouts().activate("pricing", "3.0").text,
            "no node has the version 3.0 of pricing; they have 1.0, 2.0");
  add_third(times<3>());
  EXPECT_EQ(*prices_.with_attributes({.version = "3.0"}).call(1, 1s), 3);
}

TEST_F(a_service_with_versions, lets_one_that_is_removed_answer_its_open_calls) {
  add_third([](const int&, call_context& context) -> task<int> {
    co_await context.sleep(3s);
    co_return 3;
  });
  int response = 0;
  prices_.with_attributes({.version = "3.0"}).call(1, 5s, [&](const result<int>& value) {
    response = *value;
  });
  node_.remove_version("pricing", "3.0");
  pass(2s);
  EXPECT_TRUE(contains(send("GET", "/v1/tree").body, "pricing@3.0"));
  pass(2s);
  EXPECT_EQ(response, 3);
  EXPECT_FALSE(contains(send("GET", "/v1/tree").body, "pricing@3.0"));
  ASSERT_FALSE(rollouts().activate("pricing", "2.0"));
  EXPECT_THROW(node_.remove_version("pricing", "2.0"), std::invalid_argument);
}

TEST_F(a_service_with_versions,
       shows_no_caller_the_responses_of_a_shadow_and_keeps_some_that_differ) {
  add_third([](const int& number) { return number == 2 ? 99 : number; });
  ASSERT_FALSE(rollouts().start("pricing", {"3.0"}, {.kind = rollout_kind::shadow}));
  pass(1s);
  for (const int number : {1, 2, 3, 2}) EXPECT_EQ(*prices_.call(number, 1s), number);
  pass(1s);
  EXPECT_EQ(status().reason,
            "2 responses were the same, 2 different, 0 errors; 0 copies were dropped");
  EXPECT_EQ(send("GET", "/v1/rollouts/examples", {{"service", "pricing"}}).body,
            R"({"examples":[{"request":"2","primary":"2","shadow":"99"}]})"
            "\n");
  ASSERT_FALSE(rollouts().abort("pricing"));
  pass(1s);
  EXPECT_FALSE(contains(send("GET", "/v1/tree").body, "shadow"));
}

TEST_F(a_service_with_versions, drops_the_copies_for_a_shadow_that_hangs) {
  add_third([](const int& number, call_context& context) {
    context.simulated_cost(5s);
    return number;
  });
  ASSERT_FALSE(rollouts().start("pricing", {"3.0"}, {.kind = rollout_kind::shadow}));
  pass(1s);
  const time_point before = prices_.client()->now();
  EXPECT_EQ(call_often(prices_, 100), (counts{{"1", 100}}));
  EXPECT_EQ(prices_.client()->now(), before);
  EXPECT_TRUE(contains(status().reason, "68 copies were dropped"));
  pass(11s);
  EXPECT_EQ(status().reason, "it does not answer its copies in time");
}

TEST_F(a_service_with_versions, has_a_shadow_that_keeps_up_if_it_is_a_coroutine) {
  add_third([](const int& number, call_context& context) -> task<int> {
    co_await context.sleep(500ms);
    co_return number;
  });
  ASSERT_FALSE(rollouts().start("pricing", {"3.0"}, {.kind = rollout_kind::shadow}));
  pass(1s);
  EXPECT_EQ(call_often(prices_, 100), (counts{{"1", 100}}));
  pass(1s);
  EXPECT_EQ(status().reason,
            "100 responses were the same, 0 different, 0 errors; 0 copies were dropped");
}

TEST_F(a_service_with_versions, must_say_that_it_is_safe_to_shadow) {
  node_.add<times<1>>("payments");
  node_.add_version<times<2>>("payments", "2.0");
  EXPECT_TRUE(contains(rollouts().start("payments", {"2.0"}, {.kind = rollout_kind::shadow}).text,
                       "safe to shadow"));
}

TEST_F(a_service_with_versions, gives_each_its_own_cache_and_all_the_same_interceptors) {
  struct closed_for_zero : interceptor {
    static bool applies_to(const call_target& target) { return target.name == "services/cached"; }
    interception before(intercepted_call& call) override {
      return *call.request<int>() == 0 ? interception::reject({errc::bad_input, "no"})
                                       : interception::pass();
    }
  };
  const auto cached = node_.add<times<1>>(
      "cached", {.cache = {1h}, .interceptors = {interceptor_of<closed_for_zero>("zero")}});
  node_.add_version<times<2>>("cached", "2.0");
  EXPECT_EQ(*cached.call(4, 1s), 4);
  ASSERT_FALSE(rollouts().activate("cached", "2.0"));
  EXPECT_EQ(*cached.call(4, 1s), 8);
  EXPECT_FALSE(cached.call(0, 1s));
  EXPECT_FALSE(cached.invalidate_all());
}

TEST_F(a_service_with_versions, chooses_the_best_one_that_is_fast_enough) {
  add_third(
      [](const int&, call_context& context) {
        context.simulated_cost(40ms);
        return 3;
      },
      {.quality = 1});
  const service<int, int> best = prices_.with_attributes({.version = "best"});
  EXPECT_EQ(*best.call(1, 1s), 3);
  EXPECT_EQ(*best.call(1, 39ms), 1);
  EXPECT_EQ(*best.call(1, 41ms), 3);
}

TEST_F(a_service_with_versions, promotes_the_winner_of_an_experiment_by_rewards_that_come_later) {
  ASSERT_FALSE(
      rollouts().start("pricing", {"2.0"}, {.kind = rollout_kind::experiment, .lasts = 20s}));
  std::vector<std::pair<request_id, int>> calls;
  const auto receipt = std::make_shared<call_receipt>();
  for (int user = 0; user < 200; ++user) {
    const int response =
        *prices_.with_attributes({.routing_key = std::to_string(user), .receipt = receipt})
             .call(1, 1s);
    calls.emplace_back(receipt->id, response);
  }
  pass(4s);
  for (const auto& [id, response] : calls)
    EXPECT_FALSE(rollouts().reward("pricing", id, response / 2.0));
  EXPECT_EQ(rollouts().reward("pricing", {1}, 2).text, "the rewards of this rollout are 0 to 1");
  pass(17s);
  EXPECT_EQ(status().active, "2.0");
}

TEST_F(a_service_with_versions, keeps_its_rollout_and_its_evidence_over_crashes_of_the_node) {
  ASSERT_FALSE(rollouts().start("pricing", {"2.0"},
                                {.steps = {{50, 0s}, {100}}, .criteria = {{0.02}, {0.2}}}));
  world_.inject("node_crash", "from: 3s, every: 5s, lasts: 1s");
  world_.load(prices_, {.rate = 100, .request = [](rng&) { return 1; }});
  world_.at(43s - 1ms, [&] { EXPECT_EQ(status().active, "2.0") << status().reason; });
  const simulation_report report = world_.run(43s);
  EXPECT_TRUE(report.passed()) << report;
}

TEST_F(a_service_with_versions, has_gates_that_say_why_they_are_closed) {
  const auto gate = rollouts().gate("checkout", true);
  EXPECT_TRUE(gate->is_open());
  ASSERT_EQ(send("POST", "/v1/gates/off", {{"name", "checkout"}, {"reason", "until noon"}}).status,
            200);
  EXPECT_FALSE(gate->is_open("acme"));
  EXPECT_EQ(gate->check({}).text, "the feature 'checkout' is switched off: until noon");
  ASSERT_FALSE(rollouts().change_gate("checkout", {gate_order::action::share, 0, {"acme"}}));
  EXPECT_TRUE(gate->is_open("acme") && !gate->is_open("other"));
  ASSERT_FALSE(rollouts().change_gate("checkout", {gate_order::action::remove}));
  EXPECT_TRUE(gate->is_open("other"));
}

TEST(a_node_without_rollouts, says_what_a_version_needs) {
  node running;
  running.add<times<1>>("pricing");
  EXPECT_THROW(running.add_version<times<2>>("pricing", "2.0"), std::logic_error);
}

class a_real_node : public testing::Test {
 protected:
  static options with_store(const std::string& file) {
    options settings;
    settings.log.level = "off";
    settings.node.scheduler_threads = 2;
    settings.store.file = file;
    return settings;
  }

  temporary_folder folder_;
  node node_{with_store(folder_ / "store.sqlite"), rollout_modules()};
  rollouts_handle& rollouts_ = node_.find_module<rollouts_handle>();
  service<int, int> prices_ = node_.add<times<1>>("pricing", {.workers = 2});
};

TEST_F(a_real_node, lets_only_one_of_two_operators_start_a_rollout) {
  node_.add_version<times<2>>("pricing", "2.0");
  node_.add_version<times<3>>("pricing", "3.0");
  std::atomic<int> accepted = 0;
  const auto order = [&](const char* version) {
    accepted += rollouts_.start("pricing", {version}) ? 0 : 1;
  };
  std::jthread first(order, "2.0");
  order("3.0");
  first.join();
  EXPECT_EQ(accepted, 1);
}

// TROUPE_ACTIVATIONS=1000 is the full count. bench_rollouts measures the memory.
TEST_F(a_real_node, fails_no_call_while_versions_are_loaded_activated_rolled_back_and_unloaded) {
  const char* count = std::getenv("TROUPE_ACTIVATIONS");
  const auto token = std::make_shared<int>();  // Each worker of the new version has a copy.
  const std::size_t actors_before = node_.snapshot().entries.size();
  std::array<std::atomic<std::uint64_t>, 3> responses{};  // errors, and those of each version
  std::atomic<std::uint64_t> sent = 0;
  {
    const auto load = [&](const std::stop_token& stop) {
      for (; !stop.stop_requested(); ++sent) {
        const result<int> response = prices_.call(1, 1min);
        ++responses.at(response ? static_cast<std::size_t>(*response) : 0);
      }
    };
    const std::array callers{std::jthread(load), std::jthread(load)};
    for (int left = count != nullptr ? std::stoi(count) : 30; left > 0; --left) {
      node_.add_version_workers(
          "pricing", "2.0", [token](worker_context&) { return [token](const int&) { return 2; }; });
      ASSERT_FALSE(rollouts_.activate("pricing", "2.0"));
      ASSERT_EQ(*prices_.call(1, 1min), 2);
      ASSERT_FALSE(rollouts_.roll_back("pricing"));
      ASSERT_EQ(*prices_.call(1, 1min), 1);
      node_.remove_version("pricing", "2.0");
    }
  }
  EXPECT_EQ(responses[0], 0U);
  EXPECT_GT(responses[2], 0U);
  EXPECT_EQ(responses[1] + responses[2], sent);
  while (token.use_count() > 1 || node_.snapshot().entries.size() != actors_before)
    std::this_thread::yield();
}

}  // namespace
}  // namespace troupe::test
