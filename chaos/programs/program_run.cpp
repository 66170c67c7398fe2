#include "chaos/programs/program_run.hpp"

#include <troupe/rollouts.hpp>

#include <list>

#include "chaos/kit/pending_work.hpp"
#include "chaos/kit/service_world.hpp"
#include "chaos/programs/callers.hpp"
#include "chaos/programs/drawn_actors.hpp"
#include "chaos/programs/drawn_families.hpp"
#include "chaos/programs/drawn_ledgers.hpp"
#include "chaos/programs/installation.hpp"
#include "chaos/programs/option_table.hpp"

namespace troupe::chaos::programs {
namespace {

using namespace std::chrono_literals;

constexpr duration measured_time = 10s;  // after the time to recover
constexpr duration restart_time = 3s;    // of one node, usually

class program_run {
 public:
  explicit program_run(const program& played) : played_(played) {}
  ~program_run() { world_.reset(); }  // Its nodes use the other members.
  program_run(const program_run&) = delete;
  program_run& operator=(const program_run&) = delete;

  [[nodiscard]] simulation_report play() {
    if (played_.actors) actors_.emplace(*world_, played_, *played_.actors);
    if (played_.families) families_.emplace(*world_, played_, *played_.families);
    if (played_.ledgers) ledgers_.emplace(*world_, played_, *played_.ledgers);
    start_nodes();
    for (const load_plan& load : played_.loads) callers_.add_load(load);
    duration end = 10s;
    for (std::size_t index = 0; index < played_.troubles.size(); ++index) {
      const trouble_plan& trouble = played_.troubles[index];
      add_event(trouble);  // It must have begun when its first call comes.
      if (trouble.is_caller()) callers_.add_trouble(index);
      const duration restarts =
          trouble.kind >= trouble_kind::fault ? played_.nodes * restart_time : 0s;
      end = std::max(
          end, trouble.from + trouble.lasts + restarts + general_rule_options().recovery_time);
    }
    world_->require("each request has exactly one response", [this] {
      settle();
      return callers_.has_one_response_each();
    });
    return world_->run(end + measured_time);
  }

 private:
  void settle() {
    for (const std::string& letter : find_pending_work(detail::world_of(*world_)).dead_letters)
      run_.book.add_dead_letter(letter);
    run_.book.settle(std::bind_front(&program_run::read_state, this),
                     detail::world_of(*world_).surroundings().lost_periods());
    if (!run_.book.early_timer().empty())
      world_->violate("conservation: " + run_.book.early_timer());
    if (actors_) actors_->settle();
    if (families_) families_->settle();
    if (ledgers_) ledgers_->settle();
  }

  [[nodiscard]] cluster_simulation::installer release(const trouble_plan* lacking) {
    return [this, lacking](group& node, cluster_handle& cluster) {
      install_program(run_, starts_.emplace_back(run_, cluster.view().self, lacking), node,
                      cluster);
      if (actors_) actors_->install(node, cluster);
      if (families_) families_->install(node, cluster.view().self);
      if (ledgers_) ledgers_->install(node, cluster);
    };
  }

  void start_nodes() {
    const trouble_plan* deploy = played_.find(trouble_kind::deploy);
    std::vector<module_definition> modules;
    if (played_.find(trouble_kind::rollout) != nullptr) modules.push_back(rollouts_module());
    for (std::uint32_t number = 1; number <= played_.nodes; ++number)
      cluster_.add_node("n" + std::to_string(number),
                        release(deploy != nullptr && deploy->adds ? deploy : nullptr), modules);
    for (const std::size_t index : subscribers_of(played_, true)) {
      const char* key = has_keys(played_.services[index].kind) ? "journal" : "";
      if (const error problem =
              starts_.back().topics.at(true).subscribe_stored(service_name(index), key, 10s))
        throw std::runtime_error(problem.text);
    }
  }

  [[nodiscard]] result<Applied> read_state(std::size_t index, const std::string& key) {
    if (read_error_) return read_error_;
    result<Applied> state = callers_.read_state(index, key);
    if (state) return state;
    world_->violate("recovery: a key cannot be read at the end: " + state.error().text);
    return read_error_ = state.error();
  }

  // All callers of a service share its total rate limit.
  [[nodiscard]] bool meets_total_limit(std::size_t root) const {
    return std::ranges::any_of(played_.tree_of(root), [this](std::size_t index) {
      return played_.services[played_.operations[index].service].options.contains(
          "service.rate_limit.total");
    });
  }

