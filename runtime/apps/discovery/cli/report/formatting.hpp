#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include <troupe/discovery/findings.hpp>
#include <troupe/discovery/request.hpp>
#include <troupe/discovery/traffic.hpp>
#include <troupe/ids.hpp>
#include "runtime/cli/style.hpp"
#include "runtime/cli/text_width.hpp"

namespace troupe::cli {

/// Returns "97 %", "0.4 %" or "0 %". A ratio below 1 never becomes "100 %".
[[nodiscard]] std::string percent(double ratio);

/// Returns a size such as "512 B", "4.2 KiB" or "1.5 GiB".
[[nodiscard]] std::string byte_count(std::uint64_t bytes);

/// Returns a duration such as "840 us", "3.1 ms", "2.4 s" or "3 min 20 s".
[[nodiscard]] std::string time_span(duration span);

/// Returns a number with its noun: "1 message", "3 messages".
[[nodiscard]] std::string counted(std::uint64_t count, std::string_view noun);

/// Returns for example "3 x packet cut by the capture, 1.2 KiB (first: packet 17)".
[[nodiscard]] std::string unused_text(const unused_input& unused);

/// Returns why a result has no findings of a stage, for example "the grammar stage failed: 3
/// messages are too few".
[[nodiscard]] std::string missing_stage_reason(const discovery_result& result, stage_id stage);

/// Returns at most `limit` bytes as "12 34 ff", followed by "..." if there are more.
[[nodiscard]] std::string hex_bytes(std::span<const std::uint8_t> bytes, std::size_t limit);
[[nodiscard]] std::string hex_bytes(std::string_view bytes, std::size_t limit);

/// Returns the value of a leaf in the notation of its kind: numbers in decimal, ids and flags in
/// hexadecimal, addresses and text as such, everything else as bytes.
[[nodiscard]] std::string value_text(std::span<const std::uint8_t> bytes, field_kind kind,
                                     byte_order order, const number_format& number = {});

/// Returns text of the traffic in quotes, escaped and cut to `limit` columns.
[[nodiscard]] std::string quoted(std::string_view raw, std::size_t limit);

/// Wraps the text to the width of the style, with an indent of two columns.
[[nodiscard]] std::string paragraph(const std::string& text, const style& style);

}  // namespace troupe::cli
