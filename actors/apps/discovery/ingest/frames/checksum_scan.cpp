#include "actors/apps/discovery/ingest/frames/checksum_scan.hpp"

#include <troupe/support/text.hpp>

#include <algorithm>
#include <bitset>
#include <cmath>
#include <map>

#include "actors/apps/discovery/pipeline/grammar/checksum_search.hpp"

namespace troupe::frames {
namespace {

constexpr std::size_t min_checked_frames = 3;
constexpr std::size_t max_uncovered_bytes = 4;  // at the start of a frame

// Returns different frames from all over the sample, without their escapes.
std::vector<std::string> test_frames(std::span<const std::string_view> frames, escaping escape) {
  constexpr std::size_t max_frames = 12;
  constexpr std::size_t max_bytes = 4096;
  constexpr std::size_t stride = 7919;  // a prime, so that each frame gets its turn
  std::vector<std::string> chosen;
  std::size_t bytes = 0;
  for (std::size_t i = 0; i < std::min<std::size_t>(frames.size(), 256); ++i) {
    if (chosen.size() == max_frames || (bytes > max_bytes && chosen.size() > 5)) break;
    std::string frame = unescaped(frames[(i + 1) * stride % frames.size()], escape);
    if (frame.size() < 3 || frame.size() > max_bytes || std::ranges::count(chosen, frame) > 0)
      continue;
    bytes += frame.size();
    chosen.push_back(std::move(frame));
  }
  return chosen;
}

// Returns the ways in which a checksum may stand at the end of a frame, the plainest first.
std::vector<checksum_field> checksum_layouts(const framing& rule, bool is_text) {
  std::vector<checksum_field> layouts;
  const std::size_t mark = rule.end.size();
  for (std::size_t tail = mark; tail <= (mark == 0 ? 2 : mark + 2); ++tail) {
    layouts.push_back({.trailing_bytes = tail});
    layouts.push_back({.trailing_bytes = tail, .little_endian = true});
    for (std::size_t gap = 0; is_text && gap <= 1; ++gap)
      layouts.push_back(
          {.trailing_bytes = tail, .written = checksum_relation::encoding::hex, .gap_bytes = gap});
  }
  return layouts;
}

// `values` are the checksums of the frame from `field.from` on.
bool layout_holds(std::string_view frame, const running_checksum& algorithm,
                  const checksum_field& field, std::span<const std::uint32_t> values) {
  if (field.written != checksum_relation::encoding::binary)
    return algorithm.is_common() && frame_check(field, algorithm).holds(frame);
  const std::size_t tail = algorithm.width() + field.trailing_bytes;
  if (frame.size() <= field.from + tail) return false;
  const std::string_view sent = frame.substr(frame.size() - tail, algorithm.width());
  return read_unsigned(sent, field.little_endian) == values[frame.size() - tail - field.from - 1];
}

// Counts for each layout the frames in which it holds. It gives up if none does in the first frames.
std::vector<std::size_t> count_layouts(std::span<const std::string> frames,
                                       const running_checksum& algorithm, std::size_t from,
                                       std::span<const checksum_field> layouts,
                                       std::span<std::uint32_t> values) {
  std::vector<std::size_t> counts(layouts.size());
  std::size_t max_count = 0;
  for (std::size_t tried = 0; const std::string_view frame : frames) {
    if (tried++ >= 4 + 2 * max_count) break;
    if (frame.size() <= from) continue;
    algorithm.of_prefixes(frame.substr(from), values);
    for (std::size_t i = 0; i < layouts.size(); ++i) {
      checksum_field field = layouts[i];
      field.from = from;
      if (layout_holds(frame, algorithm, field, values))
        max_count = std::max(max_count, ++counts[i]);
    }
  }
  return counts;
}

// A checksum may leave out a few bytes, the mark, or all up to the payload.
std::vector<std::size_t> first_covered_offsets(const framing& rule) {
  std::vector<std::size_t> offsets{0, 1, 2, 3, max_uncovered_bytes};
  while (!rule.starts.empty() && offsets.back() < rule.starts[0].size())
    offsets.push_back(offsets.back() + 1);
  if (rule.length && rule.length->offset + rule.length->width > offsets.back())
    offsets.push_back(rule.length->offset + rule.length->width);
  return offsets;
}

// Bytes that are followed by their checksum.
struct checked_range {
  std::size_t begin = 0;
  std::size_t size = 0;  // with the checksum
  std::uint8_t last_byte = 0;
};

// Returns the ranges by the byte order of the checksum: big endian first.
std::array<std::vector<checked_range>, 2> checked_ranges(std::string_view bytes,
                                                         const running_checksum& algorithm) {
  constexpr std::size_t max_covered = 96;
  const std::size_t width = algorithm.width();
  std::array<std::vector<checked_range>, 2> ranges;
  std::array<std::vector<std::uint32_t>, 2> sent;
  for (std::size_t offset = 0; offset + width <= bytes.size(); ++offset)
    for (const std::size_t order : {0U, 1U})
      sent[order].push_back(read_unsigned(bytes.substr(offset, width), order == 1));
  std::array<std::uint32_t, max_covered> values{};
  for (std::size_t begin = 0; begin + 2 < sent[0].size(); ++begin) {
    const std::size_t count = std::min(max_covered, sent[0].size() - begin - 1);
    algorithm.of_prefixes(bytes.substr(begin, count), values);
    for (std::size_t order = 0; order < std::min<std::size_t>(width, 2); ++order)
      for (std::size_t covered = 2; covered <= count; ++covered)
        if (const std::uint32_t value = values[covered - 1];
            value == sent[order][begin + covered] && value != 0)
          ranges[order].push_back({begin, covered + width, static_cast<std::uint8_t>(value)});
  }
  return ranges;
}

// Ranges that agree with a rule. Only different checksums count, since repeated data repeats its accidents.
struct rule_votes {
  void add(const checked_range& range) { values.set(range.last_byte); }

