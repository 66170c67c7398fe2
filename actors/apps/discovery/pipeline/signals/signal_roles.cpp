#include "actors/apps/discovery/pipeline/signals/signal_roles.hpp"

#include <algorithm>
#include <array>
#include <bit>
#include <cmath>
#include <functional>
#include <map>
#include <numeric>
#include <set>
#include <utility>

namespace troupe::signals {
namespace {

constexpr std::size_t min_steps = 8;

bool behaves_as_checksum(const bit_history& history, const bit_range& range) {
  const bit_set own = bits_of(range);
  if ((own & history.varying).count() < range.length - range.length / 4) return false;
  const auto mask = static_cast<std::uint8_t>(((1U << range.length) - 1) << (range.first % 8));
  const auto rest_of = [&](std::uint32_t index) {
    std::string rest(history.messages[index].begin(), history.messages[index].end());
    rest[range.first_byte()] = static_cast<char>(rest[range.first_byte()] & ~mask);
    return rest;
  };
  std::map<std::string, std::uint64_t> value_by_rest;
  std::size_t changes = 0;
  std::size_t misses = 0;
  std::size_t repeats = 0;
  for (const std::uint32_t index : history.steps) {
    const std::uint64_t value = read_bits(history.messages[index], range);
    const auto [entry, is_new] = value_by_rest.try_emplace(rest_of(index), value);
    if (entry->second != value) return false;
    if (entry->first == rest_of(index - 1)) continue;
    ++changes;
    if (!is_new) ++repeats;
    if (value == read_bits(history.messages[index - 1], range)) ++misses;
  }
  return repeats >= min_steps && misses * range.length <= changes;
}

/// Whether `function` returns the same lowest byte for all messages that are looked at.
template <class Function>
bool is_constant(const bit_history& history, Function function) {
  const auto first = static_cast<std::uint8_t>(function(history.messages.front()));
  return std::ranges::all_of(history.steps, [&](std::uint32_t index) {
    return static_cast<std::uint8_t>(function(history.messages[index])) == first;
  });
}

/// Whether a byte is the sum of the others, its negative or their XOR, apart from a constant.
bool is_sum_of_others(const bit_history& history, std::uint32_t byte) {
  const auto sum = [](payload bytes) { return std::accumulate(bytes.begin(), bytes.end(), 0U); };
  const auto difference = [&](payload bytes) { return sum(bytes) - 2U * bytes[byte]; };
  const auto parity = [](payload bytes) {
    return std::accumulate(bytes.begin(), bytes.end(), 0U, std::bit_xor<unsigned>{});
  };
  return is_constant(history, difference) || is_constant(history, sum) ||
         is_constant(history, parity);
}

/// A value that is sent twice, plainly or inverted, keeps the XOR of all bytes constant too.
bool has_twin(const bit_history& history, std::uint32_t byte) {
  for (std::uint32_t other = 0; other < history.size_bits / 8; ++other) {
    const auto difference = [&](payload bytes) { return bytes[byte] ^ bytes[other]; };
    const int first = difference(history.messages.front());
    if (other != byte && (first == 0 || first == 0xff) && is_constant(history, difference))
      return true;
  }
  return false;
}

/// Returns how often a byte changes, or 0 unless it has many values and changes in 3 of 4 steps in which the
/// message does. If its upper half never changes, a checksum could as well be the lower half alone.
std::size_t changes_as_sum(const bit_history& history, std::uint32_t byte) {
  if ((bits_of({8 * byte, 4, byte_order::big}) & history.varying).none()) return 0;
  std::bitset<256> values;
  std::size_t changes = 0;
  std::size_t message_changes = 0;
  for (const std::uint32_t index : history.steps) {
    const payload before = history.messages[index - 1];
    const payload after = history.messages[index];
    values.set(after[byte]);
    if (before[byte] != after[byte]) ++changes;
    if (!std::ranges::equal(before, after)) ++message_changes;
  }
  return values.count() >= min_steps && changes * 4 >= message_changes * 3 ? changes : 0;
}

/// A XOR or a constant sum holds for each byte alike. So one that does not count is taken, then the one that changes
/// most often, then the last.
std::optional<bit_range> find_sum_byte(const bit_history& history, const bit_set& taken) {
  std::optional<bit_range> best;
  std::pair<bool, std::size_t> best_rank;
  for (std::uint32_t byte = 0; byte < history.size_bits / 8; ++byte) {
    const bit_range range{8 * byte, 8, byte_order::little};
    if ((bits_of(range) & taken).any()) continue;
    const std::size_t changes = changes_as_sum(history, byte);
    if (changes == 0 || !is_sum_of_others(history, byte) || has_twin(history, byte)) continue;
    const std::pair rank(!is_counter(history, range), changes);
    if (rank < best_rank) continue;
    best = range;
    best_rank = rank;
  }
  return best;
}

/// Counts the flips of each bit from one message to the next of the same page. It is empty unless there are
/// few pages with dense numbers, which alternate and come again.
std::vector<std::uint32_t> flips_within_pages(const bit_history& history, const bit_range& range) {
  constexpr std::size_t max_pages = 64;
  const std::vector<std::uint64_t> pages = history.values(range);
  std::array<payload, 256> last{};
  std::size_t count = 0;
  std::size_t switches = 0;
  std::vector<std::uint32_t> flips(history.size_bits);
  for (std::size_t i = 0; i < pages.size() && count <= max_pages; ++i) {
    if (i > 0 && pages[i] != pages[i - 1]) ++switches;
    const payload before = std::exchange(last.at(pages[i]), history.messages[i]);
    if (before.empty()) ++count;
    count_flips(before, history.messages[i], flips);
  }
  const auto [min_page, max_page] = std::ranges::minmax(pages);
  if (count > max_pages || count * 4 > pages.size() || switches * 4 < pages.size() ||
      max_page - min_page >= 2 * count)
    return {};
  return flips;
}

/// Each page must be learned once, and so must each surprise in the order of the pages. The unit is flips.
double cost_of_pages(const bit_history& history, const bit_range& range) {
  const std::vector<std::uint64_t> pages = history.values(range);
  std::map<std::uint64_t, std::uint64_t> successors;
  double cost = 0;
  for (std::size_t i = 1; i < pages.size(); ++i) {
    const auto [entry, is_new] = successors.try_emplace(pages[i - 1], pages[i]);
    if (is_new) cost += history.size_bits / 2.0;
    if (std::exchange(entry->second, pages[i]) != pages[i]) cost += range.length;
  }
  return cost;
}

/// Returns the flips that the pages save, or 0 if a second counter and a checksum could account for them.
double gain_of_pages(const bit_history& history, const bit_range& range) {
  constexpr std::size_t min_paged_bits = 13;
  const std::vector<std::uint32_t> flips = flips_within_pages(history, range);
  const bit_set own = bits_of(range);
  std::size_t paged_bits = 0;
  double gain = 0;
  for (std::size_t bit = 0; bit < flips.size(); ++bit) {
    gain += static_cast<double>(history.flips[bit]) - flips[bit];
    const bool may_be_checksum = bit + 8 >= flips.size() && flips.size() > 32;
    if (!own[bit] && !may_be_checksum &&
        history.flips[bit] * std::size_t{32} >= history.messages.size() &&
        flips[bit] * 4 < history.flips[bit])
      ++paged_bits;
  }
  return paged_bits >= min_paged_bits ? gain - cost_of_pages(history, range) : 0;
}

/// Returns the ranges within one byte whose bits all flip often.
std::vector<bit_range> busy_ranges(const bit_history& history, const bit_set& taken) {
  std::vector<bit_range> ranges;
  for (std::uint32_t first = 0; first < history.size_bits; ++first)
    for (std::uint32_t last = first; last / 8 == first / 8; ++last) {
      if (taken[last] || history.flips[last] * std::size_t{64} < history.messages.size()) break;
      ranges.push_back({first, last + 1 - first, byte_order::little});
    }
  return ranges;
}

/// Returns the range of `length` bits whose lowest bit has this number, if the messages have it.
std::optional<bit_range> range_above(const bit_history& history, std::uint32_t lowest_bit,
                                     std::uint32_t length, byte_order order) {
  const std::uint32_t position = bit_number(lowest_bit, order);
  const bool is_big = order == byte_order::big;
  if (is_big ? length > position + 1 : position + length > history.size_bits) return std::nullopt;
  return bit_range{is_big ? position + 1 - length : position, length, order};
}

std::size_t steps_other_than_one(const bit_history& history, const bit_range& range) {
  return static_cast<std::size_t>(std::ranges::count_if(history.steps, [&](std::uint32_t index) {
    return sign_extended(read_bits(history.messages[index], range) -
                             read_bits(history.messages[index - 1], range),
                         range.length) != 1;
  }));
}

/// Takes higher bits for as long as they follow the carry. Lost messages hit all lengths alike.
std::optional<bit_range> counter_from(const bit_history& history, const bit_set& taken,
                                      std::uint32_t lowest_bit, byte_order order) {
  std::optional<bit_range> counter;
  std::size_t max_misses = history.steps.size() * 15 / 100;
  for (std::uint32_t length = 2; length <= 32; ++length) {
    const auto range = range_above(history, lowest_bit, length, order);
    if (!range || (bits_of(*range) & (taken | ~history.varying)).any()) break;
    const std::size_t misses = steps_other_than_one(history, *range);
    if (misses > max_misses) break;
    max_misses = misses + (history.steps.size() >> (length + 1));
    counter = range;
  }
  return counter;
}

/// The lowest two bits of a number that rises by 5 count too.
bool is_part_of_ramp(const bit_history& history, const bit_range& counter) {
  const auto wider = range_above(history, counter.first, counter.length + 1, byte_order::little);
  return wider && is_counter(history, *wider) &&
         steps_other_than_one(history, *wider) * 2 > history.steps.size();
}

}  // namespace

std::vector<bit_range> find_short_counters(const bit_history& history, bit_set taken) {
  std::vector<bit_range> counters;
  if (history.steps.size() < 2 * min_steps) return counters;
  for (std::uint32_t bit = 0; bit < history.size_bits; ++bit) {
    const auto big = counter_from(history, taken, bit, byte_order::big);
    const auto little = counter_from(history, taken, bit, byte_order::little);
    if (!big || !little || bits_of(*big) != bits_of(*little) || big->length >= 8 ||
        history.messages.size() >> big->length < 2)
      continue;
    if (is_part_of_ramp(history, *little)) continue;
    counters.push_back(*little);
    taken |= bits_of(*little);
  }
  return counters;
}

bool is_counter(const bit_history& history, const bit_range& range) {
  if (range.length < 2 || history.steps.size() < min_steps) return false;
  std::map<std::int64_t, std::size_t> counts;
  for (const std::uint32_t index : history.steps)
    ++counts[sign_extended(
        read_bits(history.messages[index], range) - read_bits(history.messages[index - 1], range),
        range.length)];
  const auto usual =
      std::ranges::max_element(counts, {}, [](const auto& entry) { return entry.second; });
  return usual->first != 0 && usual->second * 100 >= history.steps.size() * 85;
}

bool is_twos_complement(const bit_history& history, const bit_range& range) {
  if (range.length < 5) return false;
  const std::vector<std::uint64_t> values = history.values(range);
  const auto as_signed = [&](std::size_t index) {
    return static_cast<double>(sign_extended(values[index], range.length));
  };
  // A single value with the top bit, such as all ones, rather says that there is no value.
  std::set<std::uint64_t> negatives;
  double evidence = 0;
  double crossings = 0;
  for (std::size_t i = 1; i < values.size(); ++i) {
    if (as_signed(i) < 0 && negatives.size() < 2) negatives.insert(values[i]);
    if ((as_signed(i) < 0) == (as_signed(i - 1) < 0)) continue;
    ++crossings;
    evidence +=
        std::log2(std::abs(static_cast<double>(values[i]) - static_cast<double>(values[i - 1])) /
                  std::abs(as_signed(i) - as_signed(i - 1)));
  }
  return negatives.size() == 2 && evidence > 2 * crossings;
}

std::optional<bit_range> find_checksum_bits(const bit_history& history, const bit_set& taken) {
  if (history.size_bits < 16) return std::nullopt;
  if (const auto sum = find_sum_byte(history, taken)) return sum;
  const std::uint32_t last = history.size_bits - 8;
  const auto candidates = std::to_array<std::pair<std::uint32_t, std::uint32_t>>(
      {{last, 8}, {0, 8}, {last, 4}, {last + 4, 4}});
  const auto has_counter = [&](const bit_range& range) {
    for (std::uint32_t first = range.first; first < range.first + range.length; first += 4)
      if (is_counter(history, {first, 4, range.order}) && !is_counter(history, range)) return true;
    return false;
  };
  for (const auto& [first, length] : candidates) {
    const bit_range range{first, length, byte_order::little};
    if ((bits_of(range) & taken).none() && !is_counter(history, range) && !has_counter(range) &&
        behaves_as_checksum(history, range))
      return range;
  }
  return std::nullopt;
}

std::optional<bit_range> find_multiplexer(const bit_history& history, const bit_set& taken) {
  constexpr std::size_t max_messages = 2048;
  const auto head =
      std::span(history.messages).first(std::min(history.messages.size(), max_messages));
  const bit_history sample({head.begin(), head.end()});
  std::optional<bit_range> best;
  double best_gain = 0;
  for (const bit_range& range : busy_ranges(sample, taken)) {
    const bool counts = is_counter(sample, range);
    const bool may_be_checksum = range.first + 8 >= sample.size_bits;
    if (may_be_checksum && !counts) continue;
    // The data of the pages may tell them apart too. Then one that counts, or else the first, is taken.
    const double gain = gain_of_pages(sample, range) * (counts ? 1.1 : 1);
    if (gain <= best_gain * 1.02) continue;
    best = range;
    best_gain = gain;
  }
  return best;
}

}  // namespace troupe::signals
