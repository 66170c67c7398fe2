#include "chaos/programs/generator.hpp"

#include "chaos/engine/scenario/scenario_reader.hpp"
#include "chaos/engine/swarm/swarm.hpp"
#include "chaos/kit/random_faults.hpp"
#include "chaos/programs/option_table.hpp"

namespace troupe::chaos::programs {
namespace {

using namespace std::chrono_literals;

constexpr std::uint32_t max_requests_of_call = 8;
constexpr std::uint32_t max_requests_of_trouble = 3000;  // It keeps a run short.
constexpr duration fault_time = 6s;
constexpr double steady_utilization = 0.2;

/// Such a worker takes no request while it waits, so a cycle through it would be the program's own deadlock.
bool is_serial(service_kind kind) {
  return kind == service_kind::blocking || kind == service_kind::singleton;
}

bool can_wait(service_kind kind) {
  return kind != service_kind::isolated && kind != service_kind::batched;
}

scenario scenario_with(std::string_view fault) {
  const auto read = read_scenario(concat({"time: {during: 6s}\nfaults: [{fault: ", fault, "}]"}),
                                  "a program", {});
  if (!read) throw std::logic_error(read.error().text);
  return *read;
}

class program_generator {
 public:
  explicit program_generator(std::uint64_t seed) : random_(seed, "program"), drawn_{.seed = seed} {}

  [[nodiscard]] program draw() {
    drawn_.nodes = any_of({1U, 1U, 2U, 3U, 3U});
    // Each program leaves some routes out, so that the others meet more often.
    for (const route via : {route::await, route::send, route::timer, route::publish, route::feed}) {
      if (random_.chance(via <= route::send ? 0.6 : 0.35)) routes_.push_back(via);
    }
    for (int left = any_of({1, 1, 2, 2, 3, 4}); left > 0; --left) add_service();
    for (int left = any_of({1, 1, 2}); left > 0; --left) add_load();
    set_rates();
    for (int left = any_of({1, 1, 1, 2}); left > 0; --left) add_trouble();
    limit_slowness();
    for (service_plan& plan : drawn_.services) {
      if (random_.chance(0.15)) draw_later_options(plan, random_);
    }
    return std::move(drawn_);
  }

  [[nodiscard]] program with_actors(program rest) {
    drawn_ = std::move(rest);
    for (const std::size_t index : drawn_.used_services()) {
      if (can_be_local(index) && random_.chance(0.5))
        drawn_.services[index].kind = service_kind::local;
    }
    if (random_.chance(0.4)) drawn_.actors = draw_actors();
    return std::move(drawn_);
  }

  [[nodiscard]] program with_families(program rest) {
    drawn_ = std::move(rest);
    if (!random_.chance(0.5)) return std::move(drawn_);
    family_plan& plan = drawn_.families.emplace();
    plan.on_failure = any_of({0U, 0U, 1U, 2U});
    plan.has_hooks = random_.chance(0.6);
    if (random_.chance(0.4)) draw_actor_options(plan.service, random_);
    for (std::size_t index = 0; index < life_action_names.size(); ++index) {
      if (random_.chance(0.6)) plan.actions.push_back(static_cast<life_action>(index));
    }
    return std::move(drawn_);
  }

  [[nodiscard]] program with_ledgers(program rest) {
    using enum service_kind;
    if (!random_.chance(0.5)) return rest;
    ledger_plan& plan = rest.ledgers.emplace();
    plan.service.kind = any_of({local, keyed, stored, stored});
    plan.has_hooks = random_.chance(0.5);
    if (random_.chance(0.5)) draw_commit_options(plan.service, random_);
    const std::size_t known = rest.seed >= first_with_large_requests
                                  ? ledger_action_names.size()
                                  : std::to_underlying(ledger_action::flood);
    for (std::size_t index = 0; index < known; ++index) {
      if (random_.chance(0.7)) plan.actions.push_back(static_cast<ledger_action>(index));
    }
    return rest;
  }

  [[nodiscard]] program with_commit_options(program rest) {
    for (service_plan& plan : rest.services) {
      if (random_.chance(0.5)) draw_commit_options(plan, random_);
    }
    if (rest.actors && random_.chance(0.5)) draw_commit_options(rest.actors->service, random_);
    return rest;
  }

