#include "runtime/apps/detection/engine_services.hpp"

#include <fmt/core.h>
#include <troupe/pseudonyms.hpp>
#include <troupe/tables/saved_text.hpp>

#include <condition_variable>
#include <filesystem>

#include "actors/apps/detection/models/flow_model.hpp"
#include "actors/apps/detection/statistics/statistics.hpp"
#include "actors/trees/stored_model.hpp"
#include "messages/versions.hpp"

namespace troupe::detection {
namespace {

constexpr duration engine_deadline = std::chrono::seconds(10);
constexpr const char* forest_service = "forest";

struct engine_worker {
  std::function<findings(const engine_request&)> evaluate;

  engine_response operator()(const engine_request& request) const { return {evaluate(request)}; }
};

findings abstain(const engine_request& request) { return {.abstentions = request.flows->size()}; }

findings evaluate_own_forests(const engine_request& request) {
  return evaluate_forests(request.forests, *request.flows, request.explains);
}

result<engine_worker> read_worker(const std::string& name, std::string_view bytes) {
  if (name == forest_service) {
    const result<forest_ptr> forest = flow_forest::read(bytes);
    if (!forest) return forest.error();
    return engine_worker{[forests = forest_schedule{{0, *forest}}](const engine_request& request) {
      return evaluate_forests(forests, *request.flows, request.explains);
    }};
  }
  result<flow_model> parsed = flow_model::read(name, bytes);
  if (!parsed) return parsed.error();
  const auto model = std::make_shared<const flow_model>(*std::move(parsed));
  return engine_worker{[model](const engine_request& request) {
    return evaluate_model(model, *request.flows, request.explains);
  }};
}

result<engine_worker> load_worker(const std::string& name, const std::string& path) {
  if (path.empty()) return engine_worker{name == forest_service ? evaluate_own_forests : abstain};
  const result<std::string> bytes = tables::read_file(path, trees::max_model_bytes, "a model");
  if (!bytes) return bytes.error();
  result<engine_worker> worker = read_worker(name, *bytes);
  if (!worker) worker.error().text = fmt::format("{}: {}", path, worker.error().text);
  return worker;
}

bool suspect_same_flows(const engine_response& active, const engine_response& shadow) {
  return std::ranges::equal(active.found.suspicions, shadow.found.suspicions, {}, &evidence::flow,
                            &evidence::flow);
}

}  // namespace

std::ostream& operator<<(std::ostream& out, const engine_request& request) {
  out << request.flows->size() << " flows";
  if (request.flows->empty() || request.hides_addresses) return out;
  const flow_key& first = request.flows->front().record.key;
  return out << ", first " << first.source.text() << " to " << first.target.text();
}

std::ostream& operator<<(std::ostream& out, const engine_response& response) {
  return out << "suspects " << response.found.suspicions.size() << ", abstains on "
             << response.found.abstentions;
}

namespace {

// A node that waits for its pipelines takes only calls with an id.
result<engine_response> call_during_drain(const service<engine_request, engine_response>& target,
                                          const engine_request& request) {
  detail::service_client& client = *target.client();
  return detail::typed<engine_response>(client.call({.content = detail::to_any(request),
                                                     .deadline = client.now() + engine_deadline,
                                                     .id = {UINT64_MAX}}));
}

}  // namespace

// A batch takes milliseconds, which is too long for the threads that actors share.
engine_services::engine_services(group& services, const options& settings,
                                 const std::function<rule_set_ptr()>& rules,
                                 model_registry* registry, const rollouts_handle* rollouts,
                                 bool is_simulated)
    : rollouts_(rollouts),
      is_simulated_(is_simulated),
      hides_addresses_(!settings.of<pseudonym_settings>().key_file.empty()) {
  const auto add = [&](const std::string& name, const engine_worker& worker) {
    served_.push_back({name,
                       services.add_function(fmt::format("detection_{}", name), worker,
                                             {.blocking = true, .idempotent = true}),
                       worker.evaluate});
  };
  add("rules",
      {[rules](const engine_request& request) { return rules()->evaluate(*request.flows); }});
  add("statistics",
      {[](const engine_request& request) { return evaluate_statistics(*request.flows); }});
  const auto path_of = [&](const std::string& file) {
    return file.empty()
               ? file
               : (std::filesystem::path(settings.config_folder) / "models" / file).string();
  };
  const auto& own = settings.of<detection_settings>();
  add_model(services, "ddos", path_of(own.ddos_model), registry);
  add_model(services, "malware", path_of(own.malware_model), registry);
  add_model(services, forest_service, path_of(own.forest_model), registry);
}

void engine_services::add_model(group& services, const std::string& name, const std::string& path,
                                model_registry* registry) {
  served_engine added{.name = name, .target = {}, .is_model = true};
  const result<engine_worker> configured = load_worker(name, path);
  if (!configured)
    added.load_problem = fmt::format("{}; it abstains until a version from the registry is active",
                                     configured.error().text);
  service_options properties{.blocking = true, .idempotent = true};
  properties.version = configured_version;
  properties.shadow = safe_to_shadow<engine_request, engine_response>(suspect_same_flows);
  added.configured = configured ? configured->evaluate : abstain;
  added.target = services.add_function(name, engine_worker{added.configured}, properties);
  served_.push_back(std::move(added));
  if (registry == nullptr) return;
  registry->serve(name, [name](const model_files& files) {
    const std::string& bytes = files.at(0).bytes;
    result<engine_worker> worker =
        read_worker(name, name == forest_service ? bytes : trees::migrate_stored_model(bytes));
    if (!worker) throw std::invalid_argument(worker.error().text);
    return *std::move(worker);
  });
}

// A stream learns even while another version of `forest` is active, so that a rollback finds a fresh fit.
std::vector<engine> engine_services::engines(const std::stop_token& stop, bool explains,
                                             forest_learner learner) {
  const auto own = std::make_shared<forest_learner>(std::move(learner));
  std::vector<engine> out;
  out.reserve(served_.size());
  for (served_engine& each : served_) {
    out.push_back({each.name, [this, &each, stop, explains, own](const batch_ptr& flows) {
                     engine_request request{
                         .flows = flows, .explains = explains, .hides_addresses = hides_addresses_};
                     if (each.name == forest_service) request.forests = own->learn(*flows);
                     return call(each, stop, request);
                   }});
  }
  return out;
}

result<findings> engine_services::call(served_engine& served, const std::stop_token& stop,
                                       const engine_request& request) {
  if (is_simulated_) return served.configured(request);
  while (true) {
    result<engine_response> response = served.target.call(request, engine_deadline);
    if (!response && response.error().code == errc::stopping)
      response = call_during_drain(served.target, request);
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
