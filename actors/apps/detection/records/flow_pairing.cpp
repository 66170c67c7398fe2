#include "actors/apps/detection/records/flow_pairing.hpp"

#include <troupe/support/text.hpp>

#include "actors/apps/detection/base/direction.hpp"
#include "actors/apps/detection/base/private_networks.hpp"

namespace troupe::detection {
namespace {

std::uint64_t pairing_key(const flow_key& key) {
  return table_key(key.source, key.target, key.source_port * 65'536U + key.target_port,
                   std::uint64_t{key.transport});
}

/// A SYN without any ACK is the surest sign of who began.
int opening_rank(const flow_side& side) {
  const unsigned flags = side.flags.value_or(0);
  if ((flags & tcp_syn) == 0) return 0;
  return (flags & tcp_ack) == 0 ? 2 : 1;
}

// Many exporters give both directions one start, and then clients have the higher port. Whole seconds may be
// those of an interval of aggregation, and say nothing.
bool target_began(const flow_record& flow, traffic_time target_start) {
  if (is_icmp_flow(flow.key)) return is_echo_reply(flow.key);
  const auto is_whole = [](traffic_time time) { return time.count() % 1'000'000'000 == 0; };
  if (is_whole(flow.start) && is_whole(target_start)) target_start = flow.start;
  return std::tuple(opening_rank(flow.received), -target_start, flow.key.target_port) >
         std::tuple(opening_rank(flow.sent), -flow.start, flow.key.source_port);
}

void add_packet_sample(flow_record& flow, flow_side& side, const flow_record& sample) {
  side.packets = std::fmax(side.packets, 0.0F) + sample.sent.packets;
  side.bytes = std::fmax(side.bytes, 0.0F) + sample.sent.bytes;
  if (sample.sent.flags) side.flags = side.flags.value_or(0) | *sample.sent.flags;
  flow.start = std::min(flow.start, sample.start);
  flow.end = std::max(flow.end, sample.end);
}

void settle_lone_direction(flow_record& flow, bool is_unanswered) {
  if (is_unanswered) {
    flow.received = {0, 0, 0};
    if (flow.sent.flags) flow.received.flags = 0;
  } else if (flow.key.source_port < min_unreserved_port &&
             flow.key.target_port >= min_unreserved_port && opening_rank(flow.sent) < 2) {
    turn_flow_round(flow);
  }
}

// With the flags of its first packet, each client seems to have stopped at its SYN. Its counts tell more.
void correct_first_flags(flow_record& flow) {
  constexpr float max_syn_attempts = 7;  // of Linux
  flow_side& sent = flow.sent;
  if (opening_rank(sent) != 2) return;
  if (is_conversation(sent)) {
    sent.flags = static_cast<std::uint8_t>(sent.flags.value_or(0) | tcp_ack);
  } else if (has_one_direction(flow) && sent.packets > max_syn_attempts) {
    sent.flags.reset();
  }
}

bool is_reversed(const flow_record& two_way) {
  return two_way.sent.packets == 0 ||
         (two_way.received.packets > 0 && target_began(two_way, two_way.start));
}

}  // namespace

void flow_pairing::add(sensed_flow&& sensed) {
  flow_record& flow = sensed.flow;
  sensed.is_cut_by_timer |= sensed.exporter != 0;
  if (sensed.exporter == 0 && (waiting_.empty() || order_ == input_order::arrival))
    return deliver(std::move(sensed));
  ++added_;
  const sensed_flow clock{.flow = {.start = flow.start}, .export_time = sensed.export_time};
  if (sensed.exporter != 0 && flow.sampling == 1)
    exporters_.touch(sensed.exporter).learn(flow.sent);
  if (sensed.exporter == 0 || flow.is_denied) {
    waiting_.push_back({std::move(sensed)});
  } else if (!has_one_direction(flow)) {
    if (is_reversed(flow)) turn_flow_round(flow);
    waiting_.push_back({std::move(sensed)});
  } else if (directions_.is_copy(sensed)) {
    ++copies_;
  } else {
    add_direction(std::move(sensed));
  }
  while (!waiting_.empty() && is_oldest_due(clock)) release_oldest();
}

void flow_pairing::add_direction(sensed_flow&& sensed) {
  flow_record& flow = sensed.flow;
  const std::uint64_t own_key = pairing_key(forward_key(flow.key));
  const std::uint64_t partner_key = pairing_key(backward_key(flow.key));
  if (sensed_flow* same = sensed.sample != 0 ? waiting_for(own_key, sensed) : nullptr)
    return add_packet_sample(same->flow, same->flow.sent, flow);
  queued_flow* partner = waiting_for(partner_key, sensed);
  if (partner == nullptr) {
    waiting_.push_back({std::move(sensed)});
    unpaired_[own_key] = &waiting_.back();
    return link_translation(waiting_.back());
  }
  if (sensed.sample != 0) return add_packet_sample(partner->flow, partner->flow.received, flow);
  unlist(*partner);
  exporters_.touch(sensed.exporter).note_pair(path_of(flow.key));
  join_directions(*partner, std::move(flow));
}

// A router sees a packet as it arrives: from a private address on the way out, and to the router's own on the way in.
void flow_pairing::link_translation(queued_flow& added) {
  const flow_key& key = added.flow.key;
  if (added.sample != 0 || added.flow.sampling != 1 || is_private_address(key.target)) return;
  const bool is_outgoing = is_private_address(key.source);
  flow_key outgoing = is_outgoing ? forward_key(key) : backward_key(key);
  outgoing.source = {};
  const std::uint64_t shared = fold_key(pairing_key(outgoing), added.exporter);
  const auto key_of = [&](bool goes_out) { return fold_key(shared, goes_out ? 1U : 2U) | 1U; };
  const auto found = untranslated_.find(key_of(!is_outgoing));
  if (found == untranslated_.end() ||
      (order_ == input_order::start && has_expired(*found->second, added))) {
    added.translation_key = key_of(is_outgoing);
    untranslated_[added.translation_key] = &added;
    return;
  }
  found->second->translation = &added;
  untranslated_.erase(found);
  exporters_.touch(added.exporter).note_pair(path_kind::crossing);
}

// The flow keeps the private address, which tells the hosts behind the router apart.
void flow_pairing::join_translation(queued_flow& earlier) {
  queued_flow& later = *earlier.translation;
  if (!has_one_direction(earlier.flow) || !has_one_direction(later.flow)) return;
  unlist(later);
  later.is_absorbed = true;
  if (is_private_address(later.flow.key.source)) std::swap(earlier.flow, later.flow);
  earlier.is_single = false;
  join_directions(earlier, std::move(later.flow));
  ++translations_;
}

void flow_pairing::join_directions(sensed_flow& joined, flow_record&& other) {
  flow_record& flow = joined.flow;
  flow.received = std::move(other.sent);
  if (target_began(flow, other.start)) turn_flow_round(flow);
  flow.start = std::min(flow.start, other.start);
  flow.end = std::max(flow.end, other.end);
  if (opening_rank(flow.sent) > 0 && opening_rank(flow.received) > 0)
    exporters_.touch(joined.exporter).note_handshake();
}

flow_pairing::queued_flow* flow_pairing::waiting_for(std::uint64_t key, const sensed_flow& next) {
  const auto found = unpaired_.find(key);
  if (found == unpaired_.end() || (found->second->sample == 0) != (next.sample == 0))
    return nullptr;
  return order_ == input_order::start && has_expired(*found->second, next) ? nullptr
                                                                           : found->second;
}

bool flow_pairing::has_expired(const sensed_flow& waiting, const sensed_flow& next) const {
  const traffic_time limit = waiting.sample != 0 ? max_sample_wait : max_wait;
  if (order_ == input_order::arrival)
    return std::chrono::abs(next.export_time - waiting.export_time) > limit;
  return next.flow.start - (waiting.sample != 0 ? waiting.flow.start : waiting.flow.end) > limit;
}

bool flow_pairing::is_oldest_due(const sensed_flow& next) {
  const queued_flow& oldest = waiting_.front();
  if (oldest.is_absorbed) return true;
  if (waiting_.size() > max_waiting || oldest.exporter == 0 || oldest.flow.is_denied) return true;
  if (oldest.sample == 0 && !has_one_direction(oldest.flow)) return true;
  if (!has_expired(oldest, next)) return false;
  // Nobody waits for the flows of a file, so there is time to learn more about their exporter.
  return order_ == input_order::arrival || oldest.flow.sampling != 1 ||
         exporters_.touch(oldest.exporter).sees_all();
}

void flow_pairing::flush() {
  release_until(positions().last);
  slices_.flush();
}

void flow_pairing::release_until(std::uint64_t position) {
  while (released_ < position && !waiting_.empty()) release_oldest();
}

void flow_pairing::unlist(const queued_flow& queued) {
  const auto erase_from = [&](flow_index& index, std::uint64_t key) {
    const auto entry = index.find(key);
    if (entry != index.end() && entry->second == &queued) index.erase(entry);
  };
  erase_from(unpaired_, pairing_key(forward_key(queued.flow.key)));
  if (queued.translation_key != 0) erase_from(untranslated_, queued.translation_key);
}

void flow_pairing::release_oldest() {
  queued_flow& oldest = waiting_.front();
  unlist(oldest);
  if (oldest.translation != nullptr) join_translation(oldest);
  const bool is_absorbed = oldest.is_absorbed;
  sensed_flow sensed = std::move(static_cast<sensed_flow&>(oldest));
  waiting_.pop_front();
  ++released_;
  if (is_absorbed) return;
  if (sensed.exporter != 0) settle(sensed);
  deliver(std::move(sensed));
}

void flow_pairing::settle(sensed_flow& sensed) {
  flow_record& flow = sensed.flow;
  exporter_habits& habits = exporters_.touch(sensed.exporter);
  if (flow.sampling == 1 && habits.seems_to_sample()) {
    flow.sampling = missing;
    ++guessed_samples_;
  }
  const bool is_whole = flow.sampling == 1 && !flow.is_denied;
  const bool needs_reply = is_whole && is_conversation(flow.sent);
  const path_kind path = path_of(flow.key);
  if (needs_reply) habits.note_conversation(path, !has_one_direction(flow));
  if (has_one_direction(flow)) {
    sensed.is_single = false;  // The other direction may come as a later slice.
    const bool matches_replies = habits.matches_replies(path);
    if (is_whole && !matches_replies && habits.has_any_pair()) ++unmatched_;
    settle_lone_direction(flow, flow.is_denied || (is_whole && matches_replies && !needs_reply));
  } else if (sensed.sample != 0 && target_began(flow, flow.start)) {
    turn_flow_round(flow);
  }
  if (is_whole && habits.has_first_flags()) correct_first_flags(flow);
}

void flow_pairing::deliver(sensed_flow&& sensed) {
  if (flows_.is_copy(sensed)) {
    ++copies_;
  } else {
    slices_.add(std::move(sensed));
  }
}

std::optional<std::string> flow_pairing::clock_warning() const {
  const auto distance = flows_.clock_difference();
  if (!distance) return std::nullopt;
  return concat(
      {"many connections appear twice, ",
       std::to_string(std::chrono::round<std::chrono::seconds>(*distance).count()),
       " s apart, and count twice; if two sensors saw them, set their clocks, or read each alone"});
}

std::vector<std::string> flow_pairing::notes() const {
  std::vector<std::string> out;
  if (std::optional<std::string> warning = clock_warning()) out.push_back(*std::move(warning));
  if (guessed_samples_ > 0) {
    out.push_back(concat({std::to_string(guessed_samples_),
                          " records look sampled, but no rate is announced, so their counts are "
                          "not scaled; let the exporter send its rate"}));
  }
  if (translations_ > 0)
    out.push_back(concat({"flows whose directions were joined across address translation: ",
                          std::to_string(translations_)}));
  if (unmatched_ > 0) {
    out.push_back(concat({std::to_string(unmatched_),
                          " records lack their other direction on a path where replies cannot be "
                          "matched, and do not count as unanswered; export both directions on one "
                          "side of any address translation"}));
  }
  return out;
}

}  // namespace troupe::detection
