// The module "grpc": health checks and reflection.

#include <troupe/grpc_services.hpp>
#include <troupe/module.hpp>

#include <atomic>
#include <list>
#include <mutex>

#include "messages/grpc/health.pb.h"
#include "runtime/grpc/services/reflection.hpp"
#include "runtime/node/node_context.hpp"
#include "runtime/node/watchdog.hpp"

namespace troupe::grpc_services {
namespace {

using health_response = mirror::grpc::health::v1::HealthCheckResponse;
using serving_status = health_response::ServingStatus;

constexpr std::size_t max_health_request_bytes = 1024;
constexpr duration watch_period = std::chrono::milliseconds(250);

std::string health_message(serving_status status) {
  health_response response;
  response.set_status(status);
  return response.SerializeAsString();
}

/// Returns `nullopt` if it has failed the call.
std::optional<std::string> service_named_in(grpc_call& call) {
  mirror::grpc::health::v1::HealthCheckRequest request;
  const error problem = call.request().body.size() > max_health_request_bytes
                            ? error{errc::too_large, "a health check has 1 KiB at most"}
                            : parse_message(call.request().body, request);
  if (!problem) return request.service();
  call.fail(problem);
  return std::nullopt;
}

class standard_services final : public node_module {
 public:
  explicit standard_services(const module_context& node) : node_(node) {}

  std::vector<http_route> routes() override {
    const auto health = [this](const char* name, duration max_time, auto handler) {
      return grpc_route({.name = std::string("grpc.health.v1.Health/") + name,
                         .description = "Says whether the node is ready.",
                         .access = http_access::anybody,
                         .executor = http_executor::status,
                         .max_time = max_time,
                         .handler = std::bind_front(handler, this),
                         .admits_readers = true});
    };
    const auto reflection = [](const std::string& version) {
      return grpc_route(
          {.name = "grpc.reflection." + version + ".ServerReflection/ServerReflectionInfo",
           .description = "Describes the methods of the node.",
           .access = http_access::local,
           .executor = http_executor::status,
           .streams_requests = true,
           .max_time = std::chrono::hours(1),
           .handler = reflect,
           .admits_readers = true,
           .admits_limited_tokens = true});
    };
    // It reveals the names of the services, as reflection does.
    http_route list = health("List", std::chrono::minutes(1), &standard_services::list_all);
    list.access = http_access::local;
    list.admits_limited_tokens = true;
    return {std::move(list), health("Check", std::chrono::minutes(1), &standard_services::check),
            health("Watch", duration::max(), &standard_services::watch), reflection("v1"),
            reflection("v1alpha")};
  }

  void add_services(group& services) override { services_ = services; }

  void prepare_stop(time_point /*until*/) override {
    is_stopping_ = true;
    notify_watchers();
  }

  void release() override {
    const std::lock_guard hold(lock_);
    watchers_.clear();
    services_.reset();
  }

 private:
  struct watcher {
    grpc_call_ptr call;
    std::string service;
    serving_status reported = health_response::UNKNOWN;
  };

  // As /health/ready.
  [[nodiscard]] bool is_ready() const {
    const auto& watchdog = node_.runtime->parts.watch;
    if (is_stopping_ || (watchdog && watchdog->is_stalled())) return false;
    const auto permit = node_.actors.lifecycle().enter();
    return permit && std::ranges::none_of(node_.modules(), [](const node_module* module) {
             return static_cast<bool>(module->check_readiness());
           });
  }

  [[nodiscard]] serving_status status_of(const std::string& service, const grpc_call& call) const {
    if (!service.empty() && !services_of(call).contains(service))
      return health_response::SERVICE_UNKNOWN;
    return is_ready() ? health_response::SERVING : health_response::NOT_SERVING;
  }

  void check(const grpc_call_ptr& call) const {
    const std::optional<std::string> service = service_named_in(*call);
    if (!service) return;
    const serving_status status = status_of(*service, *call);
    if (status != health_response::SERVICE_UNKNOWN) return call->reply(health_message(status));
    call->finish({grpc_code::not_found, "this node has no service of that name"});
  }

  void list_all(const grpc_call_ptr& call) const {
    mirror::grpc::health::v1::HealthListResponse response;
    auto& statuses = *response.mutable_statuses();
    const serving_status status = status_of("", *call);
    statuses[""].set_status(status);
    for (const std::string& service : services_of(*call)) statuses[service].set_status(status);
    call->reply(response.SerializeAsString());
  }

  void watch(const grpc_call_ptr& call) {
    const std::optional<std::string> service = service_named_in(*call);
    if (!service) return;
    // A node that nobody watches has no such task.
    std::call_once(task_added_, [this] {
      if (is_stopping_ || !services_) return;
      services_->every(watch_period, "grpc_health", [this] { notify_watchers(); },
                       {.thread = worker_thread::borrowed});
    });
    const std::lock_guard hold(lock_);
    std::erase_if(watchers_, has_left);
    // They need no token, and must leave room for the other requests of their executor.
    if (watchers_.size() >= node_.parts.settings.http.max_requests / 4)
      return call->fail(
          {errc::overloaded, "a quarter of http.max_requests are calls of Watch; use Check"});
    notify(watchers_.emplace_back(watcher{call, *service}));
  }

  static bool has_left(const watcher& entry) { return entry.call->request().stop.stop_requested(); }

  void notify(watcher& entry) const {
    const bool is_last = is_stopping_;
    const serving_status status = status_of(entry.service, *entry.call);
    if (std::exchange(entry.reported, status) != status)
      entry.call->write(health_message(status), {});
    if (is_last) entry.call->fail({errc::stopping, "the node is stopping"});
  }

  void notify_watchers() {
    const std::lock_guard hold(lock_);
    std::erase_if(watchers_, has_left);
    for (watcher& entry : watchers_) notify(entry);
  }

  const module_context node_;
  std::optional<group> services_;
  std::once_flag task_added_;
  std::atomic<bool> is_stopping_ = false;
  std::mutex lock_;  // Calls, the task and the stop have threads of their own.
  std::list<watcher> watchers_;
};

}  // namespace
}  // namespace troupe::grpc_services

troupe::module_definition troupe::grpc_module() {
  return define_module<grpc_services::standard_services>("grpc").built_in();
}
