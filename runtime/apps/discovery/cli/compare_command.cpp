#include <troupe/support/clean_text.hpp>
#include <troupe/support/hex.hpp>
#include <troupe/support/number_text.hpp>
#include <troupe/support/text.hpp>

#include "actors/apps/discovery/pipeline/parser/export_text.hpp"
#include "actors/apps/discovery/pipeline/questions/comparison.hpp"
#include "runtime/apps/discovery/cli/commands.hpp"
#include "runtime/apps/discovery/cli/question.hpp"
#include "runtime/apps/discovery/cli/report/field_text.hpp"
#include "runtime/apps/discovery/cli/report/formatting.hpp"
#include "runtime/apps/discovery/cli/report/shell_word.hpp"
#include "runtime/cli/output.hpp"
#include "runtime/cli/table.hpp"

namespace troupe::cli {
namespace {

using questions::difference;

constexpr std::array change_names{"differs", "moves", "only in"};

struct recorded_states {
  questions::experiment recordings;
  std::vector<std::string> names;           // by state
  std::vector<std::string> paths;           // by recording
  std::vector<std::size_t> message_counts;  // by recording
  std::vector<questions::joined_recordings> groups;
  std::string options;  // for the advised command
};

/// Returns what a group is called in every recording. That of a log begins with the name of its file.
std::string shared_name(const traffic_group& group, const std::string& path) {
  const std::string file = std::filesystem::path(path).filename().string();
  const std::string stem = file.substr(0, file.find('.'));
  const bool has_stem = group.l4 == transport::none && group.name.starts_with(stem);
  return group.name.substr(has_stem ? stem.size() : 0);
}

using recorded_groups = std::vector<std::vector<traffic_group_ptr>>;  // by recording

/// If the states share no group, their first groups are taken for one device, whose port or name has changed.
bool has_renamed_device(const recorded_groups& read, const recorded_states& states) {
  std::map<std::string, std::size_t> state_of_name;
  const transport first_transport = read.front().front()->l4;
  for (std::size_t recording = 0; recording < read.size(); ++recording) {
    if (read[recording].front()->l4 != first_transport) return false;
    const std::size_t state = states.recordings.state_of[recording];
    for (const traffic_group_ptr& group : read[recording]) {
      const std::string name = shared_name(*group, states.paths[recording]);
      if (state_of_name.try_emplace(name, state).first->second != state) return false;
    }
  }
  return first_transport != transport::can;
}

/// Joins the groups of the same name, and those of a renamed device.
void join_groups(const recorded_groups& read, recorded_states& out, console& io) {
  const bool is_renamed = has_renamed_device(read, out);
  if (is_renamed) {
    const auto first_name = [](const auto& groups) { return clean_text(groups.front()->name); };
    print_error(io, concat({"the states share no group, so ", join(read, " and ", first_name),
                            " are taken as one device"}));
  }
  std::map<std::string, std::size_t> index_of;
  for (std::size_t recording = 0; recording < read.size(); ++recording) {
    out.message_counts.push_back(0);
    for (const traffic_group_ptr& group : read[recording]) {
      const bool is_same = is_renamed && group == read[recording][0];
      const std::string name = is_same ? "" : shared_name(*group, out.paths[recording]);
      const auto [entry, is_new] = index_of.try_emplace(name, out.groups.size());
      if (is_new) out.groups.emplace_back();
      out.groups[entry->second].add(*group, recording);
      out.message_counts.back() += group->messages.size();
    }
  }
}

/// Returns the options that a further run needs to read the same files in the same way.
std::string reading_options(const invocation& call) {
  std::string text;
  for (const char* name : {"--group", "--columns", "--data-key", "--encoding", "--time-unit",
                           "--date-order", "--framing", "--tls-keys"})
    if (call.has(name)) text += concat({" ", name, " ", shell_word(call.value(name))});
  for (const char* name : {"--keep-lines", "--no-layers"})
    if (call.has(name)) text += concat({" ", name});
  if (call.value("--name") != "state") text += " --name " + shell_word(call.value("--name"));
  return text;
}

result<recorded_states> read_states(question_request& request, console& io) {
  recorded_states out;
  recorded_groups read;
  for (const auto& argument : request.call.values("file")) {
    std::error_code missing;
    const auto equals =
        std::filesystem::exists(argument, missing) ? std::string::npos : argument.find('=');
    const std::string& path = out.paths.emplace_back(argument.substr(equals + 1));
    auto name =
        clean_text(equals == std::string::npos ? stem_of(path) : argument.substr(0, equals));
    if (equals == std::string::npos && std::ranges::count(out.names, name) > 0)
      name = clean_text(path);
    read.push_back(read_all_groups(path, request.call.value("--group"), request, io));
    const auto state =
        static_cast<std::size_t>(std::ranges::find(out.names, name) - out.names.begin());
    if (state == out.names.size()) out.names.push_back(name);
    out.recordings.state_of.push_back(state);
  }
  if (out.names.size() < 2)
    return error{errc::bad_config, "give captures of at least two different states"};
  out.recordings.state_count = out.names.size();
  out.options = reading_options(request.call);
  join_groups(read, out, io);
  return out;
}

/// Adds the types that some states lack, with the number of their messages in each state.
void add_uneven_types(const recorded_states& states, std::size_t group,
                      const questions::parsed_traffic& traffic, nlohmann::ordered_json& uneven) {
  const questions::joined_recordings& captures = states.groups[group];
  for (const auto& type : traffic.types()) {
    std::vector<std::size_t> counts(states.names.size());
    for (const auto& message : type.messages.occurrences)
      ++counts[states.recordings.state_of[captures.recording_of[message.message]]];
    if (std::ranges::min(counts) > 0) continue;
    uneven[(group == 0 ? "" : clean_text(captures.group.name) + " ") + type.messages.field.type] =
        counts;
  }
}

/// Returns the state with the fewest recordings, other than the last one.
const std::string& next_state(const recorded_states& states) {
  const std::vector<std::size_t>& order = states.recordings.state_of;
  return states.names[std::ranges::min(order, {}, [&](std::size_t state) {
    return std::pair(state == order.back(), std::ranges::count(order, state));
  })];
}

std::string next_text(const recorded_states& states, std::span<const difference> ranked) {
  std::string text =
      concat({"Record `", next_state(states),
              "` once more: what changed with time or by chance will not come back.\n"});
  if (ranked.front().change.kind != questions::change_kind::differs)
    text +=
        "When you record the action, repeat it five times, and look for that number under "
        "`change`.\n";
  text += "  troupe compare";
  for (std::size_t recording = 0; recording < states.paths.size(); ++recording)
    text += " " + shell_word(states.names[states.recordings.state_of[recording]] + "=" +
                             states.paths[recording]);
  return concat({text, " ", shell_word(next_state(states) + "=NEW_FILE"), states.options, "\n"});
}

std::string location_text(const difference& found, const recorded_states& states) {
  std::string type = found.field.type.empty() ? "all" : found.field.type;
  if (states.groups.size() == 1) return type;
  const std::string group = clean_text(states.groups[found.group].group.name);
  return type == "type" || type == "all" ? group : group + " " + type;
}

/// Returns the condition of a candidate, and a message that shows it above its nearest neighbour.
std::string details_text(const difference& found, const recorded_states& states) {
  constexpr std::size_t max_bytes = 24;
  const std::size_t skipped = found.field.offset < max_bytes ? 0 : found.field.offset - 8;
  const auto line = [&](std::span<const std::uint8_t> bytes, std::size_t state) {
    if (bytes.size() <= skipped) return std::string();
    return concat({"    ", skipped > 0 ? "... " : "", hex_bytes(bytes.subspan(skipped), max_bytes),
                   "  ", states.names[state], "\n"});
  };
  return concat({"  ", location_text(found, states), " ", position_text(found.field, found.path),
                 found.condition.empty() ? "" : ": only where ", found.condition,
                 found.role.empty() ? "" : "; it looks like a ", found.role, "\n",
                 line(found.example, found.change.state),
                 line(found.neighbour, found.change.reference)});
}

std::string change_text(const questions::contrast& change) {
  std::string name = change_names.at(static_cast<std::size_t>(change.kind));
  if (change.kind == questions::change_kind::differs) return name;
  return concat({change.kind == questions::change_kind::moves ? name : "new", " ",
                 std::to_string(change.episodes), "x"});
}

std::string ranking_text(std::span<const difference> ranked, const recorded_states& states,
                         const style& style) {
  constexpr std::size_t max_rows = 8;
  const bool has_paths =
      std::ranges::any_of(ranked, [](const auto& found) { return !found.path.text.empty(); });
  std::vector<column> columns{
      {"messages"}, {has_paths ? "path or bytes" : "bytes"}, {"bits"}, {"change"}, {"score", true}};
  for (const auto& name : states.names) columns.push_back({name, false, true});
  table rows(columns);
  std::string details;
  for (std::size_t row = 0; row < std::min(ranked.size(), max_rows); ++row) {
    const difference& found = ranked[row];
    std::vector<cell> cells{{location_text(found, states)},
                            {position_text(found.field, found.path), ink::strong},
                            {found.change.mask != 0 ? "0x" + hex_number(found.change.mask, 2) : ""},
                            {change_text(found.change)},
                            {percent(found.score), score_ink(found.score)}};
    for (const auto& value : found.values) cells.push_back({value});
    rows.add(std::move(cells));
    if (row < 3 && found.score * 20 > ranked.front().score) details += details_text(found, states);
  }
  std::string text = rows.text(style, 2);
  if (ranked.size() > max_rows)
    text += "  and " + std::to_string(ranked.size() - max_rows) + " more (--format json has all)\n";
  return concat({text, "\n", details, "\n"});
}

nlohmann::ordered_json difference_json(const difference& found, const recorded_states& states) {
  nlohmann::ordered_json entry = hint_json(found.field, found.path);
  if (!found.can_be_hinted &&
      (!found.path.text.empty() || found.change.kind == questions::change_kind::only_in))
    entry["hint"] = "";
  entry.update({{"mask", found.change.mask},
                {"values", found.values},
                {"score", found.score},
                {"condition", found.condition},
                {"group", clean_text(states.groups[found.group].group.name)},
                {"change", change_names.at(static_cast<std::size_t>(found.change.kind))},
                {"state", states.names[found.change.state]},
                {"times", found.change.episodes},
                {"evidence", found.change.bits},
                {"role", found.role},
                {"message", to_hex(found.example)},
                {"neighbour", to_hex(found.neighbour)}});
  return entry;
}

std::string searched_text(const recorded_states& states, std::span<const difference> set_aside) {
  const std::string roles = join(set_aside, ", ", [&](const difference& found) {
    return concat({location_text(found, states), " ", position_text(found.field, found.path), " (",
                   found.role, ")"});
  });
  const auto count_text = [](std::size_t count) { return std::to_string(count); };
  return concat({"Searched: ", join(states.message_counts, " and ", count_text), " messages in ",
                 counted(states.groups.size(), "group"), "; their sizes, fields and first ",
                 std::to_string(questions::max_searched_bytes), " bytes.\n",
                 roles.empty() ? "" : "Set aside: " + truncated(roles, 200) + "\n"});
}

std::string answer_text(std::span<const difference> ranked, bool is_sure,
                        std::span<const difference> set_aside, const recorded_states& states,
                        const style& style) {
  const std::string searched = searched_text(states, set_aside);
  if (ranked.empty())
    return concat(
        {"Nothing found: no state has a value or a message of its own, beyond what changes by "
         "itself.\n",
         searched,
         "Record for longer, with the action repeated, and check that the device is in the "
         "recording.\n"});
  return concat(
      {is_sure ? "Sure: the first row follows the state.\n" : "Not sure: these are candidates.\n",
       ranking_text(ranked, states, style), searched, is_sure ? "" : next_text(states, ranked)});
}

/// Offers the hint of the first row if that is sure or `differs`. A type that some state lacks is
/// a finding too, but single new values are none: any two recordings have some.
exit_code offer_answer(std::span<const difference> ranked, bool is_sure, bool has_uneven_types,
                       const recorded_states& states, const question_request& request,
                       console& io) {
  if (ranked.empty()) return exit_code::not_found;
  const difference& first = ranked.front();
  // Noise differs in some of the many classes that are tried, with less evidence than this.
  constexpr double min_class_bits = 2;
  const bool is_answer =
      is_sure || (first.change.kind == questions::change_kind::differs &&
                  (first.condition.empty() || first.change.bits >= min_class_bits));
  if (!is_sure && request.call.has("--save-hints"))
    print_error(io, is_answer && first.can_be_hinted
                        ? "the saved hint is that of the first row, which is not sure"
                        : "no hint is saved, since the answer is not sure");
  if (!is_answer) return has_uneven_types ? exit_code::done : exit_code::not_found;
  const questions::joined_recordings& captures = states.groups[first.group];
  offer_hints({&first.field, first.can_be_hinted ? 1U : 0U}, request,
              states.paths[captures.recording_of.front()], captures.group, io);
  return exit_code::done;
}

exit_code answer_compare(question_request& request, console& io) {
  const recorded_states states = value_or_throw(read_states(request, io));
  const auto infer = inference_for(request, io);
  questions::comparison comparison(states.recordings, states.message_counts);
  auto uneven = nlohmann::ordered_json::object();
  bool has_signal = false;
  const auto is_cancelled = [&] { return has_signal = has_signal || io.poll_signal(); };
  for (std::size_t index = 0; index < states.groups.size(); ++index) {
    const traffic_group& group = states.groups[index].group;
    const questions::parsed_traffic traffic(group, infer(group));
    comparison.add(index, states.groups[index], traffic, is_cancelled);
    if (is_cancelled()) return exit_code::too_late;
    add_uneven_types(states, index, traffic, uneven);
  }
  std::vector<difference> ranked = comparison.ranking();
  const bool is_sure = !ranked.empty() && ranked.front().score >= questions::comparison::sure_score;
  nlohmann::ordered_json json{
      {"states", states.names},
      {"differences", nlohmann::ordered_json::array()},
      {"uneven_types", uneven},
      {"sure", is_sure},
      {"record_next", is_sure ? "" : next_state(states)},
      {"searched", {{"groups", states.groups.size()}, {"messages", states.message_counts}}},
      {"set_aside", nlohmann::ordered_json::array()}};
  for (difference& found : ranked) {
    found.field.name = parser::unique_names().take(request.call.value("--name"));
    for (auto& value : found.values) value = clean_text(value);
    json["differences"].push_back(difference_json(found, states));
  }
  for (difference found : comparison.set_aside()) {
    found.field.name = found.role;
    for (auto& value : found.values) value = clean_text(value);
    json["set_aside"].push_back(difference_json(found, states));
  }
  io.out << (request.call.as_json() ? json.dump(2) + '\n'
                                    : answer_text(ranked, is_sure, comparison.set_aside(), states,
                                                  style_for(io, "auto")));
  return offer_answer(ranked, is_sure, !uneven.empty(), states, request, io);
}

}  // namespace

void add_compare_command(command_table& program) {
  add_question(program, "compare", "Find the bytes or messages that follow a state or an action",
               "  troupe compare lamp_on.pcap lamp_off.pcap --name lamp\n"
               "  troupe compare rest=first.log pedal=second.log rest=third.log",
               {argument("file", "[STATE=]FILE",
                         "The recordings in their order; repeat a STATE if the answer is not sure")
                    .repeated(2, 32),
                option("--name", "NAME", "What the bytes are called in the hint").or_else("state"),
                save_hints_option()},
               answer_compare, "all groups");
}

}  // namespace troupe::cli
