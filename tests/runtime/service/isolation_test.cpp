#include <troupe/module.hpp>
#include <troupe/node.hpp>
#include <troupe/process.hpp>

#include <gtest/gtest.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <csignal>
#include <filesystem>
#include <fstream>
#include <future>

#include "messages/failure_rules.hpp"
#include "runtime/isolation/border_codec.hpp"
#include "runtime/isolation/child_process.hpp"
#include "runtime/isolation/frames.hpp"
#include "runtime/isolation/output_lines.hpp"
#include "runtime/service/process/failure_streak.hpp"
#include "tests/runtime/service/worker_process.hpp"
#include "tests/support/temporary_folder.hpp"

std::string shop_program() { return troupe::binary_path("bin/isolated_shop"); }

namespace troupe::test::isolated {
namespace {

using isolation::child_watch;

TEST_F(worker_process,
       a_request_that_ends_two_processes_is_poisoned_and_those_beside_it_are_answered) {
  const text_service shop = add_shop("shop", {.idempotent = true});
  for (const auto& [order, cause] : {std::pair{"segfault", "died of SIGSEGV"},
                                     {"exit", "exited with status 7"},
                                     {"throw", "failed: [only for operators] no tea left"}}) {
    std::array responses{send(shop, "before"), send(shop, order), send(shop, "after")};
    EXPECT_EQ(responses[0].get(), "before");
    const std::string failure = responses[1].get();
    EXPECT_TRUE(failure.starts_with("poisoned") && has_part(failure, cause)) << failure;
    EXPECT_EQ(responses[2].get(), "after");
  }
}

TEST_F(worker_process, the_log_has_the_signal_and_a_stack_even_if_the_stack_has_overflowed) {
  EXPECT_FALSE(add_shop("shop", {.retries = {.attempts = 1}}).call("overflow", 1min));
  EXPECT_TRUE(log_->gets("reason=its process died of SIGSEGV stack=/"));
  EXPECT_TRUE(log_->gets(" | " + shop_program() + "("));
}

TEST_F(worker_process, the_context_errors_logs_spans_and_calls_cross_the_border) {
  span_feed& spans = *node_.find_module<span_reader>().feed;
  spans.set_sampling({.kind = sampler_kind::all});
  const text_service shop = add_shop("shop");
  const time_point deadline = std::chrono::steady_clock::now() + 1min;
  const auto call = [&](const text_service& target, const std::string& order) {
    std::promise<result<std::string>> response;
    target.call(order, deadline, {{42}, {1, 2}},
                [&](const result<std::string>& value) { response.set_value(value); });
    return response.get_future().get();
  };
  EXPECT_EQ(shown(call(shop.with_attributes({.caller = "ann", .routing_key = "k"}), "context")),
            "ann k 42 " + std::to_string(deadline.time_since_epoch().count()));
  EXPECT_EQ(call(shop, "reject").error(), (error{errc::rate_limited, "slowly", 700ms}));
  spans.take([](const ended_span&) {});
  EXPECT_EQ(shown(call(shop, "stock")), "tea for services/shop");
  EXPECT_TRUE(log_->gets("counting item=tea request=42"));
  std::map<std::uint64_t, ended_span> by_id;
  spans.take([&](const ended_span& span) { by_id[span.trace.position.span] = span; });
  const auto nested = std::ranges::find_if(by_id, [](const auto& entry) {
    return entry.second.operation->service == "stock" &&
           entry.second.operation->role == span_role::call;
  });
  ASSERT_NE(nested, by_id.end());
  const ended_span& own = by_id.at(nested->second.parent);
  EXPECT_EQ(own.details->name, "count");
  EXPECT_EQ(own.details->attributes, (std::vector<span_attribute>{{"shelf", std::int64_t{4}}}));
  EXPECT_EQ(by_id.at(own.parent).operation->service, "shop");
}

TEST_F(worker_process, idempotency_keys_and_may_have_run_cross_the_border_and_are_not_passed_on) {
  const error problem =
      add_shop("shop").with_attributes({.idempotency_key = "outer"}).call("identity", 1min).error();
  EXPECT_EQ(problem.text, "outer||inner|not run");
  EXPECT_TRUE(problem.may_have_run);
}

TEST_F(worker_process, an_error_is_that_of_its_handler_unless_that_has_passed_it_on) {
  node_.remove("stock");
  node_.add_function("stock", [](const std::string&) -> result<std::string> {
    return caused_by(failure_cause::circle, {errc::bad_input, "later"});
  });
  const text_service shop = add_shop("shop");
  EXPECT_TRUE(is_caused_by(failure_cause::handler, shop.call("reject", 1min).error()));
  const error passed_on = shop.call("stock", 1min).error();
  EXPECT_EQ(passed_on.cause, failure_cause::circle);
  EXPECT_TRUE(passed_on.is_passed_on);
}

TEST_F(worker_process, a_call_that_returns_by_way_of_another_service_needs_no_second_slot) {
  const auto patient =
      add_process<std::string, std::string>(node_.add_group("inner"), "patient", {shop_program()},
                                            {.concurrent = 1, .isolation = {.spares = 0}});
  node_.remove("stock");
  node_.add_function("stock",
                     [patient](const std::string& rest, call_context&) -> task<std::string> {
                       if (rest.empty()) co_return std::string("bottom");
                       std::string shorter = rest.substr(1);
                       co_return co_await patient.call(std::move(shorter));
                     });
  std::array responses{send(patient, "abc"), send(patient, "ab"), send(patient, "a")};
  for (auto& response : responses) EXPECT_EQ(response.get(), "bottom");
}

TEST_F(worker_process, a_cancellation_reaches_a_running_handler) {
  const text_service shop = add_shop("shop");
  const std::string pid = shown(shop.call("pid", 1min));
  std::stop_source cancel;
  auto response = send(shop.with_attributes({.cancel = cancel.get_token()}), "wait");
  ASSERT_TRUE(log_->gets("waiting"));
  cancel.request_stop();
  EXPECT_TRUE(response.get().starts_with("cancelled"));
  EXPECT_EQ(shown(shop.call("pid", 1min)), pid);
}

TEST_F(worker_process, a_message_beyond_the_limit_fails_alone_in_both_directions) {
  const text_service shop = add_shop("shop", {.isolation = {.max_message_bytes = 4999}});
  EXPECT_EQ(shown(shop.call(std::string(4999, 'y'), 1min)), std::string(4999, 'y'));
  EXPECT_EQ(shop.call(std::string(5000, 'y'), 1min).error().code, errc::too_large);
  EXPECT_EQ(shop.call("large", 1min).error().code, errc::too_large);
  node_.remove("shop");
  const std::string large(5U << 20U, 'z');
  EXPECT_TRUE(shown(add_shop("shop").call(large, 1min)) == large);
}

TEST_F(worker_process, a_process_has_no_socket_but_its_own) {
  const std::string targets = shown(add_shop("shop").call("descriptors", 1min));
  EXPECT_TRUE(has_part(targets, "socket:"));
  EXPECT_EQ(targets.find("socket:"), targets.rfind("socket:")) << targets;
}

TEST_F(worker_process, a_crash_in_a_batch_poisons_only_its_request) {
  const text_service batches = add_shop("batches", {.idempotent = true, .batch = {.max_size = 8}});
  std::vector<std::future<std::string>> responses;
  responses.reserve(9);
  for (int number = 0; number < 9; ++number)
    responses.push_back(send(batches, number == 5 ? "segfault" : std::to_string(number)));
  for (std::size_t number = 0; number < responses.size(); ++number) {
    const std::string response = responses[number].get();
    EXPECT_TRUE(response.starts_with(number == 5 ? "poisoned" : std::to_string(number) + "/"))
        << response;
  }
}

TEST_F(worker_process, workers_keep_their_code_when_the_executable_is_replaced) {
  const temporary_folder folder;
  const std::string path = folder / "shop";
  std::filesystem::copy_file(shop_program(), path);
  const auto shop = add_process<std::string, std::string>(
      node_, "shop", {path}, {.idempotent = true, .isolation = {.spares = 0}});
  std::filesystem::remove(path);
  std::filesystem::copy_file("/bin/false", path);
  EXPECT_EQ(inject_process_fault(
                node_, [](std::string_view) { return true; }, process_fault::segfault),
            1U);
  EXPECT_EQ(shown(shop.call("tea", 1min)), "tea");
  EXPECT_TRUE(log_->gets("died of SIGSEGV"));
}

TEST_F(worker_process, each_bad_child_costs_one_worker_and_the_cause_is_named) {
  const auto bad = add_process<std::string, std::string>(
      node_, "bad", bad_child(),
      {.retries = {.attempts = 1},
       .isolation = {.max_memory_bytes = 48U << 20U, .max_message_bytes = 1024}});
  for (const auto& [order, cause] : {std::pair{"garbage", "'this is not a fr' is no frame"},
                                     {"gigabytes", "a frame has 4000000000 bytes"},
                                     {"half and exit", "exited with status 0, within a frame"},
                                     {"unasked", "which it never got"},
                                     {"close", "closed its socket"},
                                     {"fork and exit", "exited with status 3"},
                                     {"calls", "does not read the answers to its calls"},
                                     {"leak shared", "isolation.max_memory_bytes is 50331648"},
                                     {"leak", "isolation.max_memory_bytes is 50331648"}}) {
    EXPECT_TRUE(has_part(shown(bad.call(order, 1min)), cause));
    EXPECT_EQ(shown(bad.call("tea", 1min)), "tea");
  }
  EXPECT_EQ(shown(bad.call("map", 1min)), "map");  // The pages of a file do not count.
  EXPECT_EQ(shown(bad.call("print", 1min)), "print");
  EXPECT_TRUE(log_->gets("line=a line for the log"));
  node_.remove("bad");
  const auto slow = add_process<std::string, std::string>(
      node_, "bad", bad_child(),
      {.retries = {.attempts = 1}, .isolation = {.max_run_time = 300ms, .spares = 0}});
  EXPECT_FALSE(slow.call("half", 1min));
  EXPECT_TRUE(log_->gets("left half a frame"));
}

TEST_F(worker_process, add_throws_with_the_reason_if_a_process_does_not_start) {
  EXPECT_TRUE(has_part(start_failure(bad_child("import")), "No module named 'no_such_module'"));
  EXPECT_TRUE(has_part(start_failure(bad_child("future")), "speaks version 2"));
  EXPECT_TRUE(
      has_part(start_failure<int>(bad_child()), "bytes -> bytes, and the service int32 -> bytes"));
  EXPECT_TRUE(has_part(start_failure(bad_child(), {.batch = {.max_size = 2}}), "takes no batches"));
  EXPECT_TRUE(has_part(start_failure(bad_child("mute"), {.start_time = 200ms}), "did not start"));
  EXPECT_TRUE(has_part(start_failure({"/no/such/file"}), "/no/such/file: No such file"));
  EXPECT_TRUE(has_part(start_failure<std::vector<int>>(bad_child()), "must be Protobuf messages"));
  EXPECT_EQ(probe_process({shop_program()}, "inner/patient", 1min)->request_type, "bytes");
  EXPECT_TRUE(
      has_part(probe_process(bad_child("import"), "bad", 1min).error().text, "no_such_module"));
}

TEST_F(worker_process, callers_learn_that_each_start_fails_and_the_service_recovers_afterwards) {
  const temporary_folder folder;
  const std::string marker = folder / "broken";
  const auto bad = add_process<std::string, std::string>(
      node_, "bad", bad_child("", marker),
      {.breaker = {.enabled = false}, .idempotent = true, .isolation = {.spares = 0}});
  std::ofstream(marker).put('x');
  const std::string failure = shown(bad.call("garbage", 1min));
  EXPECT_TRUE(failure.starts_with("unavailable") && !has_part(failure, "no_such_module"))
      << failure;
  EXPECT_TRUE(log_->gets("no_such_module"));
  std::filesystem::remove(marker);
  const time_point end = std::chrono::steady_clock::now() + 1min;
  while (!bad.call("tea", 1min)) ASSERT_LT(std::chrono::steady_clock::now(), end);
}

TEST_F(worker_process, a_worker_that_calls_a_service_at_its_start_gets_no_spare) {
  const auto asking = add_process<std::string, std::string>(node_, "bad", bad_child("calls"));
  EXPECT_EQ(shown(asking.call("tea", 1min)), "tea");
  EXPECT_TRUE(log_->gets("its constructor calls a service"));
}

TEST(simulated_border, a_request_that_is_too_large_fails_alone_in_its_batch) {
  const auto echo = [](const request_batch<std::string>& all) {
    return std::vector<std::string>(all.begin(), all.end());
  };
  const auto make = [&](worker_context&) { return echo; };
  heir_slot heir;
  worker_context start{.path = {}, .incarnation = 1, .stop = {}, .log = {}, .heir = heir};
  const auto worker = isolation::behind_codecs(
      std::make_unique<detail::typed_worker<std::remove_const_t<decltype(echo)>>>(make, start),
      isolation::border_codecs(detail::codecs_of<text_service>()), 3);
  call_context context({}, {}, {}, nullptr);
  const auto responses_to = [&](const std::vector<std::string>& orders) {
    detail::any_batch batch;
    batch.reserve(orders.size());
    for (const std::string& order : orders) batch.push_back({detail::to_any(order), context});
    const detail::any_value all = *worker->handle_batch(batch, context, {}).value();
    std::string out;
    for (const detail::any_result& each : *static_cast<const detail::any_results*>(all.get()))
      out += each ? *static_cast<const std::string*>(each->get()) : "!";
    return out;
  };
  EXPECT_EQ(responses_to({"milk", "tea", "rice", "egg"}), "!tea!egg");
  EXPECT_EQ(responses_to({"milk"}), "!");
}

std::string output_of_shop(const std::string& arguments) {
  std::string out;
  FILE* const program = ::popen((shop_program() + " " + arguments).c_str(), "r");
  for (int letter = 0; (letter = std::fgetc(program)) != EOF;)
    out.push_back(static_cast<char>(letter));
  return ::pclose(program) == 0 ? out : out + "failed";
}

TEST(isolated_program, captures_handles_groups_modules_and_a_reused_name_work_in_an_ordinary_main) {
  EXPECT_EQ(output_of_shop("own"), "welcome to own\nmilk is there\nwelcome to own again\n");
}

TEST(isolated_program, segfaults_loops_and_leaks_fail_no_innocent_call_and_leave_nothing) {
  EXPECT_EQ(output_of_shop("endure 3000"), "3000 calls, 3 poisoned, 0 wrong\n");
}

TEST(isolated_program, a_busy_worker_and_its_fork_end_when_the_node_is_killed) {
  FILE* const program = ::popen(("exec " + shop_program() + " hold").c_str(), "r");
  std::array<pid_t, 3> pids{};
  ASSERT_EQ(std::fscanf(program, "%d %d %d", &pids[0], &pids[1], &pids[2]), 3);
  std::vector<isolation::descriptor> ends;
  ends.reserve(pids.size());
  for (const pid_t pid : pids)
    ends.emplace_back(static_cast<int>(::syscall(SYS_pidfd_open, pid, 0)), "pidfd_open");
  ::kill(pids[0], SIGKILL);
  for (const auto& end : ends) EXPECT_TRUE(isolation::wait_for_input(end.get(), 20s));
  ::pclose(program);
}

TEST(child_watch, a_request_hangs_after_max_run_time_or_hang_time_after_its_deadline) {
  const time_point start{1s};
  const child_watch::sample running{.status = {7, 7, 1}, .running_deadline = start + 1s};
  for (const auto& [limit, end] : {std::pair<duration, duration>{50ms, 50ms}, {0ms, 5s}}) {
    child_watch watch({.max_run_time = limit, .hang_time = 4s});
    EXPECT_FALSE(watch.check(running, start));
    EXPECT_FALSE(watch.check(running, start + end - 1ns));
    EXPECT_EQ(watch.check(running, start + end).value().culprit, 7U);
  }
}

TEST(child_watch, neither_progress_nor_idleness_is_a_hang_but_an_unread_request_is) {
  child_watch watch({.max_run_time = 50ms});
  EXPECT_FALSE(watch.check({.status = {1, 1, 1}}, time_point(1s)));
  EXPECT_FALSE(watch.check({.status = {1, 1, 3}}, time_point(2s)));
  for (const duration time : {3s, 4s})
    EXPECT_FALSE(watch.check({.status = {0, 1, 4}}, time_point(time)));
  const child_watch::sample unread{.status = {0, 1, 4}, .has_unbegun_request = true};
  EXPECT_FALSE(watch.check(unread, time_point(5s)));
  EXPECT_EQ(watch.check(unread, time_point(5050ms)).value().reason,
            "began no request for 50 ms (isolation.max_run_time)");
}

TEST(child_watch, memory_is_blamed_only_on_a_request_that_ran_at_two_samples) {
  for (const std::uint64_t second : {1U, 2U}) {
    child_watch watch({.max_memory_bytes = 100});
    for (const std::uint64_t bytes : {100U, 100U, 101U})
      EXPECT_FALSE(watch.check({.status = {1, 1, 1}, .resident_bytes = bytes}, {}));
    EXPECT_EQ(watch.check({.status = {second, second, second}, .resident_bytes = 101}, {})
                  .value()
                  .culprit,
              second == 1 ? 1U : 0U);
  }
}

/// Begins a new process, whose `count` failures span `time`.
bool is_too_long(detail::failure_streak& streak, int count, duration time) {
  streak.clear();
  for (int index = 0; index < count; ++index)
    streak.record_failure(time_point(time * index / (count - 1)));
  return streak.is_too_long();
}

TEST(a_failure_streak, needs_ten_failures_over_five_seconds_and_ends_with_a_success) {
  detail::failure_streak streak;
  EXPECT_FALSE(is_too_long(streak, 1000, 5s - 1ns));
  EXPECT_FALSE(is_too_long(streak, 9, 1h));
  streak.record_failure(time_point(1h));
  EXPECT_FALSE(streak.is_too_long()) << "that was the same batch";
  EXPECT_TRUE(is_too_long(streak, 10, 5s));
  streak.record_success(time_point(6s));
  EXPECT_FALSE(streak.is_too_long());
}

TEST(a_failure_streak, must_last_twice_as_long_after_each_replacement_until_one_has_helped) {
  detail::failure_streak streak;
  for (const duration time : {10s, 20s, 40s, 80s, 160s, 320s, 600s, 600s}) {
    streak.record_replacement(time_point(1h));
    streak.record_success(time_point(70min - 1ns));
    EXPECT_FALSE(is_too_long(streak, 10, time - 1ns));
    EXPECT_TRUE(is_too_long(streak, 10, time));
  }
  streak.record_success(time_point(70min));
  EXPECT_TRUE(is_too_long(streak, 10, 5s));
}

TEST(output_lines, a_second_has_a_hundred_lines_and_the_rest_is_counted) {
  isolation::output_lines output;
  EXPECT_EQ(output.add(std::string(100 * 1024 + 5, 'x'), time_point(1s)).size(), 100U);
  EXPECT_TRUE(output.add("ab\n", time_point(2s - 1ns)).empty());
  EXPECT_EQ(output.take_dropped_bytes(), 8U);
  EXPECT_EQ(output.add("c\n\nd", time_point(2s)), std::vector<std::string>{"c"});
  EXPECT_EQ(output.tail().size(), 1024U);
}

TEST(frame_reader, a_frame_is_whole_with_its_last_byte_and_a_short_one_does_not_swallow_the_next) {
  std::string bytes;
  isolation::append_frame(bytes, 9, isolation::response_message{"tea"});
  EXPECT_EQ(bytes, std::string("\7\0\0\0\5TRP\11\0\0\0\0\0\0\0\3\0\0\0teaEND\n", 27));
  isolation::frame_reader reader(1024);
  reader.append(bytes.substr(0, 26));
  EXPECT_FALSE(reader.next());
  reader.append("\n" + bytes.substr(0, 21) + bytes);
  EXPECT_EQ(isolation::read_body<isolation::response_message>(reader.next().value()).payload,
            "tea");
  EXPECT_THROW(static_cast<void>(reader.next()), isolation::protocol_error);
}

}  // namespace
}  // namespace troupe::test::isolated
