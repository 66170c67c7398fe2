#include "runtime/modules/rollouts/rollouts_module.hpp"

#include <troupe/alerts.hpp>
#include <troupe/audit.hpp>
#include <troupe/process.hpp>
#include <troupe/support/clean_text.hpp>
#include <troupe/support/number_text.hpp>
#include <troupe/support/text.hpp>

#include <prometheus/counter.h>

#include <algorithm>
#include <set>

#include "messages/versions.hpp"
#include "runtime/modules/rollouts/message_changes.hpp"
#include "runtime/modules/rollouts/rollout_data.hpp"
#include "runtime/modules/rollouts/rollout_routes.hpp"
#include "runtime/shared/node_file.hpp"

namespace troupe::rollouts {

/// The files of runtime/modules/rollouts/page by name. CMakeLists.txt generates it.
std::map<std::string_view, std::string_view> page_files();

namespace {

constexpr std::size_t max_gates = 1000;

error check_versions(const std::vector<std::string>& versions) {
  if (std::ranges::all_of(versions, is_version_name)) return {};
  return {errc::bad_input, concat({"that is no name of a version: ", plain_name_rule})};
}

error check_start(const node_reports& nodes, const std::string& service, plan& target) {
  const readiness active = readiness_of(nodes, service, {.versions = {target.primary}});
  if (!target.latest.is_activation() && !active.is_anywhere && !active.failure.empty()) {
    return {errc::bad_input, concat({"there is nothing to compare with, since ", active.failure,
                                     "; activate a version instead"})};
  }
  return fit_to_nodes(nodes, service, target.latest);
}

result<change> apply_to_gate(sql_connection& connection, const gate_table& gates,
                             const std::string& name, const gate_order& order,
                             const std::string& reason, std::uint64_t random) {
  auto stored = read_gates(connection);
  if (order.kind == gate_order::action::remove) {
    if (!stored.contains(name))
      return error{errc::bad_input, concat({"no gate '", name, "' is stored"})};
    write_gate(connection, name, std::nullopt);
    return change{"remove", "the default of the program holds"};
  }
  // A mistyped kill switch must not succeed.
  if (order.kind == gate_order::action::off && !stored.contains(name) &&
      !gates.rules()->contains(name)) {
    return error{errc::bad_input, concat({"there is no gate '", name,
                                          "'; see `gate list`, or create it with a share of 0"})};
  }
  gate_rule& rule = stored.try_emplace(name, gates.default_of(name)).first->second;
  if (stored.size() > max_gates) return error{errc::too_large, "there are 1,000 gates at most"};
  if (auto invalid = rule.apply(order, salt_of_gate(name), {read_head(connection).now, random}))
    return invalid;
  if (order.tenants.empty() || !rule.is_off) rule.reason = clean_text(reason);
  write_gate(connection, name, rule);
  return change{"change", rule.summary()};
}

prometheus::Counter& seen_rollbacks(metric_registry& metrics) {
  return metrics.counter("troupe_rollbacks_seen_total",
                         "Rollouts that were rolled back, by any node");
}

// If the event is rejected, the alert still fires from the counter.
void raise_failure(const module_context& node, const std::map<std::string, std::string>& labels,
                   const rollout& ended) {
  if (auto* const alerts = node.find_if_present<alerts_handle>()) {
    static_cast<void>(alerts->raise(
        {.name = "rollback",
         .labels = labels,
         .detail = concat(
             {ended.reason, ended.failed_trace.empty() ? "" : "; see trace ", ended.failed_trace}),
         .lasts = std::chrono::minutes(15)}));
  }
  seen_rollbacks(*node.parts.node_metrics).Increment();
}

void raise_rollback(const module_context& node, const std::string& service, const rollout& ended) {
  raise_failure(node, {{"service", service}, {"version", join(ended.versions, ", ")}}, ended);
}

void raise_closing(const module_context& node, const std::string& gate, const rollout& ended) {
  raise_failure(node, {{"gate", gate}}, ended);
}

prometheus::Counter& changes_of(metric_registry& metrics, const std::string& action) {
  return metrics.counter("troupe_rollout_changes_total",
                         "Changes of rollouts that this node has made, on command or automatically",
                         {{"action", action}});
}

// The roster of the services begins its reason with "BRANCH is down".
void mark_if_down(version_report& version, const std::string& branch,
                  const std::vector<component_health>& parts) {
  for (const component_health& part : parts) {
    if (!part.reason.starts_with(branch + " is down")) continue;
    version.state = version_state::failed;
    version.problem = clean_text(std::string_view(part.reason).substr(0, 500));
  }
}

}  // namespace

error unknown_service(const std::string& service, const node_reports& nodes) {
  std::set<std::string> known;
  for (const auto& [id, node] : nodes) {
    for (const auto& [name, report] : node.services) known.insert(name);
  }
  return {
      errc::bad_input,
      concat({"no service '", clean_text(std::string_view(service).substr(0, 200)),
              "' has versions; ", known.empty() ? "none has" : "these have: ", join(known, ", ")})};
}

rollouts_module::rollouts_module(const module_context& node)
    : node_(node),
      store_(node.find<durable_store>()),
      seed_(node.seed()),
      settings_(node.settings<rollout_settings>()) {}

void rollouts_module::add_services(group& services) {
  const auto current_settings = [this] { return settings(); };
  // A simulation starts no process, and a worker process leaves the versions to its node.
  const bool is_real_node =
      !settings().only_reads && !node_.simulated_memory_bytes() && !is_worker_process();
  versions_ = std::make_shared<version_table>(
      node_, services,
      version_table::identity{
          .id = node_.find<store_presence>().node_id(),
          .name = node_.name(),
          .seed = random(),
          .rollback_file =
              is_real_node ? node_file(parts_.settings, store_.settings().file, "rollbacks") : ""},
      current_settings, [this](const std::string& service) {
        if (code_) code_->load_active(service);
      });
  if (is_real_node && !settings().code_folders.empty())
    code_ = std::make_unique<code_source>(node_, *versions_, settings().code_folders);
  keep_versions(services, versions_);
  follower_ = std::make_unique<store_follower>(store_follower::dependencies{
      .node = node_,
      .store = store_,
      .versions = *versions_,
      .gates = gates_,
      .gate_file = is_real_node ? node_file(parts_.settings, store_.settings().file, "gates") : "",
      .random = [this] { return random(); },
      .settings = current_settings,
      .on_change = std::bind_front(&rollouts_module::report_change, this),
      .on_rollback = std::bind_front(raise_rollback, node_),
      .on_closing = std::bind_front(raise_closing, node_)});
  // Services that are added from now on begin with their active versions.
  if (follower_->is_awake()) follower_->catch_up();
  // An alert needs a series before its first step.
  for (const char* action : {"rolled_back", "held"}) changes_of(*parts_.node_metrics, action);
  seen_rollbacks(*parts_.node_metrics);
  has_started_ = true;
  if (!settings().only_reads) follower_->start(services);
  if (code_) code_->start(services);
}

std::vector<http_route> rollouts_module::routes() {
  std::vector<http_route> all = rollout_routes(*this);
  std::ranges::move(gate_routes(*this), std::back_inserter(all));
  all.push_back(code_folders_route(settings().code_folders));
  return all;
}

void rollouts_module::reload(const options& settings) {
  settings_.set(settings.of<rollout_settings>());
}

std::vector<component_health> rollouts_module::health_report() const {
  if (!has_started_ || !follower_->is_awake()) return {};
  std::vector<std::string> problems{follower_->problem()};
  for (const auto& [name, service] : versions_->view().services) {
    const rollout& latest = service.current.latest;
    problems.push_back(service.problem);
    if (latest.phase == rollout_phase::held)
      problems.push_back(
          concat({"the rollout of ", name, " has failed and is held: ", latest.reason}));
    if (latest.phase == rollout_phase::waiting &&
        (latest.is_paused || !latest.options.needs_approval))
      problems.push_back(
          concat({"the rollout of ", name, " waits for a person; see `rollout status`"}));
  }
  std::erase(problems, "");
  return {
      {"rollouts", problems.empty() ? health::healthy : health::degraded, join(problems, "; ")}};
}

error rollouts_module::check_readiness() const {
  if (!has_started_ || !versions_->is_joining()) return {};
  return {errc::unavailable, "the node does not know or reach the active versions yet"};
}

void rollouts_module::prepare_stop(time_point /*until*/) {
  if (has_started_) follower_->leave();
}

void rollouts_module::release() {
  if (versions_) versions_->release();
}

void rollouts_module::report_change(std::string_view kind, const std::string& subject,
                                    const change& happened) const {
  if (happened.action.empty()) return;
  changes_of(*parts_.node_metrics, happened.action).Increment();
  const bool is_gate = kind == "gate";
  parts_.log.warn(is_gate ? "gate_changed" : "rollout_changed",
                  {{is_gate ? "gate" : "service", subject},
                   {"action", happened.action},
                   {"detail", happened.detail}});
}

error rollouts_module::give_order(const order_note& note,
                                  const std::function<error(sql_connection&)>& work) {
  if (auto problem = check_note(note)) return problem;
  error rejection;
  error problem =
      store_.transaction([&](sql_connection& connection) { rejection = work(connection); });
  if (problem.code == errc::unavailable) {
    problem.text =
        concat({"the store has not confirmed the order, which has taken effect wholly or "
                "not at all: ",
                problem.text});
  }
  if (problem || rejection) return problem ? problem : rejection;
  follower_->catch_up();
  return {};
}

namespace {

// No order may promote what the judge is about to fail.
void add_objections(step_tally& tally, const node_reports& nodes, const std::string& service,
                    const plan& target) {
  if (tally.alarm.empty() && target.latest.splits())
    tally.alarm = readiness_of(nodes, service, target.latest).failure;
}

}  // namespace

// What needs no waiting happens in the same transaction, so an activation of a loaded version is one step.
error rollouts_module::change_plan(const std::string& service, const order_note& note,
                                   const plan_order& order) {
  const std::string& id = versions_->node().id;
  // A node that has slept does not know yet what the others have.
  if (follower_->revision() < 0) follower_->catch_up();
  if (code_) code_->announce(service);
  std::array<change, 2> changes;
  error problem = give_order(note, [&](sql_connection& connection) -> error {
    node_reports nodes = read_other_nodes(connection, id);
    nodes[id] = versions_->report();
    plan target = read_plan(connection, clean_text(service)).value_or(first_plan(nodes, service));
    if (target.primary.empty()) return unknown_service(service, nodes);
    step_tally tally = read_other_tallies(connection, service, target.latest, id);
    tally.add(versions_->own_tallies()[service]);
    add_objections(tally, nodes, service, target);
    const order_moment moment{read_head(connection).now, random()};
    const std::uint64_t before = target.latest.id;
    const result<change> ordered = order(target, tally, moment);
    if (!ordered) return {ordered.error().code, concat({service, ": ", ordered.error().text})};
    if (ordered->action.empty()) return {};
    changes[0] = *ordered;
    if (target.latest.id != before) {
      if (auto unfit = check_start(nodes, service, target)) return unfit;
      changes[1] = advance(target, readiness_of(nodes, service, target.latest),
                           target.latest.empty_tally(), moment.now, settings().ready_time);
    }
    write_plan(connection, service, target);
    record_change(connection, "rollout", service, changes[0], &note, random());
    record_change(connection, "rollout", service, changes[1], &note, random());
    return {};
  });
  if (problem) return problem;
  for (const change& each : changes) report_change("rollout", service, each);
  return {};
}

error rollouts_module::record_deployed(const std::string& service,
                                       const std::vector<std::string>& versions) {
  if (!code_) return {};
  if (follower_->revision() < 0) follower_->catch_up();
  return code_->record_deployed(service, versions);
}

// A new version would inherit from the one that this node has left, and be compared with it.
// A local rollback that has failed has left nothing, and must not keep out the repair.
error rollouts_module::replace_version(const std::string& service,
                                       const std::function<error()>& order) {
  const node_view view = versions_->view();
  const auto found = view.services.find(service);
  if (found == view.services.end() || found->second.local_progress.empty()) return order();
  if (found->second.local_progress != "failed") {
    return {errc::bad_input, concat({service,
                                     " is rolled back on this node alone; first roll it back "
                                     "in the store: troupe rollout rollback ",
                                     service})};
  }
  error problem = order();
  if (!problem) versions_->end_local_rollback(service);
  return problem;
}

error rollouts_module::start(const std::string& service, const std::vector<std::string>& versions,
                             const rollout_options& options, const order_note& note) {
  if (auto problem = check_versions(versions)) return problem;
  if (auto problem = check_bindings(node_, options)) return problem;
  return replace_version(service, [&] {
    if (error problem = record_deployed(service, versions)) return problem;
    return change_plan(service, note, [&](plan& target, const step_tally&, order_moment moment) {
      return rollouts::start(target, versions, options, moment);
    });
  });
}

error rollouts_module::activate(const std::string& service, const std::string& version,
                                const order_note& note) {
  if (auto problem = check_versions({version})) return problem;
  return replace_version(service, [&] {
    if (error problem = record_deployed(service, {version})) return problem;
    return change_plan(service, note, [&](plan& target, const step_tally&, order_moment moment) {
      return rollouts::activate(target, version, moment);
    });
  });
}

error rollouts_module::promote_version(const std::string& service, const std::string& version,
                                       const order_note& note) {
  return change_plan(service, note,
                     [&](plan& target, const step_tally& tally, order_moment moment) {
                       return rollouts::promote(target, version, tally, moment);
                     });
}

error rollouts_module::abort(const std::string& service, const order_note& note) {
  return change_plan(service, note, [](plan& target, const step_tally&, order_moment moment) {
    return rollouts::abort(target, moment);
  });
}

error rollouts_module::roll_back(const std::string& service, const order_note& note) {
  error problem =
      change_plan(service, note, [](plan& target, const step_tally&, order_moment moment) {
        return rollouts::roll_back(target, moment);
      });
  if (problem.code == errc::unavailable) problem.text += "; `rollback --local` needs no store";
  return problem;
}

error rollouts_module::roll_back_locally(const std::string& service, const order_note& note) {
  if (auto problem = check_note(note)) return problem;
  const result<std::string> text = versions_->roll_back_locally(service);
  if (!text) return text.error();
  const change rollback{
      "rollback",
      concat({*text, note.reason.empty() ? "" : "; reason: ", clean_text(note.reason)})};
  report_change("rollout", service, rollback);
  // Nothing may keep the node from leaving a bad version, so the record comes afterwards.
  if (const error problem = store::audit_later(
          store_, {note.user.empty() ? "program" : clean_text(note.user), "rollout local rollback",
                   clean_text(concat({service, ": ", rollback.detail}).substr(0, 1500))}))
    parts_.log.error("local_rollback_not_audited",
                     {{"service", service}, {"reason", problem.text}});
  return {};
}

error rollouts_module::change_gate(const std::string& name, const gate_order& order,
                                   const order_note& note) {
  if (!is_plain_file_name(name))
    return {errc::bad_input, concat({"that is no name of a gate: ", plain_name_rule})};
  if (auto problem = check_bindings(node_, options_of(order))) return problem;
  change happened;
  error problem = give_order(note, [&](sql_connection& connection) -> error {
    const result<change> applied =
        apply_to_gate(connection, gates_, name, order, note.reason, random());
    if (!applied) return applied.error();
    happened = *applied;
    record_change(connection, "gate", name, happened, &note, random());
    return {};
  });
  if (!problem) parts_.log.warn("gate_changed", {{"gate", name}, {"detail", happened.detail}});
  return problem;
}

result<rollout_plan> rollouts_module::stored_plan(const std::string& service) const {
  rollout_plan found;
  const error problem =
      store_.read([&](sql_connection& connection) { found = plan_in(connection, service); });
  if (problem) return problem;
  return found;
}

result<rollout_status> rollouts_module::status(const std::string& service) const {
  const node_view view = versions_->view();
  const auto found = view.services.find(service);
  if (found == view.services.end()) return unknown_service(service, view.nodes);
  const auto& [current, tally, problem, serving, local_progress] = found->second;
  const rollout& latest = current.latest;
  const assessment result = assess(latest, current.primary, tally);
  return rollout_status{
      .active = current.primary,
      .previous = current.previous,
      .phase = latest.phase,
      .versions = latest.versions,
      .percent = latest.splits() && !latest.is_paused ? latest.total_percent() : 0,
      .verdict = result.verdict,
      .reason = latest.reason.empty() ? result.reason : latest.reason,
      .problem = problem.empty() ? follower_->problem() : problem};
}

error rollouts_module::reward(const std::string& service, request_id call, double value) {
  const published<known_state>::version state = follower_->state();
  const auto found = state->plans->find(service);
  if (found == state->plans->end() || !found->second.latest.splits() ||
      !found->second.latest.options.rewards)
    return {errc::bad_input, "no rollout with rewards runs for this service"};
  const rollout_rewards& range = *found->second.latest.options.rewards;
  if (!(value >= range.min && value <= range.max)) {
    return {errc::bad_input, concat({"the rewards of this rollout are ", exact_number(range.min),
                                     " to ", exact_number(range.max)})};
  }
  const auto router = versions_->router_of(service);
  if ((router && router->split().add_reward(call, value)) || state->others->empty() ||
      follower_->pass_on({service, call.value, value})) {
    return {};
  }
  return {errc::overloaded, "too many rewards wait for the store"};
}

node_view rollouts_module::view_with_workers() const {
  node_view view = versions_->view();
  std::optional<std::vector<component_health>> parts;
  for (auto& [name, service] : view.nodes.at(versions_->node().id).services) {
    for (auto& [version, own] : service.versions) {
      if (own.state != version_state::ready || !own.contents.contains("python")) continue;
      if (!parts) parts = node_.health_report();
      mark_if_down(own, concat({"services/", name, "@", version}), *parts);
      if (version == service.first_version) mark_if_down(own, "services/" + name, *parts);
    }
  }
  return view;
}

std::vector<std::string> rollouts_module::silent_members(const node_reports& nodes) const {
  std::vector<std::string> out;
  const std::optional<cluster_view> cluster = node_.cluster();
  if (!cluster || !follower_->is_awake()) return out;
  for (const cluster_member& member : cluster->members) {
    const auto is_it = [&](const auto& node) { return node.second.name == member.name; };
    if (member.state == member_state::up && std::ranges::none_of(nodes, is_it))
      out.push_back(member.name);
  }
  return out;
}

}  // namespace troupe::rollouts

troupe::module_definition troupe::rollouts_module() {
  // It is null without troupe::protobuf. A worker process also passes here.
  detail::schema_writer() = &rollouts::schema_of;
  auto module = define_module<rollouts::rollouts_module>("rollouts")
                    .built_in()
                    .settings(detail::rollouts_keys())
                    .uses("cluster")
                    .tables(rollouts::table_names(), rollouts::migrations())
                    .keeps(rollouts::data_declarations())
                    .tab({"rollouts", "Rollouts", rollouts::page_files()})
                    .alert({"rollback",
                            "A version was rolled back; see `rollout history`",
                            {{"metric", "troupe_rollbacks_seen_total"},
                             {"aggregation", "increase"},
                             {"window", "15m"},
                             {"threshold", "0"},
                             {"explained_by", "rollback"}}})
                    .alert({"low_confidence",
                            "A model is unsure of its results",
                            {{"metric", "troupe_version_confidence"},
                             {"aggregation", "mean"},
                             {"by", "service, version"},
                             {"window", "15m"},
                             {"min_events", "100"},
                             {"operator", "<"},
                             {"threshold", "0.5"},
                             {"for", "15m"}}});
  module.declaration().is_foundation = true;
  module.declaration().uses_store_on_demand = true;
  return module;
}
