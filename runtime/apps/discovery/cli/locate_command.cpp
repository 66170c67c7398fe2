#include <troupe/support/clean_text.hpp>
#include <troupe/support/number_text.hpp>
#include <troupe/support/text.hpp>

#include <filesystem>
#include <set>
#include <sstream>

#include "actors/apps/discovery/pipeline/grammar/clocks.hpp"
#include "actors/apps/discovery/pipeline/parser/export_text.hpp"
#include "actors/apps/discovery/pipeline/parser/numbers.hpp"
#include "actors/apps/discovery/pipeline/questions/bus_locate.hpp"
#include "actors/apps/discovery/pipeline/questions/hint_text.hpp"
#include "actors/apps/discovery/pipeline/questions/unrelated_readings.hpp"
#include "runtime/apps/discovery/cli/commands.hpp"
#include "runtime/apps/discovery/cli/hints.hpp"
#include "runtime/apps/discovery/cli/question.hpp"
#include "runtime/apps/discovery/cli/report/field_text.hpp"
#include "runtime/apps/discovery/cli/report/formatting.hpp"
#include "runtime/apps/discovery/cli/report/signal_report.hpp"
#include "runtime/cli/table.hpp"

namespace troupe::cli {
namespace {

const traffic_group& outermost(const traffic_group& group) {
  return group.layers.outer ? outermost(*group.layers.outer) : group;
}

bool is_same_traffic(const traffic_group& left, const traffic_group& right) {
  return left.l4 == transport::can ? right.l4 == transport::can
                                   : outermost(left).name == outermost(right).name;
}

/// When the messages of some groups were captured. Seconds count from the first group and the rest of its traffic,
/// so that stray packets of others do not move them.
struct capture_time {
  explicit capture_time(const std::vector<traffic_group_ptr>& groups)
      : start(groups.front()->start_time), lacks_zone(groups.front()->lacks_time_zone) {
    for (const traffic_group_ptr& group : groups)
      if (is_same_traffic(*groups.front(), *group)) start = std::min(start, group->start_time);
    for (const traffic_group_ptr& group : groups) {
      const std::chrono::duration<double> offset = group->start_time - start;
      const duration last =
          std::ranges::max(group->messages, {}, &message::since_start).since_start;
      first_seconds = std::min(first_seconds, offset.count());
      last_seconds =
          std::max(last_seconds, offset.count() + std::chrono::duration<double>(last).count());
    }
  }

