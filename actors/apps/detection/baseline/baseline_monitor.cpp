#include "actors/apps/detection/baseline/baseline_monitor.hpp"

#include <fmt/core.h>
#include <troupe/support/text.hpp>

#include <list>

#include "actors/apps/detection/baseline/learned_protocol.hpp"
#include "actors/apps/detection/baseline/message_stream.hpp"
#include "actors/apps/discovery/ingest/group_build.hpp"
#include "actors/apps/discovery/ingest/input.hpp"
#include "actors/apps/packets/link_type.hpp"
#include "actors/apps/packets/packet_decoder.hpp"

namespace troupe::detection {
namespace {

constexpr std::size_t min_baseline_messages = 40;
constexpr std::size_t max_baseline_services = 256;
constexpr std::size_t max_watched_flows = 16'384;
constexpr std::size_t max_watched_bytes = std::size_t{64} << 20U;

std::string note_of_learning(const traffic_group& group, const learned_protocol& protocol) {
  return fmt::format(
      "{}: learnt {} types from {} messages{}{}", group.name,
      protocol.message_format().types.size(), group.messages.size(),
      group.unused.empty() ? "" : concat({"; left out: ", group.unused[0].reason}),
      protocol.expects_new_types() ? "; new types are too common to be reported" : "");
}

std::uint8_t ip_protocol_of(const ingest::service_key& service) {
  if (service.l4 == transport::tcp) return ip_tcp;
  if (service.l4 == transport::udp) return ip_udp;
  return static_cast<std::uint8_t>(service.l4 == transport::raw_ip ? service.number : 0);
}

}  // namespace

result<baseline> baseline::learn(const ingest_result& recording,
                                 const grammar::grammar_model& model) {
  baseline out{.notes = recording.report.warnings};
  if (!recording.report.problem.empty()) out.notes.push_back(recording.report.problem);
  for (const traffic_group_ptr& group : recording.groups) {
    if (group->messages.size() < min_baseline_messages || group->l4 == transport::sctp ||
        out.protocols.size() == max_baseline_services)
      continue;
    const auto protocol = std::make_shared<const learned_protocol>(*group, model);
    out.protocols[group->l4 == transport::none ? "" : group->name] = protocol;
    out.notes.push_back(note_of_learning(*group, *protocol));
  }
  if (out.protocols.empty())
    return error{errc::bad_input, "a baseline needs 40 messages of a service; record for longer"};
  if (const std::size_t others = recording.groups.size() - out.protocols.size(); others > 0) {
    out.notes.push_back(fmt::format(
        "services not learnt (fewer than 40 messages, SCTP, or beyond the first 256): {}", others));
  }
  return out;
}

result<baseline> baseline::learn(const std::string& path, const grammar::grammar_model& model,
                                 const log_options& log) {
  const auto recording = ingest::read_with_whole_packets(
      path, {.group_budget_messages = 1'000'000, .log = log, .opens_layers = false});
  if (!recording) return recording.error();
  result<baseline> out = learn(*recording, model);
  if (!out) out.error().text = concat({path, ": ", out.error().text});
  return out;
}

class baseline_monitor::state {
 public:
  state(const baseline& learned, sink on_evidence)
      : on_evidence_(std::move(on_evidence)),
        decoder_(std::bind_front(&state::add_decoded, this), rejected_) {
    for (const auto& [name, protocol] : learned.protocols) services_[name] = {name, protocol};
  }

  void add(const ingest::raw_packet& packet) {
    if (packet.link_type != ingest::link_log_message) return decoder_.add(packet);
    service* log = find_service("");
    if (log == nullptr) {
      ++counts_.other_packets;
      return;
    }
    watched_flow& flow =
        touch({.owner = log, .log_flow = std::hash<std::string_view>{}(packet.flow)});
    if (packet.flow_is_address) flow.hosts[1] = host_of(packet.flow.substr(0, 64));
    check(flow, {.bytes = packet.bytes,
                 .origin = {.packet = packet.number, .time = packet.time},
                 .from_a = packet.dir == direction::client_to_server});
  }

  void finish() {
    decoder_.finish();
    while (!flows_.empty()) close_oldest();
  }

  void forget(const host_filter& hosts) {
    flows_.remove_if([&](const watched_flow& flow) {
      if (!hosts.has_either(flow.key.client.host.ip_host(), flow.key.server.host.ip_host()))
        return false;
      if (flow.stream) held_bytes_ -= flow.stream->held_bytes();
      index_.erase(flow.key);
      return true;
    });
  }

  [[nodiscard]] const baseline_counts& counts() const { return counts_; }

 private:
  struct service {
    std::string name;
    std::shared_ptr<const learned_protocol> protocol;
    learned_protocol::workspace buffers = {};
  };
  struct watched_key {
    service* owner = nullptr;
    ingest::endpoint client = {};
    ingest::endpoint server = {};
    std::uint8_t transport = 0;
    std::size_t log_flow = 0;

    friend auto operator<=>(const watched_key&, const watched_key&) = default;
  };
  struct watched_flow {
    watched_key key;
    std::array<std::string, 2> hosts = {};  // client and server
    learned_protocol::flow_position position = {};
    std::unique_ptr<message_stream> stream = {};
  };

  service* find_service(const std::string& name) {
    const auto found = services_.find(name);
    return found == services_.end() ? nullptr : &found->second;
  }

  static std::string host_text(const ingest::endpoint& end) {
    return std::string(host_of(ingest::to_text(end.host, end.port)));
  }

