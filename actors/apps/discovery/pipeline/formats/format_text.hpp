#pragma once

#include <string>
#include <string_view>

#include <troupe/discovery/format.hpp>
#include <troupe/discovery/traffic.hpp>

namespace troupe::formats {

/// Describes the format for an analyst: how types are selected, then the fields of every type with
/// offset, width, kind, byte order, confidence, values, examples from `messages` and evidence.
///
/// The text is ASCII and has one line per fact. The columns of a line do not depend on other lines,
/// so two texts can be compared line by line. The format must pass `check`.
[[nodiscard]] std::string to_grammar_text(const format& format, std::string_view protocol_name,
                                          const traffic_group& messages);

}  // namespace troupe::formats
