#pragma once

// What the two contestants in C++ have in common. README.md defines the workloads.

#include <cstdio>
#include <cstdlib>
#include <string>
#include <utility>
#include <vector>

#include "bench/support/samples.hpp"

namespace troupe::bench::peers {

constexpr int client_count = 8;
constexpr int fan_width = 8;
constexpr int chain_length = 5;
constexpr int key_count = 100'000;
constexpr int keys_per_client = key_count / client_count;
constexpr int key_stride = 7919;  // a prime, so that a client visits all of its keys
constexpr int crash_period = 100;
constexpr std::chrono::seconds request_timeout{1};

[[noreturn]] inline void fail(const std::string& reason) {
  std::fprintf(stderr, "%s\n", reason.c_str());
  std::_Exit(1);
}

enum class workload : std::uint8_t { request, fan_out, chain, keys, crash };

struct run_plan {
  workload kind;
  std::uint32_t threads;
  int rounds;
  std::chrono::milliseconds round_time;
};

inline run_plan parse_plan(int argc, char** argv) {
  if (argc < 5) fail("arguments: WORKLOAD THREADS ROUNDS ROUND_MILLISECONDS");
  const std::vector<std::string> names{"request", "fan_out", "chain", "keys", "crash"};
  const auto name = std::ranges::find(names, argv[1]);
  if (name == names.end()) fail("there is no such workload; see bench/peers/README.md");
  return {.kind = static_cast<workload>(name - names.begin()),
          .threads = static_cast<std::uint32_t>(std::stoul(argv[2])),
          .rounds = std::stoi(argv[3]),
          .round_time = std::chrono::milliseconds(std::stoi(argv[4]))};
}

/// The progress of one client, on cache lines of its own. During a round only that client uses it.
struct alignas(64) client_progress {
  workload kind = workload::request;
  int index = 0;
  std::int64_t number = 0;  // of the open request, and also its content
  clock::time_point sent = {};
  clock::time_point round_end = {};
  samples latencies = {};

  /// Returns false if the round is over. The first round lasts until each key has been used.
  bool begin_request() {
    sent = clock::now();
    return sent < round_end || (kind == workload::keys && number < keys_per_client);
  }

  void end_request(std::int64_t response) {
    latencies.add(clock::now() - sent);
    if (response != expected()) fail("wrong response to request " + std::to_string(number));
    ++number;
  }

  [[nodiscard]] bool may_retry() const {
    return kind == workload::crash && clock::now() - sent < request_timeout;
  }

  [[nodiscard]] std::string key() const {
    return std::to_string(number * key_stride % keys_per_client * client_count + index);
  }

  [[nodiscard]] std::int64_t expected() const {
    if (kind == workload::fan_out) return (number + 1) * fan_width;
    if (kind == workload::chain) return number + chain_length;
    if (kind == workload::keys) return number / keys_per_client + 1;
    return number + 1;
  }
};

/// Prints a line for each round and ends the process. `run_clients` returns when the round is over.
template <class RunClients>
[[noreturn]] void run_rounds(const run_plan& plan, const RunClients& run_clients) {
  std::vector<client_progress> clients;
  clients.reserve(client_count);
  for (int i = 0; i < client_count; ++i) clients.push_back({.kind = plan.kind, .index = i});
  for (int round = 0; round < plan.rounds; ++round) {
    const clock::time_point start = clock::now();
    for (client_progress& client : clients) client.round_end = start + plan.round_time;
    run_clients(clients);
    const std::chrono::duration<double> elapsed = clock::now() - start;
    samples latencies;
    for (client_progress& client : clients) latencies.add_all(std::exchange(client.latencies, {}));
    std::printf("round %f %f\n", static_cast<double>(latencies.size()) / elapsed.count(),
                latencies.microseconds(99));
  }
  std::fflush(stdout);
  std::_Exit(0);  // An orderly stop of all keys would only take time.
}

}  // namespace troupe::bench::peers
