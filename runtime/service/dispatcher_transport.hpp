#pragma once

#include "runtime/routing/job_router.hpp"
#include "runtime/service/dispatcher.hpp"

namespace troupe::detail {

/// The open calls of one incarnation of a service's router. Only the thread that routes uses it.
class dispatcher::transport final : private routing::job_transport {
 public:
  transport(dispatcher& owner, const caf::actor_addr& actor, routing::router_setup setup);

  void accept(std::shared_ptr<service_call>&& call);
  [[nodiscard]] bool may_skip(const worker_queue& queue, const service_call& call) const;
  void adopt(const unlisted_call& unlisted, const caf::error& reason);
  void answered(const routing::dispatch& sent, any_value&& value);
  void failed(const routing::dispatch& sent, const caf::error& reason);
  /// Makes the supervisor replace the router, after a broken invariant.
  void crash(const std::exception_ptr& thrown) const;

  [[nodiscard]] routing::job_router& router() noexcept { return router_; }

 private:
  struct worker_link {
    incarnation_id incarnation;
    std::shared_ptr<worker_queue> queue = {};  // null if the worker had ended
    bool is_decorated = false;
  };

  void send(std::uint32_t call, const routing::dispatch& sent, time_point now) override;
  void respond(std::uint32_t call, any_value value, bool is_intercepted) override;
  void fail(std::uint32_t call, const caf::error& reason) override;
  void wake_after(duration delay) override;

  std::uint32_t keep(std::shared_ptr<service_call> call);
  [[nodiscard]] bool gets_messages(routing::worker_index index) const;
  void link(routing::worker_index index);
  void send_message(const caf::actor& worker, const assigned_attempt& attempt);
  void expire_if_late(const routing::dispatch& sent, time_point now);

  dispatcher& owner_;
  const caf::actor_addr actor_;
  const actor_clock time_;
  std::vector<std::shared_ptr<service_call>> calls_;  // by their index
  std::vector<worker_link> links_;                    // by `worker_index`
  routing::job_router router_;                        // Its destructor uses the others.
};

}  // namespace troupe::detail
