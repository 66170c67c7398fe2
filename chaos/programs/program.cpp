#include "chaos/programs/program.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "chaos/programs/option_table.hpp"

namespace troupe::chaos::programs {
namespace {

template <class Names, class Enum>
std::string name_in(const Names& names, Enum value) {
  return names.at(static_cast<std::size_t>(value));
}

std::string operation_name(const program& drawn, std::size_t index) {
  return fmt::format("{}.{}", service_name(drawn.operations.at(index).service), index);
}

std::string describe_operation(const program& drawn, std::size_t index, std::size_t depth) {
  const operation& handled = drawn.operations.at(index);
  std::string text = fmt::format("{:{}}{} {}", "", 2 * depth, name_in(route_names, handled.via),
                                 operation_name(drawn, index));
  if (handled.via == route::timer)
    text += fmt::format(" after {} ms", in_milliseconds(handled.delay));
  if (handled.count > 1) text += fmt::format(" {} times", handled.count);
  if (handled.sleep > duration{0})
    text += fmt::format(", sleeps {} ms", in_milliseconds(handled.sleep));
  if (handled.cost > duration{0})
    text += fmt::format(", costs {} ms", in_milliseconds(handled.cost));
  text += handled.erases ? ", erases its key\n" : "\n";
  for (const std::size_t child : handled.children)
    text += describe_operation(drawn, child, depth + 1);
  return text;
}

std::string describe_fault(const fault_plan& plan) {
  std::string text = fmt::format("{} of {}", plan.family->name, plan.targets.path);
  for (const auto& [name, word] : plan.settings.words) text += fmt::format(", {}: {}", name, word);
  for (const auto& [name, number] : plan.settings.numbers)
    text += fmt::format(", {}: {:.3g}", name, number);
  if (plan.every > duration{0}) text += fmt::format(", every {} ms", in_milliseconds(plan.every));
  return text;
}

std::string describe_trouble(const program& drawn, const trouble_plan& trouble) {
  const std::string target = operation_name(drawn, trouble.target);
  const std::string owner = service_name(drawn.operations.at(trouble.target).service);
  std::string calls = fmt::format("{} calls{} to {} with {} keys", trouble.amount,
                                  trouble.kind == trouble_kind::burst ? "" : " a second",
                                  operation_name(drawn, trouble.root), trouble.keys);
  switch (trouble.kind) {
    case trouble_kind::burst:
    case trouble_kind::noisy:
    case trouble_kind::gives_up: return calls;
    case trouble_kind::refused:
    case trouble_kind::invalid:
    case trouble_kind::throws: return fmt::format("at {}, for {}", target, calls);
    case trouble_kind::fails:
      return fmt::format("at {} with {}, for {}", target, to_string(trouble.code), calls);
    case trouble_kind::outage:
    case trouble_kind::bad_node:
      return fmt::format("{} returns {}", owner, to_string(trouble.code));
    case trouble_kind::slow: return fmt::format("{} by {} ms", owner, trouble.amount);
    case trouble_kind::rollout: return "of an equal version of " + owner;
    case trouble_kind::sessions: return fmt::format("{} services come and go", trouble.amount);
    case trouble_kind::fault: return describe_fault(trouble.fault);
    case trouble_kind::deploy: break;
  }
  return fmt::format("{} the {} of {}{}", trouble.adds ? "adds" : "removes",
                     name_in(release_change_names, trouble.change), target,
                     trouble.rolls_back ? ", and is rolled back" : "");
}

std::string describe_service(const service_plan& plan) {
  std::string text = name_in(service_kind_names, plan.kind);
  for (const auto& [name, value] : plan.options) text += fmt::format(", {} = {}", name, value);
  return text;
}

std::string describe_actors(const actor_plan& plan) {
  std::string text =
      fmt::format("  actors: {}, {} save, {} keys, a burst of {}", describe_service(plan.service),
                  plan.saves ? "with" : "without", plan.keys, plan.burst);
  for (const action step : plan.actions) text += fmt::format(", {}", name_in(action_names, step));
  return text + (plan.has_caf_actor ? ", and a CAF actor\n" : "\n");
}

std::string describe_families(const family_plan& plan) {
  std::string text =
      fmt::format("  families: {}, {} hooks, {} on failure", describe_service(plan.service),
                  plan.has_hooks ? "with" : "without", failure_action_names.at(plan.on_failure));
  for (const life_action step : plan.actions)
    text += fmt::format(", {}", name_in(life_action_names, step));
  return text + '\n';
}

std::string describe_ledgers(const ledger_plan& plan) {
  std::string text = fmt::format("  ledgers: {}, {} a start hook", describe_service(plan.service),
                                 plan.has_hooks ? "with" : "without");
  for (const ledger_action step : plan.actions)
    text += fmt::format(", {}", name_in(ledger_action_names, step));
  return text + '\n';
}

void add_features(const ledger_plan& plan, std::set<std::string>& words) {
  const auto add = [&](std::string_view detail) {
    words.insert(fmt::format("ledgers:{}", detail));
  };
  add(name_in(service_kind_names, plan.service.kind));
  if (plan.has_hooks) add("hook");
  for (const ledger_action step : plan.actions) add(name_in(ledger_action_names, step));
}

void add_features(const family_plan& plan, std::set<std::string>& words) {
  const auto add = [&](std::string_view detail) {
    words.insert(fmt::format("families:{}", detail));
  };
  add(failure_action_names.at(plan.on_failure));
  if (plan.has_hooks) add("hooks");
  for (const life_action step : plan.actions) add(name_in(life_action_names, step));
}

void add_features(const actor_plan& plan, std::set<std::string>& words) {
  const auto add = [&](std::string_view detail) { words.insert(fmt::format("actors:{}", detail)); };
  add(name_in(service_kind_names, plan.service.kind));
  add(plan.saves ? "saved" : "unsaved");
  if (plan.has_caf_actor) add("caf");
  for (const action step : plan.actions) add(name_in(action_names, step));
  for (const auto& [name, value] : plan.service.options) words.insert(name);
}

/// Whether work of this service can come back to it along these routes.
bool has_cycle(const program& drawn, const std::set<route>& routes) {
  std::map<std::size_t, std::set<std::size_t>> reached;
  for (std::size_t round = 0; round < drawn.services.size(); ++round) {
    for (const std::size_t index : drawn.used_operations()) {
      for (const std::size_t child : drawn.operations[index].children) {
        const operation& next = drawn.operations[child];
        if (!routes.contains(next.via)) continue;
        std::set<std::size_t> beyond = reached[next.service];
        beyond.insert(next.service);
        reached[drawn.operations[index].service].merge(beyond);
      }
    }
  }
  return std::ranges::any_of(reached,
                             [](const auto& entry) { return entry.second.contains(entry.first); });
}

void add_features(const program& drawn, const trouble_plan& trouble, std::set<std::string>& words) {
  std::string name = name_in(trouble_kind_names, trouble.kind);
  words.insert(name);
  const auto add = [&](std::string_view detail) {
    words.insert(fmt::format("{}:{}", name, detail));
  };
  if (trouble.kind == trouble_kind::fault) add(trouble.fault.family->name);
  if (trouble.kind == trouble_kind::deploy) add(name_in(release_change_names, trouble.change));
  if (!trouble.has_target()) return;
  add(name_in(route_names, drawn.operations[trouble.target].via));
  add(name_in(service_kind_names, drawn.kind_of(drawn.operations[trouble.target])));
}

}  // namespace

std::vector<std::size_t> program::tree_of(std::size_t root) const {
  std::vector<std::size_t> tree{root};
  for (std::size_t next = 0; next < tree.size(); ++next)
    std::ranges::copy(operations.at(tree[next]).children, std::back_inserter(tree));
  return tree;
}

std::vector<std::size_t> program::used_operations() const {
  std::vector<std::size_t> used;
  for (const load_plan& load : loads)
    std::ranges::copy(tree_of(load.root), std::back_inserter(used));
  return used;
}

std::set<std::size_t> program::used_services() const {
  std::set<std::size_t> used;
  for (const std::size_t index : used_operations()) used.insert(operations[index].service);
  return used;
}

duration program::work_of(std::size_t root) const {
  duration work = operations.at(root).sleep + operations[root].cost;
  for (const std::size_t child : operations[root].children)
    work += operations[child].count * work_of(child);
  return work;
}

std::uint32_t program::requests_of(std::size_t root) const {
  std::uint32_t requests = 1;
  for (const std::size_t child : operations.at(root).children)
    requests += operations[child].count * requests_of(child);
  return requests;
}

bool program::is_awaited(std::size_t index) const {
  if (operations.at(index).via != route::await) return operations[index].via == route::call;
  return std::ranges::any_of(used_operations(), [&](std::size_t parent) {
    return std::ranges::count(operations[parent].children, index) > 0 && is_awaited(parent);
  });
}

const trouble_plan* program::find(trouble_kind kind) const {
  const auto found = std::ranges::find(troubles, kind, &trouble_plan::kind);
  return found == troubles.end() ? nullptr : &*found;
}

std::string describe(const program& drawn) {
  std::string text = fmt::format("  nodes: {}\n", drawn.nodes);
  for (const std::size_t index : drawn.used_services()) {
    text += fmt::format("  service {}: {}\n", service_name(index),
                        describe_service(drawn.services[index]));
  }
  if (drawn.actors) text += describe_actors(*drawn.actors);
  if (drawn.families) text += describe_families(*drawn.families);
  if (drawn.ledgers) text += describe_ledgers(*drawn.ledgers);
  for (std::size_t number = 0; const load_plan& load : drawn.loads) {
    text += fmt::format("  load {}: {:.3g} calls a second with {} keys{}\n{}", ++number, load.rate,
                        load.keys, load.retries ? " and retries" : "",
                        describe_operation(drawn, load.root, 2));
  }
  for (const trouble_plan& trouble : drawn.troubles) {
    text +=
        fmt::format("  {} to {} s: {} {}\n", in_milliseconds(trouble.from) / 1000,
                    in_milliseconds(trouble.from + trouble.lasts) / 1000,
                    name_in(trouble_kind_names, trouble.kind), describe_trouble(drawn, trouble));
  }
  return text;
}

std::set<std::string> features_of(const program& drawn) {
  std::set<std::string> words;
  for (const std::size_t index : drawn.used_operations()) {
    const operation& handled = drawn.operations[index];
    words.insert(
        {name_in(route_names, handled.via), name_in(service_kind_names, drawn.kind_of(handled))});
    if (handled.erases) words.insert("erase");
    if (handled.sleep > duration{0}) words.insert("sleep");
    for (const auto& [name, value] : drawn.services[handled.service].options) words.insert(name);
    if (attempts_of(drawn.services[handled.service]) == 1) words.insert("runs_once");
  }
  if (has_cycle(drawn, {route::await})) words.insert("await_cycle");
  if (has_cycle(drawn, {route::send, route::publish})) words.insert("send_cycle");
  for (const trouble_plan& trouble : drawn.troubles) add_features(drawn, trouble, words);
  if (drawn.actors) add_features(*drawn.actors, words);
  if (drawn.families) add_features(*drawn.families, words);
  if (drawn.ledgers) add_features(*drawn.ledgers, words);
  return words;
}

}  // namespace troupe::chaos::programs
