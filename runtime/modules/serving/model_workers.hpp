#pragma once

#include <troupe/models.hpp>
#include <troupe/module/module_parts.hpp>
#include <troupe/process.hpp>

#include "actors/serving/tree_scorer.hpp"
#include "runtime/modules/serving/declaration.hpp"
#include "runtime/modules/serving/private_folder.hpp"

namespace troupe::serving {

/// Defines the workers of each version of one model that runs on this node: processes of Python, or threads that
/// apply trees. All functions may block, are thread-safe, and throw std::exception with the reason.
class model_workers {
 public:
  /// It reads the file of trees, or writes out the package for Python.
  model_workers(declaration declared, const module_parts& node);

  [[nodiscard]] detail::service_definition first_version() const;
  /// The next two make sure that the workers can start. The code is that of the first version.
  [[nodiscard]] detail::loaded_model from_registry(const model_files& files) const;
  [[nodiscard]] detail::service_definition from_folder(const std::filesystem::path& folder) const;

  /// With the inputs and the outputs of trees.
  [[nodiscard]] const declaration& declared() const noexcept { return declared_; }

 private:
  [[nodiscard]] tree_scorer read_trees(const std::string& name, std::string_view bytes) const;
  [[nodiscard]] detail::service_definition define_trees(const tree_scorer& scorer) const;
  [[nodiscard]] process_command command_of(const declaration& version) const;
  [[nodiscard]] detail::service_definition define_python(
      const process_command& command, const std::shared_ptr<const private_folder>& data) const;
  void try_python(const process_command& command) const;

  declaration declared_;
  logger log_;
  std::optional<tree_scorer> first_trees_;
  std::shared_ptr<const private_folder> package_;  // null for trees, and in a simulation
};

}  // namespace troupe::serving
