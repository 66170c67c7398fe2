#pragma once

#include <troupe/module.hpp>
#include <troupe/published.hpp>
#include <troupe/store_watch.hpp>

#include <atomic>
#include <set>

namespace troupe::store {

/// What the heartbeat workers of a node share with its store module.
struct heartbeat_state {
  using writer = std::function<void(sql_connection&)>;

  explicit heartbeat_state(std::string node_id) : id(std::move(node_id)) {}

  const std::string id;
  published<std::vector<writer>> writers;  // one for each `join`; it only grows, at its end
  std::atomic<bool> is_cut_off = false;
  std::atomic<bool> is_listed = false;   // A heartbeat has reached the store.
  std::atomic<bool> is_leaving = false;  // The message may come late, or not at all.
};

/// The message that the node stops.
struct last_heartbeat {};

/// The worker "services/store-presence" behind `store_presence`.
class heartbeat_worker {
 public:
  heartbeat_worker(const module_context& node, durable_store store,
                   std::shared_ptr<heartbeat_state> state, worker_context& context)
      : node_(node),
        store_(std::move(store)),
        state_(std::move(state)),
        timers_(context.timers),
        stop_(context.stop) {}

  /// To be called once in each `store_presence::period`.
  void tick();
  void operator()(const last_heartbeat& /*notice*/) const;

 private:
  [[nodiscard]] error beat();
  [[nodiscard]] error write(const std::function<void(sql_connection&)>& work) const;

  const module_context node_;
  const durable_store store_;
  const std::shared_ptr<heartbeat_state> state_;
  const worker_timers timers_;
  const std::stop_token stop_;
  worker_timer retry_;
  std::set<std::size_t> failing_;  // indexes of the writers that have thrown the last time
};

}  // namespace troupe::store
