#include <troupe/support/number_text.hpp>
#include <troupe/tables/saved_text.hpp>
#include <troupe/tracing.hpp>

#include "actors/modules/tracing/waterfall.hpp"
#include "runtime/cli/command_line.hpp"
#include "runtime/modules/tracing/files/trace_file.hpp"
#include "runtime/modules/tracing/trace_reports.hpp"

namespace troupe::cli {
namespace {

using nlohmann::json;
using tracing::report_kind;

std::string count_of(const json& value) { return tracing::count_text(value.get<double>()); }
std::string time_of(const json& milliseconds) {
  return tracing::time_text(
      duration(static_cast<duration::rep>(std::min(milliseconds.get<double>(), 9e12) * 1e6)));
}

void print_list(const json& report, console& io) {
  table rows({{"trace"},
              {"start (UTC)"},
              {"took", true},
              {"spans", true},
              {"request", false, true},
              {"outcome"}});
  for (const json& trace : report.at("traces")) {
    cell outcome{text_of(trace.at("error")), ink::bad};
    if (outcome.text.empty())
      outcome = trace.at("failed_spans") > 0 ? cell{"inner error", ink::doubtful} : cell{"ok"};
    rows.add({{text_of(trace.at("id"))},
              {time_text(trace.at("start_ms")).substr(11)},
              {time_of(trace.at("duration_ms"))},
              {count_of(trace.at("spans"))},
              {text_of(trace.at("name"))},
              outcome});
  }
  const std::size_t shown = report["traces"].size();
  style wide = style_for(io, "auto");
  wide.width = std::max<std::size_t>(wide.width, 110);
  io.out << (shown == 0 ? "No trace is kept that matches.\n" : rows.text(wide, 0));
  if (report.at("matches") > shown)
    io.out << "These are the latest of " << count_of(report["matches"]) << "; see --limit.\n";
}

// The lines of an exception are indented, so that none can pose as a line of the report.
void print_exceptions(const json& report, console& io) {
  bool has_failed = false;
  for (const json& span : report.at("spans")) {
    has_failed |= !text_at(span, "error").empty();
    const std::string exception = span.value("exception", "");
    if (exception.empty()) continue;
    const std::string node = text_at(span, "node");
    io.out << '\n'
           << text_at(span, "service") << (node.empty() ? "" : " on ") << node << ", "
           << text_at(span, "title") << ":\n";
    for (std::string_view rest = exception; !rest.empty();)
      io.out << "  " << clean_text(tables::take_line(rest)) << '\n';
  }
  if (has_failed && report.value("hides_exceptions", false))
    io.out << "Exceptions are shown only with the token of an operator; see --token-file.\n";
}

void print_trace(const json& report, console& io) {
  const std::string text = report.at("text");
  for (std::string_view rest = text; !rest.empty();)
    io.out << clean_text(tables::take_line(rest)) << '\n';
  print_exceptions(report, io);
}

void print_slow(const json& slow, console& io) {
  io.out << '\n'
         << percent_text(slow.at("ratio")) << " of " << text_of(slow.at("name"))
         << " take more than " << time_of(slow.at("threshold_ms"))
         << ". Compared with the others, they\n";
  for (const json& part : slow.at("times"))
    io.out << "  spend " << time_of(part.at("extra_ms")) << " more in " << text_of(part.at("place"))
           << '\n';
  for (const json& trait : slow.at("traits")) {
    io.out << "  have " << text_of(trait.at("trait")) << ": "
           << percent_text(trait.at("among_slow")) << " against "
           << percent_text(trait.at("among_others")) << '\n';
  }
}

void print_latency(const json& report, console& io) {
  constexpr std::size_t max_rows = 30;
  if (report.at("operations").empty())
    return static_cast<void>(io.out << "No trace is kept that matches.\n");
  table rows({{"operation", false, true},
              {"count", true},
              {"failed", true},
              {"p50", true},
              {"p90", true},
              {"p99", true},
              {"own", true},
              {"queue", true},
              {"waiting", true},
              {"critical", true}});
  for (std::size_t index = 0; index < std::min(max_rows, report["operations"].size()); ++index) {
    const json& row = report["operations"][index];
    const std::string service = text_of(row.at("service"));
    const std::string name = text_of(row.at("name"));
    std::vector<cell> cells{
        {name.starts_with(service) ? name : concat({service, ": ", name})},
        {count_of(row.at("count"))},
        {count_of(row.at("failed")), row.at("failed") > 0 ? ink::bad : ink::plain}};
    for (const char* time : {"p50_ms", "p90_ms", "p99_ms", "own_ms", "queued_ms", "waiting_ms"})
      cells.push_back({time_of(row.at(time))});
    cells.push_back({percent_text(row.at("critical_ratio"))});
    rows.add(std::move(cells));
  }
  style wide = style_for(io, "auto");
  wide.width = std::max<std::size_t>(wide.width, 120);
  io.out << rows.text(wide, 0) << "Estimated from " << count_of(report.at("trace_count"))
         << " traces"
         << (report.at("operation_count") > max_rows ? "; --json has more operations.\n" : ".\n");
  for (const json& slow : report.at("slow")) print_slow(slow, io);
}

std::string period_of_suspect(const json& suspect) {
  const std::string since = concat({time_text(suspect.at("since_ms")), " UTC"});
  if (!suspect.at("cause")) return concat({"does not stand out; first seen ", since});
  return concat({"since ", since, suspect.at("has_start") ? "" : " or earlier",
                 suspect.at("over") ? ", ended " : ", last seen ",
                 time_text(suspect.at("last_seen_ms"))});
}

void print_times_spent(const json& report, console& io) {
  if (report.value("comparison", "").empty()) return;
  io.out << '\n' << text_of(report.at("comparison")) << '\n';
  if (report.at("times").empty() || (report.at("known") && report.at("baseline_traces") > 0))
    return;
  table rows({{"where the time goes", false, true}, {"part", true}, {"per request", true}});
  for (const json& row : report.at("times"))
    rows.add({{text_of(row.at("where"))},
              {percent_text(row.at("ratio"))},
              {time_of(row.at("mean_ms"))}});
  io.out << '\n' << rows.text(style_for(io, "auto"), 0);
}

void print_cause(const json& report, console& io) {
  const style look = style_for(io, "auto");
  io.out << paint(look, ink::strong, text_of(report.at("summary"))) << '\n';
  int rank = 0;
  for (const json& suspect : report.at("suspects")) {
    io.out << '\n'
           << ++rank << ". " << text_of(suspect.at("evidence")) << "\n   "
           << period_of_suspect(suspect) << "; it spread as "
           << join(suspect.at("path"), " -> ", text_of) << '\n';
  }
  print_times_spent(report, io);
}

result<json> report_of_file(report_kind kind, const std::string& file, const std::string& baseline,
                            const http_fields& parameters, console& io) {
  result<tracing::trace_query> query = tracing::parse_query(parameters);
  if (!query) return query.error();
  query->texts = tracing::failure_texts::include;  // Whoever has the file can read them.
  result<tracing::trace_file> read = tracing::read_trace_file(file, query->trace);
  if (!read) return read.error();
  if (!baseline.empty()) {
    result<tracing::trace_file> healthy = tracing::read_trace_file(baseline, trace_id{});
    if (!healthy) return healthy.error();
    std::ranges::move(healthy->warnings, std::back_inserter(read->warnings));
    read->content.healthy = std::make_shared<tracing::span_set>(std::move(healthy->content));
  }
  for (const std::string& warning : read->warnings) print_error(io, warning);
  std::vector<tracing::span>& spans = read->content.spans;
  if (query->last) {  // It counts from the end of the file.
    const duration since =
        std::ranges::max_element(spans, {}, &tracing::span::end)->end - *query->last;
    std::erase_if(spans, [&](const tracing::span& each) { return each.end < since; });
  }
  result<json> report = tracing::make_report(kind, *query, std::move(read->content));
  if (report && !read->warnings.empty()) (*report)["warnings"] = read->warnings;
  return report;
}

result<std::string> baseline_file_of(const invocation& call) {
  if (!call.has("--baseline")) return std::string();
  if (call.value("--file").empty())
    return error{errc::bad_input,
                 "--baseline needs --file, since a node has its own baseline; `trace export` saves "
                 "its traces"};
  if (call.value("--baseline").empty() || call.value("--baseline") == call.value("--file"))
    return error{errc::bad_input,
                 "--baseline needs another file than --file, with the traces of a healthy time"};
  return call.value("--baseline");
}

exit_code run_report(report_kind kind, const char* path, const json_printer& print,
                     invocation& call, console& io) {
  const std::string file = call.value("--file");
  const std::string baseline =
      kind == report_kind::cause ? value_or_throw(baseline_file_of(call)) : "";
  const http_fields query = call.query({"--file", "--baseline"});
  const json report = file.empty()
                          ? call.ask("GET", path, query)
                          : value_or_throw(report_of_file(kind, file, baseline, query, io));
  if (!report.at("missing_members").empty())
    call.warn(
        concat({"the spans of these members are missing: ", list_at(report, "missing_members")}));
  return call.present(report, print);
}

exit_code run_export(invocation& call, console& io) {
  io.out << value_or_throw(call.send("GET", "/v1/traces/export", call.query(), {}));
  return exit_code::done;
}

}  // namespace
}  // namespace troupe::cli

