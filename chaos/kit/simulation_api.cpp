// The functions of the public interface (runtime/include/troupe/simulation.hpp).

#include <troupe/simulation.hpp>

#include <ostream>
#include <stdexcept>
#include <utility>

#include "chaos/engine/scenario/scenario_reader.hpp"
#include "chaos/kit/service_world.hpp"

namespace troupe {

simulation::simulation(const simulation_options& options)
    : world_(std::make_unique<detail::service_world>(options)) {}

simulation::~simulation() = default;

detail::service_world& detail::world_of(simulation& running) { return *running.world_; }

group& simulation::node(const std::string& name) { return world_->services_of(name); }

void simulation::inject(const std::string& fault, const std::string& settings) {
  world_->inject(fault, settings);
}

void simulation::add_load(detail::any_load load) { world_->add_load(std::move(load)); }

void simulation::at(duration time, std::function<void()> action) {
  world_->at(time, std::move(action));
}

void simulation::require(const std::string& rule, std::function<bool()> holds) {
  world_->require(rule, std::move(holds));
}

void simulation::violate(const std::string& rule) { world_->violate(rule); }

simulation_report simulation::run(duration time) { return world_->run(time); }

simulation_report simulation::play(const std::string& scenario_file) {
  const auto scenario = chaos::load_scenario(scenario_file);
  if (!scenario) throw std::runtime_error(scenario.error().text);
  world_->add_faults(*scenario);
  return world_->run(scenario->before + scenario->during + scenario->after);
}

std::ostream& operator<<(std::ostream& out, const simulation_report& report) {
  out << (report.passed() ? "passed" : "FAILED") << ": seed " << report.seed << ", "
      << std::chrono::duration<double>(report.time).count() << " s, " << report.requests
      << " requests, " << report.restarts << " restarts\n";
  for (const auto& violation : report.violations) out << "  violated: " << violation << '\n';
  for (const auto& [fault, times] : report.faults) {
    out << "  fault " << fault << ": " << times << " times\n";
  }
  for (const auto& [code, count] : report.errors) {
    out << "  error " << code << ": " << count << " responses\n";
  }
  return out;
}

}  // namespace troupe
