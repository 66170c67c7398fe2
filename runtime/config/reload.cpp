#include "runtime/config/reload.hpp"

#include <troupe/support/text.hpp>

#include <algorithm>
#include <tuple>

#include "runtime/config/worker_counts.hpp"

namespace troupe {
namespace {

std::string_view or_none(std::string_view value) { return value.empty() ? "none" : value; }

void compare_objectives(const std::vector<objective>& current, const std::vector<objective>& wanted,
                        std::vector<std::string>& changed) {
  for (const auto& before : current) {
    const auto after = std::ranges::find(wanted, before.name, &objective::name);
    if (after != wanted.end() && *after == before) continue;
    changed.push_back(
        concat({"objectives.", before.name, ": ",
                after == wanted.end() ? "removed" : "begins anew as " + describe(*after)}));
  }
  for (const auto& after : wanted) {
    if (std::ranges::find(current, after.name, &objective::name) != current.end()) continue;
    changed.push_back(concat({"objectives.", after.name, ": added as ", describe(after)}));
  }
}

// The services report the changes of their worker counts themselves, see `worker_resizer`.
error compare_services(std::vector<service_setting> current, std::vector<service_setting> wanted,
                       std::vector<std::string>& needs_restart) {
  for (const service_setting& setting : wanted) {
    if (const auto counts = worker_counts_of(wanted, setting.service); !counts)
      return counts.error();
  }
  std::erase_if(current, is_worker_count);
  std::erase_if(wanted, is_worker_count);
  const auto content = [](const service_setting& setting) {
    return std::tie(setting.service, setting.key, setting.value);
  };
  if (!std::ranges::equal(current, wanted, {}, content, content)) {
    needs_restart.emplace_back("services: the section has changed");
  }
  return {};
}

}  // namespace

result<reload_plan> plan_reload(const options& current, const options& wanted,
                                std::span<const config_key> keys) {
  reload_plan plan{current, {}};
  auto& [changed, needs_restart] = plan.report;
  // Whoever switches TLS off may also have moved the node to loopback, and that waits for a restart.
  const bool switches_tls =
      current.http.certificate_file.empty() != wanted.http.certificate_file.empty();
  for (const auto& key : keys) {
    const auto before = text_of(key, current);
    const auto after = text_of(key, wanted);
    if (before == after) continue;
    const auto line = concat({key.name, ": ", or_none(before), " -> ", or_none(after)});
    const bool is_tls = key.name == "http.certificate_file" || key.name == "http.key_file";
    const bool applies = key.is_reloadable && !(is_tls && switches_tls);
    (applies ? changed : needs_restart).push_back(line);
    if (!applies) continue;
    if (const auto problem = assign(key, after, plan.settings)) {
      return error{errc::bad_config, concat({key.name, ": ", *problem})};
    }
  }
  compare_objectives(current.objectives, wanted.objectives, changed);
  plan.settings.objectives = wanted.objectives;
  if (error problem = compare_services(current.services, wanted.services, needs_restart))
    return problem;
  return plan;
}

}  // namespace troupe
