#include "actors/apps/discovery/ingest/frames/sized_marks.hpp"

#include <troupe/support/text.hpp>

#include <algorithm>
#include <bitset>
#include <map>
#include <set>
#include <utility>

#include "actors/apps/discovery/ingest/frames/frame_check.hpp"
#include "actors/apps/discovery/ingest/frames/line_guard.hpp"

namespace troupe::frames {
namespace {

constexpr std::size_t max_sized_marks = 8;
constexpr std::size_t min_repeats = 3;
constexpr std::size_t pair_values = std::size_t{1} << 16U;

using mark_set = std::set<std::string_view>;

template <class Key>
std::pair<Key, std::size_t> most_frequent(const std::map<Key, std::size_t>& counts) {
  const auto top =
      std::ranges::max_element(counts, {}, [](const auto& entry) { return entry.second; });
  return top == counts.end() ? std::pair<Key, std::size_t>() : std::pair(top->first, top->second);
}

// The frames that begin with one mark.
struct frame_type {
  void add(std::string_view frame) {
    frames.push_back(frame);
    ++sizes[frame.size()];
  }

  // Returns up to three sizes that recur, the least first.
  [[nodiscard]] std::vector<std::size_t> usual_sizes() const {
    constexpr std::size_t max_sizes = 3;
    std::vector<std::size_t> usual;
    for (const auto& [size, count] : sizes)
      if (count >= std::max(min_repeats, frames.size() / 16) && usual.size() < max_sizes)
        usual.push_back(size);
    return usual;
  }

  [[nodiscard]] std::size_t odd_frames() const {
    std::size_t count = frames.size();
    for (const std::size_t size : usual_sizes()) count -= sizes.at(size);
    return count;
  }

  // Returns what many longer frames have where the shortest ones end, and how many do. It may be a further mark.
  [[nodiscard]] std::pair<std::string_view, std::size_t> follower(std::size_t width) const {
    const std::vector<std::size_t> usual = usual_sizes();
    std::map<std::string_view, std::size_t> counts;
    std::size_t longer = 0;
    for (const std::string_view frame : frames) {
      if (usual.empty() || frame.size() <= usual[0] + width) continue;
      ++longer;
      if (frame[usual[0]] != '\0') ++counts[frame.substr(usual[0], width)];
    }
    const auto top = most_frequent(counts);
    if (top.second < std::max(min_repeats, longer / max_sized_marks)) return {};
    return top;
  }

