#include "actors/discovery/pipeline/grammar/byte_marks.hpp"

#include <troupe/support/text.hpp>

#include <algorithm>

#include "actors/discovery/pipeline/grammar/clocks.hpp"
#include "actors/discovery/pipeline/grammar/item_lists.hpp"
#include "actors/discovery/pipeline/grammar/name_chains.hpp"
#include "actors/discovery/pipeline/parser/numbers.hpp"

namespace troupe::grammar {

namespace {

constexpr std::uint32_t ngram_table_bits = 12;

std::uint32_t word_at(bytes_view bytes, std::size_t offset, byte_order order = byte_order::big) {
  return static_cast<std::uint32_t>(parser::read_number(bytes.subspan(offset, 4), order));
}

std::size_t slot_of(std::uint32_t ngram) { return ngram * 0x9e3779b1U >> (32 - ngram_table_bits); }

/// Whether an address of a private network, a mask, a multicast group or a usual IPv6 prefix begins so.
bool is_usual_address(std::uint32_t word) {
  const auto prefix = word >> 16U;
  return prefix == 0xc0a8 || prefix >> 4U == 0xac1 || (prefix >> 8U == 10 && word % 256 != 0) ||
         prefix == 0xe000 || prefix == 0xfe80 || prefix == 0x2001 || prefix == 0xff02 ||
         word == 0xffffff00;
}

/// Adds the marks of one scope, times `weight`.
struct scope_marker {
  std::span<byte_marks> marks;
  bytes_view bytes;
  float weight;

  /// Returns the length of the run of matching bytes from each offset on.
  template <class Matches>
  std::vector<std::uint32_t> mark_runs(std::array<float, 2> byte_marks::*run,
                                       Matches matches) const {
    std::vector<std::uint32_t> ahead(std::min(bytes.size(), marks.size() + 256) + 1);
    for (auto offset = ahead.size() - 1; offset-- > 0;)
      ahead[offset] = matches(bytes[offset]) ? ahead[offset + 1] + 1 : 0;
    for (std::uint32_t offset = 0, behind = 0; offset < marks.size(); ++offset) {
      (marks[offset].*run)[0] += weight * (1 - nearness(ahead[offset], 8));
      (marks[offset].*run)[1] += weight * (1 - nearness(behind, 8));
      behind = ahead[offset] > 0 ? behind + 1 : 0;
    }
    return ahead;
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
      out.ip_address += weight * indicator(is_usual_address(word_at(bytes, offset)));
      for (const auto order : {0U, 1U}) {
        const auto word = word_at(bytes, offset, static_cast<byte_order>(order));
        const auto exponent = word >> 23U & 0xffU;
        out.epoch[order] += weight * indicator(is_recent(word));
        out.real[order] +=
            weight * indicator(exponent >= 120 && exponent <= 144);  // 0.01 to 260,000
      }
    }
  }

  void mark_chains() const {
    for (std::size_t offset = 0; offset < marks.size(); ++offset) {
      const auto found = read_chain(bytes.subspan(offset));
      if (found.labels < 2) continue;
      for (const auto last = std::min(offset + found.size, marks.size()) - 1; offset < last;)
        marks[++offset].in_name_chain += weight;
    }
  }

  void mark_items() const {
    const auto shape = guess_item_list(bytes);
    if (!shape) return;
    const auto strength = weight * (1 - nearness(shape->score, 12));
    const auto mark = [&](std::size_t offset, std::size_t part) {
      if (offset < marks.size()) marks[offset].item[part] += strength;
    };
    for (const auto& item : read_items(*shape, bytes).value_or(std::vector<item_extent>{})) {
      mark(item.begin, 0);
      mark(item.begin + shape->type_width, 1);
      for (auto offset = item.value_begin; offset < item.value_end; ++offset)
        mark(offset, offset == item.value_begin ? 2 : 3);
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
        out.recurs[i] += weight * indicator(recurs[i]);
    }
  }
};

}  // namespace

ngram_contexts::ngram_contexts(std::span<const scope> messages) : table_(1U << ngram_table_bits) {
  for (const auto& message : subsample(messages, 48)) {
    const auto bytes = message.bytes;
    for (std::size_t offset = 1; offset + 4 <= std::min<std::size_t>(bytes.size(), 200); ++offset) {
      const auto ngram = word_at(bytes, offset);
      const std::array context{static_cast<std::uint8_t>(offset), bytes[offset - 1],
                               bytes[(offset + 4) % bytes.size()]};
      auto& known = table_[slot_of(ngram)];
      if (known.ngram == 0) known = {ngram, context, {}};
      if (known.ngram != ngram) continue;
      for (std::size_t i = 0; i < context.size(); ++i)
        known.varies[i] |= context[i] != known.first_context[i];
    }
  }
}

std::array<bool, 3> ngram_contexts::recurs(bytes_view message, std::size_t offset) const {
  if (offset + 4 > message.size()) return {};
  const auto ngram = word_at(message, offset);
  const auto& known = table_[slot_of(ngram)];
  return known.ngram == ngram && known.varies[0] ? known.varies : std::array<bool, 3>{};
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
    marker.mark_runs(&byte_marks::zero_run, [](auto byte) { return byte == 0; });
    const auto text_ahead =
        marker.mark_runs(&byte_marks::text_run, [](auto byte) { return is_printable(byte); });
    for (std::size_t offset = 0; offset < size; ++offset)
      for (const auto width_index : {0U, 1U, 2U})
        marker.mark_length(offset, width_index, text_ahead);
    marker.mark_words();
    marker.mark_chains();
    marker.mark_context(scope, samples, ngrams);
  }
  const auto few = subsample(subset, 2);
  for (const auto& scope : few)
    scope_marker{marks, scope.bytes, fraction(1, few.size())}.mark_items();
  return marks;
}

}  // namespace troupe::grammar
