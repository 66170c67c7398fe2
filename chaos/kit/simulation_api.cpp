// The functions of the public interface (runtime/include/troupe/simulation.hpp).

#include <troupe/simulation.hpp>

#include <algorithm>
#include <ostream>
#include <stdexcept>
#include <utility>

#include "chaos/engine/scenario/scenario_reader.hpp"
#include "chaos/kit/rule_verdicts.hpp"
#include "chaos/kit/service_world.hpp"

namespace troupe {

simulation::simulation(const simulation_options& options)
    : world_(std::make_unique<detail::service_world>(options)) {}

simulation::~simulation() = default;

detail::service_world& detail::world_of(simulation& running) { return *running.world_; }

group& simulation::node(const std::string& name) {
  return world_->has_node(name) ? world_->named(name).services() : node(name, {});
}

group& simulation::node(const std::string& name, const std::vector<module_definition>& modules) {
  return world_->start_node(name, modules).services();
}

const detail::module_list& simulation::modules_of(const std::string& node_name) {
  return world_->named(node_name).modules();
}

std::shared_ptr<detail::service_client> simulation::lasting_client(
    const std::string& node_name, std::function<std::shared_ptr<detail::service_client>()> find) {
  return std::make_shared<chaos::lasting_client>(world_->named(node_name).host(), std::move(find));
}

void simulation::request(const std::string& node_name, const http_request& sent,
                         std::move_only_function<void(result<http_response>)> done) {
  world_->request(node_name, sent, std::move(done));
}

result<http_response> simulation::request(const std::string& node_name, const http_request& sent) {
  return world_->request(node_name, sent);
}

result<reload_report> simulation::reload(const std::string& node_name, options settings) {
  return world_->reload(node_name, std::move(settings));
}

void simulation::serve(const std::string& url, simulated_server server) {
  world_->surroundings().serve(url, std::move(server));
}

void simulation::inject(const std::string& fault, const std::string& settings) {
  world_->inject(fault, settings);
}

void simulation::add_load(detail::any_load load) { world_->add_load(std::move(load)); }

void simulation::at(duration time, std::move_only_function<void()> action) {
  if (!action) throw std::invalid_argument("the action is empty");
  world_->at(time, std::move(action));
}

void simulation::require(const std::string& rule, std::move_only_function<bool()> holds) {
  if (!holds) throw std::invalid_argument("the check of a rule is empty");
  world_->require(rule, std::move(holds));
}

void simulation::violate(const std::string& rule) { world_->violate(rule); }

void simulation::log_to(std::shared_ptr<log_sink> sink) { world_->log_to(std::move(sink)); }

simulation_report simulation::run(duration time) { return world_->run(time); }

simulation_report simulation::play(const std::string& scenario_file) {
  const auto scenario = chaos::load_scenario(scenario_file, {});
  if (!scenario) throw std::runtime_error(scenario.error().text);
  world_->add_faults(*scenario);
  return world_->run(scenario->before + scenario->during + scenario->after);
}

general_rules& require_general_rules(simulation& world, const general_rule_options& options) {
  return detail::world_of(world).require_general_rules(options);
}

namespace detail {

// <troupe/cluster_simulation.hpp> declares it. The kit must not include the header of a module.
void restart_in_turns(simulation& world, const std::vector<std::string>& nodes,
                      const std::function<bool(std::size_t)>& prepare) {
  std::vector<chaos::simulated_node*> restarted;
  restarted.reserve(nodes.size());
  for (const std::string& name : nodes) restarted.push_back(&world_of(world).named(name));
  world_of(world).restarts().begin(std::move(restarted), prepare);
}

}  // namespace detail

std::ostream& operator<<(std::ostream& out, const simulation_report& report) {
  out << (report.passed() ? "passed" : "FAILED") << ": seed " << report.seed << ", "
      << std::chrono::duration<double>(report.time).count() << " s, " << report.requests
      << " requests, " << report.restarts << " restarts\n";
  for (const auto& violation : report.violations) out << "  violated: " << violation << '\n';
  for (const std::string_view rule : chaos::general_rule_names) {
    const auto is_of_rule = [&](const std::string& text) {
      return text.starts_with(std::string(rule) + ": ");
    };
    if (std::ranges::none_of(report.violations, is_of_rule)) continue;
    out << "  `" << rule << "` is a general rule; if the test breaks it on purpose, call "
        << "require_general_rules(world, {.without = {\"" << rule << "\"}})\n";
  }
  for (const auto& work : report.pending) out << "  pending at the end: " << work << '\n';
  for (const auto& [fault, times] : report.faults) {
    out << "  fault " << fault << ": " << times << " times\n";
  }
  for (const auto& [code, count] : report.errors) {
    out << "  error " << code << ": " << count << " responses\n";
  }
  if (!report.trace.empty())
    out << "  the first request that broke a rule has the " << report.trace;
  return out;
}

}  // namespace troupe
