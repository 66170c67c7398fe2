#include "runtime/node/module_plan.hpp"

#include <troupe/support/text.hpp>

#include <algorithm>
#include <map>
#include <numeric>

#include "runtime/config/keys.hpp"
#include "runtime/config/objectives.hpp"
#include "runtime/shared/reserved_names.hpp"

namespace troupe::detail {
namespace {

using declaration_list = std::span<const module_declaration* const>;

std::vector<std::pair<std::string, std::string>> claims_of(const module_declaration& module) {
  std::vector<std::pair<std::string, std::string>> claims{{"the name ", module.name}};
  for (const std::string& table : module.tables) claims.emplace_back("the table ", table);
  for (const page_tab& tab : module.tabs) {
    if (!module.is_built_in || reserved::page_files.contains(tab.id + ".html"))
      claims.emplace_back("the tab ", tab.id);
  }
  return claims;
}

error check_names(declaration_list modules) {
  // The page has the tab "status" itself.
  std::map<std::string, std::string> owners{{"the tab 'status'", "the node"}};
  for (const module_declaration* module : modules) {
    const std::string claimant = "module " + in_quotes(module->name);
    for (const auto& [kind, name] : claims_of(*module)) {
      const std::string claim = kind + in_quotes(name);
      if (!is_plain_name(name))
        return {errc::bad_config,
                concat({claimant, ": ", claim, " must be 1 to 64 of a-z, 0-9 and _"})};
      if (const auto [owner, is_new] = owners.emplace(claim, claimant); !is_new) {
        return {errc::bad_config, concat({owner->second, " and ", claimant, " both have ", claim,
                                          "; rename one, or leave one out"})};
      }
    }
  }
  return {};
}

error check_needs(declaration_list modules) {
  for (const module_declaration* module : modules) {
    for (const std::string& needed : module->needs) {
      if (std::ranges::count(modules, needed, &module_declaration::name) > 0) continue;
      return {errc::bad_config, concat({"module ", in_quotes(module->name), " needs the module ",
                                        in_quotes(needed), "; add it to the list of modules"})};
    }
  }
  return {};
}

bool rests_on(const module_declaration* module, const module_declaration* other) {
  return module != nullptr && other != nullptr &&
         std::ranges::count(module->needs, other->name) +
                 std::ranges::count(module->uses, other->name) >
             0;
}

/// Orders modules by a depth-first search: each comes after those that it has to wait for.
class module_sorter {
 public:
  module_sorter(declaration_list modules, bool for_start)
      : modules_(modules), for_start_(for_start) {}

  result<std::vector<std::size_t>> sort() && {
    std::vector<std::size_t> all(modules_.size());
    std::iota(all.begin(), all.end(), 0);
    std::stable_partition(all.begin(), all.end(), [&](std::size_t index) {
      return (modules_[index] != nullptr && modules_[index]->is_foundation) == for_start_;
    });
    for (const std::size_t index : all) {
      if (auto problem = visit(index)) return problem;
    }
    return std::move(order_);
  }

 private:
  error visit(std::size_t index) {
    if (std::ranges::count(order_, index) > 0) return {};
    if (const auto first = std::ranges::find(path_, index); first != path_.end()) {
      const auto name_of = [&](std::size_t each) { return modules_[each]->name; };
      return {errc::bad_config,
              concat({"modules need each other in a circle: ",
                      join(std::vector(first, path_.end()), " -> ", name_of), " -> ",
                      name_of(index), "; move what they share into a module of its own"})};
    }
    path_.push_back(index);
    for (std::size_t other = 0; other < modules_.size(); ++other) {
      const bool waits = for_start_ ? rests_on(modules_[index], modules_[other])
                                    : rests_on(modules_[other], modules_[index]);
      if (auto problem = waits ? visit(other) : error{}) return problem;
    }
    path_.pop_back();
    order_.push_back(index);
    return {};
  }

  declaration_list modules_;
  bool for_start_;
  std::vector<std::size_t> path_;
  std::vector<std::size_t> order_;
};

result<std::vector<objective>> objectives_of(declaration_list modules) {
  objective_drafts drafts;
  if (auto problem = drafts.declare(modules)) return problem;
  std::vector<objective_drafts::problem> problems;
  std::vector<objective> all = drafts.finish(problems);
  if (!problems.empty()) return error{errc::bad_config, "a module declares " + problems[0].text};
  all.erase(all.begin(), all.begin() + std::ssize(built_in_objectives()));
  return all;
}

}  // namespace

result<module_plan> plan_modules(declaration_list modules) {
  auto start_order = module_sorter(modules, true).sort();
  if (!start_order) return start_order.error();
  module_plan plan;
  plan.start_order = *std::move(start_order);
  plan.stop_order = *module_sorter(modules, false).sort();
  for (const std::size_t index : plan.start_order) {
    if (modules[index] != nullptr) plan.declarations.push_back(modules[index]);
  }
  if (auto problem = check_names(plan.declarations)) return problem;
  if (auto problem = check_needs(plan.declarations)) return problem;
  auto keys = config_keys(plan.declarations);
  if (!keys) return keys.error();
  plan.keys = *std::move(keys);
  auto objectives = objectives_of(plan.declarations);
  if (!objectives) return objectives.error();
  plan.objectives = *std::move(objectives);
  return plan;
}

result<options> complete_settings(options settings, const module_plan& plan) {
  for (const config_key& key : plan.keys) {
    if (is_shipped(key)) continue;
    const std::string text = text_of(key, settings);
    if (const auto problem = assign(key, text, settings)) {
      return error{errc::bad_config,
                   concat({key.name, ": ", in_quotes(text), " is not allowed: ", *problem})};
    }
  }
  const std::vector<std::string>& loaded = std::as_const(settings).of<loaded_objectives>().names;
  for (const objective& declared : plan.objectives) {
    if (std::ranges::count(loaded, declared.name) == 0 &&
        std::ranges::count(settings.objectives, declared.name, &objective::name) == 0) {
      settings.objectives.push_back(declared);
    }
  }
  return settings;
}

}  // namespace troupe::detail
