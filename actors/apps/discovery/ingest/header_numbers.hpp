#pragma once

#include "actors/apps/discovery/ingest/conversation.hpp"

namespace troupe::ingest {

/// Returns the protocol that the headers of a flow state by a registered number. Ports are no such numbers,
/// because any program can use any port.
[[nodiscard]] declared_protocol declared_protocol_of(const conversation& flow);

}  // namespace troupe::ingest
