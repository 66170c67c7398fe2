#include <troupe/stream.hpp>

#include "runtime/service/process/meter_table.hpp"
#include "runtime/telemetry/control_group.hpp"
#include "tests/runtime/service/worker_process.hpp"

namespace troupe::test::isolated {
namespace {

process_command streaming_child() {
  return {"/usr/bin/python3", {"-IS", source_path("tests/runtime/service/streaming_child.py")}};
}

service_warm_up warm_up_with(const std::string& order) {
  return {&typeid(std::string), {detail::to_any(order)}};
}

/// Returns the chunks and the response.
std::string read_all(
    const text_service& target, const std::string& order,
    const std::function<void(const chunk_taken&)>& on_chunk = [](const chunk_taken& taken) {
      taken();
    }) {
  std::string chunks;
  const auto response = std::make_shared<std::promise<std::string>>();
  call_streamed(
      target, order, 1min,
      [&](const std::string& chunk, const chunk_taken& taken) {
        chunks += chunk;
        on_chunk(taken);
      },
      [response](const result<std::string>& value) { response->set_value(shown(value)); });
  const std::string end = response->get_future().get();
  return chunks + " " + end;
}

TEST_F(worker_process, chunks_cross_the_border_and_a_stream_whose_process_dies_is_not_repeated) {
  const std::string all(40, 'x');
  const text_service shop = add_shop("shop", {.isolation = {.max_message_bytes = 1024}});
  EXPECT_EQ(read_all(shop, "stream tea"), all + " tea");
  EXPECT_EQ(shop.call("stream tea", 1min).error().code, errc::bad_input);
  EXPECT_TRUE(read_all(shop, "stream large").starts_with(all + " too_large"));
  const std::string broken = read_all(shop, "stream segfault");
  EXPECT_TRUE(broken.starts_with(all + " crashed") && has_part(broken, "SIGSEGV")) << broken;
  const auto patient = add_process<std::string, std::string>(
      node_.add_group("inner"), "patient", {shop_program()}, {.isolation = {.spares = 0}});
  EXPECT_EQ(read_all(patient, "stream"), all + " stream for services/inner/patient");
}

TEST_F(worker_process, a_process_waits_after_sixteen_chunks_and_serves_on_when_its_reader_fails) {
  const text_service shop = add_shop("shop");
  const std::string pid = shown(shop.call("pid", 1min));
  int chunks = 0;
  const auto take_none = [&](const chunk_taken&) {
    if (++chunks == 16) throw std::runtime_error("full");
  };
  EXPECT_EQ(
      read_all(shop, "stream tea", take_none),
      std::string(16, 'x') + " crashed: the reader of the stream threw: [only for operators] full");
  EXPECT_EQ(shown(shop.call("pid", 1min)), pid);
  const auto hasty = add_process<std::string, std::string>(node_, "hasty", streaming_child());
  const std::string flood = read_all(hasty, "flood", [](const chunk_taken&) {});
  EXPECT_TRUE(flood.starts_with(std::string(16, 'x') + " crashed") &&
              has_part(flood, "without credit"))
      << flood;
}

TEST_F(worker_process, only_a_worker_with_a_thread_may_block_for_its_reader) {
  const auto echo = [](const std::string& order, call_context& context) -> result<std::string> {
    if (error problem = response_stream<std::string>(context).write(order)) return problem;
    return order;
  };
  std::jthread reader;
  EXPECT_EQ(read_all(node_.add_function("own", echo, {.blocking = true}), "tea",
                     [&](const chunk_taken& taken) { reader = std::jthread(taken); }),
            "tea tea");
  EXPECT_TRUE(has_part(read_all(node_.add_function("shared", echo), "tea"), "write would block"));
}

TEST_F(worker_process, each_worker_has_its_number_its_variables_and_its_cores_and_is_warmed_up) {
  process_command command = streaming_child();
  command.environment = {{"DEVICE", "any"}};
  command.worker_environments = {{{"DEVICE", "a"}, {"OMP_NUM_THREADS", "77"}}, {}};
  command.on_hello = [](const process_hello& hello) {
    EXPECT_TRUE(hello.streams && hello.is_concurrent && !hello.takes_batches &&
                hello.json_schema == "{}");
  };
  add_process<std::string, std::string>(node_, "many", command,
                                        {.workers = 3, .warm_up = warm_up_with("tea")});
  const char* const preset = std::getenv("OMP_NUM_THREADS");
  const std::string threads =
      preset != nullptr ? preset : std::to_string(std::max(telemetry::usable_cores() / 3, 1U));
  EXPECT_TRUE(log_->gets("request 1: 1 a 77 "));
  EXPECT_TRUE(log_->gets("request 1: 2 any " + threads + " "));
  EXPECT_TRUE(log_->gets("request 1: 3 a 77 "));
  const auto single = add_process<std::string, std::string>(
      node_, "single", command, {.retries = {.attempts = 1}, .warm_up = warm_up_with("tea")});
  EXPECT_FALSE(single.call("exit", 1min));
  EXPECT_EQ(shown(single.call("tea", 1min)), "request 2: 1 a 77");
}

TEST_F(worker_process, an_error_in_the_warm_up_is_logged_and_a_crash_is_a_failed_start) {
  EXPECT_EQ(shown(add_shop("shop", {.warm_up = warm_up_with("reject")}).call("tea", 1min)), "tea");
  EXPECT_TRUE(
      log_->gets("worker_warm_up_failed worker=services/shop/workers/worker-1 reason=slowly"));
  EXPECT_TRUE(
      has_part(start_failure(streaming_child(), {.warm_up = warm_up_with("exit")}), "warm it up"));
}

TEST_F(worker_process, the_metrics_of_a_process_are_exported_up_to_their_limit) {
  const auto words = add_process<std::string, std::string>(node_, "words", streaming_child());
  for (int round = 0; round < 2; ++round) ASSERT_TRUE(words.call("metrics", 1min));
  const std::string page = node_.metrics_text();
  EXPECT_TRUE(has_part(page, "\nwords_total{kind=\"255\",service=\"services/words\"} 4\n"));
  EXPECT_TRUE(has_part(
      page, R"(words_total_by_version{kind="255",service="services/words",version="1.0"} 4)"));
  EXPECT_FALSE(has_part(page, "kind=\"256\"") || has_part(page, "troupe_own"));
  EXPECT_TRUE(log_->gets("metric=troupe_own") && log_->gets("metric=words_total"));
}

TEST_F(worker_process, processes_are_measured_and_their_crashes_and_restarts_are_counted) {
  const text_service shop = add_shop("shop", {.idempotent = true});
  const auto value_of = [this](const std::string& name) {
    const std::string series = name + R"({service="services/shop",version="1.0"} )";
    const std::string page = node_.metrics_text();
    return std::stod(page.substr(page.find(series)).substr(series.size()));
  };
  EXPECT_EQ(value_of("troupe_worker_crashes_total") + value_of("troupe_worker_restarts_total"), 0);
  const double first_cpu_seconds = value_of("troupe_worker_cpu_seconds_total");
  EXPECT_FALSE(shop.call("exit", 1min));
  ASSERT_TRUE(shop.call("tea", 1min));
  EXPECT_EQ(value_of("troupe_worker_crashes_total"), 2);
  EXPECT_EQ(value_of("troupe_worker_restarts_total"), 2);
  EXPECT_EQ(value_of("troupe_worker_processes"), 1);
  EXPECT_GT(value_of("troupe_worker_resident_memory_bytes"), 1 << 20);
  EXPECT_GE(value_of("troupe_worker_cpu_seconds_total"), first_cpu_seconds);
}

TEST(a_crash_counter, counts_a_request_once_and_a_key_until_it_has_ended_two_processes) {
  detail::crash_counter crashes;
  for (const auto& [request, key, independent] :
       std::vector<std::array<std::uint64_t, 3>>{{0, 0, 1},
                                                 {0, 0, 2},
                                                 {1, 7, 3},
                                                 {2, 7, 4},
                                                 {2, 7, 4},
                                                 {3, 7, 4},
                                                 {4, 0, 5},
                                                 {4, 0, 5},
                                                 {5, 0, 6}}) {
    crashes.record({request, key});
    EXPECT_EQ(crashes.independent(), independent) << request;
  }
  EXPECT_EQ(crashes.total(), 9U);
}

TEST(a_meter_table, removes_the_series_of_a_version_five_minutes_after_its_last_use) {
  const auto node = std::make_shared<telemetry::metrics>();
  detail::meter_table table;
  detail::exported_worker_metrics service("services/shop", node);
  const time_point start{};
  const auto kept = table.acquire("shop", "1.0", node, start);
  auto ended = table.acquire("shop", "2.0", node, start);
  for (detail::metered_version* each : {kept.get(), ended.get()}) {
    service.record({.type = isolation::metric_message::form::counter,
                    .name = "sales",
                    .labels = {{"version", "2.0"}},
                    .value = 1},
                   1, each->handler_metrics);
  }
  ended.reset();
  EXPECT_FALSE(table.usage_of("shop", "2.0"));
  table.sweep(start + 1s);
  table.sweep(start + 5min);
  const std::string crashes = R"(troupe_worker_crashes_total{service="services/shop",version=)";
  const std::string sales =
      R"(sales_by_version{exported_version="2.0",service="services/shop",version=)";
  for (const std::string& series : {crashes, sales})
    EXPECT_TRUE(has_part(node->text(), series + R"("2.0"})"));
  table.sweep(start + 5min + 1s);
  for (const std::string& series : {crashes, sales}) {
    EXPECT_FALSE(has_part(node->text(), series + R"("2.0"})"));
    EXPECT_TRUE(has_part(node->text(), series + R"("1.0"})"));
  }
  EXPECT_TRUE(has_part(node->text(), R"(sales{service="services/shop",version="2.0"} 2)"));
  service.record(
      {.type = isolation::metric_message::form::gauge, .name = "sales_by_version", .value = 7}, 1,
      kept->handler_metrics);
  EXPECT_TRUE(has_part(node->text(), R"(sales_by_version{service="services/shop",worker="1"} 7)"));
  EXPECT_FALSE(has_part(node->text(), sales)) << "the handler's own metric takes the name";
}

}  // namespace
}  // namespace troupe::test::isolated
