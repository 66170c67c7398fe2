#include "actors/apps/discovery/pipeline/grammar/item_lists.hpp"

#include <algorithm>
#include <cmath>
#include <set>
#include <string>

#include "actors/apps/discovery/pipeline/parser/numbers.hpp"

namespace troupe::grammar {

namespace {

// `last_begin`, the score and the limits in `score_list` come from the prototype study on the 29
// labelled protocols (docs/design/format-inference.md). `min_score` and `min_evidence`
// were 9 and 6 there. Their lower values and the other limits are chosen by hand; no measurement is
// recorded.
constexpr std::uint32_t last_begin = 300;
constexpr std::uint32_t max_scope_bytes = 2048;
constexpr std::size_t max_scopes = 24;
constexpr std::uint8_t pad_mark = 0;
constexpr std::uint8_t end_mark = 255;
constexpr double min_score = 8.0;
constexpr double min_evidence = 4.0;  // nats; a chance of less than 2 in 100

/// Adds the shape with both meanings of its length, and with and without padding.
void add_variants(std::vector<item_list>& shapes, item_list shape, bool quick) {
  for (const bool length_includes_header : {false, true}) {
    shape.length_includes_header = length_includes_header;
    for (const auto align : {1U, 4U}) {
      shape.align = align;
      if (!quick || align == 1) shapes.push_back(shape);
    }
  }
}

std::vector<item_list> all_shapes(bool quick) {
  std::vector<item_list> out;
  out.reserve(64);
  for (const auto type_width : {0U, 1U, 2U}) {
    for (const auto length_width : {1U, 2U, 4U}) {
      item_list shape{.type_width = type_width, .length_width = length_width};
      add_variants(out, shape, quick);
      shape.order = byte_order::little;
      if (length_width > 1 && !quick) add_variants(out, shape, quick);
    }
  }
  item_list marked;
  marked.has_marks = true;
  out.push_back(marked);
  return out;
}

constexpr std::uint64_t no_item = ~std::uint64_t{0};

/// Where the value and the padding of an item end. Both are `no_item` if no item fits.
struct item_bounds {
  std::uint64_t value_end = no_item;
  std::uint64_t end = no_item;
};

// This runs for every offset of every scope and shape. So it neither allocates nor divides.
inline item_bounds bounds_of(const item_list& shape, bytes_view bytes, std::uint32_t offset) {
  const std::uint64_t size = bytes.size();
  const std::uint64_t value_begin = std::uint64_t{offset} + shape.header_size();
  if (value_begin > size) return {};
  auto length = parser::read_number(bytes.subspan(offset + shape.type_width, shape.length_width),
                                    shape.order);
  if (shape.length_includes_header) {
    if (length < shape.header_size()) return {};
    length -= shape.header_size();
  }
  if (length > size - value_begin) return {};
  const auto value_end = value_begin + length;
  const std::uint64_t align_mask = shape.align - 1;  // `align` is a power of two
  const auto end = offset + ((value_end - offset + align_mask) & ~align_mask);
  if (end > size) return {};
  return {value_end, end};
}

/// `mark_reaching` for shapes without `has_marks`. These are all but one and take most of the time,
/// so width and order are template parameters.
template <std::uint32_t Width, byte_order Order>
void mark_plain(const item_list& shape, bytes_view bytes, std::vector<std::uint8_t>& reaches_end) {
  const std::uint64_t size = bytes.size();
  const std::uint64_t header = shape.header_size();
  const auto* digits = bytes.data() + shape.type_width;
  auto* marks = reaches_end.data();
  const std::uint64_t min_length = shape.length_includes_header ? header : 0;
  const std::uint64_t uncounted_header = shape.length_includes_header ? 0 : header;
  const std::uint64_t align_mask = shape.align - 1;  // `align` is a power of two
  for (auto offset = size < header ? 0 : size - header + 1; offset-- > 0;) {
    std::uint64_t length = 0;
    for (std::uint32_t i = 0; i < Width; ++i) {
      length = length << 8U | digits[offset + (Order == byte_order::big ? i : Width - 1 - i)];
    }
    const auto end = offset + ((uncounted_header + length + align_mask) & ~align_mask);
    // An offset is not marked yet, so an item that does not fit can take its own mark.
    marks[offset] = marks[length >= min_length && end <= size ? end : offset];
  }
}

/// `mark_reaching` for shapes with `has_marks`.
void mark_with_end_marks(const item_list& shape, bytes_view bytes,
                         std::vector<std::uint8_t>& reaches_end) {
  for (auto offset = static_cast<std::uint32_t>(bytes.size()); offset-- > 0;) {
    if (bytes[offset] == end_mark) {
      reaches_end[offset] = 1;
    } else if (bytes[offset] == pad_mark) {
      reaches_end[offset] = reaches_end[offset + 1];
    } else if (const auto end = bounds_of(shape, bytes, offset).end; end != no_item) {
      reaches_end[offset] = reaches_end[end];
    }
  }
}

/// Marks every offset from which items fill the bytes to their end. The shape is one of `all_shapes`.
void mark_reaching(const item_list& shape, bytes_view bytes,
                   std::vector<std::uint8_t>& reaches_end) {
  using enum byte_order;
  reaches_end.assign(bytes.size() + 1, 0);
  reaches_end.back() = 1;
  if (shape.has_marks) return mark_with_end_marks(shape, bytes, reaches_end);
  if (shape.length_width == 1) return mark_plain<1, big>(shape, bytes, reaches_end);
  const bool is_big = shape.order == big;
  if (shape.length_width == 2)
    return (is_big ? mark_plain<2, big> : mark_plain<2, little>)(shape, bytes, reaches_end);
  (is_big ? mark_plain<4, big> : mark_plain<4, little>)(shape, bytes, reaches_end);
}

/// Calls `visit` for the items from `shape.begin` on, and returns whether they end with `bytes` or an end
/// mark.
bool for_each_item(const item_list& shape, bytes_view bytes, auto visit) {
  for (std::uint32_t offset = shape.begin; offset < bytes.size();) {
    if (shape.has_marks && bytes[offset] == end_mark) break;
    if (shape.has_marks && bytes[offset] == pad_mark) {
      ++offset;
      continue;
    }
    const auto item = read_item(shape, bytes, offset);
    if (!item) return false;
    visit(*item);
    offset = item->end;
  }
  return true;
}

/// The items of those scopes that a list fills to their end.
struct list_tally {
  std::size_t reached = 0;  // scopes
  std::size_t items = 0;
  std::size_t filled = 0;  // items with a value
};

list_tally count_items(const item_list& shape, std::span<const scope> scopes) {
  list_tally tally;
  for (const auto& scope : scopes) {
    auto with_scope = tally;
    ++with_scope.reached;
    const auto count = [&](const item_extent& item) {
      ++with_scope.items;
      if (item.value_end > item.value_begin) ++with_scope.filled;
    };
    if (scope.size() >= shape.begin && for_each_item(shape, scope.bytes, count)) tally = with_scope;
  }
  return tally;
}

/// The different values in those scopes that a list fills to their end.
struct list_variety {
  std::set<std::uint64_t> types;
  std::set<std::vector<std::uint32_t>> layouts;  // the offsets at which the items of a scope begin
};

list_variety variety_of(const item_list& shape, std::span<const scope> scopes) {
  list_variety variety;
  std::vector<std::uint32_t> begins;
  for (const auto& scope : scopes) {
    begins.clear();
    const auto add = [&](const item_extent& item) { begins.push_back(item.begin); };
    if (!for_each_item(shape, scope.bytes, add)) continue;
    variety.layouts.insert(begins);
    for (const auto begin : begins)
      variety.types.insert(
          parser::read_number(scope.bytes.subspan(begin, shape.type_width), shape.order));
  }
  return variety;
}

/// Returns the fraction of all offsets of all scopes from which items reach the end.
double reaching_ratio(const item_list& shape, std::span<const scope> scopes) {
  std::vector<std::uint8_t> reaches_end;
  std::size_t offsets = 0;
  std::size_t reaching = 0;
  for (const auto& scope : scopes) {
    mark_reaching(shape, scope.bytes, reaches_end);
    offsets += scope.size();
    reaching += static_cast<std::size_t>(std::count(reaches_end.begin(), reaches_end.end() - 1, 1));
  }
  return offsets == 0 ? 1 : static_cast<double>(reaching) / static_cast<double>(offsets);
}

/// Scores a list by the number of its items, its improbability, its coverage, the repetition of
/// types and an early start.
std::optional<item_list> score_list(item_list shape, std::span<const scope> scopes) {
  const auto tally = count_items(shape, scopes);
  if (tally.items == 0) return std::nullopt;
  const auto items = static_cast<double>(tally.items);
  shape.coverage = static_cast<double>(tally.reached) / static_cast<double>(scopes.size());
  shape.mean_items = items / static_cast<double>(tally.reached);
  if (shape.coverage < 0.95 || shape.mean_items < 1.5 ||
      static_cast<double>(tally.filled) < 0.6 * items)
    return std::nullopt;
  const auto [types, layouts] = variety_of(shape, scopes);
  const double repetition =
      shape.type_width == 0 ? 0 : 1 - static_cast<double>(types.size()) / items;
  if (shape.type_width > 0 && repetition < 0.4) return std::nullopt;
  const double evidence = -std::log(std::max(reaching_ratio(shape, scopes), 1e-3)) *
                          static_cast<double>(layouts.size());
  if (evidence < min_evidence) return std::nullopt;
  shape.score = 2 * std::log(1 + shape.mean_items) + 0.15 * std::min(evidence, 40.0) +
                3 * shape.coverage + 2 * repetition - 0.02 * shape.begin;
  if (shape.score < min_score) return std::nullopt;
  return shape;
}

/// Finds out quickly whether any item of a shape would end where a scope ends.
class last_item_filter {
 public:
  explicit last_item_filter(bytes_view bytes) : bytes_(bytes) {
    // Count the bytes from the low byte of a last item's length to the end. The length is at most
    // `max_below` less and `max_above` more than that, and so is its low byte, modulo 256.
    constexpr std::size_t max_below = 4 + 3;  // the widest length and the longest padding
    constexpr std::size_t max_above = 2 + 3;  // the widest type and the upper bytes of a length
    low_byte_offsets_.reserve(16);
    for (std::uint32_t offset = 0; offset < bytes.size(); ++offset)
      if ((bytes[offset] + max_below - (bytes.size() - offset)) % 256 <= max_below + max_above)
        low_byte_offsets_.push_back(offset);
  }

