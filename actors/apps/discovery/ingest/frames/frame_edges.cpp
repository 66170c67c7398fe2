#include "actors/apps/discovery/ingest/frames/frame_edges.hpp"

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

bool is_usual_end(const framing& rule) {
  constexpr auto usual =
      std::to_array<std::string_view>({"\r\n", "\n", "\r", "\x03", "\x10\x03", "\x16"});
  return std::ranges::count(usual, rule.end) > 0 || rule.end == "~" || rule.end == "\xc0";
}

escaping usual_escape(const framing& rule) {
  if (rule.length || rule.size > 0) return rule.escape;
  const std::string_view flag = rule.starts.empty() ? rule.end : rule.starts[0];
  if (flag == "~") return escaping::hdlc;
  if (flag == "\xc0") return escaping::slip;
  return flag.size() == 1 && flag[0] == '\0' ? escaping::cobs : rule.escape;
}

bool tears_line_end(const trial& cut) {
  if (cut.rule.starts.size() != 1) return false;
  const std::string& mark = cut.rule.starts[0];
  if (mark.starts_with('\n')) return nearly_all_end_with(cut, "\r");
  const auto begins_line_end = [](std::string_view frame) { return frame.starts_with("\r\n"); };
  return !cut.rule.checksum && std::ranges::all_of(cut.frames, begins_line_end) &&
         !nearly_all_end_with(cut, "\r\n");
}

bool may_tear_flags(const trial& cut) {
  const auto is_doubled = [](std::string_view frame) {
    return frame.size() > 1 && frame[0] == frame[1];
  };
  return cut.lone_marks > 0 && cut.rule.end.empty() &&
         std::ranges::count_if(cut.frames, is_doubled) * 10 > std::ssize(cut.frames) * 9;
}

bool ends_with_next_mark(const trial& cut, const trial_input& input) {
  if (!cut.rule.checksum || cut.rule.checksum->trailing_bytes == 0) return false;
  std::array<std::size_t, 256> last_bytes{};
  std::array<std::size_t, 256> bytes_before{};
  for (const std::string_view frame : cut.frames) {
    ++last_bytes[as_bytes(frame).back()];
    const auto begins = [&](const stream_sample& stream) {
      return stream.bytes.data() == frame.data();
    };
    if (std::ranges::none_of(input.streams, begins)) ++bytes_before[*(as_bytes(frame).data() - 1)];
  }
  const auto usual =
      static_cast<std::size_t>(std::ranges::max_element(last_bytes) - last_bytes.begin());
  return last_bytes[usual] * 2 > cut.frames.size() && bytes_before[usual] > last_bytes[usual];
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
