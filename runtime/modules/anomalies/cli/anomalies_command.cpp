#include <fmt/core.h>
#include <troupe/support/enum_named.hpp>
#include <troupe/support/number_text.hpp>
#include <troupe/support/setting_text.hpp>
#include <troupe/tables/saved_text.hpp>

#include "actors/files/input_file.hpp"
#include "actors/modules/anomalies/relation_monitor.hpp"
#include "actors/modules/anomalies/table_scores.hpp"
#include "runtime/cli/command_line.hpp"
#include "runtime/cli/kept_findings.hpp"
#include "runtime/modules/anomalies/cli/replay_report.hpp"
#include "runtime/modules/anomalies/files/missing_points.hpp"
#include "runtime/modules/anomalies/files/number_table.hpp"
#include "runtime/modules/anomalies/files/saved_series.hpp"
#include "runtime/modules/anomalies/files/saved_table.hpp"
#include "runtime/modules/anomalies/incident_forms.hpp"

namespace troupe::anomalies {
namespace {

using cli::console;
using cli::invocation;
using cli::text_of;
using nlohmann::json;
using incident_keeper = std::function<void(troupe::finding)>;

constexpr std::size_t max_file_mib = 128;
constexpr std::size_t max_notes = 20;
constexpr std::size_t max_listed_rows = 50;
constexpr std::size_t min_table_rows = 10;

void print_notes(std::vector<std::string>& notes, invocation& call) {
  notes.erase(std::unique(notes.begin(), notes.end()), notes.end());
  if (notes.size() > max_notes + 1) {
    notes[max_notes] = fmt::format("there are {} more notes", notes.size() - max_notes);
    notes.resize(max_notes + 1);
  }
  for (const std::string& note : notes) call.warn(concat({call.value("file"), ": ", note}));
}

void print_incident(const json& found, const saved_recording& source, console& io) {
  const auto second_text = [&](const json& time) {
    const double second =
        std::floor(std::clamp(time.get<double>(), -recording::max_seconds, recording::max_seconds));
    return time_text(second, source);
  };
  const cli::style look = cli::style_for(io, "auto");
  const std::string level = text_of(found.at("severity"));
  const std::string service = text_of(found.at("service"));
  io.out << fmt::format(
      "\n{}  {} to {}{}{}\n",
      cli::paint(look, level == "low" || level == "medium" ? cli::ink::doubtful : cli::ink::bad,
                 level),
      second_text(found.at("since")), second_text(found.at("until")),
      found.at("open") ? ", still open" : "", service.empty() ? "" : concat({", in ", service}));
  for (const json& each : found.at("anomalies")) {
    const std::string members = join(each.at("members"), ", ", text_of);
    const std::string details =
        fmt::format("since {}, confidence {:.2f}{}{}", second_text(each.at("since")),
                    each.at("confidence").get<double>(), members.empty() ? "" : ": ", members);
    io.out << "  " << text_of(each.at("summary")) << "\n    "
           << cli::paint(look, cli::ink::dim, details) << '\n';
  }
  if (const std::string cause = text_of(found.at("root_cause")); !cause.empty())
    io.out << "  root cause: " << cause << '\n';
  for (const json& change : found.at("changes"))
    io.out << "  at that time: " << text_of(change) << '\n';
}

void print_incidents(const json& report, const saved_recording& source, invocation& call,
                     console& io) {
  if (call.as_json()) return static_cast<void>(io.out << cli::json_line(report));
  const std::size_t count = report.at("incidents").size();
  io.out << fmt::format("{} incident{} in {} series.{}\n", count, count == 1 ? "" : "s",
                        report.at("series").get<std::size_t>(),
                        count == 0 || source.counts_rows() ? "" : " Times are in UTC.");
  if (const std::string shape = source.shape_text(); !shape.empty()) io.out << shape << '\n';
  for (const json& found : report.at("incidents")) print_incident(found, source, io);
}

void note_limits(const replay_result& found, std::vector<std::string>& notes) {
  if (found.tracks.size() > relation_monitor::max_series)
    notes.push_back(fmt::format("relations are watched among the first {} series",
                                relation_monitor::max_series));
  for (const watched_track& track : found.tracks) {
    const std::string name = tables::quoted_cell(track.name);
    if (track.is_counter)
      notes.push_back(
          fmt::format("{} is read as a counter, by its growth per second; see --kind", name));
    if (std::ranges::none_of(track.points,
                             [](const watched_point& point) { return point.range.has_value(); }))
      notes.push_back(fmt::format(
          "{} is too short to be scored: the first {} points are only learned; --table needs fewer",
          name, series_monitor::warm_up_points));
  }
}

error note_missing_points(saved_recording& input, const invocation& call) {
  missing_options options{call.value("--missing") == "zero"};
  if (const auto step = parse_duration(call.value("--step")))
    options.step_seconds = std::chrono::duration<double>(*step).count();
  const auto notes = account_for_missing_points(
      input, options, [&](double time) { return time_text(time, input); });
  if (!notes) return notes.error();
  std::ranges::copy(*notes, std::back_inserter(input.notes));
  return {};
}

error report_series(std::string_view text, const series_layout& layout, invocation& call,
                    console& io, const incident_keeper& keep) {
  const detector_options options{
      .kind = enum_named(call.value("--kind"), all_series_kinds).value_or(series_kind::automatic),
      .rule = enum_named(call.value("--vote"), all_votes).value_or(vote::weighted),
      .voters = enum_named(call.value("--mode"), all_modes).value_or(mode::either),
      .sensitivity = parse_number<double>(call.value("--sensitivity")).value_or(1)};
  result<saved_recording> input = read_recording(text, layout);
  if (!input) return input.error();
  if (error problem = note_missing_points(*input, call)) return problem;
  const replay_result found =
      replay(*input, options, [&](std::size_t points) { call.progress("points", points, 0); });
  call.out().flush();  // It erases the line of progress.
  note_limits(found, input->notes);
  print_notes(input->notes, call);
  for (const incident& each : found.incidents)
    if (keep) keep(finding_of(public_form(each)));
  if (call.format() == "scores") {
    write_scores(io.out, *input, found);
  } else if (call.format() == "html") {
    io.out << replay_page(clean_text(std::filesystem::path(call.value("file")).filename().string()),
                          *input, found);
  } else {
    std::vector<node_incident> incidents(found.incidents.size());
    std::ranges::transform(found.incidents, incidents.begin(), public_form);
    print_incidents({{"series", found.tracks.size()},
                     {"columns",
                      {{"time", input->time_column},
                       {"by", input->key_columns},
                       {"value", input->value_columns}}},
                     {"notes", input->notes},
                     {"incidents", incidents_json(incidents)}},
                    *input, call, io);
  }
  return {};
}

void print_outliers(const std::vector<row_score>& scores, const number_table& values,
                    const std::vector<std::size_t>& lines, console& io) {
  std::vector<std::size_t> rows;
  for (std::size_t row = 0; row < scores.size(); ++row)
    if (scores[row].score >= alarm_score) rows.push_back(row);
  std::ranges::stable_sort(rows, std::greater(),
                           [&](std::size_t row) { return scores[row].score; });
  io.out << fmt::format("Rows that stand out: {} of {}. --format scores ranks all.\n", rows.size(),
                        scores.size());
  rows.resize(std::min(rows.size(), max_listed_rows));
  for (const std::size_t row : rows) {
    const auto [score, column] = scores[row];
    io.out << fmt::format("  line {}: score {:.2f}, most unusual is {} = {}\n", lines[row], score,
                          values.names[column], value_text(values.columns[column][row]));
  }
}

error report_table(std::string_view text, const series_layout& layout, invocation& call,
                   console& io) {
  result<saved_table> saved = read_saved_table(text);
  if (!saved) return saved.error();
  const tables::table& cells = saved->cells;
  if (cells.lines.size() < min_table_rows)
    return {errc::bad_input,
            fmt::format("it has fewer than {} rows, too few to compare", min_table_rows)};
  result<number_table> values =
      read_numbers(cells, {saved->mark ? saved->mark : layout.notation.mark});
  if (!values) return values.error();
  print_notes(saved->notes, call);
  print_notes(values->notes, call);
  if (io.err_is_terminal) io.err << "Comparing " << cells.lines.size() << " rows...\n";
  const std::vector<row_score> scores = score_rows(values->columns);
  if (call.format() == "text") print_outliers(scores, *values, cells.lines, io);
  for (std::size_t row = 0; call.as_json() && row < scores.size(); ++row)
    call.facts()["rows"].push_back({{"line", cells.lines[row]},
                                    {"score", scores[row].score},
                                    {"most_unusual", values->names.at(scores[row].column)}});
  if (call.format() != "scores") return {};
  io.out << "anomaly_score\n";
  for (const row_score& row : scores) io.out << score_text(row.score) << '\n';
  return {};
}

error report_file(invocation& call, console& io, const incident_keeper& keep) {
  const bool is_table = call.has("--table");
  if (is_table && call.format() == "html")
    return {errc::bad_config, "--table has the formats text, json and scores"};
  const auto notation = tables::notation_options::parse(
      call.value("--decimal-mark"), call.value("--date-order"), call.value("--time-unit"));
  if (!notation) return notation.error();
  series_layout layout{.notation = *notation, .time = call.value("--time")};
  layout.keys = call.values("--by");
  layout.values = call.values("--value");
  const result<std::string> text =
      ingest::read_text_input(call.value("file"), max_file_mib << 20U, "series and tables");
  const auto report = [&] {
    return is_table ? report_table(*text, layout, call, io)
                    : report_series(*text, layout, call, io, keep);
  };
  error problem = text ? report() : text.error();
  if (problem && text) problem.text = concat({call.value("file"), ": ", problem.text});
  return problem;
}

error report_node(invocation& call, console& io) {
  if (!tables::is_among(call.format(), "text json"))
    return {errc::bad_config, "--format html and --format scores need a file"};
  const json report = call.ask("GET", "/v1/anomalies");
  for (const json& metric : report.at("missing_metrics"))
    cli::print_error(io, concat({"the watched metric ", text_of(metric), " does not exist"}));
  if (const std::size_t count = report.at("unwatched_series"); count > 0)
    cli::print_error(io, fmt::format("{} series are not watched; see anomalies.max_series", count));
  print_incidents(report, {}, call, io);
  return {};
}

result<cli::exit_code> run_anomalies(invocation& call, console& io) {
  // Only keeping findings needs a configuration.
  const options settings = call.has("--project") ? call.settings() : options{};
  error problem;
  const auto code = cli::with_findings(settings, io, [&](const incident_keeper& keep) {
    problem = call.has("file") ? report_file(call, io, keep) : report_node(call, io);
    return cli::exit_code::done;
  });
  if (problem) return problem;
  return code;
}

std::string check_series_step(const std::string& text) {
  return parse_duration(text).value_or(duration{0}) >= std::chrono::milliseconds(1)
             ? ""
             : "expected a time of 1ms or more, such as 5m";
}

std::string check_sensitivity(const std::string& text) {
  const double value = parse_number<double>(text).value_or(0);
  return value >= min_sensitivity && value <= max_sensitivity ? ""
                                                              : "expected a number from 0.1 to 10";
}

}  // namespace
}  // namespace troupe::anomalies

