// Claim: with three workers, breaker, metrics and objective, and 8 outstanding, a call from an actor takes at
// most 1.7 times the instructions of a plain CAF request, and one from a callback at most as many.
//
// Without arguments it runs itself under callgrind, with few and with many calls, and measures the rates.

#include <troupe/caf.hpp>

#include <unistd.h>

#include <array>
#include <cstdio>
#include <future>
#include <span>
#include <string>

#include "bench/support/closed_loop.hpp"

struct cost_order {
  int count = 1;
};
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(cost_order)

namespace troupe::bench {
namespace {

constexpr std::size_t outstanding_calls = 8;

double price_of(const cost_order& request) { return 2.5 * request.count; }

service_actor<cost_order, double>::behavior_type plain_price() {
  return {[](const cost_order& request) { return price_of(request); }};
}

/// Measures what `closed_loop_state` does.
class callback_loop {
 public:
  callback_loop(service<cost_order, double> target, std::size_t calls)
      : target_(std::move(target)), calls_(calls) {}

  loop_result run() {
    const auto start = clock::now();
    auto end = done_.get_future();
    for (std::size_t count = 0; count < outstanding_calls; ++count) send();
    end.wait();
    result_.elapsed = clock::now() - start;
    return result_;
  }

 private:
  void send() {
    target_.call({}, std::chrono::seconds(10),
                 [this, sent = clock::now()](const result<double>& price) {
                   result_.latencies.add(clock::now() - sent);
                   if (!price) ++result_.errors;
                   if (result_.latencies.size() == calls_) return done_.set_value();
                   if (result_.latencies.size() + outstanding_calls <= calls_) send();
                 });
  }

  service<cost_order, double> target_;
  std::size_t calls_;
  loop_result result_;
  std::promise<void> done_;
};

loop_result run_calls(std::string_view caller, std::size_t calls, std::uint32_t threads) {
  options settings;
  settings.log.level = "off";
  settings.node.scheduler_threads = threads;
  std::optional<callback_loop> loop;
  node running(settings);
  const auto prices =
      running.add_function("prices", [](const cost_order& request) { return price_of(request); },
                           {.workers = 3,
                            .deadline = std::chrono::seconds(10),
                            .objective = {.latency = std::chrono::milliseconds(10)}});
  if (caller == "callback") return loop.emplace(prices, calls).run();
  auto& system = actor_system_of(running);
  return run_closed_loop<cost_order, double>(
      system, caller == "plain" ? system.spawn(plain_price) : actor_of(prices),
      [] { return cost_order{}; }, calls, outstanding_calls);
}

double count_instructions(const std::string& caller, int calls) {
  const std::string command = "valgrind --tool=callgrind --callgrind-out-file=/dev/null /proc/" +
                              std::to_string(getpid()) + "/exe " + caller + " " +
                              std::to_string(calls) + " 2>&1";
  FILE* const output = popen(command.c_str(), "r");  // NOLINT(cert-env33-c): all words are ours
  std::array<char, 65536> text{};
  if (output == nullptr || std::fread(text.data(), 1, text.size() - 1, output) == 0 ||
      pclose(output) != 0) {
    throw std::runtime_error(command + " has failed: " + text.data());
  }
  const std::string_view label = "Collected :";
  const std::string report = text.data();
  return std::stod(report.substr(report.find(label)).substr(label.size()));
}

bool compare_callers() {
  struct row {
    const char* caller;
    double max_ratio;
    std::array<std::vector<double>, 2> rates = {};  // on one thread, and on two
  };
  std::array rows{row{"plain", 1}, row{"actor", 1.7}, row{"callback", 1}};
  for (std::uint32_t round = 0; round < 14; ++round) {
    for (row& each : rows)
      each.rates.at(round % 2).push_back(
          run_calls(each.caller, 200'000, 1 + round % 2).per_second());
  }
  double plain = 0;
  bool passes = true;
  for (const auto& [caller, max_ratio, rates] : rows) {
    const double each =
        (count_instructions(caller, 22'000) - count_instructions(caller, 2'000)) / 20'000;
    if (plain == 0) plain = each;
    passes = passes && each <= max_ratio * plain;
    std::printf(
        "%-8s %5.0f instructions (%.2f, at most %.1f); %8.0f/s (%.2f), on two threads %8.0f/s\n",
        caller, each, each / plain, max_ratio, median(rates[0]),
        median(rates[0]) / median(rows[0].rates[0]), median(rates[1]));
  }
  return passes;
}

}  // namespace
}  // namespace troupe::bench

int main(int argc, char** argv) try {
  const std::span arguments(argv, static_cast<std::size_t>(argc));
  if (argc != 3) return troupe::bench::compare_callers() ? 0 : 1;
  return troupe::bench::run_calls(arguments[1], std::stoul(arguments[2]), 1).errors == 0 ? 0 : 1;
} catch (const std::exception& problem) {
  std::puts(problem.what());
  return 2;
}
