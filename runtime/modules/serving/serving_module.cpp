// The module that adds the services which the configuration declares, and gives them versions from the registry.

#include <troupe/cluster.hpp>
#include <troupe/keeper.hpp>
#include <troupe/module.hpp>
#include <troupe/module/version_source.hpp>
#include <troupe/support/text.hpp>

#include <algorithm>
#include <set>
#include <stdexcept>

#include "runtime/modules/serving/edit_watcher.hpp"
#include "runtime/modules/serving/project_guard.hpp"
#include "runtime/modules/serving/serving_routes.hpp"

namespace troupe::serving {
namespace {

result<service_definition> define_version(const std::shared_ptr<const model_workers>& workers,
                                          const project_guard& guard, const std::string& version,
                                          const file_sets::fixed_code_ptr& folder) try {
  guard.claim_code_folder();
  return workers->from_folder(version, folder);
} catch (const std::exception& failure) {
  return error{errc::bad_input, failure.what()};
}

detail::content_watcher publisher_of_contents(const module_context& node,
                                              const std::string& model) {
  if (!node.cluster()) return [](const std::vector<detail::loaded_content>&) {};
  return node.find<detail::content_publisher>().publisher_for(model);
}

struct folder_watcher {
  void tick() const { workers->python()->report_lost_folders(); }
  void operator()(const success& /*never_sent*/) const {}

  std::shared_ptr<const model_workers> workers;
};

class model_server final : public node_module, public serving_handle {
 public:
  explicit model_server(const module_context& node) : node_(node) {
    for (declaration& declared : declarations_in(node.parts.settings)) {
      const std::string name = declared.model.name;
      if (is_worker_process() && declared.model.platform != "trees") continue;
      if (declared.model.platform == "remote") {
        models_.push_back(declared.model);
        continue;
      }
      workers_[name] = std::make_shared<const model_workers>(std::move(declared), node);
      models_.push_back(workers_[name]->declared().model);
    }
  }

  std::vector<http_route> routes() override { return serving_routes(*this); }

  void add_services(group& root) override {
    group services(root.implementation());  // The user has chosen these names, so none yields.
    // The process of `isolated` trees has no registry and no cluster, and stays in one of these calls.
    if (is_worker_process()) {
      for (const auto& [name, workers] : workers_) services.add_service(workers->first_version());
      return;
    }
    std::set<std::string> begun;
    for (const served_model& model : models_) add_model(services, model.name, begun);
    for (const auto& [name, workers] : workers_) {
      if (workers->python() != nullptr) {
        watchers_["folders-" + name].start(
            node_, root, "folders-" + name, {.period = std::chrono::seconds(1)},
            [watcher = folder_watcher{workers}](worker_context&) { return watcher; });
      }
      if (!workers->declared().reloads || !deferred_.contains(name)) continue;
      watchers_["reload-" + name].start(
          node_, root, "reload-" + name, {.period = std::chrono::milliseconds(300)},
          [watcher = edit_watcher(workers, node_.parts.log)](worker_context&) { return watcher; });
    }
  }

  [[nodiscard]] std::vector<component_health> health_report() const override {
    std::vector<component_health> report;
    for (const auto& [name, workers] : workers_) {
      if (workers->python() == nullptr) continue;
      if (const std::string reason = workers->python()->data_disagreement(); !reason.empty())
        report.push_back({concat({"services/", name, "/data"}), health::degraded, reason});
    }
    return report;
  }

  [[nodiscard]] const std::vector<served_model>& models() const override { return models_; }

  [[nodiscard]] const served_model* find(std::string_view name) const override {
    const auto found = std::ranges::find(models_, name, &served_model::name);
    return found == models_.end() ? nullptr : &*found;
  }

  [[nodiscard]] served_model_status status(const served_model& model) const override {
    if (!workers_.contains(model.name))
      return {.problem = is_offered(model.name) ? "" : "no member of the cluster runs it"};
    const result<rollout_status> rollout = node_.find<rollouts_handle>().status(model.name);
    if (!rollout) return {.problem = rollout.error().text};
    const std::string serving =
        node_.find<file_sets::served_versions>().serving_version(model.name);
    std::set<std::string> versions{serving, rollout->active, rollout->previous};
    const version_source_handle::role_map roles = node_.find<version_source_handle>().roles();
    if (const auto own = roles.find(model.name); own != roles.end()) {
      for (const auto& [version, role] : own->second) versions.insert(version);
    }
    versions.erase("");
    return {serving, {versions.begin(), versions.end()}, trouble_of(model, serving)};
  }

 private:
  // A fallback has to be there before the service that names it.
  // NOLINTNEXTLINE(misc-no-recursion): each model is begun once
  void add_model(group& services, const std::string& name, std::set<std::string>& begun) {
    const auto model = std::ranges::find(models_, name, &served_model::name);
    if (model == models_.end() || !begun.insert(name).second) return;
    if (const auto own = workers_.find(name); own != workers_.end()) {
      const std::shared_ptr<const model_workers>& workers = own->second;
      add_model(services, workers->declared().options.fallback.service.value_or(""), begun);
      add_own_model(services, *model, workers);
    } else if (!node_.cluster()) {
      throw std::runtime_error(
          concat({"serving.services: ", name, " is remote, so join a cluster"}));
    }
    if (node_.cluster())
      model->calls = node_.find<cluster_handle>().service<payload, payload>(name);
  }

