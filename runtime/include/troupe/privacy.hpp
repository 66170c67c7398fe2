#pragma once

// Export, erasure and retention of the personal data that modules declare with <troupe/personal_data.hpp>,
// and a report for SOC 2. A program that lists `privacy_module()` links troupe::privacy. See docs/guides/privacy.md.

#include <troupe/ids.hpp>
#include <troupe/interface.hpp>
#include <troupe/module_definition.hpp>
#include <troupe/result.hpp>

#include <functional>
#include <map>
#include <string>

namespace troupe {

/// The keys `privacy.*`. That of the pseudonyms is in <troupe/pseudonyms.hpp>.
struct privacy_settings {
  std::map<std::string, int> retention_days = {};  // by table; 0 is for ever
  duration wait = std::chrono::seconds(20);        // for the replies of running nodes
  duration max_backup_age = std::chrono::hours(26);
};

/// The erasures whose marks the store had at one moment. A module that reads its input again, after a restore or a
/// kill, skips by them what would bring a subject back. Thread-safe, and it may outlive the node.
struct erased_subjects {
  using time = std::chrono::system_clock::time_point;

  time latest = time::min();  // Later input needs no check.
  /// Whether the text names an address or a user that was erased at or after `written`, by the clock of the store.
  std::function<bool(std::string_view text, time written)> occur_in = [](std::string_view, time) {
    return false;
  };
};

/// `node.find_module<troupe::privacy_handle>()`. Using it needs no library beyond the runtime. Thread-safe.
class privacy_handle : public interface {
 public:
  /// Blocks like the store, and returns its errors. It creates no store.
  [[nodiscard]] virtual result<erased_subjects> read_erasures() const = 0;
};

/// The module "privacy". It needs "store", and uses "jobs" for retention. A node does not start if the key of
/// the pseudonyms cannot be read, or if `retention_days` names a table whose rows do not expire.
[[nodiscard]] module_definition privacy_module();
/// `privacy` and `compliance` for <troupe/program.hpp>, in the target troupe::privacy_commands.
void privacy_commands(cli::command_table& program);

}  // namespace troupe
