#include "actors/apps/discovery/ingest/frames/line_guard.hpp"

#include <algorithm>
#include <map>
#include <set>

namespace troupe::frames {
namespace {

// A mark within whole messages leads from each into the next, and is always as far from one of their ends.
bool is_shifted(const trial& cut) {
  std::set<std::size_t> first_sizes;
  std::set<std::size_t> last_sizes;
  for (const trial::joined_frame& frame : cut.joined) {
    first_sizes.insert(frame.first_size);
    last_sizes.insert(frame.last_size);
  }
  return std::min(first_sizes.size(), last_sizes.size()) < 3;
}

// Whether the second pieces begin as frames do.
bool joins_frames(const trial& cut) {
  const auto has_mark = [&](const trial::joined_frame& frame) {
    return frame.bytes.substr(frame.first_size)
        .starts_with(frame.bytes.substr(0, std::max<std::size_t>(mark_bytes(cut.rule), 1)));
  };
  return std::ranges::count_if(cut.joined, has_mark) * 3 > std::ssize(cut.joined) + 2;
}

// Whether most lines state their own size, and the others add up to theirs. A logger that begins a line at each
// mark also does so within data. Lines that add up only with a whole frame were cut short, and do not count.
bool joins_broken_lines(const trial& cut) {
  const framing& rule = cut.rule;
  if (!rule.length || mark_bytes(rule) < 2 || cut.whole_pieces * 2 <= cut.frames.size())
    return false;
  const auto ends_with_frame = [&](const trial::joined_frame& frame) {
    const std::string_view last = frame.bytes.substr(frame.bytes.size() - frame.last_size);
    return last.starts_with(frame.bytes.substr(0, mark_bytes(rule))) &&
           stated_size(*rule.length, last) == last.size();
  };
  return cut.gaps * 4 < cut.joined.size() && cut.distinct_sizes() > 1 &&
         std::ranges::none_of(cut.joined, ends_with_frame);
}

// Whether frames go on through several pieces of one size, as a link with small packets sends them.
bool is_fragmented(const trial& cut) {
  if (!cut.rule.length || cut.joined.empty() || cut.aligned < cut.frames.size()) return false;
  const std::size_t full = cut.joined[0].first_size;
  const auto is_full = [&](const trial::joined_frame& frame) {
    return frame.first_size == full && frame.last_size <= full &&
           frame.bytes.size() == full * (frame.pieces - 1) + frame.last_size;
  };
  return std::ranges::all_of(cut.joined, is_full) &&
         std::ranges::max(cut.joined, {}, &trial::joined_frame::pieces).pieces > 2;
}

// Whether a rule has what it takes to change lines that look like messages.
bool fits_messages(const trial& cut, bool ignores_lines) {
  const std::size_t changes = cut.joined.size() + cut.splits;
  const bool is_chain = cut.gaps * 4 <= changes + 4;
  // Where only a checksum ends frames, it also finds some across the lines of other senders.
  const bool is_bounded = cut.rule.length || cut.rule.size > 0 || !cut.rule.end.empty();
  const double right_ratio = cut.coverage() * (1 - ratio_of(cut.damaged_bytes, cut.frame_bytes));
  if (!is_bounded && right_ratio < 0.75) return false;
  if (ignores_lines) return is_chain && cut.rule.checksum && !cut.rule.starts.empty();
  // Records within a line that fits no frame may look like frames themselves.
  return cut.rule.checksum || (is_chain && cut.strays * 4 <= changes);
}

}  // namespace

bool has_full_pieces(const trial& cut) {
  constexpr std::size_t min_piece_bytes = 20;
  if (cut.joined.size() < 3 || cut.aligned < cut.frames.size()) return false;
  const std::size_t full = cut.joined[0].first_size;
  const auto is_full = [&](const trial::joined_frame& frame) {
    return frame.first_size == full && frame.last_size < full &&
           frame.bytes.size() == full * (frame.pieces - 1) + frame.last_size;
  };
  return full >= min_piece_bytes && std::ranges::all_of(cut.joined, is_full);
}

double alike_second_pieces(const trial& cut) {
  std::map<char, std::size_t> counts;
  std::size_t max_count = 0;
  for (const trial::joined_frame& frame : cut.joined)
    if (frame.first_size > 2)
      max_count = std::max(max_count, ++counts[frame.bytes[frame.first_size]]);
  return max_count > 1 ? ratio_of(max_count, cut.joined.size()) : 0;
}

line_guard::line_guard(const trial_input& input, bool may_be_frames)
    : input_(input),
      lines_(input, {.lines = true}),
      may_be_frames_(may_be_frames),
      likeness_bits_(lines_.likeness_bits(input)),
      are_alike_(may_be_frames &&
                 likeness_bits_ > 2.0 * static_cast<double>(lines_.frames.size()) + 8) {}

bool line_guard::are_changed_by(const trial& cut) const {
  return cut.joins_or_splits() || (cut.changed_frames() > 0 && !are_alike_);
}

bool line_guard::are_ignored_by(const trial& cut) const {
  return cut.aligned * 2 < std::min(cut.frames.size(), lines_.frames.size());
}

bool line_guard::contain_marks_of(const trial& cut) const {
  return are_alike_ && are_ignored_by(cut) && is_shifted(cut);
}

bool line_guard::begin_frames_of(const trial& cut) const {
  const framing& rule = cut.rule;
  if (!may_be_frames_ || rule.lines || rule.whole_lines || rule.pause.count() > 0) return false;
  if (cut.alignment_bits(input_) <= static_cast<double>(cut.frames.size())) return false;
  if (rule.checksum) return cut.aligned == cut.frames.size() && cut.gaps > 0;
  if (joins_broken_lines(cut)) return false;
  const bool is_only_mark = !rule.length && rule.size == 0 && rule.end.empty();
  return !rule.starts.empty() &&
         ratio_of(cut.aligned, cut.frames.size()) > (is_only_mark ? 0.5 : 0.95);
}

bool line_guard::yield_to(const trial& cut) const {
  const framing& rule = cut.rule;
  if (!are_changed_by(cut) || joins_broken_lines(cut)) return true;
  if (contain_marks_of(cut) || joins_frames(cut)) return false;
  const bool are_ignored = are_ignored_by(cut);
  if (are_alike_ && !fits_messages(cut, are_ignored)) return false;
  const bool joins_responses = alike_second_pieces(cut) >= 0.8 && !is_fragmented(cut);
  if (rule.checksum)
    return !joins_responses || rule.length || rule.checksum->from < cut.joined[0].first_size;
  if (rule.pause.count() > 0) return false;
  if (rule.starts.size() == 1) return !joins_responses && !(are_ignored && is_shifted(cut));
  return !are_alike_ && lines_.frames.size() >= 8 && cut.aligned * 2 < lines_.frames.size();
}

}  // namespace troupe::frames
