// A rollout is judged by what callers get.

#include <troupe/alerts.hpp>
#include <troupe/module.hpp>
#include <troupe/support/text.hpp>

#include <poll.h>
#include <sys/resource.h>

#include <csignal>

#include "tests/runtime/rollouts/simulated_shop.hpp"
#include "tests/support/temporary_folder.hpp"

namespace troupe::test {
namespace {

struct rejecting {
  errc code = errc::internal;
  result<int> operator()(const int& /*number*/) const { return error{code, "no price"}; }
};

class a_judged_rollout : public simulated_shop {
 protected:
  a_judged_rollout()
      : simulated_shop({rollouts_module(), alerts_module(), store_module()}, quick_alerts()) {}

  static simulation_options quick_alerts() {
    simulation_options options;
    options.settings.of<alerts_settings>() = {.interval = 1s, .rules = {{"fraud.event", "fraud"}}};
    return options;
  }
  void call_for(duration time, const service<int, int>& target) {
    for (; time > 0s; time -= 500ms) {
      call_often(target, 60);
      pass(500ms);
    }
  }
  /// It fails for the responses of 2.0, unless it has a cache.
  service<int, int> add_caller(const service_options& options) {
    const auto prices = node_.add<times<1>>("pricing");
    node_.add_version<times<2>>("pricing", "2.0");
    const auto forward = [prices, is_strict = options.cache.time_to_live == 0s](
                             const int& number, call_context& context,
                             const troupe::reply<int>& respond) {
      prices.call(number, context, [=](const result<int>& price) {
        respond(is_strict && price && *price != number ? error{errc::internal, "a wrong price"}
                                                       : price);
      });
    };
    return node_.add_function("front", forward, options);
  }
  std::string alerts() { return send("GET", "/v1/alerts/history").body; }
};

TEST_F(a_judged_rollout, fails_for_each_rejection_that_its_worker_gives_and_the_alert_says_which) {
  const auto prices = node_.add<times<1>>("pricing");
  for (const errc code : {errc::rate_limited, errc::cancelled, errc::stopping}) {
    const std::string version(to_string(code));
    node_.add_version_workers("pricing", version,
                              [code](worker_context&) { return rejecting{code}; });
    ASSERT_FALSE(rollouts().start("pricing", {version}, quick_steps()));
    call_for(2s, prices);
    EXPECT_EQ(status().phase, rollout_phase::rolled_back) << version;
    EXPECT_PRED2(contains, alerts(), concat({R"("service":"pricing","version":")", version}));
  }
  EXPECT_PRED2(contains, alerts(), status().reason + "; see trace ");
}

TEST_F(a_judged_rollout, counts_no_rejection_by_the_rate_limit_of_its_service) {
  const auto prices = node_.add<times<1>>("pricing", {.rate_limit = {.total = 1}});
  node_.add_version<times<2>>("pricing", "2.0");
  EXPECT_EQ(call_often(prices, 10)["rate_limited"], 9);
  pass(1s);
  EXPECT_PRED2(contains, send("GET", "/metrics").body,
               "troupe_version_errors_total{service=\"pricing\",version=\"1.0\"} 0\n");
}

TEST_F(a_judged_rollout, promotes_the_version_that_mends_a_broken_one) {
  const auto prices = node_.add<rejecting>("pricing");
  node_.add_version<times<2>>("pricing", "2.0");
  ASSERT_FALSE(rollouts().start("pricing", {"2.0"}, quick_steps()));
  call_for(4s, prices);
  EXPECT_EQ(status().active, "2.0");
}

TEST_F(a_judged_rollout, fails_with_the_objective_of_a_caller) {
  const auto front = add_caller({.objective = {.latency = 50ms}});
  pass(2s);
  EXPECT_PRED2(contains, rollouts().start("pricing", {"2.0"}, {.objectives = {"front"}}).text,
               "services.front");
  ASSERT_FALSE(
      rollouts().start("pricing", {"2.0"}, {.steps = {{25}}, .objectives = {"services.front"}}));
  call_for(8s, front);
  EXPECT_EQ(status().phase, rollout_phase::rolled_back);
  EXPECT_PRED2(contains, status().reason, "the objective services.front is ");
}

TEST_F(a_judged_rollout, fails_with_an_alert_and_does_not_start_while_that_fires) {
  add_caller({});
  const auto start = [&](const char* rule) {
    return send("POST", "/v1/rollouts/start",
                {{"service", "pricing"}, {"version", "2.0"}, {"alerts", rule}});
  };
  EXPECT_PRED2(contains, start("froud").body, "no rule 'froud'");
  ASSERT_EQ(start("fraud").status, 200);
  pass(2s);
  EXPECT_EQ(status().phase, rollout_phase::running);
  ASSERT_FALSE(world_.find_module<alerts_handle>("shop").raise({.name = "fraud"}));
  pass(2s);
  EXPECT_EQ(status().phase, rollout_phase::rolled_back);
  EXPECT_PRED2(contains, start("fraud").body, "the alert fraud fires already");
  ASSERT_FALSE(rollouts().start("pricing", {"2.0"}));
  pass(2s);
  EXPECT_EQ(status().phase, rollout_phase::running);
}

TEST_F(a_judged_rollout,
       leaves_no_response_of_a_version_that_was_taken_back_in_the_cache_of_a_caller) {
  const auto front = add_caller({.cache = {.time_to_live = 1h}});
  for (const double percent : {99.99, 100.0}) {
    const int number = static_cast<int>(percent);
    ASSERT_FALSE(rollouts().start("pricing", {"2.0"}, {.steps = {{percent}}}));
    EXPECT_EQ(*front.call(number, 1s), 2 * number);
    ASSERT_FALSE(rollouts().roll_back("pricing"));
    EXPECT_EQ(*front.call(number, 1s), number);
  }
}

TEST_F(a_judged_rollout,
       loses_the_series_of_a_removed_version_after_five_minutes_and_raises_no_alert) {
  const auto prices = node_.add<times<1>>("pricing");
  for (const char* version : {"gone", "back"}) {
    node_.add_version<times<2>>("pricing", version);
    EXPECT_TRUE(prices.with_attributes({.version = version}).call(1, 1s));
    node_.remove_version("pricing", version);
  }
  pass(299s);
  node_.add_version<times<2>>("pricing", "back");
  EXPECT_PRED2(contains, send("GET", "/metrics").body, "gone\"");
  pass(3s);
  const std::string metrics = send("GET", "/metrics").body;
  EXPECT_FALSE(contains(metrics, "gone\""));
  EXPECT_PRED2(contains, metrics, R"(troupe_breaker_state{dependency="services/pricing@back"})");
  EXPECT_FALSE(contains(alerts(), "firing"));
}

TEST_F(a_judged_rollout, gives_a_request_one_version_across_a_promotion_but_not_a_rollback) {
  const auto prices = node_.add<times<1>>("pricing");
  node_.add_version<times<2>>("pricing", "2.0");
  const auto sleeper = node_.add_function(
      "sleeper",
      [](const int& pause, call_context& context) { context.simulated_cost(pause * 1ms); },
      {.blocking = true});
  // The request is the pause between the calls, in milliseconds.
  const auto ask_twice = [sleeper, prices](const int& pause) -> task<int> {
    const result<int> first = co_await prices.call(1);
    const auto paused = co_await sleeper.call(pause);
    EXPECT_TRUE(paused);
    const result<int> second = co_await prices.call(1);
    co_return 10 * *first + *second;
  };
  const auto front = node_.add_function("front", ask_twice);
  ASSERT_FALSE(rollouts().start("pricing", {"2.0"}, {.steps = {{50}}}));
  counts seen = call_often(front, 100);
  EXPECT_EQ(seen["11"] + seen["22"], 100);
  EXPECT_NEAR(seen["22"], 50, 20);
  ASSERT_FALSE(rollouts().abort("pricing"));
  const auto response_across = [&](const std::function<error()>& order) {
    const auto seen_by_caller = std::make_shared<int>(0);
    front.call(2000, 5s,
               [=](const result<int>& response) { *seen_by_caller = response ? *response : -1; });
    pass(100ms);
    EXPECT_FALSE(order());
    pass(3s);
    return *seen_by_caller;
  };
  EXPECT_EQ(response_across([this] { return rollouts().activate("pricing", "2.0"); }), 11);
  EXPECT_EQ(response_across([this] { return rollouts().roll_back("pricing"); }), 21);
}

TEST_F(a_judged_rollout, leaves_no_open_breaker_of_a_version_that_gets_no_calls) {
  const auto prices = node_.add<times<1>>("pricing");
  node_.add_version<rejecting>("pricing", "2.0");
  ASSERT_FALSE(rollouts().start("pricing", {"2.0"}, {.steps = {{50}}, .holds = true}));
  call_for(2s, prices);
  ASSERT_PRED2(contains, send("GET", "/health").body, "breaker/services/pricing@2.0");
  ASSERT_FALSE(rollouts().abort("pricing"));
  pass(40s);
  EXPECT_FALSE(contains(send("GET", "/health").body, "breaker/"));
  EXPECT_FALSE(contains(alerts(), "breaker_open"));
}

struct slow_price {
  int operator()(const int& number, call_context& context) const {
    context.simulated_cost(2s);
    return number;
  }
};

TEST_F(a_judged_rollout, counts_no_error_for_the_copies_that_the_end_of_a_shadow_cuts_off) {
  const auto prices =
      node_.add<times<1>>("pricing", {.blocking = true, .shadow = safe_to_shadow<int, int>()});
  node_.add_version<slow_price>("pricing", "2.0");
  ASSERT_FALSE(rollouts().start("pricing", {"2.0"}, {.kind = rollout_kind::shadow}));
  pass(1s);
  call_often(prices, 7);
  pass(3s);
  ASSERT_FALSE(rollouts().abort("pricing"));
  pass(15s);
  EXPECT_TRUE(contains(send("GET", "/metrics").body,
                       R"(troupe_version_errors_total{service="pricing",version="2.0"} 0)"));
}

struct aborting {
  int operator()(const int& /*number*/) const { std::abort(); }
};

struct real_shop {
  explicit real_shop(const options& settings)
      : process(settings, {rollouts_module(), alerts_module(), store_module()}) {
    process.add_version<aborting>("pricing", "2.0");
  }
  [[nodiscard]] bool reports_crash() {
    return *process.find_module<alerts_handle>().is_firing("restart_after_crash");
  }

  node process;
  service<int, int> prices = process.add<times<1>>("pricing");
  rollouts_handle& rollouts = process.find_module<rollouts_handle>();
};

void die_of_canary(const options& settings) {
  const rlimit no_core{};
  ::setrlimit(RLIMIT_CORE, &no_core);
  const real_shop shop(settings);
  ASSERT_FALSE(shop.rollouts.start("pricing", {"2.0"}, {.steps = {{99}}}));
  while (shop.prices.call(1, 1min)) {
  }
}

TEST(a_canary_that_ends_its_process,
     is_logged_and_gets_no_call_after_a_failed_start_and_a_restart) {
  const temporary_folder folder;
  options settings;
  settings.log.level = "error";
  settings.store.file = folder / "store.sqlite";
  settings.store.timeout = 1min;
  settings.of<alerts_settings>().interval = 100ms;
  EXPECT_EXIT(die_of_canary(settings), testing::KilledBySignal(SIGABRT),
              "Z error fatal_signal signal=SIGABRT service=pricing version=2.0 request=[0-9]+ "
              "trace=[0-9a-f]{32}");
  options unusable = settings;
  unusable.of<alerts_settings>().rules["broken.metric"] = "{";
  EXPECT_THROW(real_shop{unusable}, std::runtime_error);
  {
    real_shop shop(settings);
    while (shop.rollouts.status("pricing")->phase != rollout_phase::rolled_back ||
           !shop.reports_crash()) {
      ASSERT_TRUE(shop.prices.call(1, 1min));
      ::poll(nullptr, 0, 10);
    }
    EXPECT_PRED2(contains, shop.rollouts.status("pricing")->reason,
                 "SIGABRT in pricing 2.0, request ");
  }
  for (const auto& file : std::filesystem::directory_iterator(folder / ""))
    EXPECT_FALSE(contains(file.path().filename().string(), "running"));
}

}  // namespace
}  // namespace troupe::test