  std::bitset<256> values;
};

using ranked_rules = std::multimap<double, framing, std::greater<>>;

// Adds a rule with the bits by which its votes exceed chance.
void rank_rule(const rule_votes& votes, double by_chance, framing rule, ranked_rules& rules) {
  const auto count = static_cast<double>(votes.values.count());
  const double bits = count * std::log2(count / by_chance) - (count - by_chance) / std::log(2.0);
  if (count >= min_checked_frames && count > by_chance && bits > 12)
    rules.emplace(bits, std::move(rule));
}

// `distance` is that of the length from the first covered byte.
void rank_lengths(std::string_view bytes, std::span<const checked_range> ranges,
                  std::ptrdiff_t distance, checksum_field field, double by_chance,
                  ranked_rules& rules) {
  constexpr std::ptrdiff_t max_bias = 12;
  std::map<std::ptrdiff_t, rule_votes> by_bias;
  for (const checked_range& range : ranges) {
    const std::ptrdiff_t position = static_cast<std::ptrdiff_t>(range.begin) + distance;
    if (position < 0 || position >= std::ssize(bytes)) continue;
    const std::ptrdiff_t bias = static_cast<std::ptrdiff_t>(range.size) -
                                as_bytes(bytes)[static_cast<std::size_t>(position)];
    if (bias >= -4 && bias <= max_bias) by_bias[bias].add(range);
  }
  for (const auto& [bias, votes] : by_bias) {
    for (std::ptrdiff_t from = std::max<std::ptrdiff_t>(0, -distance); from <= 3; ++from) {
      field.from = static_cast<std::size_t>(from);
      const length_field length{.offset = static_cast<std::size_t>(from + distance),
                                .bias = bias + from};
      rank_rule(votes, by_chance, {.length = length, .checksum = field}, rules);
    }
  }
}

void rank_rules(std::string_view bytes, std::span<const checked_range> ranges, checksum_field field,
                std::size_t width, ranked_rules& rules) {
  const double by_chance = static_cast<double>(bytes.size()) / std::pow(256.0, width);
  for (std::ptrdiff_t distance = -2; distance <= 4; ++distance)
    rank_lengths(bytes, ranges, distance, field, by_chance, rules);
  std::map<std::size_t, rule_votes> by_size;
  std::array<rule_votes, max_uncovered_bytes> by_gap;
  for (const checked_range& range : ranges) {
    by_size[range.size].add(range);
    for (std::size_t gap = 0; width > 1 && gap < by_gap.size(); ++gap)
      if (std::ranges::binary_search(ranges, range.begin + range.size + gap, {},
                                     &checked_range::begin))
        by_gap[gap].add(range);
  }
  for (field.from = 0; field.from < by_gap.size(); ++field.from) {
    rank_rule(by_gap[field.from], by_chance, {.checksum = field}, rules);
    for (const auto& [size, votes] : by_size)
      rank_rule(votes, by_chance, {.size = size + field.from, .checksum = field}, rules);
  }
}

checksum_field field_of(const grammar::found_checksum& found) {
  const grammar::checksum_position& position = found.position;
  checksum_field field{.algorithm = found.rule,
                       .from = found.rule.from,
                       .little_endian = found.order == byte_order::little && position.width > 1,
                       .written = position.written};
  field.algorithm.from = field.algorithm.skip_at_end = 0;
  field.algorithm.written = checksum_relation::encoding::binary;
  field.algorithm.ends_at_field = false;
  if (position.in_trailer) {
    field.trailing_bytes = position.distance - position.width;
    field.covers_own_byte = found.rule.skip_at_end < position.distance;
    field.gap_bytes = field.covers_own_byte ? 0 : found.rule.skip_at_end - position.distance;
  } else {
    field.offset = position.distance;
    field.covers_only_header = found.rule.ends_at_field;
    field.trailing_bytes = field.covers_only_header ? 0 : found.rule.skip_at_end;
  }
  return field;
}

// The checksum of a header holds wherever its frame is said to end, unless it covers the length.
bool confirms_ends(const checksum_field& field, const framing& rule) {
  return !field.covers_only_header || (rule.length && rule.length->offset >= field.from &&
                                       rule.length->offset + rule.length->width <= field.offset);
}

}  // namespace

std::optional<checksum_field> solve_checksum(std::span<const std::string_view> frames,
                                             const framing& rule, bool is_thorough) {
  std::vector<std::string> plain_frames;
  plain_frames.reserve(frames.size());
  for (const std::string_view frame : frames) plain_frames.push_back(unescaped(frame, rule.escape));
  grammar::scope_list messages;
  messages.reserve(frames.size());
  for (const std::string& frame : plain_frames)
    messages.push_back({.end = static_cast<std::uint32_t>(frame.size()), .bytes = as_bytes(frame)});
  const std::optional<grammar::found_checksum> found = grammar::find_checksum(
      messages, {.effort = quality_mode::accurate, .thorough_checksum_search = is_thorough});
  if (!found) return std::nullopt;
  const checksum_field field = field_of(*found);
  return confirms_ends(field, rule) ? std::optional(field) : std::nullopt;
}

std::optional<checksum_field> find_checksum(std::span<const std::string_view> frames,
                                            const framing& rule,
                                            std::span<const running_checksum> algorithms) {
  const std::vector<std::string> chosen = test_frames(frames, rule.escape);
  if (chosen.size() < min_checked_frames) return std::nullopt;
  // The marks around a text are often control characters.
  const auto content = as_bytes(chosen[1]).subspan(1, chosen[1].size() - 2);
  const std::vector<checksum_field> layouts =
      checksum_layouts(rule, std::ranges::all_of(content, is_text_byte));
  const std::vector<std::size_t> starts = first_covered_offsets(rule);
  std::vector<std::uint32_t> values(std::ranges::max(chosen, {}, &std::string::size).size());
  std::optional<checksum_field> best;
  std::size_t best_score = 0;
  for (const running_checksum& algorithm : algorithms) {
    if (!algorithm.is_common() && values.size() > frame_check::max_sought_bytes) continue;
    for (const std::size_t from : starts) {
      const std::vector<std::size_t> counts =
          count_layouts(chosen, algorithm, from, layouts, values);
      const auto top = std::ranges::max_element(counts);
      const std::size_t score = *top * algorithm.width();
      if (*top < std::max(min_checked_frames, chosen.size() / 2) || score <= best_score) continue;
      best_score = score;
      best = layouts[static_cast<std::size_t>(top - counts.begin())];
      best->algorithm = algorithm.rule();
      best->from = from;
    }
  }
  return best;
}

std::vector<framing> checked_candidates(std::string_view bytes,
                                        std::span<const running_checksum> algorithms) {
  constexpr std::size_t scanned_bytes = 2048;
  constexpr std::size_t max_rules = 24;
  bytes = bytes.substr(0, scanned_bytes);
  ranked_rules ranked;
  for (const running_checksum& algorithm : algorithms) {
    if (!algorithm.is_common()) continue;
    const auto ranges = checked_ranges(bytes, algorithm);
    for (const std::size_t order : {0U, 1U})
      rank_rules(bytes, ranges[order], {.algorithm = algorithm.rule(), .little_endian = order == 1},
                 algorithm.width(), ranked);
  }
  std::vector<framing> rules;
  for (auto& [bits, rule] : ranked)
    if (rules.size() < max_rules) rules.push_back(std::move(rule));
  // The scan misses frames that are long or mostly the same, and Modbus RTU often has only such.
  const framing rtu{.checksum = checksum_field{.algorithm = algorithm_of("CRC-16/MODBUS"),
                                               .little_endian = true}};
  if (std::ranges::count(rules, rtu) == 0) rules.push_back(rtu);
  return rules;
}

}  // namespace troupe::frames
