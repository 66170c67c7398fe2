#include "runtime/detection/engine_services.hpp"

#include <fmt/core.h>

#include <condition_variable>
#include <filesystem>

#include "actors/detection/models/flow_forest.hpp"
#include "actors/detection/models/flow_model.hpp"
#include "actors/detection/statistics/statistics.hpp"
#include "messages/versions.hpp"

namespace troupe::detection {
namespace {

constexpr duration engine_deadline = std::chrono::seconds(10);

struct engine_worker {
  std::function<findings(const flow_batch&, bool explains)> evaluate;

  engine_response operator()(const engine_request& request) const {
    return {evaluate(*request.flows, request.explains)};
  }
};

engine_worker worker_of(flow_model model) {
  return {std::bind_front(evaluate_model, std::make_shared<const flow_model>(std::move(model)))};
}

bool suspect_same_flows(const engine_response& active, const engine_response& shadow) {
  return std::ranges::equal(active.found.suspicions, shadow.found.suspicions, {}, &evidence::flow,
                            &evidence::flow);
}

}  // namespace

std::ostream& operator<<(std::ostream& out, const engine_request& request) {
  out << request.flows->size() << " flows";
  if (request.flows->empty()) return out;
  const flow_key& first = request.flows->front().record.key;
  return out << ", first " << first.source.text() << " to " << first.target.text();
}

std::ostream& operator<<(std::ostream& out, const engine_response& response) {
  return out << "suspects " << response.found.suspicions.size() << ", abstains on "
             << response.found.abstentions;
}

// A batch takes milliseconds, which is too long for the threads that actors share.
engine_services::engine_services(group& services, const options& settings,
                                 const std::function<rule_set_ptr()>& rules,
                                 model_registry* registry, const rollouts_handle* rollouts)
    : rollouts_(rollouts) {
  const auto add = [&](const std::string& name, engine_worker worker) {
    served_.push_back({name, services.add_function(fmt::format("detection_{}", name),
                                                   std::move(worker), {.blocking = true})});
  };
  add("rules", {[rules](const flow_batch& flows, bool) { return rules()->evaluate(flows); }});
  add("statistics", {[](const flow_batch& flows, bool) { return evaluate_statistics(flows); }});
  const auto path_of = [&](const std::string& file) {
    return file.empty()
               ? file
               : (std::filesystem::path(settings.config_folder) / "models" / file).string();
  };
  add_model(services, "ddos", path_of(settings.of<detection_settings>().ddos_model), registry);
  add_model(services, "malware", path_of(settings.of<detection_settings>().malware_model),
            registry);
}

void engine_services::add_model(group& services, const std::string& name, const std::string& path,
                                model_registry* registry) {
  served_engine added{.name = name, .target = {}, .is_model = true};
  engine_worker configured{
      [](const flow_batch& flows, bool) { return findings{.abstentions = flows.size()}; }};
  if (!path.empty()) {
    if (result<flow_model> model = flow_model::load(name, path)) {
      configured = worker_of(*std::move(model));
    } else {
      added.load_problem = fmt::format(
          "{}; it abstains until a version from the registry is active", model.error().text);
    }
  }
  service_options properties{.blocking = true};
  properties.version = configured_version;
  properties.shadow = safe_to_shadow<engine_request, engine_response>(suspect_same_flows);
  added.target = services.add_function(name, configured, properties);
  served_.push_back(std::move(added));
  if (registry == nullptr) return;
  registry->serve(name, [name](const model_files& files) {
    result<flow_model> model = flow_model::read(name, files.at(0).bytes);
    if (!model) throw std::invalid_argument(model.error().text);
    return worker_of(*std::move(model));
  });
}

std::vector<engine> engine_services::engines(const std::stop_token& stop, bool explains) {
  std::vector<engine> out;
  out.reserve(served_.size() + 1);
  for (served_engine& each : served_)
    out.push_back(
        {each.name, std::bind_front(&engine_services::call, this, std::ref(each), stop, explains)});
  out.push_back(forest_engine(0, explains));
  return out;
}

result<findings> engine_services::call(served_engine& served, const std::stop_token& stop,
                                       bool explains, const batch_ptr& flows) {
  while (true) {
    result<engine_response> response = served.target.call({flows, explains}, engine_deadline);
    std::unique_lock hold(lock_);
    served.call_problem = response ? "" : response.error().text;
    if (response) return std::move(response->found);
    if (served.is_model || !is_retryable(response.error().code)) return response.error();
    std::condition_variable_any().wait_for(hold, stop, std::chrono::milliseconds(200),
                                           [] { return false; });
    if (stop.stop_requested() || response.error().code == errc::stopping)
      throw std::runtime_error(
          fmt::format("the engine {} did not respond: {}", served.name, response.error().text));
  }
}

std::map<std::string, std::string> engine_services::problems() const {
  const auto is_replaced = [&](const std::string& name) {
    if (rollouts_ == nullptr) return false;
    const result<rollout_status> status = rollouts_->status(name);
    return status && status->active != configured_version;
  };
  std::map<std::string, std::string> out;
  for (const served_engine& each : served_) {
    if (!each.load_problem.empty() && !is_replaced(each.name)) out[each.name] = each.load_problem;
    const std::lock_guard hold(lock_);
    if (!each.call_problem.empty()) out[each.name] = each.call_problem;
  }
  return out;
}

}  // namespace troupe::detection