  void add_own_model(group& services, served_model& model,
                     const std::shared_ptr<const model_workers>& workers) {
    project_guard(node_, workers->declared()).check_start();
    // Other members may send calls as soon as the service is there.
    if (const detail::loaded_content first = workers->first_content(); !first.id.empty())
      publisher_of_contents(node_, model.name)({first});
    if (!defers_first_version(*workers)) {
      model.calls = service<payload, payload>(services.add_service(workers->first_version()));
      return add_sources(workers);
    }
    deferred_.insert(model.name);
    service_definition stand_ins = define_stand_ins(workers->declared(), "no version is loaded");
    stand_ins.options.isolated = false;
    stand_ins.options.blocking = true;  // `start_time` needs one of the two.
    stand_ins.options.warm_up = {};
    stand_ins.inherits_options = true;  // They are those of the real workers.
    model.calls = service<payload, payload>(services.add_service(std::move(stand_ins)));
    const error problem = node_.find<file_sets::served_versions>().defer_first_version(
        workers->first_version(), [&] { add_sources(workers); });
    if (problem)
      throw std::runtime_error(concat({"services/", model.name, " did not start: ", problem.text}));
  }

  // Otherwise the first version always runs, so that calls can pin it, and a fallback acts at once.
  [[nodiscard]] bool defers_first_version(const model_workers& workers) const {
    if (workers.python() == nullptr) return false;
    const declaration& declared = workers.declared();
    const bool isolates_stand_ins =
        std::ranges::any_of(node_.parts.settings.services, [&](const service_setting& setting) {
          return setting.service == declared.model.name && setting.key == "isolated";
        });
    if (declared.reloads && isolates_stand_ins)
      throw std::runtime_error(
          "`reload` excludes the option `isolated`, which Python does not need");
    if (declared.reloads) return true;
    if (isolates_stand_ins || node_.settings<rollout_settings>().keep_previous > duration{0})
      return false;
    const result<rollout_status> rollout =
        node_.find<rollouts_handle>().status(declared.model.name);
    return rollout && rollout->active != declared.first_version();
  }

  void add_sources(const std::shared_ptr<const model_workers>& workers) const {
    const std::string& name = workers->declared().model.name;
    detail::model_kind kind{.name = name, .load = {}};
    kind.load_content = [workers, guard = project_guard(node_, workers->declared())](
                            const detail::model_content& content) -> result<loaded_model> {
      return guard.load([&] { return workers->from_registry(content); });
    };
    kind.check_removal = [workers](const std::string& version) {
      return workers->python() != nullptr ? workers->python()->check_removal(version) : error{};
    };
    node_.find<model_registry>().add_kind(std::move(kind));
    node_.find<file_sets::served_versions>().take_versions(
        name, std::bind_front(define_version, workers, project_guard(node_, workers->declared())));
    workers->describe_first();
    node_.find<file_sets::served_versions>().watch_contents(name,
                                                            publisher_of_contents(node_, name));
  }

  [[nodiscard]] bool is_offered(const std::string& name) const {
    const std::optional<cluster_view> view = node_.cluster();
    return view && std::ranges::any_of(view->members, [&](const cluster_member& member) {
             return member.state == member_state::up &&
                    std::ranges::count(member.services, name) > 0;
           });
  }

  // Only the branch of the active version counts.
  [[nodiscard]] std::string trouble_of(const served_model& model, const std::string& active) const {
    const bool is_first = active == workers_.at(model.name)->declared().first_version() &&
                          !deferred_.contains(model.name);
    const std::string branch =
        concat({"services/", model.name, is_first ? "" : "@", is_first ? "" : active});
    for (const component_health& part : node_.health_report()) {
      if (part.name == "node" || part.reason.starts_with(branch + " is down")) return part.reason;
      if (part.name == "breaker/" + branch) return "its breaker is not closed";
    }
    return {};
  }

  const module_context node_;
  std::vector<served_model> models_;  // Only `add_services` changes them.
  std::map<std::string, std::shared_ptr<const model_workers>> workers_;  // but for remote models
  std::set<std::string> deferred_;  // Their first versions have branches like later ones.
  std::map<std::string, keeper<success>> watchers_;
};

}  // namespace
}  // namespace troupe::serving

troupe::module_definition troupe::serving_module() {
  return define_module<serving::model_server>("serving")
      .built_in()
      .settings({keys::text("serving.python", &serving_settings::python,
                            "the Python that runs served code: a path, or a name in PATH"),
                 keys::text("serving.services", &serving_settings::services,
                            "the served models by name, with the fields of `troupe help serving`"),
                 keys::number(
                     "serving.max_json_values", &serving_settings::max_json_values, 0, 1ULL << 32U,
                     "the values that a request in JSON to a served model may have; 0 limits "
                     "only its bytes")})
      .needs("models")
      .needs("rollouts")
      .uses("cluster");
}
