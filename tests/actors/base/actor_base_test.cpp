#include <troupe/module/actor_base.hpp>

#include <troupe/module/open_requests.hpp>

#include <gtest/gtest.h>

#include <stdexcept>

#include "messages/discovery/stage.hpp"
#include "tests/support/virtual_time.hpp"

namespace troupe::test {

struct wrapped_job {
  struct {
    request_id id;
  } request;
};

}  // namespace troupe::test

CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::test::wrapped_job)

namespace troupe::test {
namespace {

using namespace std::chrono_literals;

/// Throws at requests 13 and 14, and leaves all others open.
struct superstitious_state {
  using handle = stage_actor;
  static constexpr const char* name = "superstitious";

  explicit superstitious_state(handle::pointer me, bool throws = false) : self(me) {
    if (throws) throw std::runtime_error("thrown by the constructor");
  }

  handle::behavior_type make_behavior() {
    return {[this](const stage_job& job) -> caf::result<stage_response> {
      if (job.id.value == 13) throw std::runtime_error("not thirteen");
      if (job.id.value == 14) throw 14;
      auto promise = self->make_response_promise<stage_response>();
      open.add(promise, time_point::max());
      return promise;
    }};
  }

  void list_held(held_resources& held) const { held.add("requests", open.size()); }

  handle::pointer self;
  open_requests<caf::typed_response_promise<stage_response>> open;
};

class shell_test : public virtual_time {
 protected:
  reply_ptr<stage_response> send(std::uint64_t id) {
    stage_job job;
    job.id = {id};
    return send_request<stage_response>(actor_, job);
  }

  stage_actor actor_ = owned(system().spawn<actor_base<superstitious_state>>());
};

TEST_F(shell_test, the_sender_of_the_message_that_threw_gets_the_crash_error) {
  auto killer = send(13);
  settle();
  EXPECT_EQ(killer->code(), errc::crashed);
  EXPECT_EQ(to_error(*killer->error).text, "[only for operators] not thirteen");
  const auto crash = crash_in(*killer->error);
  ASSERT_TRUE(crash);
  EXPECT_EQ(crash->killer, request_id{13});
  EXPECT_TRUE(crash->was_request);
}

TEST_F(shell_test, all_other_senders_get_unavailable) {
  auto before = send(1);
  auto killer = send(13);
  auto behind = send(2);
  settle();
  auto after = send(3);
  settle();
  for (const auto& innocent : {before, behind, after}) {
    EXPECT_EQ(innocent->code(), errc::unavailable);
    EXPECT_EQ(innocent->answer_count, 1);
    EXPECT_EQ(innocent->error, caf::make_error(caf::sec::request_receiver_down));
  }
  EXPECT_EQ(killer->answer_count, 1);
}

TEST_F(shell_test, monitors_learn_which_request_crashed_the_actor_if_no_sender_waits) {
  caf::error reason;
  const auto watcher = system().spawn([&](caf::event_based_actor* self) -> caf::behavior {
    self->monitor(actor_);
    self->set_down_handler([&reason, self](const caf::down_msg& message) {
      reason = message.reason;
      self->quit();
    });
    return {[](tick_atom) {}};
  });
  settle();
  stage_job job;
  job.id = {13};
  caf::anon_send(actor_, job);
  settle();
  const auto crash = crash_in(reason);
  ASSERT_TRUE(crash);
  EXPECT_EQ(crash->killer, request_id{13});
  EXPECT_FALSE(crash->was_request);
}

TEST_F(shell_test, a_thrown_value_need_not_be_a_std_exception) {
  auto killer = send(14);
  settle();
  EXPECT_EQ(to_error(*killer->error).text, "an exception that is no std::exception");
}

TEST_F(shell_test, a_killed_actor_answers_its_open_requests) {
  auto held = send(1);
  settle();
  EXPECT_TRUE(held->open());
  caf::anon_send_exit(actor_, caf::exit_reason::kill);
  settle();
  EXPECT_EQ(held->code(), errc::unavailable);
  EXPECT_EQ(held->answer_count, 1);
}

TEST_F(shell_test, an_actor_names_what_it_holds_until_it_ends) {
  EXPECT_EQ(held_counts(actor_), resource_counts{});
  send(1);
  send(2);
  settle();
  EXPECT_EQ(held_counts(actor_), (resource_counts{{"requests", 2}}));
  caf::anon_send_exit(actor_, caf::exit_reason::kill);
  settle();
  EXPECT_EQ(held_counts(actor_), resource_counts{});
}

TEST_F(shell_test, a_constructor_that_throws_makes_spawn_throw) {
  EXPECT_THROW(system().spawn<actor_base<superstitious_state>>(true), std::runtime_error);
}

TEST_F(shell_test, the_mailbox_length_counts_unhandled_messages) {
  const auto handle = caf::actor_cast<caf::actor>(actor_);
  EXPECT_EQ(mailbox_length_of(handle), 0u);
  for (int count = 0; count < 5; ++count) caf::anon_send(actor_, stage_job{});
  EXPECT_EQ(mailbox_length_of(handle), 5u);
  scheduler().run_once();
  EXPECT_EQ(mailbox_length_of(handle), 4u);
  settle();
  EXPECT_EQ(mailbox_length_of(handle), 0u);
}

TEST(crash_in, returns_nothing_for_errors_that_are_no_crashes) {
  EXPECT_FALSE(crash_in({}));
  EXPECT_FALSE(crash_in(make_error(errc::bad_input, "no")));
  EXPECT_FALSE(crash_in(make_error(errc::crashed, "without details")));
  EXPECT_FALSE(crash_in(caf::make_error(caf::sec::runtime_error)));
}

TEST(text_of, returns_a_text_for_a_null_pointer_and_for_an_exception) {
  EXPECT_EQ(text_of(nullptr), "no exception");
  EXPECT_EQ(text_of(std::make_exception_ptr(std::logic_error("why"))), "[only for operators] why");
}

/// Holds nothing. It throws at each job and at each tick, and postpones all other messages.
struct fragile_state {
  using handle = caf::typed_actor<caf::reacts_to<wrapped_job>, caf::reacts_to<tick_atom>>;
  static constexpr const char* name = "fragile";

