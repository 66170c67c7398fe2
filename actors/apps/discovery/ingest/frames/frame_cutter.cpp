#include "actors/apps/discovery/ingest/frames/frame_cutter.hpp"

#include <algorithm>
#include <utility>

#include "actors/apps/discovery/ingest/frames/frame_check.hpp"

namespace troupe::frames {
namespace {

// So many bytes stay before the rest, to see whether an end mark precedes it.
constexpr std::size_t remembered_bytes = 64;

// A checksum of one byte does not find the end of its frame before more noise than this.
constexpr std::size_t max_noise_bytes = 16;

struct frame_match {
  std::size_t size = 0;  // 0 means that there is no frame
  bool holds = false;    // by its checksum, if there is one
};

// Whether a packet has a whole frame at its beginning, and possible lengths behind it.
bool begins_with_frame(std::string_view packet, const length_field& field) {
  for (bool has_frame = false;; has_frame = true) {
    const std::optional<std::size_t> size = stated_size(field, packet);
    if (!size || *size == 0 || *size > packet.size()) return size && has_frame;
    packet.remove_prefix(*size);
  }
}

}  // namespace

// Looks at the bytes that have arrived. Positions are offsets into `bytes_`. If it needed later bytes,
// `awaited()` is set, and the answers are void.
class frame_cutter::reader {
 public:
  reader(const frame_cutter& cutter, bool is_last)
      : cutter_(cutter),
        rule_(cutter.rule_),
        check_(cutter.checksum_.get()),
        text_(cutter.bytes_),
        is_last_(is_last),
        is_counted_(rule_.length || rule_.size > 0),
        checksum_bits_(check_ != nullptr ? check_->bits() : 0),
        bits_(checksum_bits_ + (rule_.starts.empty() ? 0 : 8 * rule_.starts[0].size()) +
              (is_counted_ ? 8 * rule_.end.size() : 0)) {}

  [[nodiscard]] std::size_t awaited_bytes() const {
    return awaited_ == 0 ? 0 : awaited_ - cutter_.taken_;
  }

  [[nodiscard]] frame_match next_frame() {
    const bool follows_pieces = rule_.lines || rule_.pause.count() > 0;
    return follows_pieces ? piece_frame() : credible_frame(cutter_.taken_);
  }

  [[nodiscard]] std::size_t size_to_cut(const frame_match& frame) {
    return frame.size > 0 ? frame.size : noise_size();
  }

  // Skipped bytes end with their piece, so that a line which fits no frame stays as it is.
  [[nodiscard]] std::size_t noise_size() {
    const std::size_t limit =
        std::min<std::size_t>(cutter_.pieces_.front().offset - cutter_.offset_, max_frame_bytes);
    std::size_t size = 1;
    while (size < limit && awaited_ == 0 && credible_frame(cutter_.taken_ + size).size == 0) ++size;
    return size;
  }

  // Returns the frame at a position if it is credible. The less a frame shows by itself, the more its
  // neighbours must confirm it.
  frame_match credible_frame(std::size_t position) {
    const bool is_front = position == cutter_.taken_;
    const bool follows_frame = is_front && cutter_.follows_frame_;
    const bool is_expected = follows_frame || (is_front && cutter_.begins_stream_);
    if (!is_expected && !may_resume(position)) return {};
    const frame_match frame = match(position, is_expected);
    if (frame.size == 0 || (!frame.holds && !follows_frame)) return {};
    return is_confirmed(position, frame, is_expected) ? frame : frame_match{};
  }

  // Returns the frame that a line or a pause ends.
  frame_match piece_frame() {
    const std::deque<piece_end>& pieces = cutter_.pieces_;
    std::size_t last = 0;
    const auto size = [&] {
      return static_cast<std::size_t>(pieces[last].offset - cutter_.offset_);
    };
    for (; !rule_.lines && size() < max_frame_bytes; ++last) {
      if (last + 1 == pieces.size()) {
        await_more(cutter_.taken_);
        break;
      }
      const piece_time& time = pieces[last].time;
      const piece_time& next_time = pieces[last + 1].time;
      if (!time || !next_time || *next_time - *time > rule_.pause) break;
    }
    const std::string_view frame = text_.substr(cutter_.taken_, size());
    const auto begins = [&](const std::string& mark) { return frame.starts_with(mark); };
    fits_marks_ = frame.ends_with(rule_.end) &&
                  (rule_.starts.empty() || std::ranges::any_of(rule_.starts, begins));
    return {frame.size(), check_ == nullptr || check_->holds(frame)};
  }
  [[nodiscard]] bool fits_marks() const { return fits_marks_; }

 private:
  bool has(std::size_t end) {
    if (end > text_.size() && !is_last_ && awaited_ == 0) awaited_ = end;
    return end <= text_.size();
  }

