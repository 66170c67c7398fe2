#pragma once

#include <troupe/discovery/capture.hpp>

namespace troupe::ingest {

/// Takes each group that has no groups within it to its innermost messages. With `cuts_packets` it frames them. It
/// appends the groups within those that are packed with zlib or gzip, also behind a header, or written in base64.
/// These are treated in the same way. Returns whether a stated framing has cut any group, here or before.
[[nodiscard]] bool open_innermost_groups(ingest_result& input, const ingest_options& options,
                                         bool cuts_packets);

}  // namespace troupe::ingest
