#pragma once

#include <troupe/group.hpp>

#include <memory>
#include <string>
#include <utility>

namespace troupe {

namespace detail {
[[nodiscard]] std::shared_ptr<service_client> on_demand_client(const group& parent,
                                                               service_definition definition);
}  // namespace detail

/// For `node_module::add_services`: like `group::add_function`, but the service is added by its first call, and has no
/// actor, thread or metric until then. That call may come from any thread and does not block. Up to `waiting_limit`
/// further calls wait for the start. The service has no versions, and a cluster does not offer it.
///
/// Throws std::invalid_argument if the name is not allowed or the options contradict each other. If the name is taken
/// by the time of the first call, all calls get `bad_config`.
template <detail::service_worker Function>
[[nodiscard]] detail::service_of<Function> add_on_demand(
    const group& parent, const std::string& name, Function function,
    const service_options& options = service_options()) {
  auto make_worker = [function = std::move(function)](worker_context&) { return function; };
  return detail::service_of<Function>(detail::on_demand_client(
      parent, detail::define_service(name, std::move(make_worker), options)));
}

}  // namespace troupe