  /// The shape is one of `all_shapes` and has no marks.
  [[nodiscard]] bool has_last_item(const item_list& shape) const {
    const auto low_byte_index =
        shape.order == byte_order::big ? shape.header_size() - 1 : shape.type_width;
    return std::ranges::any_of(low_byte_offsets_, [&](std::uint32_t offset) {
      return offset >= low_byte_index &&
             bounds_of(shape, bytes_, offset - low_byte_index).end == bytes_.size();
    });
  }

 private:
  bytes_view bytes_;
  std::vector<std::uint32_t> low_byte_offsets_;
};

class list_search {
 public:
  explicit list_search(std::span<const scope> scopes)
      : scopes_(scopes), min_size_(min_size(scopes)), max_size_(max_size(scopes)) {
    filters_.reserve(scopes.size());
  }

  std::optional<item_list> find_best(bool quick) {
    std::optional<item_list> found;
    for (auto shape : all_shapes(quick)) {
      const auto begin = find_first_begin(shape);
      if (!begin) continue;
      shape.begin = *begin;
      const auto scored = score_list(shape, scopes_);
      if (scored && (!found || scored->score > found->score)) found = scored;
    }
    return found;
  }

 private:
  /// Returns the first offset from which items fill at least 19 of 20 scopes to their end. For
  /// nearly all shapes the first scopes already rule out every offset.
  std::optional<std::uint32_t> find_first_begin(const item_list& shape) {
    const auto max_missed = static_cast<std::uint8_t>(scopes_.size() / 20);
    // Some scope must have room for two items, since `score_list` asks for 1.5 on average. Without
    // this check the empty rest of the scopes would always be a list.
    if (max_size_ < 2 * shape.header_size()) return std::nullopt;
    const auto last = std::min({min_size_, last_begin, max_size_ - 2 * shape.header_size()});
    // A scope without a last item fits only as an empty list, so only `min_size_` can be the begin.
    if (!shape.has_marks && lacks_last_items(shape, max_missed))
      return last == min_size_ && fills_from(shape, last, max_missed) ? std::optional(last)
                                                                      : std::nullopt;
    missed_.assign(last + 1, 0);
    std::uint32_t first = 0;  // The offsets before it are ruled out, and need no marks any more.
    for (const auto& scope : scopes_) {
      mark_reaching(shape, scope.bytes.subspan(first), reaches_end_);
      for (const auto* reaches = reaches_end_.data();
           auto& missed : std::span(missed_).subspan(first))
        missed = static_cast<std::uint8_t>(missed + 1 - *reaches++);
      while (first <= last && missed_[first] > max_missed) ++first;
      if (first > last) return std::nullopt;
    }
    return first;
  }

