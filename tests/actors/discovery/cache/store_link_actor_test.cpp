#include "actors/discovery/cache/store_link_actor.hpp"

#include <troupe/module/actor_base.hpp>

#include "tests/support/make_metrics.hpp"
#include "tests/support/virtual_time.hpp"

namespace troupe::test {
namespace {

using namespace std::chrono_literals;
using kind = store_reply::kind;

/// Records what a link requests from the store's I/O. The test sends the replies itself.
struct io_script {
  std::function<void(store_reply)> notify;
  std::vector<std::uint64_t> calls;
  int drops = 0;
  bool stopped = false;
};

class scripted_io final : public store_io {
 public:
  explicit scripted_io(std::shared_ptr<io_script> script) : script_(std::move(script)) {}
  void start(std::function<void(store_reply)> notify) override {
    script_->notify = std::move(notify);
  }
  void submit(std::uint64_t call, command) override { script_->calls.push_back(call); }
  void drop() override { ++script_->drops; }
  void stop() override { script_->stopped = true; }

 private:
  std::shared_ptr<io_script> script_;
};

class store_link_test : public virtual_time {
 protected:
  store_link_test() {
    cache::store_link_state::dependencies deps;
    deps.connect = [script = io_] { return std::make_unique<scripted_io>(script); };
    deps.metrics = make_metrics<cache::store_metrics>();
    deps.value_limit_bytes = 100;
    link_ = owned(system().spawn<actor_base<cache::store_link_state>>(
        cache::store_pipeline::options{}, deps));
    settle();
  }
  ~store_link_test() override { io_->notify = {}; }

  void notify(store_reply reply) {
    io_->notify(std::move(reply));
    settle();
  }
  reply_ptr<store_value> get() { return request_now<store_value>(link_, store_get{{1, 2}, 3}); }

  std::shared_ptr<io_script> io_ = std::make_shared<io_script>();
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

}  // namespace
}  // namespace troupe::test
