#pragma once

#include "runtime/modules/serving/declaration.hpp"
#include "runtime/modules/serving/loaded_data.hpp"
#include "runtime/modules/serving/python_package.hpp"
#include "runtime/modules/serving/run_folder.hpp"
#include "runtime/shared/file_sets/served_versions.hpp"

// The code and the data of a version in Python. Each part keeps its files for as long as a copy of it exists.
// The functions block, and throw std::runtime_error with the reason.

namespace troupe::serving {

struct version_part {
  std::string origin = {};          // the version that has brought it
  std::string path = {};            // what the worker gets; for code it may be the name of a module
  std::filesystem::path root = {};  // The names in `listing` count from it.
  file_sets::file_listing listing = {};
  file_sets::fixed_code_ptr source = {};
  std::shared_ptr<const file_sets::private_folder> scratch = {};
  file_sets::file_paths litter = {};  // that of `source` which lies among these files

  /// It also accepts the hash that release 0.5.0 has recorded, which includes the litter.
  [[nodiscard]] bool has_sha256(const std::string& sha256) const;
};

struct code_part : version_part {
  std::vector<std::filesystem::path> places = {};  // the folders of the node that `root` stands for
  python_environment python = {};
  bool has_own_python = false;
  std::shared_ptr<const run_folder> run =
      {};                                // The workers run there. Only the first version has none.
  std::vector<std::string> shared = {};  // the files that it shares with the first version

  /// Below it, each source that the workers use has a copy under its absolute path.
  [[nodiscard]] std::filesystem::path copies() const { return scratch->path() / "sources"; }
  /// Those besides modules and documents. The code may open them by relative paths.
  [[nodiscard]] std::vector<std::string> other_files() const;
  /// The readable file of that name in one of `places`; empty if there is none.
  [[nodiscard]] std::filesystem::path file_of_node(const std::filesystem::path& name) const;
};

struct data_part : version_part {
  std::string checks = "{}";                       // JSON for pins.py, about the first data
  std::string problem = {};                        // why it has no listing
  std::string sample = {};                         // then its `sample_hash_of`
  std::shared_ptr<const loaded_data> loaded = {};  // only for the user's own `model`
  file_sets::file_listing hidden = {};  // its files that a run folder needs besides `listing`
};

/// Whether SQLite keeps `file` beside `database`, as a part of it.
[[nodiscard]] bool is_journal_of(const std::filesystem::path& file,
                                 const std::filesystem::path& database);

void require_file(const std::string& path);
/// The last part of a path, also if that ends with a slash.
[[nodiscard]] std::filesystem::path namesake_of(const std::filesystem::path& path);

/// The modules and packages beside the code of the first version, or only its file if they are too many.
[[nodiscard]] file_sets::file_paths sources_of(const declaration& declared);
[[nodiscard]] code_part code_of_first(const declaration& declared, const python_package& package);
[[nodiscard]] data_part data_of_first(const declaration& declared, const python_package& package);

[[nodiscard]] code_part code_in_folder(const declaration& declared, const python_package& package,
                                       const std::string& version,
                                       const file_sets::fixed_code_ptr& folder);
[[nodiscard]] std::optional<data_part> data_in_folder(const declaration& declared,
                                                      const std::string& version,
                                                      const file_sets::fixed_code_ptr& folder);
[[nodiscard]] data_part data_in_registry(const declaration& declared, const python_package& package,
                                         const detail::model_content& content);

/// Whether each file of the folder has an equal one where the first version would have it.
[[nodiscard]] bool is_copy_of_first(const declaration& declared,
                                    const file_sets::fixed_code& folder);

/// Gives both parts their paths in one `run_folder` below `declared.run_in`.
void move_to_run_folder(const declaration& declared, const std::string& version, code_part& code,
                        data_part& data);

/// It writes `pins_file`, which must stay as long as workers may start.
[[nodiscard]] process_command command_for(const declaration& declared,
                                          const python_package& package, const code_part& code,
                                          const data_part& data,
                                          const std::filesystem::path& pins_file);
[[nodiscard]] file_sets::version_contents contents_of(const code_part& code, const data_part& data);
/// See `detail::version_files`.
[[nodiscard]] std::string files_hash_of(const code_part& code, const data_part& data);

}  // namespace troupe::serving
