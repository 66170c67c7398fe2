#include "actors/discovery/ingest/logs/frame_search.hpp"

#include <troupe/support/text.hpp>

#include <algorithm>
#include <map>
#include <set>

namespace troupe::logs {
namespace {

constexpr std::size_t min_frames = 3;
constexpr std::size_t max_length_offset = 8;
constexpr std::size_t max_bias = 16;

// The beginning of the flow that sends most.
struct sender_sample {
  sender_sample(const record_queue& sample, direction sender) {
    constexpr std::size_t max_pieces = 2048;
    constexpr std::size_t max_bytes = 4 * max_frame_bytes;
    const auto is_own = [&](const log_record& record) {
      return !record.link_type && !record.bytes.empty() &&
             record.dir.value_or(direction::client_to_server) == sender;
    };
    std::map<std::string_view, std::size_t> bytes_by_flow;
    for (const log_record& record : sample)
      if (is_own(record)) bytes_by_flow[record.flow] += record.bytes.size();
    const auto largest =
        std::ranges::max_element(bytes_by_flow, {}, [](const auto& flow) { return flow.second; });
    for (const log_record& record : sample) {
      if (!is_own(record) || record.flow != largest->first) continue;
      if (pieces.size() == max_pieces || stream.size() == max_bytes) break;
      pieces.push_back(as_text(record.bytes).substr(0, max_bytes - stream.size()));
      stream += pieces.back();
    }
  }

  // Whether most lines begin with one of two bytes, as messages do.
  [[nodiscard]] bool has_similar_lines() const {
    std::array<std::size_t, 256> counts{};
    for (const std::string_view piece : pieces) ++counts[as_bytes(piece)[0]];
    counts[0] = 0;
    std::ranges::sort(counts, std::greater());
    return pieces.size() >= 8 && (counts[0] + counts[1]) * 3 > pieces.size() * 2;
  }

  std::vector<std::string_view> pieces;
  std::string stream;
};

void add_most_frequent(const std::map<std::string_view, std::size_t>& counts, std::size_t number,
                       std::set<std::string_view>& marks) {
  std::vector<std::pair<std::string_view, std::size_t>> sorted(counts.begin(), counts.end());
  std::erase_if(sorted, [](const auto& entry) {
    return entry.second < min_frames ||
           entry.first.find_first_not_of('\0') == std::string_view::npos;
  });
  std::ranges::stable_sort(sorted, std::greater(), [](const auto& entry) { return entry.second; });
  for (std::size_t i = 0; i < std::min(number, sorted.size()); ++i) marks.insert(sorted[i].first);
}

std::set<std::string_view> possible_marks(const sender_sample& sample) {
  const std::string_view stream = sample.stream;
  std::set<std::string_view> marks{stream.substr(0, 1), stream.substr(0, 2)};
  for (const std::size_t size : {1U, 2U}) {
    std::map<std::string_view, std::size_t> counts;
    for (std::size_t offset = 0; const std::string_view piece : sample.pieces)
      ++counts[stream.substr(std::exchange(offset, offset + piece.size()), size)];
    add_most_frequent(counts, 2, marks);
  }
  std::map<std::string_view, std::size_t> pairs;
  for (std::size_t offset = 0; offset + 2 <= std::min(stream.size(), max_frame_bytes / 2); ++offset)
    ++pairs[stream.substr(offset, 2)];
  add_most_frequent(pairs, 3, marks);
  std::erase_if(marks,
                [](std::string_view mark) { return mark.find_first_not_of('\0') == mark.npos; });
  return marks;
}

// Sets the bias with which most lengths lead from one mark to another. Returns false if few do.
bool find_bias(std::string_view stream, std::span<const std::size_t> marks, frame_rule& rule) {
  std::array<std::size_t, max_bias + 1> votes{};
  for (const std::size_t mark : marks) {
    if (mark + rule.offset + rule.width > stream.size()) break;
    const std::size_t end =
        mark +
        read_unsigned(as_bytes(stream.substr(mark + rule.offset, rule.width)), rule.little_endian);
    for (std::size_t bias = 0; bias <= max_bias && end + bias <= stream.size(); ++bias)
      if (end + bias >= mark + rule.offset + rule.width &&
          (end + bias == stream.size() || stream.substr(end + bias).starts_with(rule.mark)))
        ++votes[bias];
  }
  rule.bias = static_cast<std::size_t>(std::ranges::max_element(votes) - votes.begin());
  return votes[rule.bias] >= std::max(min_frames, marks.size() * 2 / 5);
}

std::vector<frame_rule> possible_rules(std::string_view stream, std::string_view mark) {
  constexpr std::size_t max_marks = 64;
  std::vector<std::size_t> marks;
  for (auto offset = stream.find(mark); offset != stream.npos && marks.size() < max_marks;
       offset = stream.find(mark, offset + mark.size()))
    marks.push_back(offset);
  if (marks.size() < min_frames) return {};
  std::vector<frame_rule> rules{{.mark = std::string(mark), .begins_within_lines = false}};
  if (mark.size() > 1) rules.push_back({.mark = std::string(mark)});
  for (std::size_t offset = mark.size(); offset <= max_length_offset; ++offset) {
    for (const auto& [width, little_endian] : {std::pair(1U, false), {2U, false}, {2U, true}}) {
      frame_rule rule{.mark = std::string(mark),
                      .offset = offset,
                      .width = width,
                      .little_endian = little_endian};
      if (find_bias(stream, marks, rule)) rules.push_back(std::move(rule));
    }
  }
  return rules;
}

// What a rule makes of the sample.
struct frame_trial {
  frame_trial(const sender_sample& sample, const frame_rule& rule) {
    frame_stream stream(rule);
    for (const std::string_view piece : sample.pieces)
      stream.add({.bytes = {piece.begin(), piece.end()}});
    bool follows_gap = false;
    while (auto part = stream.take(true)) {
      if (std::exchange(follows_gap, !part->is_frame) && part->is_frame && !frames.empty()) ++gaps;
      if (!part->is_frame && part->record.bytes.size() > 2) ++misfits;
      if (part->is_frame) add_frame(*std::move(part));
    }
  }

