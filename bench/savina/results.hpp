#pragma once

// The right result of each program, computed without actors.

#include <map>
#include <string>

#include "bench/savina/problems.hpp"

namespace troupe::bench::savina::results {

number sum_over(number count, const auto& term) {
  number sum = 0;
  for (number index = 0; index < count; ++index) sum += term(index);
  return sum;
}

inline number sum_below(number size) { return size * (size - 1) / 2; }

inline number ring(number size) {
  return sum_over(size, [](number hop) { return hop % ring_length; });
}

inline number big(number size) {
  return sum_over(size * peer_count,
                  [&](number ping) { return pinged_peer(ping / size, ping % size); });
}

inline number dictionary(number size) {
  word_table table;
  return sum_over(size * reader_count,
                  [&](number step) { return table.access(step / size, step % size); });
}

/// The sum of all balances, each times the index of its account.
inline number banking(number size) {
  const auto shift = [](number index) {
    const payment order(index);
    return order.amount * (order.target - order.source);
  };
  return opening_balance * sum_below(account_count) + sum_over(size, shift);
}

inline number trapezoid(number size) {
  return sum_over(strip_count, [&](number strip) { return strip_area(strip, size); });
}

/// The number of odd primes below `size`.
inline number sieve(number size) {
  std::vector<bool> is_composite(size);
  number count = 0;
  for (number candidate = 3; candidate < size; candidate += 2) {
    if (is_composite[candidate]) continue;
    ++count;
    for (number multiple = candidate; multiple < size; multiple += candidate)
      is_composite[multiple] = true;
  }
  return count;
}

inline number of(const std::string& program, number program_size) {
  const std::map<std::string, number (*)(number)> formulas{
      {"ping_pong", sum_below},
      {"ring", ring},
      {"counting", sum_below},
      {"fork_join", [](number size) { return sum_over(size, scatter); }},
      {"chameneos", [](number size) { return 2 * size; }},
      {"big", big},
      {"dictionary", dictionary},
      {"philosophers", [](number size) { return size * seat_count; }},
      {"banking", banking},
      {"trapezoid", trapezoid},
      {"queens", [](number size) { return board::empty(size).solutions(); }},
      {"sieve", sieve},
      {"quicksort", [](number size) { return checksum(sorted(unsorted(size))); }},
      {"skynet", sum_below}};
  return formulas.at(program)(program_size);
}

}  // namespace troupe::bench::savina::results
