#pragma once

#include <troupe/cache/store_io.hpp>

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "chaos/discovery/simulator/modelled_redis.hpp"
#include "chaos/engine/simulator/simulation.hpp"
#include "chaos/engine/system/system_under_test.hpp"

namespace troupe::chaos {

/// The Redis that simulated nodes share, and their connections to it. Each node uses the
/// `redis_client` of the product, whose commands get their replies in order after a short time. The
/// store can stall (accept commands without replying) and return corrupted values.
class modelled_store final : public store_controls,
                             public std::enable_shared_from_this<modelled_store> {
 public:
  explicit modelled_store(simulation& simulation);

  /// Creates the connection of one node.
  [[nodiscard]] std::unique_ptr<store_io> link();

  void stall(std::function<void()> on_call) override;
  void corrupt(std::function<std::string(std::string)> transform) override {
    transform_ = std::move(transform);
  }

 private:
  class connection;
  class store_link;

  [[nodiscard]] std::vector<std::shared_ptr<connection>> live_connections();
  [[nodiscard]] cache::redis_reply execute(const cache::redis_command& command,
                                           bool& is_authenticated);

  simulation& simulation_;
  modelled_redis server_;
  std::function<void()> on_stalled_call_;
  std::function<std::string(std::string)> transform_;
  std::vector<std::weak_ptr<connection>> connections_;
};

}  // namespace troupe::chaos
