#include "runtime/modules/discovery/cli/question.hpp"

#include <troupe/support/clean_text.hpp>
#include <troupe/support/text.hpp>

#include <CLI/CLI.hpp>
#include <nlohmann/json.hpp>

#include <iomanip>

#include "actors/discovery/pipeline/grammar/grammar.hpp"
#include "actors/discovery/pipeline/questions/hint_text.hpp"
#include "runtime/modules/discovery/cli/commands.hpp"
#include "runtime/modules/discovery/cli/hints.hpp"
#include "runtime/modules/discovery/cli/report/formatting.hpp"
#include "runtime/modules/discovery/cli/session.hpp"
#include "runtime/modules/discovery/models.hpp"

namespace troupe::cli {

void add_question_options(CLI::App& command, question_request& request, bool gives_hints) {
  command.add_option("--group", request.group, "Such as UDP/53; else the largest one")
      ->type_name("NAME");
  command.add_option("--format", request.format, "What to write")
      ->check(CLI::IsMember({"text", "json"}))
      ->capture_default_str();
  if (gives_hints)
    command
        .add_option("--save-hints", request.hints_file,
                    "Append the answer, for `troupe discover --hints`")
        ->type_name("FILE");
  add_log_options(command, request.log);
  add_settings_options(command, request.settings);
}

result<traffic_group_ptr> read_group(const std::string& path, const std::string& name,
                                     question_request& request, console& io) {
  progress_line line(io, std::chrono::steady_clock::now());
  std::stop_source stop;
  const auto on_progress = [&](std::uint64_t done, std::uint64_t total) {
    if (io.poll_signal()) stop.request_stop();
    line.show_reading(path, done, total, std::chrono::steady_clock::now());
  };
  const auto read = read_capture(path, {.log = request.log}, on_progress, stop.get_token());
  line.clear();
  if (!read) return read.error();
  const auto names = join(read->groups, ", ", [](const auto& group) { return group->name; });
  const auto group = std::ranges::find_if(read->groups, [&](const auto& entry) {
    return !entry->messages.empty() && (name.empty() || equal_ignoring_case(name, entry->name));
  });
  if (group == read->groups.end())
    return error{errc::bad_input,
                 concat({path, ": there are no messages", name.empty() ? "" : " of ", name,
                         "; the groups are ", truncated(names, 200)})};
  if (name.empty() && read->groups.size() > 1)
    print_error(io, path + ": using " + (*group)->name + "; --group chooses among " +
                        truncated(names, 200));
  // The first note shows a line of the log, which is only of interest if there is a doubt.
  for (const std::string& note : read->report.notes)
    if (!read->report.warnings.empty() || !note.starts_with("line "))
      print_error(io, concat({path, ": ", note}));
  request.has_doubtful_input |= !read->report.warnings.empty();
  if (!read->report.problem.empty()) print_error(io, path + ": " + read->report.problem);
  for (const auto* list : {&read->report.rejected, &(*group)->unused})
    for (const auto& unused : *list) print_error(io, path + ": not used: " + unused_text(unused));
  return *group;
}

result<format> infer_for_question(const traffic_group& group, const question_request& request,
                                  const console& io) {
  auto settings = load_settings(request.settings, io);
  if (!settings) return settings.error();
  auto writable = io;
  if (auto problem = use_active_versions(settings->values, writable, {"grammar"})) return problem;
  for (const auto& warning : detail::model_warnings(settings->values))
    print_error(writable, warning);
  const auto model = detail::configured_grammar_model(settings->values);
  if (!model) return model.error();
  const work_context work{.effort = quality_mode::accurate,
                          .seed = settings->values.node.seed,
                          .thorough_checksum_search = request.thorough_checksum_search};
  return grammar::infer_format(group, {}, work, **model);
}

exit_code reject_question(console& io, const error& reason) {
  print_error(io, reason.text);
  return reason.code == errc::bad_config ? exit_code::usage : exit_code::bad_input;
}

error offer_hints(std::span<const field_hint> hints, const question_request& request,
                  const std::string& capture, const traffic_group& group, console& io) {
  if (hints.empty()) return {};
  const bool saves = !request.hints_file.empty();
  if (request.format == "text") {
    const auto options = join(hints, " \\\n    ", [](const auto& hint) {
      return "--hint \"" + questions::hint_text(hint) + '"';
    });
    io.out << "\nTo have the name in the report and in the exports:\n  troupe discover "
           << std::quoted(clean_text(capture))
           << (group.l4 == transport::none ? "" : " --group '" + clean_text(group.name) + "'")
           << ' ' << (saves ? "--hints " + clean_text(request.hints_file) : options) << '\n';
  }
  return saves ? save_hints(hints, request.hints_file) : error{};
}

nlohmann::ordered_json hint_json(const field_hint& hint) {
  return {{"type", hint.type},
          {"offset", hint.offset},
          {"width", hint.width},
          {"field", hint.inferred_name},
          {"order", hint.order == byte_order::big ? "big" : "little"},
          {"signed", hint.number.is_signed},
          {"factor", hint.number.factor},
          {"bias", hint.number.bias},
          {"hint", questions::hint_text(hint)}};
}

}  // namespace troupe::cli
