#include "actors/apps/packets/bluetooth.hpp"

#include <troupe/support/hex.hpp>
#include <troupe/support/text.hpp>

#include "actors/apps/packets/link_type.hpp"

namespace troupe::ingest {
namespace {

constexpr std::size_t links_limit = 256;
constexpr std::size_t channels_limit = 256;  // of one link

enum hci_type : std::uint8_t { hci_command = 1, hci_acl, hci_audio, hci_event };
enum att_opcode : std::uint8_t {
  att_read = 0x0a,
  att_read_response = 0x0b,
  att_write = 0x12,
  att_notify = 0x1b,
  att_indicate = 0x1d,
  att_write_command = 0x52
};
constexpr std::uint16_t signalling_channel = 1;
constexpr std::uint16_t att_channel = 4;
constexpr std::uint16_t psm_rfcomm = 3;
constexpr std::uint16_t first_dynamic_channel = 0x40;
constexpr std::uint16_t last_dynamic_le_channel = 0x7f;

struct hci_packet {
  std::uint8_t type = 0;  // 0 for a note of the Linux monitor
  bool received = false;
  byte_view bytes;
};

// Link type 187 has no directions, so ACL data counts as sent there.
hci_packet open_hci(std::uint32_t link_type, byte_view bytes) {
  if (link_type == link_hci) return {bytes[0], bytes[0] == hci_event, bytes.subspan(1)};
  const bool received = (bytes[3] & 1U) != 0;
  if (link_type == link_hci_with_direction) return {bytes[4], received, bytes.subspan(5)};
  constexpr std::uint8_t types[] = {0,       0,       hci_command, hci_event,
                                    hci_acl, hci_acl, hci_audio,   hci_audio};
  const auto opcode = big16(bytes, 2);
  if (opcode == 18 || opcode == 19) return {hci_audio, received, bytes.subspan(4)};
  return {types[opcode < std::size(types) ? opcode : 0], received, bytes.subspan(4)};
}

std::string with_number(std::string_view name, unsigned number) {
  return concat({name, " 0x", hex_number(number, 4)});
}

// Returns the user data of a UIH frame (ETSI TS 07.10, section 5.2), which ends before the checksum byte.
std::optional<byte_view> rfcomm_data(byte_view bytes) {
  if (bytes.size() < 4 || bytes[0] >> 3U == 0 || (bytes[1] & 0xefU) != 0xef) return std::nullopt;
  const bool has_short_length = (bytes[2] & 1U) != 0;
  const bool has_credits = (bytes[1] & 0x10U) != 0;
  const std::size_t size = (has_short_length ? unsigned{bytes[2]} : little16(bytes, 2)) >> 1U;
  const std::size_t offset = (has_short_length ? 3U : 4U) + (has_credits ? 1U : 0U);
  if (offset + size + 1 != bytes.size()) return std::nullopt;
  return bytes.subspan(offset, size);
}

// Qualcomm's controllers send their log on a handle that a connection could have, so hosts know it by its number too:
// Linux sets it aside as QCA_DEBUG_HANDLE (drivers/bluetooth/hci_qca.c; 0x2edc with the flags). In a log without
// connection events nothing else tells it from a connection that began earlier.
constexpr unsigned qualcomm_log_handle = 0xedc;

// Handles above 0xeff are reserved (volume 4 E, section 5.4.2).
bool is_vendor_handle(unsigned handle) { return handle > 0xeff || handle == qualcomm_log_handle; }

decoded_packet controller_message(unsigned handle, bool received, byte_view data) {
  return host_message({.l4 = transport::bluetooth, .channel = with_number("handle", handle)},
                      "controller", received, data);
}

}  // namespace

std::optional<device_result> bluetooth_decoder::open(const raw_packet& packet) {
  const auto link_type = packet.link_type;
  if (link_type != link_hci && link_type != link_hci_with_direction &&
      link_type != link_hci_monitor)
    return std::nullopt;
  if (packet.bytes.size() < (link_type == link_hci ? 1U : link_type == link_hci_monitor ? 4U : 5U))
    return too_short;
  const auto hci = open_hci(link_type, packet.bytes);
  if (hci.type == 0 && link_type == link_hci_monitor) return device_result{};
  if (hci.type == hci_acl) return open_acl(hci.bytes, hci.received, packet.number);
  if (hci.type == hci_event) note_connection(hci.bytes);
  const bool is_control = hci.type == hci_command || hci.type == hci_event;
  auto message = host_message(
      {.l4 = transport::bluetooth, .channel = is_control ? "HCI" : "audio and other data"},
      "controller", hci.received, hci.bytes);
  message.wire_bytes += packet.wire_bytes - static_cast<std::uint32_t>(packet.bytes.size());
  return message;
}

// The controller assigns a handle with Connection Complete, or with one of the three forms of LE Connection
// Complete (volume 4 E, sections 7.7.3, 7.7.65.1 and 7.7.65.10). Each has a status before the handle.
void bluetooth_decoder::note_connection(byte_view event) {
  if (event.size() < 6) return;
  const bool is_le = event[0] == 0x3e && (event[2] == 0x01 || event[2] == 0x0a || event[2] == 0x29);
  const std::size_t status_offset = is_le ? 3 : 2;
  if ((!is_le && event[0] != 0x03) || event[status_offset] != 0) return;
  connections_.set(little16(event, status_offset + 1) & 0xfffU);
  has_connection_event_ = true;
}

// A log may begin within a connection. So a handle without an event only counts as none if others have one, and
// as long as it has no frame on a channel that hosts are known to use (volume 3 A, section 2.1).
bool bluetooth_decoder::is_of_connection(unsigned handle, byte_view frame) {
  const std::uint16_t channel = little16(frame, 2);
  if ((channel > 0 && channel <= last_dynamic_le_channel) ||
      rfcomm_data(frame.subspan(4, little16(frame, 0))))
    connections_.set(handle);
  return connections_.test(handle) || !has_connection_event_;
}

device_result bluetooth_decoder::open_acl(byte_view bytes, bool received,
                                          std::uint64_t packet_number) {
  if (bytes.size() < 4 || bytes.size() < 4U + little16(bytes, 2))
    return rejection{"Bluetooth data cut by the capture"};
  if (links_.size() > links_limit) finish();
  const unsigned connection = little16(bytes, 0) & 0xfffU;
  const auto data = bytes.subspan(4, little16(bytes, 2));
  if (is_vendor_handle(connection) && !connections_.test(connection))
    return controller_message(connection, received, data);
  auto& forward = links_[{connection, received}];
  auto& partial = forward.partial_frame;
  if (const bool continues = (bytes[1] & 0x30U) == 0x10; !continues) {
    give_up(forward);
    forward.first_packet = packet_number;
  } else if (partial.empty()) {
    return rejection{"part of an L2CAP frame whose beginning was not seen"};
  }
  partial.insert(partial.end(), data.begin(), data.end());
  if (partial.size() < 4 || partial.size() < 4U + little16(partial, 0)) return {};
  frame_ = std::exchange(partial, {});
  if (!is_of_connection(connection, frame_))
    return controller_message(connection, received, frame_);
  auto content = open_l2cap(frame_, forward, links_[{connection, !received}]);
  return host_message({.l4 = transport::bluetooth, .channel = std::move(content.channel)},
                      with_number("device", connection), received, content.payload);
}

bluetooth_decoder::channel_data bluetooth_decoder::open_l2cap(byte_view bytes, link& forward,
                                                              link& backward) {
  const auto channel = little16(bytes, 2);
  const auto body = bytes.subspan(4, little16(bytes, 0));
  const unsigned code = body.empty() ? 0U : body[0];
  if (channel == att_channel && !body.empty()) return open_att(body, forward, backward);
  // In a connection request (2) and in its response (3), each side says on which channel it receives.
  if (channel == signalling_channel && body.size() >= 8 &&
      backward.psm_by_channel.size() < channels_limit) {
    if (code == 2) backward.psm_by_channel[little16(body, 6)] = little16(body, 4);
    if (const auto request = forward.psm_by_channel.find(little16(body, 6));
        code == 3 && request != forward.psm_by_channel.end())
      backward.psm_by_channel[little16(body, 4)] = request->second;
  }
  const auto known = forward.psm_by_channel.find(channel);
  const unsigned psm = known == forward.psm_by_channel.end() ? 0U : known->second;
  if (const auto data = rfcomm_data(body);
      data && channel >= first_dynamic_channel && (psm == 0 || psm == psm_rfcomm))
    return {concat({"RFCOMM ", std::to_string(code >> 3U)}), *data};
  return {psm != 0 ? with_number("PSM", psm) : with_number("L2CAP", channel), body};
}

bluetooth_decoder::channel_data bluetooth_decoder::open_att(byte_view body, link& forward,
                                                            link& backward) {
  const auto code = body[0];
  const bool has_value =
      code == att_write || code == att_write_command || code == att_notify || code == att_indicate;
  if (has_value && body.size() >= 3)
    return {with_number("ATT", little16(body, 1)), body.subspan(3)};
  if (code == att_read && body.size() >= 3) backward.read_handle = little16(body, 1);
  if (code == att_read_response && forward.read_handle != 0)
    return {with_number("ATT", std::exchange(forward.read_handle, 0)), body.subspan(1)};
  return {"ATT", body};
}

void bluetooth_decoder::give_up(link& incomplete) {
  if (incomplete.partial_frame.empty()) return;
  rejected_.add("part of an L2CAP frame whose end was not seen", 1, incomplete.partial_frame.size(),
                packet_label(incomplete.first_packet));
  incomplete.partial_frame.clear();
}

void bluetooth_decoder::finish() {
  for (auto& [key, incomplete] : links_) give_up(incomplete);
  links_.clear();
}

}  // namespace troupe::ingest
