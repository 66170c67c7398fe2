#include "actors/discovery/ingest/logs/frame_stream.hpp"

#include <troupe/support/hex.hpp>
#include <troupe/support/text.hpp>

#include <algorithm>

namespace troupe::logs {

std::string frame_rule::description() const {
  std::string text = concat({"the start mark ", to_hex(mark, " ")});
  if (width > 0)
    text += concat({checksum ? "," : " and", " the length at ", std::to_string(offset)});
  return checksum ? concat({text, " and ", checksum->name}) : text;
}

void frame_stream::add(log_record line) {
  if (taken_ > bytes_.size() / 2) bytes_.erase(0, std::exchange(taken_, 0));
  const byte_string bytes = std::exchange(line.bytes, {});
  bytes_ += as_text(bytes);
  line.lacks_boundaries = false;
  pieces_.push_back({std::move(line), bytes.size()});
}

bool frame_stream::may_begin_frame(std::size_t offset) const {
  return rule_.mark.starts_with(rest().substr(offset, rule_.mark.size()));
}

std::optional<std::size_t> frame_stream::size_by_length() const {
  const std::string_view text = rest();
  if (text.size() < rule_.offset + rule_.width) return std::nullopt;
  const std::size_t size =
      rule_.bias +
      read_unsigned(as_bytes(text.substr(rule_.offset, rule_.width)), rule_.little_endian);
  if (size < rule_.offset + rule_.width || size > max_frame_bytes) return 0;
  if (size > text.size()) return std::nullopt;
  std::size_t end = 0;
  for (const piece& part : pieces_) {
    // A line that begins with a long mark shows that a piece of this frame was lost.
    if (end > 0 && rule_.mark.size() > 1 && text.substr(end).starts_with(rule_.mark)) return 0;
    if ((end += part.size) >= size) break;
  }
  return end == size || may_begin_frame(size) ? size : 0;
}

std::optional<std::size_t> frame_stream::size_by_mark(bool is_last) {
  const std::string_view text = rest();
  const std::size_t mark_size = rule_.mark.size();
  std::optional<std::size_t> size;
  if (rule_.begins_within_lines) {
    const std::size_t found = text.substr(0, max_frame_bytes + mark_size)
                                  .find(rule_.mark, std::max(searched_bytes_, mark_size + 1));
    if (found != text.npos) size = found;
    searched_bytes_ = text.size() - std::min(text.size(), mark_size);
  }
  for (; !rule_.begins_within_lines && !size && searched_pieces_ + 1 < pieces_.size();
       ++searched_pieces_) {
    if (!is_last && searched_bytes_ + pieces_[searched_pieces_].size + mark_size > text.size())
      break;
    searched_bytes_ += pieces_[searched_pieces_].size;
    if (text.substr(searched_bytes_).starts_with(rule_.mark)) size = searched_bytes_;
  }
  if (!size && !is_last && text.size() <= max_frame_bytes) return std::nullopt;
  const std::string_view frame = text.substr(0, size.value_or(text.size()));
  const bool fits = frame.size() <= max_frame_bytes &&
                    (!rule_.checksum || rule_.checksum->holds(as_bytes(frame)));
  return fits ? frame.size() : 0;
}

std::optional<stream_part> frame_stream::take(bool is_last) {
  if (pieces_.empty()) return std::nullopt;
  const std::optional<std::size_t> size = !may_begin_frame(0) ? 0
                                          : rule_.width > 0   ? size_by_length()
                                                              : size_by_mark(is_last);
  if (!size && !is_last) return std::nullopt;
  if (size > 0U) return cut(*size, true);
  const std::string_view line = rest().substr(0, pieces_.front().size);
  return cut(std::min(rule_.ignores_lines ? line.find(rule_.mark, 1) : line.npos, line.size()),
             false);
}

stream_part frame_stream::cut(std::size_t size, bool is_frame) {
  stream_part part{.record = pieces_.front().marks,
                   .is_frame = is_frame,
                   .begins_line = !is_within_piece_,
                   .piece_sizes = {}};
  const auto bytes = as_bytes(rest().substr(0, size));
  part.record.bytes.assign(bytes.begin(), bytes.end());
  taken_ += size;
  searched_bytes_ = searched_pieces_ = 0;
  while (size > 0) {
    const std::size_t taken = part.piece_sizes.emplace_back(std::min(size, pieces_.front().size));
    size -= taken;
    is_within_piece_ = (pieces_.front().size -= taken) > 0;
    if (!is_within_piece_) pieces_.pop_front();
  }
  return part;
}

}  // namespace troupe::logs
