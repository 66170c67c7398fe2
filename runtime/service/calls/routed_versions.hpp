#pragma once

#include <troupe/module/versions.hpp>

#include <atomic>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "runtime/service/supervised_group.hpp"

namespace troupe::detail {

/// What the versions of one service share. Its address tells them from those of others.
struct service_identity {
  std::string name;
  bool is_keyed = false;
};

/// The only kind of `service_version`.
class reachable_version final : public service_version {
 public:
  struct contents {
    std::shared_ptr<const service_identity> service;
    std::string name;
    std::shared_ptr<service_client> client;
    // The rest is empty for workers on other nodes.
    version_branch local = {};
    service_definition offered = {};  // without its factory
    std::string member = {};          // of the outermost group; empty for a first version
    std::weak_ptr<process_hub> processes = {};
  };

  explicit reachable_version(contents parts) : parts_(std::move(parts)) {}

  [[nodiscard]] static const contents& parts_of(const service_version& version) {
    // NOLINTNEXTLINE(cppcoreguidelines-pro-type-static-cast-downcast): no other class can derive from it
    return static_cast<const reachable_version&>(version).parts_;
  }

  [[nodiscard]] const std::string& name() const override { return parts_.name; }
  [[nodiscard]] const std::shared_ptr<service_client>& client() const override {
    return parts_.client;
  }
  [[nodiscard]] std::shared_ptr<const start_outcome> started() const override;
  [[nodiscard]] std::uint64_t open_requests() const override;
  [[nodiscard]] std::size_t suspended_requests() const override;
  [[nodiscard]] std::vector<series_use> series() const override;
  [[nodiscard]] std::optional<worker_usage> usage() const override;

 private:
  const contents parts_;
};

/// Carries each call of a service to the version that its `version_router` has chosen. Thread-safe.
class routed_versions final : public versioned_calls,
                              public std::enable_shared_from_this<routed_versions> {
 public:
  routed_versions(std::shared_ptr<const service_identity> service,
                  std::shared_ptr<service_host> host, std::shared_ptr<version_router> router);

  [[nodiscard]] error send(outgoing_request& request,
                           std::move_only_function<void(any_result)>& done) override;
  [[nodiscard]] error invalidate(const any_value& request) override;
  [[nodiscard]] std::uint64_t open_requests() const override { return open_requests_; }

 private:
  [[nodiscard]] result<version_route> route_of(const outgoing_request& request) const;
  static void address(outgoing_request& request, const service_version& version);
  void dispatch(version_route&& route, outgoing_request& request,
                std::move_only_function<void(any_result)>& done, bool is_nested);
  void cover_by_standby(const version_route& route, outgoing_request request,
                        std::move_only_function<void(any_result)>& done);
  void repeat(outgoing_request request, const std::string& version, const error& failure,
              std::move_only_function<void(any_result)> caller);
  [[nodiscard]] bool is_imposed(const error& problem, bool is_local,
                                const std::stop_token& cancel) const;
  void finish(const version_route& route, const std::stop_token& cancel,
              std::move_only_function<void(any_result)>& caller, any_result response);

  const std::shared_ptr<const service_identity> service_;
  const std::shared_ptr<service_host> host_;
  const std::shared_ptr<version_router> router_;
  const logger log_;
  std::atomic<std::uint64_t> open_requests_ = 0;  // at the versions on this node
};

/// `client` is null for a service without workers of its own.
[[nodiscard]] std::shared_ptr<hosted_service> make_hosted_service(
    std::string name, std::shared_ptr<supervised_group> root,
    std::shared_ptr<supervised_group> owner, service_definition definition,
    std::shared_ptr<routed_service_client> client);

}  // namespace troupe::detail
