#include "runtime/modules/alerts/alerts_module.hpp"

#include <troupe/support/hex.hpp>
#include <troupe/support/text.hpp>

#include <algorithm>

#include "actors/privacy/subject.hpp"
#include "runtime/modules/alerts/node_rules.hpp"
#include "runtime/modules/alerts/rule_settings.hpp"
#include "runtime/modules/privacy/key_fingerprints.hpp"
#include "runtime/node/node_context.hpp"

namespace troupe::alerts {

/// The files of runtime/modules/alerts/page by name. CMakeLists.txt generates it.
std::map<std::string_view, std::string_view> page_files();

namespace {

template <class T>
T valid_or_throw(result<T> outcome) {
  if (!outcome) throw std::runtime_error(outcome.error().text);
  return *std::move(outcome);
}

rule_sources sources_of(const module_context& node) {
  return {.metrics = node.runtime->parts.readable_metrics,
          .objectives = [node] { return node.objectives(); },
          .health = [node] { return node.health_report(); },
          .anomalies = node.find_if_present<anomalies_handle>()};
}

// It is no error, because another node of the cluster may have the rule.
void log_unused_patterns(const std::vector<channel>& channels, const std::vector<rule>& rules,
                         const logger& log) {
  for (const channel& target : channels) {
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
           "how long the alerts of a lost node stay, and how long the store may fail unreported"),
      time("alerts.group_wait", &settings::group_wait, duration{0}, hour,
           "how long the first notification of a group waits for further alerts"),
      time("alerts.group_interval", &settings::group_interval, duration{0}, 24 * hour,
           "shortest time between notifications about changes of one group"),
      time("alerts.keep_history", &settings::keep_history, hour, 2400 * hour,
           "how long the history of alerts is kept"),
      text("alerts.rules", &settings::rules, "rules by name, each with its fields (alerts.md)")
          .reloadable(),
      text("alerts.channels", &settings::channels,
           "where notifications go, by name, each with its fields (alerts.md)")};
}

}  // namespace

alerts_module::alerts_module(const module_context& node)
    : node_(node),
      settings_(node.settings<alerts_settings>()),
      store_(node.find<durable_store>()),
      pseudonyms_(valid_or_throw(address_pseudonyms::load(node.parts.settings))),
      seed_(node.seed()),
      channels_(settings_.enabled ? valid_or_throw(channels_in(settings_, node.parts.is_simulated))
                                  : std::vector<channel>()),
      evaluator_(sources_of(node)),
      new_rules_(valid_or_throw(rules_in(settings_, node.declarations()))) {}

std::vector<http_route> alerts_module::routes() { return alert_routes(*this); }

void alerts_module::add_services(group& services) {
  node_name_ = bounded_label(node_.name());
  if (!settings_.enabled) return;
  if (const auto& crash = *node_.runtime->parts.last_crash) {  // The log has it in any case.
    static_cast<void>(raise({.name = "restart_after_crash",
                             .level = event_level::high,
                             .labels = {{"node", node_name_}},
                             .detail = crash->text()}));
  }
  const auto now = [clock = node_.actors.clock()] { return clock->now(); };
  task_.store_changed = now();
  if (const std::lock_guard hold(lock_); new_rules_) {
    std::ranges::transform(*new_rules_, std::back_inserter(view_.latest.rules), status_of);
    log_unused_patterns(channels_, *new_rules_, node_.parts.log);
    evaluator_.set_rules(*new_rules_, now());
    new_rules_.reset();
  }
  metric_registry& metrics = *node_.parts.node_metrics;
  if (node_.runtime->parts.readable_metrics->has_callback("process_resident_memory_bytes")) {
    metrics.observable_gauge("process_memory_limit_bytes",
                             "Memory that the control group or the machine allows.",
                             memory_limit_bytes);
  }
  const channel_sender::dependencies deps{
      .store = store_,
      .context = {bounded_label(node_.parts.settings.cluster.name), node_.parts.log,
                  stop_.get_token()},
      .metrics = node_.parts.node_metrics,
      .now = now,
      .random = [this] { return random(); }};
  for (const channel& target : channels_) {
    senders_.push_back(std::make_unique<channel_sender>(target, deps));
    services.every(channel_sender::period, concat({"alerts-", target.name()}),
                   [sender = senders_.back().get()] { sender->tick(); });
    const auto waiting = [this, name = target.name()] {
      const std::lock_guard hold(lock_);
      return static_cast<double>(view_.channels[name].waiting);
    };
    metrics.observable_gauge("troupe_alert_notifications_waiting",
                             "Notifications that wait in the store", waiting,
                             {{"channel", target.name()}});
  }
  services.every(settings_.interval, "alerts", [this, now] { tick(now()); });
}

