#include "actors/cluster/entities/send_history.hpp"

#include <algorithm>
#include <cstdint>

#include "messages/cluster.pb.h"

namespace troupe::cluster {
namespace {

bool continues(const wire::KeptRequests& last, const wire::Identity& send) {
  return last.watermark() != 0 && last.epoch() == send.outbox_epoch();
}

std::uint64_t first_known(const wire::KeptRequests& last) {
  return last.known_from() != 0 ? last.known_from() : last.watermark();
}

std::uint64_t first_not_run(const wire::KeptRequests& last) {
  return last.watermark() + (last.refused() ? 0 : 1);
}

}  // namespace

wire::KeptRequests history_after(const wire::KeptRequests& last, const wire::Identity& send,
                                 bool is_refused) {
  wire::KeptRequests next;
  next.set_watermark(send.outbox_position());
  next.set_epoch(send.outbox_epoch());
  next.set_refused(is_refused);
  if (!continues(last, send) || !send.has_outbox_given_up()) return next;
  next.set_known_from(first_known(last));
  *next.mutable_gaps() = last.gaps();
  const std::uint64_t first = first_not_run(last);
  if (send.outbox_given_up() < first || send.outbox_position() <= first) return next;
  wire::KeptRequests::Gap& gap = *next.add_gaps();
  gap.set_first(first);
  gap.set_end(send.outbox_position());
  if (next.gaps_size() > max_send_gaps) {
    next.set_known_from(next.gaps(0).end());
    next.mutable_gaps()->DeleteSubrange(0, 1);
  }
  return next;
}

bool has_run_before_replay(const wire::KeptRequests& last, const wire::Identity& send) {
  const auto has_run = [&last](std::uint64_t position) {
    const auto has_position = [position](const wire::KeptRequests::Gap& gap) {
      return position >= gap.first() && position < gap.end();
    };
    return position >= first_known(last) && position < first_not_run(last) &&
           std::ranges::none_of(last.gaps(), has_position);
  };
  return continues(last, send) && std::ranges::any_of(send.outbox_former_positions(), has_run);
}

}  // namespace troupe::cluster
