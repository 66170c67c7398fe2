#include "runtime/modules/rollouts/versioned_service.hpp"

#include <troupe/support/clean_text.hpp>
#include <troupe/support/text.hpp>
#include <troupe/support/thread_priority.hpp>

#include <algorithm>
#include <stdexcept>
#include <utility>

#include "messages/versions.hpp"

namespace troupe::rollouts {
namespace {

using namespace std::chrono_literals;
using detail::service_definition;

constexpr duration warm_up_time = 10s;
constexpr duration retry_pause = 10s;  // after a failed start

std::optional<error> outcome_of(const std::shared_ptr<detail::start_outcome>& outcome) {
  return outcome && outcome->ready() ? outcome->wait_until({}) : std::nullopt;
}

std::shared_ptr<detail::start_outcome> warm_up(detail::service_client& client,
                                               const service_warm_up& samples) {
  auto outcome = std::make_shared<detail::start_outcome>();
  const auto open = std::make_shared<std::atomic<std::size_t>>(samples.requests.size());
  if (samples.requests.empty()) outcome->set({});
  for (const detail::any_value& request : samples.requests) {
    client.send({.content = request, .deadline = client.now() + warm_up_time},
                [outcome, open](const detail::any_result& response) {
                  if (!response) {
                    outcome->set({errc::crashed, concat({"a request to warm it up has failed: ",
                                                         response.error().text})});
                  }
                  if (--*open == 0) outcome->set({});
                });
  }
  return outcome;
}

service_definition at_low_priority(service_definition definition) {
  definition.make_worker = [make = std::move(definition.make_worker)](worker_context& context) {
    set_thread_priority("nice");
    return make(context);
  };
  return definition;
}

version_report report_of(const auto& entry, bool is_first) {
  version_report out{
      .problem = entry.main.failure.empty() ? entry.shadow.failure : entry.main.failure,
      .is_model = entry.model.has_value(),
      .has_shadow = entry.shadow.serves()};
  if (entry.model && !entry.model->rejection.empty()) out.problem = entry.model->rejection;
  if (is_first && entry.size && entry.size->memory_bytes == 0)
    out.problem = "its file is missing or broken";
  if (entry.main.is_wanted)
    out.state = entry.main.slot ? version_state::ready : version_state::loading;
  if (!out.problem.empty()) out.state = version_state::failed;
  return out;
}

std::string reason_for_absence(const service_report& own, const std::string& version) {
  const auto found = own.versions.find(version);
  if (found == own.versions.end() || found->second.state == version_state::remote)
    return "no node that this one reaches has it";
  return found->second.problem.empty() ? "it is loading" : found->second.problem;
}

}  // namespace

versioned_service::versioned_service(dependencies deps)
    : deps_(std::move(deps)), first_(deps_.definition.options.version.value_or("")) {
  if (first_.empty()) first_ = default_version;
}

void versioned_service::begin_use() {
  if (std::exchange(is_in_use_, true)) return;
  const auto& host = deps_.root->environment().host;
  router_ = std::make_shared<split_router>(
      deps_.name, host, deps_.definition.options.shadow.value_or(service_shadow{}), deps_.seed,
      host->parts().log, is_keyed());
  entry& first = versions_[first_] = {.definition = deps_.definition};
  first.main.is_wanted = true;
  if (deps_.client) first.main.actors.client = deps_.client->twin();
  first.main.slot = make_slot(first_, first, first.main.actors.client);
  router_->split().update(routes_for({first_}), {}, {0, 1}, {});
  if (deps_.client) deps_.client->route_by(router_);
}

error versioned_service::check_types(const service_definition& workers) const {
  // Only `add_keyed_version` gives workers these codecs, and only to a keyed service.
  const auto codecs =
      is_keyed() ? &service_definition::unoffered_codecs : &service_definition::codecs;
  const auto& [request, response] = deps_.definition.*codecs;
  const detail::service_codecs& added = workers.*codecs;
  if (request.type == nullptr || added.request.type == nullptr) {
    return {errc::bad_input,
            "a keyed service gets versions by add_keyed_version, and a singleton can have none"};
  }
  if (*request.type == *added.request.type && *response.type == *added.response.type) return {};
  return {errc::bad_input, concat({"a version of '", deps_.name,
                                   "' must have its types for the request and the response"})};
}

service_definition versioned_service::completed(service_definition definition) const {
  const service_options& first = deps_.definition.options;
  service_options& options = definition.options;
  definition.name = deps_.definition.name;
  if (definition.inherits_options) {
    options.version = std::exchange(options, first).version;
    options.quality.reset();
  }
  options.objective = first.objective;
  // Any caller can pin a version, so none may lack what guards the service.
  options.rate_limit = first.rate_limit;
  for (const interceptor_definition& guard : first.interceptors) {
    if (std::ranges::count(options.interceptors, guard.name, &interceptor_definition::name) == 0)
      options.interceptors.push_back(guard);
  }
  if (options.warm_up.requests.empty()) options.warm_up = first.warm_up;
  return definition;
}

duration versioned_service::add(service_definition definition) {
  const std::string version = definition.options.version.value_or("");
  if (!is_version_name(version))
    throw std::invalid_argument(concat({"'", version, "' cannot be a version: ", plain_name_rule}));
  if (const error problem = check_types(definition)) throw std::invalid_argument(problem.text);
  begin_use();
  if (!versions_.try_emplace(version, entry{completed(std::move(definition))}).second)
    throw std::invalid_argument(concat({"'", deps_.name, "' has a version ", version, " already"}));
  return versions_.at(version).definition.value().options.start_time;
}

void versioned_service::remove(const std::string& version, const plan& current) {
  const auto found = versions_.find(version);
  if (found == versions_.end() || found->second.model || found->second.is_removed ||
      version == first_)
    throw std::invalid_argument(
        concat({"add_version has added no ", version, " to '", deps_.name, "'"}));
  const bool is_on_trial =
      current.latest.is_open() && std::ranges::count(current.latest.versions, version) > 0;
  if (version == current.primary || is_on_trial)
    throw std::invalid_argument(
        concat({version, " of '", deps_.name, "' is active or in a rollout"}));
  found->second.is_removed = true;
}

void versioned_service::retire() {
  for (auto& [version, each] : versions_) each.is_removed = true;
}

// The hub of a cluster holds the router, so a route to other nodes would keep both alive.
void versioned_service::release() {
  if (router_) router_->split().update({versions_.at(first_).main.slot}, {}, {0, 1}, {});
}

bool versioned_service::has_branches() const {
  return versions_.size() > 1 || (is_in_use_ && !versions_.at(first_).shadow.is_down());
}

void versioned_service::set_models(const std::map<std::string, stored_model>& models) {
  begin_use();
  for (auto& [version, each] : versions_) {
    if (each.model) each.is_removed = !models.contains(version);
  }
  for (const auto& [version, model] : models) {
    // A version of the program wins over a model of the same name.
    entry& each = versions_.try_emplace(version, entry{.model = model}).first->second;
    if (each.model) each.model = model;
  }
}

std::vector<std::string> versioned_service::models_to_load() const {
  std::vector<std::string> out;
  for (const auto& [version, each] : versions_) {
    if (each.main.is_wanted && each.main.failure.empty() && !each.definition)
      out.push_back(version);
  }
  return out;
}

void versioned_service::provide(const std::string& version, result<detail::loaded_model> loaded,
                                time_point now) {
  const auto found = versions_.find(version);
  if (found == versions_.end() || found->second.definition) return;
  entry& target = found->second;
  const error problem = loaded ? check_types(loaded->workers) : loaded.error();
  if (problem) return fail(version, target.main, problem.text, now);
  loaded->workers.options.version = version;
  loaded->workers.inherits_options = true;
  target.definition = completed(std::move(loaded->workers));
  target.size = loaded->size;
}

void versioned_service::fail(const std::string& version, branch& failed, const std::string& reason,
                             time_point now) const {
  failed.failure = clean_text(std::string_view(reason).substr(0, 500));
  failed.failed = now;
  deps_.root->environment().host->parts().log.error(
      "version_failed",
      {{"service", deps_.name}, {"version", version}, {"reason", failed.failure}});
}

std::string versioned_service::member_of(const std::string& version, bool is_shadow) const {
  std::string name = concat({deps_.name, is_shadow ? ".shadow@" : "@", version});
  std::ranges::replace(name, '/', '.');
  return name;
}

slot_ptr versioned_service::make_slot(
    const std::string& version, const entry& loaded,
    const std::shared_ptr<detail::routed_service_client>& client) const {
  return with_series(
      {.version = version,
       .client = client,
       .local = client.get(),
       .fingerprint = loaded.model ? loaded.model->fingerprint : 0,
       .quality = loaded.model ? loaded.model->quality : loaded.definition->options.quality,
       .figures = router_->split().figures_of(version)});
}

void versioned_service::choose_wanted(const std::string& version, entry& target,
                                      const plan& current, const surroundings& node) const {
  const rollout& latest = current.latest;
  const bool is_on_trial = latest.is_open() && std::ranges::count(latest.versions, version) > 0;
  const bool is_allowed = !target.is_removed && (!target.model || target.model->rejection.empty());
  const bool is_needed =
      !target.model || target.model->quality || is_on_trial || version == current.primary ||
      (version == current.previous && (node.keeps_previous || !problem_.empty()));
  target.main.is_wanted = version == first_ || (is_allowed && is_needed);
  target.shadow.is_wanted = is_allowed && is_on_trial &&
                            latest.options.kind == rollout_kind::shadow &&
                            deps_.definition.options.shadow.has_value();
  for (branch* each : {&target.main, &target.shadow}) {
    if (each->is_down() && (!each->is_wanted || node.now - each->failed > retry_pause))
      each->failure.clear();
  }
}

void versioned_service::begin(const std::string& version, entry& target, bool is_shadow,
                              time_point now) {
  branch& own = is_shadow ? target.shadow : target.main;
  const bool has_threads = deps_.root->environment().host->parts().watch != nullptr;
  auto begun = deps_.root->begin_branch(
      member_of(version, is_shadow), *deps_.owner,
      is_shadow && has_threads ? at_low_priority(*target.definition) : *target.definition,
      is_shadow);
  if (begun) {
    own.actors = *std::move(begun);
    const std::string path = concat({"services/", member_of(version, is_shadow)});
    deps_.series->keep_for(own.actors.client, "troupe_router_", {{"router", path}});
    deps_.series->keep_for(own.actors.breaker_metrics, "troupe_breaker_", {{"dependency", path}});
  } else if (begun.error().code == errc::bad_config) {
    // After other errors the node stops, or the next attempt may succeed.
    fail(version, own, begun.error().text, now);
  }
}

void versioned_service::raise(const std::string& version, entry& target, bool is_shadow,
                              time_point now) {
  branch& own = is_shadow ? target.shadow : target.main;
  if (!own.is_wanted || own.slot || !own.failure.empty() || !target.definition) return;
  if (own.is_down()) begin(version, target, is_shadow, now);
  std::optional<error> outcome = outcome_of(own.actors.started);
  if (outcome && !*outcome) {
    if (!own.warmed) own.warmed = warm_up(*own.actors.client, target.definition->options.warm_up);
    outcome = outcome_of(own.warmed);
  }
  if (!outcome) return;
  if (*outcome) return fail(version, own, outcome->text, now);
  own.slot = make_slot(version, target, own.actors.client);
}

// A branch that has failed has had no call of a caller.
void versioned_service::lower(const std::string& version, entry& target, bool is_shadow,
                              time_point now) {
  branch& own = is_shadow ? target.shadow : target.main;
  if (!is_shadow && now < target.called_until) return;
  const bool is_drained =
      !own.slot || is_shadow ||
      (own.slot.use_count() == 1 && own.actors.client && own.actors.client->open_requests() == 0);
  if (own.actors.client && (!own.is_wanted || !own.failure.empty()) && is_drained) {
    own = {.is_wanted = own.is_wanted,
           .is_stopping = true,
           .stopped = own.actors.client,
           .failure = own.failure,
           .failed = own.failed};
  }
  if (own.is_stopping)
    own.is_stopping =
        !deps_.root->end_branch(member_of(version, is_shadow), own.stopped.lock().get());
}

void versioned_service::apply(const plan& current, const surroundings& node) {
  if (!is_in_use_) return;
  for (auto& [version, each] : versions_) {
    choose_wanted(version, each, current, node);
    for (const bool is_shadow : {false, true}) raise(version, each, is_shadow, node.now);
    offer(version, each, node.now);
  }
  version_routes routes = routes_for(current);
  const std::string serving = routes.primary->version;
  // All calls of a key come to its node, so no other could count it.
  router_->split().update(std::move(routes), current.latest,
                          is_keyed() ? std::pair(0U, 1U) : node.rank_of_nodes, node.now);
  for (auto each = versions_.begin(); each != versions_.end();) {
    auto& [version, target] = *each;
    for (const bool is_shadow : {false, true}) lower(version, target, is_shadow, node.now);
    const bool is_idle = !target.main.is_wanted && target.main.is_down() && target.shadow.is_down();
    if (is_idle) target = {.model = target.model, .is_removed = target.is_removed};
    each = is_idle && target.is_removed ? versions_.erase(each) : std::next(each);
  }
  problem_.clear();
  if (serving == current.primary) return;
  problem_ = concat({deps_.name, " runs ", serving, " in place of ", current.primary, ": ",
                     reason_for_absence(report(), current.primary)});
}

std::shared_ptr<detail::start_outcome> versioned_service::awaited() const {
  for (const auto& [version, each] : versions_) {
    const branch& own = each.main;
    if (own.actors.started && !own.slot && own.failure.empty())
      return own.warmed ? own.warmed : own.actors.started;
  }
  return nullptr;
}

service_report versioned_service::report() const {
  const service_options& options = deps_.definition.options;
  service_report out{.first_version = first_,
                     .is_safe_to_shadow = options.shadow.has_value(),
                     .has_cache = options.cache.time_to_live > 0s};
  for (const auto& [version, slot] : remote_) out.versions[version].state = version_state::remote;
  for (const auto& [version, each] : versions_) {
    if (!each.is_removed) out.versions[version] = report_of(each, version == first_);
  }
  router_->split().visit_figures([&](const std::string& version, const version_figures& figures) {
    const auto found = out.versions.find(version);
    if (found == out.versions.end()) return;
    found->second.requests = figures.requests;
    found->second.errors = figures.errors;
  });
  return out;
}

std::map<std::string, detail::model_size> versioned_service::sizes() const {
  std::map<std::string, detail::model_size> out;
  for (const auto& [version, each] : versions_) {
    if (each.size) out.emplace(version, *each.size);
  }
  return out;
}

}  // namespace troupe::rollouts