  // Waits for a quarter more, so that small pieces do not cause a new search each.
  void await_more(std::size_t position) { has(text_.size() + 1 + (text_.size() - position) / 4); }

  bool has_mark(std::size_t position, std::string_view mark) {
    return has(position + 1) && text_[position] == mark[0] && has(position + mark.size()) &&
           text_.substr(position, mark.size()) == mark;
  }

  [[nodiscard]] bool begins_piece(std::size_t position) const {
    if (position == cutter_.taken_) return cutter_.begins_piece_;
    return std::ranges::binary_search(cutter_.pieces_, cutter_.offset_ + position - cutter_.taken_,
                                      {}, &piece_end::offset);
  }

  // Returns the size of the start mark, or `nullopt` if no frame can begin there.
  std::optional<std::size_t> start_size(std::size_t position) {
    std::optional<std::size_t> size;
    if (rule_.starts.empty()) size = 0;
    for (const std::string& mark : rule_.starts)
      if (!size && has_mark(position, mark)) size = mark.size();
    return size && rule_.whole_lines && !begins_piece(position) ? std::nullopt : size;
  }

  [[nodiscard]] bool may_resume(std::size_t position) const {
    if (!rule_.starts.empty() || checksum_bits_ >= 16) return true;
    if (!is_counted_ && !rule_.end.empty()) return text_.substr(0, position).ends_with(rule_.end);
    return bits_ > 0 || begins_piece(position);
  }

  [[nodiscard]] bool suffices_alone(bool is_expected) const {
    if (check_ == nullptr) return bits_ == 0 || !is_counted_;
    if (!is_counted_ && rule_.starts.empty() && rule_.end.empty())
      return is_expected || checksum_bits_ > 16;
    return bits_ >= 24 || (is_expected && !is_counted_);
  }

  bool is_confirmed(std::size_t position, const frame_match& frame, bool is_expected) {
    if (frame.holds && suffices_alone(is_expected)) return true;
    const bool is_anchored = frame.holds && (is_expected || bits_ >= 16);
    const bool is_continued = continues(position + frame.size);
    if (is_anchored == is_continued) return is_anchored;
    return !hides_frame(position, frame.size);
  }

  bool continues(std::size_t position) {
    position += cutter_.padding_bytes(position);
    if (!has(position + 1)) return true;
    if (check_ == nullptr && !rule_.starts.empty()) return start_size(position).has_value();
    return match(position, false).holds;
  }

  // Whether a confirmed frame begins within these bytes, as it does if some of them were lost.
  bool hides_frame(std::size_t position, std::size_t size) {
    const std::size_t end = position + std::min(size, max_uncertain_bytes);
    for (std::size_t inner = position + 1; inner < end && awaited_ == 0; ++inner) {
      if (!may_resume(inner)) continue;
      const frame_match frame = match(inner, false);
      if (frame.holds && continues(inner + frame.size)) return true;
    }
    return false;
  }

  frame_match match(std::size_t position, bool is_expected) {
    const std::optional<std::size_t> mark_size = start_size(position);
    if (!mark_size) return {};
    if (is_counted_) return counted(position, *mark_size, is_expected);
    if (!rule_.starts.empty() || !rule_.end.empty()) return delimited(position, *mark_size);
    if (check_ == nullptr) return {};
    has(position + frame_check::max_sought_bytes);
    const std::size_t size = check_->first_end(text_.substr(position));
    return {size > 0 && ends_with_next_frame(position, size) ? size - 1 : size, size > 0};
  }

  // A CRC also holds with a zero behind it, which may begin the next frame, as a broadcast address does.
  bool ends_with_next_frame(std::size_t position, std::size_t size) {
    const std::size_t end = position + size;
    if (checksum_bits_ < 16 || text_[end - 1] != '\0' ||
        !check_->holds(text_.substr(position, size - 1)))
      return false;
    has(end + frame_check::max_sought_bytes);
    return check_->first_end(text_.substr(end)) == 0 &&
           check_->first_end(text_.substr(end - 1)) > 0;
  }

  frame_match counted(std::size_t position, std::size_t mark_size, bool is_expected) {
    std::size_t bytes = rule_.size;
    std::size_t min_size = std::max<std::size_t>(1, mark_size + rule_.end.size());
    if (const std::optional<length_field>& field = rule_.length) {
      min_size = std::max(min_size, field->offset + field->width);
      if (!has(position + min_size)) return {};
      while (field->is_varint && stated_size(*field, text_.substr(position)) == 0U)
        if (!has(position + ++min_size)) return {};
      bytes = stated_size(*field, text_.substr(position)).value_or(0);
    }
    const bool is_trusted = is_expected || check_ == nullptr || rule_.size > 0;
    const std::size_t max_size = is_trusted ? max_frame_bytes : max_uncertain_bytes;
    if (bytes < min_size || bytes > max_size || !has(position + bytes)) return {};
    const std::string_view frame = text_.substr(position, bytes);
    if (!frame.ends_with(rule_.end)) return {};
    return {bytes, check_ == nullptr || check_->holds(frame)};
  }

