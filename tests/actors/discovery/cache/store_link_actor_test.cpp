#include "actors/discovery/cache/store_link_actor.hpp"

#include <troupe/module/actor_base.hpp>

#include "tests/actors/discovery/cache/metric_values.hpp"
#include "tests/support/virtual_time.hpp"

namespace troupe::test {
namespace {

using namespace std::chrono_literals;
using kind = store_reply::kind;

/// Records what a link requests from the store's I/O. The test sends the replies itself.
struct io_script {
  std::function<void(store_reply)> notify;
  std::vector<std::uint64_t> calls;
  std::vector<store_io::command> commands;
  int drops = 0;
  bool stopped = false;
};

class scripted_io final : public store_io {
 public:
  explicit scripted_io(std::shared_ptr<io_script> script) : script_(std::move(script)) {}
  void start(std::function<void(store_reply)> notify) override {
    script_->notify = std::move(notify);
  }
  void submit(std::uint64_t call, command request) override {
    script_->calls.push_back(call);
    script_->commands.push_back(std::move(request));
  }
  void drop() override { ++script_->drops; }
  void stop() override { script_->stopped = true; }

 private:
  std::shared_ptr<io_script> script_;
};

/// Keeps each log line as "level event key=value".
struct recorded_log final : log_sink {
  [[nodiscard]] bool wants(log_level) const noexcept override { return true; }
  void write(log_level level, std::string_view event, std::span<const log_field> fields,
             const log_context&) noexcept override {
    constexpr std::array levels{"trace ", "debug ", "info ", "warn ", "error "};
    auto& line = lines.emplace_back(levels.at(static_cast<std::size_t>(level))).append(event);
    for (const auto& [key, value] : fields) line.append(" ").append(key).append("=").append(value);
  }

  std::vector<std::string> lines;
};

class store_link_test : public virtual_time {
 protected:
  store_link_test() { start({}); }

  // Starts a link with a connection of its own. The functions below use the latest link.
  void start(cache::store_pipeline::options limits) {
    io_ = std::make_shared<io_script>();
    cache::store_link_state::dependencies deps;
    deps.connect = [script = io_] { return std::make_unique<scripted_io>(script); };
    deps.metrics = std::make_shared<cache::store_metrics>(registry_);
    deps.log = logger(log_);
    deps.value_limit_bytes = 100;
    link_ = owned(system().spawn<actor_base<cache::store_link_state>>(limits, deps));
    settle();
  }
  ~store_link_test() override { io_->notify = {}; }

  void notify(store_reply reply) {
    io_->notify(std::move(reply));
    settle();
  }
  reply_ptr<store_value> get() { return request_now<store_value>(link_, store_get{{1, 2}, 3}); }

  void put(std::size_t bytes) {
    caf::anon_send(link_, store_put{.key = {1, 2},
                                    .model_version = 3,
                                    .bytes = std::make_shared<const std::string>(bytes, 'x'),
                                    .ttl = 1s});
    settle();
  }
  void forget() {
    caf::anon_send(link_, store_forget{3});
    settle();
  }
  void reply_to_last_call(kind type) {
    notify({.call = io_->calls.at(io_->calls.size() - 1), .type = type});
  }
  void disconnect(const std::string& reason) { notify({.type = kind::down, .reason = reason}); }
  breaker_status status() {
    return request_now<breaker_status>(link_, breaker_query{})->value.value();
  }
  metric_values counted_calls() { return nonzero_values(registry_, "troupe_store_calls_total"); }
  double gauge(const std::string& name) { return all_values(registry_).at(name); }
  static error error_of(const reply_ptr<store_value>& response) {
    return to_error(response->error.value_or(caf::error{}));
  }

