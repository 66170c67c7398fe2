#include "actors/apps/detection/records/netflow_record.hpp"

#include <algorithm>

#include "actors/apps/detection/records/packet_sample.hpp"

namespace troupe::detection {
namespace {

// The element for the end of a flow follows that for its start, except for `start_uptime`.
namespace ipfix {
constexpr int octets = 1, packets = 2, out_octets = 23, out_packets = 24;
constexpr int total_octets = 85, total_packets = 86;
constexpr int initiator_octets = 231, responder_octets = 232;
constexpr int initiator_packets = 298, responder_packets = 299;
constexpr int protocol = 4, tcp_flags = 6, source_port = 7, target_port = 11;
constexpr int source_v4 = 8, target_v4 = 12, source_v6 = 27, target_v6 = 28;
constexpr int icmp_v4 = 32, icmp_v6 = 139;
constexpr int icmp_type_v4 = 176, icmp_code_v4 = 177, icmp_type_v6 = 178, icmp_code_v6 = 179;
constexpr int start_uptime = 22, start_seconds = 150, start_ms = 152, start_us = 154,
              start_ns = 156;
constexpr int start_delta_us = 158, boot_ms = 160, observation_ms = 323;
constexpr int sampling_interval = 34, sampler_interval = 50, sampled_packets = 305,
              skipped_packets = 306;
constexpr int sample_size = 309, sample_population = 310;
constexpr int sampler_id = 48, selector_id = 302, ip_section = 313, frame_section = 315;
constexpr int forwarding_status = 89, firewall_event = 233;
constexpr int reverse = netflow_field::reverse;
}  // namespace ipfix

std::optional<traffic_time> from_export_ms(std::optional<std::uint64_t> ms) {
  if (!ms || *ms > (std::uint64_t{1000} << 32U)) return std::nullopt;
  return std::chrono::milliseconds(*ms);
}

// The seconds count from 1900 and wrap in 2036, and so does the subtraction.
traffic_time from_ntp_time(std::uint64_t value) {
  return std::chrono::seconds(static_cast<std::uint32_t>((value >> 32U) - 2'208'988'800U)) +
         traffic_time(((value & 0xffff'ffffU) * 1'000'000'000U) >> 32U);
}

}  // namespace

byte_view netflow_cursor::take(std::size_t size) {
  is_cut |= size > rest.size();
  const byte_view taken = is_cut ? byte_view() : rest.first(size);
  rest = is_cut ? byte_view() : rest.subspan(size);
  return taken;
}

std::uint64_t netflow_cursor::number(std::size_t size) {
  std::uint64_t value = 0;
  for (const std::uint8_t byte : take(size)) value = value << 8U | byte;
  return value;
}

void netflow_record::read(std::span<const netflow_field> fields, netflow_cursor& cursor) {
  is_present_.reset();
  for (const netflow_field& field : fields) {
    std::size_t size = field.size;
    if (size == netflow_field::variable_size) {
      size = cursor.number(1);
      if (size == 255) size = cursor.number(2);
    }
    values_.at(field.element) = cursor.take(size);
    is_present_[field.element] = true;
  }
}

byte_view netflow_record::bytes(int element) const {
  const auto index = static_cast<std::size_t>(element);
  return is_present_[index] ? values_[index] : byte_view();
}

std::optional<std::uint64_t> netflow_record::number(std::initializer_list<int> elements) const {
  for (const int element : elements) {
    const byte_view value = bytes(element);
    if (!value.empty() && value.size() <= 8) return netflow_cursor{value}.number(value.size());
  }
  return std::nullopt;
}

std::optional<float> netflow_record::sampling() const {
  const auto value = [&](int element) {
    return static_cast<float>(number({element}).value_or(0) & 0xffff'ffffU);
  };
  if (value(ipfix::sampled_packets) > 0)
    return 1 + value(ipfix::skipped_packets) / value(ipfix::sampled_packets);
  if (value(ipfix::sample_size) > 0)
    return std::max(1.0F, value(ipfix::sample_population) / value(ipfix::sample_size));
  const float interval = std::max(value(ipfix::sampling_interval), value(ipfix::sampler_interval));
  return interval > 0 ? std::optional(interval) : std::nullopt;
}

std::optional<std::uint64_t> netflow_record::sampler() const {
  return number({ipfix::sampler_id, ipfix::selector_id});
}

bool netflow_record::is_packet_sample() const {
  return (!bytes(ipfix::frame_section).empty() || !bytes(ipfix::ip_section).empty()) && !key();
}

std::optional<traffic_time> netflow_record::boot_time() const {
  return from_export_ms(number({ipfix::boot_ms}));
}

std::optional<traffic_time> netflow_record::time(int edge, const netflow_clock& clock) const {
  using namespace std::chrono;
  if (const auto ntp = number({ipfix::start_ns + edge, ipfix::start_us + edge}))
    return from_ntp_time(*ntp);
  if (const auto ms = number({ipfix::start_ms + edge})) return from_export_ms(ms);
  if (const auto whole = number({ipfix::start_seconds + edge}))
    return seconds(static_cast<std::uint32_t>(*whole));
  if (const auto delta = number({ipfix::start_delta_us + edge}))
    return clock.export_time - microseconds(static_cast<std::uint32_t>(*delta));
  const auto uptime = number({ipfix::start_uptime - edge});
  if (!uptime) return from_export_ms(number({ipfix::observation_ms}));
  // Until the exporter names its boot time, a flow has ended at its export.
  const std::uint64_t uptime_now =
      clock.boot_time
          ? static_cast<std::uint64_t>((clock.export_time - *clock.boot_time) / milliseconds(1))
          : number({ipfix::start_uptime - 1}).value_or(*uptime);
  // The uptime wraps after 49 days, and the difference does not.
  return clock.export_time - milliseconds(static_cast<std::int32_t>(uptime_now - *uptime));
}

std::optional<flow_key> netflow_record::key() const {
  // Some templates have the addresses of both versions, and fill one pair with zeros.
  const bool is_v6 = std::ranges::any_of(bytes(ipfix::target_v6), std::identity());
  const byte_view source = bytes(is_v6 ? ipfix::source_v6 : ipfix::source_v4);
  const byte_view target = bytes(is_v6 ? ipfix::target_v6 : ipfix::target_v4);
  if (source.size() != (is_v6 ? 16U : 4U) || target.size() != source.size()) return std::nullopt;
  const auto word = [&](std::initializer_list<int> elements, unsigned otherwise = 0) {
    return static_cast<std::uint16_t>(number(elements).value_or(otherwise));
  };
  flow_key out{.source = address::from_bytes(source),
               .target = address::from_bytes(target),
               .source_port = word({ipfix::source_port}),
               .target_port = word({ipfix::target_port}),
               .transport = static_cast<std::uint8_t>(word({ipfix::protocol}, 255))};
  if (out.transport != ip_icmp && out.transport != ip_icmp6) return out;
  // Without an element for them, type and code stand in the target's port.
  const unsigned type_and_code = word({ipfix::icmp_v4, ipfix::icmp_v6}, out.target_port);
  out.source_port = word({ipfix::icmp_type_v4, ipfix::icmp_type_v6}, type_and_code >> 8U);
  out.target_port = word({ipfix::icmp_code_v4, ipfix::icmp_code_v6}, type_and_code & 0xffU);
  return out;
}

std::optional<flow_record> netflow_record::flow(const netflow_clock& clock) const {
  const byte_view frame = bytes(ipfix::frame_section);
  std::optional<flow_record> out =
      is_packet_sample()
          ? flow_of_header(frame.empty() ? bytes(ipfix::ip_section) : frame, !frame.empty(), 1)
          : counts();
  if (!out) return std::nullopt;
  const traffic_time end = time(1, clock).value_or(clock.export_time);
  out->start = std::max(time(0, clock).value_or(end), traffic_time(0));
  out->end = std::max(out->start, end);
  // The event 3 is "flow denied", and the states 129 and 130 are drops by an access list (RFC 7270).
  const std::uint64_t status = number({ipfix::forwarding_status}).value_or(0);
  out->is_denied = number({ipfix::firewall_event}) == 3U || status == 129 || status == 130;
  return out;
}

std::optional<flow_record> netflow_record::counts() const {
  const std::optional<flow_key> endpoints = key();
  if (!endpoints) return std::nullopt;
  const auto count = [&](std::initializer_list<int> elements) {
    const auto value = number(elements);
    return value ? static_cast<float>(*value) : missing;
  };
  flow_record out{.key = *endpoints, .is_inspected = false};
  out.sent = {
      count({ipfix::packets, ipfix::total_packets, ipfix::initiator_packets, ipfix::out_packets}),
      count({ipfix::octets, ipfix::total_octets, ipfix::out_octets}),
      count({ipfix::initiator_octets})};
  out.received = {count({ipfix::reverse + ipfix::packets, ipfix::reverse + ipfix::total_packets,
                         ipfix::responder_packets}),
                  count({ipfix::reverse + ipfix::octets, ipfix::reverse + ipfix::total_octets}),
                  count({ipfix::responder_octets})};
  // Exporters that see no flags write 0.
  const std::uint64_t flags = number({ipfix::tcp_flags}).value_or(0);
  const auto reverse_flags = number({ipfix::reverse + ipfix::tcp_flags});
  if (out.key.transport != ip_tcp || (flags | reverse_flags.value_or(0)) == 0) return out;
  out.sent.flags = static_cast<std::uint8_t>(flags);
  if (reverse_flags) out.received.flags = static_cast<std::uint8_t>(*reverse_flags);
  return out;
}

}  // namespace troupe::detection