  // Skips quickly what cannot be a boundary.
  [[nodiscard]] std::size_t next_candidate(std::string_view range, std::size_t from) const {
    if (rule_.escape == escaping::dle || (rule_.end.empty() && rule_.starts.size() > 1))
      return from;
    return range.find(rule_.end.empty() ? rule_.starts[0][0] : rule_.end[0], from);
  }

  // Returns the next position from `from` on at which the frame at `position` could end, or 0.
  std::size_t next_boundary(std::size_t position, std::size_t from) {
    const bool is_uncertain = check_ != nullptr || (!rule_.starts.empty() && !rule_.end.empty());
    const std::size_t limit = position + (is_uncertain ? max_uncertain_bytes : max_frame_bytes);
    const std::string_view range = text_.substr(0, limit);
    for (std::size_t next = next_candidate(range, from); next < range.size();
         next = next_candidate(range, next + 1)) {
      if (rule_.escape == escaping::dle && has_mark(next, "\x10\x10")) {
        ++next;
      } else if (rule_.end.empty() ? start_size(next).has_value() : has_mark(next, rule_.end)) {
        return next + rule_.end.size();
      }
    }
    if (limit <= text_.size()) return 0;
    await_more(position);
    return rule_.end.empty() && from <= text_.size() ? text_.size() : 0;
  }

  // Returns where the search for the end begins, or 0 if these are the flags between two frames.
  std::size_t content_begin(std::size_t position, std::size_t mark_size) {
    if (rule_.end.empty()) return position + mark_size + 1;
    if (mark_size > 0) return has_mark(position + mark_size, rule_.end) ? 0 : position + mark_size;
    const bool is_flag = rule_.end.size() == 1 && rule_.end != "\n" && rule_.end != "\r";
    return is_flag && has_mark(position, rule_.end) ? position + 1 : position;
  }

  // A mark may also stand in the data, so the checksum chooses among several ends.
  frame_match delimited(std::size_t position, std::size_t mark_size) {
    constexpr int max_ends = 32;
    const std::size_t begin = content_begin(position, mark_size);
    if (begin == 0 && mark_size > 0) return {};
    const std::size_t first = next_boundary(position, begin);
    if (first == 0) return {};
    if (check_ == nullptr) return {first - position, true};
    std::size_t end = first;
    for (int tries = 0; tries < max_ends && end > 0; ++tries) {
      if (check_->holds(text_.substr(position, end - position))) return {end - position, true};
      if (is_sure_boundary(end)) break;
      end = next_boundary(position, rule_.end.empty() ? end + 1 : end);
    }
    const std::size_t size = rule_.end.empty() && !rule_.whole_lines
                                 ? size_before_noise(position, first, std::max(end, first))
                                 : 0;
    return {size > 0 ? size : first - position, size > 0};
  }

  // Noise may stand between a frame and the next mark. A checksum of one byte also holds by chance, so it is
  // only asked up to the first mark, and little noise is likelier than much.
  [[nodiscard]] std::size_t size_before_noise(std::size_t position, std::size_t first_mark,
                                              std::size_t last_mark) const {
    if (checksum_bits_ >= 16)
      return check_->first_end(text_.substr(position, last_mark - position));
    const std::size_t size = check_->last_end(text_.substr(position, first_mark - position));
    return first_mark - position - size <= max_noise_bytes ? size : 0;
  }

  bool is_sure_boundary(std::size_t position) {
    if (!rule_.end.empty() && (rule_.escape != escaping::none || rule_.starts.empty())) return true;
    const std::optional<std::size_t> mark_size = start_size(position);
    if (!mark_size) return false;
    const std::size_t end = next_boundary(position, position + *mark_size + 1);
    return end > 0 && check_->holds(text_.substr(position, end - position));
  }

