#include "runtime/modules/alerts/ledger_keeper.hpp"

#include <troupe/support/hex.hpp>
#include <troupe/support/text.hpp>

#include <algorithm>

#include "actors/modules/privacy/subject.hpp"

namespace troupe::alerts {
namespace {

rule_sources sources_of(const module_context& node) {
  return {.metrics = node.parts.node_metrics,
          .objectives = [node] { return node.objectives(); },
          .health = [node] { return node.health_report(); },
          .anomalies = node.find_if_present<anomalies_handle>()};
}

// No erasure reaches the log, and nobody has chosen it as a channel. So it gets nothing that may name a person.
std::string detail_for_log(const alert& shown, const std::vector<rule>& rules) {
  const auto source = std::ranges::find(rules, shown.rule, &rule::name);
  const bool is_measured =
      source != rules.end() && source->source != rule_source::event && source->explained_by.empty();
  const std::string text =
      concat({labels_text(shown.labels), shown.labels.empty() ? "" : ": ", shown.detail});
  return is_measured && privacy::find_addresses(text).empty() ? text : "see `alerts history`";
}

}  // namespace

ledger_keeper::ledger_keeper(alerts_parts& parts, worker_context& context)
    : parts_(parts),
      node_timeout_(std::max(parts.settings.node_timeout, 3 * parts.settings.interval)),
      memory_(context.heir.get<rule_memory>()),
      view_(*parts.view.get()) {
  if (memory_->is_whole) return;
  const time_point now = parts.node.now();
  memory_->definitions = parts.rules.get();
  evaluator& rules = memory_->rules.emplace(sources_of(parts.node), parts.events);
  rules.set_rules(*memory_->definitions,
                  context.incarnation == 1 ? std::optional(now) : std::nullopt);
  rules.resume(view_.latest.alerts, now);
  memory_->is_whole = true;
}

// A node that stops is unhealthy, which is no news. Its last report stays, so a restart resolves nothing.
void ledger_keeper::tick() {
  if (parts_.is_stopping) return;
  erase();
  const time_point now = parts_.node.now();
  const bool has_store = parts_.has_store();
  evaluate(now, has_store, rule_scope::all);
  log_rule_problems();
  const result<channel_states> channels = has_store ? exchange(now) : channel_states{};
  const error problem = channels ? error{} : channels.error();
  if (problem && !view_.store_problem)
    parts_.node.parts.log.error("alerts_not_stored", {{"reason", problem.text}});
  if (static_cast<bool>(problem) != static_cast<bool>(view_.store_problem))
    view_.store_changed = now;
  view_.store_problem = problem;
  if (channels) view_.channels = *channels;
  notify_without_store(now);
  parts_.view.set(view_);
  for (const channel_line& line : parts_.channels) {
    if (channels && channels->contains(line.target.name())) line.sender.send({});
  }
}

result<success> ledger_keeper::operator()(ledger_order order) {
  erase();
  if (order == ledger_order::store_last_alerts) return store_last_alerts();
  if (order == ledger_order::store_events) return store_events();
  return success{};
}

// The next tick of any node notifies them.
result<success> ledger_keeper::store_events() {
  const time_point now = parts_.node.now();
  evaluate(now, true, rule_scope::events);
  if (view_.unreported.empty()) return success{};
  if (const result<channel_states> channels = exchange(now); !channels) return channels.error();
  parts_.view.set(view_);
  return success{};
}

// Another node or the next start notifies them. Without a new alert, the stop does not depend on the store.
result<success> ledger_keeper::store_last_alerts() {
  std::set<std::string> stored_keys;
  for (const alert& earlier : view_.latest.alerts) {
    if (earlier.is_firing && !view_.unreported.contains(earlier.key()))
      stored_keys.insert(earlier.key());
  }
  const time_point now = parts_.node.now();
  evaluate(now, parts_.has_store(), rule_scope::occurrences);
  const auto is_stored = [&](const auto& entry) { return stored_keys.contains(entry.first); };
  if (std::ranges::all_of(view_.unreported, is_stored)) return success{};
  if (const result<channel_states> channels = exchange(now); !channels) return channels.error();
  return success{};
}

void ledger_keeper::erase() {
  const auto erased = parts_.erasures.get();
  if (erased->empty()) return;
  const alert_filter is_erased = [&](const label_map& labels, const std::string& detail) {
    return erased->contains({labels, detail});
  };
  memory_->rules.value().remove_if(is_erased);
  view_.remove_if(is_erased);
  parts_.view.set(view_);
  parts_.erasures.update([&](labelled_details& waiting) {
    for (const auto& applied : *erased) waiting.erase(applied);
  });
}

// It publishes before the store is used, so that a crash there loses no alert that has fired only once.
void ledger_keeper::evaluate(time_point now, bool has_store, rule_scope scope) {
  memory_->is_whole = false;
  evaluator& rules = memory_->rules.value();
  if (auto wanted = parts_.rules.get(); wanted != memory_->definitions) {
    rules.set_rules(*wanted, std::nullopt);
    memory_->definitions = std::move(wanted);
  }
  evaluation earlier = std::exchange(view_.latest, rules.evaluate(now, scope));
  // The other rules still have their problems.
  if (scope == rule_scope::events) view_.latest.rules = std::move(earlier.rules);
  for (const alert& current : view_.latest.alerts) {
    if (has_store && current.is_firing && view_.unreported.size() < ledger::max_alerts)
      view_.unreported[current.key()] = current;
  }
  if (parts_.channels.empty()) {
    log_difference("alert_firing", view_.latest.alerts, earlier.alerts);
    log_difference("alert_resolved", earlier.alerts, view_.latest.alerts);
  }
  if (!has_store) keep_in_memory();
  parts_.view.set(view_);
  memory_->is_whole = true;
}

void ledger_keeper::log_difference(const char* event, const std::vector<alert>& alerts,
                                   const std::vector<alert>& others) const {
  std::set<std::string> unchanged;
  for (const alert& other : others) {
    if (other.is_firing) unchanged.insert(other.key());
  }
  for (const alert& changed : alerts) {
    if (!changed.is_firing || unchanged.contains(changed.key())) continue;
    parts_.node.parts.log.warn(event, {{"rule", changed.rule},
                                       {"severity", std::string(to_string(changed.severity))},
                                       {"summary", changed.summary},
                                       {"detail", detail_for_log(changed, *memory_->definitions)}});
  }
}

void ledger_keeper::log_rule_problems() {
  for (const rule_status& status : view_.latest.rules) {
    if (!status.has_thrown && (status.is_default || status.problem.empty())) continue;
    const std::string key = concat({status.name, " ", status.has_thrown ? "" : status.problem});
    if (!memory_->logged_problems.insert(key).second) continue;
    parts_.node.parts.log.warn("alert_rule_problem",
                               {{"rule", status.name}, {"reason", status.problem}});
  }
}

void ledger_keeper::keep_in_memory() {
  constexpr std::ptrdiff_t max_entries = 1000;
  const std::string& name = parts_.node_name;
  history& kept = view_.unstored_history;
  std::ranges::move(
      view_.unstored.update(name, {name, parts_.calendar_time(), view_.latest.alerts}, {}),
      std::back_inserter(kept));
  kept.erase(kept.begin(), kept.end() - std::min(std::ssize(kept), max_entries));
}

result<channel_states> ledger_keeper::exchange(time_point now) {
  std::vector<alert> own;
  for (const alert& current : view_.latest.alerts) {
    if (!view_.unreported.contains(current.key())) own.push_back(current);
  }
  own.resize(std::min(own.size(), ledger::max_alerts - view_.unreported.size()));
  for (const auto& [key, fired] : view_.unreported) own.push_back(fired);
  if (own.empty()) {
    const result<stored_view> seen = read_view(parts_.store);
    if (!seen) return seen.error();
    if (seen->state.is_idle() && seen->channels.empty()) return channel_states{};
  }
  stored_view stored;
  const error problem = parts_.store.transaction([&](sql_connection& connection) {
    stored = read_view(connection);
    update_ledger(connection, stored, std::move(own), now);
  });
  if (problem) return problem;
  view_.unreported.clear();
  return std::move(stored.channels);
}

// After its start and after an outage of the store, a node first gives the others time to report.
void ledger_keeper::update_ledger(sql_connection& connection, stored_view& stored,
                                  std::vector<alert> own, time_point now) const {
  const auto names_host = [this](const alert& current) {
    const std::string text = concat({labels_text(current.labels), " ", current.detail});
    return parts_.pseudonyms.is_enabled() ? privacy::has_pseudonym(text)
                                          : !privacy::find_addresses(text).empty();
  };
  if (std::ranges::any_of(own, names_host)) parts_.pseudonyms.record_key(connection);
  const bool drops_reports = !view_.store_problem && is_store_settled(now);
  const store_time oldest =
      drops_reports ? stored.now - std::chrono::ceil<store_time>(node_timeout_) : store_time{0};
  append_history(connection,
                 stored.state.update(hex_number(parts_.seed, 16),
                                     {parts_.node_name, stored.now, std::move(own)}, oldest));
  for (const channel_line& line : parts_.channels) {
    const channel& target = line.target;
    const auto known = stored.channels.find(target.name());
    const std::size_t waiting = known == stored.channels.end() ? 0 : known->second.waiting;
    for (const notification& message : stored.state.notify(target.route, stored.now, waiting)) {
      append_notification(connection, target.name(), message);
      ++stored.channels[target.name()].waiting;
    }
  }
  write_ledger(connection, stored.state);
  remove_expired(connection, stored.now,
                 std::chrono::ceil<store_time>(parts_.settings.keep_history));
}

// Nobody would hear of a store that is down. So each node says so by itself, and names the rules that fire.
void ledger_keeper::notify_without_store(time_point now) {
  const bool is_down = view_.store_problem && is_store_settled(now);
  if (!is_down && view_.emergency.is_idle()) return;
  const std::string& name = parts_.node_name;
  const store_time time = parts_.calendar_time();
  node_report report{.name = name, .time = time};
  const auto add = [&](label_map labels, std::string_view detail) {
    labels.emplace("node", name);
    report.alerts.push_back({.rule = "store_unreachable",
                             .severity = alert_severity::critical,
                             .labels = std::move(labels),
                             .group = bounded_label(concat({"store_unreachable on ", name})),
                             .summary = "The node cannot use the store, so its alerts wait",
                             .detail = bounded_text(detail),
                             .is_firing = true});
  };
  if (is_down) add({}, view_.store_problem.text);
  for (const alert& current : view_.latest.alerts) {
    if (is_down && current.is_firing) add({{"firing", current.rule}}, current.detail);
  }
  static_cast<void>(view_.emergency.update(name, std::move(report), {}));
  for (channel_line& line : parts_.channels) {
    const std::vector<notification> due =
        view_.emergency.notify(line.target.route, time, line.unstored.get()->size());
    if (due.empty()) continue;
    line.unstored.update(
        [&](auto& waiting) { waiting.insert(waiting.end(), due.begin(), due.end()); });
  }
}

}  // namespace troupe::alerts
