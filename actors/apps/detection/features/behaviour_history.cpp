#include "actors/apps/detection/features/behaviour_history.hpp"

#include <cmath>

#include "actors/apps/detection/base/direction.hpp"
#include "actors/apps/detection/features/flow_features.hpp"
#include "actors/apps/detection/features/pair_history.hpp"

namespace troupe::detection {
namespace {

// NetFlow counts no payload, so it is estimated with the usual headers.
float payload_of(const flow_record& record, const flow_side& side) {
  if (!std::isnan(side.payload_bytes)) return side.payload_bytes;
  const float header_bytes =
      (record.key.source.is_v4() ? 20.0F : 40.0F) + (record.key.transport == ip_tcp ? 36.0F : 8.0F);
  return std::max(side.bytes - header_bytes * side.packets, 0.0F);
}

// SSH, RPC, SMB, RDP and WinRM.
bool is_administration(const flow_record& record) {
  constexpr std::array ports{22, 135, 139, 445, 3389, 5985, 5986};
  return record.key.transport == ip_tcp && (std::ranges::count(ports, record.key.target_port) > 0 ||
                                            record.protocol == "ssh" || record.protocol == "rdp");
}

// Kerberos, LDAP and SMB.
bool is_directory(const flow_key& key) {
  if (key.target_port == kerberos_port) return true;
  return key.transport == ip_tcp &&
         (key.target_port == 389 || key.target_port == 636 || key.target_port == 445);
}

// Without pairs of packets, the mean sizes tell, as long as nearly all requests got a reply.
float odd_echoes_by_means(const flow_record& record, const feature_row& row) {
  const float difference =
      std::abs(row[feature::sent_packet_bytes] - row[feature::received_packet_bytes]);
  const bool is_odd = record.received.packets >= 0.9F * record.sent.packets && difference > 8;
  return is_odd ? record.received.packets : 0;
}

// Proxies and games ping the servers that they use, to measure the way. The ping is one of the ports.
bool is_searching_ping(const flow_key& key, const feature_row& row) {
  const bool knows_target = row[feature::source_ports] - row[feature::source_failed_ports] > 1;
  return is_echo_request(key) && !knows_target;
}

// A monitor that reads the banner of SSH sends less than a key exchange.
bool may_be_login(const flow_record& record, const feature_row& row) {
  if (row[feature::is_tcp] != 1 || (row[feature::is_login] != 1 && !is_administration(record)))
    return false;
  const bool is_encrypted = record.protocol == "ssh" || record.key.target_port == 22;
  return is_short_session(record, row) &&
         payload_of(record, record.sent) >= (is_encrypted ? 500.0F : 16.0F);
}

// The client holds a connection open, and the server has nothing to say but at last an error.
bool is_stalled(const flow_record& record, const feature_row& row) {
  if (row[feature::established] != 1 || row[feature::received_syn] != 1) return false;
  const bool is_open = row[feature::sent_fin] == 0 && row[feature::sent_rst] == 0 &&
                       row[feature::received_fin] == 0 && row[feature::received_rst] == 0;
  if (!is_open && row[feature::duration] < 10) return false;
  const float received = payload_of(record, record.received);
  const bool trickles = row[feature::duration] >= 20 && record.sent.packets >= 10 &&
                        record.sent.packets >= row[feature::duration] / 20;
  return payload_of(record, record.sent) <= 4000 &&
         (received == 0 || (trickles && received <= 600));
}

// A request for a first ticket is small. So is an error, but no ticket.
bool got_no_ticket(const flow_record& record) {
  const float requests = record.key.transport == ip_udp ? record.sent.packets : 1;
  const float received = payload_of(record, record.received);
  return record.key.target_port == kerberos_port && received > 0 && received <= 400 * requests &&
         payload_of(record, record.sent) <= 600 * requests;
}

template <class Value>
Value& touch_pair(host_table<Value>& table, const flow_key& key, std::uint64_t ports) {
  const std::uint64_t source = table_key(key.source);
  return table.touch(fold_key(fold_key(source, key.target), ports), source, table_key(key.target));
}

template <class Value>
Value& touch_source(host_table<Value>& table, const flow_key& key, std::uint64_t service = 0) {
  const std::uint64_t source = table_key(key.source);
  return table.touch(fold_key(source, service), source);
}

// These two return null if there is nothing to write or to read.
template <class Value>
Value* kept_pair(host_table<Value>& table, const flow_key& key, std::uint64_t ports,
                 const past_facts& facts, std::string_view name) {
  if (facts.is_reading()) return facts.has(name, false) ? &touch_pair(table, key, ports) : nullptr;
  return table.find(fold_key(fold_key(table_key(key.source), key.target), ports));
}

template <class Value>
Value* kept_source(host_table<Value>& table, const flow_key& key, std::uint64_t service,
                   const past_facts& facts, std::string_view name) {
  if (facts.is_reading())
    return facts.has(name, false) ? &touch_source(table, key, service) : nullptr;
  return table.find(fold_key(table_key(key.source), service));
}

}  // namespace

void behaviour_history::hourly_peak::add(traffic_time time, float amount, float& sum,
                                         float& earlier_peak) {
  constexpr float kept_fraction = 0.99F;
  if (!hour.admit(time, [&](float past) { peak = std::max(kept_fraction * peak, past); })) return;
  sum = hour.counts += amount;
  earlier_peak = peak;
}

// Only a pair's first hour counts, so that a daily round over known hosts is no news.
void behaviour_history::measure_sweep(const flow_record& record, feature_row& row) {
  if (row[feature::pair_age] >= 3600) return;
  const bool is_open = row[feature::pair_flows] == 1 && row[feature::is_idle] == 1 &&
                       row[feature::failed] == 0 &&
                       (row[feature::sent_syn] == 1 || is_searching_ping(record.key, row));
  const float session = row[feature::pair_sessions];
  const bool is_login = session <= 2 && may_be_login(record, row);
  if (!is_open && !is_login) return;
  auto& hour =
      touch_source(sweeps_, record.key, record.key.target_port * 256U + record.key.transport);
  if (!hour.admit(record.start)) return;
  new_hosts& counts = hour.counts;
  if (is_open) {
    row[feature::source_open_hosts] = ++counts.open;
    return;
  }
  // WinRM rejects the first request of each login, to ask for the password.
  const bool is_rejected = record.rejected_logins > 0 && record.protocol != "http";
  row[feature::source_login_hosts] = counts.logins += one_if(session == 1);
  row[feature::source_retried_hosts] = counts.retried += one_if(session == 2);
  row[feature::source_rejecting_hosts] = counts.rejecting += one_if(session == 1 && is_rejected);
}

void behaviour_history::measure_directory(const flow_record& record, feature_row& row) {
  auto& hour = touch_pair(directories_, record.key, record.key.target_port);
  if (!hour.admit(record.start)) return;
  const float denied = std::fmax(record.rejected_logins, one_if(got_no_ticket(record)));
  row[feature::pair_directory_logins] = ++hour.counts.sessions;
  row[feature::pair_denied_logins] = hour.counts.denied += denied;
}

void behaviour_history::measure_stall(const flow_record& record, feature_row& row) {
  auto& window = touch_pair(stalls_, record.key, record.key.target_port);
  if (window.admit(record.start)) row[feature::pair_stalled_flows] = ++window.counts;
}

// A reply is a copy of its request, whatever the size.
void behaviour_history::measure_echoes(const flow_record& record, feature_row& row) {
  constexpr float usual_packet_bytes = 128;
  const flow_side& sent = record.sent;
  const flow_side& received = record.received;
  const float bytes = std::fmax(sent.bytes - usual_packet_bytes * sent.packets, 0.0F) +
                      std::fmax(received.bytes - usual_packet_bytes * received.packets, 0.0F);
  const float odd =
      std::isnan(record.odd_echoes) ? odd_echoes_by_means(record, row) : record.odd_echoes;
  if (bytes == 0 && odd == 0) return;
  auto& hour = touch_pair(echoes_, record.key, 0);
  if (!hour.admit(record.start)) return;
  row[feature::pair_echo_bytes] = hour.counts.bytes += bytes;
  row[feature::pair_odd_echoes] = hour.counts.odd += odd;
}

// A log has one record for a connection. Captures and exporters cut it into parts, which show a rhythm.
void behaviour_history::measure_connection(const flow_record& record, feature_row& row) {
  const bool is_part = record.kind == record_kind::continuation || row[feature::sent_syn] == 0;
  const float seconds = row[feature::duration];
  if (!is_part && seconds < 300) return;
  constexpr float max_bytes_a_second = 500;
  const bool is_quiet =
      record.sent.bytes + record.received.bytes <= max_bytes_a_second * std::max(seconds, 15.0F);
  // Without a count of packets with data, every other one is taken for an acknowledgement.
  const float requests = std::isnan(record.sent.data_packets) ? std::ceil(record.sent.packets / 2)
                                                              : record.sent.data_packets;
  const float request_bytes = quotient(payload_of(record, record.sent), requests);
  constexpr float max_keep_alive_bytes = 80;
  if (!is_quiet || !(request_bytes > max_keep_alive_bytes) || !(record.received.packets > 0))
    return;
  connection& state = touch_pair(connections_, record.key,
                                 record.key.source_port * 65'536U + record.key.target_port);
  if (!is_part) state = {};
  state.first_seen = std::min(state.first_seen, record.start);
  state.steady_parts += one_if(std::abs(request_bytes - state.packet_bytes) <= request_bytes / 20);
  state.packet_bytes = request_bytes;
  row[feature::connection_seconds] = in_seconds(record.end - state.first_seen);
  row[feature::connection_polls] = state.polls += requests;
  row[feature::connection_steady_ratio] = quotient(state.steady_parts, state.parts++);
}

// File servers and domain controllers have many clients. A workstation has none.
void behaviour_history::measure_admin_path(const flow_record& record, feature_row& row) {
  const bool is_known = std::exchange(touch_pair(admin_paths_, record.key, 0), true);
  if (is_known || row[feature::target_clients] > max_rare_clients) return;
  touch_source(admins_, record.key)
      .add(record.start, 1, row[feature::source_admin_hosts],
           row[feature::source_peak_admin_hosts]);
}

void behaviour_history::measure_upload(const flow_record& record, feature_row& row) {
  constexpr float min_upload_bytes = 20'000;
  if (record.sent.bytes >= std::max(min_upload_bytes, 4 * record.received.bytes) &&
      record.received.bytes > 0)
    touch_source(uploads_, record.key)
        .add(record.start, record.sent.bytes, row[feature::source_upload_bytes],
             row[feature::source_peak_upload_bytes]);
}

void behaviour_history::measure(const flow_record& record, feature_row& row, float source_hours,
                                bool is_restored) {
  // Rows of format 1 have the hours of a source, but not its pairs without an exchange, such as health checks.
  first_seen_ = std::min(first_seen_, record.start);
  row[feature::source_watched_hours] =
      std::min(source_hours, std::floor(in_seconds(record.start - first_seen_) / 3600));
  if (record.sampling != 1) return;  // Single packets tell nothing about sessions.
  const bool has_exchange = row[feature::is_idle] == 0;
  if (is_echo_request(record.key)) measure_echoes(record, row);
  if (has_exchange && has_outer_target(row[feature::is_inner], row[feature::is_inbound]) &&
      row[feature::target_clients] <= max_rare_clients) {
    measure_upload(record, row);
    if (row[feature::is_tcp] == 1) measure_connection(record, row);
  }
  if (record.kind != record_kind::flow) return;
  if (!is_restored) measure_sweep(record, row);
  if (is_stalled(record, row)) measure_stall(record, row);
  if (has_exchange && is_directory(record.key)) measure_directory(record, row);
  if (has_exchange && row[feature::is_inner] == 1 && is_administration(record))
    measure_admin_path(record, row);
}

void behaviour_history::keep(const address& host, past_facts& facts) {
  traffic_time since = first_seen_;
  facts("watched_since", since);
  first_seen_ = std::min(first_seen_, since);
  const auto keep_in = [&](host_table<hourly_peak>& table, const char* peak, const char* hour) {
    hourly_peak* found = kept_source(table, {.source = host}, 0, facts, peak);
    if (found == nullptr) return;
    facts(peak, found->peak);
    found->hour.keep(facts, hour, found->hour.counts);
  };
  keep_in(uploads_, "source_peak_upload_bytes", "upload_hour");
  keep_in(admins_, "source_peak_admin_hosts", "admin_hour");
}

void behaviour_history::keep(const flow_key& path, past_facts& facts) {
  if (bool* is_known = kept_pair(admin_paths_, path, 0, facts, "admin_path"))
    facts("admin_path", *is_known);
  const std::uint64_t service = path.target_port * 256U + path.transport;
  if (auto* hour = kept_source(sweeps_, path, service, facts, "new_hosts_hour")) {
    new_hosts& hosts = hour->counts;
    hour->keep(facts, "new_hosts_hour", hosts.open, hosts.logins, hosts.retried, hosts.rejecting);
  }
  if (auto* hour = kept_pair(directories_, path, path.target_port, facts, "directory_hour"))
    hour->keep(facts, "directory_hour", hour->counts.sessions, hour->counts.denied);
  if (auto* hour = kept_pair(echoes_, path, 0, facts, "echo_hour"))
    hour->keep(facts, "echo_hour", hour->counts.bytes, hour->counts.odd);
}

void behaviour_history::restore_by_port(const flow_key& path) {
  if (is_administration({.key = path})) touch_pair(admin_paths_, path, 0) = true;
}

void behaviour_history::forget(const host_filter& hosts) {
  const auto forget_in = [&](auto&... tables) { (tables.forget(hosts), ...); };
  forget_in(sweeps_, directories_, stalls_, echoes_, connections_, admin_paths_, admins_, uploads_);
}

std::uint64_t behaviour_history::evicted() const {
  return sweeps_.evicted() + directories_.evicted() + stalls_.evicted() + echoes_.evicted() +
         connections_.evicted() + admin_paths_.evicted() + admins_.evicted() + uploads_.evicted();
}

}  // namespace troupe::detection