  // The programs of lower seeds were drawn when each service was repeated.
  [[nodiscard]] program with_idempotence(program rest) {
    const auto choose = [&](service_plan& plan) {
      if (has_keys(plan.kind)) return;
      const bool is_idempotent = rest.seed < first_with_idempotence || random_.chance(0.3);
      if (is_idempotent) plan.options["service.idempotent"] = 1;
    };
    std::ranges::for_each(rest.services, choose);
    if (rest.actors) choose(rest.actors->service);
    return rest;
  }

  // The book of the actors knows no lost commits.
  [[nodiscard]] program with_store_fault(program rest) {
    drawn_ = std::move(rest);
    const auto is_stored = [this](std::size_t index) {
      return drawn_.services[index].kind == service_kind::stored;
    };
    if (std::ranges::none_of(drawn_.used_services(), is_stored) || !random_.chance(0.3) ||
        drawn_.find(trouble_kind::fault) != nullptr)
      return std::move(drawn_);
    const bool has_stored_actors =
        drawn_.actors && drawn_.actors->service.kind == service_kind::stored;
    const std::string text =
        !has_stored_actors && random_.chance(0.5)
            ? concat({"store_failover, lag: ", any_of({"300ms", "3s"})})
            : concat({"clock_step, of: ", any_of({"node", "boot", "boot", "store"}),
                      ", to: ", any_of({"behind", "ahead"}), ", by: ", any_of({"5s", "1h"})});
    drawn_.troubles.push_back({.kind = trouble_kind::fault,
                               .from = any_of({3s, 4s}),
                               .lasts = fault_time,
                               .root = drawn_.loads.front().root,
                               .fault = scenario_with(text).faults.front()});
    return std::move(drawn_);
  }

 private:
  template <class Value>
  Value any_of(std::initializer_list<Value> values) {
    return std::data(values)[random_.below(values.size())];
  }
  template <class Value>
  Value any_of(const std::vector<Value>& values) {
    return values.at(random_.below(values.size()));
  }

  // Stored keys can do the most, so they come most often.
  void add_service() {
    service_plan plan{
        static_cast<service_kind>(random_.below(static_cast<std::size_t>(service_kind::local)))};
    if (random_.chance(0.3)) plan.kind = service_kind::stored;
    if (plan.kind == service_kind::remote) drawn_.nodes = std::max(drawn_.nodes, 2U);
    if (plan.kind != service_kind::singleton && random_.chance(0.25))
      plan.options["service.workers"] = 3;
    for (int left = any_of({0, 0, 0, 1, 2}); left > 0; --left) draw_options(plan, random_);
    drawn_.services.push_back(std::move(plan));
  }

  [[nodiscard]] bool can_start(const operation& parent, const operation& child) const {
    const service_kind kind = drawn_.kind_of(parent);
    if (child.via == route::await)
      return can_wait(kind) && !(is_serial(kind) && is_serial(drawn_.kind_of(child)));
    if (child.via == route::send) return kind == service_kind::stored;
    if (child.via == route::timer) return has_keys(kind) && !parent.erases;
    return kind != service_kind::isolated;
  }

  std::vector<operation> possible_children(const operation& parent, int depth) {
    std::vector<operation> candidates;
    for (const route via : routes_) {
      const operation child{
          .service = via == route::timer ? parent.service : random_.below(drawn_.services.size()),
          .via = via,
          .count = any_of({1U, 1U, 1U, 3U})};
      if (depth > 0 && can_start(parent, child)) candidates.push_back(child);
    }
    return candidates;
  }

  std::size_t add_operation(operation added, int depth) {
    const service_kind kind = drawn_.kind_of(added);
    added.cost = any_of({0ms, 1ms, 2ms, 10ms});
    if (can_wait(kind) && random_.chance(0.2)) added.sleep = any_of({1ms, 20ms});
    added.erases = has_keys(kind) && added.via != route::timer && added.via != route::publish &&
                   random_.chance(0.02);
    if (added.via == route::timer) added.delay = any_of({300ms, 8000ms});
    const std::size_t index = drawn_.operations.size();
    drawn_.operations.push_back(added);
    const std::vector<operation> candidates = possible_children(added, depth);
    for (int left = candidates.empty() ? 0 : any_of({0, 1, 1, 1, 2}); left > 0; --left) {
      const operation child = any_of(candidates);
      const std::size_t below =
          add_operation(child, is_serial(kind) && child.via == route::await ? 0 : depth - 1);
      drawn_.operations[index].children.push_back(below);
    }
    return index;
  }

