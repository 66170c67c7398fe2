// What a name of DNS looks like. Names are in lower case.
#pragma once

#include <string_view>

#include "actors/apps/detection/base/feature.hpp"

namespace troupe::detection {

/// Whether the first label is long, and at least half of its neighbouring characters are two consonants, or a
/// letter and a digit. Words have about a quarter of such pairs, and random letters three fifths.
[[nodiscard]] bool looks_random(std::string_view domain);

/// Whether the name has a long label of varied characters, or ends in a label that no registry would have. `row`
/// has its features.
[[nodiscard]] bool looks_encoded(std::string_view name, const feature_row& row);

}  // namespace troupe::detection
