#include "actors/apps/discovery/pipeline/questions/bit_series.hpp"

#include <algorithm>

#include "actors/apps/discovery/pipeline/signals/bit_history.hpp"
#include "actors/apps/discovery/pipeline/signals/signal_search.hpp"

namespace troupe::questions {
namespace {

using signals::bit_range;
using signals::bit_signal;

/// Adds the messages of a page, or all messages, with the signals that only they have.
void add_series(const bit_series& all, const signals::signal_layout& layout,
                std::optional<std::uint32_t> page, std::vector<bit_series>& list) {
  bit_series part{.type = all.type, .can_be_hinted = all.can_be_hinted, .page = page};
  if (page) part.multiplexer = *layout.multiplexer();
  const bit_signal probe{.page = page};
  for (std::size_t i = 0; i < all.messages.size(); ++i) {
    if (!layout.carries(all.payloads[i], probe)) continue;
    part.messages.push_back(all.messages[i]);
    part.payloads.push_back(all.payloads[i]);
  }
  if (part.messages.empty()) return;
  for (const bit_signal& source : layout.signals)
    if (source.page == page && source.kind != signals::signal_kind::multiplexer)
      part.inferred.push_back(source);
  part.varying = signals::bit_history(part.payloads).varying;
  list.push_back(std::move(part));
}

void add_with_pages(const bit_series& all, const signals::signal_layout& layout,
                    std::vector<bit_series>& list) {
  if (layout.size_bytes == 0) return;
  add_series(all, layout, std::nullopt, list);
  for (const std::uint32_t page : layout.pages) add_series(all, layout, page, list);
}

bit_series series_of_identifier(const traffic_group& group) {
  bit_series all;
  for (std::uint32_t i = 0; i < group.messages.size(); ++i)
    all.messages.push_back({i, 0, group.messages[i].size});
  std::ranges::stable_sort(all.messages, {}, [&](const auto& entry) {
    return group.messages[entry.message].since_start;
  });
  for (const auto& entry : all.messages)
    all.payloads.push_back(group.payload(group.messages[entry.message]));
  return all;
}

/// Returns the numbers whose highest bit has this number and whose lowest bit varies, the shortest first.
std::vector<bit_range> ranges_below(const bit_series& series, std::uint32_t top_bit,
                                    byte_order order) {
  const bool is_big = order == byte_order::big;
  const std::uint32_t top = signals::bit_number(top_bit, order);
  const std::uint32_t room = is_big ? 8 * series.messages.front().size - top : top + 1;
  std::vector<bit_range> ranges;
  for (std::uint32_t length = 2; length <= std::min(room, 32U); ++length) {
    const std::uint32_t lowest = is_big ? top + length - 1 : top + 1 - length;
    const bit_range range{std::min(top, lowest), length, order};
    // Within one byte both orders give the same number.
    if (series.varying[signals::bit_number(lowest, order)] && (is_big || lowest / 8 != top / 8))
      ranges.push_back(range);
  }
  return ranges;
}

}  // namespace

std::vector<bit_series> bit_series_of(const traffic_group& group, const parsed_traffic& traffic) {
  std::vector<bit_series> list;
  if (group.l4 == transport::can) {
    add_with_pages(series_of_identifier(group), signals::find_signals(group), list);
    return list;
  }
  const std::uint32_t common_size = signals::signal_message_size(group);
  const auto add_type = [&](const value_series& type, bool has_all_messages) {
    const auto [min, max] =
        std::ranges::minmax(type.occurrences, {}, &value_series::occurrence::size);
    if (!type.can_be_hinted || min.size != max.size || max.size == 0 ||
        max.size > signals::max_message_bytes)
      return;
    bit_series all{.type = type.field.type,
                   .can_be_hinted = has_all_messages && common_size == max.size,
                   .messages = type.occurrences};
    for (const auto& entry : all.messages) all.payloads.push_back(traffic.bytes_of(entry));
    add_with_pages(all, signals::find_signals(all.payloads), list);
  };
  for (const auto& type : traffic.types()) add_type(type.messages, traffic.types().size() == 1);
  if (const auto& all = traffic.across_types()) add_type(all->messages, true);
  return list;
}

std::vector<bit_signal> tops_of(const bit_series& series) {
  std::vector<bit_signal> tops;
  for (std::uint32_t bit = 0; bit < series.varying.size(); ++bit) {
    if (!series.varying[bit]) continue;
    for (const byte_order order : {byte_order::big, byte_order::little}) {
      const std::vector<bit_range> ranges = ranges_below(series, bit, order);
      if (ranges.empty()) continue;
      const bit_range range = std::ranges::min(ranges, {}, [](const bit_range& entry) {
        return std::abs(static_cast<int>(entry.length) - 8);
      });
      for (const bool is_signed : {false, true})
        tops.push_back({.bits = range, .is_signed = is_signed, .page = series.page});
    }
  }
  return tops;
}

std::vector<bit_signal> other_lengths(const bit_series& series, const bit_signal& top) {
  const bit_range& bits = top.bits;
  const std::uint32_t top_bit =
      bits.order == byte_order::big ? bits.first ^ 7U : bits.first + bits.length - 1;
  std::vector<bit_signal> others;
  for (const bit_range& range : ranges_below(series, top_bit, bits.order))
    if (range != bits) others.emplace_back(top).bits = range;
  return others;
}

}  // namespace troupe::questions
