#pragma once

#include <troupe/models.hpp>

#include <mutex>

#include "runtime/modules/models/model_tables.hpp"
#include "runtime/modules/rollouts/rollouts_module.hpp"

namespace troupe::models {

/// The registry as a module of a node. Its task "services/models" tells the rollouts which versions there
/// are, and loads those that they want. All functions but those of `node_module` block on the store.
class models_module final : public node_module, public model_registry {
 public:
  /// Throws std::runtime_error if a key of the configuration is none.
  explicit models_module(const module_context& node);

  [[nodiscard]] error add(const model_version& model, const order_note& note) override;
  detail::version_chooser add_kind(detail::model_kind kind) override;

  [[nodiscard]] error remove(const std::string& name, const std::string& version,
                             const order_note& note);
  [[nodiscard]] error trust_key(const std::string& text, const order_note& note);
  [[nodiscard]] error revoke_key(const std::string& id, const order_note& note);
  [[nodiscard]] error set_lowest_version(const std::string& name, const std::string& version,
                                         const order_note& note);

  [[nodiscard]] result<catalogue> read() const;
  /// Reads the files of a version and verifies them. "configured" gives those of a module's own version.
  [[nodiscard]] result<model_version> fetch(const std::string& name,
                                            const std::string& version) const;
  [[nodiscard]] rollouts::rollouts_module& rollouts() const noexcept { return rollouts_; }

  [[nodiscard]] std::vector<http_route> routes() override;
  void add_services(group& services) override;
  void reload(const options& settings) override;

 private:
  using kind_ptr = std::shared_ptr<const detail::model_kind>;
  using edit = std::function<result<rollouts::change>(sql_connection&, const catalogue&)>;

  [[nodiscard]] error change(const std::string& subject, const order_note& note, const edit& apply);
  [[nodiscard]] result<kind_ptr> kind_of(const std::string& name) const;
  [[nodiscard]] std::vector<kind_ptr> kinds() const;
  [[nodiscard]] trust configured() const;
  /// Calls `use` unless the service has been removed.
  void with_service(const std::string& name,
                    const std::function<void(rollouts::versioned_service&)>& use) const;
  void announce_versions();
  void load_wanted(const detail::model_kind& kind);

  rollouts::rollouts_module& rollouts_;
  const std::shared_ptr<const thread_clock> clock_;
  std::mutex announce_lock_;  // An older catalogue must not replace a newer one.
  catalogue announced_;
  std::atomic<std::int64_t> announced_revision_ = -2;
  mutable std::mutex lock_;
  trust configured_;
  std::map<std::string, kind_ptr> kinds_;
};

[[nodiscard]] std::vector<http_route> model_routes(models_module& module);

}  // namespace troupe::models
