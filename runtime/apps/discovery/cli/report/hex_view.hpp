#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <vector>

#include <troupe/discovery/findings.hpp>
#include "runtime/cli/style.hpp"

namespace troupe::cli {

/// Returns a message as hexadecimal digits and as characters, with the names and values of its
/// leaves below. If the style has colours, each leaf has its own. Without colours, a bar separates
/// two leaves, and each name is preceded by its offset. At most `rows` rows of bytes are shown,
/// followed by the number of remaining bytes.
[[nodiscard]] std::string hex_view(std::span<const std::uint8_t> bytes,
                                   const std::vector<parsed_field>& leaves, std::size_t rows,
                                   const style& style, bool with_legend = true);

}  // namespace troupe::cli
