#include "actors/apps/discovery/ingest/frames/frame_doubts.hpp"

#include <troupe/support/text.hpp>

#include <cmath>

#include "actors/apps/discovery/ingest/frames/cut_audit.hpp"
#include "actors/apps/discovery/ingest/frames/frame_edges.hpp"
#include "actors/apps/discovery/ingest/frames/sized_marks.hpp"

namespace troupe::frames {
namespace {

std::string percent(double fraction) {
  return std::to_string(static_cast<int>(fraction * 100)) + " %";
}

// For noise that no audit has looked at.
std::string doubt_after_noise(const framing& rule, std::uint64_t flaws) {
  const bool is_counted = rule.length || rule.size > 0;
  const bool is_enclosed = !rule.starts.empty() && is_usual_end(rule) && rule.starts[0] != rule.end;
  if (flaws == 0 || (is_counted ? !rule.starts.empty() : is_enclosed || rule.whole_lines))
    return {};
  return concat({is_counted ? "frames have no mark" : "frames state no length",
                 ", so those next to noise may be wrong, in ", std::to_string(flaws),
                 flaws == 1 ? " place" : " places"});
}

// One frame does not prove an escape, but it may be lost without it.
bool loses_escaped_frame(const trial& cut, const trial_input& input) {
  framing rule = cut.rule;
  rule.escape = usual_escape(rule);
  if (!rule.checksum || rule.escape == cut.rule.escape) return false;
  const trial escaped(input, std::move(rule));
  return escaped.checked_frames() > cut.checked_frames() && escaped.frames != cut.frames;
}

}  // namespace

std::string misfit(const trial& cut) {
  if (cut.frames.empty()) return "no frame fits the framing";
  if (cut.coverage() < 0.9)
    return concat({percent(1 - cut.coverage()), " of the bytes fit no frame"});
  if (cut.damaged * 10 > cut.frames.size())
    return concat({"the checksum is wrong in ", percent(ratio_of(cut.damaged, cut.frames.size())),
                   " of the frames"});
  if (cut.damaged_bytes * 5 > cut.frame_bytes)
    return concat({percent(ratio_of(cut.damaged_bytes, cut.frame_bytes)),
                   " of the bytes are in frames with a wrong checksum"});
  return {};
}

std::string doubt_about_ends(const trial& cut, const trial_input& input) {
  if (cut.may_begin_with_cut_frame())
    return "the first frame has only zeros, so it may be the end of a cut one";
  const framing& rule = cut.rule;
  if ((!rule.starts.empty() || rule.end.empty()) && !is_usual_end(rule) &&
      cut.stops_before_end_mark())
    return "the last frame lacks the end mark, which may be a part of the start mark";
  if (ends_with_next_mark(cut, input))
    return "the constant bytes behind the checksum may be a part of the start mark";
  if (loses_escaped_frame(cut, input))
    return "a further frame has a right checksum if bytes are escaped";
  if (may_tear_flags(cut))
    return "frames begin with a mark twice, and the first may be the end of the frame before";
  const bool has_only_marks =
      !rule.length && rule.size == 0 && rule.end.empty() && rule.pause.count() == 0;
  if (has_only_marks && cut.has_checked_beginnings())
    return "the checksum also holds within frames, so each may be several";
  if (cut.damaged > 0 && rule.starts.size() > 1)
    return "frames have no common mark, so those with a wrong checksum may be noise";
  if (!is_auditable(rule)) return doubt_after_noise(rule, cut.gaps + cut.damaged);
  const cut_audit found = audit(cut, input);
  if (found.doubtful_frames == 0) return {};
  return concat({std::to_string(found.doubtful_frames), " of ", std::to_string(cut.frames.size()),
                 " frames may be wrong, since the bytes allow another cut, first at byte ",
                 std::to_string(found.first_offset)});
}

std::string doubt_behind_sample(const finding& found, std::uint64_t unseen_flaws,
                                std::uint64_t unseen_bytes) {
  constexpr double min_chance_cuts = 0.1;
  if (std::string reason = doubt_after_noise(*found.rule, unseen_flaws); !reason.empty())
    return reason;
  if (unseen_bytes > 0 && has_only_several_marks(*found.rule))
    return "frames have only their marks, and their sizes were only checked in the first 32 KiB";
  const double cuts = found.chance_cuts * ratio_of(unseen_bytes, found.bytes);
  if (cuts < min_chance_cuts) return {};
  return concat({"frames state no length, so the checksum may end about ",
                 std::to_string(std::llround(std::ceil(cuts))), " of them too early by chance"});
}

}  // namespace troupe::frames
