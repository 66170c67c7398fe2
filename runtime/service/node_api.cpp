// The functions of the public interface (runtime/include/troupe/node.hpp). They only call node_core.

#include <troupe/anomalies.hpp>
#include <troupe/jobs.hpp>
#include <troupe/node.hpp>
#include <troupe/process.hpp>

#include <memory>
#include <utility>

#include "runtime/node/agent_setup.hpp"
#include "runtime/node/node_core.hpp"
#include "runtime/service/fault_agent.hpp"
#include "runtime/service/service_module.hpp"

namespace troupe {

namespace {

std::unique_ptr<detail::node_core> make_service_core(
    options settings, const std::vector<module_definition>& modules) {
  detail::fault_agent* const agent = detail::fault_agent::of_this_process();
  settings = detail::confined_for_harness(std::move(settings), declarations_of(modules));
  if (settings.cluster.enabled() && !has_module(modules, "cluster")) {
    throw std::runtime_error(
        "cluster.listen or cluster.join is set, but a troupe::node stays alone: use "
        "troupe::cluster_node or cluster_module() of <troupe/cluster.hpp>");
  }
  detail::tree_hooks hooks;
  if (agent != nullptr) {
    hooks.decorate = [agent](const std::string& path, caf::actor spawned) {
      agent->note_actor(path, spawned.address());
      return spawned;
    };
  }
  auto core = std::make_unique<detail::node_core>(
      detail::with_served_objectives(std::move(settings),
                                     detail::serve_built_in_objectives(modules)),
      detail::module_factories(modules, {detail::make_service_module}), std::move(hooks));
  if (agent != nullptr) agent->note_listening(core->http_port());
  return core;
}

}  // namespace

node::node(options settings, const std::vector<module_definition>& modules)
    : node(make_service_core(std::move(settings), modules), modules) {}

node::node(std::unique_ptr<detail::node_core> core, const std::vector<module_definition>& modules)
    : group(core->find_module<detail::service_module>().root()),
      core_(std::move(core)),
      serves_built_in_objectives_(detail::serve_built_in_objectives(modules)) {}

node::~node() = default;

detail::node_core& detail::core_of(node& running) { return *running.core_; }

const detail::module_list& node::modules() const noexcept { return core_->modules(); }

tree_snapshot node::snapshot() const { return core_->snapshot(); }

std::vector<component_health> node::health_report() const { return core_->health_report(); }

std::vector<breaker_report> node::breakers() const { return core_->breakers(); }

error node::order_breaker(std::string_view dependency, breaker_order order) {
  return core_->order_breaker(dependency, order);
}

bool node::ready() const noexcept { return core_->ready(); }

bool node::live() const noexcept { return core_->live(); }

std::function<void(double)> node::counter(const std::string& name, const std::string& help,
                                          const labels& metric_labels) {
  return core_->own_metrics().counter(name, help, metric_labels);
}

std::function<void(double)> node::gauge(const std::string& name, const std::string& help,
                                        const labels& metric_labels) {
  return core_->own_metrics().gauge(name, help, metric_labels);
}

std::function<void(double)> node::histogram(const std::string& name, const std::string& help,
                                            const std::vector<double>& bounds,
                                            const labels& metric_labels) {
  return core_->own_metrics().histogram(name, help, bounds, metric_labels);
}

std::function<void(double)> node::summary(const std::string& name, const std::string& help,
                                          const std::vector<double>& quantiles,
                                          const labels& metric_labels) {
  return core_->own_metrics().summary(name, help, quantiles, metric_labels);
}

void node::watch(const std::string& metric) {
  if (is_worker_process()) return;
  auto* anomalies = detail::find_module_if_present<anomalies_handle>(modules());
  if (anomalies == nullptr) {
    throw std::logic_error(
        "this node cannot watch a metric: pass anomalies_module() of <troupe/anomalies.hpp> to its "
        "constructor");
  }
  anomalies->watch(metric);
}

void node::schedule(const std::string& calendar, const std::string& name, const job_task& task) {
  schedule(calendar, name, task, {});
}

void node::schedule(const std::string& calendar, const std::string& name, const job_task& task,
                    const job_options& settings) {
  if (is_worker_process()) return;
  auto* jobs = detail::find_module_if_present<jobs_handle>(modules());
  if (jobs == nullptr) {
    throw std::logic_error(
        "this node cannot schedule a job: pass store_module() and jobs_module() of "
        "<troupe/jobs.hpp> to its constructor");
  }
  jobs->schedule(calendar, name, task, settings);
}

void node::record_request(std::string_view method, std::string_view path, int status,
                          duration elapsed) {
  core_->own_requests().record(method, path, status, elapsed);
}

std::vector<objective_status_ptr> node::objectives() const { return core_->objectives(); }

std::string node::metrics_text() const { return core_->metrics_text(); }

std::uint16_t node::http_port() const noexcept { return core_->http_port(); }

void node::add_route(http_route route) { core_->add_route(std::move(route)); }

void node::add_health_check(std::string name, std::move_only_function<error()> check) {
  core_->find_module<detail::service_module>().add_health_check(std::move(name), std::move(check));
}

result<reload_report> node::reload(options settings) {
  return core_->reload(
      detail::with_served_objectives(std::move(settings), serves_built_in_objectives_));
}

void node::stop() { core_->stop_from_any_thread(); }

}  // namespace troupe
