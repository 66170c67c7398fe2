#pragma once

#include "actors/apps/discovery/ingest/piece_framer.hpp"

namespace troupe::ingest {

/// Reads bytes as they came from a wire, such as `cat /dev/ttyUSB0` writes them. The messages are numbered
/// from 1. Without `stated` rules, returns null for text and if no framing is found; the reader has then not
/// moved, and `refusal` says what the search found, if there was one. The reader must outlive the result.
[[nodiscard]] std::unique_ptr<framed_file> open_recording(byte_reader& reader,
                                                          const sender_rules& stated,
                                                          std::string& refusal);

}  // namespace troupe::ingest