  prometheus::Registry registry_;
  std::shared_ptr<recorded_log> log_ = std::make_shared<recorded_log>();
  std::shared_ptr<io_script> io_;
  cache_store_actor link_;
};

TEST_F(store_link_test, a_get_is_answered_by_its_reply) {
  notify({.call = 0, .type = kind::up});
  const auto reply = get();
  ASSERT_EQ(io_->calls.size(), 1U);
  EXPECT_TRUE(reply->open());
  notify({.call = io_->calls[0],
          .type = kind::value,
          .bytes = std::make_shared<const std::string>("x"),
          .ttl = 5s});
  ASSERT_TRUE(reply->value);
  EXPECT_EQ(*reply->value->bytes, "x");
  EXPECT_EQ(reply->value->ttl, 5s);
}

TEST_F(store_link_test, without_a_connection_a_get_fails_at_once) {
  EXPECT_EQ(get()->code(), errc::unavailable);
  EXPECT_TRUE(io_->calls.empty());
}

TEST_F(store_link_test, a_get_without_a_reply_fails_at_its_timeout_and_a_late_reply_is_ignored) {
  notify({.call = 0, .type = kind::up});
  const auto reply = get();
  advance(4ms);
  EXPECT_TRUE(reply->open());
  advance(2ms);
  EXPECT_EQ(reply->code(), errc::deadline_exceeded);
  notify({.call = io_->calls[0],
          .type = kind::value,
          .bytes = std::make_shared<const std::string>("x"),
          .ttl = 5s});
  EXPECT_EQ(reply->answer_count, 1);
}

TEST_F(store_link_test, holds_a_request_until_its_timeout_and_its_call_until_the_reply) {
  notify({.call = 0, .type = kind::up});
  get();
  EXPECT_EQ(held_counts(link_),
            (resource_counts{{"requests", 1}, {"calls", 1}, {"bytes of calls", 24}}));
  advance(6ms);
  EXPECT_EQ(held_counts(link_), (resource_counts{{"calls", 1}, {"bytes of calls", 24}}));
  notify({.call = io_->calls.at(0), .type = kind::value});
  EXPECT_EQ(held_counts(link_), resource_counts{});
}

TEST_F(store_link_test, a_broken_connection_fails_all_waiting_gets) {
  notify({.call = 0, .type = kind::up});
  const auto reply = get();
  notify({.call = 0, .type = kind::down, .bytes = {}, .ttl = {}, .reason = "it died"});
  EXPECT_EQ(reply->code(), errc::unavailable);
  EXPECT_EQ(get()->code(), errc::unavailable);
  notify({.call = 0, .type = kind::up});
  EXPECT_TRUE(get()->open());
}

TEST_F(store_link_test, a_connection_without_a_reply_for_a_second_is_dropped) {
  notify({.call = 0, .type = kind::up});
  get();
  advance(999ms);
  EXPECT_EQ(io_->drops, 0);
  advance(200ms);
  EXPECT_EQ(io_->drops, 1);
}

TEST_F(store_link_test, a_value_over_the_limit_is_not_sent_to_the_store) {
  notify({.call = 0, .type = kind::up});
  caf::anon_send(link_, store_put{.key = {1, 2},
                                  .model_version = 3,
                                  .bytes = std::make_shared<const std::string>(101, 'x'),
                                  .ttl = 1s});
  settle();
  EXPECT_TRUE(io_->calls.empty());
  caf::anon_send(link_, store_put{.key = {1, 2},
                                  .model_version = 3,
                                  .bytes = std::make_shared<const std::string>(100, 'x'),
                                  .ttl = 1s});
  settle();
  EXPECT_EQ(io_->calls.size(), 1U);
}

TEST_F(store_link_test, when_the_link_dies_the_connection_stops_and_waiting_gets_fail) {
  notify({.call = 0, .type = kind::up});
  const auto reply = get();
  caf::anon_send_exit(link_, caf::exit_reason::kill);
  settle();
  EXPECT_TRUE(io_->stopped);
  EXPECT_EQ(reply->code(), errc::unavailable);
}

TEST_F(store_link_test, its_breaker_reports_its_status_and_applies_orders) {
  EXPECT_FALSE(request_now<breaker_status>(link_, breaker_query{})->value->connected);
  notify({.call = 0, .type = kind::up});
  const auto closed = request_now<breaker_status>(link_, breaker_query{});
  ASSERT_TRUE(closed->value);
  EXPECT_TRUE(closed->value->connected);
  EXPECT_EQ(closed->value->view.state, breaker_state::closed);
  const auto forced = request_now<breaker_status>(link_, breaker_order::force_open);
  ASSERT_TRUE(forced->value);
  EXPECT_EQ(forced->value->view.state, breaker_state::forced_open);
  EXPECT_EQ(get()->code(), errc::unavailable);
  EXPECT_TRUE(io_->calls.empty());
}

TEST_F(store_link_test, all_metrics_exist_from_the_start) {
  metric_values expected{{"troupe_store_connected", 0}, {"troupe_store_breaker_open", 0}};
  for (const std::string outcome :
       {"hit", "miss", "written", "failed", "lost", "timeout", "refused", "too_large"}) {
    expected["troupe_store_calls_total{outcome=" + outcome + "}"] = 0;
  }
  EXPECT_EQ(all_values(registry_), expected);
}

TEST_F(store_link_test, each_command_reaches_the_connection_unchanged_under_a_number_of_its_own) {
  notify({.type = kind::up});
  get();
  put(10);
  forget();
  ASSERT_EQ(io_->calls, (std::vector<std::uint64_t>{1, 2, 3}));
  EXPECT_EQ(std::get<store_get>(io_->commands[0]).key, (content_hash{1, 2}));
  EXPECT_EQ(std::get<store_get>(io_->commands[0]).model_version, 3U);
  EXPECT_EQ(*std::get<store_put>(io_->commands[1]).bytes, "xxxxxxxxxx");
  EXPECT_EQ(std::get<store_put>(io_->commands[1]).ttl, 1s);
  EXPECT_EQ(std::get<store_forget>(io_->commands[2]).model_version, 3U);
  EXPECT_EQ(held_counts(link_).at("bytes of calls"), sizeof(store_get) + 10 + sizeof(store_forget));
}

TEST_F(store_link_test, each_reply_is_counted_under_its_outcome_and_frees_its_call) {
  notify({.type = kind::up});
  metric_values expected;
  const auto expect_one_more = [&](const std::string& outcome) {
    ++expected["{outcome=" + outcome + "}"];
    EXPECT_EQ(counted_calls(), expected);
    EXPECT_EQ(held_counts(link_), resource_counts{}) << outcome;
  };
  get();
  notify({.call = 1, .type = kind::value, .bytes = std::make_shared<const std::string>()});
  expect_one_more("hit");
  get();
  reply_to_last_call(kind::value);
  expect_one_more("miss");
  put(1);
  reply_to_last_call(kind::done);
  expect_one_more("written");
  forget();
  reply_to_last_call(kind::done);
  expect_one_more("written");
  put(1);
  reply_to_last_call(kind::rejected);
  expect_one_more("failed");
  put(1);
  reply_to_last_call(kind::lost);
  expect_one_more("lost");
  put(101);
  expect_one_more("too_large");
}

TEST_F(store_link_test, replies_in_another_order_reach_their_own_gets) {
  notify({.type = kind::up});
  put(1);
  const auto first = get();
  const auto second = get();
  notify({.call = 3, .type = kind::value, .ttl = 3s});
  EXPECT_TRUE(first->open());
  notify({.call = 2, .type = kind::value, .ttl = 2s});
  EXPECT_EQ(first->value.value().ttl, 2s);
  EXPECT_EQ(second->value.value().ttl, 3s);
}

TEST_F(store_link_test, a_put_without_bytes_is_ignored) {
  notify({.type = kind::up});
  caf::anon_send(link_, store_put{});
  EXPECT_TRUE(get()->open());
  EXPECT_EQ(io_->calls.size(), 1U);
  EXPECT_EQ(counted_calls(), metric_values{});
}

TEST_F(store_link_test, calls_that_cannot_be_sent_are_counted_and_a_get_learns_the_reason) {
  start({.calls = 1});
  double rejected = 0;
  const auto expect_rejections = [&](const std::string& reason) {
    EXPECT_EQ(error_of(get()), (error{errc::unavailable, reason}));
    put(1);
    forget();
    rejected += 3;
    EXPECT_EQ(counted_calls(), (metric_values{{"{outcome=refused}", rejected}})) << reason;
  };
  expect_rejections("the shared cache is not connected");
  notify({.type = kind::up});
  request_now<breaker_status>(link_, breaker_order::force_open);
  expect_rejections("the shared cache fails: its breaker is open");
  request_now<breaker_status>(link_, breaker_order::reset);
  get();
  expect_rejections("too many calls wait for the shared cache");
  EXPECT_EQ(io_->calls.size(), 1U);
}

TEST_F(store_link_test, rejected_and_lost_gets_fail_but_only_the_lost_count_against_the_breaker) {
  notify({.type = kind::up});
  get();
  reply_to_last_call(kind::value);
  for (const auto type : {kind::rejected, kind::rejected, kind::lost}) {
    const auto response = get();
    reply_to_last_call(type);
    EXPECT_EQ(error_of(response),
              (error{errc::unavailable, "the shared cache did not execute the call"}));
  }
  EXPECT_EQ(status().calls, 4U);
  EXPECT_EQ(status().failure_rate, 0.25);
}

TEST_F(store_link_test, each_kind_of_call_times_out_exactly_at_the_configured_timeout) {
  const std::vector<std::function<void()>> calls{[&] { get(); }, [&] { put(1); },
                                                 [&] { forget(); }};
  double timeouts = 0;
  for (const auto& call : calls) {
    start({.timeout = 17ms});
    notify({.type = kind::up});
    call();
    advance(17ms - 1ns);
    EXPECT_EQ(gauge("troupe_store_calls_total{outcome=timeout}"), timeouts);
    advance(1ns);
    EXPECT_EQ(gauge("troupe_store_calls_total{outcome=timeout}"), ++timeouts);
  }
}

TEST_F(store_link_test, a_later_get_has_a_timeout_of_its_own) {
  notify({.type = kind::up});
  get();
  advance(2ms);
  const auto later = get();
  advance(5ms - 1ns);
  EXPECT_TRUE(later->open());
  advance(1ns);
  EXPECT_EQ(error_of(later),
            (error{errc::deadline_exceeded, "the shared cache did not answer in time"}));
}

TEST_F(store_link_test, a_call_that_has_timed_out_is_not_counted_again_however_it_ends) {
  notify({.type = kind::up});
  for (const auto type : {kind::value, kind::done, kind::rejected, kind::lost, kind::down}) {
    get();
    advance(5ms);
    reply_to_last_call(type);
  }
  EXPECT_EQ(counted_calls(), (metric_values{{"{outcome=timeout}", 5}}));
  EXPECT_EQ(status().calls, 5U);
  EXPECT_EQ(held_counts(link_), resource_counts{});
}

TEST_F(store_link_test, a_broken_connection_loses_each_open_call_once) {
  notify({.type = kind::up});
  EXPECT_EQ(gauge("troupe_store_connected"), 1);
  const auto response = get();
  put(1);
  disconnect("it died");
  EXPECT_EQ(gauge("troupe_store_connected"), 0);
  EXPECT_EQ(error_of(response),
            (error{errc::unavailable, "the connection to the shared cache broke"}));
  EXPECT_EQ(held_counts(link_), resource_counts{});
  reply_to_last_call(kind::lost);
  advance(2s);
  EXPECT_EQ(counted_calls(), (metric_values{{"{outcome=lost}", 2}}));
  EXPECT_EQ(io_->drops, 0);
}

TEST_F(store_link_test, the_same_reason_of_an_outage_is_logged_once_until_the_store_is_up_again) {
  for (const auto* reason : {"refused", "refused", "no route", "no route"}) disconnect(reason);
  notify({.type = kind::up});
  disconnect("no route");
  EXPECT_EQ(log_->lines,
            (std::vector<std::string>{
                "warn shared_cache_down reason=refused", "warn shared_cache_down reason=no route",
                "info shared_cache_up", "warn shared_cache_down reason=no route"}));
}

TEST_F(store_link_test, each_stuck_connection_is_logged_and_dropped_once) {
  start({.stuck_after = 305ms});  // the link looks at the timeout of 5 ms and then every 100 ms
  for (int drops = 0; drops < 2; ++drops) {
    notify({.type = kind::up});
    log_->lines.clear();
    get();
    put(1);
    advance(305ms - 1ns);
    EXPECT_EQ(io_->drops, drops);
    advance(1ns);
    EXPECT_EQ(io_->drops, drops + 1);
    advance(1s);
    EXPECT_EQ(io_->drops, drops + 1);
    EXPECT_EQ(log_->lines, std::vector<std::string>{"warn shared_cache_stuck calls=2"});
    disconnect("it does not answer");
    advance(100ms);  // the last timer of this connection passes
  }
}

TEST_F(store_link_test, a_link_without_open_calls_keeps_no_timer) {
  notify({.type = kind::up});
  get();
  reply_to_last_call(kind::value);
  advance(5ms);
  EXPECT_TRUE(scheduler().clock().schedule().empty());
}

TEST_F(store_link_test,
       the_breaker_gauge_is_1_from_the_timeout_that_opens_it_until_a_probe_passes) {
  start({.breaker = {.minimum_calls = 1, .open_time = 50ms, .probes = 1}});
  notify({.type = kind::up});
  get();
  advance(5ms);
  EXPECT_EQ(gauge("troupe_store_breaker_open"), 1);
  advance(50ms);
  get();
  reply_to_last_call(kind::value);
  EXPECT_EQ(gauge("troupe_store_breaker_open"), 0);
  EXPECT_EQ(status().view.state, breaker_state::closed);
}

TEST_F(store_link_test, the_breaker_gauge_follows_the_orders_of_an_operator) {
  request_now<breaker_status>(link_, breaker_order::force_open);
  EXPECT_EQ(gauge("troupe_store_breaker_open"), 1);
  request_now<breaker_status>(link_, breaker_order::force_closed);
  EXPECT_EQ(gauge("troupe_store_breaker_open"), 0);
}

}  // namespace
}  // namespace troupe::test
