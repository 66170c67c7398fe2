#include <troupe/support/http_get.hpp>

#include <gtest/gtest.h>

#include <chrono>
#include <filesystem>
#include <fstream>
#include <future>
#include <iterator>

#include "bench/support/traffic.hpp"
#include "runtime/apps/discovery/cache/saved_answers.hpp"
#include "tests/runtime/discovery/node_requests.hpp"
#include "tests/runtime/http/raw_client.hpp"
#include "tests/support/token_file.hpp"

namespace troupe::detail {
namespace {

namespace fs = std::filesystem;
using namespace std::chrono_literals;
using clock = std::chrono::steady_clock;

constexpr int entry_count = 40;

class warming_test : public ::testing::Test {
 protected:
  warming_test() { fs::create_directories(folder_); }
  ~warming_test() override { fs::remove_all(folder_); }

  [[nodiscard]] std::string file(const std::string& name) const {
    return (folder_ / name).string();
  }

  static std::unique_ptr<detail::discovery_core> start(
      const std::function<void(cache_section&)>& change = {}, std::uint64_t model = 0) {
    auto settings = quiet();
    settings.http.enabled = true;
    settings.http.port = 0;
    static const test::token_file token;
    settings.http.token_file = settings.cache.warm_token_file = token.path;
    settings.cache.shards = 3;
    settings.cache.near_bytes = 0;
    settings.cache.warm_time = 20s;  // enough for a machine under load
    if (change) change(settings.cache);
    auto parts =
        parts_with(stage_id::classifier, [](const worker::stage_input&, findings& found, bool&) {
          found.protocol = std::make_shared<classification>();
          return error{};
        });
    parts.model_version = model;
    parts.warm_from = connect_warm_source(settings.cache);
    return std::make_unique<detail::discovery_core>(settings, std::move(parts));
  }

  static std::string url_of(const detail::discovery_core& runtime) {
    return "http://127.0.0.1:" + std::to_string(runtime.http_port());
  }

  static traffic_group_ptr input(int number) {
    return bench::records(20, 60, static_cast<std::uint64_t>(number));
  }

  static bool is_cached(detail::discovery_core& runtime, int number) {
    return result_in(discover(runtime, request_for(input(number)))).from_cache;
  }

  static void fill(detail::discovery_core& runtime) {
    for (int i = 0; i < entry_count; ++i) EXPECT_FALSE(is_cached(runtime, i));
  }

  static double count(detail::discovery_core& runtime, const std::string& outcome) {
    const auto text = runtime.metrics_text();
    const auto line = "\ntroupe_cache_warmed_total{outcome=\"" + outcome + "\"} ";
    const auto position = text.find(line);
    return position == std::string::npos ? -1 : std::stod(text.substr(position + line.size()));
  }

  static bool says_ready(const detail::discovery_core& runtime) {
    return http::send_request(runtime.http_port(), "GET", "/health/ready").status == 200;
  }

  static void wait_until_warm(const detail::discovery_core& runtime) {
    std::promise<void> never;
    const auto tick = never.get_future();
    for (const auto until = clock::now() + 20s; !says_ready(runtime) && clock::now() < until;) {
      tick.wait_for(5ms);
    }
    EXPECT_TRUE(says_ready(runtime));
  }

  static std::string problem_of(detail::discovery_core& runtime) {
    for (const auto& component : runtime.health_report()) {
      if (component.name == "warming") return component.reason;
    }
    return "no such component";
  }

  static std::string content(const std::string& name) {
    std::ifstream in(name, std::ios::binary);
    return {std::istreambuf_iterator<char>(in), {}};
  }

  static void write(const std::string& name, const std::string& bytes) {
    std::ofstream(name, std::ios::binary) << bytes;
  }