  const frame_cutter& cutter_;
  const framing& rule_;
  const frame_check* check_;
  std::string_view text_;
  bool is_last_;
  bool is_counted_;  // The size is known before the end is seen.
  std::size_t checksum_bits_;
  std::size_t bits_;  // that must be right in each frame
  std::size_t awaited_ = 0;
  bool fits_marks_ = true;
};

frame_cutter::frame_cutter(framing rule) : rule_(std::move(rule)) {
  if (rule_.checksum) checksum_ = std::make_shared<frame_check>(*rule_.checksum, rule_.escape);
}

frame_cutter::frame_cutter(framing rule, packet_start start, start_mark mark)
    : rule_(std::move(rule)),
      mark_(std::move(mark)),
      trusts_packets_(true),
      follows_frame_(start == packet_start::at_frame) {}

void frame_cutter::add(std::string_view piece, piece_time time) {
  const std::uint64_t index = added_pieces_++;
  if (piece.empty()) return;
  if (taken_ > 2 * remembered_bytes && taken_ > bytes_.size() / 2)
    bytes_.erase(0, std::exchange(taken_, remembered_bytes) - remembered_bytes);
  bytes_ += piece;
  pieces_.push_back({.offset = offset_ + pending_bytes(), .index = index, .time = time});
}

std::optional<stream_part> frame_cutter::take(bool is_last) {
  if (empty()) {
    begins_stream_ |= is_last;
    follows_frame_ &= !is_last;
    return std::nullopt;
  }
  if (trusts_packets_) {
    const auto rest = std::string_view(bytes_).substr(taken_);
    const std::optional<stream_part> part =
        rule_.length ? take_counted(rest) : take_delimited(rest);
    return part || !is_last ? part : cut(rest.size(), false, false);
  }
  if (!is_last && pending_bytes() < awaited_bytes_) return std::nullopt;
  const std::size_t padded = follows_frame_ && !begins_piece_ ? padding_bytes(taken_) : 0;
  if (padded > 0) {
    stream_part padding = cut(padded, false, false);
    padding.is_padding = follows_frame_ = true;
    return padding;
  }
  reader view(*this, is_last);
  const frame_match frame = view.next_frame();
  const std::size_t size = view.size_to_cut(frame);
  awaited_bytes_ = view.awaited_bytes();
  if (awaited_bytes_ > 0) return std::nullopt;
  if (frame.size == 0 || !view.fits_marks()) return cut(size, false, false);
  return cut(size, true, !frame.holds);
}

std::optional<stream_part> frame_cutter::take_counted(std::string_view rest) {
  if (open_bytes_ == 0) {
    const std::string_view packet = rest.substr(0, pieces_.front().offset - offset_);
    const bool may_begin = follows_frame_ || mark_.find(packet, 0, begins_piece_) == 0 ||
                           (begins_piece_ && begins_with_frame(packet, *rule_.length));
    const std::optional<std::size_t> size = stated_size(*rule_.length, rest);
    if (!may_begin || !size) return cut(mark_.find(packet, 1, begins_piece_), false, false);
    if (*size == 0) return std::nullopt;
    open_bytes_ = *size;
  }
  stream_part part = cut(std::min(open_bytes_, rest.size()), true, false);
  open_bytes_ -= part.bytes.size();
  part.is_open = open_bytes_ > 0;
  return part;
}

std::optional<stream_part> frame_cutter::take_delimited(std::string_view rest) {
  const std::size_t mark = rest.find(rule_.end);
  const bool has_end = mark != rest.npos;
  // The last bytes may be the beginning of the mark.
  if (!has_end && rest.size() < rule_.end.size()) return std::nullopt;
  stream_part part = cut(has_end ? mark + rule_.end.size() : rest.size() + 1 - rule_.end.size(),
                         follows_frame_, false);
  part.is_open = part.is_frame && !has_end;
  follows_frame_ = follows_frame_ || has_end;
  return part;
}

// `position` is the end of a frame in `bytes_`.
std::size_t frame_cutter::padding_bytes(std::size_t position) const {
  if (!allows_padding_) return 0;
  const std::uint64_t offset = offset_ + position - taken_;
  const auto piece = std::ranges::lower_bound(pieces_, offset, {}, &piece_end::offset);
  const std::string_view rest = std::string_view(bytes_).substr(position, piece->offset - offset);
  if (rest.empty() || (rest[0] != '\0' && rest[0] != '\xff')) return 0;
  const auto may_begin = [&](const std::string& mark) { return mark[0] == rest[0]; };
  const bool is_padding = rest.find_first_not_of(rest[0]) == std::string_view::npos &&
                          std::ranges::none_of(rule_.starts, may_begin);
  return is_padding ? rest.size() : 0;
}

stream_part frame_cutter::cut(std::size_t size, bool is_frame, bool is_damaged) {
  stream_part part{.bytes = std::string_view(bytes_).substr(taken_, size),
                   .is_frame = is_frame,
                   .is_damaged = is_damaged,
                   .offset = offset_,
                   .first_piece = pieces_.front().index,
                   .begins_piece = begins_piece_,
                   .ends_piece = false,
                   .pieces = 0};
  taken_ += size;
  offset_ += size;
  for (; !pieces_.empty() && pieces_.front().offset <= offset_; pieces_.pop_front()) {
    part.ends_piece = pieces_.front().offset == offset_;
    ++part.pieces;
  }
  if (!part.ends_piece) ++part.pieces;
  if (!is_frame) skipped_bytes_ += size;
  begins_piece_ = part.ends_piece;
  follows_frame_ = is_frame;
  begins_stream_ = false;
  return part;
}

}  // namespace troupe::frames