void alerts_module::reload(const options& settings) {
  auto rules = valid_or_throw(rules_in(settings.of<alerts_settings>(), node_.declarations()));
  if (settings_.enabled && !settings.of<alerts_settings>().rules.empty()) is_configured_ = true;
  const std::lock_guard hold(lock_);
  new_rules_ = std::move(rules);
}

std::vector<component_health> alerts_module::health_report() const {
  const std::lock_guard hold(lock_);
  std::vector<std::string> problems{view_.store_problem};
  for (const auto& [name, state] : view_.channels) {
    // The store keeps the notifications of a removed channel for days.
    if (std::ranges::count(channels_, name, &channel::name) == 0) continue;
    if (!state.problem.empty()) problems.push_back(concat({"channel ", name, ": ", state.problem}));
  }
  const std::string reason = join(problems, "; ");
  if (reason.empty()) return {};
  return {{"alerts", health::degraded, reason}};
}

error alerts_module::raise(alert_event event) {
  if (!settings_.enabled) return {};
  for (auto& [name, value] : event.labels) value = pseudonyms_.apply(value);
  event.detail = pseudonyms_.apply(event.detail);
  return evaluator_.events().raise(event);
}

result<bool> alerts_module::is_firing(const std::string& rule_name) const {
  const std::lock_guard hold(lock_);
  if (std::ranges::count(view_.latest.rules, rule_name, &rule_status::name) == 0)
    return error{errc::bad_input, concat({"this node evaluates no rule '", bounded_label(rule_name),
                                          "'; see `alerts list --rules`"})};
  return std::ranges::any_of(view_.latest.alerts, [&](const alert& open) {
    return open.is_firing && open.rule == rule_name;
  });
}

void alerts_module::remove_if(
    const std::function<bool(const label_map&, const std::string&)>& is_removed) {
  const auto is_named = [&](const auto& each) { return is_removed(each.labels, each.detail); };
  const auto has_named = [&](const auto& each) { return is_named(each.second); };
  const std::lock_guard hold_task(task_lock_);
  evaluator_.remove_if(is_removed);
  std::erase_if(task_.unreported, has_named);
  const std::lock_guard hold(lock_);
  std::erase_if(view_.latest.alerts, is_named);
  std::erase_if(view_.unstored_history, is_named);
  std::erase_if(view_.unstored.active, has_named);
  for (auto& [id, report] : view_.unstored.reports) std::erase_if(report.alerts, is_named);
}

result<std::vector<personal_record>> alerts_module::export_data(const data_subject& subject) {
  std::set<std::string> seen;
  std::vector<personal_record> records;
  remove_if([&](const label_map& labels, const std::string& detail) {
    const std::string text = concat({labels_text(labels), "; ", detail});
    if (subject.occurs_in(text) && seen.insert(text).second) records.push_back({"alerts", text});
    return false;
  });
  return records;
}

