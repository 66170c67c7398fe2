#include <gtest/gtest.h>
#include <poll.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include <csignal>
#include <thread>

#include "chaos/discovery/live/node_protocol.hpp"
#include "chaos/discovery/live/run_live.hpp"
#include "chaos/live/event_loop.hpp"
#include "chaos/live/watchdog.hpp"
#include "tests/chaos/read_scenario.hpp"

namespace troupe::chaos {
namespace {

using namespace std::chrono_literals;

TEST(an_event_loop, runs_actions_in_the_order_of_their_times_from_any_thread) {
  event_loop loop;
  std::vector<int> seen;
  const auto start = loop.now();
  loop.call_at(start + 2ms, [&] { seen.push_back(2); });
  loop.call_at(start + 1ms, [&] {
    seen.push_back(1);
    loop.call_at(start + 3ms, [&] { seen.push_back(3); });
  });
  std::thread([&] { loop.call_at(start, [&] { seen.push_back(0); }); }).join();
  loop.run_until(start + 3ms);
  EXPECT_EQ(seen, (std::vector{0, 1, 2, 3}));
}

TEST(an_event_loop, keeps_later_actions_for_the_next_run) {
  event_loop loop;
  int calls = 0;
  const auto start = loop.now();
  loop.call_at(start + 5ms, [&] { ++calls; });
  loop.run_until(start + 1ms);
  EXPECT_EQ(calls, 0);
  loop.run_until(start + 5ms);
  EXPECT_EQ(calls, 1);
}

// Waits for the end of a process that is not a child of this one.
bool ended(pid_t process) {
  const int handle = static_cast<int>(syscall(SYS_pidfd_open, process, 0));
  if (handle < 0) return true;
  pollfd polled{handle, POLLIN, 0};
  const bool has_ended = poll(&polled, 1, 20'000) == 1;
  close(handle);
  return has_ended;
}

TEST(a_watchdog, kills_and_continues_the_processes_of_a_killed_harness) {
  prctl(PR_SET_CHILD_SUBREAPER, 1);  // orphans become children of this process
  int ends[2];
  ASSERT_EQ(pipe(ends), 0);
  const auto harness = fork();
  if (harness == 0) {
    watchdog watchdog;
    const auto fork_plain = [] {  // the child would outlive its parent
      const auto child = fork();
      if (child == 0) {
        while (true) pause();
      }
      return child;
    };
    const pid_t orphans[2] = {fork_plain(), fork_plain()};
    watchdog.kill_on_exit(orphans[0]);
    watchdog.continue_on_exit(orphans[1]);
    kill(orphans[1], SIGSTOP);
    siginfo_t info{};
    waitid(P_PID, static_cast<id_t>(orphans[1]), &info, WSTOPPED | WNOWAIT);
    if (write(ends[1], orphans, sizeof orphans) == sizeof orphans) pause();
    _exit(1);
  }
  pid_t orphans[2] = {};
  ASSERT_EQ(read(ends[0], orphans, sizeof orphans), static_cast<ssize_t>(sizeof orphans));
  kill(harness, SIGKILL);
  waitpid(harness, nullptr, 0);
  EXPECT_TRUE(ended(orphans[0]));
  siginfo_t info{};
  EXPECT_EQ(waitid(P_PID, static_cast<id_t>(orphans[1]), &info, WCONTINUED), 0);
  kill(orphans[1], SIGKILL);
  EXPECT_TRUE(ended(orphans[1]));
  prctl(PR_SET_CHILD_SUBREAPER, 0);
  close(ends[0]);
  close(ends[1]);
}

TEST(a_watchdog, cleans_up_even_if_the_harness_ends_before_the_watchdog_runs) {
  prctl(PR_SET_CHILD_SUBREAPER, 1);
  for (int round = 0; round < 50 && !HasFailure(); ++round) {
    int ends[2];
    ASSERT_EQ(pipe(ends), 0);
    const auto harness = fork();
    if (harness == 0) {
      const auto orphan = fork();
      if (orphan == 0) {
        while (true) pause();
      }
      // Nobody waits for the harness here, so the command may still be in the pipe when the harness
      // ends.
      if (write(ends[1], &orphan, sizeof orphan) == sizeof orphan) {
        watchdog watchdog;
        const auto survivor = fork();  // keeps the pipe open
        if (survivor == 0) {
          while (true) pause();
        }
        watchdog.kill_on_exit(survivor);
        watchdog.kill_on_exit(orphan);
        raise(SIGKILL);
      }
      _exit(1);
    }
    pid_t orphan = 0;
    ASSERT_EQ(read(ends[0], &orphan, sizeof orphan), static_cast<ssize_t>(sizeof orphan));
    waitpid(harness, nullptr, 0);
    EXPECT_TRUE(ended(orphan)) << "round " << round;
    close(ends[0]);
    close(ends[1]);
  }
  prctl(PR_SET_CHILD_SUBREAPER, 0);
}

TEST(a_watchdog, does_not_keep_a_process_that_has_been_ended) {
  watchdog watchdog;
  const auto child = fork_watched(watchdog, [] {
    while (true) pause();
  });
  end_watched(watchdog, child);
  EXPECT_EQ(kill(child.process, 0), -1);
}

live_mode live_mode_of(const std::string& faults) {
  return live_support_of(scenario_of("about: x\nnodes: 1\nfaults: [" + faults + "]\n")).mode;
}

TEST(a_scenario, can_be_played_live_only_where_all_its_faults_are_supported) {
  EXPECT_EQ(live_mode_of("{fault: latency}"), live_mode::own_process);
  EXPECT_EQ(live_mode_of("{fault: pause}"), live_mode::child_process);
  EXPECT_EQ(live_mode_of("{fault: cpu_spike}, {fault: pause}"), live_mode::child_process);
  EXPECT_EQ(live_mode_of("{fault: cpu_spike}, {fault: crash}"), live_mode::own_process);
  EXPECT_EQ(live_mode_of("{fault: latency}, {fault: pause}"), live_mode::unsupported);
  EXPECT_EQ(live_mode_of("{fault: clock_jump}"), live_mode::unsupported);
  EXPECT_EQ(live_mode_of("{fault: crash, how: stopping}"), live_mode::unsupported);
  const auto warmed = scenario_of(
      "about: x\nnodes: 2\nconfig: {cache.warm_from: http://other}\nfaults: [{fault: "
      "node_crash}]\n");
  EXPECT_EQ(live_support_of(warmed).mode, live_mode::unsupported);
}

std::string rejection_of(const std::string& rest) {
  return attach_rejection(scenario_of("about: x\n" + rest));
}

TEST(a_node_in_use, is_only_paused_or_put_under_load) {
  EXPECT_EQ(rejection_of("nodes: 1\nfaults: [{fault: pause}, {fault: cpu_spike}]\n"), "");
  EXPECT_NE(rejection_of("nodes: 1\nfaults: [{fault: node_crash}]\n"), "");
  EXPECT_NE(rejection_of("nodes: 2\nfaults: [{fault: pause}]\n"), "");
  EXPECT_NE(rejection_of("nodes: 1\nconfig: {cache.enabled: false}\nfaults: [{fault: pause}]\n"),
            "");
}

traffic_group_ptr small_group() {
  auto group = std::make_shared<traffic_group>();
  group->bytes = {1, 2, 3, 4};
  group->flows.resize(1);
  group->messages.resize(1);
  group->messages[0].size = 4;
  return group;
}

error error_in(const result<http_response>& response) {
  discovery_request request;
  request.input = small_group();
  const auto outcome = outcome_of(response, request);
  return outcome ? error{} : outcome.error();
}

TEST(an_answer_over_http, is_decoded_into_the_error_of_the_request) {
  EXPECT_EQ(error_in(error{errc::unavailable, "Connection refused"}).code, errc::unavailable);
  EXPECT_EQ(error_in(error{errc::deadline_exceeded, "Timeout"}).code, errc::unavailable);
  EXPECT_EQ(error_in(http_response{.status = 503,
                                   .body = R"({"error":{"code":"overloaded","what":"x"}})"})
                .code,
            errc::overloaded);
  EXPECT_EQ(error_in(http_response{.status = 503, .body = R"({"error":1})"}).code, errc::internal);
  EXPECT_EQ(error_in(http_response{.status = 503, .body = "{"}).code, errc::internal);
  EXPECT_EQ(error_in(http_response{.status = 503, .body = R"({"error":{"code":1}})"}).code,
            errc::internal);
  EXPECT_EQ(error_in(http_response{.status = 200, .body = "\x0fgarbage"}).code, errc::internal);
  EXPECT_EQ(error_in(http_response{.status = 500, .body = ""}).code, errc::internal);
}

TEST(a_metrics_page, contains_the_jobs_in_the_routers) {
  open_jobs jobs;
  count_jobs_in_page(
      "# HELP troupe_router_waiting x\ntroupe_router_waiting{router=\"gateway\"} 4\n"
      "troupe_router_waiting{router=\"grammar\"} 3\ntroupe_router_in_flight{router=\"grammar\"} "
      "2\n",
      jobs);
  EXPECT_EQ(jobs.waiting, 7);
  EXPECT_EQ(jobs.in_flight, 2);
  EXPECT_EQ(jobs.max_queues.at("gateway"), 4);
  EXPECT_EQ(jobs.max_queues.at("grammar"), 3);
}

}  // namespace
}  // namespace troupe::chaos
