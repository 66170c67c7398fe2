#pragma once

#include <troupe/ids.hpp>
#include <troupe/resilience/monotonic_time.hpp>

#include <array>
#include <chrono>
#include <cstdint>

namespace troupe::resilience {

/// Decides whether a node should receive less traffic for a while, based on how many requests it
/// had to reject. Pure: the caller passes the time, which may jump.
///
///   normal --> overloaded    at least `fall_ratio` of the requests of the last `fall_after` were
///                            rejected
///   overloaded --> normal    at most `rise_ratio` of the requests of the last `rise_after` were
///                            rejected, and the node has been overloaded for at least as long
///
/// Two thresholds and two periods prevent flapping (a Schmitt trigger): an overloaded node stays so
/// for at least `rise_after`. A small number of requests never counts as overload.
class overload_gate {
 public:
  struct options {
    double fall_ratio = 0.1;
    double rise_ratio = 0.01;
    duration fall_after = std::chrono::seconds(2);  // both periods are at most 16 s
    duration rise_after = std::chrono::seconds(5);
    std::uint64_t min_requests = 20;  // minimum number of requests in `fall_after`
  };

  explicit overload_gate(options settings) : settings_(settings) {}

  void record(std::uint64_t served, std::uint64_t rejected, time_point now);
  [[nodiscard]] bool overloaded(time_point now);

 private:
  struct slice {
    std::int64_t number = -1;
    std::uint64_t served = 0;
    std::uint64_t rejected = 0;
  };
  static constexpr std::int64_t width = 250'000'000;  // ns

  [[nodiscard]] slice sum_since(duration span, std::int64_t newest) const;

  options settings_;
  monotonic_time time_;
  std::array<slice, 64> ring_{};
  bool overloaded_ = false;
  time_point since_;
};

}  // namespace troupe::resilience
