#include "actors/apps/detection/network/partial_records.hpp"

#include <algorithm>
#include <cmath>

#include "actors/apps/detection/base/direction.hpp"
#include "actors/apps/detection/base/feature_math.hpp"

namespace troupe::detection {
namespace {

// These services of UDP answer a small request of anyone with much more: QOTD, chargen, TFTP, portmap, NTP, NetBIOS,
// SNMP, CLDAP, RIP, SSDP, WS-Discovery, mDNS and memcached. DNS does too, but its ordinary responses are larger.
bool is_amplified(const flow_record& record, std::uint16_t port, const flow_side& side) {
  constexpr std::array ports{17, 19, 69, 111, 123, 137, 161, 389, 520, 1900, 3702, 5353, 11'211};
  if (record.key.transport != ip_udp) return false;
  const float size = quotient(side.bytes, side.packets);
  return port == dns_port ? size >= 1000 : size >= 250 && std::ranges::count(ports, port) > 0;
}

// A session gives one sample after another, and a forged source only one.
bool is_udp_probe(const flow_record& record, bool is_new_contact, const feature_row& row) {
  constexpr std::array session_ports{443, 500, 853};  // QUIC, IKE, and DNS over QUIC
  const flow_key& key = record.key;
  if (looks_like_response(key) || row[feature::is_housekeeping] == 1 ||
      row[feature::is_one_way] == 1 || std::ranges::count(session_ports, key.target_port) > 0)
    return false;
  return is_new_contact || key.target_port < min_unreserved_port;
}

// The response to a sample is nearly never sampled as well, so its absence says nothing. A bare SYN counts as
// failed, because only a scan or a flood has more of them than of other packets.
void correct_sample(const flow_record& record, bool is_new_contact, feature_row& row) {
  const bool is_answered = record.received.packets > 0;
  const bool is_tcp = row[feature::is_tcp] == 1;
  const bool is_bare = is_tcp && row[feature::sent_ack] == 0 && row[feature::sent_rst] == 0;
  const bool is_reflected =
      row[feature::is_inner] != 1 && is_amplified(record, record.key.source_port, record.sent);
  const bool is_probe = is_bare || is_reflected || row[feature::is_icmp] == 1 ||
                        (row[feature::is_udp] == 1 && is_udp_probe(record, is_new_contact, row));
  row[feature::is_probe_sample] =
      one_if(is_probe && !is_answered && record.sent.packets > 0 && !record.key.target.is_group());
  row[feature::failed] = is_tcp && record.sent.flags ? row[feature::is_probe_sample] : missing;
  row[feature::is_idle] = row[feature::is_reflection] = row[feature::established] = missing;
  if (!is_answered) row[feature::answered] = missing;
}

}  // namespace

bool has_only_amplified_responses(const flow_record& record) {
  return std::isnan(record.sent.packets) &&
         is_amplified(record, record.key.target_port, record.received);
}

void correct_partial_record(const flow_record& record, bool is_new_contact, feature_row& row) {
  const bool is_sampled = !(record.sampling <= 1);
  row[feature::is_sampled] = one_if(is_sampled);
  row[feature::is_denied] = one_if(record.is_denied);
  row[feature::is_probe_sample] = 0;
  if (is_sampled) {
    correct_sample(record, is_new_contact, row);
  } else if (record.is_denied) {
    row[feature::failed] = row[feature::is_idle] = one_if(!record.key.target.is_group());
    row[feature::answered] = row[feature::established] = 0;
  } else if (std::isnan(record.received.packets) && row[feature::is_inner] != 1 &&
             is_amplified(record, record.key.source_port, record.sent)) {
    row[feature::is_reflection] = row[feature::is_idle] = 1;
  }
}

}  // namespace troupe::detection
