#include "actors/apps/discovery/pipeline/encodings/layout_search.hpp"

#include <troupe/support/text.hpp>

#include <algorithm>
#include <array>
#include <cmath>
#include <map>
#include <set>

#include "actors/apps/discovery/pipeline/encodings/evidence.hpp"

namespace troupe::encodings {
namespace {

// docs/decisions/0044-one-search-for-frames.md says how the thresholds were chosen.
constexpr double min_bits = 14;
constexpr double more_bits_for_few_messages = 18;
constexpr double more_bits_for_a_part = 40;
constexpr double min_screening_bits = 6;
constexpr std::size_t screening_messages = 6;
constexpr std::size_t max_finalists = 6;
// Long runs of equal bytes decode in most layouts, so the work must have a limit.
constexpr std::size_t max_sample_bytes = 256'000;
constexpr std::size_t max_screened_bytes = 1'000'000;

std::vector<byte_span> evenly(std::span<const byte_span> messages, std::size_t count) {
  count = std::min(count, messages.size());
  std::vector<byte_span> chosen(count);
  for (std::size_t i = 0; i < count; ++i) chosen[i] = messages[i * messages.size() / count];
  return chosen;
}

std::size_t total_size(std::span<const byte_span> messages) {
  std::size_t bytes = 0;
  for (const byte_span message : messages) bytes += message.size();
  return bytes;
}

bool explains_nearly_all(const evidence& found) {
  return found.decoded > 0 && found.failed * 9 <= found.decoded;
}

/// Each freedom of a layout is more trials, which its evidence must pay for.
double freedom_bits(const layout& where) {
  const double header = where.begin == 0 ? 0 : 2 + std::log2(where.begin);
  const double trailer = where.trailer == 0 ? 0 : 2 + std::log2(where.trailer);
  return header + trailer + (where.kind == encoding::tag_list ? 6 : 0);
}

double decoded_bits(const evidence& found) {
  return found.bits * static_cast<double>(found.decoded) /
         static_cast<double>(found.decoded + found.failed);
}

bool is_proven(const layout& where, const evidence& found) {
  const bool is_part = !explains_nearly_all(found);
  if (found.decoded == 0 ||
      (is_part && (where.kind == encoding::tag_list || found.failed > found.decoded)))
    return false;
  return decoded_bits(found) > freedom_bits(where) + min_bits +
                                   (found.decoded < 3 ? more_bits_for_few_messages : 0) +
                                   (is_part ? more_bits_for_a_part : 0);
}

/// Orders the layouts of the same messages. Once one is proven, a header is no surprise.
double rank_of(const layout& where, const evidence& found) {
  return decoded_bits(found) - freedom_bits(where) / 2;
}

/// Finds a varint that counts the rest of the message, and has several sizes.
std::optional<std::uint32_t> find_varint_length(std::span<const byte_span> sample) {
  constexpr std::uint32_t max_offset = 8;
  for (std::uint32_t offset = 0; offset < max_offset; ++offset) {
    std::set<std::uint64_t> biases;
    std::set<std::uint32_t> sizes;
    const auto counts_the_rest = [&](byte_span message) {
      const auto length =
          read_varint(message.subspan(std::min<std::size_t>(offset, message.size())));
      if (!length) return false;
      biases.insert(message.size() - length->size - length->number);
      sizes.insert(length->size);
      return biases.size() == 1;
    };
    if (std::ranges::all_of(sample, counts_the_rest) && sizes.size() > 1) return offset;
  }
  return std::nullopt;
}

/// Whether a value begins at or before `offset`, and ends behind it but before `end`.
bool has_value_across(const value& parent, std::size_t offset, std::size_t end) {
  return std::ranges::any_of(parent.children, [&](const value& child) {
    const std::size_t child_end = std::size_t{child.offset} + child.size;
    return (child.offset <= offset && offset < child_end && child_end < end) ||
           has_value_across(child, offset, end);
  });
}

/// Whether `inner` begins within a field of `outer`, and runs over the end of that field.
bool flattens(const layout& inner, const layout& outer, std::span<const byte_span> sample) {
  const message_decoder decoder(outer, sample);
  return std::ranges::any_of(sample, [&](byte_span message) {
    const auto whole = outer.content_of(message);
    const auto part = inner.content_of(message);
    const auto root = decoder.decode(message);
    return whole && part && root &&
           has_value_across(*root, whole->size() - part->size(), whole->size());
  });
}

/// Protocol Buffers also decode from the start of a nested message, with the fields behind it as if they were its own.
/// That gives more paths, and so more evidence. Returns the layout that has the lengths before it as a part.
layout with_outer_messages(const layout& inner, std::span<const byte_span> sample) {
  if (inner.kind != encoding::protobuf || inner.begin == 0) return inner;
  const std::size_t decoded = weigh(inner, sample).decoded;
  for (layout outer{.kind = inner.kind, .trailer = inner.trailer}; outer.begin < inner.begin;
       ++outer.begin) {
    if (inner.varint_offset < outer.begin) outer.varint_offset = inner.varint_offset;
    const evidence found = weigh(outer, sample);
    if (found.decoded >= decoded && is_proven(outer, found) && flattens(inner, outer, sample))
      return outer;
  }
  return inner;
}

/// Keeps the layouts that do best on a few messages.
class layout_screen {
 public:
  explicit layout_screen(std::span<const byte_span> sample)
      : messages_(evenly(sample, screening_messages)) {}