  void add_load() {
    const std::size_t root = add_operation({.service = random_.below(drawn_.services.size())}, 3);
    if (drawn_.requests_of(root) > max_requests_of_call) {
      drawn_.operations.resize(root);
      return add_load();
    }
    drawn_.loads.push_back(
        {.root = root, .keys = any_of({2U, 20U, 200U}), .retries = random_.chance(0.2)});
  }

  void set_rates() {
    duration work = 1ms;
    for (const load_plan& load : drawn_.loads) work += drawn_.work_of(load.root);
    for (load_plan& load : drawn_.loads)
      load.rate = std::min({10.0, 25.0 / drawn_.requests_of(load.root),
                            steady_utilization * 1000 / in_milliseconds(work)});
  }

  // Limits hold for a key or a node, so a burst exceeds one of them, or those of three.
  std::uint32_t draw_burst(std::size_t root) {
    constexpr std::uint32_t default_max_outbox = 100;
    const all_options usual = options_of({});
    if (drawn_.requests_of(root) == 1 && random_.chance(0.05))
      return usual.service.waiting_limit + 100;
    const std::uint32_t limit = any_of({usual.service.max_concurrent(), default_max_outbox,
                                        usual.topic.max_outbox, usual.pipeline.max_items});
    return std::min((limit + 1) * any_of({1U, 3U}),
                    max_requests_of_trouble / drawn_.requests_of(root));
  }

  // Three times what one worker on each node can do.
  void draw_overload(trouble_plan& trouble) const {
    const double capacity =
        drawn_.nodes * 1000 / in_milliseconds(drawn_.work_of(trouble.root) + 1ms);
    trouble.lasts = 3s;
    trouble.amount = std::min(static_cast<std::uint32_t>(3 * capacity),
                              max_requests_of_trouble / 3 / drawn_.requests_of(trouble.root));
  }

  // No runtime keeps its promises if messages within a process are forged. Some faults are not among the swarm's.
  void draw_fault(trouble_plan& trouble) {
    scenario faults;
    faults.nodes = drawn_.nodes;
    faults.during = trouble.lasts = fault_time;
    add_random_faults(faults, service_paths, random_);
    if (random_.chance(0.5)) {
      const char* text = any_of({"sick_worker", "poison_request", "segfault", "hang", "leak",
                                 "impatient_caller", "overload, factor: 3", "store_stall",
                                 "partition, how: alone", "node_crash", "node_crash, how: stop"});
      faults = scenario_with(text);
    }
    trouble.fault = faults.faults.front();
    const std::string_view family = trouble.fault.family->name;
    if (family == "sick_worker" || family == "poison_request")
      trouble.fault.targets.path =
          concat({"*/", service_name(drawn_.operations[trouble.target].service), "/workers/*"});
    if (family == "byzantine" || family == "corruption" || family == "duplication")
      draw_fault(trouble);
  }

  // Work for a service that never comes back cannot be done, and neither can a caller's.
  void draw_deploy(trouble_plan& trouble) {
    trouble.change = static_cast<release_change>(random_.below(release_change_names.size()));
    trouble.adds = random_.chance(0.6);
    trouble.rolls_back = random_.chance(0.6);
    trouble.lasts = any_of({3s, 12s});
    if (trouble.change != release_change::service) return;
    for (const std::size_t index : drawn_.used_operations()) {
      const operation& user = drawn_.operations[index];
      if (user.service == drawn_.operations[trouble.target].service &&
          (user.via == route::call || user.via == route::publish))
        trouble.adds = false;
    }
    trouble.rolls_back = !trouble.adds;
  }

