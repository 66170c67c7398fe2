#pragma once

#include <string>
#include <string_view>

#include <troupe/discovery/format.hpp>
#include "actors/apps/discovery/pipeline/parser/lua_export.hpp"

namespace troupe::parser {

/// Exports a format as a Python module for Scapy 2.5. `format` must pass `check_format`.
///
/// The module has a Packet class for each message type and registers them for `binding`. Its
/// function `dissect(message)` selects the class by the keywords, and `leaves(packet)` lists the
/// fields.
///
/// Each leaf of `parser` becomes one field, also in messages with an error, whose unread bytes are
/// a Raw payload. A packet that is built from a class has the most frequent values; its lengths and
/// checksums are not computed, except by `with_checksum()`. TCP streams are not reassembled: each segment counts as one message.
[[nodiscard]] std::string to_scapy(const format& format, std::string_view protocol_name,
                                   const protocol_binding& binding);

}  // namespace troupe::parser
