#include <troupe/support/number_text.hpp>
#include <troupe/support/text.hpp>

#include <CLI/CLI.hpp>
#include <nlohmann/json.hpp>

#include "actors/discovery/pipeline/grammar/clocks.hpp"
#include "actors/discovery/pipeline/parser/export_text.hpp"
#include "actors/discovery/pipeline/questions/locate.hpp"
#include "runtime/cli/table.hpp"
#include "runtime/modules/discovery/cli/commands.hpp"
#include "runtime/modules/discovery/cli/hints.hpp"
#include "runtime/modules/discovery/cli/question.hpp"
#include "runtime/modules/discovery/cli/report/field_text.hpp"
#include "runtime/modules/discovery/cli/report/formatting.hpp"

namespace troupe::cli {
namespace {

struct locate_request : question_request {
  std::string file;
  std::string values_file;
  std::string value;
  std::string time;
  std::string name = "value";
  double max_shift = 90;
  std::string decimal_mark;
  std::string date_order;
  std::string time_unit;
};

double seconds_spanned(const traffic_group& group) {
  return std::chrono::duration<double>(
             std::ranges::max(group.messages, {}, &message::since_start).since_start)
      .count();
}

/// Says on the error stream what was guessed or left out.
result<std::vector<questions::readings>> read_readings(const locate_request& request,
                                                       const traffic_group& group, console& io) {
  const auto options =
      tables::notation_options::parse(request.decimal_mark, request.date_order, request.time_unit);
  if (!options) return options.error();
  const double start = std::chrono::duration<double>(group.start_time).count();
  const auto context =
      questions::context_of_capture({start, start + seconds_spanned(group)}, *options);
  const bool has_file = !request.values_file.empty();
  const auto text = has_file ? read_small_file(request.values_file) : std::string();
  if (!text) return text.error();
  auto read = has_file
                  ? questions::parse_readings(*text, context)
                  : questions::parse_reading(request.name, request.value, request.time, context);
  const std::string origin = has_file ? request.values_file + ": " : "";
  if (!read) return error{read.error().code, origin + read.error().text};
  for (const std::string& warning : read->warnings) print_error(io, origin + warning);
  return std::move(read->quantities);
}

/// Removes the readings that lie outside of the capture, and says so. It is an error if none is left.
error keep_within(questions::readings& measured, const traffic_group& group, double max_shift,
                  console& io) {
  if (measured.seconds.empty()) return {};
  const auto start = std::chrono::duration<double>(group.start_time).count();
  const double span = seconds_spanned(group);
  if (span == 0)
    return {errc::bad_input,
            "the messages have no times; --value without --at looks in all of them"};
  const auto begin =
      std::ranges::lower_bound(measured.seconds, -max_shift) - measured.seconds.begin();
  const auto end =
      std::ranges::upper_bound(measured.seconds, span + max_shift) - measured.seconds.begin();
  const auto outside = measured.seconds.size() - static_cast<std::size_t>(end - begin);
  const auto text = concat({measured.title, ": ", counted(outside, "reading"),
                            " outside of the capture, which runs from ", grammar::date_text(start),
                            " to ", grammar::date_text(start + span), " UTC"});
  if (begin == end)
    return {errc::bad_input,
            text + "; set TZ to the time zone of the readings, or raise --max-shift"};
  if (outside > 0) print_error(io, "not used: " + text);
  for (auto* column : {&measured.seconds, &measured.values})
    *column = {column->begin() + begin, column->begin() + end};
  return {};
}

std::string locations_text(const questions::readings& measured,
                           const std::vector<questions::location>& locations, const style& style) {
  auto text = paint(style, ink::heading, measured.title) + "  " +
              counted(measured.values.size(), "reading") + '\n';
  if (locations.empty())
    return text +
           "  No bytes follow these readings better than chance would. It helps to take more of\n  "
           "them while the value changes, or to raise --max-shift. All inferred fields were "
           "tried,\n  and all other numbers in the first 256 bytes.\n";
  table rows({{"type", false, true},
              {"bytes", false, true},
              {"read as", false, true},
              {"clock", true},
              {"error", true},
              {"sure", true},
              {"by chance", true}});
  for (const auto& found : locations) {
    const auto& field = found.field;
    rows.add({{field.type},
              {position_text(field), ink::strong},
              {notation_text(field.kind, field.width, field.order, field.number), ink::strong},
              {(found.clock_shift >= 0.5 ? "+" : "") +
               std::to_string(std::lround(found.clock_shift)) + " s"},
              {short_number(found.error < measured.resolution / 100 ? 0 : found.error, 2)},
              {percent(found.confidence), score_ink(found.confidence)},
              {percent(std::max(found.p_value, 1e-9))}});
    if (!found.condition.empty()) rows.note("in the messages with " + found.condition, 1);
  }
  return text + rows.text(style, 2);
}

/// A hint holds in all messages of its type. If only some of them followed the readings, its name says so.
field_hint hint_of(const questions::location& found) {
  auto hint = found.field;
  if (found.condition.empty()) return hint;
  auto condition = found.condition;
  if (const auto equals = condition.find(" = "); equals != std::string::npos)
    condition.replace(equals, 3, "_");
  hint.name = parser::unique_names().take(concat({hint.name, "_if_", condition}));
  return hint;
}

nlohmann::ordered_json locations_json(const std::vector<questions::location>& locations) {
  auto out = nlohmann::ordered_json::array();
  for (const auto& found : locations)
    out.emplace_back(hint_json(hint_of(found)))
        .update({{"condition", found.condition},
                 {"clock_shift", found.clock_shift},
                 {"error", found.error},
                 {"confidence", found.confidence},
                 {"p_value", found.p_value}});
  return out;
}

exit_code answer_locate(locate_request& request, console& io) {
  const auto group = read_group(request.file, request.group, request, io);
  if (!group) return reject_question(io, group.error());
  auto quantities = read_readings(request, **group, io);
  if (!quantities) return reject_question(io, quantities.error());
  const auto inferred = infer_for_question(**group, request, io);
  if (!inferred) return reject_question(io, inferred.error());
  const questions::parsed_traffic traffic(**group, *inferred);
  nlohmann::ordered_json json;
  std::vector<field_hint> hints;
  auto code = exit_code::not_found;
  for (auto& measured : *quantities) {
    if (const auto error = keep_within(measured, **group, request.max_shift, io)) {
      const auto rejected = reject_question(io, error);
      if (code != exit_code::done) code = rejected;
      continue;
    }
    if (io.poll_signal()) return exit_code::too_late;
    const auto locations = questions::locate(**group, traffic, measured, request.max_shift);
    json[measured.title] = locations_json(locations);
    if (request.format == "text")
      io.out << locations_text(measured, locations, style_for(io, "auto")) << std::flush;
    if (locations.empty()) continue;
    code = exit_code::done;
    const auto& best = locations.front();
    const bool is_clear = locations.size() == 1 || best.confidence >= 0.5;
    if (best.can_be_hinted && is_clear) hints.push_back(hint_of(best));
    if (!is_clear)
      print_error(io, measured.title + ": several bytes fit; more readings would tell which");
  }
  if (request.format == "json") io.out << json.dump(2) << '\n';
  const auto error = offer_hints(hints, request, request.file, **group, io);
  return error ? reject_question(io, error) : code;
}

}  // namespace

void add_locate_command(CLI::App& program, chosen_command& chosen) {
  auto request = std::make_shared<locate_request>();
  auto& command = *program.add_subcommand(
      "locate", "Find the bytes that follow the readings of a display or meter");
  command.footer(
      concat({"Examples:\n"
              "  troupe locate capture.pcap --values readings.csv\n"
              "  troupe locate capture.pcap --value 23.5 --at 12:03 --name temperature\n\n"
              "readings.csv has a column for each quantity. Times are local, or seconds since the "
              "first message:\n"
              "  time,temperature,power\n  12:03:10,23.5,1480\n  12:05:00,24.1,\n\n"
              "In the answer, `clock` is what must be added to these times, and `by chance` the "
              "chance that unrelated\n"
              "readings would match so well.\n\n",
              question_exit_codes}));
  command.add_option("file", request->file, "Anything that `troupe discover` reads")
      ->required()
      ->type_name("FILE");
  auto* table = command.add_option("--values", request->values_file, "Readings over time")
                    ->type_name("FILE.csv");
  auto* single = command.add_option("--value", request->value, "One reading")
                     ->type_name("NUMBER")
                     ->excludes(table);
  command.add_option("--at", request->time, "When it was read; else at any time")
      ->type_name("TIME")
      ->needs(single);
  command.add_option("--name", request->name, "What it is called")
      ->type_name("NAME")
      ->needs(single);
  command.add_option("--max-shift", request->max_shift, "By how much the two clocks may differ")
      ->type_name("SECONDS")
      ->check(CLI::Range(0.0, 86'400.0))
      ->capture_default_str();
  command.add_option("--decimal-mark", request->decimal_mark, "Decides what 1,651 and 1.651 are")
      ->type_name("point|comma");
  command.add_option("--date-order", request->date_order, "Decides which day 3/5/2024 is")
      ->type_name("dmy|mdy|ymd");
  command
      .add_option("--time-unit", request->time_unit,
                  "What times in plain numbers count; days are those of spreadsheets")
      ->type_name("ns|us|ms|s|min|h|days");
  add_question_options(command, *request, true);
  command.callback([request, &chosen] {
    chosen = [request](console& io) { return request->with_doubts(answer_locate(*request, io)); };
  });
}

}  // namespace troupe::cli