  fs::path folder_ = fs::path(::testing::TempDir()) / ("warming-" + std::to_string(::getpid()));
};

TEST_F(warming_test, a_node_starts_with_the_cache_entries_of_another_node) {
  const auto first = start();
  fill(*first);
  const auto second = start([&](cache_section& rules) { rules.warm_from = url_of(*first); });
  wait_until_warm(*second);
  EXPECT_EQ(count(*second, "kept"), entry_count);
  EXPECT_EQ(problem_of(*second), "");
  for (int i = 0; i < entry_count; ++i) EXPECT_TRUE(is_cached(*second, i)) << i;
}

TEST_F(warming_test, a_node_starts_with_the_cache_entries_that_it_saved_at_its_last_stop) {
  const auto both = [&](cache_section& rules) {
    rules.save_to = rules.warm_from = file("answers");
  };
  {
    const auto first = start(both);
    wait_until_warm(*first);
    EXPECT_EQ(problem_of(*first), "");  // a file that does not exist yet is no error
    fill(*first);
    first->stop();
  }
  const auto second = start(both);
  wait_until_warm(*second);
  EXPECT_EQ(count(*second, "kept"), entry_count);
  for (int i = 0; i < entry_count; ++i) EXPECT_TRUE(is_cached(*second, i)) << i;
}

TEST_F(warming_test, warmed_entries_keep_their_age) {
  const auto first = start();
  EXPECT_FALSE(is_cached(*first, 1));
  const auto began = clock::now();
  std::promise<void> never;
  never.get_future().wait_until(began + 50ms);
  const auto second = start([&](cache_section& rules) { rules.warm_from = url_of(*first); });
  wait_until_warm(*second);
  const auto outcome = discover(*second, request_for(input(1)));
  EXPECT_TRUE(result_in(outcome).from_cache);
  EXPECT_GE(result_in(outcome).age, 50ms);
}

TEST_F(warming_test, entries_of_another_model_version_are_rejected) {
  const auto first = start();
  fill(*first);
  const auto second = start([&](cache_section& rules) { rules.warm_from = url_of(*first); }, 2);
  wait_until_warm(*second);
  EXPECT_EQ(count(*second, "another_model"), entry_count);
  EXPECT_EQ(count(*second, "kept"), 0);
  EXPECT_FALSE(is_cached(*second, 1));
}

TEST_F(warming_test, expired_entries_are_rejected) {
  const auto first = start();
  fill(*first);
  const auto second = start([&](cache_section& rules) {
    rules.warm_from = url_of(*first);
    rules.time_to_live = 1ms;
  });
  wait_until_warm(*second);
  EXPECT_EQ(count(*second, "expired"), entry_count);
}

TEST_F(warming_test, intact_entries_of_a_damaged_file_are_used_and_the_others_reported) {
  {
    const auto first = start([&](cache_section& rules) { rules.save_to = file("answers"); });
    fill(*first);
    first->stop();
  }
  auto bytes = content(file("answers"));
  bytes[bytes.size() / 2] = static_cast<char>(bytes[bytes.size() / 2] ^ 1);
  write(file("answers"), bytes);
  const auto second = start([&](cache_section& rules) { rules.warm_from = file("answers"); });
  wait_until_warm(*second);
  EXPECT_EQ(count(*second, "damaged"), 1);
  EXPECT_EQ(count(*second, "kept"), entry_count - 1);
  EXPECT_NE(problem_of(*second).find("answers: entry "), std::string::npos) << problem_of(*second);
  EXPECT_NE(problem_of(*second).find(" at offset "), std::string::npos);
}

TEST_F(warming_test, a_truncated_invalid_or_missing_file_degrades_the_health_with_a_reason) {
  {
    const auto first = start([&](cache_section& rules) { rules.save_to = file("answers"); });
    fill(*first);
    first->stop();
  }
  const auto intact = content(file("answers"));
  const std::vector<std::pair<std::string, std::string>> bad{
      {intact.substr(0, intact.size() - 1), "breaks off"},
      {intact.substr(0, 60), "is damaged"},
      {"", "the file is empty"},
      {"<html>not found</html>", "is none of saved answers"}};
  for (const auto& [bytes, expected_problem] : bad) {
    write(file("bad"), bytes);
    const auto runtime = start([&](cache_section& rules) { rules.warm_from = file("bad"); });
    wait_until_warm(*runtime);
    EXPECT_NE(problem_of(*runtime).find(expected_problem), std::string::npos)
        << problem_of(*runtime);
    EXPECT_TRUE(runtime->ready());
  }
  const auto none = start([&](cache_section& rules) { rules.warm_from = file("none"); });
  wait_until_warm(*none);
  EXPECT_NE(problem_of(*none).find("No such file"), std::string::npos) << problem_of(*none);
}

TEST_F(warming_test, an_unreachable_node_degrades_the_health_with_a_reason) {
  auto stopped = start();
  const auto url = url_of(*stopped);
  stopped.reset();
  const auto runtime = start([&](cache_section& rules) { rules.warm_from = url; });
  wait_until_warm(*runtime);
  EXPECT_NE(problem_of(*runtime).find(url), std::string::npos) << problem_of(*runtime);
  EXPECT_FALSE(is_cached(*runtime, 1));
}

TEST_F(warming_test, an_address_with_a_password_is_rejected_without_showing_the_password) {
  const std::string url = "http://somebody:secret@127.0.0.1:1";
  const auto response = http::http_get(url, {});
  ASSERT_FALSE(response);
  EXPECT_EQ(response.error().code, errc::bad_input);
  EXPECT_EQ(response.error().text.find("secret"), std::string::npos) << response.error().text;
  try {
    start([&](cache_section& rules) { rules.warm_from = url; });
    FAIL() << "it started";
  } catch (const std::runtime_error& problem) {
    EXPECT_EQ(std::string(problem.what()).find("secret"), std::string::npos) << problem.what();
  }
}

TEST_F(warming_test, readiness_waits_for_the_warming_but_not_longer_than_the_warm_time) {
  auto settings = quiet();
  settings.http.enabled = true;
  settings.http.port = 0;
  settings.cache.warm_time = 1h;
  std::promise<std::function<void(warm_batch)>> requested;
  auto parts = parts_with(stage_id::classifier,
                          [](const worker::stage_input&, findings&, bool&) { return error{}; });
  parts.warm_from = [&](std::function<void(warm_batch)> deliver) {
    requested.set_value(std::move(deliver));
  };
  {
    detail::discovery_core runtime(settings, parts);
    const auto deliver = requested.get_future().get();
    EXPECT_FALSE(says_ready(runtime));
    EXPECT_TRUE(runtime.ready());  // requests are answered anyway
    deliver({});
    wait_until_warm(runtime);
  }
  settings.cache.warm_time = 1ms;
  requested = {};
  detail::discovery_core other(settings, parts);
  wait_until_warm(other);
}

TEST_F(warming_test, a_node_that_stops_before_it_is_warm_does_not_overwrite_the_saved_file) {
  write(file("answers"), "earlier");
  auto settings = quiet();
  settings.cache.save_to = file("answers");
  settings.cache.warm_time = 1h;
  auto parts = parts_with(stage_id::classifier,
                          [](const worker::stage_input&, findings&, bool&) { return error{}; });
  std::promise<void> requested;
  parts.warm_from = [&](const std::function<void(warm_batch)>&) { requested.set_value(); };
  detail::discovery_core runtime(settings, parts);
  requested.get_future().wait();
  runtime.stop();
  EXPECT_EQ(content(file("answers")), "earlier");
}

TEST_F(warming_test, only_the_owner_can_read_and_write_the_saved_file) {
  const auto runtime = start([&](cache_section& rules) { rules.save_to = file("answers"); });
  fill(*runtime);
  runtime->stop();
  EXPECT_EQ(fs::status(file("answers")).permissions(),
            fs::perms::owner_read | fs::perms::owner_write);
}

TEST_F(warming_test, a_full_disk_does_not_replace_the_existing_file) {
  const auto runtime = start([](cache_section& rules) { rules.save_to = "/dev/full"; });
  fill(*runtime);
  runtime->stop();  // only logs that the cache was not saved
  EXPECT_FALSE(fs::is_regular_file("/dev/full"));
}

TEST_F(warming_test, cache_pages_over_http_need_the_token_and_a_valid_parameter) {
  write(file("token"), "0123456789abcdef0123");
  auto settings = quiet();
  settings.http.enabled = true;
  settings.http.port = 0;
  settings.http.token_file = file("token");
  detail::discovery_core first(
      settings,
      parts_with(stage_id::classifier, [](const worker::stage_input&, findings& found, bool&) {
        found.protocol = std::make_shared<classification>();
        return error{};
      }));
  EXPECT_FALSE(is_cached(first, 1));
  EXPECT_EQ(http::send_request(first.http_port(), "GET", "/v1/cache/entries").status, 401);
  const std::string token = "Authorization: Bearer 0123456789abcdef0123\r\n";
  EXPECT_EQ(http::send_request(first.http_port(), "GET", "/v1/cache/entries?from=x", token).status,
            400);
  EXPECT_EQ(
      http::send_request(first.http_port(), "GET", "/v1/cache/entries?from=99999999", token).status,
      200);
  const auto refused = start([&](cache_section& rules) { rules.warm_from = url_of(first); });
  wait_until_warm(*refused);
  EXPECT_NE(problem_of(*refused).find("401"), std::string::npos) << problem_of(*refused);
  const auto second = start([&](cache_section& rules) {
    rules.warm_from = url_of(first);
    rules.warm_token_file = file("token");
  });
  wait_until_warm(*second);
  EXPECT_EQ(count(*second, "kept"), 1);
}

}  // namespace
}  // namespace troupe::detail
