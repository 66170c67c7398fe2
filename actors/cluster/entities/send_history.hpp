#pragma once

#include "messages/cluster.pb.h"

// What the row of an outbox at a stored receiver says about earlier sends.
//
// The sends of one outbox arrive in the order of their positions, so all up to the last one have run. The exception is
// a send that its sender has given up, which later ones pass. Each send names the highest such position, and the
// receiver notes a *gap* if it has not seen that. So it can tell whether a replayed send has run before.

namespace troupe::cluster {

inline constexpr int max_send_gaps = 64;

/// The row after this send, without its version. `last` is the row before, and empty if there was none.
[[nodiscard]] wire::KeptRequests history_after(const wire::KeptRequests& last,
                                               const wire::Identity& send, bool is_refused);

/// Whether the send is known to have run under one of its former positions.
[[nodiscard]] bool has_run_before_replay(const wire::KeptRequests& last,
                                         const wire::Identity& send);

}  // namespace troupe::cluster
