#include "runtime/modules/rollouts/objections.hpp"

#include <troupe/alerts.hpp>
#include <troupe/support/clean_text.hpp>
#include <troupe/support/text.hpp>

#include <algorithm>

namespace troupe::rollouts {
namespace {

result<std::string> trouble_of_objective(const module_context& node, const std::string& name) {
  const std::vector<objective_status_ptr> all = node.objectives();
  const auto name_of = [](const objective_status_ptr& status) { return status->definition.name; };
  const auto found = std::ranges::find(all, name, name_of);
  if (found == all.end()) {
    return error{errc::bad_input,
                 concat({"this node has no objective '", clean_text(name.substr(0, 200)),
                         "'; it has ", join(all, ", ", name_of)})};
  }
  if ((*found)->state == objective_state::ok) return std::string();
  return concat({"the objective ", name,
                 (*found)->state == objective_state::violated ? " is violated" : " is at risk"});
}

// Labels and details are left out: they may name a person, and the reason stays in the audit log.
result<std::string> trouble_of_rule(const module_context& node, const std::string& name) {
  const auto* const alerts = node.find_if_present<alerts_handle>();
  if (alerts == nullptr) return error{errc::bad_input, "this node lacks troupe::alerts_module()"};
  const result<bool> fires = alerts->is_firing(name);
  if (!fires) return fires.error();
  return *fires ? concat({"the alert ", name, " fires"}) : std::string();
}

std::vector<result<std::string>> troubles_of(const module_context& node,
                                             const rollout_options& options) {
  std::vector<result<std::string>> troubles;
  troubles.reserve(options.objectives.size() + options.alerts.size());
  for (const std::string& name : options.objectives)
    troubles.push_back(trouble_of_objective(node, name));
  for (const std::string& name : options.alerts) troubles.push_back(trouble_of_rule(node, name));
  return troubles;
}

}  // namespace

error check_bindings(const module_context& node, const rollout_options& options) {
  for (const result<std::string>& trouble : troubles_of(node, options)) {
    if (!trouble) return trouble.error();
    if (!trouble->empty())
      return {errc::bad_input,
              concat({*trouble, " already; wait, or start the rollout without it"})};
  }
  return {};
}

// Another node may have what this one lacks.
std::string troubled_binding(const module_context& node, const rollout_options& options) {
  for (const result<std::string>& trouble : troubles_of(node, options)) {
    if (trouble && !trouble->empty()) return *trouble;
  }
  return {};
}

std::string crash_by(const std::string& service, const rollout& running,
                     const std::optional<process_crash>& crash, store_time node_start) {
  const bool is_its_crash = crash && crash->site.service == service &&
                            running.started < node_start &&
                            std::ranges::count(running.versions, crash->site.version) > 0;
  return is_its_crash ? concat({"it has ended the process: ", crash->text()}) : "";
}

}  // namespace troupe::rollouts