  std::vector<std::string_view> frames;
  std::map<std::size_t, std::size_t> sizes;
  std::map<std::string_view, std::size_t> marks_before;
  std::map<char, std::size_t> bytes_before;
  std::size_t leading = 0;  // frames that begin a piece
  std::size_t lone = 0;     // those of them whose first byte is a piece, before a longer one
};

using frame_types = std::map<std::string_view, frame_type>;

std::size_t sum_of(const frame_types& types, auto count) {
  std::size_t sum = 0;
  for (const auto& [mark, type] : types) sum += std::invoke(count, type);
  return sum;
}

bool have_few_sizes(const frame_types& types) {
  const std::size_t frames =
      sum_of(types, [](const frame_type& type) { return type.frames.size(); });
  return frames >= 8 * types.size() && sum_of(types, &frame_type::odd_frames) * 10 <= frames;
}

frame_types cut_at_marks(std::string_view bytes, const mark_set& marks) {
  const std::size_t width = marks.begin()->size();
  std::bitset<256> first_bytes;
  for (const std::string_view mark : marks) first_bytes.set(as_bytes(mark)[0]);
  frame_types types;
  std::size_t begin = bytes.npos;
  for (std::size_t offset = 0; offset + width <= bytes.size(); ++offset) {
    if (!first_bytes[as_bytes(bytes)[offset]] || !marks.contains(bytes.substr(offset, width)))
      continue;
    if (begin != bytes.npos)
      types[bytes.substr(begin, width)].add(bytes.substr(begin, offset - begin));
    begin = offset;
    offset += width;
  }
  return types;
}

// The second byte of the marks may be a length, which also fits after noise and where a mark stands in the data.
void add_sized_rules(const frame_types& types, std::vector<framing>& rules) {
  framing rule;
  std::set<std::int64_t> biases;
  for (const auto& [mark, type] : types) {
    rule.starts.emplace_back(mark);
    biases.insert(static_cast<std::int64_t>(most_frequent(type.sizes).first) -
                  as_bytes(mark).back());
  }
  rules.push_back(rule);
  if (mark_bytes(rule) < 2 || types.size() < 3 || biases.size() > 1) return;
  rule.length = {.offset = 1, .bias = *biases.begin()};
  rules.push_back(std::move(rule));
}

// Adds rules for each step at which the marks have few sizes.
void grow_marks(std::string_view bytes, mark_set marks, std::set<mark_set>& tried,
                std::vector<framing>& rules) {
  while (!marks.empty() && marks.size() <= max_sized_marks && tried.insert(marks).second) {
    const frame_types types = cut_at_marks(bytes, marks);
    // A first byte that all have is a mark by itself, which also fits the types that come later.
    if (types.size() > 1 && types.begin()->first[0] != types.rbegin()->first[0] &&
        have_few_sizes(types))
      add_sized_rules(types, rules);
    std::pair<std::string_view, std::size_t> next;
    for (const auto& [mark, type] : types)
      if (const auto found = type.follower(mark.size()); found.second > next.second) next = found;
    if (next.second > 0) marks.insert(next.first);
  }
}

// Returns the sequences that most often follow another byte than they did the last time, as the starts of frames do.
std::vector<std::string_view> likely_starts(std::string_view bytes, std::size_t width) {
  struct use {
    std::uint32_t changes = 0;
    std::uint32_t offset = 0;  // of the last one
  };
  std::vector<use> uses(pair_values);
  for (std::uint32_t offset = 1; offset + width <= bytes.size(); ++offset) {
    if (bytes[offset] == '\0') continue;
    use& seen = uses[read_unsigned(bytes.substr(offset, width), false)];
    if (seen.offset > 0 && bytes[seen.offset - 1] != bytes[offset - 1]) ++seen.changes;
    seen.offset = offset;
  }
  std::erase_if(uses, [](const use& seen) { return seen.changes < 2 * min_repeats; });
  std::ranges::stable_sort(uses, std::greater(), &use::changes);
  std::vector<std::string_view> starts;
  for (const use& seen : std::span(uses).first(std::min(uses.size(), max_sized_marks)))
    starts.push_back(bytes.substr(seen.offset, width));
  return starts;
}

// What follows a piece of one or two bytes is taken for the rest of its frame.
mark_set leading_marks(const stream_sample& sample, std::size_t width) {
  std::map<std::string_view, std::size_t> counts;
  bool is_rest = false;
  for (std::size_t begin = 0; const stream_sample::piece& piece : sample.pieces) {
    if (!is_rest) ++counts[std::string_view(sample.bytes).substr(begin, width)];
    is_rest = piece.end - std::exchange(begin, piece.end) <= 2;
  }
  mark_set marks;
  for (const auto& [mark, count] : counts)
    if (count >= std::max(min_repeats, sample.pieces.size() / 32) && mark.size() == width &&
        mark[0] != '\0')
      marks.insert(mark);
  return marks;
}

void count_pieces(const stream_sample& stream, std::size_t offset, frame_type& type) {
  const auto piece =
      std::ranges::upper_bound(stream.pieces, offset, {}, &stream_sample::piece::end);
  if (offset > 0 && (piece == stream.pieces.begin() || (piece - 1)->end != offset)) return;
  ++type.leading;
  if (piece->end == offset + 1 && piece + 1 != stream.pieces.end() && (piece + 1)->end > offset + 3)
    ++type.lone;
}

frame_types types_of(const trial& cut, const trial_input& input) {
  const auto has = [](const stream_sample& stream, std::string_view frame) {
    return std::less_equal()(stream.bytes.data(), frame.data()) &&
           std::less()(frame.data(), stream.bytes.data() + stream.bytes.size());
  };
  // The limit of the sample cuts the last frame.
  const std::size_t count = cut.frames.size() - (input.joined.is_full() ? 1 : 0);
  frame_types types;
  auto stream = input.streams.begin();
  std::string_view before;
  for (const std::string_view frame : std::span(cut.frames).first(count)) {
    for (; !has(*stream, frame); ++stream) before = {};
    const std::string_view mark = frame.substr(0, mark_bytes(cut.rule));
    frame_type& type = types[mark];
    type.add(frame);
    count_pieces(*stream, static_cast<std::size_t>(frame.data() - stream->bytes.data()), type);
    if (!before.empty()) {
      ++type.marks_before[before.substr(0, mark.size())];
      ++type.bytes_before[before.back()];
    }
    before = frame;
  }
  return types;
}

bool begins_pieces(const frame_type& type, const trial_input& input) {
  const double by_chance = ratio_of(input.joined.pieces.size(), input.joined.bytes.size());
  return type.leading >= 2 * min_repeats &&
         ratio_of(type.leading, type.frames.size()) > std::max(0.25, 3 * by_chance);
}

// A part of a frame always follows the same type, and a mark that begins too late the same byte.
bool follows_several(const frame_type& type) {
  const auto varies = [&](const auto& counts) {
    return type.frames.size() - most_frequent(counts).second >
           std::max(min_repeats, type.frames.size() / 16);
  };
  return varies(type.marks_before) && varies(type.bytes_before);
}

bool are_independent(const frame_types& types, const trial_input& input) {
  return std::ranges::all_of(types, [&](const auto& entry) {
    return begins_pieces(entry.second, input) || follows_several(entry.second);
  });
}

std::size_t count_inner_frames(const frame_types& types, const trial_input& input) {
  return sum_of(types, [&](const frame_type& type) {
    return begins_pieces(type, input) ? type.frames.size() - type.leading : 0;
  });
}

bool has_exact_sizes(const frame_types& types, const trial& cut) {
  const std::size_t sizes = sum_of(types, [](const frame_type& type) { return type.sizes.size(); });
  return cut.gaps == 0 && sizes == types.size();
}

void weigh_sizes(const frame_types& types, const trial& cut, mark_evidence& evidence) {
  if (cut.rule.length || cut.rule.size > 0) return;
  const auto followers = [&](const frame_type& type) {
    return type.follower(mark_bytes(cut.rule)).second;
  };
  if (sum_of(types, followers) > 0) {
    // The longer frames of a mark may each be several.
    evidence.predicts_ends = evidence.refutes_pieces = false;
    evidence.weight = 0.125;
  } else if (const std::size_t odd = sum_of(types, &frame_type::odd_frames); odd > 0) {
    evidence.doubt = concat({std::to_string(odd), " of ", std::to_string(cut.frames.size()),
                             " frames have an unusual size for their mark"});
    evidence.weight = 0.5;
  }
}

}  // namespace

std::vector<framing> sized_mark_candidates(const stream_sample& sample) {
  std::vector<framing> rules;
  std::set<mark_set> tried;
  for (const std::size_t width : {2U, 1U}) {
    grow_marks(sample.bytes, leading_marks(sample, width), tried, rules);
    for (const std::string_view start : likely_starts(sample.bytes, width))
      grow_marks(sample.bytes, {start}, tried, rules);
  }
  return rules;
}

mark_evidence weigh_marks(const trial& cut, const trial_input& input) {
  const framing& rule = cut.rule;
  const bool is_single = rule.starts.size() == 1;
  if (rule.starts.empty() || rule.checksum || input.is_text || cut.frames.size() < 8 ||
      cut.coverage() < 0.9 ||
      (is_single && std::min(cut.joined.size(), cut.aligned) * 4 < cut.frames.size()))
    return {};
  const frame_types types = types_of(cut, input);
  const bool has_lone_bytes = sum_of(types, &frame_type::lone) * 4 >= cut.frames.size();
  if (!have_few_sizes(types) || (is_single && !has_lone_bytes)) return {};
  // Whole messages also have their first bytes in their data. Then the sizes are less exact.
  const bool has_inner = count_inner_frames(types, input) >= min_repeats + cut.frames.size() / 64 &&
                         (has_lone_bytes || has_exact_sizes(types, cut));
  const bool is_free = are_independent(types, input);
  // One byte that is always alone may be an acknowledgement before a message.
  const bool is_torn = has_inner ? cut.joined.size() >= min_repeats : has_lone_bytes && !is_single;
  mark_evidence evidence{.predicts_ends = is_free && (has_inner || !is_single),
                         .contests_pieces = has_lone_bytes || (has_inner && is_free),
                         .refutes_pieces = is_free && is_torn && alike_second_pieces(cut) < 0.8};
  weigh_sizes(types, cut, evidence);
  return evidence;
}

bool has_only_several_marks(const framing& rule) {
  return rule.starts.size() > 1 && rule == framing{.starts = rule.starts};
}

}  // namespace troupe::frames
