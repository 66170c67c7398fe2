// Records as bytes, for sorting within one process. Equal records have equal bytes.
#pragma once

#include "actors/apps/detection/records/sensed_flow.hpp"

namespace troupe::detection {

/// Appends the record without the time of its export. The bytes begin with its start.
void pack_flow(const sensed_flow& sensed, std::string& bytes);
[[nodiscard]] sensed_flow unpack_flow(std::string_view bytes);

}  // namespace troupe::detection
