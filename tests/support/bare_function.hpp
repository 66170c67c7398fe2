#pragma once

#include <troupe/group.hpp>
#include <troupe/service.hpp>
#include <troupe/service_options.hpp>
#include <troupe/worker.hpp>

#include <string>

namespace troupe {

/// Like `group::add_function`, but as a `detail::bare_worker`, which keepers and pipelines are made of.
template <class Function>
auto add_bare_function(group& parent, const std::string& name, const Function& function,
                       const service_options& options = {}) {
  const auto make = [function](worker_context& /*context*/) { return function; };
  return detail::handle_of<Function>(parent.add_service(detail::bare_worker(name, make, options)));
}

}  // namespace troupe
