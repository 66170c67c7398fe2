#pragma once

#include <troupe/module.hpp>
#include <troupe/published.hpp>

#include "runtime/modules/serving/version_parts.hpp"

namespace troupe::serving {

/// Puts the versions of one model in Python together from code and data. What a version lacks comes from the one
/// that is active when it is added to the registry, or when its folder is first loaded. The store then keeps that
/// choice for all nodes and restarts. All functions may block, are thread-safe, and throw std::exception.
class python_versions {
 public:
  python_versions(const module_context& node, declaration declared);

  [[nodiscard]] service_definition first_version() const {
    return define(first_code_, first_data_);
  }
  [[nodiscard]] detail::loaded_content first_content() const;
  /// Call it once the service has versions.
  void describe_first() const;
  [[nodiscard]] loaded_model from_registry(const detail::model_content& content);
  [[nodiscard]] service_definition from_folder(const std::string& version,
                                               const file_sets::fixed_code_ptr& folder);
  /// Returns `bad_input` if a version that is in use has inherited from this one.
  [[nodiscard]] error check_removal(const std::string& version) const;

  /// Empty unless workers have loaded different states of the user's `model`.
  [[nodiscard]] std::string data_disagreement() const;

  /// Warns once of each loaded version whose `run_folder` is gone.
  void report_lost_folders() const;

  [[nodiscard]] const code_part& first_code() const noexcept { return first_code_; }
  /// Reads the files of the first version anew, and gives its calls to workers with the name `version`.
  [[nodiscard]] code_part reload_first(const std::string& version) const;

 private:
  struct composition {
    std::string version;
    std::optional<code_part> code = {};
    std::optional<data_part> data = {};
    std::vector<std::string> warnings = {};
    bool is_trial = false;
    bool may_inherit =
        true;  // Without a record, it is new. Otherwise it has had the parts of the first version.
    std::function<error()> record = {};  // of a trial: stores what it inherits
  };
  /// Of a version that this node has loaded.
  struct origins {
    [[nodiscard]] static origins of(const code_part& code, const data_part& data);

    std::string code;
    std::string data;
    std::string python;
    file_sets::file_listing code_files;
    std::string data_sha256;
  };
  struct inheritance {
    std::string own_sha256;  // Another project may have a version of the same name.
    std::string origin;
    std::string sha256;
  };
  struct watched_run {
    std::weak_ptr<const run_folder> folder;
    file_sets::version_contents contents;
  };

  void complete(composition& parts) const;
  [[nodiscard]] error write_inheritance(const std::string& version,
                                        const inheritance& record) const;
  [[nodiscard]] bool is_in_registry(const std::string& version) const;
  [[nodiscard]] bool is_active_or_previous(const std::string& version) const;
  [[nodiscard]] bool keeps_inheritance(composition& parts, const inheritance& record) const;
  [[nodiscard]] std::optional<std::string> origin_to_inherit(const composition& parts) const;
  [[nodiscard]] const version_part& take_missing_part(composition& parts,
                                                      const std::string& origin) const;
  [[nodiscard]] data_part data_of(const std::string& version) const;
  [[nodiscard]] std::string record_name(const std::string& version) const;
  [[nodiscard]] result<std::optional<inheritance>> read_inheritance(
      const std::string& version) const;
  /// While the store is down, it returns what this node has last read or written.
  [[nodiscard]] result<std::optional<inheritance>> recall_inheritance(
      const std::string& version) const;
  [[nodiscard]] file_sets::version_contents lacking_files_of(const composition& parts) const;
  void warn_of_older_parts(composition& parts) const;
  [[nodiscard]] bool is_first_active() const;
  /// The first version hides a folder or a model of its name, if there is one.
  enum class namesake : std::uint8_t { none, same_files, other_files };
  [[nodiscard]] namesake find_namesake() const;
  [[nodiscard]] std::string first_id_setting() const;
  void watch_first_data(const data_part& data) const;
  void record_first_id(composition& successor) const;
  void describe(const std::string& version, file_sets::version_contents contents,
                const std::string& warning) const;
  [[nodiscard]] loaded_model finish(composition& parts);
  [[nodiscard]] service_definition define(const code_part& code, const data_part& data,
                                          bool is_trial = false) const;

  const module_context node_;
  const declaration declared_;
  file_sets::served_versions& rollouts_;
  const std::shared_ptr<const python_package> package_;
  const code_part first_code_;
  const data_part first_data_;
  published<std::map<std::string, origins>> loaded_;
  mutable published<std::map<std::string, std::optional<inheritance>>> known_records_;
  mutable published<std::map<std::string, watched_run>> watched_runs_;
  mutable published<std::shared_ptr<const loaded_data>> watched_data_;  // A reload replaces it.
};

/// Workers in the node that reject each call. The definition keeps `files` alive.
[[nodiscard]] service_definition define_stand_ins(const declaration& declared, const char* reason,
                                                  const std::shared_ptr<const void>& files = {});

}  // namespace troupe::serving
