#include <fmt/core.h>
#include <zlib.h>
#include <troupe/support/clean_text.hpp>
#include <troupe/support/enum_named.hpp>
#include <troupe/support/number_text.hpp>
#include <troupe/support/text.hpp>
#include <troupe/tables/saved_text.hpp>

#include <CLI/CLI.hpp>
#include <csignal>

#include "actors/anomalies/relation_monitor.hpp"
#include "actors/anomalies/table_scores.hpp"
#include "runtime/cli/kept_findings.hpp"
#include "runtime/cli/remote_command.hpp"
#include "runtime/modules/anomalies/cli/replay_report.hpp"
#include "runtime/modules/anomalies/files/number_table.hpp"
#include "runtime/modules/anomalies/files/saved_series.hpp"
#include "runtime/modules/anomalies/files/saved_table.hpp"
#include "runtime/modules/anomalies/incident_forms.hpp"

namespace troupe::anomalies {
namespace {

using cli::console;
using cli::remote_command;
using nlohmann::json;
using incident_keeper = std::function<void(troupe::finding)>;

constexpr std::size_t max_file_mib = 128;
constexpr std::size_t max_notes = 20;
constexpr std::size_t max_listed_rows = 50;
constexpr std::size_t min_table_rows = 10;

// zlib passes on a file that is not compressed as it is.
result<std::string> read_input(const std::string& path) {
  const std::unique_ptr<gzFile_s, int (*)(gzFile)> file(
      gzopen(path == "-" ? "/dev/stdin" : path.c_str(), "rb"), gzclose);
  if (!file) return error{errc::bad_input, std::generic_category().message(errno)};
  std::string bytes;
  std::array<char, 65'536> block{};
  for (int size = 0; (size = gzread(file.get(), block.data(), block.size())) > 0;) {
    bytes.append(block.data(), static_cast<std::size_t>(size));
    if (bytes.size() > max_file_mib << 20U)
      return error{errc::too_large, fmt::format("it has more than {} MiB; split it", max_file_mib)};
  }
  int status = Z_OK;
  gzerror(file.get(), &status);
  if (status == Z_OK) return tables::decode_text(bytes);
  return error{errc::bad_input, status == Z_ERRNO ? std::generic_category().message(errno)
                                                  : "its gzip data is damaged or cut off"};
}

std::string output_format(const remote_command& command) {
  if (command.as_json()) return "json";
  return command.value("format").empty() ? "text" : command.value("format");
}

void print_notes(std::vector<std::string>& notes, const remote_command& command, console& io) {
  notes.erase(std::unique(notes.begin(), notes.end()), notes.end());
  if (notes.size() > max_notes + 1) {
    notes[max_notes] = fmt::format("there are {} more notes", notes.size() - max_notes);
    notes.resize(max_notes + 1);
  }
  for (const std::string& note : notes)
    cli::print_error(io, concat({command.value("file"), ": ", note}));
}

std::string clean_string(const json& value) { return clean_text(value.get<std::string>()); }

void print_incident(const json& found, const saved_recording& source, console& io) {
  const auto second_text = [&](const json& time) {
    const double second =
        std::floor(std::clamp(time.get<double>(), -recording::max_seconds, recording::max_seconds));
    return time_text(second, source);
  };
  const cli::style look = cli::style_for(io, "auto");
  const std::string level = clean_string(found.at("severity"));
  const std::string service = clean_string(found.at("service"));
  io.out << fmt::format(
      "\n{}  {} to {}{}{}\n",
      cli::paint(look, level == "low" || level == "medium" ? cli::ink::doubtful : cli::ink::bad,
                 level),
      second_text(found.at("since")), second_text(found.at("until")),
      found.at("open") ? ", still open" : "", service.empty() ? "" : concat({", in ", service}));
  for (const json& each : found.at("anomalies")) {
    const std::string members = join(each.at("members"), ", ", clean_string);
    const std::string details =
        fmt::format("since {}, confidence {:.2f}{}{}", second_text(each.at("since")),
                    each.at("confidence").get<double>(), members.empty() ? "" : ": ", members);
    io.out << "  " << clean_string(each.at("summary")) << "\n    "
           << cli::paint(look, cli::ink::dim, details) << '\n';
  }
  if (const std::string cause = clean_string(found.at("root_cause")); !cause.empty())
    io.out << "  root cause: " << cause << '\n';
  for (const json& change : found.at("changes"))
    io.out << "  at that time: " << clean_string(change) << '\n';
}

void print_incidents(const json& report, const saved_recording& source,
                     const remote_command& command, console& io) {
  if (output_format(command) == "json") {
    io.out << report.dump(-1, ' ', true) << '\n';
    return;
  }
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

error report_series(std::string_view text, const series_layout& layout,
                    const remote_command& command, console& io, const incident_keeper& keep) {
  const detector_options options{
      .kind = enum_named(command.value("kind"), all_series_kinds).value_or(series_kind::automatic),
      .rule = enum_named(command.value("vote"), all_votes).value_or(vote::weighted),
      .voters = enum_named(command.value("mode"), all_modes).value_or(mode::either),
      .sensitivity = parse_number<double>(command.value("sensitivity")).value_or(1)};
  result<saved_recording> input = read_recording(text, layout);
  if (!input) return input.error();
  const replay_result found = replay(*input, options, [&](std::size_t points) {
    if (io.err_is_terminal) io.err << points << " points\r" << std::flush;
  });
  if (io.err_is_terminal) io.err << fmt::format("{:20}\r", "");
  note_limits(found, input->notes);
  print_notes(input->notes, command, io);
  for (const incident& each : found.incidents)
    if (keep) keep(finding_of(public_form(each)));
  if (output_format(command) == "scores") {
    write_scores(io.out, *input, found);
  } else if (output_format(command) == "html") {
    io.out << replay_page(
        clean_text(std::filesystem::path(command.value("file")).filename().string()), *input,
        found);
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
                    *input, command, io);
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

error report_table(std::string_view text, const series_layout& layout,
                   const remote_command& command, console& io) {
  result<saved_table> saved = read_saved_table(text);
  if (!saved) return saved.error();
  const tables::table& cells = saved->cells;
  if (cells.lines.size() < min_table_rows)
    return {errc::bad_input,
            fmt::format("it has fewer than {} rows, too few to compare", min_table_rows)};
  result<number_table> values =
      read_numbers(cells, {saved->mark ? saved->mark : layout.notation.mark});
  if (!values) return values.error();
  print_notes(saved->notes, command, io);
  print_notes(values->notes, command, io);
  if (io.err_is_terminal) io.err << "Comparing " << cells.lines.size() << " rows...\n";
  const std::vector<row_score> scores = score_rows(values->columns);
  if (output_format(command) == "text") {
    print_outliers(scores, *values, cells.lines, io);
    return {};
  }
  io.out << "anomaly_score\n";
  for (const row_score& row : scores) io.out << score_text(row.score) << '\n';
  return {};
}

// The program blocks these signals for commands that must end in order. This one leaves nothing behind.
void allow_interruption() {
  sigset_t endings;
  sigemptyset(&endings);
  sigaddset(&endings, SIGINT);
  sigaddset(&endings, SIGTERM);
  pthread_sigmask(SIG_UNBLOCK, &endings, nullptr);
}

error report_file(const remote_command& command, console& io, const incident_keeper& keep) {
  const bool is_table = !command.value("table").empty();
  if (is_table && !tables::is_among(output_format(command), "text scores"))
    return {errc::bad_config, "--table has the formats text and scores"};
  const auto notation = tables::notation_options::parse(
      command.value("decimal_mark"), command.value("date_order"), command.value("time_unit"));
  if (!notation) return notation.error();
  series_layout layout{.notation = *notation, .time = command.value("time")};
  for (const auto& [name, value] : command.values())
    if (name == "by" || name == "value")
      (name == "by" ? layout.keys : layout.values).push_back(value);
  allow_interruption();
  const result<std::string> text = read_input(command.value("file"));
  const auto report = [&] {
    return is_table ? report_table(*text, layout, command, io)
                    : report_series(*text, layout, command, io, keep);
  };
  error problem = text ? report() : text.error();
  if (problem) problem.text = concat({command.value("file"), ": ", problem.text});
  return problem;
}

error report_node(remote_command& command, console& io) {
  if (!tables::is_among(output_format(command), "text json"))
    return {errc::bad_config, "--format html and --format scores need a file"};
  const result<json> report = command.call("GET", "/v1/anomalies", {});
  if (!report) return report.error();
  for (const json& metric : report->at("missing_metrics"))
    cli::print_error(io, concat({"the watched metric ", clean_string(metric), " does not exist"}));
  if (const std::size_t count = report->at("unwatched_series"); count > 0)
    cli::print_error(io, fmt::format("{} series are not watched; see anomalies.max_series", count));
  print_incidents(*report, {}, command, io);
  return {};
}

result<cli::exit_code> run_anomalies(const std::shared_ptr<cli::settings_request>& request,
                                     remote_command& command, console& io) {
  // Only keeping findings needs a configuration.
  const auto settings =
      command.app().count("--project") > 0 ? cli::load_settings(*request, io) : loaded_options{};
  if (!settings) return settings.error();
  error problem;
  const auto code = cli::with_findings(settings->values, io, [&](const incident_keeper& keep) {
    problem =
        command.app().count("file") > 0 ? report_file(command, io, keep) : report_node(command, io);
    return cli::exit_code::done;
  });
  if (problem) return problem;
  return code;
}

std::string check_sensitivity(const std::string& text) {
  const double value = parse_number<double>(text).value_or(0);
  return value >= min_sensitivity && value <= max_sensitivity ? ""
                                                              : "expected a number from 0.1 to 10";
}

}  // namespace
}  // namespace troupe::anomalies

void troupe::anomalies_commands(cli::command_table& program) {
  const auto settings = std::make_shared<cli::settings_request>();
  auto& command =
      cli::remote_command::add(program.program, program.chosen, "anomalies",
                               "Find anomalies in a file of metrics, or show those of a node", "",
                               std::bind_front(anomalies::run_anomalies, settings));
  command.app().footer(
      "Examples:\n"
      "  troupe anomalies metrics.csv\n"
      "  troupe anomalies history.csv --time clock --by itemid --value value\n"
      "  troupe anomalies range_query.json --format html > report.html\n"
      "  troupe anomalies customers.csv --table --format scores\n"
      "  troupe anomalies --node http://127.0.0.1:8080\n\n"
      "Exit codes: 0 done, also with incidents, 2 usage, 3 unusable file or no node.");
  CLI::Option* const file = command
                                .parameter("file",
                                           "a table, JSON lines, Influx's lines, or the JSON of "
                                           "Prometheus or CloudWatch; - is standard input")
                                .excludes("--node");
  command.parameter("--format", "the default is text")
      .check(CLI::IsMember({"text", "json", "html", "scores"}))
      ->excludes("--json");
  command.app().get_option("--json")->description("the same as --format json");
  command.flag("--table", "score the rows of a table without time");
  command.app().get_option("--table")->needs(file);
  command.parameters("--by", "a column that says which series a row belongs to, or none");
  command.parameters("--value", "a column to score; the default is all that have numbers");
  for (const char* name : {"--by", "--value"})
    command.app().get_option(name)->needs(file)->excludes("--table");
  const auto for_series = [&](const char* name, const char* description) {
    return command.parameter(name, description).needs(file)->excludes("--table");
  };
  for_series("--time", "the column of the times, by heading or number; rows counts the rows");
  for_series("--kind", "of a counter the growth is watched; the default is auto")
      ->check(CLI::IsMember({"auto", "gauge", "counter"}));
  for_series("--vote", "how the members vote; the default is weighted")
      ->check(CLI::IsMember({"weighted", "majority", "consensus"}));
  for_series("--mode", "which members may raise an alarm; the default is either")
      ->check(CLI::IsMember({"statistics", "ensemble", "either", "both"}));
  for_series("--sensitivity", "0.1 to 10; 2 alarms on half of the evidence")
      ->check(anomalies::check_sensitivity);
  for_series("--date-order", "dmy, mdy or ymd, if the dates leave it open");
  for_series("--time-unit", "ns, us, ms, s, min, h or days, for times that are numbers");
  command.parameter("--decimal-mark", "point or comma, if the numbers leave it open").needs(file);
  cli::add_project_option(command.app(), *settings).needs(file)->excludes("--table");
  cli::add_settings_options(command.app(), *settings);
  for (const char* name : {"--config", "--set", "--config-dir", "--environment"})
    command.app().get_option(name)->needs("--project");
}
