#pragma once

#include <troupe/cache/store_io.hpp>
#include <troupe/cache/store_pipeline.hpp>
#include <troupe/log.hpp>
#include <troupe/module/actor_clock.hpp>
#include <troupe/module/alarm.hpp>
#include <troupe/module/held_resources.hpp>
#include <troupe/module/open_requests.hpp>

#include <memory>
#include <string>
#include <unordered_map>

#include "actors/apps/discovery/cache/pending_invalidations.hpp"
#include "actors/apps/discovery/cache/store_metrics.hpp"
#include "messages/discovery/cache_store.hpp"

namespace troupe::cache {

/// Asks whether the store has executed all forgets so far. The response is this atom once it has, or
/// an error as soon as one has failed, and after `confirmation_timeout` at the latest.
using confirm_atom = caf::atom_constant<caf::atom("confirm")>;
inline constexpr duration confirmation_timeout = std::chrono::seconds(2);

/// The only actor of a node that talks to the shared store. Every get is answered within the
/// pipeline's timeout, with the store's reply or an error. Puts that cannot be sent are dropped and
/// counted; that is acceptable because the store is only a cache. Forgets are repeated until they succeed.
class store_link_state {
 public:
  using handle = cache_store_actor::extend<caf::replies_to<confirm_atom>::with<confirm_atom>>;
  static constexpr const char* name = "store_link";

  struct dependencies {
    store_io_factory connect;
    std::shared_ptr<store_metrics> metrics;
    actor_clock time;
    logger log;
    std::uint64_t value_limit_bytes = 1ULL << 20U;
    std::shared_ptr<pending_invalidations> invalidations =
        std::make_shared<pending_invalidations>();  // heir
  };

  store_link_state(handle::pointer self, store_pipeline::options limits, dependencies deps);
  ~store_link_state();
  store_link_state(const store_link_state&) = delete;
  store_link_state& operator=(const store_link_state&) = delete;

  handle::behavior_type make_behavior();
  void list_held(held_resources& held) const {
    held.add("requests", open_.size() + confirmations_.size());
    held.add("calls", pipeline_.in_flight());
    held.add("bytes of calls", pipeline_.bytes());
  }

 private:
  using promise = caf::typed_response_promise<store_value>;

  caf::result<store_value> get(const store_get& request);
  void put(const store_put& request);
  void handle_reply(const store_reply& reply);
  void handle_down(const std::string& reason, time_point now);
  void handle_failure(const store_reply& reply, time_point now);
  void handle_forgotten(const store_reply& reply, time_point now);
  void send_forget(time_point now);
  void report_invalidation(const std::string& problem);
  caf::result<confirm_atom> confirm();
  void fail(std::uint64_t call, errc code, const char* reason);
  void tick();
  void arm(time_point now);

  handle::pointer self_;
  dependencies deps_;
  store_pipeline pipeline_;
  std::unique_ptr<store_io> io_;
  open_requests<promise> open_;
  std::unordered_map<std::uint64_t, std::uint64_t> request_keys_;  // keys in open_, by call
  open_requests<caf::typed_response_promise<confirm_atom>> confirmations_;
  std::string last_down_reason_;
  std::string last_error_code_;       // the first word of the store's last error
  std::string invalidation_problem_;  // as it was last logged; empty if there is none
  alarm alarm_;
};

}  // namespace troupe::cache
