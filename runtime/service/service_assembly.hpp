#pragma once

#include <stdexcept>

#include "runtime/service/supervised_group.hpp"

namespace troupe::detail {

struct service_place {
  std::string name;  // of the member
  std::string branch;
  std::string service;  // the path by which its metrics and interceptors know it
  std::shared_ptr<open_request_count> open_requests;
  std::uint32_t requests_per_thread = 1;

  [[nodiscard]] bool is_version() const { return branch != service; }
};

struct assembled_service {
  group_member added;
  version_branch branch;
  std::shared_ptr<local_keys> keys;  // may be null
};

/// What a new service or version takes from the group that owns the service.
struct service_relatives {
  std::string group_path;
  std::shared_ptr<service_client> fallback;  // may be null
  std::shared_ptr<own_service> self;
};

/// Makes the policies, the client and the actors' specification of a service or a version, and starts nothing.
/// Throws `std::invalid_argument` for options that do not fit.
[[nodiscard]] assembled_service assemble_service(const service_definition& definition,
                                                 const service_place& place,
                                                 const service_environment& environment,
                                                 const service_relatives& relatives);

/// Whatever the version is, its shadow gets threads of its own, and no state that callers depend on.
[[nodiscard]] service_options shadow_options(const service_options& of_version);

[[nodiscard]] std::invalid_argument bad_option(const service_definition& definition,
                                               std::string_view text);

}  // namespace troupe::detail
