#pragma once

#include <atomic>
#include <cstdint>
#include <map>
#include <memory>
#include <string>

#include "messages/cluster.pb.h"
#include "runtime/cluster/calls/served_stream.hpp"
#include "runtime/cluster/transport/link_home.hpp"

namespace troupe::cluster {

/// Brings the sends that arrive on one link to their mailboxes or workers. It returns to the sender whatever is not taken at once,
/// and that comes again by the cluster's actor, which has the rules for it.
class stream_server {
 public:
  stream_server(link& owner, link_home& home) : link_(&owner), home_(&home) {}

  /// For one thread at a time. After false, the frame is unchanged, and breaks the protocol.
  [[nodiscard]] bool serve(wire::Sends& frame, link_work& work);

  // These two are thread-safe.
  void write_outcomes();
  void close();

 private:
  struct arrived_frame;
  class service_rows;

  [[nodiscard]] served_stream::arrival begin_arrival(const wire::Sends& frame);
  void begin(const std::shared_ptr<const arrived_frame>& frame, link_work& work);

  link* link_;
  link_home* home_;
  std::uint64_t id_ = 0;
  std::shared_ptr<served_stream> stream_;  // is written once, before `shown_`
  std::atomic<served_stream*> shown_ = nullptr;
  std::atomic<bool> is_closed_ = false;
  std::map<std::string, std::shared_ptr<service_rows>> rows_;  // by services without keys
};

}  // namespace troupe::cluster
