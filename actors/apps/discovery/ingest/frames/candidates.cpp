#include "actors/apps/discovery/ingest/frames/candidates.hpp"

#include <troupe/support/text.hpp>

#include <algorithm>
#include <bitset>
#include <map>
#include <set>

#include "actors/apps/discovery/ingest/frames/frame_check.hpp"

namespace troupe::frames {
namespace {

constexpr std::size_t min_occurrences = 3;
constexpr std::size_t max_found_mark_bytes = 16;

using mark_counts = std::map<std::string_view, std::size_t>;

// Zeros fill data and begin no frame.
bool is_filler(std::string_view mark) { return mark.empty() || mark[0] == '\0'; }

std::vector<std::size_t> occurrences(std::string_view bytes, std::string_view mark) {
  constexpr std::size_t max_count = 128;
  std::vector<std::size_t> offsets;
  for (auto offset = bytes.find(mark); offset != bytes.npos && offsets.size() < max_count;
       offset = bytes.find(mark, offset + mark.size()))
    offsets.push_back(offset);
  return offsets;
}

void add_frequent(const mark_counts& counts, std::size_t number,
                  std::set<std::string_view>& marks) {
  std::vector<std::pair<std::string_view, std::size_t>> sorted;
  for (const auto& entry : counts)
    if (entry.second >= min_occurrences && !is_filler(entry.first)) sorted.emplace_back(entry);
  std::ranges::stable_sort(sorted, std::greater(), [](const auto& entry) { return entry.second; });
  for (std::size_t i = 0; i < std::min(number, sorted.size()); ++i) marks.insert(sorted[i].first);
}

// Returns short sequences that recur, or that begin the stream or many pieces.
std::set<std::string_view> recurring_bytes(const stream_sample& sample) {
  constexpr std::size_t counted_bytes = 4096;
  const std::string_view bytes = sample.bytes;
  std::set<std::string_view> marks;
  for (const std::size_t size : {1U, 2U, 4U}) {
    mark_counts anywhere;
    for (std::size_t offset = 0; offset + size <= std::min(bytes.size(), counted_bytes); ++offset)
      ++anywhere[bytes.substr(offset, size)];
    add_frequent(anywhere, 6, marks);
    mark_counts leading;
    for (std::size_t begin = 0; const stream_sample::piece& piece : sample.pieces)
      ++leading[bytes.substr(std::exchange(begin, piece.end), size)];
    add_frequent(leading, 2, marks);
    marks.insert(bytes.substr(0, size));
  }
  std::erase_if(marks, is_filler);
  return marks;
}

// Returns the byte that three quarters of the offsets have at this distance.
std::optional<char> usual_byte(std::string_view bytes, std::span<const std::size_t> offsets,
                               std::ptrdiff_t distance) {
  std::array<std::size_t, 256> counts{};
  for (const std::size_t offset : offsets) {
    const std::ptrdiff_t position = static_cast<std::ptrdiff_t>(offset) + distance;
    if (position >= 0 && position < std::ssize(bytes))
      ++counts[as_bytes(bytes)[static_cast<std::size_t>(position)]];
  }
  const auto* const top = std::ranges::max_element(counts);
  if (*top * 4 < offsets.size() * 3) return std::nullopt;
  return static_cast<char>(top - counts.begin());
}

// Returns the constant bytes around a sequence. They may be the end of one frame and the start of the next.
std::string constant_run(std::string_view bytes, std::string_view seed) {
  const std::vector<std::size_t> offsets = occurrences(bytes, seed);
  if (offsets.size() < min_occurrences) return {};
  std::string run(seed);
  for (std::ptrdiff_t distance = -1; run.size() < max_found_mark_bytes; --distance) {
    const std::optional<char> byte = usual_byte(bytes, offsets, distance);
    if (!byte) break;
    run.insert(run.begin(), *byte);
  }
  run.erase(0, run.find_first_not_of('\0'));
  for (std::ptrdiff_t distance = std::ssize(seed); run.size() < max_found_mark_bytes; ++distance) {
    const std::optional<char> byte = usual_byte(bytes, offsets, distance);
    if (!byte) break;
    run += *byte;
  }
  return run;
}

// Sets the bias with which most lengths lead from one mark to another, and returns how many do.
std::size_t vote_for_bias(std::string_view bytes, std::string_view mark,
                          std::span<const std::size_t> offsets, length_field& field) {
  constexpr std::size_t max_usual_bias = 24;
  constexpr std::size_t max_bias = 40;
  std::array<std::size_t, max_bias + 1> votes{};
  std::array<std::bitset<256>, max_bias + 1> values{};
  const std::size_t header = field.offset + field.width;
  for (const std::size_t offset : offsets) {
    if (offset + header > bytes.size()) break;
    const std::size_t value =
        read_unsigned(bytes.substr(offset + field.offset, field.width), field.little_endian);
    for (std::size_t bias = 0; bias <= max_bias && offset + value + bias <= bytes.size(); ++bias) {
      const std::string_view next = bytes.substr(offset + value + bias);
      if (value + bias < header ||
          !(next.empty() || (next[0] == mark[0] && next.starts_with(mark))))
        continue;
      ++votes[bias];
      values[bias].set(value % 256);
    }
  }
  // With a large bias, any constant is the length of frames of one size.
  for (std::size_t bias = max_usual_bias + 1; bias <= max_bias; ++bias)
    if (values[bias].count() < 3) votes[bias] = 0;
  field.bias = std::ranges::max_element(votes) - votes.begin();
  return votes[static_cast<std::size_t>(field.bias)];
}

std::vector<length_field> likely_lengths(std::string_view bytes, std::string_view mark,
                                         std::span<const std::size_t> offsets) {
  constexpr std::size_t max_offset = 10;
  constexpr std::size_t max_fields = 4;
  std::multimap<std::size_t, length_field, std::greater<>> fields;
  for (std::size_t offset = 1; offset <= max_offset; ++offset) {
    for (const auto& [width, little_endian] : {std::pair(2U, false), {2U, true}, {1U, false}}) {
      length_field field{.offset = offset, .width = width, .little_endian = little_endian};
      const std::size_t votes = vote_for_bias(bytes, mark, offsets, field);
      if (votes >= std::max(min_occurrences, offsets.size() / 3)) fields.emplace(votes, field);
    }
  }
  std::vector<length_field> best;
  for (const auto& [votes, field] : fields)
    if (best.size() < max_fields) best.push_back(field);
  return best;
}

// Returns the least distance after which most marks recur, or 0.
std::size_t usual_distance(std::span<const std::size_t> offsets) {
  constexpr std::size_t max_marks_within = 16;
  std::map<std::size_t, std::size_t> counts;
  for (std::size_t i = 0; i < offsets.size(); ++i)
    for (std::size_t j = i + 1; j < std::min(offsets.size(), i + max_marks_within); ++j)
      ++counts[offsets[j] - offsets[i]];
  const auto top =
      std::ranges::max_element(counts, {}, [](const auto& entry) { return entry.second; });
  return top != counts.end() && top->first > 2 && top->second * 2 >= offsets.size() ? top->first
                                                                                    : 0;
}

// Whether one half of CR LF often stands without the other.
bool has_lone(std::string_view bytes, char half) {
  std::ptrdiff_t pairs = 0;
  for (auto offset = bytes.find("\r\n"); offset != bytes.npos;
       offset = bytes.find("\r\n", offset + 2))
    ++pairs;
  return pairs * 10 < std::ranges::count(bytes, half) * 9;
}

void add_rules(std::string_view bytes, const std::string& mark, const std::string& end,
               std::vector<framing>& rules) {
  const std::vector<std::size_t> offsets = occurrences(bytes, mark);
  if (offsets.size() < min_occurrences) return;
  const framing marked{.starts = {mark}, .end = end};
  rules.push_back(marked);
  if (const std::size_t size = usual_distance(offsets); size > mark.size() + end.size())
    rules.emplace_back(marked).size = size;
  for (const length_field& field : likely_lengths(bytes, mark, offsets))
    rules.emplace_back(marked).length = field;
}

// Returns the first bytes of the frames that a length leads to, if they are few and recur.
std::vector<std::string> chained_types(std::string_view bytes, std::size_t position,
                                       const length_field& field) {
  constexpr std::size_t max_types = 6;
  constexpr std::size_t max_steps = 256;
  std::string types;
  std::size_t steps = 0;
  for (; steps < max_steps && position + field.offset < bytes.size(); ++steps) {
    const std::size_t size =
        as_bytes(bytes)[position + field.offset] + static_cast<std::size_t>(field.bias);
    if (size <= field.offset + 1 || bytes[position] == '\0') return {};
    if (types.find(bytes[position]) == types.npos) types += bytes[position];
    if (types.size() > max_types) return {};
    position += size;
  }
  if (types.size() < 2 || steps < 6 * types.size()) return {};
  std::ranges::sort(types);
  std::vector<std::string> marks;
  for (const char type : types) marks.emplace_back(1, type);
  return marks;
}

}  // namespace

std::vector<framing> marked_candidates(const stream_sample& sample) {
  std::set<std::pair<std::string, std::string>> marks;  // start and end
  for (const std::string_view seed : recurring_bytes(sample)) {
    if (seed.size() <= 2) marks.emplace(seed, "");
    const std::string run = constant_run(sample.bytes, seed);
    for (std::size_t split = 0; split <= 2 && split < run.size(); ++split)
      for (const std::size_t size : {std::size_t{1}, std::size_t{2}, std::size_t{4}, run.size()})
        marks.emplace(run.substr(split, size), run.substr(0, split));
  }
  std::vector<framing> rules;
  for (const auto& [start, end] : marks)
    if (start.find_first_not_of('\0') != start.npos) add_rules(sample.bytes, start, end, rules);
  return rules;
}

std::vector<framing> rare_mark_candidates(std::string_view bytes) {
  constexpr std::size_t min_count = 8;
  constexpr std::size_t max_marks = 8;
  std::array<double, 256> singles{};
  std::vector<std::size_t> pairs(std::size_t{1} << 16U);
  for (std::size_t offset = 0; offset + 1 < bytes.size(); ++offset) {
    ++singles[as_bytes(bytes)[offset]];
    ++pairs[read_unsigned(bytes.substr(offset, 2), false)];
  }
  std::multimap<double, std::string, std::greater<>> marks;
  for (std::size_t pair = 256; pair < pairs.size(); ++pair) {
    if (pairs[pair] < min_count) continue;
    const auto count = static_cast<double>(pairs[pair]);
    marks.emplace(count * count / singles[pair / 256] / singles[pair % 256],
                  std::string{static_cast<char>(pair / 256), static_cast<char>(pair % 256)});
  }
  std::vector<framing> rules;
  for (std::size_t tried = 0; const auto& [ratio, mark] : marks)
    if (tried++ < max_marks) add_rules(bytes, mark, "", rules);
  std::erase_if(rules, [](const framing& rule) { return !rule.length; });
  return rules;
}

std::vector<framing> typed_candidates(std::string_view bytes) {
  constexpr std::size_t max_first_offset = 64;
  constexpr std::size_t max_rules = 8;
  std::vector<framing> rules;
  for (std::size_t position = 0; position < max_first_offset; ++position) {
    for (length_field field{.offset = 1}; field.offset <= 3; ++field.offset) {
      for (field.bias = 0; field.bias <= 8 && rules.size() < max_rules; ++field.bias) {
        framing rule{.starts = chained_types(bytes, position, field), .length = field};
        if (!rule.starts.empty() && std::ranges::count(rules, rule) == 0)
          rules.push_back(std::move(rule));
      }
    }
  }
  return rules;
}

std::vector<framing> delimited_candidates(std::string_view bytes) {
  std::vector<framing> rules{
      {.end = "\r\n"},
      {.end = "\n"},
      {.end = "\r"},
      {.end = std::string(1, '\0')},
      {.end = "~"},
      {.end = "\xc0"},
      {.starts = {"~"}, .end = "~"},
      {.starts = {"\xc0"}, .end = "\xc0"},
      {.starts = {"\x02"}, .end = "\x03"},
      {.starts = {"\x10\x02"}, .end = "\x10\x03", .escape = escaping::dle},
      {.starts = {"\x10"}, .end = "\x10\x03", .escape = escaping::dle},
  };
  std::erase_if(rules, [&](const framing& rule) {
    const std::size_t count = occurrences(bytes, rule.end).size();
    const bool is_half = rule.end == "\r" || rule.end == "\n";
    return count < min_occurrences || (is_half && !has_lone(bytes, rule.end[0]));
  });
  return rules;
}

piece_time separating_pause(std::span<const stream_sample> streams) {
  std::vector<std::chrono::microseconds> distances;
  for (const stream_sample& stream : streams) {
    piece_time previous;
    for (const stream_sample::piece& piece : stream.pieces) {
      if (previous && piece.time >= previous) distances.push_back(*piece.time - *previous);
      previous = piece.time;
    }
  }
  std::ranges::sort(distances);
  // Modbus RTU ends a frame after 3.5 times the distance of bytes, and other senders wait longer.
  for (std::size_t i = distances.size() / 4; i + 2 < distances.size(); ++i) {
    const auto shorter = std::max(distances[i], std::chrono::microseconds(1));
    if (distances[i + 1] >= 3 * shorter) return 2 * shorter;
  }
  return std::nullopt;
}

}  // namespace troupe::frames
