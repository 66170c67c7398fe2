#pragma once

// For a module that stores versions of services and loads those that the rollouts want, as the registry of
// models does. It needs "rollouts". docs/guides/modules.md is the guide.

#include <troupe/models.hpp>
#include <troupe/module/versions.hpp>
#include <troupe/sql.hpp>

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>

namespace troupe {

// Under these names they are public. <troupe/models.hpp> and <troupe/rollouts.hpp> describe them.
using detail::call_figures;
using detail::loaded_model;
using detail::model_size;
using detail::own_model;
using detail::version_choice;
using detail::version_chooser;
using detail::version_query;

/// A version that a source can load.
struct stored_version {
  std::uint64_t fingerprint = 0;       // of its contents, for the keys of caches
  std::optional<double> quality = {};  // as in `service_options`; it keeps the version loaded
  std::string rejection = {};          // why this node must not load it
};

/// Loads a version, and may block. An error counts as its failure. After `nullopt` it is still wanted.
using version_loader =
    std::function<std::optional<result<loaded_model>>(const std::string& version)>;

/// Makes the workers of a version from the files in a folder, and may block. Their name and options are not used.
using folder_loader = std::function<result<service_definition>(const std::string& folder)>;

/// What an order has done, for the audit log.
struct version_change {
  std::string action;
  std::string detail = {};
};

/// What a source of versions does with the rollouts: `node.find<version_source_handle>()`, from `add_services`
/// on. A service has one source. Thread-safe.
class version_source_handle : public interface {
 public:
  using source_order = std::function<result<version_change>(store::sql_connection&)>;
  using role_map = std::map<std::string, std::map<std::string, std::string>>;

  /// Makes the caller the source of a service. With `own` it adds one whose versions the module calls itself,
  /// by the result, which is otherwise empty. Throws std::invalid_argument if the service is missing, or with
  /// `own` if it exists. The next three do nothing for a service that has been removed.
  virtual version_chooser attach(const std::string& service,
                                 const std::optional<own_model>& own) = 0;
  /// Replaces the versions that the source has. One that the program has added wins over its namesake.
  /// Throws std::invalid_argument if a name is not allowed.
  virtual void announce(const std::string& service,
                        const std::map<std::string, stored_version>& versions) = 0;
  /// Returns `bad_input` with the reason if this could not be a version of the service.
  [[nodiscard]] virtual error check_version(const std::string& service, const std::string& version,
                                            const loaded_model& loaded) const = 0;
  /// Calls `load` for each version that the plan wants and this node lacks. A source repeats it in its timer.
  virtual void load_wanted(const std::string& service, const version_loader& load) = 0;
  /// The same at a start. It blocks until the active version serves, or else the previous one, or both have failed.
  virtual void load_active(const std::string& service, const version_loader& load) = 0;
  /// By service and version, as in `rollout status`: "primary", "canary" and so on. Others are on standby.
  [[nodiscard]] virtual role_map roles() const = 0;

  /// Lets the versions of a service in `rollouts.code_folders` be folders too, besides executables. `load` gets a
  /// private copy, which stays until the workers have ended. Call it once the service is added. It blocks like
  /// `load_active`, and does not make the caller the source of the service.
  virtual void take_folders(const std::string& /*service*/, const folder_loader& /*load*/) {}

  // For a source with tables in the store.

  /// Grows with each order, once this node has read it. It is negative before the first reading.
  [[nodiscard]] virtual std::int64_t revision() const = 0;
  /// False while the store is a SQLite file that does not exist and that no version needs.
  [[nodiscard]] virtual bool uses_store() const = 0;
  /// Like `durable_store::read`, but an exception about a damaged record becomes `bad_config`.
  [[nodiscard]] virtual error read_store(
      const std::function<void(store::sql_connection&)>& work) const = 0;
  /// The plan as this connection sees it. Throws if it is damaged.
  [[nodiscard]] virtual rollout_plan plan_in(store::sql_connection& connection,
                                             const std::string& service) const = 0;
  /// Runs `work` in a transaction that also raises the revision and appends "KIND ACTION" to the audit log.
  /// If `work` returns an error, it must have written nothing. Blocks and fails like the orders of
  /// `rollouts_handle`.
  [[nodiscard]] virtual error change_source(std::string_view kind, const std::string& subject,
                                            const order_note& note, const source_order& work) = 0;
};

}  // namespace troupe
