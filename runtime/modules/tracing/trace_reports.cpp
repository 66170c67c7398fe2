#include "runtime/modules/tracing/trace_reports.hpp"

#include <troupe/support/hex.hpp>
#include <troupe/support/number_text.hpp>
#include <troupe/support/setting_text.hpp>
#include <troupe/support/text.hpp>

#include <nlohmann/json.hpp>

#include <algorithm>

#include "actors/modules/tracing/latency.hpp"
#include "actors/modules/tracing/root_cause.hpp"
#include "actors/modules/tracing/service_map.hpp"
#include "actors/modules/tracing/trace_index.hpp"
#include "actors/modules/tracing/waterfall.hpp"
#include "messages/failure_text.hpp"

namespace troupe::tracing {
namespace {

using json = nlohmann::json;

constexpr std::size_t max_listed = 1000;
constexpr std::size_t max_rows = 500;  // operations or links

std::int64_t unix_ms(duration time) { return time / std::chrono::milliseconds(1); }

error apply_parameter(const std::string& name, const std::string& value, trace_query& out) {
  const auto problem = [&](std::string_view expected) {
    return error{errc::bad_input, concat({name, ": expected ", expected})};
  };
  if (name == "service") out.service = value;
  if (name == "last" || name == "slower_than") {
    const auto time = parse_duration(value);
    if (!time) return problem("a time with its unit, such as 250ms, 30s or 15m");
    (name == "last" ? out.last.emplace() : out.slower_than) = *time;
  } else if (name == "limit") {
    out.limit = parse_number<std::size_t>(value).value_or(0);
    if (out.limit == 0 || out.limit > max_listed) return problem("a number from 1 to 1000");
  } else if (name == "id") {
    const result<trace_id> id = parse_trace_id(value);
    if (!id) return id.error();
    out.trace = *id;
  }
  return {};
}

json list_report(const trace_index& traces, const trace_query& query) {
  json rows = json::array();
  std::size_t matches = 0;
  for (std::size_t position = traces.size(); position-- > 0;) {
    const trace_tree tree = traces.at(position);
    const span& root = tree.root();
    const auto errors = std::ranges::count_if(tree.spans, &span::has_failed, &tree_span::data);
    if ((query.only_failed && errors == 0) || root.elapsed() < query.slower_than ||
        ++matches > query.limit)
      continue;
    rows.push_back({{"id", to_string(root.trace)},
                    {"name", root.name()},
                    {"start_ms", unix_ms(root.start)},
                    {"duration_ms", in_milliseconds(root.elapsed())},
                    {"spans", tree.spans.size()},
                    {"failed_spans", errors},
                    {"error", root.has_failed() ? root.error_type() : ""},
                    {"probability", 1 / tree.weight}});
  }
  return {{"traces", std::move(rows)}, {"matches", matches}};
}

json attributes_of(const span& each) {
  json out = json::object();
  const auto add = [&](const attribute_list& attributes) {
    for (const attribute& entry : attributes)
      std::visit([&](const auto& value) { out[entry.key] = value; }, entry.value);
  };
  add(each.source->attributes);
  if (each.details) add(each.details->attributes);
  if (each.status > 0) out["http.response.status_code"] = each.status;
  return out;
}

json trace_report(const trace_tree& tree, failure_texts texts) {
  json rows = json::array();
  for (std::size_t index = 0; index < std::min(tree.spans.size(), max_shown_spans); ++index) {
    const tree_span& each = tree.spans[index];
    const span& data = each.data;
    rows.push_back({{"id", hex_number(data.id(), 16)},
                    {"parent", data.parent == 0 ? "" : hex_number(data.parent, 16)},
                    {"depth", each.depth},
                    {"title", title_of(each)},
                    {"notes", notes_of(tree, index)},
                    {"service", each.service},
                    {"node", each.node},
                    {"version", each.version},
                    {"start_ms", in_milliseconds(data.start - tree.root().start)},
                    {"duration_ms", in_milliseconds(data.elapsed())},
                    {"queued_ms", in_milliseconds(data.queued)},
                    {"critical_ms", in_milliseconds(each.critical)},
                    {"error", data.has_failed() ? data.error_type() : ""},
                    {"attributes", attributes_of(data)}});
    const std::string_view exception = failure_text_of(data);
    if (texts == failure_texts::include && !exception.empty()) rows.back()["exception"] = exception;
  }
  return {{"id", to_string(tree.root().trace)},
          {"probability", 1 / tree.weight},
          {"span_count", tree.spans.size()},
          {"orphans", tree.orphans()},
          {"clock_shift_ms", in_milliseconds(tree.clock_shift)},
          {"spans", std::move(rows)},
          {"hides_exceptions", texts == failure_texts::omit},
          {"text", waterfall_text(tree)}};
}

json slow_json(const slow_requests& slow) {
  json out{{"name", slow.name},
           {"threshold_ms", in_milliseconds(slow.threshold)},
           {"ratio", slow.ratio},
           {"times", json::array()},
           {"traits", json::array()}};
  for (const auto& [place, time] : slow.times)
    out["times"].push_back({{"place", place}, {"extra_ms", in_milliseconds(time)}});
  for (const auto& [text, among_slow, among_others] : slow.traits)
    out["traits"].push_back(
        {{"trait", text}, {"among_slow", among_slow}, {"among_others", among_others}});
  return out;
}

json latency_json(const trace_sequence& traces) {
  const latency_report report = analyse_latency(traces);
  json out{{"operations", json::array()},
           {"operation_count", report.operations.size()},
           {"slow", json::array()}};
  for (const operation_latency& row :
       std::span(report.operations).first(std::min(max_rows, report.operations.size()))) {
    out["operations"].push_back({{"service", row.service},
                                 {"name", row.name},
                                 {"count", row.count},
                                 {"failed", row.failed},
                                 {"p50_ms", in_milliseconds(row.p50)},
                                 {"p90_ms", in_milliseconds(row.p90)},
                                 {"p99_ms", in_milliseconds(row.p99)},
                                 {"own_ms", in_milliseconds(row.own)},
                                 {"queued_ms", in_milliseconds(row.queued)},
                                 {"waiting_ms", in_milliseconds(row.waiting)},
                                 {"critical_ratio", row.critical_ratio}});
  }
  std::ranges::transform(report.slow, std::back_inserter(out["slow"]), slow_json);
  return out;
}

json cause_json(const root_cause& cause) {
  json out{{"known", cause.is_known()}, {"summary", cause.summary}, {"suspects", json::array()}};
  for (const suspect& each : cause.suspects) {
    out["suspects"].push_back({{"service", each.service},
                               {"node", each.node},
                               {"version", each.version},
                               {"cause", each.is_cause},
                               {"evidence", each.evidence},
                               {"path", each.path},
                               {"failed_requests", each.failed_requests},
                               {"slow_requests", each.slow_requests},
                               {"since_ms", unix_ms(each.since.time_since_epoch())},
                               {"last_seen_ms", unix_ms(each.last_seen.time_since_epoch())},
                               {"has_start", each.has_start},
                               {"over", each.is_over}});
  }
  out["baseline_traces"] = cause.baseline_traces;
  out["comparison"] = cause.comparison;
  out["times"] = json::array();
  for (const auto& [where, ratio, mean_ms] : cause.times)
    out["times"].push_back({{"where", where}, {"ratio", ratio}, {"mean_ms", mean_ms}});
  return out;
}

json map_json(const trace_sequence& traces) {
  std::vector<service_link> links = map_services(traces);
  std::ranges::stable_sort(links, std::greater{}, &service_link::calls);
  json out{{"links", json::array()}, {"link_count", links.size()}};
  for (const auto& [caller, callee, calls, failed] :
       std::span(links).first(std::min(max_rows, links.size())))
    out["links"].push_back(
        {{"caller", caller}, {"callee", callee}, {"calls", calls}, {"failed", failed}});
  return out;
}

}  // namespace

result<trace_query> parse_query(const http_fields& parameters) {
  trace_query out;
  for (const auto& [name, value] : parameters) {
    const bool is_flag = name == "failed" || name == "local";
    if (is_flag && value != "true" && value != "false")
      return error{errc::bad_input, concat({name, ": expected true or false"})};
    if (name == "failed") out.only_failed = value != "false";
    if (name == "local") out.is_local = value != "false";
    if (auto problem = apply_parameter(name, value, out)) return problem;
  }
  return out;
}

root_cause explain_traces(const trace_index& traces, span_set& rest, const trace_query& query) {
  const trace_index healthy({}, rest.healthy ? std::move(rest.healthy->spans) : std::vector<span>(),
                            query.service);
  if (const std::optional<trace_tree> named = traces.find(query.trace))
    return find_root_cause(*named, traces.all(), healthy.all());
  root_cause out = find_root_cause(traces.all(), rest.events, healthy.all());
  if (rest.remembered) rest.remembered->date(out);
  return out;
}

result<json> make_report(report_kind kind, const trace_query& query, span_set spans) {
  const trace_index traces(std::move(spans.kept), std::move(spans.spans), query.service);
  const std::optional<trace_tree> named = traces.find(query.trace);
  if (!named && (kind == report_kind::show || query.trace != trace_id{})) {
    return error{errc::bad_input,
                 concat({"there is no trace ", to_string(query.trace),
                         "; it may not have been sampled, or has made room for others"})};
  }
  json out;
  switch (kind) {
    case report_kind::list: out = list_report(traces, query); break;
    case report_kind::show: out = trace_report(named.value(), query.texts); break;
    case report_kind::latency: out = latency_json(traces.all()); break;
    case report_kind::map: out = map_json(traces.all()); break;
    case report_kind::cause: out = cause_json(explain_traces(traces, spans, query));
  }
  out["trace_count"] = traces.size();
  out["missing_members"] = spans.missing_members;
  return out;
}

}  // namespace troupe::tracing
