// The worker of the registry, and the active versions for those who use a model outside of a service.

#include <troupe/support/text.hpp>

#include "messages/versions.hpp"
#include "runtime/modules/models/models_module.hpp"

namespace troupe::models {

/// Loading has a thread of its own, so that a large model delays no rollback. A tick uses the store only after
/// the rollouts have read a change. A new loader notifies all followers again.
class models_module::loader {
 public:
  explicit loader(models_module& registry) : registry_(registry) {}

  void operator()(const success& /*order*/) { tick(); }

  void tick() {
    registry_.announce_versions();
    for (const kind_ptr& kind : registry_.kinds()) registry_.load_wanted(kind);
    const auto followers = registry_.followers_.get();
    notified_.resize(followers->size());
    for (std::size_t index = 0; index < followers->size(); ++index)
      notify_if_changed((*followers)[index], notified_[index]);
  }

 private:
  struct notification {
    published<catalogue>::version checked = {};
    std::string state = {};  // the version, and why it is rejected
  };

  void notify_if_changed(const follower& target, notification& last) const {
    const auto stored = registry_.announced_.get();
    if (stored == last.checked || !stored->active.contains(target.name)) return;
    const std::string& version = stored->active.at(target.name);
    const result<manifest> described = stored->admitted(target.name, version);
    std::string state = concat({version, "\n", described ? "" : described.error().text});
    if (state != last.state) {
      const active_model model = registry_.active_in(*stored, target.name);
      target.notify(model);
      if (!model && model.error().code == errc::unavailable) {
        last = {};  // The next tick tries again.
        return;
      }
    }
    last = {stored, std::move(state)};
  }

  models_module& registry_;
  std::vector<notification> notified_;  // by the index of the follower
};

void models_module::add_services(group& services) {
  loader_.start(node_, services, "models", {.period = std::chrono::milliseconds(200)},
                [this](worker_context&) { return loader(*this); });
}

active_model models_module::active(const std::string& name) const {
  const result<catalogue> stored = read({name});
  if (!stored) return stored.error();
  return active_in(*stored, name);
}

active_model models_module::active_in(const catalogue& stored, const std::string& name) const {
  const auto found = stored.active.find(name);
  if (found == stored.active.end() || found->second == configured_version)
    return std::optional<model_version>();
  result<model_version> model = fetch_from(stored, name, found->second);
  if (model) return std::optional(*std::move(model));
  return error{model.error().code,
               concat({"the active version ", found->second, ": ", model.error().text})};
}

void models_module::follow(const std::string& name,
                           const std::function<void(const active_model&)>& notify) {
  notify(active(name));
  followers_.update([&](std::vector<follower>& all) { all.push_back({name, notify}); });
  announced_revision_ = unknown_revision;
}

}  // namespace troupe::models
