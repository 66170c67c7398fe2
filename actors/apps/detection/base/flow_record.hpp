#pragma once

#include <chrono>
#include <functional>
#include <limits>
#include <memory>
#include <vector>

#include "actors/apps/detection/base/address.hpp"
#include "actors/apps/detection/base/fact.hpp"

namespace troupe::detection {

/// The traffic's own time, since the Unix epoch. It is never negative.
using traffic_time = std::chrono::nanoseconds;

/// The value of whatever cannot be known. Every ordering comparison with it is false.
inline constexpr float missing = std::numeric_limits<float>::quiet_NaN();

enum ip_protocol : std::uint8_t { ip_icmp = 1, ip_tcp = 6, ip_udp = 17, ip_icmp6 = 58 };
enum tcp_flag : std::uint8_t {
  tcp_fin = 1,
  tcp_syn = 2,
  tcp_rst = 4,
  tcp_psh = 8,
  tcp_ack = 16,
  tcp_urg = 32,
};

/// Who talks to whom. The source began the flow. ICMP has its type and code in the ports.
struct flow_key {
  address source = {};
  address target = {};
  std::uint16_t source_port = 0;
  std::uint16_t target_port = 0;
  std::uint8_t transport = 0;  // the number of the IP protocol

  friend bool operator==(const flow_key&, const flow_key&) = default;
};

struct spread {
  float min = missing;
  float max = missing;
  float mean = missing;
  float deviation = missing;
};

/// What one endpoint sent. If the exporter does not report a direction, its counts are missing, not 0.
struct flow_side {
  float packets = missing;
  float bytes = missing;                   // with IP headers
  float payload_bytes = missing;           // above TCP or UDP
  std::optional<std::uint8_t> flags = {};  // the union of its TCP flags
  // Only captures have the following.
  float data_packets = missing;
  float first_payload_bytes = missing;
  spread sizes = {};         // of payloads that are not empty
  spread gaps = {};          // seconds
  std::string opening = {};  // the first bytes of its payload
};

struct dns_question {
  static constexpr std::size_t max_addresses = 64;

  std::string name = {};   // without the final dot
  std::uint16_t type = 0;  // 0 means unknown
  std::optional<std::uint8_t> response_code = {};
  float answers = missing;
  float uncaptured_bytes = 0;           // of the name, estimated from the length of a cut packet
  std::vector<address> addresses = {};  // of the answers
};

enum class record_kind : std::uint8_t {
  flow,          // a flow, or the first part of a long one
  continuation,  // a later part, with the counts since the part before it
  dns_message,   // a further question of a flow that has a record of its own, as in Zeek's dns.log
  names,         // only the names and facts of such a flow, as in Zeek's ssl.log and http.log
  alert,         // no traffic, but what another engine says about it
  context,  // no traffic, but what explains other records: an answer of DNS, or a self-signed certificate
};

/// An alert of Suricata or a notice of Zeek.
struct outside_alert {
  std::string engine = {};  // "suricata" or "zeek"
  std::string id = {};      // of the signature, or the type of the notice
  std::string text = {};
  std::string category = {};
  std::uint8_t priority = 0;  // 1 is the highest; 0 means unknown
  bool is_informational = false;
  bool is_response = false;              // The flow's target has sent what matched.
  std::optional<address> attacker = {};  // if the rule says which side that is
};

/// A flow in the form that all inputs have in common.
struct flow_record {
  flow_key key = {};
  record_kind kind = record_kind::flow;
  traffic_time start{0};
  traffic_time end{0};
  flow_side sent = {};        // by the source
  flow_side received = {};    // from the target
  std::string protocol = {};  // in lower case, such as "ssh"; empty if unknown
  float protocol_confidence = missing;
  float response_seconds = missing;  // from the first packet to the target's first
  float incomplete_datagrams = missing;
  std::optional<dns_question> dns = {};
  std::string server_name = {};     // of TLS
  float rejected_logins = missing;  // in plain text, since the last accepted one
  // One packet in so many was seen, and the counts are scaled. It is missing if the exporter seems to sample, but
  // names no rate.
  float sampling = 1;
  bool is_denied = false;  // by a firewall
  std::string http_host = {};
  std::string url = {};  // the path and query of the first request, as they were sent
  std::shared_ptr<const outside_alert> alert = {};
  fact_set facts = {};  // those that its reader has found in the content
  std::uint64_t certificate =
      0;  // a hash of the name by which another record tells of it; 0 means none
  // Whether a sensor has seen the beginning of the payload. If not, an empty `protocol` says nothing.
  bool is_inspected = true;
  // Echo replies that differ in size from their requests. It is missing unless packets were paired.
  float odd_echoes = missing;
};

using record_sink = std::function<void(flow_record&&)>;

}  // namespace troupe::detection
