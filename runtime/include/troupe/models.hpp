#pragma once

// The registry of signed models. A program that includes this header links the target troupe::models.
// docs/guides/models.md is the guide.
//
//   auto scores = node.add<scorer>("scorer");
//   node.find_module<troupe::model_registry>().serve("scorer", [](const troupe::model_files& files) {
//     return scorer(parse_weights(files.at(0).bytes));
//   });

#include <troupe/rollouts.hpp>

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace troupe {

struct model_file {
  std::string name;
  std::string bytes;
  std::string signature = {};  // the text of a .minisig file; empty if it has none
};

using model_files = std::vector<model_file>;

struct model_version {
  std::string name;  // of the service that runs it
  std::string version;
  model_files files;  // 1 to 8
  // Up to 32 entries of 256 bytes. "quality" is that of `service_options`, and keeps the version loaded.
  std::map<std::string, std::string> metadata = {};
};

/// What the registry adds to the section `models` of the configuration: `settings.of<model_settings>()`.
struct model_settings {
  // New versions need a signature once a key is trusted. With this, all versions do, and always.
  bool require_signatures = false;
  std::vector<std::string> trusted_keys = {};
  std::vector<std::string> revoked_keys = {};
  std::uint64_t max_bytes = 48U << 20U;
  // For the versions of served models that the database does not hold. Empty: `store.file` with ".models" added.
  std::string folder = {};
  std::uint64_t max_folder_bytes = 64ULL << 30U;  // of one such version
};

/// The verified files of the version that is active, or `nullopt` while that is "configured".
using active_model = result<std::optional<model_version>>;

/// The versions of one model, in the order in which they were added.
struct model_listing {
  std::vector<std::string> versions = {};
  std::vector<std::string> removed = {};  // Their names are never given to other files.
  bool requires_signatures = false;       // of new versions
};

namespace detail {

struct model_size {
  std::uint64_t memory_bytes = 0;
  std::optional<std::uint64_t> protocols = {};  // that it can name
};

struct loaded_model {
  service_definition workers;  // Its name and its options are not used.
  model_size size = {};
  std::string warning = {};  // for the person who adds it
  // Of a trial: runs once the version has passed all checks, and before any node can load it. It may be empty.
  std::function<error()> before_storing = {};
};

/// The verified files of a version.
struct model_content {
  std::string version;
  const model_files* files = nullptr;
  std::string folder = {};  // If it is not empty, `files` has only the listing of the files in it.
  bool is_trial = false;    // It is being added, and the result gets no call.
};

/// What a module brings that has a version of its own, "configured", and calls the others itself.
struct own_model {
  service_definition service;           // Its workers run only as a shadow.
  std::vector<std::string> modes = {};  // at most 4
  std::function<result<model_files>()> files = {};
  model_size size = {};
};

struct model_kind {
  std::string name;
  std::function<result<loaded_model>(const model_files&)> load;
  std::optional<own_model> own = {};
  // In place of `load`, for a kind that also takes versions from `models.folder`.
  std::function<result<loaded_model>(const model_content&)> load_content = {};
  // Returns why a version must stay in the registry. It may block, and may be empty.
  std::function<error(const std::string& version)> check_removal = {};
};

}  // namespace detail

/// The models of a node, which all nodes with the same store share: `node.find_module<model_registry>()`.
/// Thread-safe.
class model_registry : public interface {
 public:
  /// From now on, each version of the model `service` is a version of this service. `load(files)` gets only
  /// verified bytes. It may block, and returns a worker, of which the branch runs copies, or throws if the
  /// files are no such model. A worker may have a function `memory_bytes()` for the metrics.
  ///
  /// Returns when the active version serves. Throws std::invalid_argument if there is no such service.
  template <class Load>
  void serve(const std::string& service, Load load) {
    const auto load_workers = [load = std::move(load)](const model_files& files) {
      auto worker = load(files);
      detail::loaded_model out{
          detail::define_service({}, [worker](worker_context&) { return worker; }, {})};
      if constexpr (requires { worker.memory_bytes(); }) {
        out.size.memory_bytes = worker.memory_bytes();
      } else {
        for (const model_file& file : files) out.size.memory_bytes += file.bytes.size();
      }
      return result<detail::loaded_model>(std::move(out));
    };
    add_kind({.name = service, .load = load_workers});
  }

  /// Verifies a version, loads it for a trial, and stores it. It blocks, and fails like the orders of
  /// `rollouts_handle`.
  [[nodiscard]] virtual error add(const model_version& model, const order_note& note = {}) = 0;

  /// For modules. The result is empty unless the kind has `own`.
  virtual detail::version_chooser add_kind(detail::model_kind kind) = 0;

  /// Reads the active version from the store, also of a model that this node does not run. It blocks. Returns
  /// `unavailable` if the store is down, and another error if that version is missing or no longer trusted.
  [[nodiscard]] virtual active_model active(const std::string& /*name*/) const {
    return error{errc::bad_config, "this registry does not know its active versions"};
  }
  /// For a model that is no service: calls `notify` with `active(name)` before it returns, and on a thread of the
  /// registry whenever that has changed, until the node stops. `notify` may block, and may get a version twice.
  virtual void follow(const std::string& name,
                      const std::function<void(const active_model&)>& notify) {
    notify(active(name));
  }

  // These block like `add`.

  [[nodiscard]] virtual result<model_listing> list(const std::string& /*name*/) const {
    return error{errc::bad_config, "this registry cannot list its versions"};
  }
  /// Reads the files of a version and verifies them. "configured" gives those of a module's own version.
  [[nodiscard]] virtual result<model_version> fetch(const std::string& /*name*/,
                                                    const std::string& /*version*/) const {
    return error{errc::bad_config, "this registry cannot read its versions"};
  }
  [[nodiscard]] virtual error remove(const std::string& /*name*/, const std::string& /*version*/,
                                     const order_note& /*note*/) {
    return {errc::bad_config, "this registry cannot remove versions"};
  }
};

/// The module "models", which needs "rollouts".
[[nodiscard]] module_definition models_module();
/// `models` for <troupe/program.hpp>, in the target troupe::models_commands.
void models_commands(cli::command_table& program);

}  // namespace troupe
