#include "actors/apps/discovery/pipeline/signals/signal_search.hpp"

#include <troupe/support/text.hpp>

#include <algorithm>
#include <array>
#include <map>
#include <set>

#include "actors/apps/discovery/pipeline/signals/bit_partition.hpp"
#include "actors/apps/discovery/pipeline/signals/signal_roles.hpp"

namespace troupe::signals {
namespace {

constexpr std::size_t min_messages = 4;

/// Returns the bits of the signals that a page has, or those of all signals.
bit_set taken_bits(const signal_layout& layout, std::optional<std::uint32_t> page = {}) {
  bit_set taken;
  for (const bit_signal& known : layout.signals)
    if (!page || !known.page || known.page == page) taken |= bits_of(known.bits);
  return taken;
}

std::vector<bit_signal> numbers_in(const bit_history& history, bit_set taken) {
  std::vector<bit_signal> found;
  for (const bit_range& range : find_short_counters(history, taken)) {
    found.push_back({.bits = range, .kind = signal_kind::counter});
    taken |= bits_of(range);
  }
  for (const bit_range& range : partition_bits(history, taken)) {
    bit_signal& next = found.emplace_back(bit_signal{.bits = range});
    if (range.length == 1) {
      next.kind = signal_kind::flag;
    } else if (is_counter(history, range)) {
      next.kind = signal_kind::counter;
    } else {
      next.is_signed = is_twos_complement(history, range);
    }
  }
  return found;
}

void add_pages(const bit_history& history, bit_range selector, signal_layout& layout) {
  constexpr std::size_t max_pages = 256;
  std::map<std::uint64_t, std::vector<payload>> pages;
  for (const payload message : history.messages) {
    const std::uint64_t value = read_bits(message, selector);
    if (value <= UINT32_MAX && (pages.size() < max_pages || pages.contains(value)))
      pages[value].push_back(message);
  }
  for (auto& [value, messages] : pages) {
    const auto page = static_cast<std::uint32_t>(value);
    layout.pages.push_back(page);
    if (messages.size() < min_messages) continue;
    for (bit_signal& found :
         numbers_in(bit_history(std::move(messages)), taken_bits(layout, page))) {
      found.page = page;
      layout.signals.push_back(std::move(found));
    }
  }
}

void add_inferred(const bit_history& history, signal_layout& layout) {
  if (layout.multiplexer() == nullptr)
    if (const auto selector = find_multiplexer(history, taken_bits(layout)))
      layout.signals.push_back({.bits = *selector, .kind = signal_kind::multiplexer});
  const bool has_pages = layout.multiplexer() != nullptr;
  // On pages that never change, every byte would pass for a checksum.
  if (const auto sum = has_pages ? std::nullopt : find_checksum_bits(history, taken_bits(layout)))
    layout.signals.push_back({.bits = *sum, .kind = signal_kind::checksum});
  for (bit_signal& found : numbers_in(history, taken_bits(layout)))
    if (!has_pages || found.kind == signal_kind::counter)
      layout.signals.push_back(std::move(found));
}

/// Within one byte the order means nothing, so such signals get that of the longer ones.
void unify_order(signal_layout& layout) {
  const auto is_long = [](const bit_signal& entry) {
    return entry.bits.end_byte() - entry.bits.first_byte() > 1;
  };
  const auto model = std::ranges::find_if(layout.signals, is_long);
  const byte_order order = model == layout.signals.end() ? byte_order::big : model->bits.order;
  for (bit_signal& entry : layout.signals)
    if (!entry.is_stated && !is_long(entry) && entry.bits.order != order)
      entry.bits = {(entry.bits.first + entry.bits.length - 1) ^ 7U, entry.bits.length, order};
}

void name_inferred(signal_layout& layout) {
  std::set<std::string> names;
  for (const bit_signal& entry : layout.signals) names.insert(entry.name);
  for (bit_signal& entry : layout.signals) {
    if (entry.is_stated) continue;
    entry.name = concat({to_string(entry.kind), "_",
                         std::to_string(bit_number(entry.bits.first, entry.bits.order)),
                         entry.page ? "_" : "", entry.page ? page_text(entry) : ""});
    while (!names.insert(entry.name).second) entry.name += '_';
  }
}

}  // namespace

std::uint32_t signal_message_size(const traffic_group& group) {
  std::array<std::size_t, max_message_bytes + 1> counts{};
  for (const message& entry : group.messages)
    if (entry.size > 0 && entry.size <= max_message_bytes) ++counts.at(entry.size);
  const auto size = static_cast<std::uint32_t>(std::ranges::max_element(counts) - counts.begin());
  return group.l4 == transport::can || counts.at(size) == group.messages.size() ? size : 0;
}

signal_layout find_signals(std::vector<payload> messages, std::vector<bit_signal> stated) {
  if (messages.empty()) return {};
  signal_layout layout{static_cast<std::uint32_t>(messages.front().size()), std::move(stated)};
  const bit_history history(std::move(messages));
  if (history.messages.size() >= min_messages) add_inferred(history, layout);
  if (const bit_signal* selector = layout.multiplexer()) add_pages(history, selector->bits, layout);
  unify_order(layout);
  std::ranges::stable_sort(layout.signals, {}, [](const bit_signal& entry) {
    return std::pair(entry.page, entry.bits.first);
  });
  name_inferred(layout);
  return layout;
}

signal_layout find_signals(const traffic_group& group, std::vector<bit_signal> stated) {
  const std::uint32_t size = signal_message_size(group);
  if (size == 0) return {};
  std::vector<message> ordered = group.messages;
  std::ranges::stable_sort(ordered, {},
                           [](const message& entry) { return std::pair(entry.flow, entry.dir); });
  std::vector<payload> messages;
  for (const message& entry : ordered)
    if (entry.size == size) messages.push_back(group.payload(entry));
  return find_signals(std::move(messages), std::move(stated));
}

}  // namespace troupe::signals
