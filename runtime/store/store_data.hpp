#pragma once

#include <troupe/personal_data.hpp>

namespace troupe::store {

/// What the store's own tables and files hold.
[[nodiscard]] inline std::vector<data_declaration> data_declarations() {
  const auto of_program = [](const char* table) -> data_declaration {
    return {.name = table,
            .holds = "whatever the program stores",
            .kept = "until the program replaces it; only it knows the format"};
  };
  return {{.name = "troupe_migrations"},
          {.name = "troupe_module_migrations"},
          {.name = "troupe_identity"},
          {.name = "troupe_leases"},
          {.name = "troupe_audit_head"},
          {.name = "troupe_values",
           .holds = "whatever the program stores, and the recent responses and outboxes of keys",
           .kept = "until the program replaces it; only it knows the format"},
          of_program("troupe_settings"),
          {.name = "troupe_audit",
           .holds = "users and details in audit records of earlier releases",
           .kept = "for ever, because a change would break the chain"},
          {.name = "backups",
           .medium = data_medium::unreachable,
           .holds = "all that the store held at their time",
           .kept = "delete them, or erase again after a restore"}};
}

}  // namespace troupe::store
