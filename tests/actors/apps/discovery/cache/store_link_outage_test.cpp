#include "tests/actors/apps/discovery/cache/store_link_fixture.hpp"

namespace troupe::test {
namespace {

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

TEST_F(store_link_test, gets_and_puts_time_out_exactly_at_the_configured_timeout) {
  const std::vector<std::function<void()>> calls{[&] { get(); }, [&] { put(1); }};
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

class store_link_invalidations : public store_link_test {
 protected:
  using versions = std::vector<std::optional<std::uint64_t>>;

  auto confirm() { return request_now<cache::confirm_atom>(link_, cache::confirm_atom::value); }
  [[nodiscard]] versions sent() const {
    versions out;
    for (const auto& command : io_->commands)
      out.push_back(std::get<store_forget>(command).model_version);
    return out;
  }
};

TEST_F(store_link_invalidations, are_confirmed_once_the_store_has_executed_all_of_them) {
  notify({.type = kind::up});
  request_now<breaker_status>(link_, breaker_order::force_open);
  forget(1);
  forget(2);
  const auto confirmation = confirm();
  advance(1999ms);
  reply_to_last_call(kind::done);
  EXPECT_TRUE(confirmation->open());
  reply_to_last_call(kind::done);
  EXPECT_TRUE(confirmation->value);
  EXPECT_EQ(sent(), (versions{1, 2}));
  EXPECT_TRUE(confirm()->value);
  advance(100ms);
  EXPECT_TRUE(scheduler().clock().schedule().empty());
}

TEST_F(store_link_invalidations, that_are_rejected_say_why_and_are_repeated_each_second) {
  notify({.type = kind::up});
  forget();
  const auto confirmation = confirm();
  for (std::size_t attempts = 1; attempts <= 3; ++attempts) {
    notify({.call = io_->calls.back(), .type = kind::rejected, .reason = "NOPERM"});
    advance(999ms);
    EXPECT_EQ(sent().size(), attempts);
    advance(1ms);
  }
  EXPECT_EQ(
      to_error(confirmation->error.value()),
      (error{errc::unavailable,
             "the shared cache has not confirmed the invalidation (NOPERM); this node repeats "
             "it until it succeeds"}));
  reply_to_last_call(kind::done);
  EXPECT_EQ(log_->lines,
            (std::vector<std::string>{"info shared_cache_up",
                                      "warn shared_cache_not_invalidated reason=NOPERM",
                                      "info shared_cache_invalidated"}));
}

TEST_F(store_link_invalidations, outlast_a_connection_and_a_link) {
  heir_ = std::make_shared<cache::pending_invalidations>();
  start({});
  forget();
  EXPECT_EQ(confirm()->code(), errc::unavailable);
  notify({.type = kind::up});
  const auto confirmation = confirm();
  disconnect("READONLY");
  EXPECT_EQ(confirmation->code(), errc::unavailable);
  notify({.type = kind::up});
  EXPECT_EQ(sent(), (versions{3, 3}));
  caf::anon_send_exit(link_, caf::exit_reason::kill);
  settle();
  start({});
  notify({.type = kind::up});
  EXPECT_EQ(sent(), versions{3});
}

TEST_F(store_link_invalidations, of_more_than_64_versions_become_one_of_all) {
  for (const std::uint64_t count : {64U, 65U}) {
    start({});
    for (std::uint64_t version = 0; version < count; ++version) forget(version);
    forget(0);
    notify({.type = kind::up});
    EXPECT_EQ(sent(), count == 64 ? versions{0} : versions{std::nullopt});
  }
}

TEST_F(store_link_invalidations, without_a_reply_fail_their_caller_and_get_twice_the_time_later) {
  notify({.type = kind::up});
  forget();
  const auto confirmation = confirm();
  advance(2s);
  EXPECT_EQ(confirmation->code(), errc::unavailable);
  int drops = 0;
  for (const duration timeout : {8s, 20s}) {
    advance(timeout - 1ms);
    EXPECT_EQ(io_->drops, drops);
    advance(1ms);
    EXPECT_EQ(io_->drops, ++drops);
    disconnect("it does not answer");
    notify({.type = kind::up});
  }
}

TEST_F(store_link_test, an_error_of_the_store_is_logged_once_for_each_kind) {
  notify({.type = kind::up});
  for (const char* reason : {"OOM a", "OOM b", "NOPERM c"}) {
    put(1);
    notify({.call = io_->calls.back(), .type = kind::rejected, .reason = reason});
  }
  EXPECT_EQ(log_->lines, (std::vector<std::string>{"info shared_cache_up",
                                                   "warn shared_cache_error reason=OOM a",
                                                   "warn shared_cache_error reason=NOPERM c"}));
}

}  // namespace
}  // namespace troupe::test