// An alert without labels is about the node, and its detail is a measurement.
error alerts_module::erase_data(const data_subject& subject) {
  remove_if([&](const label_map& labels, const std::string& detail) {
    return std::ranges::any_of(labels, [&](const auto& label) {
      return subject.occurs_in(label.second) || subject.occurs_in(detail);
    });
  });
  return {};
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

local_view alerts_module::view() const {
  const std::lock_guard hold(lock_);
  return view_;
}

bool alerts_module::has_store() const {
  return is_configured_ || node_.parts.is_simulated || store_.exists();
}

duration alerts_module::node_timeout() const {
  return std::max(settings_.node_timeout, 3 * settings_.interval);
}

// A node that stops is unhealthy, which is no news. Its last report stays, so a restart resolves nothing.
void alerts_module::tick(time_point now) {
  if (stop_.stop_requested()) return;
  const std::lock_guard hold_task(task_lock_);
  if (const std::lock_guard hold(lock_); new_rules_) {
    evaluator_.set_rules(*new_rules_, std::nullopt);
    new_rules_.reset();
  }
  evaluation latest = evaluator_.evaluate(now);
  log_rule_problems(latest.rules);
  const result<channel_states> channels = exchange(latest.alerts, now);
  const error problem = channels ? error{} : channels.error();
  if (task_.store_works != channels.has_value()) {
    task_.store_works = channels.has_value();
    task_.store_changed = now;
    if (problem) node_.parts.log.error("alerts_not_stored", {{"reason", problem.text}});
  }
  notify_without_store(latest.alerts, problem, now);
  for (const auto& sender : senders_) {
    if (channels && channels->contains(sender->target().name())) sender->wake();
  }
  const std::lock_guard hold(lock_);
  view_.latest = std::move(latest);
  view_.store_problem = problem.text;
  if (channels) view_.channels = *channels;
}

void alerts_module::log_rule_problems(const std::vector<rule_status>& rules) {
  for (const rule_status& each : rules) {
    if (each.is_default || each.problem.empty()) continue;
    if (task_.logged_rules.insert(concat({each.name, " ", each.problem})).second)
      node_.parts.log.warn("alert_rule_problem", {{"rule", each.name}, {"reason", each.problem}});
  }
}

result<channel_states> alerts_module::exchange(const std::vector<alert>& current, time_point now) {
  if (!has_store()) {
    keep_in_memory(current);
    return channel_states{};
  }
  std::vector<alert> own;
  for (const alert& each : current) {
    if (each.is_firing && task_.unreported.size() < ledger::max_alerts)
      task_.unreported[each.key()] = each;
    if (!task_.unreported.contains(each.key())) own.push_back(each);
  }
  own.resize(std::min(own.size(), ledger::max_alerts - task_.unreported.size()));
  for (const auto& [key, each] : task_.unreported) own.push_back(each);
  if (own.empty()) {
    const result<stored_view> seen = read_view(store_);
    if (!seen) return seen.error();
    if (seen->state.is_idle() && seen->channels.empty()) return channel_states{};
  }
  stored_view stored;
  const error problem = store_.transaction([&](sql_connection& connection) {
    stored = read_view(connection);
    update_ledger(connection, stored, std::move(own), now);
  });
  if (problem) return problem;
  task_.unreported.clear();
  return std::move(stored.channels);
}

void alerts_module::keep_in_memory(const std::vector<alert>& current) {
  constexpr std::ptrdiff_t max_entries = 1000;
  const std::lock_guard hold(lock_);
  history& kept = view_.unstored_history;
  std::ranges::move(view_.unstored.update(node_name_, {node_name_, calendar_time(), current}, {}),
                    std::back_inserter(kept));
  kept.erase(kept.begin(), kept.end() - std::min(std::ssize(kept), max_entries));
}

// After its start and after an outage of the store, a node first gives the others time to report.
void alerts_module::update_ledger(sql_connection& connection, stored_view& stored,
                                  std::vector<alert> own, time_point now) const {
  const auto has_pseudonym = [](const alert& each) {
    return privacy::has_pseudonym(concat({labels_text(each.labels), " ", each.detail}));
  };
  if (pseudonyms_.is_enabled() && std::ranges::any_of(own, has_pseudonym))
    privacy::record_key(connection, pseudonyms_);
  const bool drops_reports = task_.store_works && now - task_.store_changed >= node_timeout();
  const store_time oldest =
      drops_reports ? stored.now - std::chrono::ceil<store_time>(node_timeout()) : store_time{0};
  append_history(connection, stored.state.update(hex_number(seed_, 16),
                                                 {node_name_, stored.now, std::move(own)}, oldest));
  for (const channel& target : channels_) {
    const auto known = stored.channels.find(target.name());
    const std::size_t waiting = known == stored.channels.end() ? 0 : known->second.waiting;
    for (const notification& message : stored.state.notify(target.route, stored.now, waiting)) {
      append_notification(connection, target.name(), message);
      ++stored.channels[target.name()].waiting;
    }
  }
  write_ledger(connection, stored.state);
  remove_expired(connection, stored.now, std::chrono::ceil<store_time>(settings_.keep_history));
}

// Nobody would hear of a store that is down. So each node says so by itself, and names the rules that fire.
void alerts_module::notify_without_store(const std::vector<alert>& current, const error& problem,
                                         time_point now) {
  const bool is_down = problem && now - task_.store_changed >= node_timeout();
  if (!is_down && task_.emergency.is_idle()) return;
  node_report report{.name = node_name_, .time = calendar_time()};
  const auto add = [&](label_map labels, std::string_view detail) {
    labels.emplace("node", node_name_);
    report.alerts.push_back({.rule = "store_unreachable",
                             .severity = alert_severity::critical,
                             .labels = std::move(labels),
                             .group = bounded_label(concat({"store_unreachable on ", node_name_})),
                             .summary = "The node cannot use the store, so its alerts wait",
                             .detail = bounded_text(detail),
                             .is_firing = true});
  };
  if (is_down) add({}, problem.text);
  for (const alert& each : current) {
    if (is_down && each.is_firing) add({{"firing", each.rule}}, each.detail);
  }
  const store_time time = report.time;
  static_cast<void>(task_.emergency.update(node_name_, std::move(report), {}));
  for (const auto& sender : senders_) {
    for (notification& message :
         task_.emergency.notify(sender->target().route, time, sender->unstored()))
      sender->add_unstored(std::move(message));
  }
}

}  // namespace troupe::alerts

troupe::module_definition troupe::alerts_module() {
  auto module = define_module<alerts::alerts_module>("alerts")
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
