#pragma once

#include <troupe/keeper.hpp>
#include <troupe/module.hpp>
#include <troupe/published.hpp>
#include <troupe/store_watch.hpp>

#include <atomic>
#include <span>

namespace troupe::store {

struct watched_query {
  std::string query;
  store_watcher::listener notify;
};

/// The worker "services/store-watch" behind `store_watcher`. A new one notifies all listeners again.
class watch_worker {
 public:
  /// `queries` only grows, at its end.
  watch_worker(const module_context& node, durable_store store,
               std::shared_ptr<const published<std::vector<watched_query>>> queries,
               const worker_context& context);
  watch_worker(const watch_worker&) = delete;  // Its timer refers to it.
  watch_worker& operator=(const watch_worker&) = delete;

  /// A service needs a request. Nobody sends this one.
  void operator()(const detail::keeper_request& /*request*/) const {}

 private:
  enum class delivery : std::uint8_t { due, open, confirmed };

  struct watch {
    watched_query source;
    std::int64_t number = 0;  // of the last notification
    std::shared_ptr<std::atomic<delivery>> state =
        std::make_shared<std::atomic<delivery>>(delivery::due);
    std::optional<time_point> next_trial = {};  // of a query that the database has rejected
  };

  void tick();
  void read_all();
  [[nodiscard]] error read(std::span<watch* const> watches) const;
  [[nodiscard]] error read_alone(watch& suspect) const;
  static void notify(watch& changed, std::int64_t number);

  const module_context node_;
  const durable_store store_;
  const std::shared_ptr<const published<std::vector<watched_query>>> queries_;
  const worker_timers timers_;
  const std::stop_token stop_;
  std::vector<watch> watches_;
};

}  // namespace troupe::store
