#include "actors/apps/packets/tcp_stream.hpp"

#include <algorithm>

namespace troupe::ingest {

namespace {

// Stream positions start here, so that bytes before the start have no negative position.
constexpr std::uint64_t initial_position = std::uint64_t{1} << 33U;
// Larger than any TCP window in use. A segment farther ahead has a wrong sequence number; it is not
// behind a hole.
constexpr std::uint64_t max_ahead_bytes = std::uint64_t{64} << 20U;
// If a capture reads several queues, an acknowledgement may come before its data. The data follows
// within a few packets.
constexpr std::uint32_t packets_before_skip = 8;
constexpr std::uint64_t held_overhead_bytes = 128;  // of one map node
// If a stream has more holes, the two oldest are merged, together with the bytes between them.
constexpr std::size_t holes_limit = 8;
constexpr std::uint64_t max_earlier_bytes = std::uint64_t{1} << 20U;

}  // namespace

void tcp_stream::restart(std::uint32_t sequence, bool handshake) noexcept {
  started_ = true;
  handshake_ = handshake;
  gap_ = false;
  has_stray_ = false;
  earlier_ = {};
  holes_.clear();
  next_sequence_ = sequence;
  start_ = next_ = initial_position;
}

void tcp_stream::begin(std::uint32_t sequence, const sink& on_piece) {
  const std::uint32_t first_byte = sequence + 1;
  if (started_) {
    // The SYN is repeated, or the capture has it after the first data.
    const auto position = unwrap(first_byte);
    if (awaits_start_ && position <= start_ && start_ - position <= max_earlier_bytes) {
      move_start(position);
      handshake_ = true;
      settle_start(on_piece);
    }
    if (position == start_) return;
    flush(on_piece);
  }
  restart(first_byte, true);
}

std::uint64_t tcp_stream::unwrap(std::uint32_t sequence) const noexcept {
  const auto ahead = static_cast<std::int32_t>(sequence - next_sequence_);
  return next_ + static_cast<std::uint64_t>(std::int64_t{ahead});
}

tcp_stream::verdict tcp_stream::add(const tcp_segment& segment, const sink& on_piece) {
  if (segment.wire_bytes == 0) return verdict::used;
  if (!started_) {
    restart(segment.sequence, false);
    awaits_start_ = true;
  }
  const auto position = unwrap(segment.sequence);
  const auto end = position + segment.wire_bytes;
  if (position > next_ + max_ahead_bytes) {
    const bool confirms_stray = has_stray_ && stray_next_ == segment.sequence;
    has_stray_ = true;
    stray_next_ = segment.sequence + segment.wire_bytes;
    if (!confirms_stray) return verdict::outside;
    flush(on_piece);  // two consecutive ones fit together: the capture lost many packets
    restart(segment.sequence, false);
    gap_ = true;
    return add(segment, on_piece);
  }
  // One byte before the stream is a keep-alive probe (RFC 9293, 3.8.4).
  if (!handshake_ && position < start_ && start_ - position <= max_earlier_bytes &&
      segment.wire_bytes > 1) {
    if (awaits_start_) {
      move_start(position);
    } else if (deliver_earlier(position, segment, on_piece) && end <= next_) {
      return verdict::used;
    }
  }
  count_late(position, std::min(end, next_));
  if (end <= next_) return end <= start_ ? verdict::before_start : verdict::repeated;
  deliver_or_hold(position, segment, on_piece);
  return verdict::used;
}

void tcp_stream::deliver_or_hold(std::uint64_t position, tcp_segment fresh, const sink& on_piece) {
  if (position < next_) {
    const auto overlap = static_cast<std::size_t>(next_ - position);
    fresh.wire_bytes -= static_cast<std::uint32_t>(overlap);
    fresh.bytes = fresh.bytes.subspan(std::min(overlap, fresh.bytes.size()));
  }
  if (awaits_start_) {
    hold(std::max(position, next_), fresh);
    if (held_.size() >= packets_before_skip || held_bytes_ > budget_bytes_) settle_start(on_piece);
  } else if (position <= next_ && held_.empty()) {
    deliver(fresh.bytes, fresh.wire_bytes, fresh.push, fresh.origin, on_piece);
  } else {
    hold(std::max(position, next_), fresh);
    deliver_contiguous(on_piece);
  }
  ++packets_since_hole_;
  while (held_bytes_ > budget_bytes_) skip_hole(on_piece);
}

void tcp_stream::move_start(std::uint64_t position) noexcept {
  next_sequence_ -= static_cast<std::uint32_t>(next_ - position);
  start_ = next_ = position;
}

void tcp_stream::settle_start(const sink& on_piece) {
  if (std::exchange(awaits_start_, false)) deliver_contiguous(on_piece);
}

// Returns false if some of the bytes may have been delivered before.
bool tcp_stream::deliver_earlier(std::uint64_t position, const tcp_segment& segment,
                                 const sink& on_piece) {
  const auto end = std::min(position + segment.wire_bytes, start_);
  if (position < earlier_.second && end > earlier_.first) return false;
  earlier_ = {earlier_.second == 0 ? position : std::min(earlier_.first, position),
              std::max(earlier_.second, end)};
  order_ = std::max(order_, segment.origin.packet);
  on_piece({.bytes = at_most(segment.bytes, end - position),
            .wire_bytes = static_cast<std::uint32_t>(end - position),
            .push = segment.push,
            .gap_before = true,
            .starts_stream = false,
            .order = order_,
            .origin = segment.origin});
  gap_ = true;
  return true;
}

void tcp_stream::count_late(std::uint64_t begin, std::uint64_t end) noexcept {
  for (const auto& [hole_begin, hole_end] : holes_) {
    const auto first = std::max(begin, hole_begin);
    const auto last = std::min(end, hole_end);
    if (first < last) late_bytes_ += last - first;
  }
}

void tcp_stream::hold(std::uint64_t position, const tcp_segment& segment) {
  if (held_.empty()) packets_since_hole_ = 0;
  const auto end = position + segment.wire_bytes;
  const auto begin = position;
  while (position < end) {
    auto next = held_.upper_bound(position);
    if (next != held_.begin()) {
      const auto& previous = *std::prev(next);
      const auto previous_end = previous.first + previous.second.wire_bytes;
      if (previous_end > position) {
        position = previous_end;
        continue;
      }
    }
    const auto until = next == held_.end() ? end : std::min(end, next->first);
    const auto wire_bytes = static_cast<std::size_t>(until - position);
    const auto skipped = std::min(static_cast<std::size_t>(position - begin), segment.bytes.size());
    const auto bytes = at_most(segment.bytes.subspan(skipped), wire_bytes);
    held_.emplace_hint(next, position,
                       held_segment{.bytes = {bytes.begin(), bytes.end()},
                                    .wire_bytes = static_cast<std::uint32_t>(wire_bytes),
                                    .push = segment.push && until == end,
                                    .origin = segment.origin});
    held_bytes_ += bytes.size() + held_overhead_bytes;
    position = until;
  }
}

void tcp_stream::deliver(byte_view bytes, std::uint32_t wire_bytes, bool push,
                         const packet_origin& origin, const sink& on_piece) {
  order_ = std::max(order_, origin.packet);
  const bool starts_stream = handshake_ && next_ == start_ && !gap_;
  on_piece({.bytes = bytes,
            .wire_bytes = wire_bytes,
            .push = push,
            .gap_before = gap_,
            .starts_stream = starts_stream,
            .order = order_,
            .origin = origin});
  gap_ = bytes.size() < wire_bytes;  // the capture truncated the packet
  next_ += wire_bytes;
  next_sequence_ += wire_bytes;
}

void tcp_stream::deliver_contiguous(const sink& on_piece) {
  while (!held_.empty() && held_.begin()->first <= next_) {
    const auto node = held_.extract(held_.begin());
    held_bytes_ -= node.mapped().bytes.size() + held_overhead_bytes;
    const auto& piece = node.mapped();
    deliver(piece.bytes, piece.wire_bytes, piece.push, piece.origin, on_piece);
    packets_since_hole_ = 0;
  }
}

void tcp_stream::skip_hole(const sink& on_piece) {
  if (held_.empty()) return;
  const auto missing = held_.begin()->first - next_;
  if (holes_.size() == holes_limit) {
    holes_[1].first = holes_[0].first;
    holes_.erase(holes_.begin());
  }
  holes_.emplace_back(next_, next_ + missing);
  next_ += missing;
  next_sequence_ += static_cast<std::uint32_t>(missing);
  gap_ = true;
  deliver_contiguous(on_piece);
}

void tcp_stream::acknowledge(std::uint32_t sequence, const sink& on_piece) {
  if (held_.empty() || awaits_start_) return;
  ++packets_since_hole_;
  const auto position = unwrap(sequence);
  while (!held_.empty() && packets_since_hole_ >= packets_before_skip &&
         position > held_.begin()->first && position < next_ + max_ahead_bytes) {
    skip_hole(on_piece);
  }
}

void tcp_stream::flush(const sink& on_piece) {
  settle_start(on_piece);
  while (!held_.empty()) skip_hole(on_piece);
}

}  // namespace troupe::ingest
