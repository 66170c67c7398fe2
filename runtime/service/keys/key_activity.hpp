#pragma once

#include <memory>

#include "runtime/service/calls/open_request_count.hpp"

namespace troupe::detail {

/// Tells a stop of the node whether the keys of one service have work. It counts lanes that are awake or hot, and requests
/// that outlast their lane's step, but no single message. Thread-safe.
class key_activity {
 public:
  explicit key_activity(std::shared_ptr<open_request_count> in_node)
      : in_node_(std::move(in_node)) {}

  void add() noexcept { in_node_->add(); }
  void remove() { in_node_->remove(); }

 private:
  const std::shared_ptr<open_request_count> in_node_;
};

}  // namespace troupe::detail
