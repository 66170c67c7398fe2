#include "runtime/node/job_queues.hpp"

#include <gtest/gtest.h>

#include <array>
#include <latch>
#include <random>
#include <thread>

#include "runtime/node/actor_world.hpp"

namespace troupe::detail {
namespace {

struct job {
  std::atomic<int> executions = 0;
};

TEST(job_queues, give_a_thread_its_own_jobs_in_order) {
  job_queues<job> queues(1);
  std::array<job, 3> jobs;
  for (auto& each : jobs) queues.add_own(0, &each);
  for (auto& each : jobs) EXPECT_EQ(queues.next(0), &each);
}

TEST(job_queues, do_not_keep_shared_jobs_waiting_behind_a_thread_that_adds_jobs_for_ever) {
  job_queues<job> queues(1);
  job own;
  job shared;
  queues.add_own(0, &own);
  queues.add(&shared);
  int turns = 1;
  for (; queues.next(0) != &shared; ++turns) queues.add_own(0, &own);
  EXPECT_LE(turns, 2);
}

TEST(job_queues, let_an_idle_thread_take_over_a_job_whose_thread_is_busy) {
  job_queues<job> queues(2);
  job waiting;
  std::latch taken(1);
  std::jthread idle([&] {
    EXPECT_EQ(queues.next(1), &waiting);
    taken.count_down();
  });
  queues.add_own(0, &waiting);
  taken.wait();  // thread 0 does not ask for its next job before that
}

TEST(job_queues, let_a_busy_thread_take_over_a_job_if_no_thread_is_ever_idle) {
  job_queues<job> queues(2, duration{0});
  job waiting;
  job own;
  queues.add_own(0, &waiting);  // thread 0 never asks for its next job
  queues.add_own(1, &own);
  int turns = 1;
  for (; turns < 1000 && queues.next(1) != &waiting; ++turns) queues.add_own(1, &own);
  EXPECT_LT(turns, 1000);
}

// Each job adds others, on the thread that executes it, until all were executed.
TEST(job_queues, give_each_job_to_exactly_one_thread) {
  constexpr std::size_t threads = 4;
  constexpr std::size_t count = 20'000;
  const auto seed = std::random_device{}();
  SCOPED_TRACE("seed " + std::to_string(seed));
  job_queues<job> queues(threads, std::chrono::microseconds(1));
  std::vector<job> jobs(count);
  std::array<job, threads> ends;
  std::atomic<std::size_t> added = 0;
  std::atomic<std::size_t> executed = 0;
  const auto work = [&](std::size_t thread) {
    std::mt19937_64 random(seed + thread);
    for (auto* next = queues.next(thread);; next = queues.next(thread)) {
      if (next >= ends.data() && next < ends.data() + threads) return;
      ++next->executions;
      for (auto n = random() % 4; n > 0; --n) {
        if (const auto index = added++; index < count) queues.add_own(thread, &jobs[index]);
      }
      if (++executed == count) {
        for (auto& end : ends) queues.add(&end);
      }
    }
  };
  {
    std::vector<std::jthread> running;
    for (std::size_t thread = 0; thread < threads; ++thread) running.emplace_back(work, thread);
    for (auto index = added++; index < count; index = added++) queues.add(&jobs[index]);
  }
  EXPECT_TRUE(std::ranges::all_of(jobs, [](const job& each) { return each.executions == 1; }));
  EXPECT_EQ(queues.remove_any(), nullptr);
}

// CAF gives such an actor the execution unit of the actor that spawned it, but another thread.
TEST(scheduler, executes_actors_that_get_messages_from_a_blocking_actor_of_a_pool_actor) {
  constexpr int requests = 100;
  int responses = 0;
  {
    actor_world world(node_section{.scheduler_threads = 1});  // its destructor waits for the actors
    const foreign_thread_guard guard;
    const auto echo =
        world.system.spawn([]() -> caf::behavior { return {[](int n) { return n; }}; });
    world.system.spawn([echo, &responses](caf::event_based_actor* self) {
      self->spawn<caf::detached>([echo, &responses](caf::blocking_actor* blocking) {
        for (int n = 0; n < requests; ++n) {
          blocking->request(echo, caf::infinite, n)
              .receive([&](int) { ++responses; }, [](const caf::error&) {});
        }
      });
    });
  }
  EXPECT_EQ(responses, requests);
}

TEST(timer_thread, wakes_for_earlier_timers_fires_them_in_order_and_drops_the_rest_at_its_end) {
  actor_world world(node_section{.scheduler_threads = 1});
  const foreign_thread_guard guard;
  const caf::scoped_actor self(world.system);
  self->delayed_send(self, std::chrono::hours(1), 0);
  for (int round = 0; round < 5; ++round) {
    const time_point due = self->clock().now() + std::chrono::milliseconds(2);
    for (const int number : {1, 2}) self->scheduled_send(self, due, number);
    for (const int number : {1, 2})
      self->receive([number](int received) { EXPECT_EQ(received, number); });
    EXPECT_GE(self->clock().now(), due);
  }
}

TEST(job_queues, alternate_between_shared_and_own_jobs) {
  job_queues<job> queues(1);
  std::array<job, 6> jobs;
  for (const std::size_t index : {0U, 2U, 4U, 5U}) queues.add(&jobs[index]);
  for (const std::size_t index : {1U, 3U}) queues.add_own(0, &jobs[index]);
  for (auto& each : jobs) EXPECT_EQ(queues.next(0), &each);
}

TEST(job_queues, let_a_busy_thread_take_the_older_half_of_a_queue_at_its_second_check) {
  job_queues<job> queues(2, duration{0});
  std::array<job, 5> waiting;
  job own;
  for (auto& each : waiting) queues.add_own(0, &each);
  queues.add_own(1, &own);
  for (int turn = 1; turn < 128; ++turn) {  // It checks at every 64th turn.
    ASSERT_EQ(queues.next(1), &own);
    queues.add_own(1, &own);
  }
  EXPECT_EQ(queues.next(1), &own);
  for (const std::size_t index : {3U, 4U, 0U, 1U, 2U})  // Those of thread 0 come first.
    EXPECT_EQ(queues.remove_any(), &waiting[index]);
}

TEST(job_queues, leave_a_thread_that_is_interrupted_its_jobs_however_many_turns_another_takes) {
  job_queues<job> queues(2, std::chrono::hours(1));
  job waiting;
  job own;
  queues.add_own(0, &waiting);
  for (int turn = 0; turn < 1000; ++turn) {
    queues.add_own(1, &own);
    ASSERT_EQ(queues.next(1), &own);
  }
}

TEST(job_queues, leave_a_thread_the_jobs_that_it_has_added_since_the_last_check) {
  job_queues<job> queues(2, duration{0});
  std::array<job, 2> jobs;
  queues.add_own(0, &jobs[0]);
  for (int turn = 0; turn < 300; ++turn) {
    ASSERT_EQ(queues.next(0), &jobs[0]);
    queues.add_own(0, &jobs[0]);
    queues.add_own(1, &jobs[1]);
    ASSERT_EQ(queues.next(1), &jobs[1]);
  }
}

TEST(job_queues, hand_back_own_and_shared_jobs_that_were_never_executed) {
  job_queues<job> queues(2);
  job own;
  job shared;
  queues.add(&shared);
  queues.add_own(1, &own);
  EXPECT_EQ(queues.remove_any(), &own);
  EXPECT_EQ(queues.remove_any(), &shared);
  EXPECT_EQ(queues.remove_any(), nullptr);
}

}  // namespace
}  // namespace troupe::detail
