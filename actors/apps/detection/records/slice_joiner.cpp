#include "actors/apps/detection/records/slice_joiner.hpp"

#include <algorithm>

namespace troupe::detection {
namespace {

// No client repeats a SYN sooner.
constexpr traffic_time min_slice_distance = std::chrono::milliseconds(500);
// Two slices, with a record for each direction, may begin in one whole second.
constexpr int max_near_slices = 3;

// The flow table of a capture has cut its flows itself, and samples stand for the traffic of their own time.
bool may_be_slice(const flow_record& flow) {
  return (flow.kind == record_kind::flow || flow.kind == record_kind::continuation) &&
         flow.sampling == 1 && std::isnan(flow.sent.data_packets);
}

bool is_empty_side(const flow_side& side) {
  return !(side.packets > 0) && !(side.bytes > 0) && !(side.payload_bytes > 0) &&
         side.flags.value_or(0) == 0;
}

bool is_burst(const flow_record& flow) {
  return flow.sent.packets >= slice_joiner::min_burst_packets &&
         (is_icmp_flow(flow.key) || is_empty_side(flow.received));
}

bool has_bare_syn(const flow_side& side) {
  return (side.flags.value_or(0) & (tcp_syn | tcp_ack)) == tcp_syn;
}

void add_side(flow_side& sum, const flow_side& slice) {
  if (is_empty_side(slice)) return;
  if (is_empty_side(sum)) {
    sum = slice;
    return;
  }
  sum.packets += slice.packets;
  sum.bytes += slice.bytes;
  sum.payload_bytes += slice.payload_bytes;
  // If only the flags of the attempt were known, it would look like one that failed.
  const auto flags = static_cast<std::uint8_t>(sum.flags.value_or(0) | slice.flags.value_or(0));
  const bool is_known = (sum.flags && slice.flags) || (flags & tcp_ack) != 0;
  sum.flags = is_known ? std::optional(flags) : std::nullopt;
}

void add_to_flow(flow_record& flow, flow_record& slice) {
  flow.end = std::max(flow.end, slice.end);
  add_side(flow.sent, slice.sent);
  add_side(flow.received, slice.received);
  if (flow.protocol.empty()) flow.protocol = std::move(slice.protocol);
  flow.is_inspected = flow.is_inspected || slice.is_inspected;
  flow.odd_echoes += slice.odd_echoes;
}

}  // namespace

void slice_joiner::connection::learn(const flow_record& slice) {
  const bool is_near = is_known && std::chrono::abs(slice.start - slice_start) < min_slice_distance;
  near_slices = static_cast<std::uint8_t>(is_near ? std::min(near_slices + 1, max_near_slices) : 0);
  is_known = true;
  slice_start = slice.start;
  end = std::max(end, slice.end);
  sent_flags |= slice.sent.flags.value_or(0);
  received_flags |= slice.received.flags.value_or(0);
  // An exporter may show only one direction.
  is_answered = is_answered || slice.received.packets != 0 || (sent_flags & tcp_ack) != 0;
}

bool slice_joiner::connection::is_closed() const {
  return ((sent_flags | received_flags) & tcp_rst) != 0 ||
         (sent_flags & received_flags & tcp_fin) != 0;
}

traffic_time slice_joiner::connection::pause_limit(const flow_record& slice) const {
  const bool is_open = slice.key.transport == ip_tcp && is_answered && !is_closed();
  return is_open ? max_open_pause : max_pause;
}

traffic_time slice_joiner::connection::deadline(const flow_record& slice) const {
  return end + (is_closed() ? max_closed_wait : pause_limit(slice));
}

// A client doubles its pause after each SYN. Zeek ends an attempt after 5 s, and writes a record for the next SYN.
bool slice_joiner::connection::is_repeated_attempt(const sensed_flow& next) const {
  using std::chrono::seconds;
  const traffic_time time = next.flow.start;
  if ((sent_flags & tcp_ack) != 0 || time - slice_start < min_slice_distance) return false;
  if (!next.is_cut_by_timer) return !is_closed() && time - start < seconds(5);
  return time - end <=
         (is_closed() ? seconds(1) : std::max<traffic_time>(seconds(20), 2 * (end - start)));
}

bool slice_joiner::connection::goes_on_in(const sensed_flow& next, bool is_reversed) const {
  const flow_record& flow = next.flow;
  if (!is_known || flow.start > end + pause_limit(flow) || flow.start < start - max_pause)
    return false;
  if (flow.kind == record_kind::continuation) return true;
  const flow_side& client = is_reversed ? flow.received : flow.sent;
  const flow_side& server = is_reversed ? flow.sent : flow.received;
  if ((client.flags.value_or(0) & tcp_syn) != 0) return is_repeated_attempt(next);
  if (has_bare_syn(server) || (is_closed() && (server.flags.value_or(0) & tcp_syn) != 0))
    return false;
  // A row of records in a moment is a flood from one port.
  return near_slices < max_near_slices ||
         std::chrono::abs(flow.start - slice_start) >= min_slice_distance;
}

void slice_joiner::add(sensed_flow&& sensed) {
  flow_record& flow = sensed.flow;
  while (!waiting_.empty() && waiting_.front().deadline < flow.start) release_oldest();
  if (sensed.is_single || !may_be_slice(flow)) return pass_on(std::move(flow), traffic_time::min());
  const flow_key key = forward_key(flow.key);
  const std::uint64_t kind = key.transport * 2U + static_cast<unsigned>(flow.is_denied);
  const std::uint64_t source = table_key(key.source, kind << 16U | key.source_port);
  const std::uint64_t target = table_key(key.target, kind << 16U | key.target_port);
  connection& known = connections_.touch(source + target);
  const bool is_reversed = known.has_low_source != (source < target);
  if (known.goes_on_in(sensed, is_reversed)) return add_slice(known, std::move(flow), is_reversed);
  known = {.start = flow.start,
           .slice_start = known.slice_start,
           .position = released_ + waiting_.size() + 1,
           .is_known = known.is_known,
           .has_low_source = source < target,
           .near_slices = known.near_slices};
  known.learn(flow);
  // Zeek writes such a record for a SYN with a bad checksum, and the response in another, for which nobody waits.
  if (order_ == input_order::arrival && !flow.is_denied && std::isnan(flow.sent.packets) &&
      is_empty_side(flow.sent) && is_empty_side(flow.received))
    flow.received = {};
  const traffic_time deadline = known.deadline(flow);
  pass_on(std::move(flow), deadline);
}

slice_joiner::waiting_flow* slice_joiner::waiting_of(const connection& known) {
  return known.position > released_ ? &waiting_[known.position - released_ - 1] : nullptr;
}

void slice_joiner::add_slice(connection& known, flow_record&& slice, bool is_reversed) {
  waiting_flow* earlier = waiting_of(known);
  // The first slice may have had only the responses.
  if (is_reversed && earlier != nullptr && earlier->flow.kind == record_kind::flow &&
      is_empty_side(earlier->flow.received) && !has_bare_syn(earlier->flow.sent) &&
      looks_like_response(earlier->flow.key)) {
    turn_flow_round(earlier->flow);
    std::swap(known.sent_flags, known.received_flags);
    known.has_low_source = !known.has_low_source;
    known.is_answered = true;
  } else if (is_reversed) {
    turn_flow_round(slice);
  }
  known.learn(slice);
  const traffic_time deadline = known.deadline(slice);
  if (earlier != nullptr && !is_burst(earlier->flow) && !is_burst(slice)) {
    earlier->deadline = deadline;
    return add_to_flow(earlier->flow, slice);
  }
  slice.kind = record_kind::continuation;
  if (slice.sent.flags) slice.sent.flags = known.sent_flags;
  if (slice.received.flags) slice.received.flags = known.received_flags;
  known.position = released_ + waiting_.size() + 1;
  pass_on(std::move(slice), deadline);
}

void slice_joiner::pass_on(flow_record&& flow, traffic_time deadline) {
  if (order_ == input_order::arrival || (waiting_.empty() && deadline < flow.start)) {
    ++released_;
    return sink_(std::move(flow));
  }
  waiting_.push_back({deadline, std::move(flow)});
  if (waiting_.size() > max_waiting) release_oldest();
}

void slice_joiner::release_oldest() {
  sink_(std::move(waiting_.front().flow));
  waiting_.pop_front();
  ++released_;
}

void slice_joiner::flush() {
  while (!waiting_.empty()) release_oldest();
}

}  // namespace troupe::detection