  // Only state that moved could help the callers of a bad node. A burst that needs most of their time is an overload.
  [[nodiscard]] bool is_contained(const trouble_plan& trouble) const {
    const service_kind kind = played_.kind_of(played_.operations[trouble.target]);
    switch (trouble.kind) {
      case trouble_kind::outage:
      case trouble_kind::slow: return false;
      case trouble_kind::bad_node:
        return played_.nodes == 3 && !has_keys(kind) && kind != service_kind::singleton;
      case trouble_kind::noisy:
      case trouble_kind::gives_up: return !meets_total_limit(trouble.root);
      case trouble_kind::burst:
        return trouble.amount * (played_.work_of(trouble.root) + 500us) < 500ms &&
               !meets_total_limit(trouble.root);
      case trouble_kind::throws: return !fails_neighbours(trouble);
      default: return true;
    }
  }

  // An exception ends the other requests of its batch, or those whose replies its worker keeps.
  [[nodiscard]] bool fails_neighbours(const trouble_plan& trouble) const {
    using enum service_kind;
    const service_plan& plan = played_.services[played_.operations[trouble.target].service];
    return attempts_of(plan) == 1 &&
           (plan.kind == batched || plan.kind == plain || plan.kind == remote);
  }

  void add_event(const trouble_plan& trouble) {
    if (trouble.kind == trouble_kind::fault) {
      scenario faults;
      faults.before = trouble.from;
      faults.faults = {trouble.fault};
      return detail::world_of(*world_).add_faults(faults);
    }
    if (trouble.kind == trouble_kind::deploy) {
      cluster_.deploy(trouble.from, release(trouble.adds ? nullptr : &trouble));
      if (trouble.rolls_back) cluster_.roll_back(trouble.from + trouble.lasts);
      return;
    }
    world_->at(trouble.from, [this, &trouble] {
      rules_.disturb(is_contained(trouble) ? disturbance::contained : disturbance::general,
                     trouble.lasts);
      run_.active_troubles.insert(&trouble);
    });
    world_->at(trouble.from + trouble.lasts,
               [this, &trouble] { run_.active_troubles.erase(&trouble); });
    // These two come before the other troubles, which could keep them from happening.
    if (trouble.kind == trouble_kind::rollout)
      world_->at(2s, [this, &trouble] { start_rollout(trouble); });
    if (trouble.kind == trouble_kind::sessions)
      world_->at(1s, [this, &trouble] { open_sessions(trouble.amount); });
  }

  void start_rollout(const trouble_plan& trouble) {
    const std::size_t index = played_.operations[trouble.target].service;
    if (starts_.back().lacks(release_change::service, index)) return;
    world_->request(
        "n" + std::to_string(played_.nodes),
        {.method = "POST",
         .path = "/v1/rollouts/start",
         .parameters = {{"service", service_name(index)}, {"version", "2.0"}, {"steps", "50,100"}}},
        [this](const result<http_response>& response) {
          if (!response || response->status != 200)
            world_->violate("a rollout starts: " +
                            (response ? response->body : response.error().text));
        });
  }

  void open_sessions(std::uint32_t count) {
    group& node = world_->node("n1");
    for (; count > 0; --count) {
      const std::string name = "session" + std::to_string(count);
      if (!node.add_function(name, [](const int& number) { return number; }).call(1, 1s))
        world_->violate("a new service responds");
      node.remove(name);
    }
  }

  const program& played_;
  std::optional<troupe::simulation> world_{
      std::in_place, simulation_options{.seed = played_.seed, .records_traces = false}};
  general_rules& rules_ = require_general_rules(*world_);
  run_state run_{played_, {played_, rules_, [&world = detail::world_of(*world_)] {
                             return world.clock().now();
                           }}};
  std::list<interpreter> starts_;
  cluster_simulation cluster_{*world_, 0, {}};
  drawn_callers callers_{*world_, run_};
  std::optional<drawn_actors> actors_;
  std::optional<drawn_families> families_;
  std::optional<drawn_ledgers> ledgers_;
  error read_error_;
};

}  // namespace

simulation_report play_program(const program& played) {
  try {
    return program_run(played).play();
  } catch (const std::exception& problem) {
    simulation_report report;
    report.seed = played.seed;
    report.violations = {std::string("the program runs: ") + problem.what()};
    return report;
  }
}

}  // namespace troupe::chaos::programs