  duration start;
  bool lacks_zone;
  double first_seconds = 0;
  double last_seconds = 0;
};

/// The readings of one quantity, once for each way to understand their times.
using clock_list = std::vector<questions::readings>;

struct quantity_list {
  std::vector<clock_list> quantities = {};
  std::vector<std::string> warnings = {};  // what was guessed or left out
};

/// Times without a zone are local, or else in the zone of a log that names none, which counts as UTC.
/// `text` is that of --values.
result<quantity_list> read_readings(const invocation& call, const std::string& text,
                                    const capture_time& time) {
  const auto options = tables::notation_options::parse(
      call.value("--decimal-mark"), call.value("--date-order"), call.value("--time-unit"));
  if (!options) return options.error();
  const double start = std::chrono::duration<double>(time.start).count();
  auto context = questions::context_of_capture({start, start + time.last_seconds}, *options);
  const std::string file = call.value("--values");
  const bool has_file = !file.empty();
  const auto parse = [&] {
    return has_file ? questions::parse_readings(text, context)
                    : questions::parse_reading(call.value("--name"), call.value("--value"),
                                               call.value("--at"), context);
  };
  auto local = parse();
  const std::string origin = has_file ? file + ": " : "";
  if (!local) return error{local.error().code, origin + local.error().text};
  quantity_list read;
  for (const std::string& warning : local->warnings) read.warnings.push_back(origin + warning);
  context.is_local = false;
  auto shared = parse();
  if (!shared) return error{shared.error().code, origin + shared.error().text};
  for (std::size_t i = 0; i < local->quantities.size(); ++i) {
    clock_list& clocks = read.quantities.emplace_back(1, std::move(local->quantities[i]));
    if (shared->quantities.at(i).seconds == clocks[0].seconds) continue;
    clocks[0].zone = "local";
    if (time.lacks_zone) clocks.emplace_back(std::move(shared->quantities[i])).zone = "shared";
  }
  return read;
}

/// Whether some reading is less than a day away from the capture, or has no time.
bool meets_capture(const quantity_list& read, const capture_time& time) {
  const auto is_near = [&](double seconds) {
    return seconds > time.first_seconds - 86'400 && seconds < time.last_seconds + 86'400;
  };
  return std::ranges::any_of(read.quantities, [&](const clock_list& clocks) {
    return clocks[0].seconds.empty() || std::ranges::any_of(clocks[0].seconds, is_near);
  });
}

struct locate_input {
  std::vector<traffic_group_ptr> groups;
  std::vector<clock_list> quantities;
};

/// Reads the log without printing its notes.
auto start_without_date_order(question_request request, const console& io) {
  std::ostringstream notes;
  console muted{.out = notes, .err = notes, .environment = io.environment};
  request.log.date_order.clear();
  return read_all_groups(request.call.value("file"), request.call.value("--group"), request, muted)
      .front()
      ->start_time;
}

/// --time-unit describes the readings. --date-order describes both files, unless that puts them on different days.
locate_input read_input(question_request& request, console& io) {
  const invocation& call = request.call;
  const std::string path = call.value("file");
  request.log.time_unit.clear();
  auto groups = read_all_groups(path, call.value("--group"), request, io);
  const std::string file = call.value("--values");
  const std::string text = file.empty() ? "" : value_or_throw(read_small_file(file));
  auto read = value_or_throw(read_readings(call, text, capture_time(groups)));
  std::error_code unknown;
  if (!request.log.date_order.empty() && !meets_capture(read, capture_time(groups)) &&
      std::filesystem::is_regular_file(path, unknown) &&
      start_without_date_order(request, io) != groups.front()->start_time) {
    print_error(io, path +
                        ": with --date-order it has none of the days of the readings, so it is "
                        "read again without");
    request.log.date_order.clear();
    request.has_doubtful_input = false;
    groups = read_all_groups(path, call.value("--group"), request, io);
    read = value_or_throw(read_readings(call, text, capture_time(groups)));
  }
  for (const std::string& warning : read.warnings) print_error(io, warning);
  return {std::move(groups), std::move(read.quantities)};
}

std::string outside_text(const std::string& title, std::size_t count, const capture_time& time) {
  const auto start = std::chrono::duration<double>(time.start).count();
  return concat({title, ": ", counted(count, "reading"),
                 " outside of the capture, which runs from ",
                 grammar::date_text(start + time.first_seconds), " to ",
                 grammar::date_text(start + time.last_seconds), " UTC"});
}

/// Removes the readings that lie outside of the capture, and the clocks that then have too few. It is an error if none is left.
error keep_within(clock_list& clocks, const capture_time& time, double max_shift) {
  if (clocks[0].seconds.empty()) return {};
  if (time.first_seconds == time.last_seconds)
    return {errc::bad_input,
            "the messages have no times; give --values a first column `line` in place of the "
            "times, or use --value without --at"};
  const std::string text = outside_text(clocks[0].title, clocks[0].values.size(), time);
  const std::size_t enough = std::min(clocks[0].values.size(), questions::min_tested_readings);
  for (questions::readings& measured : clocks) {
    const auto begin = std::ranges::lower_bound(measured.seconds, time.first_seconds - max_shift) -
                       measured.seconds.begin();
    const auto end = std::ranges::upper_bound(measured.seconds, time.last_seconds + max_shift) -
                     measured.seconds.begin();
    for (auto* column : {&measured.seconds, &measured.values})
      *column = {column->begin() + begin, column->begin() + end};
  }
  // One or two readings fit by chance, so they are no reason to assume the zone of the log.
  const bool has_enough = std::ranges::any_of(
      clocks, [&](const auto& measured) { return measured.values.size() >= enough; });
  std::erase_if(clocks, [&](const questions::readings& measured) {
    return measured.values.size() < (has_enough || measured.zone == "shared" ? enough : 1);
  });
  if (clocks.empty())
    return {errc::bad_input,
            text + "; set TZ to the time zone of the readings, or raise --max-shift"};
  return {};
}

/// Removes the readings in whose lines no message begins, and says so. It is an error if none is left.
error keep_known_lines(questions::readings& measured, const std::vector<traffic_group_ptr>& groups,
                       console& io) {
  std::set<double> known;
  for (const traffic_group_ptr& group : groups)
    for (const message& entry : group->messages) known.insert(static_cast<double>(entry.source));
  const auto is_unknown = [&](double line) { return !known.contains(line); };
  const auto first = std::ranges::find_if(measured.lines, is_unknown);
  if (first == measured.lines.end()) return {};
  const std::string first_text = exact_number(*first);
  std::vector<double> values;
  for (std::size_t i = 0; i < measured.lines.size(); ++i)
    if (!is_unknown(measured.lines[i])) values.push_back(measured.values[i]);
  measured.values = std::move(values);
  const std::size_t unknown = std::erase_if(measured.lines, is_unknown);
  const std::string text =
      concat({measured.title, ": ", counted(unknown, "reading"),
              " for lines in which no message begins, such as line ", first_text,
              "; the lines of a log and the packets of a capture count from 1"});
  if (measured.lines.empty()) return {errc::bad_input, text};
  print_error(io, "not used: " + text);
  return {};
}

using location_list = std::vector<questions::group_location>;

/// Returns the position and the notation.
std::pair<std::string, std::string> reading_texts(const questions::location& found) {
  const field_hint& field = found.field;
  if (found.bits && !found.bits->bits.is_whole_bytes())
    return {"bits " + bit_span_text(found.bits->bits), signal_notation(*found.bits)};
  const std::string position = position_text(field, found.path);
  if (found.path.notation.empty())
    return {position, notation_text(field.kind, field.width, field.order, field.number)};
  return {
      position,
      std::string(trimmed(concat({found.path.notation, " ", parser::scale_text(field.number)})))};
}

std::string condition_of(const questions::location& found) {
  if (!found.bits || !found.bits->page || !found.multiplexer) return found.condition;
  return concat({found.multiplexer->name, " = ", std::to_string(*found.bits->page)});
}

void add_notes(table& rows, const traffic_group& group, const questions::location& found,
               bool has_several_groups) {
  if (has_several_groups && group.l4 != transport::can)
    rows.note("in " + clean_text(group.name), 1);
  if (const std::string condition = condition_of(found); !condition.empty())
    rows.note("in the messages with " + condition, 1);
  if (found.is_reversed)
    rows.note("lowest bit first: reverse the bits of each byte; no hint can say that", 1);
  if (found.match.kind == questions::reading_match::level::correlated)
    rows.note("only moves with the readings: probably another quantity", 1);
  if (found.match.kind == questions::reading_match::level::close)
    rows.note("close to the readings, but not equal", 1);
}

/// Whether unrelated readings match as well in more than 5 % of the trials.
bool is_chance(const questions::location& found) {
  return found.chance_matches.value_or(0) > questions::chance_meter::max_matches;
}

/// Returns why a location is not sure and what to record next, or nothing if no trial has matched as well.
std::string advice_for(const questions::readings& measured, const questions::location& found) {
  if (!found.chance_matches)
    return "One or two readings prove nothing. Record five or more while the value changes.";
  if (*found.chance_matches == 0) return {};
  const std::optional<std::size_t> steps = questions::step_count(questions::thinned(measured));
  const std::string reason =
      steps ? concat({"Readings with ", counted(*steps, "step")}) : "These readings";
  return concat(
      {reason, " cannot decide: unrelated ones of the same shape match as well in ",
       std::to_string(*found.chance_matches), " of ",
       std::to_string(questions::chance_meter::trials), " trials. Record again, and ",
       steps ? "change the value more often, at uneven intervals and to several levels."
             : "take more readings while the value rises and falls several times.",
       std::abs(found.clock_shift) >= 1 ? " If the clocks agree, lower --max-shift." : ""});
}

std::string chance_text(const questions::location& found) {
  if (!found.chance_matches) return "untested";
  return concat({std::to_string(*found.chance_matches), " of ",
                 std::to_string(questions::chance_meter::trials)});
}

std::string shift_text(const questions::readings& measured, const questions::location& found) {
  if (!measured.lines.empty()) return {};
  return concat(
      {found.clock_shift >= 0.5 ? "+" : "", std::to_string(std::lround(found.clock_shift)), " s"});
}

/// Says what was searched.
std::string nothing_text(const clock_list& clocks, const std::vector<traffic_group_ptr>& groups,
                         double max_shift) {
  std::size_t messages = 0;
  for (const traffic_group_ptr& group : groups) messages += group->messages.size();
  const bool has_times = !clocks[0].seconds.empty();
  const std::string zones = join(clocks, " and ", [](const questions::readings& measured) {
    return std::string(measured.zone == "shared" ? "in the zone of the log" : "as written");
  });
  return concat(
      {"No bytes follow these readings better than chance would. The search covered ",
       counted(messages, "message"), " in ", counted(groups.size(), "group"),
       ", by type and all together: the inferred fields, and numbers of 1 to 4 bytes or 12 digits "
       "in the first "
       "256 bytes. ",
       clocks[0].values.size() < 4 ? "Four readings would add " : "It included ",
       "numbers at any bit of messages with a fixed size of up to 64 bytes, and outside of CAN "
       "both orders of bits. ",
       has_times ? concat({"The times were tried ", zones, ", within ", short_number(max_shift, 6),
                           " s. For times without a zone, set TZ. "})
                 : "",
       "It helps to take more readings while the value changes",
       has_times ? ", or to raise --max-shift." : "."});
}

std::string zone_text(const questions::readings& measured, const questions::group_location& best) {
  const bool is_local = measured.zone == "local";
  const std::string_view local = "as local times (TZ)";
  const std::string_view shared = "in the zone of the log";
  std::string text = concat({"This answer takes the times ", is_local ? local : shared, "."});
  if (!best.has_rival_clock) return text;
  return concat({text, " They fit about as well ", is_local ? shared : local,
                 ". To decide, write +01:00 or the like behind them, or Z for the log's zone."});
}

std::string answer_text(const questions::readings& measured, const location_list& locations,
                        const std::string& if_none, bool has_several_groups, const style& style) {
  auto text = paint(style, ink::heading, measured.title) + "  " +
              counted(measured.values.size(), "reading") + '\n';
  if (locations.empty()) return text + paragraph(if_none, style);
  const bool has_paths = std::ranges::any_of(
      locations, [](const auto& entry) { return !entry.found.path.text.empty(); });
  table rows({{"type", false, true},
              {has_paths ? "path or bytes" : "bytes", false, !has_paths},
              {"read as", false, true},
              {"clock", true},
              {"error", true},
              {"sure", true},
              {"by chance", true}});
  for (const auto& [group, found, clock, has_rival_clock] : locations) {
    const auto [position, notation] = reading_texts(found);
    const bool is_can = group->l4 == transport::can;
    const std::string type = found.field.type.empty() && !is_can ? "all" : found.field.type;
    rows.add({{std::string(trimmed(
                  concat({is_can ? group->name : "", " ", is_can && found.bits ? "" : type})))},
              {position, ink::strong},
              {(found.is_reversed ? "reversed " : "") + notation, ink::strong},
              {shift_text(measured, found)},
              {short_number(found.error < measured.resolution / 100 ? 0 : found.error, 2)},
              {percent(found.confidence), score_ink(found.confidence)},
              {chance_text(found)}});
    add_notes(rows, *group, found, has_several_groups);
  }
  text += rows.text(style, 2);
  if (!measured.zone.empty() && locations.front().group->lacks_time_zone)
    text += paragraph(zone_text(measured, locations.front()), style);
  const std::string advice = advice_for(measured, locations.front().found);
  return advice.empty() ? text : text + paragraph(advice, style);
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

/// A hint for bits names its CAN identifier, so that it holds nowhere else.
std::string bits_hint(const traffic_group& group, const signals::bit_signal& source) {
  return questions::signal_hint_text(group.l4 == transport::can ? group.name : "", source);
}

nlohmann::ordered_json locations_json(const questions::readings& measured,
                                      const location_list& locations) {
  auto out = nlohmann::ordered_json::array();
  for (const auto& [group, found, clock, has_rival_clock] : locations) {
    auto& entry = out.emplace_back(hint_json(hint_of(found), found.path));
    entry.update({{"condition", condition_of(found)},
                  {"clock_shift", found.clock_shift},
                  {"error", found.error},
                  {"confidence", found.confidence},
                  {"p_value", found.p_value},
                  {"group", group->name},
                  {"match", std::string(to_string(found.match.kind))},
                  {"advice", advice_for(measured, found)},
                  {"lowest_bit_first", found.is_reversed},
                  {"zone", measured.zone},
                  {"fits_both_zones", has_rival_clock}});
    if (found.chance_matches)
      entry.update({{"chance_matches", *found.chance_matches},
                    {"chance_trials", questions::chance_meter::trials}});
    if (found.bits)
      entry.update(
          {{"signal", signals::bits_text(*found.bits)}, {"hint", bits_hint(*group, *found.bits)}});
    if (found.is_reversed || (!found.path.text.empty() && !found.can_be_hinted)) entry["hint"] = "";
  }
  return out;
}

/// The hints for the best locations, by what --group must say for them.
class located_hints {
 public:
  void add(const questions::readings& measured, const location_list& locations, console& io) {
    const auto& [group, best, clock, has_rival_clock] = locations.front();
    const bool has_rival = std::ranges::any_of(
        locations, [&](const auto& entry) { return entry.group != locations.front().group; });
    if (locations.size() > 1 &&
        (best.best_fit_probability < 0.5 || (has_rival && best.p_value > 0.05)))
      return print_error(io,
                         measured.title + ": several bytes fit; more readings would tell which");
    if (!best.can_be_hinted) return;
    const bool needs_group = (group->l4 != transport::none || group->layers.outer) &&
                             (group->l4 != transport::can || !best.bits);
    std::vector<std::string>& texts = texts_[needs_group ? group->name : ""];
    if (!best.bits) return texts.push_back(questions::hint_text(hint_of(best)));
    for (const auto& source : {best.multiplexer, best.bits}) {
      if (!source) continue;
      const std::string text = bits_hint(*group, *source);
      if (const error conflict = questions::add_signal_hint(text, stated_))
        return print_error(io, "no hint for " + conflict.text);
      if (std::ranges::count(texts, text) == 0) texts.push_back(text);
    }
  }

  void offer(const question_request& request, console& io) const {
    for (const auto& [group, texts] : texts_)
      offer_hint_texts(texts, request, request.call.value("file"), group, io);
  }

 private:
  std::map<std::string, std::vector<std::string>> texts_;
  signals::stated_signals stated_;
};

/// Returns fewer groups if a signal has come.
std::vector<questions::parsed_group> parse_groups(const std::vector<traffic_group_ptr>& groups,
                                                  const question_request& request, console& io) {
  const auto infer = inference_for(request, io);
  std::vector<questions::parsed_group> parsed;
  parsed.reserve(groups.size());
  for (const traffic_group_ptr& group : groups) {
    if (io.poll_signal()) break;
    parsed.push_back({group, questions::parsed_traffic(*group, infer(*group))});
  }
  return parsed;
}

exit_code answer_locate(question_request& request, console& io) {
  const invocation& call = request.call;
  const auto max_shift = call.number<double>("--max-shift");
  auto [groups, quantities] = read_input(request, io);
  const capture_time time(groups);
  if (time.first_seconds < -max_shift && !quantities[0][0].seconds.empty())
    print_error(io, concat({"times in plain seconds count from the first message of ",
                            clean_text(groups.front()->name), "; other groups begin ",
                            std::to_string(std::lround(-time.first_seconds)), " s earlier"}));
  const auto parsed = parse_groups(groups, request, io);
  if (parsed.size() < groups.size()) return exit_code::too_late;
  nlohmann::ordered_json json;
  located_hints hints;
  auto code = exit_code::not_found;
  for (clock_list& clocks : quantities) {
    const std::size_t count = clocks[0].seconds.size();
    if (const auto error = clocks[0].lines.empty() ? keep_within(clocks, time, max_shift)
                                                   : keep_known_lines(clocks[0], groups, io)) {
      print_error(io, error.text);
      if (code != exit_code::done) code = exit_code::bad_input;
      continue;
    }
    if (io.poll_signal()) return exit_code::too_late;
    const auto locations = questions::locate_in_groups(parsed, clocks, time.start, max_shift);
    const questions::readings& measured = clocks[locations.empty() ? 0 : locations[0].clock];
    if (const std::size_t outside = count - measured.seconds.size(); outside > 0)
      print_error(io, "not used: " + outside_text(measured.title, outside, time));
    json[measured.title] = locations_json(measured, locations);
    if (!call.as_json())
      io.out << answer_text(measured, locations, nothing_text(clocks, groups, max_shift),
                            groups.size() > 1, style_for(io, "auto"))
             << std::flush;
    if (locations.empty() || is_chance(locations.front().found)) continue;
    code = exit_code::done;
    hints.add(measured, locations, io);
  }
  if (call.as_json()) io.out << json.dump(2) << '\n';
  hints.offer(request, io);
  return code;
}

}  // namespace

void add_locate_command(command_table& program) {
  command& locate = add_question(
      program, "locate", "Find the bytes that follow the readings of a display or meter",
      "  troupe locate capture.pcap --values readings.csv\n"
      "  troupe locate capture.pcap --value 23.5 --at 12:03 --name temperature",
      {argument("file", "FILE", "Anything that `troupe discover` reads"),
       option("--values", "FILE.csv", "Readings over time"),
       option("--value", "NUMBER", "One reading").excluding({"--values"}),
       option("--at", "TIME", "When it was read; else at any time").needing({"--value"}),
       option("--name", "NAME", "What it is called").or_else("value").needing({"--value"}),
       option("--max-shift", "SECONDS", "By how much the two clocks may differ")
           .between(0.0, 86'400.0)
           .or_else("90"),
       option("--decimal-mark", "point|comma", "Decides what 1,651 and 1.651 are"),
       option("--date-order", "dmy|mdy|ymd", "Decides which day 3/5/2024 is, in both files"),
       option("--time-unit", "ns|us|ms|s|min|h|days",
              "What times in plain numbers count; days are those of spreadsheets"),
       save_hints_option()},
      answer_locate, "all that are no carriers");
  locate.notes =
      concat({"readings.csv has a column for each quantity. Times are local, in the zone of a "
              "log that names none,\nor seconds since the first message:\n"
              "  time,temperature,power\n  12:03:10,23.5,1480\n  12:05:00,24.1,\n\n"
              "A first column `line` in place of the times names the message of each reading by "
              "its line or packet.\n"
              "In the answer, `clock` is what must be added to the times, and `by chance` how many "
              "unrelated\n"
              "readings of the same shape matched as well. `sure` is low then, and for a value "
              "that only moves with\n"
              "the readings. All groups are tried unless --group names one.\n\n",
              locate.notes});
}

}  // namespace troupe::cli
