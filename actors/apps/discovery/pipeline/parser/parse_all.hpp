#pragma once

#include <troupe/discovery/findings.hpp>
#include <troupe/discovery/format.hpp>
#include <troupe/discovery/traffic.hpp>
#include <troupe/discovery/work.hpp>

namespace troupe::parser {

/// Parses all messages of the group in order and counts the results. When the stop token fires, it
/// returns the counts so far and sets `cut_short`.
[[nodiscard]] parse_report parse_all(const format& message_format, const traffic_group& group,
                                     const work_context& work);

}  // namespace troupe::parser
