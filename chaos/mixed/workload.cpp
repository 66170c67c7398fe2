#include "chaos/mixed/workload.hpp"

#include <fmt/format.h>

#include "chaos/engine/scenario/scenario_reader.hpp"
#include "chaos/engine/swarm/swarm.hpp"
#include "chaos/kit/defined_workload.hpp"
#include "chaos/mixed/application.hpp"
#include "chaos/mixed/clients.hpp"

namespace troupe::chaos {
namespace {

using namespace std::chrono_literals;
using part_set = std::set<std::string_view>;

constexpr double calls_per_node = 40;  // that the part "service" can serve in a second

/// A fault that lasts for the whole disturbed phase.
struct lasting_fault {
  std::string_view settings;
  std::string_view part;  // without which it has no effect
  std::uint32_t min_nodes;
  double capacity_left;  // 0 if any request may fail meanwhile
};

constexpr auto lasting_faults = std::to_array<lasting_fault>({
    {"sick_worker, target: '*/service/workers/*'", "service", 1, 0.75},
    {"sick_worker, name: slow_worker, delay: 2s, target: '*/service/workers/*'", "service", 1,
     0.75},
    {"poison_request, how: hang, target: '*/service/workers/*'", "service", 1, 0.75},
    {"poison_request, target: '*/batches/workers/*'", "batches", 1, 1},
    {"poison_request, target: '*/booking/workers/*'", "booking", 3, 0},
    {"poison_request, of: timer", "timers", 1, 0},
    {"overload, factor: 5", "service", 1, 1},
    {"impatient_caller", "service", 1, 1},
    {"server_stall", "outside", 1, 1},
    {"store_stall, target: 'n1/*'", "keys", 3, 0},
    {"store_stall, delay: 3s", "booking", 1, 0},
    {"partition, how: alone", "keys", 3, 0},
    {"partition, how: one_way", "booking", 3, 0},
    {"pause", "keys", 3, 0},
    {"node_crash, every: 6s", "timers", 1, 0},
    {"node_crash, how: stop, every: 6s", "keys", 2, 0},
});

void add_lasting_fault(scenario& drawn, part_set& parts, seeded_rng& random) {
  const lasting_fault& chosen = lasting_faults.at(random.below(lasting_faults.size()));
  const auto read =
      read_scenario(fmt::format("faults: [{{fault: {}}}]", chosen.settings), "the swarm", {});
  if (!read) throw std::logic_error(read.error().text);
  fault_plan plan = read->faults.front();
  if (drawn.has_fault({plan.family->name})) return;
  plan.until = drawn.during;
  drawn.faults.push_back(std::move(plan));
  parts.insert(chosen.part);
  drawn.nodes = std::max(drawn.nodes, chosen.min_nodes);
  drawn.callers.capacity_left =
      std::max(0.0, drawn.callers.capacity_left + chosen.capacity_left - 1);
}

// No runtime keeps its promises if messages within a process are forged.
void add_short_faults(scenario& drawn, seeded_rng& random) {
  add_random_faults(drawn, drawn.workload->fault_targets, random);
  std::erase_if(drawn.faults, [](const fault_plan& plan) {
    const std::string_view family = plan.family->name;
    return family == "byzantine" || family == "corruption" || family == "duplication";
  });
}

std::vector<std::string> invariants_for(const scenario& drawn, const part_set& parts,
                                        bool has_short_faults) {
  const bool has_items = parts.size() > parts.count("service") + parts.count("outside");
  // A fatal timer never takes effect, and the clients cannot know which it is.
  const bool has_fatal_timer = std::ranges::any_of(drawn.faults, [](const fault_plan& plan) {
    return plan.family->name == "poison_request" && plan.settings.word("of") == "timer";
  });
  // Short faults crash workers until an item has no attempt left, and delay messages.
  const bool can_serve = !has_short_faults && drawn.callers.capacity_left > 0;
  const std::map<std::string, bool> applies{
      {"full_recovery", true},
      {"one_effect", has_items && !has_fatal_timer},
      {"linearizable", parts.contains("keys")},
      {"no_late_work", parts.contains("keys") && !has_short_faults},
      {"poison_contained", drawn.has_fault({"poison_request"}) && !drawn.has_fault({"node_crash"})},
      {"innocents_succeed", !has_short_faults},
      {"goodput", can_serve},
      {"ready_can_serve", can_serve}};
  std::vector<std::string> names;
  for (const auto& [name, is_on] : applies) {
    if (is_on) names.push_back(name);
  }
  return names;
}

void draw_mixed_scenario(scenario& drawn, std::uint64_t seed) {
  seeded_rng random(seed, "swarm");
  drawn.nodes = static_cast<std::uint32_t>(1 + random.below(3));
  drawn.before = 2s;
  drawn.during = 12s;
  drawn.after = 20s;
  drawn.recovery =
      16s;  // A service that has given up pauses for 10 s, after a node was down for 5 s.
  drawn.steady = {.good = 0, .p99 = 1h};
  // The items of "quota" have a deadline, which a long fault would end.
  part_set parts{"service"};
  for (const std::string_view part : mixed::all_parts) {
    if (part != "quota" && random.chance(0.4)) parts.insert(part);
  }
  const bool has_short_faults = random.chance(0.3);
  if (has_short_faults) add_short_faults(drawn, random);
  if (!has_short_faults) add_lasting_fault(drawn, parts, random);
  if (!has_short_faults && random.chance(0.3)) add_lasting_fault(drawn, parts, random);

  // "service" gets 30 % of what it can serve. The cheap parts together get as much, or under overload so little
  // that they do not hide its goodput.
  const std::size_t slots = drawn.has_fault({"overload"}) ? 10 : 2;
  std::vector<std::string_view> loaded(parts.begin(), parts.end());
  loaded.resize(std::max<std::size_t>(1, slots * (parts.size() - 1)), "service");
  const double per_call = static_cast<double>(loaded.size()) /
                          static_cast<double>(std::ranges::count(loaded, "service"));
  drawn.load.rate = 0.3 * per_call * calls_per_node * drawn.nodes;
  drawn.load.deadline = 1s;
  drawn.overrides = {{"mixed.parts", concat({"[", join(loaded, ", "), "]"})},
                     {"mixed.cost", "100ms"}};
  if (random.chance(0.2)) drawn.overrides.emplace_back("services.service.isolated", "true");
  if (random.chance(0.1)) drawn.overrides.emplace_back("services.service.idempotent", "false");
  drawn.callers.capacity = calls_per_node * drawn.nodes;
  drawn.callers.grace = 5s;
  drawn.callers.tolerance = drawn.has_fault({"sick_worker"}) ? 0.01 : 0;
  drawn.callers.invariants = invariants_for(drawn, parts, has_short_faults);
}

}  // namespace

workload_ptr mixed_workload() {
  workload all = *make_workload(mixed::application_with_clients());
  all.draw_scenario = draw_mixed_scenario;
  return std::make_shared<const workload>(std::move(all));
}

}  // namespace troupe::chaos
