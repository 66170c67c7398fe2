#pragma once

#include <troupe/discovery/capture.hpp>

namespace troupe::ingest {

/// Takes the messages that a carrier has delimited for pieces, and gives them to a `piece_framer`. They may be
/// datagrams, transfers, values of an attribute, or what a layer has in it. Returns a group with the frames, or
/// `group` itself if its messages stay as they are, and adds to the report what was done.
///
/// A stated rule only cuts the directions that it fits; see `drop_unfit_rules`. Logs and TCP streams are returned
/// as they are, since they were cut while they were read.
[[nodiscard]] traffic_group_ptr framed(const traffic_group_ptr& group,
                                       const ingest_options& options, ingest_report& report);

}  // namespace troupe::ingest
