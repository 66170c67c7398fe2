#pragma once

#include <string>

#include "actors/cluster/cluster_parts.hpp"

namespace troupe::cluster {

/// Decides when this node runs one singleton.
///
///   standby --the store grants the lease--> active --it drains, is partitioned or cannot renew--> standby
///
/// Each node that hears no active one asks for the lease, and the store decides. The owner counts the
/// time of its lease from before it asked, and stops a tenth early, so it ends before the store lets
/// another one begin. An owner that was paused may still act; the store rejects its writes.
class singleton {
 public:
  singleton(cluster_parts parts, std::string service)
      : parts_(parts), service_(std::move(service)) {}

  void tick();

  [[nodiscard]] bool is_active() const {
    return fencing_ != 0 && parts_.context.now < valid_until_;
  }
  /// Whether it has released the lease, or need not.
  [[nodiscard]] bool has_handed_over() const {
    return (fencing_ == 0 && open_requests_ == 0) || !should_give_up();
  }

 private:
  [[nodiscard]] bool should_give_up() const;
  [[nodiscard]] bool hears_owner() const;
  void request(store_request::action kind, std::uint64_t fencing);
  void activate(std::uint64_t fencing, time_point valid_until);
  void stop(const std::string& reason);

  cluster_parts parts_;
  std::string service_;
  std::uint64_t fencing_ = 0;
  time_point valid_until_;
  time_point next_request_;
  int open_requests_ = 0;  // to the store
};

}  // namespace troupe::cluster
