#pragma once

#include <string>
#include <string_view>

#include <troupe/discovery/format.hpp>

namespace troupe::parser {

/// Exports a format as a Kaitai Struct description (a .ksy file for kaitai-struct-compiler 0.9 and
/// later). `format` must pass `check_format`.
///
/// The compiled parser takes the sender of the message as the parameter `server_to_client`. For
/// every message that `parser` parses without an error, it finds the same fields: its attributes
/// without a user-defined type have the offsets and sizes of the leaves. Instances are not fields,
/// they only read ahead. Values are not checked, but a checksum outside of lists and choices gets an
/// instance `NAME_is_right` beside it. The caller must replace escapes before parsing.
[[nodiscard]] std::string to_kaitai(const format& format, std::string_view protocol_name);

}  // namespace troupe::parser
