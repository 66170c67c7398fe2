#pragma once

#include <troupe/service.hpp>

#include <atomic>
#include <memory>
#include <mutex>
#include <string>
#include <utility>

#include "runtime/node/watchdog.hpp"
#include "runtime/service/calls/lost_messages.hpp"
#include "runtime/service/calls/open_request_count.hpp"
#include "runtime/service/own_service.hpp"
#include "runtime/service/policies/service_policies.hpp"
#include "runtime/service/service_host.hpp"

namespace troupe::detail {

class dispatcher;
class caller_list;

/// The current actor of one part of the tree. It is a weak reference, so that an actor that has ended
/// is destroyed and its heir gets its state. Thread-safe.
class actor_slot {
 public:
  void set(const caf::actor& handle) {
    auto address = caf::actor_cast<caf::actor_addr>(handle);
    const std::lock_guard hold(lock_);
    std::swap(address_, address);
  }
  /// Empty while the actor does not run.
  [[nodiscard]] caf::actor get() const {
    const std::lock_guard hold(lock_);
    return caf::actor_cast<caf::actor>(address_);
  }

 private:
  mutable std::mutex lock_;
  caf::actor_addr address_;
};

/// Calls a callback of the program, and logs its exception. If this thread is sending a request, that
/// happens afterwards.
void deliver_response(std::move_only_function<void(any_result)> done, any_result response,
                      logger log);

/// Returns `too_large` if a text is longer than allowed, and `cancelled` if the call is.
[[nodiscard]] error check_attributes(const shared_attributes& attributes);

/// The attributes without those that are for one call alone.
[[nodiscard]] shared_attributes passed_on(const shared_attributes& attributes);

/// The key of a request to a keyed service; null for other requests.
[[nodiscard]] const std::string* key_of(const any_value& request);

/// Sends each call of a service to one of its versions. Thread-safe.
class versioned_calls : public interface {
 public:
  /// Takes over `done` unless it returns an error.
  [[nodiscard]] virtual error send(outgoing_request& request,
                                   std::move_only_function<void(any_result)>& done) = 0;
  [[nodiscard]] virtual error invalidate(const any_value& request) = 0;
  [[nodiscard]] virtual std::uint64_t open_requests() const = 0;
};

/// The callback of an open call, which the watchdog of the node may have called before its response comes.
class watched_callback {
 public:
  /// `watch` may be null, and must outlive the call of `take`.
  watched_callback(watchdog* watch, time_point deadline, watchdog::callback&& done)
      : watch_(watch) {
    if (watch == nullptr) {
      done_ = std::make_shared<watchdog::callback>(std::move(done));
    } else {
      index_ = watch->add_call(deadline, std::move(done));
    }
  }

  /// To be called exactly once, for all copies together. The result is empty if the call has ended.
  [[nodiscard]] watchdog::callback take() {
    return watch_ == nullptr ? std::move(*done_) : watch_->take(index_);
  }

 private:
  watchdog* watch_;
  std::uint32_t index_ = 0;
  std::shared_ptr<watchdog::callback> done_;  // only without a watchdog
};

/// What a client needs of its node and its service.
struct client_home {
  std::shared_ptr<service_host> host;
  duration deadline{0};  // for the requests of other actors
  logger log;
};

/// What all clients in a node have in common: how they wait, and how they deliver a rejection.
class hosted_client : public service_client {
 public:
  /// `home` must outlive it. It is shared, because each key in memory is a client.
  explicit hosted_client(const client_home* home) noexcept : home_(home) {}

  [[nodiscard]] time_point now() const final { return host().now(); }
  void send(outgoing_request request, std::move_only_function<void(any_result)> done) final;
  [[nodiscard]] any_result call(outgoing_request request) final;
  /// A send is a call whose failure is counted.
  [[nodiscard]] error post(any_value&& message, const shared_attributes& attributes,
                           send_mode mode) override;
  /// Without it, the client takes no sends.
  [[nodiscard]] virtual std::shared_ptr<lost_messages> losses() const { return nullptr; }
  /// See `send_mode::if_room`.
  [[nodiscard]] virtual bool has_room_for_sender() const { return true; }
  [[nodiscard]] outgoing_request request_for_send(any_value&& message,
                                                  const shared_attributes& attributes) const;
  /// Nobody waits for a send, so a burst of them may take long.
  [[nodiscard]] duration send_time() const noexcept {
    return std::clamp<duration>(deadline(), std::chrono::minutes(1), std::chrono::years(1));
  }

  [[nodiscard]] virtual std::shared_ptr<service_client> shared_self() = 0;
  [[nodiscard]] duration deadline() const noexcept { return home_->deadline; }
  [[nodiscard]] service_host& host() const noexcept { return *home_->host; }

 protected:
  [[nodiscard]] const client_home& home() const noexcept { return *home_; }

 private:
  /// Takes over `done` unless it returns an error.
  [[nodiscard]] virtual error try_send(outgoing_request& request,
                                       std::move_only_function<void(any_result)>& done) = 0;

