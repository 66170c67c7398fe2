#include "runtime/apps/discovery/cli/question.hpp"

#include <troupe/support/text.hpp>
#include <troupe/support/unicode.hpp>

#include "actors/apps/discovery/pipeline/grammar/grammar.hpp"
#include "actors/apps/discovery/pipeline/questions/hint_text.hpp"
#include "runtime/apps/discovery/cli/commands.hpp"
#include "runtime/apps/discovery/cli/hints.hpp"
#include "runtime/apps/discovery/cli/report/field_text.hpp"
#include "runtime/apps/discovery/cli/report/formatting.hpp"
#include "runtime/apps/discovery/cli/report/group_role.hpp"
#include "runtime/apps/discovery/cli/report/shell_word.hpp"
#include "runtime/apps/discovery/cli/session.hpp"
#include "runtime/apps/discovery/models.hpp"

namespace troupe::cli {

command& add_question(command_table& program, const std::string& name,
                      const std::string& description, const std::string& examples,
                      const parameter_list& parameters,
                      exit_code (*answer)(question_request&, console&),
                      const std::string& default_groups) {
  return program.add({.notes = "Exit codes: 0 found, 1 nothing found or a warning, 2 usage, 3 the "
                               "input cannot be used.",
                      .reads_settings = true},
                     name, description, examples,
                     joined({parameters,
                             {option("--group", "NAME", "Such as UDP/53; else " + default_groups)},
                             log_parameters()}),
                     [answer](invocation& call, console& io) {
                       question_request request{call};
                       const exit_code code = answer(request, io);
                       return code == exit_code::done && request.has_doubtful_input
                                  ? exit_code::some_rejected
                                  : code;
                     });
}

parameter save_hints_option() {
  return option("--save-hints", "FILE", "Append the answer, for `troupe discover --hints`");
}

namespace {

ingest_result read_for_question(const std::string& path, const question_request& request,
                                console& io) {
  progress_line line(io, std::chrono::steady_clock::now());
  std::stop_source stop;
  const auto on_progress = [&](std::uint64_t done, std::uint64_t total) {
    if (io.poll_signal()) stop.request_stop();
    line.show_reading(path, done, total, std::chrono::steady_clock::now());
  };
  const ingest_options reading{.log = request.log,
                               .opens_layers = !request.call.has("--no-layers")};
  auto read = read_capture(path, reading, on_progress, stop.get_token());
  line.clear();
  if (!read && read.error().code == errc::cancelled) throw std::runtime_error(read.error().text);
  if (!read) throw_if(read.error());
  return *std::move(read);
}

traffic_group_ptr group_named(const std::vector<traffic_group_ptr>& groups,
                              const std::string& name) {
  if (name.empty()) return default_group(groups);
  traffic_group_ptr named;
  for (const traffic_group_ptr& group : groups) {
    if (group->messages.empty() || !is_same_name(name, group->name)) continue;
    if (!named || name == group->name) named = group;  // Topics may differ in case only.
  }
  return named;
}

std::vector<traffic_group_ptr> choose_groups(const ingest_result& read, const std::string& path,
                                             const std::string& name, console& io) {
  const auto name_of = [](const traffic_group_ptr& group) { return group->name; };
  const std::string names = truncated(join(read.groups, ", ", name_of), 200);
  const traffic_group_ptr first = group_named(read.groups, name);
  if (!first)
    throw std::runtime_error(concat({path, ": there are no messages", name.empty() ? "" : " of ",
                                     name, "; the groups are ", names}));
  std::vector<traffic_group_ptr> chosen{first};
  if (!name.empty()) return chosen;
  std::ranges::copy_if(read.groups, std::back_inserter(chosen),
                       [&](const traffic_group_ptr& entry) {
                         return entry != first && !entry->messages.empty() &&
                                !is_background(*entry, read.groups) && !is_ciphertext(*entry);
                       });
  if (read.groups.size() > chosen.size())
    print_error(io, concat({path, ": using ", truncated(join(chosen, ", ", name_of), 200),
                            "; --group chooses among ", names}));
  return chosen;
}

}  // namespace

std::vector<traffic_group_ptr> read_all_groups(const std::string& path, const std::string& name,
                                               question_request& request, console& io) {
  const ingest_result read = read_for_question(path, request, io);
  std::vector<traffic_group_ptr> chosen = choose_groups(read, path, name, io);
  // The first note shows a line of the log, which is only of interest if there is a doubt.
  for (const std::string& note : read.report.notes)
    if (!read.report.warnings.empty() || !note.starts_with("line "))
      print_error(io, concat({path, ": ", note}));
  request.has_doubtful_input |= !read.report.warnings.empty();
  if (!read.report.problem.empty()) print_error(io, path + ": " + read.report.problem);
  for (const auto& unused : read.report.rejected)
    print_error(io, path + ": not used: " + unused_text(unused));
  for (const traffic_group_ptr& group : chosen)
    for (const auto& unused : group->unused)
      print_error(io, path + ": not used: " + unused_text(unused));
  return chosen;
}

std::function<format(const traffic_group&)> inference_for(const question_request& request,
                                                          console& io) {
  options settings = request.call.settings();
  throw_if(use_active_versions(settings, io, {"grammar"}));
  for (const auto& warning : detail::model_warnings(settings)) print_error(io, warning);
  const auto model = value_or_throw(detail::configured_grammar_model(settings));
  const work_context work{.effort = quality_mode::accurate,
                          .seed = settings.node.seed,
                          .thorough_checksum_search = request.thorough_checksum_search};
  return [model, work](const traffic_group& group) {
    return grammar::infer_format(group, {}, work, *model);
  };
}

void offer_hints(std::span<const field_hint> hints, const question_request& request,
                 const std::string& capture, const traffic_group& group, console& io) {
  std::vector<std::string> texts;
  for (const field_hint& hint : hints) texts.push_back(questions::hint_text(hint));
  offer_hint_texts(texts, request, capture,
                   group.l4 == transport::none && !group.layers.outer ? "" : group.name, io);
}

void offer_hint_texts(std::span<const std::string> hints, const question_request& request,
                      const std::string& capture, const std::string& group, console& io) {
  if (hints.empty()) return;
  const std::string hints_file = request.call.value("--save-hints");
  const bool saves = !hints_file.empty();
  if (!request.call.as_json()) {
    const auto options =
        join(hints, " \\\n    ", [](const auto& hint) { return "--hint \"" + hint + '"'; });
    io.out << "\nTo have the name in the report and in the exports:\n  troupe discover "
           << shell_word(capture) << (group.empty() ? "" : " --group " + shell_word(group)) << ' '
           << (saves ? "--hints " + shell_word(hints_file) : options) << '\n';
  }
  if (saves) throw_if(save_hints(hints, hints_file));
}

nlohmann::ordered_json hint_json(const field_hint& hint, const questions::value_path& path) {
  return {{"type", hint.type},
          {"offset", hint.offset},
          {"width", hint.width},
          {"field", hint.inferred_name},
          {"order", hint.order == byte_order::big ? "big" : "little"},
          {"signed", hint.number.is_signed},
          {"factor", hint.number.factor},
          {"bias", hint.number.bias},
          {"hint", questions::hint_text(hint)},
          {"path", path.text},
          {"encoding", path.encoding},
          {"offset_in_value", path.text.empty() ? 0 : hint.offset - path.offset}};
}

std::string position_text(const field_hint& hint, const questions::value_path& path) {
  return path.text.empty() ? position_text(hint) : path.text_with(hint);
}

}  // namespace troupe::cli
