#pragma once

#include "actors/cluster/calls/incoming_sends.hpp"
#include "runtime/cluster/calls/local_service.hpp"

namespace troupe::cluster {

/// What the sends of a batch, or some of a stream, share.
struct sends_in_common {
  sends_in_common(std::shared_ptr<const local_service> its_service, const wire::Call& call,
                  duration its_time)
      : service(std::move(its_service)),
        attributes(attributes_of(call, {})),
        origin(origin_in(call)),
        time(its_time) {}

  std::shared_ptr<const local_service> service;
  detail::shared_attributes attributes;
  detail::call_origin origin;
  duration time;  // of each
};

struct arrived_sends {
  std::shared_ptr<const sends_in_common>
      common;  // It keeps the columns and the key, until `done` has returned.
  const wire::SendBatch* columns = nullptr;
  std::string_view key = {};
  int first = 0;
  int end = 0;
  time_point last_start;  // of all but the first
  bool begins_batch = true;
};

/// Gives sends to their actor or service, each when the one before it has ended or has released its key. It is for a job
/// of the service's `arrivals`, and calls `done` on a thread of that service.
void begin_sends(arrived_sends sends, series_callback done);

/// The same for any thread. See `local_actors::run_sends`.
void run_sends_of(std::shared_ptr<const local_service> service, const send_series& series,
                  series_callback done);

}  // namespace troupe::cluster
