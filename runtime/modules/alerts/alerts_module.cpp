#include "runtime/modules/alerts/alerts_module.hpp"

#include <troupe/support/text.hpp>

#include <algorithm>

#include "runtime/modules/alerts/channel_sender.hpp"
#include "runtime/modules/alerts/node_rules.hpp"
#include "runtime/modules/alerts/rule_settings.hpp"
#include "runtime/shared/confinement.hpp"
#include "runtime/shared/last_write.hpp"

namespace troupe::alerts {

/// The files of runtime/modules/alerts/page by name. CMakeLists.txt generates it.
std::map<std::string_view, std::string_view> page_files();

namespace {

template <class T>
T valid_or_throw(result<T> outcome) {
  if (!outcome) throw std::runtime_error(outcome.error().text);
  return *std::move(outcome);
}

// It is no error, because another node of the cluster may have the rule.
void log_unused_patterns(const std::deque<channel_line>& channels, const std::vector<rule>& rules,
                         const logger& log) {
  for (const channel_line& line : channels) {
    const channel& target = line.target;
    for (const std::string& pattern : target.route.rules) {
      const auto fits = [&](const rule& each) { return matches_pattern(pattern, each.name); };
      if (std::ranges::any_of(rules, fits) || matches_pattern(pattern, "store_unreachable"))
        continue;
      log.warn("alert_channel_names_no_rule", {{"channel", target.name()}, {"rules", pattern}});
    }
  }
}

std::vector<config_key> alerts_keys() {
  using namespace keys;
  using settings = alerts_settings;
  return {
      flag("alerts.enabled", &settings::enabled, "whether this node evaluates rules and notifies"),
      time("alerts.interval", &settings::interval, 100 * ms, 60 * second,
           "time between two evaluations of the rules"),
      time("alerts.node_timeout", &settings::node_timeout, second, hour,
           "how long the alerts of a lost node stay, and how long the store may fail unreported; "
           "at least three intervals"),
      time("alerts.group_wait", &settings::group_wait, duration{0}, hour,
           "how long the first notification of a group waits for further alerts"),
      time("alerts.group_interval", &settings::group_interval, duration{0}, 24 * hour,
           "shortest time between notifications about changes of one group"),
      time("alerts.keep_history", &settings::keep_history, hour, 2400 * hour,
           "how long the history of alerts is kept, up to 100,000 entries"),
      text("alerts.rules", &settings::rules, "rules by name, each with its fields (alerts.md)")
          .reloadable(),
      text("alerts.channels", &settings::channels,
           "where notifications go, by name, each with its fields (alerts.md)")};
}

}  // namespace

void local_view::remove_if(const alert_filter& is_removed) {
  const auto is_named = [&](const auto& entry) { return is_removed(entry.labels, entry.detail); };
  const auto has_named = [&](const auto& entry) { return is_named(entry.second); };
  std::erase_if(latest.alerts, is_named);
  std::erase_if(latest.explanations,
                [&](const auto& entry) { return is_removed(entry.first, entry.second); });
  std::erase_if(unreported, has_named);
  std::erase_if(unstored_history, is_named);
  std::erase_if(unstored.active, has_named);
  for (auto& [id, report] : unstored.reports) std::erase_if(report.alerts, is_named);
}

alerts_parts::alerts_parts(const module_context& context)
    : node(context),
      settings(node.settings<alerts_settings>()),
      store(node.find<durable_store>()),
      pseudonyms(valid_or_throw(
          address_pseudonyms::load(node.parts.settings, key_warning_in(node.parts.log)))),
      seed(node.seed()),
      is_configured(settings.enabled && !(settings.rules.empty() && settings.channels.empty())) {
  if (settings.enabled) {
    for (channel& target : valid_or_throw(channels_in(settings, is_confined(node.parts)))) {
      target.route.cluster = node.parts.settings.cluster.name;
      channels.emplace_back(std::move(target));
    }
  }
  rules.set(valid_or_throw(rules_in(settings, node.declarations())));
}

std::vector<http_route> alerts_module::routes() { return alert_routes(parts_); }

void alerts_module::add_services(group& services) {
  const module_context& node = parts_.node;
  parts_.node_name = bounded_label(node.name());
  if (!parts_.settings.enabled) return;
  if (const auto& crash = node.last_crash()) {  // The log has it in any case.
    static_cast<void>(raise({.name = "restart_after_crash",
                             .level = event_level::high,
                             .labels = {{"node", parts_.node_name}},
                             .detail = crash->text()}));
  }
  const auto rules = parts_.rules.get();
  log_unused_patterns(parts_.channels, *rules, node.parts.log);
  local_view first{.store_changed = node.now()};
  std::ranges::transform(*rules, std::back_inserter(first.latest.rules), status_of);
  parts_.view.set(std::move(first));
  if (!node.parts.is_simulated) {
    node.parts.node_metrics->observable_gauge(
        "process_memory_limit_bytes", "Memory that the control group or the machine allows.",
        memory_limit_bytes);
  }
  for (channel_line& line : parts_.channels) start_sender(services, line);
  keeper_.start(node, services, "alerts", {.period = parts_.settings.interval},
                [this](worker_context& context) { return ledger_keeper(parts_, context); });
  has_keeper_ = true;
}

void alerts_module::start_sender(group& services, channel_line& line) {
  const std::string& name = line.target.name();
  line.sender.start(
      parts_.node, services, concat({"alerts-", name}), {.period = channel_sender::period},
      [this, &line](worker_context& context) { return channel_sender(parts_, line, context); });
  const auto waiting = [this, &name] {
    const auto latest = parts_.view.get();
    const auto found = latest->channels.find(name);
    return found == latest->channels.end() ? 0 : static_cast<double>(found->second.waiting);
  };
  parts_.node.parts.node_metrics->observable_gauge("troupe_alert_notifications_waiting",
                                                   "Notifications that wait in the store", waiting,
                                                   {{"channel", name}});
}

void alerts_module::reload(const options& settings) {
  const auto& wanted = settings.of<alerts_settings>();
  auto rules = valid_or_throw(rules_in(wanted, parts_.node.declarations()));
  if (parts_.settings.enabled && !wanted.rules.empty()) parts_.is_configured = true;
  parts_.rules.set(std::move(rules));
}

std::vector<component_health> alerts_module::health_report() const {
  const auto latest = parts_.view.get();
  std::vector<std::string> problems{latest->store_problem.text};
  for (const auto& [name, state] : latest->channels) {
    // The store keeps the notifications of a removed channel for days.
    if (std::ranges::count(parts_.channels, name, &channel_line::name) == 0) continue;
    if (!state.problem.empty()) problems.push_back(concat({"channel ", name, ": ", state.problem}));
  }
  const std::string reason = join(problems, "; ");
  if (reason.empty()) return {};
  return {{"alerts", health::degraded, reason}};
}

// A receiver may have got a notification whose attempt is cancelled, and would get it again. So attempts get half of
// the time that is left. A sender responds between its attempts, and logs one that is cancelled.
void alerts_module::close(time_point until) {
  const module_context& node = parts_.node;
  const time_point deadline = until - (until - node.now()) / 2;
  for (const channel_line& line : parts_.channels) {
    if (const duration remaining = deadline - node.now(); remaining > duration{0})
      static_cast<void>(line.sender.call({}, remaining));
  }
  parts_.stop.request_stop();
}

// All modules have drained by now, and those that use this one have saved.
void alerts_module::save(bool /*was_ready*/) {
  parts_.events.close();
  if (!has_keeper_ || !parts_.has_store()) return;
  // `troupe node` allows 5 s beyond its drain and `node.stop_time`. A write that has begun goes on during the latter.
  constexpr duration max_wait = std::chrono::seconds(3);
  result<success> stored = success{};
  // Only an event is work that was accepted. The outage itself makes other rules fire, which must not delay the stop.
  static_cast<void>(detail::write_within_drain(*parts_.node.actors.clock(), drain_end_, [&] {
    stored = keeper_.call(ledger_order::store_last_alerts, max_wait);
    if (stored) return error{};
    const bool may_have_event =
        stored.error().code == errc::deadline_exceeded || has_unstored_event();
    return may_have_event ? stored.error() : error{};
  }));
  if (stored) return;
  const auto latest = parts_.view.get();
  std::set<std::string> rules;
  for (const auto& [key, fired] : latest->unreported) rules.insert(fired.rule);
  parts_.node.parts.log.error("last_alerts_not_stored",
                              {{"rules", join(rules, ", ")}, {"reason", stored.error().text}});
}

bool alerts_module::has_unstored_event() const {
  const auto latest = parts_.view.get();
  const auto rules = parts_.rules.get();
  return std::ranges::any_of(latest->unreported, [&](const auto& entry) {
    const auto found = std::ranges::find(*rules, entry.second.rule, &rule::name);
    return found != rules->end() && found->source == rule_source::event;
  });
}

error alerts_module::raise(alert_event event) {
  if (!parts_.settings.enabled) return {};
  for (auto& [name, value] : event.labels) value = parts_.pseudonyms.apply(value);
  event.detail = parts_.pseudonyms.apply(event.detail);
  return parts_.events.raise(event);
}

void alerts_module::when_stored(const std::function<void(error)>& done) {
  if (!parts_.settings.enabled) return done({});
  keeper_.send(ledger_order::store_events,
               [done](const result<success>& stored) { done(stored ? error{} : stored.error()); });
}

error alerts_module::flush() {
  if (!parts_.settings.enabled) return {};
  const result<success> stored = keeper_.call(ledger_order::store_events, std::chrono::minutes(1));
  return stored ? error{} : stored.error();
}

result<bool> alerts_module::is_firing(const std::string& rule_name) const {
  const auto current = parts_.view.get();
  if (std::ranges::count(current->latest.rules, rule_name, &rule_status::name) == 0)
    return error{errc::bad_input, concat({"this node evaluates no rule '", bounded_label(rule_name),
                                          "'; see `alerts list --rules`"})};
  return std::ranges::any_of(current->latest.alerts, [&](const alert& open) {
    return open.is_firing && open.rule == rule_name;
  });
}

result<std::vector<personal_record>> alerts_module::export_data(const data_subject& subject) {
  std::set<std::string> seen;
  std::vector<personal_record> records;
  const alert_filter note = [&](const label_map& labels, const std::string& detail) {
    const std::string text = concat({labels_text(labels), "; ", detail});
    if (subject.occurs_in(text) && seen.insert(text).second) records.push_back({"alerts", text});
    return false;
  };
  parts_.events.remove_if(note);
  view().remove_if(note);
  return records;
}

// The view shows all that the keeper holds, once an evaluation that is under way has ended. The subject is valid only
// during this call, so the keeper gets the entries that name it.
error alerts_module::erase_data(const data_subject& subject) {
  // An alert without labels is about the node, and its detail is a measurement.
  const alert_filter is_named = [&](const label_map& labels, const std::string& detail) {
    return std::ranges::any_of(labels, [&](const auto& label) {
      return subject.occurs_in(label.second) || subject.occurs_in(detail);
    });
  };
  parts_.events.remove_if(is_named);
  if (error problem = await_keeper()) return problem;
  labelled_details found;
  const alert_filter take = [&](const label_map& labels, const std::string& detail) {
    if (!is_named(labels, detail)) return false;
    found.emplace(labels, detail);
    return true;
  };
  parts_.view.update([&](local_view& latest) { latest.remove_if(take); });
  if (found.empty()) return {};
  parts_.erasures.update([&](labelled_details& waiting) { waiting.merge(found); });
  return await_keeper();
}

// In a simulation no evaluation is under way, and the next one begins with the erasures.
error alerts_module::await_keeper() const {
  if (!has_keeper_ || parts_.node.parts.is_simulated) return {};
  const result<success> applied =
      keeper_.call(ledger_order::apply_erasures, std::chrono::minutes(1));
  return applied ? error{} : applied.error();
}

std::vector<data_declaration> data_declarations() {
  const std::vector<personal_column> record{{"record", data_form::json}};
  return {{.name = "alert_ledger",
           .holds = "addresses in alerts, and who has silenced them",
           .kept = "while the alert or the silence lasts",
           .columns = record},
          {.name = "alert_outbox",
           .holds = "addresses in notifications",
           .kept = "until they are sent, 7 days at most",
           .key = {"sequence"},
           .columns = record},
          {.name = "alert_channels"},
          {.name = "alert_history",
           .holds = "addresses in alerts, and who has silenced them",
           .key = {"sequence"},
           .columns = record,
           .time_column = "time_ms",
           .configured_retention =
               [](const options& settings) { return settings.of<alerts_settings>().keep_history; }},
          {.name = "alerts",
           .medium = data_medium::memory,
           .holds = "addresses in events and alerts",
           .kept = "while they last; without a store, the latest 1,000"},
          {.name = "sent notifications",
           .medium = data_medium::unreachable,
           .holds = "addresses in alerts",
           .kept = "erase them at the receivers of alerts.channels"}};
}

}  // namespace troupe::alerts

troupe::module_definition troupe::alerts_module() {
  auto module = define_module<alerts::alerts_module>("alerts")
                    .built_in()
                    .settings(alerts::alerts_keys())
                    .uses("cluster")
                    .uses("anomalies")
                    .tables(alerts::table_names(), alerts::migrations())
                    .keeps(alerts::data_declarations())
                    .tab({"alerts", "Alerts", alerts::page_files()});
  module.declaration().alerts = alerts::node_rules();
  module.declaration().uses_store_on_demand = true;
  return module;
}