  explicit fragile_state(handle::pointer self, bool starts = true) : starts_(starts) {
    self->set_default_handler(caf::skip);
  }

  handle::behavior_type make_behavior() const {
    if (!starts_) throw std::runtime_error("no start");
    return {[](const wrapped_job&) { throw std::runtime_error("no job"); },
            [](tick_atom) { throw std::runtime_error("no tick"); }};
  }

 private:
  bool starts_;
};

class fragile_actor : public virtual_time {
 protected:
  caf::actor spawn(bool starts = true) {
    auto actor =
        owned(caf::actor_cast<caf::actor>(system().spawn<actor_base<fragile_state>>(starts)));
    actor->attach_functor([reason = exit_reason_](const caf::error& error) { *reason = error; });
    return actor;
  }

  crash_report crash() {
    settle();
    return crash_in(*exit_reason_).value();
  }

  std::shared_ptr<caf::error> exit_reason_ = std::make_shared<caf::error>();
};

TEST_F(fragile_actor, a_crash_names_the_request_that_a_message_carries) {
  caf::anon_send(spawn(), wrapped_job{.request = {.id = {7}}});
  EXPECT_EQ(crash().killer, request_id{7});
}

TEST_F(fragile_actor, a_crash_names_no_request_if_its_message_has_none) {
  caf::anon_send(spawn(), tick_atom::value);
  EXPECT_FALSE(crash().killer);
}

TEST_F(fragile_actor, a_crash_during_the_start_belongs_to_no_request) {
  spawn(false);
  EXPECT_FALSE(crash().killer);
  EXPECT_FALSE(crash().was_request);
  EXPECT_EQ(to_error(*exit_reason_).text, "[only for operators] no start");
}

TEST_F(fragile_actor, postponed_messages_still_count_as_part_of_the_mailbox) {
  const auto actor = spawn();
  caf::anon_send(actor, 1);
  settle();
  EXPECT_EQ(mailbox_length_of(actor), 1u);
}

TEST_F(fragile_actor, has_the_name_of_its_state_and_reports_nothing_as_held) {
  const auto actor = spawn();
  const auto& base =
      dynamic_cast<actor_base<fragile_state>&>(*caf::actor_cast<caf::abstract_actor*>(actor));
  EXPECT_STREQ(base.name(), "fragile");
  EXPECT_FALSE(base.reports_held());
}

TEST_F(shell_test, a_running_actor_responds_with_what_it_holds_to_that_request_only) {
  const auto handle = caf::actor_cast<caf::actor>(actor_);
  send(1);
  settle();
  EXPECT_EQ(request_now<held_resources>(handle, held_atom::value)->value.value().entries(),
            (std::vector<held_resources::entry>{{"requests", 1}}));
  EXPECT_EQ(request_now<held_resources>(handle, tick_atom::value)->error.value(),
            caf::sec::unexpected_message);
}

TEST_F(shell_test, an_actor_of_another_kind_has_no_mailbox_length_and_holds_nothing) {
  const auto plain = system().spawn([] {});
  caf::anon_send(plain, 1);
  EXPECT_EQ(mailbox_length_of(plain), 0u);
  EXPECT_EQ(held_counts(plain), resource_counts{});
}

TEST(crash_in, the_details_of_a_crash_do_not_make_another_error_a_crash) {
  const auto details = caf::make_message(std::string("text"), std::uint64_t{7}, true);
  EXPECT_FALSE(crash_in({static_cast<std::uint8_t>(errc::bad_input), errc_category, details}));
  EXPECT_FALSE(
      crash_in({static_cast<std::uint8_t>(caf::sec::runtime_error), caf::atom("system"), details}));
}

}  // namespace
}  // namespace troupe::test
