// The headers are described at https://www.tcpdump.org/linktypes.html.
#include "actors/apps/packets/device_links.hpp"

#include <troupe/support/hex.hpp>
#include <troupe/support/text.hpp>

#include <algorithm>

#include "actors/apps/packets/link_type.hpp"

namespace troupe::ingest {
namespace {

// Each identifier has a layout of its own, so it gets a group of its own.
device_result open_can(byte_view bytes, bool little_endian, std::string_view bus) {
  if (bytes.size() < 8) return too_short;
  const auto word = load(bytes, 4, little_endian);
  if ((word & 0x2000'0000U) != 0) return rejection{"CAN error frame"};
  if (bytes[4] > 64) return rejection{"CAN frame of more than 64 bytes"};
  const bool is_extended = (word & 0x8000'0000U) != 0;
  const bool is_remote_request = (word & 0x4000'0000U) != 0;
  const std::uint32_t size = is_remote_request ? 0U : bytes[4];
  const auto id = concat({"0x", hex_number(word & 0x1fff'ffffU, is_extended ? 8 : 3)});
  return decoded_packet{.service = {.l4 = transport::can, .channel = id},
                        .source = {named_address(id)},
                        .destination = {named_address(bus.empty() ? "bus" : bus)},
                        .payload = at_most(bytes.subspan(8), size),
                        .wire_bytes = size};
}

// Returns whether the destination and the source have a PAN identifier (IEEE 802.15.4-2020, table 7-2).
std::pair<bool, bool> has_pan_ids(unsigned control, std::size_t destination_bytes,
                                  std::size_t source_bytes) {
  const bool compressed = (control & 0x40U) != 0;
  const bool is_before_2015 = (control & 0x2000U) == 0;
  if (is_before_2015) return {destination_bytes > 0, source_bytes > 0 && !compressed};
  if (destination_bytes == 0)
    return {source_bytes == 0 && compressed, source_bytes > 0 && !compressed};
  if (source_bytes == 0 || destination_bytes + source_bytes == 16) return {!compressed, false};
  return {true, !compressed};
}

endpoint wpan_endpoint(byte_view little_endian) {
  if (little_endian.size() == 2)
    return {named_address(concat({"0x", hex_number(little16(little_endian, 0), 4)}))};
  auto host = make_address(little_endian);
  std::ranges::reverse_copy(at_most(little_endian, 8), host.bytes.begin());
  return {host};
}

// Security headers and information elements stay in the payload, and the name of the group says so.
device_result open_wpan(byte_view bytes, std::size_t wire_bytes, std::size_t checksum_bytes) {
  constexpr std::string_view types[] = {"beacon", "data", "acknowledgement", "command"};
  constexpr std::size_t address_bytes[] = {0, 0, 2, 8};
  if (bytes.size() < 2) return too_short;
  const unsigned control = little16(bytes, 0);
  if ((control & 4U) != 0) return rejection{"802.15.4 frame of a type that is not supported"};
  const auto destination_bytes = address_bytes[(control >> 10U) & 3U];
  const auto source_bytes = address_bytes[control >> 14U];
  const auto [destination_has_pan, source_has_pan] =
      has_pan_ids(control, destination_bytes, source_bytes);
  const bool has_sequence = (control & 0x2100U) != 0x2100;
  const std::size_t destination_offset = (has_sequence ? 3U : 2U) + (destination_has_pan ? 2U : 0U);
  const auto source_offset = destination_offset + destination_bytes + (source_has_pan ? 2 : 0);
  const auto header_bytes = source_offset + source_bytes;
  if (bytes.size() < header_bytes || wire_bytes < header_bytes + checksum_bytes) return too_short;
  const auto size = static_cast<std::uint32_t>(wire_bytes - header_bytes - checksum_bytes);
  auto channel = concat({(control & 8U) != 0 ? "secured " : "", types[control & 3U],
                         (control & 0x200U) != 0 ? " with elements" : ""});
  return decoded_packet{
      .service = {.l4 = transport::ieee802154, .channel = std::move(channel)},
      .source = wpan_endpoint(bytes.subspan(source_offset, source_bytes)),
      .destination = wpan_endpoint(bytes.subspan(destination_offset, destination_bytes)),
      .payload = at_most(bytes.subspan(header_bytes), size),
      .wire_bytes = size};
}

device_result open_wpan_tap(byte_view bytes, std::size_t wire_bytes) {
  if (bytes.size() < 4 || little16(bytes, 2) > bytes.size()) return too_short;
  const std::size_t header_bytes = little16(bytes, 2);
  std::size_t checksum_bytes = 0;
  for (std::size_t offset = 4; offset + 8 <= header_bytes;
       offset += 4 + (little16(bytes, offset + 2) + std::size_t{3}) / 4 * 4)
    if (little16(bytes, offset) == 0) checksum_bytes = std::size_t{2} * bytes[offset + 4];
  return open_wpan(bytes.subspan(header_bytes), wire_bytes - header_bytes, checksum_bytes);
}

struct usb_transfer {
  unsigned bus = 0;
  unsigned device = 0;
  unsigned endpoint_address = 0;  // The high bit is set for data from the device.
  bool is_isochronous = false;
  byte_view setup;
  byte_view data;
  std::uint32_t wire_bytes = 0;
};

// The IN and OUT endpoints of one number are the directions of one group.
device_result usb_message(const usb_transfer& transfer) {
  if (transfer.is_isochronous) return rejection{"isochronous USB transfer"};
  if (transfer.data.empty() && transfer.setup.empty()) return {};
  const auto device = concat({std::to_string(transfer.bus), ".", std::to_string(transfer.device)});
  auto channel = concat({device, ".", std::to_string(transfer.endpoint_address & 15U)});
  auto message =
      host_message({.l4 = transport::usb, .channel = std::move(channel)}, device,
                   transfer.setup.empty() && transfer.endpoint_address >= 0x80, transfer.data);
  message.usb_setup = transfer.setup;
  if (!transfer.data.empty())
    message.wire_bytes = std::max(message.wire_bytes, transfer.wire_bytes);
  return message;
}

device_result open_usbmon(byte_view bytes, std::size_t header_bytes) {
  if (bytes.size() < header_bytes) return too_short;
  return usb_message({.bus = little16(bytes, 12),
                      .device = bytes[11],
                      .endpoint_address = bytes[10],
                      .is_isochronous = bytes[9] == 0,
                      .setup = bytes.subspan(40, bytes[14] == 0 && bytes[9] == 2 ? 8 : 0),
                      .data = bytes.subspan(header_bytes),
                      .wire_bytes = little32(bytes, 32)});
}

device_result open_usbpcap(byte_view bytes) {
  if (bytes.size() < 27 || little16(bytes, 0) > bytes.size()) return too_short;
  const auto body = bytes.subspan(little16(bytes, 0));
  const bool has_setup = bytes[22] == 2 && bytes.size() > 27 && bytes[27] == 0 && body.size() >= 8;
  const std::uint32_t setup_bytes = has_setup ? 8 : 0;
  return usb_message({.bus = little16(bytes, 17),
                      .device = little16(bytes, 19),
                      .endpoint_address = bytes[21],
                      .is_isochronous = bytes[22] == 0,
                      .setup = body.first(setup_bytes),
                      .data = body.subspan(setup_bytes),
                      .wire_bytes = std::max(little32(bytes, 23), setup_bytes) - setup_bytes});
}

std::optional<device_result> open_cooked(const raw_packet& packet, std::size_t header_bytes,
                                         std::size_t protocol_offset) {
  constexpr std::uint16_t linux_can = 0x0c;
  constexpr std::uint16_t linux_can_fd = 0x0d;
  if (packet.bytes.size() < header_bytes) return std::nullopt;
  const auto protocol = big16(packet.bytes, protocol_offset);
  if (protocol != linux_can && protocol != linux_can_fd) return std::nullopt;
  return open_can(packet.bytes.subspan(header_bytes), true, {});
}

}  // namespace

decoded_packet host_message(service_key service, std::string_view device, bool from_device,
                            byte_view payload) {
  return {.service = std::move(service),
          .source = {named_address(from_device ? device : "host")},
          .destination = {named_address(from_device ? "host" : device)},
          .payload = payload,
          .wire_bytes = static_cast<std::uint32_t>(payload.size()),
          .source_is_server = from_device};
}

std::optional<device_result> open_device_packet(const raw_packet& packet) {
  switch (packet.link_type) {
    case link_can: return open_can(packet.bytes, false, packet.flow);
    case link_cooked: return open_cooked(packet, 16, 14);
    case link_cooked2: return open_cooked(packet, 20, 0);
    case link_ieee802154: return open_wpan(packet.bytes, packet.wire_bytes, 0);
    case link_ieee802154_with_fcs: return open_wpan(packet.bytes, packet.wire_bytes, 2);
    case link_ieee802154_tap: return open_wpan_tap(packet.bytes, packet.wire_bytes);
    case link_usbmon: return open_usbmon(packet.bytes, 48);
    case link_usbmon_mapped: return open_usbmon(packet.bytes, 64);
    case link_usbpcap: return open_usbpcap(packet.bytes);
    default: break;
  }
  if (packet.link_type < link_first_user || packet.link_type > link_last_user) return std::nullopt;
  return decoded_packet{.service = {.l4 = transport::user_link,
                                    .channel = std::to_string(packet.link_type - link_first_user)},
                        .source = {},
                        .destination = {},
                        .payload = packet.bytes,
                        .wire_bytes = packet.wire_bytes};
}

}  // namespace troupe::ingest
