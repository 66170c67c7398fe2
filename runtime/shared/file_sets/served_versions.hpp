#pragma once

#include <troupe/module/version_source.hpp>

#include "runtime/shared/file_sets/file_listing.hpp"
#include "runtime/shared/file_sets/private_folder.hpp"
#include "runtime/shared/loaded_contents.hpp"

namespace troupe::file_sets {

/// Larger data is used in place if it is sealed, or belongs to a first version.
inline constexpr std::uint64_t max_copied_bytes = 256U << 20U;

/// A version from `rollouts.code_folders`, in a form that no later change of its entry reaches.
struct fixed_code {
  // A binary stays where it is, since workers start from its descriptor and may need libraries beside it. So does
  // a large sealed folder, which workers must compare with `listing`. Anything else is in `copy`.
  std::filesystem::path path;
  std::string sha256;  // of a file, or of the listing of a folder
  file_listing listing;
  file_paths litter;  // in the entry; neither listed nor copied
  std::optional<private_folder> copy;
  bool is_sealed = false;  // It has brought its own listing.
};

using fixed_code_ptr = std::shared_ptr<const fixed_code>;
/// What a version consists of: a line of text for each label.
using version_contents = std::map<std::string, std::string>;

/// What tells two versions of one name apart: their id, and the sample of data that is no part of that. It may be empty.
[[nodiscard]] inline std::string content_id_of(const version_contents& contents) {
  std::string id = contents.contains("id") ? contents.at("id") : "";
  if (contents.contains("sample")) id += "-" + contents.at("sample");
  return id;
}

/// What the rollouts do for served models, beyond `version_source_handle`. Thread-safe, and may block.
class served_versions : public interface {
 public:
  using loader =
      std::function<result<service_definition>(const std::string& version, const fixed_code_ptr&)>;

  /// Like `take_folders`.
  virtual void take_versions(const std::string& service, const loader& load) = 0;
  /// The folder of any version, for another one that uses its code or data.
  [[nodiscard]] virtual result<fixed_code_ptr> open_version(const std::string& service,
                                                            const std::string& version) const = 0;
  virtual void describe_version(const std::string& service, const std::string& version,
                                const version_contents& contents) = 0;
  virtual void note_files(const std::string& service, const std::string& version,
                          const detail::version_files& files) = 0;
  /// `watcher` learns of each change, with the `content_id_of` each version. It must not block or throw.
  virtual void watch_contents(const std::string& service,
                              const detail::content_watcher& watcher) = 0;
  /// A loaded version uses the data of `origin`, so it stops when the key of that is revoked.
  virtual void note_data_origin(const std::string& service, const std::string& version,
                                const std::string& origin) = 0;
  /// The version that answers on this node, which may stand in for the active one. Empty without such a service.
  [[nodiscard]] virtual std::string serving_version(const std::string& service) const = 0;
  /// Each status calls `warning`, and shows its text unless that is empty. It must not block or throw.
  virtual void watch_first_version(const std::string& service,
                                   const std::function<std::string()>& warning) = 0;

  /// For a service that was added with stand-ins. `first` takes their place, and runs only while a plan or a
  /// failure needs it. `add_sources` loads the active version. Returns why no version serves.
  [[nodiscard]] virtual error defer_first_version(const service_definition& first,
                                                  const std::function<void()>& add_sources) = 0;
  /// Starts `workers`, whose version has a new name, and gives them the calls of a deferred first version on
  /// this node. Throws like `group::add_version`.
  virtual void replace_first_version(const service_definition& workers) = 0;
};

}  // namespace troupe::file_sets
