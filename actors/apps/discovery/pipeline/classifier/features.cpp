#include "actors/apps/discovery/pipeline/classifier/features.hpp"

#include <troupe/support/mix.hpp>
#include <troupe/support/text.hpp>

#include <algorithm>
#include <bit>
#include <optional>

namespace troupe::classifier {
namespace {

constexpr std::size_t paired_bytes = 10;
constexpr std::size_t length_offsets = 12;  // an integer is tried as the length at these offsets
constexpr std::size_t trigram_bytes = 48;
constexpr std::size_t max_word_bytes = 12;
constexpr std::size_t min_table_size = 2048;  // slots; must be a power of two

struct byte_range {
  std::size_t offset;
  std::size_t width;
};

// clang-format off
constexpr byte_range anchors[] = {{0, 1}, {0, 2}, {0, 3}, {0, 4}, {0, 5}, {0, 6}, {0, 8}, {1, 2}, {1, 4}, {2, 2},
                                  {2, 4}, {4, 2}, {4, 4}, {5, 3}, {6, 2}, {8, 2}, {8, 4}, {10, 2}, {12, 4}};
// clang-format on
constexpr byte_range shape_ranges[] = {{0, 4}, {0, 8},  {0, 12}, {2, 6},  {4, 8},
                                       {8, 8}, {16, 8}, {24, 8}, {32, 8}, {40, 8}};

// 0 marks a free slot in the hash table, so no feature gets that key.
constexpr feature_key key_of(feature_group group, std::uint64_t position,
                             std::uint64_t value) noexcept {
  const auto key = static_cast<feature_key>(
      mix(mix((position << 8U) | static_cast<std::uint64_t>(group)) ^ value) >> 32U);
  return key == 0 ? 1 : key;
}

std::uint64_t big_endian(std::span<const std::uint8_t> bytes) noexcept {
  std::uint64_t value = 0;
  for (const std::uint8_t byte : bytes) value = (value << 8U) | byte;
  return value;
}

std::uint64_t little_endian(std::span<const std::uint8_t> bytes) noexcept {
  std::uint64_t value = 0;
  for (std::size_t i = bytes.size(); i > 0; --i) value = (value << 8U) | bytes[i - 1];
  return value;
}

bool is_lower(int c) { return c >= 'a' && c <= 'z'; }
bool is_letter(int c) { return is_lower(c | 0x20); }
bool is_digit(int c) { return c >= '0' && c <= '9'; }

std::uint64_t hash_ignoring_case(std::string_view text) {
  std::uint64_t hash = 0;
  for (const auto byte : as_bytes(text.substr(0, max_word_bytes)))
    hash = hash * 0x100'0000'01b3 + (is_letter(byte) ? byte | 0x20U : byte);
  return hash;
}

// Replaces each number by 0, each word in capitals by 1 and each other word by 2: "GET /a.png" is "1 /2.2".
std::string pattern_of(std::string_view line) {
  std::string pattern;
  for (std::size_t i = 0; i < line.size(); ++i) {
    const bool is_in_word = is_lower(line[i]) || (i + 1 < line.size() && is_lower(line[i + 1]));
    const char symbol = is_digit(line[i])     ? '0'
                        : !is_letter(line[i]) ? line[i]
                        : is_in_word          ? '2'
                                              : '1';
    if (!is_digit(symbol) || !pattern.ends_with(symbol)) pattern += symbol;
  }
  return pattern;
}

struct integer_shape {
  std::uint8_t width;
  bool little;
};

constexpr std::array<integer_shape, 6> integer_shapes{
    {{1, false}, {2, false}, {2, true}, {3, false}, {4, false}, {4, true}}};

// Reads an integer in the message as the message's length and returns how many bytes it does not
// count. `nullopt` means that the integer cannot be the length.
std::optional<std::uint64_t> uncounted_bytes(std::span<const std::uint8_t> bytes,
                                             std::size_t offset, integer_shape shape,
                                             std::uint32_t wire_bytes) noexcept {
  if (offset + shape.width > bytes.size()) return std::nullopt;
  const auto field = bytes.subspan(offset, shape.width);
  const std::uint64_t value = shape.little ? little_endian(field) : big_endian(field);
  const std::uint64_t max_uncounted_bytes =
      shape.width == 1 ? 16 : 24;  // A single byte often fits by chance.
  if (value == 0 || value > wire_bytes || wire_bytes - value > max_uncounted_bytes)
    return std::nullopt;
  return wire_bytes - value;
}

}  // namespace

bool begins_with_text(std::span<const std::uint8_t> bytes) {
  return std::ranges::all_of(as_text(bytes).substr(0, 16), is_text_byte);
}

feature_set::feature_set() : seen_(min_table_size, 0) {}

void feature_set::restart() {
  message_index_ = 0;
  visible_.clear();
  for (auto& keys : keys_) keys.clear();
  std::ranges::fill(seen_, 0);
  seen_count_ = 0;
}

void feature_set::add_message(std::span<const std::uint8_t> bytes, std::uint32_t wire_bytes) {
  message_ = bytes;
  if (!bytes.empty()) {
    const bool is_text = begins_with_text(bytes);
    add_values();
    add_shapes();
    add_lengths(wire_bytes);
    add_words(is_text ? 3 : 4);
    if (is_text) add_lines();
  }
  ++message_index_;
}

inline bool feature_set::add(feature_group group, std::uint64_t position, std::uint64_t value,
                             feature_extent extent) {
  const feature_key key = key_of(group, position, value);
  if (origins_ != nullptr) [[unlikely]]
    origins_->push_back({key, group, message_index_, extent});
  return insert(group, key);
}

bool feature_set::insert(feature_group group, feature_key key) {
  const std::size_t mask = seen_.size() - 1;
  std::size_t slot = key & mask;
  while (seen_[slot] != 0) {
    if (seen_[slot] == key) return false;
    slot = (slot + 1) & mask;
  }
  seen_[slot] = key;
  keys_[static_cast<std::size_t>(group)].push_back(key);
  if (++seen_count_ * 2 <= seen_.size()) return true;
  std::vector<feature_key> larger(seen_.size() * 2, 0);
  for (const feature_key old : seen_) {
    if (old == 0) continue;
    std::size_t new_slot = old & (larger.size() - 1);
    while (larger[new_slot] != 0) new_slot = (new_slot + 1) & (larger.size() - 1);
    larger[new_slot] = old;
  }
  seen_.swap(larger);
  return true;
}

void feature_set::mark_visible(feature_group group, std::size_t offset, std::size_t width) {
  visible_.push_back({.key = keys(group).back(),
                      .group = group,
                      .message = message_index_,
                      .offset = offset,
                      .bytes = message_.subspan(offset, width)});
}

void feature_set::add_values() {
  const auto size = message_.size();
  for (const auto [offset, width] : anchors)
    if (message_index_ == 0 && offset + width <= size &&
        add(feature_group::anchored, (offset << 8U) | width,
            big_endian(message_.subspan(offset, width)), {offset, width}))
      mark_visible(feature_group::anchored, offset, width);
  for (std::size_t j = 0; j < std::min(size, paired_bytes); ++j)
    for (std::size_t i = 0; i < j; ++i)
      add(feature_group::paired, (i << 8U) | j, (std::uint64_t{message_[i]} << 8U) | message_[j],
          {i, j - i + 1, j - i});
  for (std::size_t i = 0; i + 3 <= std::min(size, trigram_bytes); ++i)
    add(feature_group::trigram, 0, big_endian(message_.subspan(i, 3)), {i, 3});
}

void feature_set::add_shapes() {
  for (const auto [offset, width] : shape_ranges) {
    std::uint64_t shape = 0;
    for (auto i = offset; i < std::min(offset + width, message_.size()); ++i)
      shape = shape * 4 + (message_[i] == 0 ? 1 : message_[i] <= 8 ? 2 : 3);
    if (shape != 0)
      add(feature_group::shape, offset, shape, {offset, std::min(width, message_.size() - offset)});
  }
  for (std::size_t i = 0; i < std::min<std::size_t>(message_.size(), 4); ++i)
    for (const unsigned mask : {0xc0U, 0xf0U, 0x0fU, 0x38U, 0x07U})
      add(feature_group::bits, (i << 8U) | mask, message_[i] & mask, {i, 1});
}

void feature_set::add_lengths(std::uint32_t wire_bytes) {
  add(feature_group::length, 1, wire_bytes, {});
  add(feature_group::length, 2, (std::uint64_t{wire_bytes} << 8U) | message_[0], {0, 1});
  add(feature_group::length, 3,
      (std::uint64_t{std::bit_floor(wire_bytes)} << 8U) | (message_[0] & 0xf0U), {0, 1});
  for (std::size_t offset = 0; offset < length_offsets; ++offset) {
    for (std::size_t shape = 0; shape < integer_shapes.size(); ++shape) {
      const auto rest = uncounted_bytes(message_, offset, integer_shapes[shape], wire_bytes);
      if (!rest) continue;
      const std::uint64_t relation = (offset << 16U) | (shape << 8U) | *rest;
      if (add(feature_group::length, 0, relation, {offset, integer_shapes[shape].width}))
        mark_visible(feature_group::length, offset, integer_shapes[shape].width);
    }
  }
}

void feature_set::add_words(std::size_t min_letters) {
  const auto text = as_text(message_);
  for (std::size_t start = 0, end = 0; start < text.size(); start = ++end) {
    while (end < text.size() && is_letter(text[end])) ++end;
    if (end - start >= min_letters &&
        add(feature_group::word, 0, hash_ignoring_case(text.substr(start, end - start)),
            {start, std::min(end - start, max_word_bytes)}))
      mark_visible(feature_group::word, start, std::min(end - start, max_word_bytes));
  }
}

void feature_set::add_lines() {
  auto text = as_text(message_);
  const auto first_line = text.substr(0, text.find('\n'));
  const auto pattern = pattern_of(first_line);
  const auto add_end = [&](std::uint64_t kind, std::string_view whole, std::size_t size) {
    add(feature_group::line, kind,
        hash_ignoring_case(whole.substr(whole.size() - std::min(size, whole.size()))),
        {first_line.size() - std::min(size, whole.size()), std::min(size, whole.size())});
  };
  for (const std::size_t size : {2U, 3U, 5U})
    add(feature_group::line, 0, hash_ignoring_case(pattern.substr(0, size)),
        {0, std::min(size, first_line.size())});
  if (first_line.size() < text.size()) {
    for (const std::size_t size : {1U, 5U, 9U}) add_end(1, first_line, size);
    for (const std::size_t size : {3U, 6U}) add_end(2, pattern, size);
  }
  while (!text.empty()) {
    const auto line = text.substr(0, text.find('\n'));
    const auto word_end = std::ranges::find_if(
        line, [](char c) { return !is_letter(c) && !is_digit(c) && c != '-' && c != '_'; });
    const auto word = line.substr(0, static_cast<std::size_t>(word_end - line.begin()) + 1);
    if (!line.empty())
      add(feature_group::line, 3, hash_ignoring_case(word),
          {message_.size() - text.size(), std::min(word.size(), max_word_bytes)});
    text.remove_prefix(std::min(line.size() + 1, text.size()));
  }
}

}  // namespace troupe::classifier
