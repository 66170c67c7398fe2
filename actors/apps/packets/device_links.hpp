#pragma once

#include <variant>

#include "actors/apps/packets/decoded_packet.hpp"

namespace troupe::ingest {

/// `std::monostate` is a packet that completes no message, such as an acknowledgement or a first fragment.
using device_result = std::variant<std::monostate, decoded_packet, rejection>;

/// Opens a packet of CAN, IEEE 802.15.4, USB or a user-defined link. Returns `nullopt` for other links.
[[nodiscard]] std::optional<device_result> open_device_packet(const raw_packet& packet);

/// Returns a message between the capturing host, which is the client, and a device.
[[nodiscard]] decoded_packet host_message(service_key service, std::string_view device,
                                          bool from_device, byte_view payload);

}  // namespace troupe::ingest
