#pragma once

#include <map>
#include <mutex>

#include "runtime/cluster/transport/link_home.hpp"

namespace troupe::cluster {

/// Brings the calls that arrive on one link to their mailboxes or workers, and sends their replies. It leaves to the cluster's
/// actor what needs a decision: a call that is rejected, repeated, relayed or streamed, and one for a stored key, a singleton or a batch.
///
/// Thread-safe. It has a mutex because a reply cannot wait for a message.
class link_server {
 public:
  link_server(link& owner, link_home& home) : link_(owner), home_(home) {}

  /// After false, the frame is left to the actor.
  [[nodiscard]] bool serve(wire::Frame& frame, link_work& work);
  [[nodiscard]] bool cancel(std::uint64_t id);

 private:
  struct served_call {
    std::shared_ptr<link> way;
    std::shared_ptr<const local_service> loaded;  // If it is set, the reply has its load.
    std::uint64_t id = 0;
    time_point deadline;
    call_slots::slot slot;
    bool is_one_way = false;
    bool is_cancellable = false;
  };

  [[nodiscard]] std::shared_ptr<const local_service> receiver_of(const wire::Call& call,
                                                                 link_work& work) const;
  [[nodiscard]] std::stop_token watch_cancellation(std::uint64_t id);
  void respond(const served_call& served, wire::Reply&& reply);

  link& link_;
  link_home& home_;
  std::atomic<std::uint32_t> open_ = 0;
  std::mutex lock_;
  std::map<std::uint64_t, std::stop_source> cancellable_;
};

}  // namespace troupe::cluster