  void try_trailers(layout where) {
    if (screened_bytes_ >= max_screened_bytes) return;
    const std::size_t max_failures = messages_.size() / (where.kind == encoding::tag_list ? 6 : 2);
    std::array<std::size_t, limit::trailer_bytes + 1> fits{};
    for (std::size_t seen = 0; const byte_span message : messages_) {
      const trailer_set trailers = where.trailers_of(message);
      for (std::size_t trailer = 0; trailers.any() && trailer < fits.size(); ++trailer)
        if (trailers[trailer]) ++fits.at(trailer);
      if (++seen > std::ranges::max(fits) + max_failures) return;
    }
    for (where.trailer = 0; where.trailer < fits.size(); ++where.trailer)
      if (fits.at(where.trailer) + max_failures >= messages_.size()) consider(where);
  }

  /// The best comes first, and of equal ones the earlier.
  [[nodiscard]] const auto& finalists() const { return finalists_; }

 private:
  void consider(const layout& where) {
    screened_bytes_ += total_size(messages_);
    const evidence found = weigh(where, messages_);
    if (found.bits < min_screening_bits) return;
    finalists_.emplace(rank_of(where, found), where);
    if (finalists_.size() > max_finalists) finalists_.erase(std::prev(finalists_.end()));
  }

  std::vector<byte_span> messages_;
  std::size_t screened_bytes_ = 0;
  std::multimap<double, layout, std::greater<>> finalists_;
};

}  // namespace

std::vector<byte_span> sample_of(std::span<const byte_span> messages) {
  constexpr std::size_t max_messages = 48;
  std::vector<byte_span> distinct = evenly(messages, 16 * max_messages);
  std::set<std::string_view> seen;
  std::erase_if(distinct, [&](byte_span message) { return !seen.insert(as_text(message)).second; });
  const std::size_t affordable = max_sample_bytes * distinct.size() / (total_size(distinct) + 1);
  return evenly(distinct, std::clamp<std::size_t>(affordable, 3, max_messages));
}

std::optional<layout> find_layout(std::span<const byte_span> sample) {
  if (sample.empty()) return std::nullopt;
  const auto varint_offset = find_varint_length(sample);
  const std::size_t max_size = std::ranges::max(sample, {}, &byte_span::size).size();
  layout_screen screen(sample);
  for (std::uint32_t begin = 0; begin <= limit::header_bytes && begin + 2 <= max_size; ++begin) {
    layout where{.begin = begin};
    if (varint_offset && *varint_offset < begin) where.varint_offset = varint_offset;
    for (const auto kind :
         {encoding::json, encoding::protobuf, encoding::cbor, encoding::messagepack}) {
      where.kind = kind;
      screen.try_trailers(where);
    }
    where.kind = encoding::tag_list;
    for (const tag_shape& shape : tag_shapes()) {
      where.shape = shape;
      screen.try_trailers(where);
    }
  }
  std::optional<layout> best;
  double best_rank = 0;
  for (const auto& [screening_rank, where] : screen.finalists()) {
    const evidence found = weigh(where, sample);
    if (!is_proven(where, found) || rank_of(where, found) <= best_rank) continue;
    best = where;
    best_rank = rank_of(where, found);
  }
  if (!best) return std::nullopt;
  return with_outer_messages(*best, sample);
}

std::optional<layout> find_binary_rest(std::span<const byte_span> sample, std::uint32_t max_begin) {
  std::optional<layout> best;
  double best_rank = 0;
  std::size_t weighed_bytes = 0;
  for (std::uint32_t begin = 0; begin <= max_begin && weighed_bytes < max_screened_bytes; ++begin) {
    for (const auto kind : {encoding::protobuf, encoding::cbor, encoding::messagepack}) {
      const layout where{.kind = kind, .begin = begin};
      const auto fills = [&](byte_span message) { return where.trailers_of(message).test(0); };
      if (!std::ranges::all_of(sample, fills)) continue;
      weighed_bytes += total_size(sample);
      const evidence found = weigh(where, sample);
      if (found.failed > 0 || found.bits < min_bits || rank_of(where, found) <= best_rank) continue;
      best = where;
      best_rank = rank_of(where, found);
    }
  }
  if (!best) return std::nullopt;
  return with_outer_messages(*best, sample);
}

std::optional<layout> choose_layout(std::span<const layout> proven,
                                    std::span<const byte_span> sample) {
  constexpr double preference_bits = 10;
  std::optional<layout> best;
  double best_bits = 0;
  for (const layout& where : proven) {
    const evidence found = weigh(where, sample);
    const double bits = found.bits + (&where == proven.data() ? preference_bits : 0);
    // Any length field passes for a list of one item.
    const bool is_plausible = where.kind == encoding::tag_list ? found.bits > 0 : found.bits >= 0;
    if (!explains_nearly_all(found) || !is_plausible || bits <= best_bits) continue;
    best = where;
    best_bits = bits;
  }
  return best;
}

}  // namespace troupe::encodings