  void add_frame(stream_part frame) {
    const bool is_joined = frame.piece_sizes.size() > 1;
    bytes += frame.record.bytes.size();
    sizes.insert(frame.record.bytes.size());
    if (frame.begins_line) ++aligned;
    if (is_joined) joined.push_back(frame);
    if (frame.begins_line && !is_joined) {
      ++within_a_line;
    } else {
      changed.push_back(frame.record.bytes);
    }
    frames.push_back(std::move(frame.record.bytes));
  }

  [[nodiscard]] bool explains(const sender_sample& sample, const frame_rule& rule) const {
    return frames.size() >= min_frames && bytes * 4 >= sample.stream.size() * 3 &&
           misfits <= frames.size() + 2 && !joins_frames(rule.mark);
  }

  [[nodiscard]] bool changes_lines() const { return !changed.empty(); }

  // A mark within whole messages leads from each into the next, and is always as far from one of their ends.
  [[nodiscard]] bool is_shifted() const {
    std::set<std::size_t> first_sizes;
    std::set<std::size_t> last_sizes;
    for (const stream_part& part : joined) {
      first_sizes.insert(part.piece_sizes.front());
      last_sizes.insert(part.piece_sizes.back());
    }
    return std::min(first_sizes.size(), last_sizes.size()) < 3;
  }

  [[nodiscard]] std::size_t distinct_frames() const {
    std::set<std::string_view> distinct;
    for (const byte_string& frame : frames) distinct.insert(as_text(frame));
    return distinct.size();
  }

  // Whether the second pieces are frames themselves.
  [[nodiscard]] bool joins_frames(std::string_view mark) const {
    const auto has_mark = [&](const stream_part& part) {
      return as_text(part.record.bytes).substr(part.piece_sizes[0]).starts_with(mark);
    };
    return std::ranges::count_if(joined, has_mark) * 3 > std::ssize(joined);
  }

  // Whether the second pieces begin alike, as responses to the first ones would.
  [[nodiscard]] bool joins_messages(std::size_t percent) const {
    std::map<std::uint8_t, std::size_t> counts;
    std::size_t max_count = 0;
    for (const stream_part& part : joined)
      if (part.piece_sizes[0] > 2)
        max_count = std::max(max_count, ++counts[part.record.bytes[part.piece_sizes[0]]]);
    return max_count > 1 && max_count * 100 >= joined.size() * percent;
  }

  // Whether frames are cut as Bluetooth cuts them: into full pieces and a shorter rest.
  [[nodiscard]] bool has_even_pieces() const {
    constexpr std::size_t min_piece_bytes = 20;
    const std::size_t full = joined.empty() ? 0 : joined[0].piece_sizes[0];
    const auto is_even = [&](const stream_part& part) {
      return part.piece_sizes.back() < full &&
             std::ranges::count(part.piece_sizes, full) + 1 == std::ssize(part.piece_sizes);
    };
    return full >= min_piece_bytes && joined.size() >= min_frames &&
           (misfits <= 1 || misfits * 4 <= joined.size()) && std::ranges::all_of(joined, is_even);
  }

