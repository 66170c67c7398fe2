#pragma once

#include "actors/discovery/ingest/logs/frame_stream.hpp"

namespace troupe::logs {

/// Returns the rule by which the messages of one direction are framed, if the sample shows one beyond doubt.
/// Lines that are whole messages of several kinds also follow each other regularly, so a rule needs a
/// checksum, a length that varies, or pieces of one size.
[[nodiscard]] std::optional<frame_rule> find_frame_rule(const record_queue& sample,
                                                        direction sender);

}  // namespace troupe::logs
