#pragma once

// Export, erasure and retention of the personal data that modules declare with <troupe/personal_data.hpp>,
// and a report for SOC 2. A program that lists `privacy_module()` links troupe::privacy. See docs/guides/privacy.md.

#include <troupe/ids.hpp>
#include <troupe/module_definition.hpp>

#include <map>
#include <string>

namespace troupe {

/// The keys `privacy.*`. That of the pseudonyms is in <troupe/pseudonyms.hpp>.
struct privacy_settings {
  std::map<std::string, int> retention_days = {};  // by table; 0 is for ever
  duration wait = std::chrono::seconds(20);        // for the replies of running nodes
  duration max_backup_age = std::chrono::hours(26);
};

/// The module "privacy". It needs "store", and uses "jobs" for retention. A node does not start if the key of
/// the pseudonyms cannot be read, or if `retention_days` names a table whose rows do not expire.
[[nodiscard]] module_definition privacy_module();
/// `privacy` and `compliance` for <troupe/program.hpp>, in the target troupe::privacy_commands.
void privacy_commands(cli::command_table& program);

}  // namespace troupe
