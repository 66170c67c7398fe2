#pragma once

#include <cstdint>

#include "actors/apps/discovery/pipeline/grammar_training/labelled_protocol.hpp"

// Labelled captures of protocols that do not exist. All their choices are random, so that two of them
// agree in no more than habit. The same seed gives the same capture.

namespace troupe::made_up {

/// Returns 10 to 250 messages of a protocol between computers: a header that all types share, and
/// bodies with fields, strings, lists, records, trees and payload.
[[nodiscard]] grammar::labelled_protocol network_protocol(std::uint64_t seed);

/// Returns 8 to 250 messages of a small device: marks, addresses, counters, clocks, slowly moving
/// measurements and mostly a checksum.
[[nodiscard]] grammar::labelled_protocol device_protocol(std::uint64_t seed);

}  // namespace troupe::made_up
