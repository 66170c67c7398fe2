#pragma once

#include <functional>

#include "actors/apps/discovery/ingest/framing_choice.hpp"
#include "actors/apps/discovery/ingest/message_pool.hpp"

namespace troupe::ingest {

/// Returns 0 for a message of the client, and 1 for one of the server.
using sender_function = std::function<std::size_t(const pooled_message&)>;

/// Decides whether the packets of a channel are pieces of frames, as the values of a Bluetooth attribute may be.
/// Packets are usually messages, so a rule that is in doubt is not taken, but its doubt stays. A stated rule is
/// only taken where it fits, because it is meant for one of many channels.
[[nodiscard]] framing_choice choose_packet_framing(const message_pool& packets,
                                                   const sender_function& sender_of,
                                                   const sender_rules& stated);

/// Returns the frames of the packets. Bytes that fit no frame stay messages of their own.
[[nodiscard]] message_pool cut_packets(const message_pool& packets,
                                       const sender_function& sender_of, const sender_rules& rules,
                                       std::uint64_t seed);

}  // namespace troupe::ingest
