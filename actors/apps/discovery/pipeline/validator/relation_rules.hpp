#pragma once

#include <cstdint>
#include <span>
#include <string>

#include "actors/apps/discovery/pipeline/parser/parse_tree.hpp"

namespace troupe::validator {

/// Returns why the length, count or checksum field that is element `element_index` of a parsed body
/// does not agree with the data that it covers. Returns an empty string if it agrees, or if the
/// field or its data was not parsed.
[[nodiscard]] std::string broken_relation(const parser::parse_tree& tree,
                                          const parser::parse_tree::parsed_body& run,
                                          std::uint32_t element_index,
                                          std::span<const std::uint8_t> message);

}  // namespace troupe::validator
