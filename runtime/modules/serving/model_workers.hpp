#pragma once

#include "actors/modules/serving/tree_scorer.hpp"
#include "runtime/modules/serving/python_versions.hpp"

namespace troupe::serving {

/// Defines the workers of each version of one model that runs on this node: processes of Python, or threads that
/// apply trees. All functions may block, are thread-safe, and throw std::exception with the reason.
class model_workers {
 public:
  /// It reads the file of trees, or fixes the code and the data for Python.
  model_workers(declaration declared, const module_context& node);

  [[nodiscard]] detail::service_definition first_version() const;
  [[nodiscard]] detail::loaded_model from_registry(const detail::model_content& content) const;
  [[nodiscard]] detail::service_definition from_folder(
      const std::string& version, const file_sets::fixed_code_ptr& folder) const;
  /// Its id is empty in a simulation of Python.
  [[nodiscard]] detail::loaded_content first_content() const;
  /// Call it once the service has versions.
  void describe_first() const;

  /// Null for trees, and in a simulation.
  [[nodiscard]] const python_versions* python() const noexcept { return python_.get(); }
  /// With the inputs and the outputs of trees.
  [[nodiscard]] const declaration& declared() const noexcept { return declared_; }

 private:
  [[nodiscard]] tree_scorer read_trees(const std::string& name, std::string_view bytes) const;
  [[nodiscard]] detail::service_definition define_trees(const tree_scorer& scorer) const;
  void describe_trees(const std::string& version, const file_sets::file_listing& file) const;

  declaration declared_;
  module_context node_;
  std::optional<tree_scorer> first_trees_;
  file_sets::file_listing first_file_;
  std::unique_ptr<python_versions> python_;
};

}  // namespace troupe::serving
