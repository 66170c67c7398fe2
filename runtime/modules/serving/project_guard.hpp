#pragma once

#include <troupe/models.hpp>
#include <troupe/module.hpp>
#include <troupe/store.hpp>

#include <functional>
#include <optional>

#include "runtime/modules/serving/project_identity.hpp"

namespace troupe::serving {

/// Keeps a served model from loading the data of another project. All projects of a user share the
/// default store, whose registry knows a model only by its name. So the name belongs to the project
/// that first adds or loads a version, for as long as the registry has one. A store that the
/// configuration names is shared on purpose, and is not guarded. The functions block, and are
/// thread-safe.
class project_guard {
 public:
  project_guard(const module_context& node, declaration declared);

  /// Throws std::runtime_error if a version of another project is active or on trial.
  void check_start() const;
  /// Calls `load_version` and records this project as the owner. Throws std::runtime_error instead
  /// if the name belongs to another project, or the owner cannot be read.
  [[nodiscard]] detail::loaded_model load(
      const std::function<detail::loaded_model()>& load_version) const;

  /// The same for a version from a folder: the name belongs to one folder of code and to the project that
  /// has used it, while that folder exists.
  void claim_code_folder() const;

 private:
  /// Returns the record for this node if that is still to be stored.
  [[nodiscard]] std::optional<std::string> check_code_folder() const;
  [[noreturn]] void reject(const std::string& owner, const std::string& own) const;
  [[nodiscard]] std::optional<project_identity> read_owner() const;
  void check_owner(const project_identity& owner, const project_identity& own) const;
  void record_owner(project_identity own, const std::optional<project_identity>& earlier) const;

  module_context node_;
  declaration declared_;
  durable_store store_;
  std::string setting_;  // the name of the owner's record in the store
  bool is_enabled_;
};

}  // namespace troupe::serving
