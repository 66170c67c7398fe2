// Claim: with a million actors, the views of the dashboard hold no worker for more than 10 ms.
//
// All actors live in one service. Some have messages that wait, so the view of the mailboxes visits each of them. One worker
// runs a handler that looks actors up by their names and sends to them, for which it needs the locks that the view takes.
// Each such step is timed, first without views and then while they are opened without a pause.
//
// The clock also counts the time in which the system runs other programs, so each step has four times:
//
//   processor  the worker's processor time, with its spinning at a lock
//   clock      all of its time
//   stalled    the clock without the worker's wait for a processor. It has the sleep at a lock that stays taken.
//   held       that without the wait for a processor of the threads that make the views, which may have the lock meanwhile
//
// The verdict is on `processor` and `held`. The other two grow with the load of the machine.

#include <troupe/actors.hpp>
#include <troupe/node.hpp>
#include <troupe/support/http_get.hpp>

#include <unistd.h>

#include <algorithm>
#include <array>
#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <functional>
#include <future>
#include <set>
#include <stdexcept>
#include <string>
#include <vector>

namespace {

using namespace std::chrono_literals;
using troupe::duration;

constexpr int actor_count = 1'000'000;
constexpr int blocked_count = 1000;
constexpr int rounds = 20;
constexpr duration max_hold = 10ms;
constexpr std::string_view operator_token = "a-token-for-this-benchmark-only-0123456789";

duration read_clock(clockid_t clock) {
  timespec time{};
  clock_gettime(clock, &time);
  return std::chrono::seconds(time.tv_sec) + duration(time.tv_nsec);
}

double milliseconds_of(duration time) {
  return std::chrono::duration<double, std::milli>(time).count();
}

/// How long a thread of this process has waited for a processor, by the kernel's count.
class run_delay {
 public:
  explicit run_delay(const std::filesystem::path& thread) {
    std::FILE* const opened = std::fopen((thread / "schedstat").c_str(), "re");
    if (opened == nullptr) throw std::runtime_error(thread.string() + "/schedstat cannot be read");
    file_.reset(opened, [](std::FILE* file) { std::fclose(file); });
  }

  [[nodiscard]] duration read() const {
    std::array<char, 128> text{};
    if (pread(fileno(file_.get()), text.data(), text.size() - 1, 0) <= 0)
      throw std::runtime_error("a thread has no schedstat");
    char* second_number = nullptr;
    std::ignore = std::strtoll(text.data(), &second_number, 10);
    return duration(std::strtoll(second_number, nullptr, 10));
  }

 private:
  std::shared_ptr<std::FILE> file_;
};

struct clock_reading {
  duration wall{0};
  duration processor{0};
  duration own_delay{0};
  duration view_delay{0};
};

/// It is repeated if the calling thread has lost its processor between the clocks.
clock_reading read_clocks(const run_delay& own, const std::vector<run_delay>& views) {
  for (;;) {
    clock_reading now{.own_delay = own.read()};
    for (const run_delay& thread : views) now.view_delay += thread.read();
    now.wall = read_clock(CLOCK_MONOTONIC);
    now.processor = read_clock(CLOCK_THREAD_CPUTIME_ID);
    if (own.read() == now.own_delay) return now;
  }
}

struct longest_step {
  void add(const clock_reading& start, const clock_reading& end) {
    const duration elapsed = end.wall - start.wall;
    const duration own = elapsed - (end.own_delay - start.own_delay);
    wall = std::max(wall, elapsed);
    processor = std::max(processor, end.processor - start.processor);
    stalled = std::max(stalled, own);
    held = std::max(held, own - (end.view_delay - start.view_delay));
  }

  std::uint64_t steps = 0;
  duration processor{0};
  duration held{0};
  duration stalled{0};
  duration wall{0};
};

struct entity {
  struct touch {};
  struct block {};
  using requests = troupe::one_of<touch, block>;

  void operator()(const touch&) const {}
  troupe::task<int> operator()(const block&, troupe::call_context& context) const {
    co_await context.sleep(10min);
    co_return 0;
  }
};

/// Each call is one turn of a worker, which ends after 1,000 steps.
struct prober {
  longest_step operator()(const longest_step& before, troupe::call_context& context) const {
    const auto entities = troupe::keys_of<entity>(context, "entities");
    const run_delay own("/proc/thread-self");
    longest_step longest = before;
    clock_reading start = read_clocks(own, view_threads);
    for (int step = 0; step < 1000; ++step) {
      const std::uint64_t index =
          blocked_count + ++longest.steps * 7919 % (actor_count - blocked_count);
      if (const auto problem = entities.for_key(std::to_string(index)).send(entity::touch{}))
        throw std::runtime_error(problem.text);
      const clock_reading end = read_clocks(own, view_threads);
      longest.add(start, end);
      start = end;
    }
    return longest;
  }

