#include "actors/apps/discovery/pipeline/grammar/byte_marks.hpp"

#include <troupe/support/text.hpp>

#include <algorithm>

#include "actors/apps/discovery/pipeline/grammar/clocks.hpp"
#include "actors/apps/discovery/pipeline/parser/numbers.hpp"

namespace troupe::grammar {

namespace {

constexpr std::uint32_t ngram_table_bits = 12;

std::uint32_t word_at(bytes_view bytes, std::size_t offset, byte_order order) {
  return static_cast<std::uint32_t>(parser::read_number(bytes.subspan(offset, 4), order));
}

std::uint32_t ngram_at(bytes_view bytes, std::size_t offset, std::size_t width) {
  return static_cast<std::uint32_t>(
      parser::read_number(bytes.subspan(offset, width), byte_order::big));
}

std::size_t slot_of(std::uint32_t ngram, std::size_t width_index) {
  return width_index << ngram_table_bits | ngram * 0x9e3779b1U >> (32 - ngram_table_bits);
}

/// Whether an address of a private network, a mask, a multicast group or a usual IPv6 prefix begins so.
bool is_usual_address(std::uint32_t word) {
  const auto prefix = word >> 16U;
  return prefix == 0xc0a8 || prefix >> 4U == 0xac1 || (prefix >> 8U == 10 && word % 256 != 0) ||
         prefix == 0xe000 || prefix == 0xfe80 || prefix == 0x2001 || prefix == 0xff02 ||
         word == 0xffffff00;
}

void add_weighted(recurrence& sum, const recurrence& added, float weight) {
  sum.at_several_offsets += weight * added.at_several_offsets;
  sum.at_even_and_odd_offsets += weight * added.at_even_and_odd_offsets;
  sum.after_different_bytes += weight * added.after_different_bytes;
  sum.before_different_bytes += weight * added.before_different_bytes;
}

/// Adds the marks of one scope, times `weight`.
struct scope_marker {
  std::span<byte_marks> marks;
  bytes_view bytes;
  float weight;

  /// Returns the length of the run of matching bytes from each offset on.
  template <class Matches>
  [[nodiscard]] std::vector<std::uint32_t> runs_ahead(Matches matches) const {
    std::vector<std::uint32_t> ahead(std::min(bytes.size(), marks.size() + 256) + 1);
    for (auto offset = ahead.size() - 1; offset-- > 0;)
      ahead[offset] = matches(bytes[offset]) ? ahead[offset + 1] + 1 : 0;
    return ahead;
  }

  void mark_runs(std::array<float, 2> byte_marks::*run,
                 std::span<const std::uint32_t> ahead) const {
    for (std::uint32_t offset = 0, behind = 0; offset < marks.size(); ++offset) {
      (marks[offset].*run)[0] += weight * (1 - nearness(ahead[offset], 8));
      (marks[offset].*run)[1] += weight * (1 - nearness(behind, 8));
      behind = ahead[offset] > 0 ? behind + 1 : 0;
    }
  }

  void mark_length(std::size_t offset, std::size_t width_index,
                   std::span<const std::uint32_t> text_ahead) const {
    const auto end = offset + (1U << width_index);
    if (end >= bytes.size()) return;
    const auto digits = bytes.subspan(offset, end - offset);
    const auto value = std::min(parser::read_number(digits, byte_order::big),
                                parser::read_number(digits, byte_order::little));
    if (value == bytes.size() - end || value == bytes.size() - offset || value == bytes.size())
      marks[offset].gives_rest[width_index] += weight;
    // The length may include a zero behind the text, and the next byte may be printable by chance.
    if (value < 3 || text_ahead[end] < 3 || value + 1 < text_ahead[end] ||
        value > text_ahead[end] + 1)
      return;
    marks[offset].gives_text[width_index] += weight;
    if (end < marks.size()) marks[end].counted_text_begins += weight / 3;
    if (end + value < marks.size()) marks[end + value].counted_text_ended += weight / 3;
  }

  void mark_words() const {
    for (std::size_t offset = 0; offset < marks.size() && offset + 4 <= bytes.size(); ++offset) {
      auto& out = marks[offset];
      out.date += weight * indicator(begins_with_date(bytes.subspan(offset)));
      out.ip_address +=
          weight * indicator(is_usual_address(word_at(bytes, offset, byte_order::big)));
      for (const auto order : {0U, 1U}) {
        const auto word = word_at(bytes, offset, static_cast<byte_order>(order));
        const auto exponent = word >> 23U & 0xffU;
        out.epoch[order] += weight * indicator(is_recent(word));
        out.real[order] +=
            weight * indicator(exponent >= 120 && exponent <= 144);  // 0.01 to 260,000
      }
    }
  }

