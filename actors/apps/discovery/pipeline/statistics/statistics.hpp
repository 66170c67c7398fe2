#pragma once

#include <troupe/discovery/findings.hpp>
#include <troupe/discovery/traffic.hpp>
#include <troupe/discovery/work.hpp>

namespace troupe::statistics {

/// Describes the messages of a group: lengths, byte values, columns, frequent strings, text, and
/// whether the payload looks plain, compressed or encrypted. Lengths and totals cover all messages.
/// The rest is measured on a sample whose size depends on `work.effort`. When `work.stop` is
/// requested, returns what was measured until then, with `cut_short` set.
[[nodiscard]] traffic_statistics compute_statistics(const traffic_group& group,
                                                    const work_context& work);

}  // namespace troupe::statistics
