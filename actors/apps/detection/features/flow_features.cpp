#include "actors/apps/detection/features/flow_features.hpp"

#include <algorithm>
#include <cmath>
#include <utility>

#include "actors/apps/detection/base/direction.hpp"

namespace troupe::detection {
namespace {

struct service_role {
  std::string_view protocol;
  std::uint16_t port;  // It counts only for a flow whose protocol has no name.
  feature role;
};

constexpr auto service_roles = [] {
  constexpr feature web = feature::is_web, login = feature::is_login, one_way = feature::is_one_way,
                    routine = feature::is_housekeeping;
  // clang-format off
  return std::to_array<service_role>({
      {"dns", 53, routine}, {"tls", 443, web}, {"http", 80, web}, {"quic", 443, web}, {"http2", 80, web},
      {"ssh", 22, login}, {"telnet", 23, login}, {"telnet", 2323, login}, {"ftp", 21, login},
      {"rdp", 3389, login}, {"vnc", 5900, login}, {"rfb", 5900, login}, {"pop3", 110, login},
      {"imap", 143, login},
      {"syslog", 514, one_way}, {"netflow", 2055, one_way}, {"netflow", 4739, one_way},
      {"sflow", 6343, one_way}, {"rtp", 5004, one_way}, {"collectd", 25826, one_way},
      {"statsd", 8125, one_way}, {"vxlan", 4789, one_way}, {"geneve", 6081, one_way},
      {"ntp", 123, routine}, {"dhcp", 67, routine}, {"dhcpv6", 547, routine}, {"snmp", 161, routine},
      {"netbios", 137, routine}, {"netbios", 139, routine}, {"ssdp", 1900, routine},
      {"mdns", 5353, routine}, {"stun", 3478, routine}, {"kerberos", 88, routine},
      {"ldap", 389, routine}, {"smb", 445, routine}, {"dcerpc", 135, routine}, {"mqtt", 1883, routine},
      {"zabbix", 10050, routine}, {"zabbix", 10051, routine}, {"nrpe", 5666, routine},
      {"modbus", 502, routine}, {"dnp3", 20000, routine}, {"s7comm", 102, routine},
      {"ethernetip", 44818, routine}, {"iec60870", 2404, routine}, {"bacnet", 47808, routine},
      {"opc-ua", 4840, routine}, {"fins", 9600, routine}});
  // clang-format on
}();

float entropy_bits(std::string_view bytes) {
  if (bytes.empty()) return missing;
  std::array<std::uint16_t, 256> counts{};
  for (const char byte : bytes) ++counts[static_cast<std::uint8_t>(byte)];
  float sum = 0;
  for (const char byte : bytes) {
    const float count = std::exchange(counts[static_cast<std::uint8_t>(byte)], 0);
    if (count > 1) sum += count * std::log2(count);
  }
  const auto size = static_cast<float>(bytes.size());
  return std::max(std::log2(size) - sum / size, 0.0F);
}

float ratio_between(std::string_view bytes, char low, char high) {
  const auto count =
      std::ranges::count_if(bytes, [&](char byte) { return byte >= low && byte <= high; });
  return quotient(static_cast<float>(count), static_cast<float>(bytes.size()));
}

// Sets features that follow each other in the table.
template <feature First, feature Last, class... Values>
void set_range(feature_row& row, Values... values) {
  static_assert(static_cast<std::size_t>(Last) - static_cast<std::size_t>(First) + 1 ==
                sizeof...(values));
  std::ranges::copy(std::array{values...}, &row[First]);
}

template <feature First, feature Last>
void measure_shape(const flow_side& side, feature_row& row) {
  set_range<First, Last>(row, side.data_packets, side.first_payload_bytes, side.sizes.min,
                         side.sizes.max, side.sizes.mean, side.sizes.deviation, side.gaps.min,
                         side.gaps.max, side.gaps.mean, side.gaps.deviation);
}

void measure_volume(const flow_record& record, feature_row& row) {
  const flow_side& sent = record.sent;
  const flow_side& received = record.received;
  const float seconds = in_seconds(record.end - record.start);
  const float packets = sent.packets + received.packets;
  const float bytes = sent.bytes + received.bytes;
  row[feature::duration] = seconds;
  row[feature::sent_packets] = sent.packets;
  row[feature::received_packets] = received.packets;
  row[feature::sent_bytes] = sent.bytes;
  row[feature::received_bytes] = received.bytes;
  row[feature::sent_payload] = sent.payload_bytes;
  row[feature::received_payload] = received.payload_bytes;
  row[feature::sent_packet_bytes] = quotient(sent.bytes, sent.packets);
  row[feature::received_packet_bytes] = quotient(received.bytes, received.packets);
  row[feature::packet_rate] = quotient(packets, seconds);
  row[feature::byte_rate] = quotient(bytes, seconds);
  row[feature::packet_ratio] = quotient(sent.packets, packets);
  row[feature::byte_ratio] = quotient(sent.bytes, bytes);
  row[feature::payload_ratio] = quotient(sent.payload_bytes + received.payload_bytes, bytes);
  measure_shape<feature::sent_data_packets, feature::sent_gap_deviation>(sent, row);
  measure_shape<feature::received_data_packets, feature::received_gap_deviation>(received, row);
  row[feature::response_seconds] = record.response_seconds;
  row[feature::incomplete_datagrams] = record.incomplete_datagrams;
}

bool has_tcp_flag(const flow_side& side, unsigned flag) {
  return (side.flags.value_or(0) & flag) != 0;
}

bool has_tcp_data(const flow_side& side) {
  constexpr float max_header_bytes = 80;
  if (!std::isnan(side.payload_bytes)) return side.payload_bytes > 0;
  return has_tcp_flag(side, tcp_psh) || side.bytes > max_header_bytes * side.packets;
}

// Whether a connection that acknowledges something is in use, even if it is seen late or from one side.
bool is_tcp_in_use(const flow_record& record) {
  const flow_side& sent = record.sent;
  const flow_side& received = record.received;
  if (has_tcp_data(received)) return true;
  if (has_tcp_flag(sent, tcp_syn))
    return (has_tcp_data(sent) && sent.packets > 1) ||
           (record.kind == record_kind::continuation && has_tcp_flag(received, tcp_syn)) ||
           (sent.packets >= 10 && has_tcp_flag(sent, tcp_psh));
  if (has_tcp_flag(received, tcp_rst)) return false;
  return has_tcp_flag(received, tcp_ack) || (sent.packets >= 10 && !has_tcp_flag(sent, tcp_rst));
}

void measure_tcp(const flow_record& record, feature_row& row) {
  const flow_side& sent = record.sent;
  const flow_side& received = record.received;
  const auto flag = [](const flow_side& side, unsigned bit) {
    return side.flags ? one_if(has_tcp_flag(side, bit)) : missing;
  };
  set_range<feature::sent_syn, feature::received_ack>(
      row, flag(sent, tcp_syn), flag(received, tcp_syn), flag(sent, tcp_fin),
      flag(received, tcp_fin), flag(sent, tcp_rst), flag(received, tcp_rst), flag(sent, tcp_ack),
      flag(received, tcp_ack));
  const bool acknowledges = has_tcp_flag(sent, tcp_ack);
  const bool is_accepted = has_tcp_flag(received, tcp_syn);
  const bool is_in_use =
      acknowledges ? is_tcp_in_use(record) : is_accepted && has_tcp_data(received);
  // Zeek counts neither packets nor flags if their checksums are wrong.
  if (sent.packets > 0)
    row[feature::odd_flags] = one_if(!has_tcp_flag(sent, tcp_syn | tcp_ack | tcp_rst));
  if (has_tcp_flag(sent, tcp_syn))
    row[feature::established] = one_if(is_in_use || (acknowledges && is_accepted));
  row[feature::failed] = one_if(!is_in_use && !is_accepted);
  row[feature::is_idle] = one_if(!is_in_use);
  if (is_in_use || !acknowledges) row[feature::is_reflection] = 0;
}

void measure_outcome(const flow_record& record, feature_row& row) {
  if (!std::isnan(record.received.packets)) {
    const bool is_answered = record.received.packets > 0;
    const bool expects_response = !record.key.target.is_group() && row[feature::is_one_way] == 0;
    const bool has_failed = !is_answered && expects_response;
    row[feature::answered] = one_if(is_answered);
    row[feature::failed] = one_if(has_failed);
    row[feature::is_idle] = one_if(has_failed);
    row[feature::is_reflection] = one_if(has_failed && looks_like_response(record.key));
  }
  if (is_icmp_flow(record.key)) row[feature::is_idle] = one_if(!record.key.target.is_group());
  if (record.key.transport == ip_tcp && record.sent.flags) measure_tcp(record, row);
}

void measure_content(const flow_record& record, feature_row& row) {
  row[feature::protocol_known] = one_if(!record.protocol.empty());
  row[feature::protocol_confidence] = record.protocol_confidence;
  row[feature::rejected_logins] = record.rejected_logins;
  for (const feature role :
       {feature::is_web, feature::is_login, feature::is_one_way, feature::is_housekeeping})
    row[role] = 0;
  const auto* const service = std::ranges::find_if(service_roles, [&](const service_role& each) {
    return record.protocol.empty() ? each.port == record.key.target_port
                                   : each.protocol == record.protocol;
  });
  if (service != service_roles.end() && !is_icmp_flow(record.key)) row[service->role] = 1;
  // So few bytes survive the usual snap lengths, which then cannot show in the features.
  constexpr std::size_t sample_bytes = 48;
  const std::string_view sent = std::string_view(record.sent.opening).substr(0, sample_bytes);
  const std::string_view received =
      std::string_view(record.received.opening).substr(0, sample_bytes);
  row[feature::sent_entropy] = entropy_bits(sent);
  row[feature::received_entropy] = entropy_bits(received);
  row[feature::sent_printable] = ratio_between(sent, ' ', '~');
  row[feature::received_printable] = ratio_between(received, ' ', '~');
  if (record.server_name.empty()) return;
  row[feature::tls_name_bytes] = static_cast<float>(record.server_name.size());
  row[feature::tls_name_entropy] = entropy_bits(record.server_name);
}

void measure_question(const dns_question& question, feature_row& row) {
  float label = 0;
  float max_label = 0;
  for (const char letter : question.name) {
    label = letter == '.' ? 0 : label + 1;
    max_label = std::max(max_label, label);
  }
  row[feature::dns_name_bytes] =
      static_cast<float>(question.name.size()) + question.uncaptured_bytes;
  if (question.uncaptured_bytes == 0)
    row[feature::dns_labels] = static_cast<float>(std::ranges::count(question.name, '.') + 1);
  row[feature::dns_max_label] = max_label;
  row[feature::dns_entropy] = entropy_bits(question.name);
  row[feature::dns_digit_ratio] = ratio_between(question.name, '0', '9');
  constexpr std::array data_types{5, 10, 15, 16, 25, 33};
  constexpr std::uint16_t min_private_type = 65'280;
  if (question.type != 0)
    row[feature::dns_data_type] = one_if(question.type >= min_private_type ||
                                         std::ranges::count(data_types, question.type) > 0);
  if (question.response_code) row[feature::dns_failed] = one_if(*question.response_code != 0);
  row[feature::dns_answers] = question.answers;
}

}  // namespace

void measure_flow(const flow_record& record, feature_row& row) {
  row[feature::is_tcp] = one_if(record.key.transport == ip_tcp);
  row[feature::is_udp] = one_if(record.key.transport == ip_udp);
  row[feature::is_icmp] = one_if(is_icmp_flow(record.key));
  row[feature::is_continuation] = one_if(record.kind != record_kind::flow);
  measure_content(record, row);
  if (record.dns) measure_question(*record.dns, row);
  if (record.kind != record_kind::flow && record.kind != record_kind::continuation) return;
  measure_volume(record, row);
  measure_outcome(record, row);
}

}  // namespace troupe::detection