  std::vector<byte_string> frames;
  std::vector<byte_string> changed;  // the frames that do not begin a line, or do not end in it
  std::vector<stream_part> joined;
  std::set<std::size_t> sizes;
  std::size_t bytes = 0;
  std::size_t misfits = 0;
  std::size_t gaps = 0;           // between frames
  std::size_t aligned = 0;        // frames at the beginning of a line
  std::size_t within_a_line = 0;  // those of them that end in it
};

bool mostly_holds(const frame_checksum& checksum, std::span<const byte_string> frames) {
  std::size_t failures = 0;
  std::set<std::uint8_t> values;
  for (const byte_string& frame : frames) {
    if (!checksum.holds(frame)) {
      if (++failures * 4 > frames.size()) return false;
    } else {
      values.insert(frame[frame.size() - checksum.end_mark_bytes - 1]);
    }
  }
  return values.size() >= min_frames;
}

bool place_checksum(frame_checksum& checksum, std::span<const byte_string> frames) {
  for (checksum.end_mark_bytes = 0; checksum.end_mark_bytes <= 2; ++checksum.end_mark_bytes) {
    for (checksum.from = 0; checksum.from <= 4; ++checksum.from) {
      checksum.little_endian = false;
      if (mostly_holds(checksum, frames)) return true;
      checksum.little_endian = true;
      if (checksum.width > 1 && mostly_holds(checksum, frames)) return true;
    }
  }
  return false;
}

std::optional<frame_checksum> find_checksum(const frame_trial& trial, const frame_rule& rule) {
  const std::vector<byte_string>& evidence = rule.width > 0 ? trial.frames : trial.changed;
  constexpr std::size_t max_frames = 8;
  std::vector<byte_string> frames;
  for (std::size_t i = 0; i < evidence.size() && frames.size() < max_frames; ++i)
    if (std::ranges::find(frames, evidence[i]) == frames.end()) frames.push_back(evidence[i]);
  for (const common_checksum& known : common_checksums()) {
    frame_checksum checksum{known};
    if (frames.size() < min_frames || !place_checksum(checksum, frames)) continue;
    // Two messages that each have an XOR have one together, too.
    const auto whole_pieces = std::ranges::count_if(trial.joined, [&](const stream_part& part) {
      return checksum.holds(std::span(part.record.bytes).first(part.piece_sizes[0]));
    });
    if (whole_pieces * 2 <= std::ssize(trial.joined)) return checksum;
  }
  return std::nullopt;
}

// Some of so many checksums fit a few frames by chance, or the response behind a short request.
bool has_evident_checksum(const frame_rule& rule, const frame_trial& trial) {
  if (!rule.checksum) return false;
  const bool may_join_messages = trial.joins_messages(80);
  if (may_join_messages && rule.width == 0 && rule.checksum->from >= trial.joined[0].piece_sizes[0])
    return false;
  if (rule.mark.size() < 2 || may_join_messages) return trial.distinct_frames() >= 8;
  return rule.width > 0 || rule.checksum->width > 1 || trial.distinct_frames() >= 5;
}

bool is_evident(const frame_rule& rule, const frame_trial& trial) {
  if (has_evident_checksum(rule, trial)) return true;
  // A wrong length ends at the end of some line now and then, but seldom at the next mark.
  const bool is_chain = trial.gaps * 4 <= trial.frames.size();
  const bool is_long = trial.frames.size() >= 8;
  const bool has_enough = rule.mark.size() > 1 ? is_chain || is_long : is_chain && is_long;
  if (!has_enough) return false;
  if (rule.width > 0 && trial.sizes.size() >= 3) return !trial.joins_messages(80);
  if (rule.mark.size() < 2 || !trial.changes_lines() || trial.joins_messages(50)) return false;
  const bool is_mostly_whole = trial.within_a_line * 2 > trial.frames.size();
  return (trial.has_even_pieces() && trial.aligned == trial.frames.size()) ||
         (rule.width > 0 && (is_mostly_whole || (trial.sizes.size() == 2 && is_long)));
}

using rule_rank = std::tuple<bool, bool, std::size_t, std::size_t, std::size_t>;

// Completes the rule and returns its rank, unless it is not evident.
std::optional<rule_rank> evaluate(const sender_sample& sample, frame_rule& rule,
                                  int& checksum_searches) {
  frame_trial trial(sample, rule);
  rule.ignores_lines = trial.aligned * 2 < std::min(trial.frames.size(), sample.pieces.size());
  if (rule.ignores_lines && (trial.is_shifted() || sample.has_similar_lines())) return std::nullopt;
  if (!rule.ignores_lines && trial.misfits > 0) trial = frame_trial(sample, rule);
  if (!trial.explains(sample, rule)) return std::nullopt;
  // Without a length, only the checksum shows that the changes are right, and it rejects the wrong ones.
  if (trial.changes_lines() && checksum_searches-- > 0) rule.checksum = find_checksum(trial, rule);
  if (rule.checksum && rule.width == 0) {
    trial = frame_trial(sample, rule);
    const bool is_confirmed =
        trial.misfits * 4 <= trial.changed.size() + 4 && trial.explains(sample, rule);
    if (!is_confirmed) return std::nullopt;
  }
  if (!is_evident(rule, trial)) return std::nullopt;
  rule.begins_within_lines = trial.aligned < trial.frames.size();
  return rule_rank(rule.checksum.has_value(), rule.width > 0, trial.bytes, trial.aligned,
                   rule.mark.size());
}

}  // namespace

std::optional<frame_rule> find_frame_rule(const record_queue& sample, direction sender) {
  const sender_sample own(sample, sender);
  std::optional<frame_rule> best;
  std::optional<rule_rank> best_rank;
  int checksum_searches = 48;
  for (const std::string_view mark : possible_marks(own)) {
    for (frame_rule& rule : possible_rules(own.stream, mark)) {
      if (const auto rank = evaluate(own, rule, checksum_searches); rank > best_rank) {
        best_rank = rank;
        best = std::move(rule);
      }
    }
  }
  return best;
}

}  // namespace troupe::logs