  std::vector<run_delay> view_threads;
};

template <class Value>
Value checked(troupe::result<Value> outcome) {
  if (!outcome) throw std::runtime_error(outcome.error().text);
  return *std::move(outcome);
}

template <class Entities>
void add_actors(const Entities& entities) {
  const auto send = [&](int index, auto message) {
    if (const auto problem = entities.for_key(std::to_string(index)).send_when_ready(message, 1min))
      throw std::runtime_error(problem.text);
  };
  for (int index = 0; index < actor_count; ++index) send(index, entity::touch{});
  for (int index = 0; index < blocked_count; ++index) {
    send(index, entity::block{});
    for (int waiting = 0; waiting <= index % 50; ++waiting) send(index, entity::touch{});
  }
}

/// The server starts them at its first request for a view.
std::vector<run_delay> start_view_threads(const std::string& url) {
  using listing = std::filesystem::directory_iterator;
  const std::set<std::filesystem::path> before(listing("/proc/self/task"), listing{});
  checked(troupe::http::http_get(url + "/v1/workers", std::string(operator_token)));
  std::vector<run_delay> started;
  for (const std::filesystem::path& thread : listing("/proc/self/task")) {
    if (!before.contains(thread)) started.emplace_back(thread);
  }
  return started;
}

/// Returns the longest time of a response.
duration open_views(const std::string& url) {
  duration slowest{0};
  for (int round = 0; round < rounds; ++round) {
    for (const char* path :
         {"/v1/actors?limit=500", "/v1/workers", "/v1/log", "/v1/tree", "/metrics"}) {
      const duration start = read_clock(CLOCK_MONOTONIC);
      const std::string body =
          checked(troupe::http::http_get(url + path, std::string(operator_token)));
      slowest = std::max(slowest, read_clock(CLOCK_MONOTONIC) - start);
      const bool has_all = body.find("\"keys\":1000000,") != std::string::npos &&
                           body.find("\"kind\":\"key\"") != std::string::npos;
      if (std::string_view(path).starts_with("/v1/actors") && !has_all)
        throw std::runtime_error("the view lacks actors: " + body.substr(0, 200));
    }
  }
  return slowest;
}

template <class Probe>
longest_step probe_until(const Probe& probe, const std::function<bool()>& is_done,
                         const char* title) {
  longest_step longest;
  while (!is_done()) longest = checked(probe.call(longest, 1min));
  std::printf("%-14s %9llu %10.3f %10.3f %10.3f %10.3f\n", title,
              static_cast<unsigned long long>(longest.steps), milliseconds_of(longest.processor),
              milliseconds_of(longest.held), milliseconds_of(longest.stalled),
              milliseconds_of(longest.wall));
  return longest;
}

bool measure(const std::filesystem::path& token_file) {
  troupe::options settings;
  settings.log.level = "off";
  settings.node.scheduler_threads = 2;
  settings.node.drain_time = 1ms;
  settings.http.enabled = true;
  settings.http.port = 0;
  settings.http.token_file = token_file;
  troupe::node node(settings);
  const auto entities =
      node.add_keyed<entity>("entities", {.max_keys = actor_count, .service = {.deadline = 20min}});
  add_actors(entities);
  const std::string url = "http://127.0.0.1:" + std::to_string(node.http_port());
  const auto probe = node.add_function("probe", prober{start_view_threads(url)});

  std::printf(
      "The longest step of a worker beside %d actors, in ms\n%-14s %9s %10s %10s %10s %10s\n",
      actor_count, "", "steps", "processor", "held", "stalled", "clock");
  const duration end = read_clock(CLOCK_MONOTONIC) + 5s;
  probe_until(probe, [end] { return read_clock(CLOCK_MONOTONIC) >= end; }, "without views");
  std::future<duration> views = std::async(std::launch::async, open_views, url);
  const longest_step longest = probe_until(
      probe, [&] { return views.wait_for(0s) == std::future_status::ready; }, "with views");
  std::printf("Each view was opened %d times. The slowest response took %.0f ms.\n", rounds,
              milliseconds_of(views.get()));
  return std::max(longest.processor, longest.held) <= max_hold;
}

}  // namespace

int main() {
  const std::filesystem::path token_file =
      std::filesystem::temp_directory_path() / ("troupe-bench-" + std::to_string(getpid()));
  std::ofstream(token_file) << operator_token << '\n';
  std::filesystem::permissions(token_file, std::filesystem::perms::owner_read);
  bool holds = false;
  try {
    holds = measure(token_file);
  } catch (const std::exception& problem) {
    std::fprintf(stderr, "%s\n", problem.what());
  }
  std::filesystem::remove(token_file);
  return holds ? 0 : 1;
}
