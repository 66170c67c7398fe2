#include "actors/discovery/ingest/frames/frame_edges.hpp"

#include <troupe/support/text.hpp>

#include <algorithm>

namespace troupe::frames {
namespace {

bool has_only_mark_and_size(const trial& cut) {
  const framing& rule = cut.rule;
  return !rule.checksum && rule.starts.size() == 1 && (rule.length || rule.size > 0) &&
         !cut.frames.empty();
}

bool nearly_all_end_with(const trial& cut, std::string_view bytes) {
  const auto count = std::ranges::count_if(
      cut.frames, [&](std::string_view frame) { return frame.ends_with(bytes); });
  return count * 10 >= std::ssize(cut.frames) * 9;
}

}  // namespace

bool tears_line_end(const trial& cut) {
  if (cut.rule.starts.size() != 1) return false;
  const std::string& mark = cut.rule.starts[0];
  if (mark.starts_with('\n')) return nearly_all_end_with(cut, "\r");
  const auto begins_line_end = [](std::string_view frame) { return frame.starts_with("\r\n"); };
  return !cut.rule.checksum && std::ranges::all_of(cut.frames, begins_line_end) &&
         !nearly_all_end_with(cut, "\r\n");
}

bool encloses_text(const trial& cut) {
  const auto is_enclosed_text = [](std::string_view frame) {
    return frame.size() > 2 && !is_text_byte(frame.front()) && !is_text_byte(frame.back()) &&
           std::ranges::all_of(as_bytes(frame.substr(1, frame.size() - 2)), is_text_byte);
  };
  return cut.rule.starts.size() == 1 && !cut.rule.end.empty() &&
         cut.skipped_bytes == cut.edge_bytes && std::ranges::all_of(cut.frames, is_enclosed_text);
}

std::optional<framing> with_leading_bytes(const trial& cut, const trial_input& input) {
  constexpr std::size_t max_leading_bytes = 8;
  if (!has_only_mark_and_size(cut) || !cut.rule.end.empty()) return std::nullopt;
  const std::string_view bytes = input.streams.front().bytes;
  const std::size_t size = bytes.find(cut.frames[0]);
  if (size < 2 || size > max_leading_bytes || !nearly_all_end_with(cut, bytes.substr(0, size)))
    return std::nullopt;
  framing rule = cut.rule;
  rule.starts[0].insert(0, bytes.substr(0, size));
  if (rule.length) rule.length->offset += size;
  return rule;
}

bool has_constant_edge(const trial& cut, const trial_input& input) {
  if (!has_only_mark_and_size(cut) || input.streams.front().bytes.starts_with(cut.frames[0]))
    return false;
  const std::string_view frame = cut.frames[cut.frames.size() / 2];
  return !frame.ends_with('\n') && nearly_all_end_with(cut, frame.substr(frame.size() - 1));
}

}  // namespace troupe::frames
