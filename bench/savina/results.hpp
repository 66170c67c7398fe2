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

/// The sum of all terms of all series.
inline number logistic_map(number size) {
  return sum_over(series_count, [&](number series) {
    number term = first_term;
    return sum_over(size, [&](number /*step*/) { return term = next_term(series, term); });
  });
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

inline number filter_bank(number size) {
  numbers mixed(size);
  for (number channel = 0; channel < channel_count; ++channel) {
    numbers samples = unsorted(size);
    for (number position = 0; position < stages_in_channel; ++position) {
      signal_filter filter(channel, position);
      for (number step = 0; step < size; ++step) samples[step] = filter.apply(step, samples[step]);
    }
    for (number step = 0; step < size; ++step) mixed[step] += samples[step];
  }
  return checksum(mixed);
}

inline number of(const std::string& program, number program_size) {
  const std::map<std::string, number (*)(number)> formulas{
      {"ping_pong", sum_below},
      {"ring", ring},
      {"counting", sum_below},
      {"fork_join", [](number size) { return sum_over(size, scatter); }},
      {"throughput", [](number size) { return sum_over(size * receiver_count, scatter); }},
      {"chameneos", [](number size) { return 2 * size; }},
      {"big", big},
      {"dictionary", dictionary},
      {"philosophers", [](number size) { return size * seat_count; }},
      {"banking", banking},
      {"bounded_buffer", [](number size) { return sum_over(size * supplier_count, scatter); }},
      {"logistic_map", logistic_map},
      {"trapezoid", trapezoid},
      {"queens", [](number size) { return board::empty(size).solutions(); }},
      {"sieve", sieve},
      {"quicksort", [](number size) { return checksum(sorted(unsorted(size))); }},
      {"filter_bank", filter_bank},
      {"skynet", sum_below},
      {"pairs", [](number size) { return pair_count * sum_below(size); }}};
  return formulas.at(program)(program_size);
}

}  // namespace troupe::bench::savina::results