  /// Returns whether more than `max_missed` scopes lack an item that ends with them.
  bool lacks_last_items(const item_list& shape, std::size_t max_missed) {
    for (std::size_t i = 0, missed = 0; i < scopes_.size(); ++i) {
      if (i == filters_.size()) filters_.emplace_back(scopes_[i].bytes);
      if (!filters_[i].has_last_item(shape) && ++missed > max_missed) return true;
    }
    return false;
  }

  /// Returns whether items from `begin` on fill all scopes but `max_missed`.
  [[nodiscard]] bool fills_from(item_list shape, std::uint32_t begin,
                                std::size_t max_missed) const {
    shape.begin = begin;
    std::size_t missed = 0;
    return std::ranges::all_of(scopes_, [&](const scope& scope) {
      return for_each_item(shape, scope.bytes, [](const item_extent&) {}) || ++missed <= max_missed;
    });
  }

  std::span<const scope> scopes_;
  std::uint32_t min_size_ = 0;
  std::uint32_t max_size_ = 0;
  std::vector<last_item_filter> filters_;  // of the first scopes, as far as they were needed
  std::vector<std::uint8_t> reaches_end_;
  std::vector<std::uint8_t> missed_;  // by begin: scopes whose end is not reached, at most 24
};

/// Returns scopes with different contents, without the very long ones.
scope_list distinct_scopes(std::span<const scope> scopes, std::size_t max_count) {
  auto out = without_duplicates(subsample(scopes, 8 * max_count));
  std::erase_if(out, [](const scope& scope) { return scope.size() > max_scope_bytes; });
  return subsample(out, max_count);
}

}  // namespace

std::optional<item_extent> read_item(const item_list& shape, bytes_view bytes,
                                     std::uint32_t offset) {
  const auto found = bounds_of(shape, bytes, offset);
  if (found.end == no_item) return std::nullopt;
  return item_extent{.begin = offset,
                     .value_begin = offset + shape.header_size(),
                     .value_end = static_cast<std::uint32_t>(found.value_end),
                     .end = static_cast<std::uint32_t>(found.end)};
}

std::optional<std::vector<item_extent>> read_items(const item_list& shape, bytes_view bytes) {
  std::vector<item_extent> out;
  if (!for_each_item(shape, bytes, [&](const item_extent& item) { out.push_back(item); }))
    return std::nullopt;
  return out;
}

bool fits_known_list(const item_list& shape, std::span<const scope> scopes) {
  const auto tally = count_items(shape, scopes);
  return tally.reached == scopes.size() && tally.items * 2 >= scopes.size() * 3;
}

bool same_shape(const item_list& left, const item_list& right) {
  return left.type_width == right.type_width && left.length_width == right.length_width &&
         left.order == right.order && left.length_includes_header == right.length_includes_header &&
         left.align == right.align && left.has_marks == right.has_marks;
}

bool fits_known_shape(const item_list& shape, std::span<const scope> scopes) {
  const auto tally = count_items(shape, scopes);
  const std::size_t min_items = shape.begin == 0 && shape.length_width > 1 ? 1 : 2;
  return tally.reached == scopes.size() && tally.items >= min_items * scopes.size() &&
         tally.filled * 10 >= tally.items * 6;
}

std::optional<item_list> find_item_list(std::span<const scope> scopes, bool quick) {
  auto subset = distinct_scopes(scopes, quick ? max_scopes / 2 : max_scopes);
  if (subset.size() < 4) return std::nullopt;
  // Most shapes fail in the first scopes, so the short scopes come first: they take less time.
  std::ranges::stable_sort(subset, {}, [](const scope& scope) { return scope.size(); });
  return list_search(subset).find_best(quick);
}

}  // namespace troupe::grammar
