#pragma once

// What the two contestants in C++ have in common. README.md defines their arguments and commands.

#include <valgrind/callgrind.h>

#include <atomic>
#include <condition_variable>
#include <filesystem>
#include <functional>
#include <iostream>
#include <latch>
#include <list>
#include <mutex>
#include <span>

#include "bench/peers/workload.hpp"

namespace troupe::bench::remote {

using peers::fail;

constexpr std::size_t key_count = 10'000;
constexpr std::chrono::seconds call_timeout{30};

// A receiver is an index: the two services come first, and then the keys.
constexpr std::size_t small_service = 0;
constexpr std::size_t large_service = 1;
constexpr std::size_t first_key = 2;

struct process_plan {
  bool is_server = false;
  std::uint16_t listen_port = 0;
  std::uint16_t advertised_port = 0;
  std::uint16_t server_port = 0;
  std::filesystem::path certificates = {};  // empty without TLS
};

inline process_plan parse_plan(int argc, char** argv) {
  const std::span words(argv, static_cast<std::size_t>(argc));
  if (argc != 5 && argc != 6)
    fail("arguments: server|client LISTEN_PORT ADVERTISED_PORT SERVER_PORT [CERTIFICATES]");
  const auto port = [&](std::size_t index) {
    return static_cast<std::uint16_t>(std::stoul(words[index]));
  };
  return {.is_server = std::string_view(words[1]) == "server",
          .listen_port = port(2),
          .advertised_port = port(3),
          .server_port = port(4),
          .certificates = argc == 6 ? words[5] : ""};
}

/// Counts what all receivers of the server have handled in the current round.
class tally {
 public:
  /// `last_round` belongs to the receiver, which thus counts once in each round.
  void add(std::size_t bytes, int& last_round) {
    if (last_round != round_) {
      last_round = round_;
      ++receivers_;
    }
    bytes_ += bytes;
    if (++messages_ != awaited_) return;
    const std::lock_guard lock(mutex_);
    arrival_.notify_one();
  }

  void begin_round() {
    ++round_;
    messages_ = bytes_ = receivers_ = 0;
  }

  /// Blocks until the round has at least that many messages, and returns the three counts.
  std::string await(std::size_t messages) {
    std::unique_lock lock(mutex_);
    awaited_ = messages;
    arrival_.wait(lock, [&] { return messages_ >= messages; });
    return std::to_string(messages_) + ' ' + std::to_string(bytes_) + ' ' +
           std::to_string(receivers_);
  }

 private:
  std::atomic<int> round_ = 1;
  std::atomic<std::size_t> messages_ = 0;
  std::atomic<std::size_t> bytes_ = 0;
  std::atomic<std::size_t> receivers_ = 0;
  std::atomic<std::size_t> awaited_ = 0;
  std::mutex mutex_;  // The main thread is no actor. Handlers lock this only to wake it.
  std::condition_variable arrival_;
};

inline tally& server_tally() {
  static tally counts;
  return counts;
}

/// The messages `first` to `first + count - 1` of a round.
struct traffic {
  std::size_t first_receiver = 0;
  std::size_t receivers = 1;
  std::size_t bytes = 0;
  std::size_t first = 0;
  std::size_t count = 0;

  [[nodiscard]] std::size_t receiver_of(std::size_t number) const {
    return first_receiver + number * std::size_t{peers::key_stride} % receivers;
  }
  [[nodiscard]] std::string payload() const {
    std::string text(bytes, 'x');
    return text;
  }
};

/// What the callers of a round share.
struct call_round {
  call_round(std::size_t calls, std::size_t callers)
      : count(calls), running_callers(static_cast<std::ptrdiff_t>(callers)) {}

  std::size_t count;
  std::latch running_callers;
  std::atomic<std::size_t> next_number = 0;
};

/// A closed loop with one call in flight. One in the background uses up none of the round's calls.
struct caller {
  call_round* round = nullptr;
  traffic messages = {};
  bool is_background = false;
  std::size_t receiver = 0;
  clock::time_point sent = {};
  samples latencies = {};

  /// Returns false if the round is over. This object may then be gone.
  bool begin_call() {
    const std::size_t number = is_background ? round->next_number.load() : round->next_number++;
    if (number >= round->count) {
      round->running_callers.count_down();
      return false;
    }
    receiver = messages.receiver_of(number);
    sent = clock::now();
    return true;
  }

  void end_call(std::int64_t response) {
    latencies.add(clock::now() - sent);
    if (response < 1) fail("a response is not the count of its receiver");
  }
};

/// The client of one system. Neither function waits for the server.
struct client {
  std::function<void(caller&)> start_caller;
  std::function<void(std::size_t receiver, std::string payload)> send;
};

inline std::size_t read_number() {
  std::size_t number = 0;
  if (!(std::cin >> number)) fail("a command lacks a number; see bench/remote/README.md");
  return number;
}

inline traffic read_traffic() {
  return {.first_receiver = read_number(),
          .receivers = read_number(),
          .bytes = read_number(),
          .first = read_number(),
          .count = read_number()};
}

inline std::string execute_calls(const client& system, call_round& round, const traffic& messages,
                                 std::size_t in_flight, std::size_t background_bytes) {
  caller background{.round = &round,
                    .messages = {.first_receiver = large_service, .bytes = background_bytes},
                    .is_background = true};
  std::vector<caller> callers(in_flight, {.round = &round, .messages = messages});
  if (background_bytes == 0) {
    round.running_callers.count_down();
  } else {
    system.start_caller(background);
  }
  for (caller& loop : callers) system.start_caller(loop);
  round.running_callers.wait();
  samples latencies;
  for (const caller& loop : callers) latencies.add_all(loop.latencies);
  return std::to_string(latencies.microseconds(50)) + ' ' +
         std::to_string(latencies.microseconds(99)) + ' ' +
         std::to_string(background.latencies.size());
}

inline void start_counting() { CALLGRIND_START_INSTRUMENTATION; }
inline void dump_counts() { CALLGRIND_DUMP_STATS; }

/// Executes the commands of the standard input, and ends the process after the last. A server has no `system`.
[[noreturn]] inline void execute_commands(const client& system = {}) {
  std::list<call_round>
      rounds;  // They stay, since a latch is in use until `count_down` has returned.
  std::cout << "ready" << std::endl;
  for (std::string command; std::cin >> command;) {
    std::string response = "done";
    if (command == "call") {
      const traffic messages = read_traffic();
      const std::size_t in_flight = read_number();
      call_round& round = rounds.emplace_back(messages.count, in_flight + 1);
      response = execute_calls(system, round, messages, in_flight, read_number());
    } else if (command == "send") {
      const traffic messages = read_traffic();
      for (std::size_t index = 0; index < messages.count; ++index)
        system.send(messages.receiver_of(messages.first + index), messages.payload());
    } else if (command == "begin") {
      server_tally().begin_round();
    } else if (command == "await") {
      response = server_tally().await(read_number());
    } else if (command == "instrument") {
      start_counting();
    } else if (command == "dump") {
      dump_counts();
    } else {
      fail("there is no command " + command);
    }
    std::cout << response << std::endl;
  }
  std::_Exit(0);  // An orderly stop would move the keys, and CAF would wait for its timers.
}

}  // namespace troupe::bench::remote