  void mark_context(const scope& own, const sample_list& samples,
                    const ngram_contexts& ngrams) const {
    const auto message = samples[own.sample_index].bytes;
    for (std::size_t offset = own.begin; auto& out : marks) {
      if (offset < 48)
        out.increments[0] +=
            weight * indicator(increments(samples, own.sample_index, offset, false));
      if (offset + 12 > message.size())
        out.increments[1] +=
            weight * indicator(increments(samples, own.sample_index, offset, true));
      const auto recurs = ngrams.recurs(message, offset++);
      for (std::size_t i = 0; i < recurs.size(); ++i)
        add_weighted(out.recurs[i], recurs[i], weight);
    }
  }
};

}  // namespace

ngram_contexts::ngram_contexts(std::span<const scope> messages)
    : table_(ngram_widths.size() << ngram_table_bits) {
  for (const auto& message : subsample(messages, 48)) {
    static_assert(ngram_widths.size() == 3);
    add<0>(message.bytes);
    add<1>(message.bytes);
    add<2>(message.bytes);
  }
}

template <std::size_t WidthIndex>
void ngram_contexts::add(bytes_view message) {
  constexpr auto width = ngram_widths[WidthIndex];
  const auto end = std::min<std::size_t>(message.size(), 200);  // An offset must fit into a byte.
  for (std::uint32_t offset = 1; offset + width <= end; ++offset) {
    const auto ngram = ngram_at(message, offset, width);
    const std::uint32_t before = message[offset - 1];
    // The first byte stands in for the end of the message, since it is mostly the same in all.
    const std::uint32_t behind =
        offset + width < message.size() ? message[offset + width] : message[0];
    const auto context = offset | before << 8U | behind << 16U;
    auto& known = table_[slot_of(ngram, WidthIndex)];
    if (known.first_context == 0) known = {ngram, context, 0};
    if (known.ngram == ngram) known.varying_bits |= context ^ known.first_context;
  }
}

template <std::size_t WidthIndex>
recurrence ngram_contexts::recurrence_of(bytes_view message, std::size_t offset) const {
  constexpr auto width = ngram_widths[WidthIndex];
  if (offset + width > message.size()) return {};
  const auto ngram = ngram_at(message, offset, width);
  const auto& known = table_[slot_of(ngram, WidthIndex)];
  constexpr std::uint32_t offset_bits = 0xff;
  constexpr std::uint32_t parity_bit = 1;
  constexpr std::uint32_t before_bits = 0xff00;
  constexpr std::uint32_t behind_bits = 0xff0000;
  if (known.ngram != ngram || (known.varying_bits & offset_bits) == 0) return {};
  const auto varies = [&](std::uint32_t bits) {
    return indicator((known.varying_bits & bits) != 0);
  };
  return {.at_several_offsets = 1,
          .at_even_and_odd_offsets = varies(parity_bit),
          .after_different_bytes = varies(before_bits),
          .before_different_bytes = varies(behind_bits)};
}

recurrences ngram_contexts::recurs(bytes_view message, std::size_t offset) const {
  return {recurrence_of<0>(message, offset), recurrence_of<1>(message, offset),
          recurrence_of<2>(message, offset)};
}

bool increments(const sample_list& samples, std::uint32_t sample_index, std::size_t offset,
                bool from_end) {
  constexpr std::uint32_t recent_messages = 16;
  const auto own = samples[sample_index].bytes;
  bool has_predecessor = false;
  for (std::uint32_t back = 1; back <= std::min(sample_index, recent_messages); ++back) {
    const auto other = samples[sample_index - back].bytes;
    const auto position = from_end ? offset + other.size() - own.size() : offset;
    if (position >= other.size()) continue;
    const auto step = static_cast<std::uint8_t>(own[offset] - other[position]);
    if (step == 0 && back > 1) return false;
    has_predecessor |= step == 1;
  }
  return has_predecessor;
}

std::vector<byte_marks> mark_bytes(std::span<const scope> scopes, const sample_list& samples,
                                   const ngram_contexts& ngrams, std::uint32_t size) {
  std::vector<byte_marks> marks(size);
  // The first scope has no predecessor, so it cannot show a counter.
  const auto subset = subsample(scopes.subspan(scopes.size() > 2 ? 1 : 0), size > 64 ? 3 : 6);
  for (const auto& scope : subset) {
    const scope_marker marker{marks, scope.bytes, fraction(1, subset.size())};
    marker.mark_runs(&byte_marks::zero_run, marker.runs_ahead([](auto byte) { return byte == 0; }));
    const auto text_ahead = marker.runs_ahead([](auto byte) { return is_printable(byte); });
    marker.mark_runs(&byte_marks::text_run, text_ahead);
    for (std::size_t offset = 0; offset < size; ++offset)
      for (const auto width_index : {0U, 1U, 2U})
        marker.mark_length(offset, width_index, text_ahead);
    marker.mark_words();
    marker.mark_context(scope, samples, ngrams);
  }
  return marks;
}

}  // namespace troupe::grammar
