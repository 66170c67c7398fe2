// The routes below /v1/alerts.

#include <troupe/support/hex.hpp>
#include <troupe/support/number_text.hpp>
#include <troupe/support/setting_text.hpp>
#include <troupe/support/text.hpp>

#include <nlohmann/json.hpp>

#include <algorithm>

#include "runtime/modules/alerts/alerts_module.hpp"
#include "runtime/modules/alerts/channel_sender.hpp"

namespace troupe::alerts {
namespace {

using nlohmann::json;

std::string parameter_in(const http_request& request, std::string_view name) {
  return std::string(request.parameter(name).value_or(""));
}

json alert_json(const alert& subject, const std::string& muted_by) {
  return {{"key", subject.key()},       {"state", subject.is_firing ? "firing" : "pending"},
          {"rule", subject.rule},       {"severity", to_string(subject.severity)},
          {"labels", subject.labels},   {"group", subject.group},
          {"summary", subject.summary}, {"detail", subject.detail},
          {"nodes", subject.nodes},     {"since_ms", subject.since.count()},
          {"muted_by", muted_by}};
}

json silence_json(const silence& entry) {
  return {{"id", entry.id},         {"rule", entry.rule},
          {"labels", entry.labels}, {"until_ms", entry.until.count()},
          {"user", entry.user},     {"reason", entry.reason}};
}

// What the store does not have is added from this node, so the list is of use while the store is down.
json alerts_json(const stored_view& stored, const node_report& own) {
  std::map<std::string, alert> all = stored.state.active;
  const auto add = [&](const node_report& report) {
    for (const alert& each : report.alerts) {
      std::vector<std::string>& nodes = all.try_emplace(each.key(), each).first->second.nodes;
      if (std::ranges::count(nodes, report.name) == 0) nodes.push_back(report.name);
    }
  };
  for (const auto& [id, report] : stored.state.reports) add(report);
  add(own);
  std::vector<const alert*> sorted;
  sorted.reserve(all.size());
  for (const auto& [key, each] : all) sorted.push_back(&each);
  std::ranges::sort(sorted, [](const alert* a, const alert* b) {
    return std::tie(b->is_firing, b->severity, a->rule, a->labels) <
           std::tie(a->is_firing, a->severity, b->rule, b->labels);
  });
  json out = json::array();
  for (const alert* each : sorted)
    out.push_back(alert_json(*each, stored.state.muted_by(*each, stored.now)));
  return out;
}

result<json> list_alerts(alerts_parts& parts, const http_request& /*request*/) {
  const local_view local = *parts.view.get();
  result<stored_view> read =
      parts.has_store() ? read_view(parts.store) : stored_view{.state = local.unstored};
  const std::string problem = read ? local.store_problem.text : read.error().text;
  stored_view stored = read ? *std::move(read) : stored_view{.channels = local.channels};
  json out{
      {"alerts", alerts_json(stored, {.name = parts.node_name, .alerts = local.latest.alerts})},
      {"silences", json::array()},
      {"channels", json::array()},
      {"rules", json::array()},
      {"problem", problem}};
  for (const silence& each : stored.state.silences) {
    if (each.until > stored.now) out["silences"].push_back(silence_json(each));
  }
  for (const channel_line& line : parts.channels) {
    const channel& target = line.target;
    const channel_state& state = stored.channels[target.name()];
    json severities = json::array();
    for (const alert_severity each : target.route.severities) severities.push_back(to_string(each));
    out["channels"].push_back({{"name", target.name()},
                               {"type", to_string(target.kind)},
                               {"severities", severities},
                               {"waiting", state.waiting + line.unstored.get()->size()},
                               {"problem", state.problem}});
  }
  for (const rule_status& each : local.latest.rules) {
    out["rules"].push_back({{"name", each.name},
                            {"condition", each.condition},
                            {"severity", to_string(each.severity)},
                            {"default", each.is_default},
                            {"problem", each.problem}});
  }
  return out;
}

result<history> history_of(const alerts_parts& parts, const std::string& name, std::int64_t limit) {
  if (parts.has_store()) return read_history(parts.store, name, limit);
  history kept = parts.view.get()->unstored_history;
  std::erase_if(kept,
                [&](const history_entry& each) { return !name.empty() && each.rule != name; });
  kept.erase(kept.begin(), kept.end() - std::min(std::ssize(kept), limit));
  return kept;
}

result<json> list_history(alerts_parts& parts, const http_request& request) {
  const auto limit = parse_number<std::int64_t>(request.parameter("limit").value_or("100"));
  if (!limit || *limit < 1 || *limit > 10'000)
    return error{errc::bad_input, "parameter \"limit\": expected 1 to 10000"};
  json out{{"events", json::array()}};
  const result<history> entries =
      history_of(parts, bounded_label(parameter_in(request, "rule")), *limit);
  if (!entries) return entries.error();
  for (const history_entry& each : *entries) {
    out["events"].push_back({{"time_ms", each.time.count()},
                             {"event", each.event},
                             {"rule", each.rule},
                             {"severity", each.severity},
                             {"labels", each.labels},
                             {"detail", each.detail}});
  }
  return out;
}

// A mistyped silence must not succeed. The rule may also be one that only another node has.
error check_silenced_rule(const std::string& pattern, const local_view& local,
                          const ledger& state) {
  const auto is_own = [&](const rule_status& each) { return matches_pattern(pattern, each.name); };
  const auto is_active = [&](const auto& each) {
    return matches_pattern(pattern, each.second.rule);
  };
  if (std::ranges::any_of(local.latest.rules, is_own) ||
      std::ranges::any_of(state.active, is_active))
    return {};
  return {errc::bad_input, concat({"there is no rule '", pattern, "'; see `alerts list --rules`"})};
}

result<silence> silence_in(const http_request& request, const address_pseudonyms& pseudonyms) {
  silence out{.rule = bounded_label(parameter_in(request, "rule")),
              .user = bounded_label(request.user),
              .reason = bounded_text(pseudonyms.apply(parameter_in(request, "reason")))};
  for (const auto& [name, value] : request.parameters) {
    if (name != "label") continue;
    const std::size_t equals = value.find('=');
    if (equals == 0 || equals == std::string::npos || out.labels.size() == 8)
      return error{errc::bad_input, "parameter \"label\": expected NAME=VALUE, up to 8 times"};
    out.labels[bounded_label(value.substr(0, equals))] =
        bounded_label(pseudonyms.apply(value.substr(equals + 1)));
  }
  return out;
}

void record_silence(sql_connection& connection, const stored_view& stored, const char* event,
                    const silence& entry, const std::string& detail) {
  write_ledger(connection, stored.state);
  append_history(connection, {{.time = stored.now,
                               .event = event,
                               .rule = entry.rule,
                               .labels = entry.labels,
                               .detail = concat({entry.id, " ", detail})}});
}

result<json> add_silence(alerts_parts& parts, const http_request& request) {
  result<silence> added = silence_in(request, parts.pseudonyms);
  if (!added) return added.error();
  const auto time = parse_duration(request.parameter("for").value_or("1h"));
  if (!time || *time < std::chrono::seconds(1) || *time > std::chrono::days(90))
    return error{errc::bad_input,
                 "parameter \"for\": expected a duration from 1s to 2160h (s, m, h)"};
  added->id = hex_number(parts.random() >> 16U, 12);
  const local_view local = *parts.view.get();
  error rejection = parts.has_store() ? error{} : check_silenced_rule(added->rule, local, {});
  if (rejection) return rejection;
  const error problem = parts.store.transaction([&](sql_connection& connection) {
    stored_view stored = read_view(connection);
    added->until = stored.now + std::chrono::ceil<store_time>(*time);
    rejection = check_silenced_rule(added->rule, local, stored.state);
    if (!rejection) rejection = stored.state.add_silence(*added, stored.now);
    if (rejection) return;
    parts.pseudonyms.record_key(connection);
    record_silence(connection, stored, "silenced", *added,
                   concat({"for ", duration_text(*time), " by ", added->user,
                           added->reason.empty() ? "" : ": ", added->reason}));
  });
  if (problem || rejection) return problem ? problem : rejection;
  return json{{"silences", json::array({silence_json(*added)})}};
}

result<json> end_silence(alerts_parts& parts, const http_request& request) {
  error rejection{errc::bad_input, "there is no silence with this id; see `alerts list`"};
  if (!parts.has_store()) return rejection;
  const error problem = parts.store.transaction([&](sql_connection& connection) {
    stored_view stored = read_view(connection);
    std::vector<silence>& all = stored.state.silences;
    const auto found = std::ranges::find(all, parameter_in(request, "id"), &silence::id);
    if (found == all.end()) return;
    const silence ended = std::move(*found);
    all.erase(found);
    record_silence(connection, stored, "unsilenced", ended,
                   concat({"by ", bounded_label(request.user)}));
    rejection = {};
  });
  if (problem || rejection) return problem ? problem : rejection;
  return json{{"ended", true}};
}

result<json> test_channel(alerts_parts& parts, const http_request& request) {
  const std::string name = parameter_in(request, "channel");
  const auto name_of = [](const channel_line& line) { return line.name(); };
  const auto found = std::ranges::find(parts.channels, name, name_of);
  if (found == parts.channels.end()) {
    return error{errc::bad_input,
                 concat({"there is no channel '", bounded_label(name), "'; ",
                         parts.channels.empty() ? "add one to alerts.channels" : "there are: ",
                         join(parts.channels, ", ", name_of)})};
  }
  if (auto problem = send_test(parts, found->target)) return problem;
  json out{{"accepted", true}, {"problem", ""}};
  if (parts.view.get()->channels.contains(name) && parts.has_store()) {
    out["problem"] =
        parts.store.transaction([&](sql_connection& each) { resume_channel(each, name); }).text;
  }
  return out;
}

}  // namespace

std::vector<http_route> alert_routes(alerts_parts& parts) {
  const auto handler = [&parts](result<json> (*answer)(alerts_parts&, const http_request&)) {
    return [&parts, answer](const http_request& request, const http_responder& respond) {
      const result<json> body = answer(parts, request);
      if (!body) return respond(error_response(body.error()));
      respond({.body = concat({body->dump(-1, ' ', false, json::error_handler_t::replace), "\n"})});
    };
  };
  const auto required = [](const char* name, const char* description, const char* example) {
    return http_parameter{
        .name = name, .description = description, .required = true, .example = example};
  };
  return {{.path = "/v1/alerts",
           .name = "alerts",
           .description =
               "The pending and firing alerts of the cluster, with silences, channels and rules.",
           .access = http_access::viewer,
           .executor = http_executor::status,
           .handler = handler(list_alerts)},
          {.path = "/v1/alerts/history",
           .name = "alerts",
           .description = "What has fired, was resolved, silenced and sent, the oldest first.",
           .access = http_access::viewer,
           .executor = http_executor::status,
           .parameters = {{.name = "rule", .description = "Only the entries of this rule."},
                          {.name = "limit",
                           .description = "1 to 10000; 100 by default.",
                           .type = "integer"}},
           .handler = handler(list_history)},
          {.method = "POST",
           .path = "/v1/alerts/silence",
           .name = "alerts",
           .description = "Keeps alerts from being notified for some time.",
           .executor = http_executor::control,
           .parameters = {required("rule", "Its name; a star stands for any text.", "memory_high"),
                          {.name = "label",
                           .description = "NAME=VALUE that the alert has; may be repeated."},
                          {.name = "for", .description = "A duration; 1h by default."},
                          {.name = "reason", .description = "For the history."}},
           .handler = handler(add_silence)},
          {.method = "POST",
           .path = "/v1/alerts/unsilence",
           .name = "alerts",
           .description = "Ends a silence.",
           .executor = http_executor::control,
           .parameters = {required("id", "The id of the silence.", "")},
           .handler = handler(end_silence)},
          // It waits for the channel, which must not hold up other orders.
          {.method = "POST",
           .path = "/v1/alerts/test",
           .name = "alerts",
           .description = "Sends a test notification through a channel.",
           .executor = http_executor::work,
           .parameters = {required("channel", "Its name in alerts.channels.", "")},
           .handler = handler(test_channel)}};
}

}  // namespace troupe::alerts
