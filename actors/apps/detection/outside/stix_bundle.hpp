#pragma once

#include "actors/apps/detection/outside/indicator_list.hpp"
#include "actors/apps/detection/outside/list_text.hpp"

namespace troupe::detection {

/// Reads the objects of the type `indicator` from JSON of STIX 2. An entry has the line of its pattern.
[[nodiscard]] error read_stix_bundle(list_text& text, indicator_list& list);

}  // namespace troupe::detection