void troupe::tracing_commands(cli::command_table& program) {
  using namespace cli;
  const command_adder add = program.family("trace", "Find out why requests are slow or fail",
                                           "  troupe trace why --last 5m",
                                           "`troupe help tracing` is the guide.", remote_traits());
  const parameter_list source{option("--file", "FILE",
                                     "read this file of OTLP, Jaeger, Tempo or Zipkin instead of "
                                     "asking a node; - is the standard input"),
                              flag("--local", "leave out the other members of the node's cluster")};
  const parameter_list selection = joined(
      {source,
       {option("--last", "TIME", "how far to look back; the default is 15m, or all of a file"),
        option("--service", "", "only traces that reach this service")}});
  add("list", "List the latest traces",
      "  troupe trace list --failed\n  troupe trace list --slower-than 250ms",
      joined({selection,
              {flag("--failed", "only traces with a span that has failed"),
               option("--slower-than", "TIME", "only traces that took this long"),
               option("--limit", "N", "at most this many; the default is 20")}}),
      std::bind_front(run_report, report_kind::list, "/v1/traces", cli::print_list));
  add("show", "Show one trace as a waterfall, with its exceptions",
      "  troupe trace show 0af7651916cd43dd8448eb211c80319c",
      joined({source, {argument("id", "", "the trace, or a header traceparent")}}),
      std::bind_front(run_report, report_kind::show, "/v1/traces/show", print_trace));
  add("latency", "Show where the time goes", "  troupe trace latency --service stock", selection,
      std::bind_front(run_report, report_kind::latency, "/v1/traces/latency", print_latency));
  add("why", "Show where failures and delays begin",
      "  troupe trace why --last 5m\n  troupe trace why --file traces.json --baseline "
      "yesterday.json",
      joined({selection,
              {option("--baseline", "FILE", "compare --file with these traces of a healthy time"),
               option("id", "", "only for this trace")}}),
      std::bind_front(run_report, report_kind::cause, "/v1/traces/why", print_cause));
  add("export", "Write the kept traces as OTLP JSON",
      "  troupe trace export --last 1h -o traces.json",
      {option("id", "", "only this trace"),
       option("--last", "TIME", "how far to look back; the default is 15m")},
      run_export)
      .formats = {"json"};
}
