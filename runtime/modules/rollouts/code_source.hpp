#pragma once

#include <troupe/keeper.hpp>
#include <troupe/published.hpp>

#include <mutex>

#include "runtime/modules/rollouts/code_folders.hpp"
#include "runtime/modules/rollouts/version_table.hpp"

namespace troupe::rollouts {

/// Makes the files in `rollouts.code_folders` versions of the node's services, and loads those that a plan wants.
/// Orders only name a version: no path and no argument of a process comes from anywhere else. Thread-safe, and
/// all functions block.
class code_source {
 public:
  /// Throws like `code_folders`.
  code_source(const module_context& node, version_table& versions,
              const std::vector<std::string>& folders);

  /// Adds the keeper "services/rollouts-code", which follows the folders and the plans.
  void start(group& services);
  /// Reads the folders of the service, so that an order finds a file that has just come.
  void announce(const std::string& service);
  /// Before an order that starts these versions in a cluster. Their folders on this node then count as deployed,
  /// and no member loads other files under their names. A version that is in use keeps what it has.
  [[nodiscard]] error record_deployed(const std::string& service,
                                      const std::vector<std::string>& versions) const;
  /// See `version_source_handle` for these two.
  void load_active(const std::string& service);
  void take_folders(const std::string& service, const file_sets::served_versions::loader& load);
  [[nodiscard]] result<file_sets::fixed_code_ptr> open(const std::string& service,
                                                       const std::string& version) const;

 private:
  struct follower;
  /// What the node has once run under the name of a version.
  struct known_code {
    std::string sha256;
    std::uint64_t stamp = 0;                      // of its entry, when the node last looked
    std::shared_ptr<const fixed_code> code = {};  // while the version is loaded
    bool has_run = false;  // Until then, a folder may be mended under its name.
  };

  [[nodiscard]] std::map<std::string, code_entry> entries_of(const hosted_service& service) const;
  [[nodiscard]] error check_is_deployed(const std::string& service, const std::string& version,
                                        const fixed_code& folder) const;
  void load_wanted(const hosted_service& service);
  void watch_loaded(const hosted_service& service);
  [[nodiscard]] std::optional<result<loaded_model>> load(const hosted_service& service,
                                                         const std::string& version);

  const module_context node_;
  version_table& versions_;
  const code_folders folders_;
  const std::vector<std::string> arguments_;  // of the node
  published<std::map<std::string, file_sets::served_versions::loader>> loaders_;
  // No worker owns these, because an order and `group::add` need the result before they return, and may come
  // from a worker. The first keeps an older listing from replacing a newer one.
  std::mutex listing_lock_;
  std::mutex loading_lock_;  // It is a second one because an order must not wait for a start.
  std::map<std::string, std::map<std::string, known_code>> known_;  // by service and version
  keeper<success> keeper_;
};

/// `GET /v1/rollouts/folders`, from which `deploy` learns where to put a version.
[[nodiscard]] http_route code_folders_route(const std::vector<std::string>& folders);

}  // namespace troupe::rollouts
