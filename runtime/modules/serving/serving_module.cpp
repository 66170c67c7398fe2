// The module that adds the services which the configuration declares, and gives them versions from the registry.

#include <troupe/cluster.hpp>
#include <troupe/module.hpp>
#include <troupe/module/version_source.hpp>
#include <troupe/support/text.hpp>

#include <algorithm>
#include <set>
#include <stdexcept>

#include "messages/versions.hpp"
#include "runtime/modules/serving/model_workers.hpp"
#include "runtime/modules/serving/project_guard.hpp"
#include "runtime/modules/serving/serving_routes.hpp"

namespace troupe::serving {
namespace {

result<service_definition> define_version(const std::shared_ptr<const model_workers>& workers,
                                          const std::string& folder) try {
  return workers->from_folder(folder);
} catch (const std::exception& failure) {
  return error{errc::bad_input, failure.what()};
}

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
      workers_[name] = std::make_shared<const model_workers>(std::move(declared), node.parts);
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
    std::set<std::string> versions{rollout->active, rollout->previous};
    const version_source_handle::role_map roles = node_.find<version_source_handle>().roles();
    if (const auto own = roles.find(model.name); own != roles.end()) {
      for (const auto& [version, role] : own->second) versions.insert(version);
    }
    versions.erase("");
    return {
        rollout->active, {versions.begin(), versions.end()}, trouble_of(model, rollout->active)};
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
      const project_guard guard(node_, workers->declared());
      guard.check_start();
      model->calls = service<payload, payload>(services.add_service(workers->first_version()));
      node_.find<model_registry>().add_kind(
          {.name = name,
           .load = [workers, guard](const model_files& files) -> result<loaded_model> {
             return guard.load([&] { return workers->from_registry(files); });
           }});
      node_.find<version_source_handle>().take_folders(name,
                                                       std::bind_front(define_version, workers));
    } else if (!node_.cluster()) {
      throw std::runtime_error(
          concat({"serving.services: ", name, " is remote, so join a cluster"}));
    }
    if (node_.cluster())
      model->calls = node_.find<cluster_handle>().service<payload, payload>(name);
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
    const service_options& first = workers_.at(model.name)->declared().options;
    const bool is_first = active == first.version.value_or(std::string(default_version));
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
};

}  // namespace
}  // namespace troupe::serving

troupe::module_definition troupe::serving_module() {
  return define_module<serving::model_server>("serving")
      .built_in()
      .settings({keys::text("serving.python", &serving_settings::python,
                            "the Python that runs served code: a path, or a name in PATH"),
                 keys::text("serving.services", &serving_settings::services,
                            "the served models by name, with the fields of `troupe help serving`")})
      .needs("models")
      .needs("rollouts")
      .uses("cluster");
}