  /// Returns the flow of a packet. Where ports do not show the client, the recording does.
  watched_key key_of(const ingest::decoded_packet& packet) {
    const auto towards = [&](const ingest::endpoint& client, const ingest::endpoint& server) {
      ingest::service_key key = packet.service;
      if (has_ports(key.l4)) key.number = server.port;
      return watched_key{find_service(ingest::group_name(key)), client, server,
                         ip_protocol_of(key)};
    };
    const watched_key forward = towards(packet.source, packet.destination);
    const watched_key backward = towards(packet.destination, packet.source);
    if (packet.source_is_server) return *packet.source_is_server ? backward : forward;
    if (backward.owner == nullptr || index_.contains(forward)) return forward;
    if (forward.owner == nullptr || index_.contains(backward)) return backward;
    return backward.owner->protocol->has_pair(host_text(backward.client),
                                              host_text(backward.server))
               ? backward
               : forward;
  }

  void add_decoded(const ingest::decoded_packet& packet) {
    if (!packet.tunnel_protocol.empty()) return;
    const watched_key key = key_of(packet);
    if (key.owner == nullptr) {
      ++counts_.other_packets;
      return;
    }
    if (packet.payload.size() < packet.wire_bytes) ++counts_.cut_packets;
    watched_flow& flow = touch(key);
    const bool from_client = !packet.source_is_server.value_or(key.client != packet.source);
    if (packet.service.l4 == transport::tcp) return add_segment(flow, packet, from_client);
    check(flow, {.bytes = packet.usb_setup, .origin = packet.origin, .from_a = from_client});
    check(flow, {.bytes = packet.payload,
                 .origin = packet.origin,
                 .from_a = from_client,
                 .wire_bytes = packet.wire_bytes});
  }

  void add_segment(watched_flow& flow, const ingest::decoded_packet& packet, bool from_client) {
    if (!flow.stream) {
      const learned_protocol& protocol = *flow.key.owner->protocol;
      flow.stream = std::make_unique<message_stream>(
          protocol.frames(), protocol.max_message_bytes(),
          message_stream::sink{std::bind_front(&state::check, this, std::ref(flow)),
                               [&flow] { flow.position.reset(); }});
    }
    held_bytes_ -= flow.stream->held_bytes();
    flow.stream->add(packet, from_client);
    held_bytes_ += flow.stream->held_bytes();
  }

  watched_flow& touch(const watched_key& key) {
    const auto [entry, is_new] = index_.try_emplace(key);
    if (is_new)
      entry->second =
          flows_.insert(flows_.end(), {key, {host_text(key.client), host_text(key.server)}});
    flows_.splice(flows_.end(), flows_, entry->second);
    while (flows_.size() > max_watched_flows ||
           (held_bytes_ > max_watched_bytes && flows_.size() > 1)) {
      close_oldest();
      ++counts_.evicted_flows;
    }
    return flows_.back();
  }

  void close_oldest() {
    if (const auto& stream = flows_.front().stream) {
      held_bytes_ -= stream->held_bytes();
      stream->finish();
    }
    index_.erase(flows_.front().key);
    flows_.pop_front();
  }

  bool check(watched_flow& flow, const ingest::cut_message& item) {
    const bool is_cut = item.bytes.size() < item.wire_bytes;
    if (is_cut) flow.position.reset();
    if (is_cut || item.bytes.empty()) return true;
    ++counts_.messages;
    service& owner = *flow.key.owner;
    const direction dir = item.from_a ? direction::client_to_server : direction::server_to_client;
    std::optional<evidence> reason = owner.protocol->check(
        {item.bytes, dir, flow.hosts[static_cast<std::size_t>(dir)]}, flow.position, owner.buffers);
    if (!reason) return true;
    ++counts_.deviations;
    reason->summary =
        fmt::format("{}{} {}, {}", owner.name, owner.name.empty() ? "line" : ", packet",
                    item.origin.packet, reason->summary);
    const ingest::endpoint& source = item.from_a ? flow.key.client : flow.key.server;
    const ingest::endpoint& target = item.from_a ? flow.key.server : flow.key.client;
    const traffic_time time = std::max(item.origin.time, duration{0});
    on_evidence_(*reason, {.key = {.source = source.host.ip_host(),
                                   .target = target.host.ip_host(),
                                   .source_port = source.port,
                                   .target_port = target.port,
                                   .transport = flow.key.transport},
                           .start = time,
                           .end = time});
    return false;
  }

  sink on_evidence_;
  std::map<std::string, service> services_;
  ingest::tally rejected_;  // The flow meter reports the same packets.
  ingest::packet_decoder decoder_;
  std::list<watched_flow> flows_;  // the least recent first
  std::map<watched_key, std::list<watched_flow>::iterator> index_;
  std::size_t held_bytes_ = 0;
  baseline_counts counts_;
};

baseline_monitor::baseline_monitor(const baseline& learned, sink on_evidence)
    : state_(std::make_unique<state>(learned, std::move(on_evidence))) {}
baseline_monitor::~baseline_monitor() = default;

void baseline_monitor::add(const ingest::raw_packet& packet) { state_->add(packet); }
void baseline_monitor::finish() { state_->finish(); }
void baseline_monitor::forget(const host_filter& hosts) { state_->forget(hosts); }
const baseline_counts& baseline_monitor::counts() const { return state_->counts(); }

}  // namespace troupe::detection
