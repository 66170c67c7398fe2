#pragma once

#include <troupe/options.hpp>

#include "runtime/apps/detection/streams/stream_parts.hpp"

namespace troupe::detection {

/// For the command line: reads `detection.topic` and listens on `detection.netflow`, as far as they are set,
/// until `stop`. `on_note` gets lines for people: what it reads, and problems when they begin and end. It and
/// `parts.on_alert` may be called on several threads at once. Afterwards `parts.board` has the results.
[[nodiscard]] error watch_streams(const options& settings, stream_parts parts,
                                  const std::function<void(const std::string&)>& on_note,
                                  const std::stop_token& stop);

}  // namespace troupe::detection