void troupe::anomalies_commands(cli::command_table& program) {
  using namespace cli;
  parameter_list of_series{
      option("--by", "", "a column that says which series a row belongs to, or none").repeated(),
      option("--value", "", "a column to score; the default is all that have numbers").repeated(),
      option("--time", "", "the column of the times, by heading or number; rows counts the rows"),
      option("--kind", "", "of a counter the growth is watched")
          .among({"auto", "gauge", "counter"})
          .or_else("auto"),
      option("--missing", "", "what a missing point stands for")
          .among({"gap", "zero"})
          .or_else("gap"),
      option("--step", "", "the time between two points, such as 5m, to find the missing ones")
          .checked_by(anomalies::check_series_step),
      option("--vote", "", "how the members vote")
          .among({"weighted", "majority", "consensus"})
          .or_else("weighted"),
      option("--mode", "", "which members may raise an alarm")
          .among({"statistics", "ensemble", "either", "both"})
          .or_else("either"),
      option("--sensitivity", "", "0.1 to 10; 2 alarms on half of the evidence")
          .checked_by(anomalies::check_sensitivity),
      option("--date-order", "", "dmy, mdy or ymd, if the dates leave it open"),
      option("--time-unit", "", "ns, us, ms, s, min, h or days, for times that are numbers"),
      project_option()};
  for (command_parameter& each : of_series) {
    each.needs = {"file"};
    each.excludes = {"--table"};
  }
  const parameter_list of_file{
      option("file", "FILE",
             "a table, JSON lines, Influx's lines, or the JSON of Prometheus or CloudWatch; - is "
             "standard input")
          .excluding({"--node"}),
      flag("--table", "score the rows of a table without time").needing({"file"}),
      option("--decimal-mark", "", "point or comma, if the numbers leave it open")
          .needing({"file"})};
  parameter_list of_settings = settings_options();
  for (command_parameter& each : of_settings) each.needs = {"--project"};
  // It leaves nothing behind, so a signal may end it at any point.
  program.add(
      {.notes = "Exit codes: 0 done, also with incidents, 2 usage, 3 unusable file or no node.",
       .formats = {"text", "json", "html", "scores"},
       .asks_node = true,
       .reads_settings = true,
       .polls_signals = false},
      "anomalies", "Find anomalies in a file of metrics, or show those of a node",
      "  troupe anomalies metrics.csv\n"
      "  troupe anomalies history.csv --time clock --by itemid --value value\n"
      "  troupe anomalies range_query.json --format html -o report.html\n"
      "  troupe anomalies customers.csv --table --format scores\n"
      "  troupe anomalies --node http://127.0.0.1:8080",
      joined({of_file, of_series, of_settings}), anomalies::run_anomalies);
}