  const client_home* const home_;
};

/// A client that has its own `client_home`.
class standalone_client : public hosted_client,
                          public std::enable_shared_from_this<standalone_client> {
 public:
  standalone_client(std::shared_ptr<service_host> its_host, duration its_deadline, logger log)
      : hosted_client(&own_home_), own_home_{std::move(its_host), its_deadline, std::move(log)} {}

  [[nodiscard]] std::shared_ptr<service_client> shared_self() final { return shared_from_this(); }

 private:
  const client_home own_home_;
};

/// Sends requests to the router of one service.
class routed_service_client final : public standalone_client {
 public:
  struct dependencies {
    std::string name;
    duration deadline{0};  // for requests of other actors
    std::uint64_t (*work_id)(const any_value& request) = nullptr;
    duration cost{0};  // above 0 for workers with threads of their own: only they get hedges
    bool hedges = false;
    std::shared_ptr<service_host> host;
    std::shared_ptr<actor_slot> router;
    std::shared_ptr<open_request_count> open_in_node;
    std::uint64_t max_open = 0;  // requests to this service
    logger log;
    std::shared_ptr<service_metrics> metrics = {};  // null for a `bare_worker`
    std::weak_ptr<interceptors::response_cache> cache = {};
    std::shared_ptr<const fallback_path> fallback = {};
    std::string version = {};
    std::shared_ptr<tracer> traces = {};
    std::string span_name = {};
    std::shared_ptr<dispatcher> calls = {};  // null for a `bare_worker`
    std::function<error(const any_value& request)> on_invalidation = {};
    std::shared_ptr<own_service> self = {};
  };

  explicit routed_service_client(dependencies deps);

  void count_rejection() override { count_rejection(call_origin()); }
  void count_rejection(const call_origin& origin) const {
    if (const auto permit = deps_.host->enter()) count_failure(errc::none, origin);
  }
  void count_refusal(errc code) const {
    if (const auto permit = deps_.host->enter(); permit && deps_.metrics)
      deps_.metrics->count_refusal(code);
  }

  [[nodiscard]] error invalidate(const any_value& request) override;
  [[nodiscard]] std::shared_ptr<lost_messages> losses() const override { return losses_; }
  [[nodiscard]] bool has_room_for_sender() const override {
    return open_requests() <= deps_.max_open / 2;
  }
  [[nodiscard]] const std::shared_ptr<own_service>& self() const noexcept { return deps_.self; }
  [[nodiscard]] error invalidate_locally(const any_value& request);

  [[nodiscard]] service_address address() const override {
    return {deps_.span_name, deps_.host.get()};
  }
  /// An open call waits for a later message to its key, and leaves its room to others. Returns false if `max_deferred` do.
  [[nodiscard]] bool add_deferred(std::uint64_t max_deferred) const noexcept;
  void remove_deferred() const noexcept;

  [[nodiscard]] std::uint64_t open_requests() const;
  /// Those open requests that a worker has begun, and responds to later.
  [[nodiscard]] std::size_t suspended_requests() const;

  /// Returns a client that reaches the workers of this one also after `route_by`.
  [[nodiscard]] std::shared_ptr<routed_service_client> twin() const;
  /// From now on, `versions` gets all calls. To be called once.
  void route_by(std::shared_ptr<versioned_calls> versions);

  // The two steps of a call, for `versioned_calls`, which must see a response before a fallback replaces it.
  void cover_by_fallback(outgoing_request& request,
                         std::move_only_function<void(any_result)>& done) const {
    if (deps_.fallback) done = deps_.fallback->cover(request, now(), std::move(done));
  }
  [[nodiscard]] error send_to_router(outgoing_request& request,
                                     std::move_only_function<void(any_result)>& done,
                                     bool is_nested);

  /// Whether a call must pass this client before a worker may begin it. See also `dispatcher::needs_permits`.
  [[nodiscard]] bool needs_permits() const noexcept {
    return versions_.load(std::memory_order_relaxed) != nullptr;
  }
  /// A call whose first attempt a worker has made without the router. See `dispatcher::adopt`.
  [[nodiscard]] std::shared_ptr<service_call> make_begun_call(
      outgoing_request&& request, std::move_only_function<void(any_result)>&& done) const;
  [[nodiscard]] const dependencies& parts() const noexcept { return deps_; }

 private:
  class open_call;

  // The metrics belong to the node, so this needs a permit.
  void count_failure(errc code, const call_origin& origin) const {
    if (deps_.metrics) deps_.metrics->count_rejection(code, origin);
  }
  [[nodiscard]] error try_send(outgoing_request& request,
                               std::move_only_function<void(any_result)>& done) override;
  [[nodiscard]] error send_with_fallback(outgoing_request& request,
                                         std::move_only_function<void(any_result)>& done,
                                         bool is_nested);
  /// Counts and traces a call that does not reach the router.
  [[nodiscard]] error reject(const outgoing_request& request, error reason) const;
  /// For a service without a router.
  void trace_call(outgoing_request& request, std::move_only_function<void(any_result)>& done) const;
  [[nodiscard]] error name_version(outgoing_request& request) const;

  [[nodiscard]] bool has_room(bool is_admitted) const;

  const dependencies deps_;
  const std::uint32_t id_;  // see `service_id`
  const std::shared_ptr<lost_messages> losses_ =
      std::make_shared<lost_messages>(deps_.host, deps_.name, deps_.log);
  std::shared_ptr<caller_list> open_;
  std::shared_ptr<versioned_calls> owned_versions_;
  std::atomic<versioned_calls*> versions_ = nullptr;
};

}  // namespace troupe::detail
