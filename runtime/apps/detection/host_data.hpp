#pragma once

// The personal data that detection has in memory: incidents, and the past of hosts.

#include <troupe/personal_data.hpp>

#include "runtime/apps/detection/streams/stream_parts.hpp"

namespace troupe::detection {

inline constexpr const char* kept_incidents = "incidents of detection";

[[nodiscard]] std::vector<data_declaration> host_data_declarations();
[[nodiscard]] result<std::vector<personal_record>> export_host_data(const stream_parts& streams,
                                                                    const data_subject& subject);
/// Removes the incidents in which the subject is a host, and redacts the texts of the others.
[[nodiscard]] error erase_host_data(const stream_parts& streams, const data_subject& subject);

}  // namespace troupe::detection
