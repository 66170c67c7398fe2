#include "actors/apps/detection/packets/open_flow.hpp"

#include <algorithm>
#include <cmath>
#include <utility>

#include "actors/apps/detection/base/direction.hpp"
#include "actors/apps/detection/packets/payload_facts.hpp"

namespace troupe::detection {
namespace {

std::optional<dns_question> question_in(const flow_key& key, std::string_view query,
                                        std::size_t wire_bytes, std::string_view response) {
  const std::size_t length_bytes = key.transport == ip_tcp ? 2 : 0;
  if (key.target_port != dns_port || std::min(query.size(), wire_bytes) <= length_bytes)
    return std::nullopt;
  query = query.substr(length_bytes, wire_bytes - length_bytes);
  std::optional<dns_question> question = read_dns_query(query, wire_bytes - length_bytes);
  if (question && response.size() > length_bytes)
    read_dns_response(query, response.substr(length_bytes), *question);
  return question;
}

// A capture of headers may keep a few bytes of payload, which are too few to name a protocol.
bool shows_protocol(const flow_side& side) {
  constexpr float min_opening_bytes = 16;
  return static_cast<float>(side.opening.size()) >=
         std::fmin(side.first_payload_bytes, min_opening_bytes);
}

void count_rejection(login_reply reply, std::uint32_t& rejected_logins) {
  if (reply == login_reply::rejected) ++rejected_logins;
  if (reply == login_reply::accepted) rejected_logins = 0;
}

}  // namespace

// Names may lie beyond the opening that is kept.
void open_flow::payloads::read_names(std::string_view request) {
  constexpr std::size_t max_url_bytes = 2048;
  server_name = read_server_name(request);
  url = read_http_target(request).substr(0, max_url_bytes);
  if (!url.empty()) http_host = read_http_host(request);
}

void open_flow::moments::add(float value, std::uint32_t count) {
  min = count == 1 ? value : std::min(min, value);
  max = std::max(max, value);
  const float step = value - mean;
  mean += step / static_cast<float>(count);
  squares += step * (value - mean);
}

spread open_flow::moments::summary(std::uint32_t count) const {
  if (count == 0) return {};
  return {.min = min,
          .max = max,
          .mean = mean,
          .deviation = std::sqrt(squares / static_cast<float>(count))};
}

flow_side open_flow::side::take(bool has_flags) {
  flow_side counts{.packets = static_cast<float>(packets),
                   .bytes = static_cast<float>(bytes),
                   .payload_bytes = static_cast<float>(payload_bytes),
                   .data_packets = static_cast<float>(data_packets),
                   .sizes = sizes.summary(data_packets),
                   .gaps = gaps.summary(std::max(packets, 1U) - 1)};
  if (has_flags) counts.flags = flags;
  if (first_payload_bytes > 0) counts.first_payload_bytes = static_cast<float>(first_payload_bytes);
  *this = {.first_payload_bytes = first_payload_bytes,
           .flags = flags,
           .was_heard = was_heard,
           .is_opening_complete = first_payload_bytes > 0};
  return counts;
}

std::size_t open_flow::sender_of(const flow_packet& packet) const {
  return packet.key.source_port == key_.source_port && packet.key.source == key_.source ? 0 : 1;
}

// The first packet of a capture may be a response.
void open_flow::begin(const flow_packet& packet) {
  const bool is_response = (packet.flags & tcp_syn) != 0 ? (packet.flags & tcp_ack) != 0
                                                         : looks_like_response(packet.key);
  key_ = is_response ? opposite_of(packet.key) : packet.key;
}

void open_flow::add(const flow_packet& packet, std::size_t opening_bytes) {
  if (!has_packets()) {
    if (!is_continued_) begin(packet);
    start_ = packet.time;
  }
  start_ = std::min(start_, packet.time);
  end_ = std::max(end_, packet.time);
  const std::size_t sender = sender_of(packet);
  side& counts = sides_[sender];
  if (sender == 1 && !counts.was_heard && sides_[0].packets > 0)
    response_seconds_ = in_seconds(packet.time - start_);
  if (counts.packets > 0)
    counts.gaps.add(std::max(in_seconds(packet.time - counts.last_seen), 0.0F), counts.packets);
  ++counts.packets;
  counts.bytes += packet.bytes;
  counts.flags |= packet.flags;
  counts.last_seen = packet.time;
  counts.was_heard = true;
  if (packet.is_incomplete) ++incomplete_datagrams_;
  if (packet.payload_bytes > 0) add_payload(packet, sender, opening_bytes);
  if (is_echo_request(key_) && !packet.is_incomplete && (echoes_ || opening_bytes > 0))
    add_echo(packet, sender);
}

void open_flow::add_echo(const flow_packet& packet, std::size_t sender) {
  if (!echoes_) echoes_ = std::make_unique<echo_pairs>();
  if (sender == 0) echoes_->add_request(packet.echo_tag, packet.payload_bytes);
  if (sender == 1) echoes_->add_reply(packet.echo_tag, packet.payload_bytes);
}

void open_flow::add_payload(const flow_packet& packet, std::size_t sender,
                            std::size_t opening_bytes) {
  side& counts = sides_[sender];
  counts.payload_bytes += packet.payload_bytes;
  counts.sizes.add(static_cast<float>(packet.payload_bytes), ++counts.data_packets);
  constexpr std::uint32_t max_packets_to_login = 16;
  if (sender == 1 && (counts.data_packets <= max_packets_to_login || rejected_logins_ > 0))
    count_rejection(read_login_reply(packet.payload), rejected_logins_);
  const bool is_first = counts.first_payload_bytes == 0;
  if (is_first) counts.first_payload_bytes = packet.payload_bytes;
  if (is_tcp() && sender == 0) content_.read_request(packet.payload, is_first);
  if (is_tcp() && sender == 1) content_.read_response(packet.payload);
  if (opening_bytes == 0) counts.is_opening_complete = true;
  if (counts.is_opening_complete) return;
  if (!payloads_) payloads_ = std::make_unique<payloads>();
  if (is_first && sender == 0) payloads_->read_names(packet.payload);
  std::string& opening = payloads_->openings[sender];
  const std::string_view kept = packet.payload.substr(0, opening_bytes - opening.size());
  opening += kept;
  counts.is_opening_complete = !is_tcp() || kept.size() < packet.payload_bytes;
}

flow_record open_flow::take_record() {
  flow_record record{
      .key = key_,
      .kind = std::exchange(is_continued_, true) ? record_kind::continuation : record_kind::flow,
      .start = start_,
      .end = end_,
      .sent = sides_[0].take(is_tcp()),
      .received = sides_[1].take(is_tcp()),
      .response_seconds = response_seconds_,
      .incomplete_datagrams = static_cast<float>(std::exchange(incomplete_datagrams_, 0)),
      .rejected_logins = static_cast<float>(std::exchange(rejected_logins_, 0)),
      .facts = content_.take(),
      .odd_echoes = echoes_ ? echoes_->odd_replies() : missing};
  echoes_.reset();
  if (const std::unique_ptr<payloads> kept = std::move(payloads_)) {
    record.dns =
        question_in(key_, kept->openings[0], sides_[0].first_payload_bytes, kept->openings[1]);
    if (record.dns) record.protocol = "dns";
    // The head of a request may come in several packets.
    if (kept->http_host.empty() && !read_http_target(kept->openings[0]).empty()) {
      kept->http_host = read_http_host(kept->openings[0]);
      if (!kept->http_host.empty()) kept->url = read_http_target(kept->openings[0]);
    }
    record.http_host = std::move(kept->http_host);
    record.url = std::move(kept->url);
    record.sent.opening = std::move(kept->openings[0]);
    record.received.opening = std::move(kept->openings[1]);
    record.server_name = std::move(kept->server_name);
  }
  record.is_inspected = shows_protocol(record.sent) || shows_protocol(record.received);
  return record;
}

std::optional<flow_record> open_flow::further_question(const flow_packet& packet) const {
  if (sides_[0].first_payload_bytes == 0) return std::nullopt;
  std::optional<dns_question> question =
      question_in(packet.key, packet.payload, packet.payload_bytes, {});
  if (!question) return std::nullopt;
  return flow_record{.key = packet.key,
                     .kind = record_kind::dns_message,
                     .start = packet.time,
                     .end = packet.time,
                     .protocol = "dns",
                     .dns = std::move(question)};
}

bool open_flow::is_closed() const {
  return ((sides_[0].flags | sides_[1].flags) & tcp_rst) != 0 ||
         (sides_[0].flags & sides_[1].flags & tcp_fin) != 0;
}

std::size_t open_flow::kept_bytes() const {
  const std::size_t echo_bytes = echoes_ ? sizeof(echo_pairs) : 0;
  if (!payloads_) return echo_bytes;
  return echo_bytes + sizeof(payloads) + payloads_->openings[0].capacity() +
         payloads_->openings[1].capacity() + payloads_->server_name.capacity() +
         payloads_->http_host.size() + payloads_->url.size();
}

}  // namespace troupe::detection
