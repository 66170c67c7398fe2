#include "chaos/kit/program_node.hpp"

#include <stdexcept>
#include <utility>

#include "runtime/service/service_module.hpp"

namespace troupe::chaos {

program_node::program_node(std::uint32_t number, const simulated_environment& environment,
                           options settings, std::vector<module_definition> modules,
                           const std::string& name, cluster_surroundings& surroundings,
                           std::function<void(detail::tracer&)> prepare_tracer, duration clock_lead)
    : simulated_node(number, environment, {.settings = settings, .clock_lead = clock_lead}),
      modules_(std::move(modules)),
      prepare_tracer_(std::move(prepare_tracer)),
      host_(std::make_shared<lasting_host>(number, environment.sim.system())),
      members_(std::make_shared<lasting_group>(host_)),
      services_(members_) {
  surroundings_.outside = std::bind_front(&cluster_surroundings::answer, &surroundings, number);
  if (!modules_.empty()) {
    const bool is_member = has_module(modules_, "cluster");
    store_file_ = folder_.emplace().path + "/store.sqlite";
    if (is_member) store_file_ = surroundings.shared_file();
    if (is_member) surroundings_.links = surroundings.links_of(number, name);
    surroundings_.store = surroundings.store_of(
        number, settings.store.timeout, std::bind_front(&service_work::simulate_cost, work()),
        [this] { return has_crashed() && simulated_thread::is_on_a_node(); });
  }
  replace_settings(confined(std::move(settings)));
}

// The settings may be those of production. A simulation uses none of their files, ports and databases.
options program_node::confined(options wanted) const {
  wanted.http.address = http_section().address;
  for (auto* file :
       {&wanted.http.token_file, &wanted.http.certificate_file, &wanted.http.key_file,
        &wanted.store.postgresql, &wanted.store.password_file, &wanted.store.outbox_file,
        &wanted.store.file, &wanted.cache.redis_password_file, &wanted.cache.warm_from,
        &wanted.cache.warm_token_file, &wanted.cache.save_to, &wanted.cluster.listen,
        &wanted.cluster.join, &wanted.cluster.advertise, &wanted.cluster.certificate_file,
        &wanted.cluster.key_file, &wanted.cluster.ca_file, &wanted.cluster.secret_file}) {
    file->clear();
  }
  wanted.cache.tier = cache_section().tier;
  wanted.store.file = store_file_;
  if (folder_) wanted.store.outbox_file = folder_->path + "/outbox.sqlite";
  if (surroundings_.links) wanted.cluster.join = surroundings_.links->address();
  return detail::with_served_objectives(std::move(wanted),
                                        detail::serve_built_in_objectives(modules_));
}

std::unique_ptr<detail::node_core> program_node::make_core(detail::tree_hooks hooks) {
  ended_core_.reset();
  if (hooks.simulated) hooks.simulated->surroundings = surroundings_;
  if (hooks.simulated) hooks.simulated->prepare_tracer = prepare_tracer_;
  return std::make_unique<detail::node_core>(
      settings(), detail::module_factories(modules_, {detail::make_service_module}),
      std::move(hooks));
}

void program_node::on_started() {
  // Without it, the objective `memory` would make the node degraded.
  core().parts().node_metrics->observable_gauge(
      "process_resident_memory_bytes", "What the workers of this simulated node have leaked.",
      [leaks = work()] { return static_cast<double>(leaks->memory_bytes()); });
  const auto& root = core().find_module<detail::service_module>().root();
  host_->current = root->environment().host;
  host_->open_requests = root->environment().open_requests;
  host_->exists = true;
  members_->repeat_in(root);
  host_->is_complete = true;
}

void program_node::on_ended(std::unique_ptr<detail::node_core> ended) {
  host_->exists = false;
  host_->is_complete = false;
  ended_metrics_.push_back(ended->parts().readable_metrics);
  ended_core_ = std::move(ended);
}

void program_node::on_log_line(log_level level, std::string_view event,
                               std::span<const log_field> fields) {
  simulated_node::on_log_line(level, event, fields);
  if (copy_log) copy_log(level, event, fields);
  if (level >= log_level::warn) ++all_warnings_[std::string(event)];
}

const detail::module_list& program_node::modules() const {
  if (exists()) return core().modules();
  if (ended_core_) return ended_core_->modules();
  throw std::runtime_error("the node has no modules now: it is starting, or its start has failed");
}

bool program_node::order_breakers(breaker_order order) {
  const std::uint64_t number = ++breaker_orders_;
  if (!is_up()) return false;
  std::vector<detail::breaker_gate::confirmation> pending;
  core().find_module<detail::service_module>().root()->visit_breakers(
      [&](const std::string&, detail::breaker_gate& gate) {
        pending.push_back(gate.apply(order));
      });
  environment().sim.call_after(std::chrono::seconds(1), [this, order, number, pending] {
    const auto is_executed = [](const auto& reply) {
      return reply && reply->wait_until({}).value_or(false);
    };
    if (number == breaker_orders_ && !std::ranges::all_of(pending, is_executed))
      order_breakers(order);
  });
  return !pending.empty();
}

result<reload_report> program_node::reload(options wanted) {
  if (!is_up()) return lasting_host::not_running();
  wanted = confined(std::move(wanted));
  auto report = core().reload(in_simulation(wanted));
  if (report) replace_settings(std::move(wanted));
  return report;
}

}  // namespace troupe::chaos
