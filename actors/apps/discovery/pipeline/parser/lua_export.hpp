#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include <troupe/discovery/format.hpp>
#include <troupe/discovery/traffic.hpp>

namespace troupe::parser {

/// Where the messages of a protocol occur. An exported dissector is registered for it.
struct protocol_binding {
  transport l4 = transport::none;
  std::uint16_t port = 0;  // server port, or EtherType for Ethernet; 0 means none
  framing frames = {};     // how a TCP stream is split into messages
};

/// Exports a format as a Lua dissector for Wireshark and tshark 4.0, to be used with
/// `tshark -X lua_script:FILE`. `format` must pass `check_format`.
///
/// The dissector is registered for `binding` and for the link type USER0. There each packet is one
/// message; the preference `server_to_client` says that the server sent it instead of the client.
/// Each leaf of `parser` becomes one field of the protocol, also in messages with an error.
[[nodiscard]] std::string to_wireshark_lua(const format& format, std::string_view protocol_name,
                                           const protocol_binding& binding);

}  // namespace troupe::parser
