#include "runtime/modules/rollouts/versioned_service.hpp"

#include <troupe/support/clean_text.hpp>
#include <troupe/support/text.hpp>

#include <algorithm>
#include <atomic>
#include <stdexcept>
#include <utility>

#include "actors/modules/models/revocation.hpp"
#include "messages/versions.hpp"

namespace troupe::rollouts {
namespace {

using namespace std::chrono_literals;

constexpr duration warm_up_time = 10s;
constexpr duration retry_pause = 10s;  // after a failed start

std::optional<error> outcome_of(const awaited_start& outcome) {
  return outcome->ready() ? outcome->wait_until({}) : std::nullopt;
}

awaited_start warm_up(service_client& client, const service_warm_up& samples) {
  auto outcome = std::make_shared<awaited_value<error>>();
  const auto open = std::make_shared<std::atomic<std::size_t>>(samples.requests.size());
  if (samples.requests.empty()) outcome->set({});
  for (const any_value& request : samples.requests) {
    client.send({.content = request, .deadline = client.now() + warm_up_time},
                [outcome, open](const any_result& response) {
                  if (!response) {
                    outcome->set({errc::crashed, concat({"a request to warm it up has failed: ",
                                                         response.error().text})});
                  }
                  if (--*open == 0) outcome->set({});
                });
  }
  return outcome;
}

version_report report_of(const auto& entry, bool is_first, const std::string& rejection) {
  version_report out{
      .problem = entry.main.failure.empty() ? entry.shadow.failure : entry.main.failure,
      .is_model = entry.model && entry.origin == version_origin::registry,
      .has_shadow = entry.shadow.serves()};
  out.contents = entry.contents;
  if (!rejection.empty()) out.problem = rejection;
  if (is_first && entry.size && entry.size->memory_bytes == 0)
    out.problem = "its file is missing or broken";
  if (entry.main.is_wanted)
    out.state = entry.main.slot ? version_state::ready : version_state::loading;
  if (!out.problem.empty()) out.state = version_state::failed;
  return out;
}

void add_warning(version_report& report, const std::string& warning) {
  std::string& shown = report.contents["warning"];
  shown = concat({shown, shown.empty() ? "" : "; ", warning});
}

void forget_old_failure(auto& branch, time_point now) {
  if (branch.is_down() && (!branch.is_wanted || now - branch.failed > retry_pause))
    branch.failure.clear();
}

std::string reason_for_absence(const service_report& own, const std::string& version) {
  const auto found = own.versions.find(version);
  if (found == own.versions.end() || found->second.state == version_state::remote)
    return "no node that this one reaches has it";
  return found->second.problem.empty() ? "it is loading" : found->second.problem;
}

}  // namespace

versioned_service::versioned_service(dependencies deps)
    : deps_(std::move(deps)), first_(deps_.service->options().version.value_or("")) {
  if (first_.empty()) first_ = default_version;
}

void versioned_service::begin_use() {
  if (std::exchange(is_in_use_, true)) return;
  hosted_service& service = *deps_.service;
  router_ = std::make_shared<split_router>(
      name(), deps_.clock, service.options().shadow.value_or(service_shadow{}), deps_.seed,
      service.options().max_attempts_of_items() > 1, service.definition().codecs.response.type);
  entry& first = versions_[first_] = {.definition = service.definition()};
  first.main.is_wanted = true;
  first.main.workers = service.first_version();
  first.main.slot = make_slot(first_, first, first.main.workers);
  router_->split().update(routes_for({first_}), {}, {0, 1}, {});
  service.route_by(router_);
}

duration versioned_service::add(service_definition definition) {
  const std::string version = definition.options.version.value_or("");
  result<service_definition> whole = deps_.service->complete(std::move(definition));
  if (!whole) throw std::invalid_argument(whole.error().text);
  const duration start_time = whole->options.start_time;
  begin_use();
  if (!versions_.try_emplace(version, entry{*std::move(whole)}).second)
    throw std::invalid_argument(concat({"'", name(), "' has a version ", version, " already"}));
  return start_time;
}

void versioned_service::remove(const std::string& version, const plan& current) {
  const auto found = versions_.find(version);
  if (found == versions_.end() || found->second.model || found->second.is_removed ||
      version == first_)
    throw std::invalid_argument(
        concat({"add_version has added no ", version, " to '", name(), "'"}));
  const bool is_on_trial =
      current.latest.is_open() && std::ranges::count(current.latest.versions, version) > 0;
  if (version == current.primary || is_on_trial)
    throw std::invalid_argument(concat({version, " of '", name(), "' is active or in a rollout"}));
  found->second.is_removed = true;
}

void versioned_service::retire() {
  code_.reset();
  for (auto& [version, each] : versions_) each.is_removed = true;
}

// The hub of a cluster holds the router, so a route to other nodes would keep both alive.
void versioned_service::release() {
  if (router_) router_->split().update({last_resort()}, {}, {0, 1}, {});
}

bool versioned_service::has_branches() const {
  return versions_.size() > 1 || (is_in_use_ && !versions_.at(first_).shadow.is_down());
}

void versioned_service::set_models(const std::map<std::string, stored_version>& models) {
  begin_use();
  for (auto& [version, each] : versions_) {
    if (each.model && each.origin == version_origin::registry)
      each.is_removed = !models.contains(version);
  }
  for (const auto& [version, model] : models) {
    // A version of the program wins over a model of the same name.
    entry& each = versions_.try_emplace(version, entry{.model = model}).first->second;
    if (each.model && each.origin == version_origin::registry) each.model = model;
  }
  models_ = models;
}

void versioned_service::set_code(std::map<std::string, stored_version> files) {
  if (files.empty() && !code_) return;
  begin_use();
  code_ = std::move(files);
  follow_code();
}

void versioned_service::displace_code(const std::string& version) {
  added_names_.insert(version);
  follow_code();
}

// A version of the program or of the registry wins over a file of the same name.
void versioned_service::follow_code() {
  if (!code_) return;
  const auto is_taken = [this](const std::string& version) {
    return models_.contains(version) || added_names_.contains(version);
  };
  for (const auto& [version, model] : models_)
    versions_.try_emplace(version, entry{.model = model});
  for (const auto& [version, file] : *code_) {
    if (!is_taken(version))
      versions_.try_emplace(version, entry{.model = file, .origin = version_origin::code});
  }
  for (auto& [version, each] : versions_) {
    if (each.origin != version_origin::code) continue;
    const auto file = code_->find(version);
    each.is_removed = is_taken(version) || (!each.definition && file == code_->end());
    if (!each.definition && file != code_->end()) each.model = file->second;
  }
}

// Other rejections of the origin, such as a version that is too low, take effect at the next load.
std::string versioned_service::rejection_of(const entry& target) const {
  if (target.model && !target.model->rejection.empty()) return target.model->rejection;
  const auto origin = models_.find(target.data_origin);
  if (origin == models_.end() || origin->first == first_ ||
      !models::is_revocation(origin->second.rejection))
    return {};
  return concat({"it inherits from ", origin->first, ": ", origin->second.rejection});
}

std::vector<std::string> versioned_service::to_load(version_origin origin) const {
  std::vector<std::string> out;
  for (const auto& [version, each] : versions_) {
    if (each.origin == origin && each.main.is_wanted && each.main.failure.empty() &&
        !each.definition)
      out.push_back(version);
  }
  return out;
}

result<service_definition> versioned_service::completed_model(const std::string& version,
                                                              service_definition workers) const {
  if (deferred_) workers.options = versions_.at(first_).definition->options;
  workers.options.version = version;
  // The stand-ins lack the options for processes.
  workers.inherits_options = !deferred_;
  return deps_.service->complete(std::move(workers));
}

error versioned_service::check_model(const std::string& version, const loaded_model& loaded) const {
  const auto known = versions_.find(version);
  if (known != versions_.end() && !known->second.model && !known->second.is_removed) {
    return {errc::bad_input,
            concat({"the program has a version ", version, " itself; choose another"})};
  }
  if (known != versions_.end() && known->second.origin == version_origin::code) {
    return {errc::bad_input,
            concat({"rollouts.code_folders has a version ", version, "; choose another"})};
  }
  const result<service_definition> whole = completed_model(version, loaded.workers);
  return whole ? error{} : whole.error();
}

void versioned_service::provide(const std::string& version, result<loaded_model> loaded,
                                time_point now) {
  const auto found = versions_.find(version);
  if (found == versions_.end() || found->second.definition) return;
  entry& target = found->second;
  result<service_definition> whole =
      loaded ? completed_model(version, std::move(loaded->workers)) : loaded.error();
  if (!whole) return fail(version, target.main, whole.error().text, now);
  target.definition = *std::move(whole);
  if (target.origin == version_origin::registry) target.size = loaded->size;
}

void versioned_service::fail(const std::string& version, branch& failed, const std::string& reason,
                             time_point now) const {
  failed.failure = clean_text(std::string_view(reason).substr(0, 500));
  failed.failed = now;
  deps_.log.error("version_failed",
                  {{"service", name()}, {"version", version}, {"reason", failed.failure}});
}

slot_ptr versioned_service::make_slot(const std::string& version, const entry& loaded,
                                      std::shared_ptr<const service_version> workers) const {
  return with_series(
      {.version = version,
       .workers = std::move(workers),
       .fingerprint = loaded.model ? loaded.model->fingerprint : 0,
       .quality = loaded.model ? loaded.model->quality : loaded.definition->options.quality,
       .figures = router_->split().figures_of(version)});
}

void versioned_service::choose_wanted(const std::string& version, entry& target,
                                      const plan& current, const surroundings& node) const {
  const rollout& latest = current.latest;
  const bool is_on_trial = latest.is_open() && std::ranges::count(latest.versions, version) > 0;
  const bool is_allowed = !target.is_removed && rejection_of(target).empty();
  const bool is_first = version == first_;
  const bool always_runs = is_first ? !deferred_ : !target.model || target.model->quality;
  const bool is_fallback = is_first || version == current.previous;
  const bool is_needed = always_runs || is_on_trial || version == current.primary ||
                         (version == current.previous && node.keeps_previous) ||
                         (is_fallback && needs_fallback(current));
  target.main.is_wanted = is_needed && (is_first || is_allowed);
  target.shadow.is_wanted = is_allowed && is_on_trial &&
                            latest.options.kind == rollout_kind::shadow &&
                            deps_.service->options().shadow.has_value();
  forget_old_failure(target.main, node.now);
  forget_old_failure(target.shadow, node.now);
}

void versioned_service::begin(const std::string& version, entry& target, bool is_shadow,
                              time_point now) {
  branch& own = is_shadow ? target.shadow : target.main;
  service_definition definition = *target.definition;
  definition.options.version = version;  // The first one may have no name in its options.
  auto begun = deps_.service->start(std::move(definition),
                                    is_shadow ? version_use::shadow : version_use::calls);
  if (begun) {
    own.workers = *std::move(begun);
    for (const series_use& use : own.workers->series())
      deps_.series->keep_for(use.user, use.prefix, use.labels);
  } else if (begun.error().code == errc::bad_config || begun.error().code == errc::bad_input) {
    // After other errors the node stops, or the next attempt may succeed.
    fail(version, own, begun.error().text, now);
  }
}

void versioned_service::raise(const std::string& version, entry& target, bool is_shadow,
                              time_point now) {
  branch& own = is_shadow ? target.shadow : target.main;
  if (!own.is_wanted || own.slot || !own.failure.empty() || !target.definition) return;
  if (own.is_down()) begin(version, target, is_shadow, now);
  if (!own.workers) return;
  std::optional<error> outcome = outcome_of(own.workers->started());
  if (outcome && !*outcome) {
    if (!own.warmed)
      own.warmed = warm_up(*own.workers->client(), target.definition->options.warm_up);
    outcome = outcome_of(own.warmed);
  }
  if (!outcome) return;
  if (*outcome) return fail(version, own, outcome->text, now);
  own.slot = make_slot(version, target, own.workers);
}

// A branch that has failed has had no call of a caller.
void versioned_service::lower(entry& target, bool is_shadow, time_point now) {
  branch& own = is_shadow ? target.shadow : target.main;
  if (!is_shadow && now < target.called_until) return;
  const bool is_drained =
      !own.slot || is_shadow ||
      (own.slot.use_count() == 1 && own.workers && own.workers->open_requests() == 0);
  if (own.workers && (!own.is_wanted || !own.failure.empty()) && is_drained) {
    own = {.is_wanted = own.is_wanted,
           .stopping = own.workers,
           .failure = own.failure,
           .failed = own.failed};
  }
  if (own.stopping && deps_.service->stop(*own.stopping)) own.stopping = nullptr;
}

void versioned_service::apply(const plan& current, const surroundings& node) {
  if (!is_in_use_) return;
  follow_code();
  for (auto& [version, each] : versions_) {
    choose_wanted(version, each, current, node);
    for (const bool is_shadow : {false, true}) raise(version, each, is_shadow, node.now);
    offer(version, each, node.now);
    reset_idle_breaker(version, each, current, node.now);
  }
  version_routes routes = routes_for(current);
  serving_ = routes.primary->version;
  announce_contents(routes);
  // All calls of a key come to its node, so no other could count it.
  router_->split().update(std::move(routes), current.latest,
                          deps_.service->is_keyed() ? counting_nodes{} : node.counting, node.now);
  for (auto each = versions_.begin(); each != versions_.end();) {
    entry& target = each->second;
    for (const bool is_shadow : {false, true}) lower(target, is_shadow, node.now);
    const bool is_idle = each->first != first_ && !target.main.is_wanted && target.main.is_down() &&
                         target.shadow.is_down();
    if (is_idle)
      target = {.model = target.model, .origin = target.origin, .is_removed = target.is_removed};
    each = is_idle && target.is_removed ? versions_.erase(each) : std::next(each);
  }
  problem_.clear();
  if (serving_ == current.primary) return;
  problem_ = concat({name(), " runs ", serving_, " in place of ", current.primary, ": ",
                     reason_for_absence(report(), current.primary)});
}

awaited_start versioned_service::awaited() const {
  for (const auto& [version, each] : versions_) {
    const branch& own = each.main;
    if (own.workers && !own.slot && own.failure.empty())
      return own.warmed ? own.warmed : own.workers->started();
  }
  return nullptr;
}

service_report versioned_service::report() const {
  const service_options& options = deps_.service->options();
  service_report out{.first_version = first_,
                     .is_safe_to_shadow = options.shadow.has_value(),
                     .has_cache = options.cache.time_to_live > 0s,
                     .compares_answers = router_->split().reads_answers()};
  for (const auto& [version, slot] : remote_) out.versions[version].state = version_state::remote;
  for (const auto& [version, each] : versions_) {
    if (!each.is_removed)
      out.versions[version] = report_of(each, version == first_, rejection_of(each));
    if (!each.is_removed && each.origin != version_origin::code && code_ &&
        code_->contains(version))
      add_warning(out.versions[version], "its namesake in rollouts.code_folders is ignored");
  }
  if (const std::string warning = first_warning_(); !warning.empty())
    add_warning(out.versions[first_], warning);
  router_->split().visit_figures([&](const std::string& version, const version_figures& figures) {
    const auto found = out.versions.find(version);
    if (found == out.versions.end()) return;
    found->second.requests = figures.requests;
    found->second.errors = figures.errors;
  });
  return out;
}

std::map<std::string, model_size> versioned_service::sizes() const {
  std::map<std::string, model_size> out;
  for (const auto& [version, each] : versions_) {
    if (each.size) out.emplace(version, *each.size);
  }
  return out;
}

}  // namespace troupe::rollouts