  void add_trouble() {
    using enum trouble_kind;
    const load_plan load = any_of(drawn_.loads);
    trouble_plan trouble{
        .kind = any_of({burst,   burst,  burst, burst, noisy,  gives_up, refused,  invalid,
                        throws,  throws, fails, fails, outage, outage,   bad_node, slow,
                        rollout, fault,  fault, fault, deploy, deploy,   deploy}),
        .from = any_of({3s, 4s}),
        .lasts = any_of({2s, 6s, 15s}),
        .root = load.root,
        .target = any_of(drawn_.tree_of(load.root)),
        .keys = any_of({1U, 2U, 1000U}),
        .code = any_of({errc::unavailable, errc::overloaded, errc::internal})};
    // A second draw favours the operations that are far from the caller.
    trouble.target = std::max(trouble.target, any_of(drawn_.tree_of(load.root)));
    if (random_.chance(0.01)) trouble.kind = sessions;
    if (drawn_.find(trouble.kind) != nullptr) return;
    // Bad calls stay a minority, or a breaker would open rightly. Failures in the background are no calls.
    trouble.amount = drawn_.is_awaited(trouble.target) ? static_cast<std::uint32_t>(load.rate / 4)
                                                       : any_of({1U, 5U, 20U});
    switch (trouble.kind) {
      case burst:
        trouble.amount = draw_burst(trouble.root);
        trouble.lasts = any_of({1s, 10s});  // the deadline of its calls
        break;
      case noisy:
      case gives_up: draw_overload(trouble); break;
      case slow: trouble.amount = any_of({200U, 2000U}); break;
      case sessions: trouble.amount = 120; break;
      case fault: draw_fault(trouble); break;
      case deploy: draw_deploy(trouble); break;
      default: break;
    }
    const bool has_versions =
        drawn_.kind_of(drawn_.operations[trouble.target]) != service_kind::singleton;
    if ((trouble.is_caller() && trouble.amount == 0) || (trouble.kind == rollout && !has_versions))
      return add_trouble();
    drawn_.troubles.push_back(std::move(trouble));
  }

  // A spike multiplies the delay. A single run of a handler would outlast both troubles by more than a minute.
  void limit_slowness() {
    const trouble_plan* fault = drawn_.find(trouble_kind::fault);
    if (fault == nullptr || std::string_view(fault->fault.family->name) != "cpu_spike") return;
    for (trouble_plan& trouble : drawn_.troubles) {
      if (trouble.kind == trouble_kind::slow) trouble.amount = 200;
    }
  }

  // Local keys have no name in the cluster, and no versions.
  [[nodiscard]] bool can_be_local(std::size_t index) const {
    const auto needs_cluster = [index](const operation& user) {
      return user.service == index && user.via > route::await && user.via != route::timer;
    };
    return drawn_.services[index].kind == service_kind::keyed &&
           drawn_.find(trouble_kind::rollout) == nullptr &&
           std::ranges::none_of(drawn_.operations, needs_cluster);
  }

  actor_plan draw_actors() {
    using enum service_kind;
    const service_kind kind =
        any_of({local, local, local, local, keyed, stored, plain, remote, singleton});
    actor_plan plan{.service = {kind},
                    .saves = kind == local ? random_.chance(0.3) : has_keys(kind),
                    .keys = has_keys(kind) ? any_of({1U, 3U, 20U}) : 1,
                    .burst = any_of({1U, 30U, 150U})};
    for (int left = any_of({0, 1, 2}); left > 0; --left) draw_actor_options(plan.service, random_);
    for (std::size_t index = 0; index < action_names.size(); ++index) {
      const auto step = static_cast<action>(index);
      if ((has_keys(kind) || step < action::forward) && random_.chance(0.5))
        plan.actions.push_back(step);
    }
    plan.has_caf_actor = random_.chance(0.25);
    return plan;
  }

  seeded_rng random_;
  program drawn_;
  std::vector<route> routes_;
};

}  // namespace

// Lower seeds name programs in tests and in the known failures, which stay as they are.
program draw_program(std::uint64_t seed) {
  constexpr std::uint64_t first_with_store_faults = 402'000;
  program_generator generator(seed);
  program drawn = generator.with_actors(generator.draw());
  if (seed >= first_with_store_faults) drawn = generator.with_store_fault(std::move(drawn));
  if (seed >= first_with_families) drawn = generator.with_families(std::move(drawn));
  if (seed >= first_with_commit_options) drawn = generator.with_commit_options(std::move(drawn));
  drawn = generator.with_idempotence(std::move(drawn));
  if (seed >= first_with_ledgers) drawn = generator.with_ledgers(std::move(drawn));
  return drawn;
}

program draw_program_without_actors(std::uint64_t seed) {
  program_generator generator(seed);
  return generator.with_idempotence(generator.draw());
}

}  // namespace troupe::chaos::programs
