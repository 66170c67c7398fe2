#include "runtime/modules/discovery/cli/discover_command.hpp"

#include <CLI/CLI.hpp>
#include <map>
#include <set>

#include "actors/explanation/decision_json.hpp"
#include "runtime/cli/kept_findings.hpp"
#include "runtime/config/units.hpp"
#include "runtime/modules/discovery/cli/commands.hpp"
#include "runtime/modules/discovery/cli/hints.hpp"
#include "runtime/modules/discovery/cli/refine_group.hpp"
#include "runtime/modules/discovery/cli/report/explanation_report.hpp"
#include "runtime/modules/discovery/cli/sinks.hpp"
#include "runtime/modules/discovery/explanation_step.hpp"
#include "runtime/modules/discovery/models.hpp"
#include "runtime/modules/discovery/wire/discover_body.hpp"

namespace troupe::cli {
namespace {

struct discover_request {
  std::vector<std::string> files;
  live_source live;
  log_options log;
  std::string mode = "accurate";
  std::string deadline = "60s";
  std::string level;
  std::string format = "text";
  std::vector<std::string> groups;
  std::string refine;
  std::string target;
  std::optional<std::uint64_t> seed;
  std::string color = "auto";
  bool full = false;
  bool explain = false;
  std::vector<std::string> hints;
  std::string hints_file;
  settings_request settings;
  std::vector<discover_extension> extensions;
};

struct discover_app : CLI::App {
  explicit discover_app(CLI::App& program)
      : App("Find out the format, protocol and validity of captured traffic", "discover",
            &program) {}

  std::shared_ptr<discover_request> request = std::make_shared<discover_request>();
};

constexpr const char* discover_examples =
    "Examples:\n"
    "  troupe discover capture.pcap\n"
    "  troupe discover --mode fast --deadline 100ms --group UDP/53 capture.pcap\n"
    "  troupe discover --hint \"3:2 = temperature le /10\" messages.hex\n"
    "  troupe discover --format ksy --output parsers/ *.pcap\n"
    "  troupe discover --format dot --group TCP/502 capture.pcap | dot -Tsvg > states.svg\n"
    "  troupe discover --refine monday.json --format json -o tuesday.json tuesday.pcap\n"
    "  troupe discover serial.log\n"
    "  tcpdump -U -w - port 502 | troupe discover -\n\n"
    "A hint is \"[TYPE] OFFSET:WIDTH = NAME [WORD...]\", or has the name of a field instead of the "
    "numbers.\n"
    "Words: be le signed bcd hex decimal float text flags id sequence timestamp bytes /10 *0.5 "
    "-40\n\n";

std::unique_ptr<result_sink> sink_for(const discover_request& request, output output,
                                      const style& style) {
  const bool several = request.files.size() > 1;
  if (request.format == "json") return json_sink(std::move(output), several);
  if (request.format == "score") return score_sink(std::move(output), several);
  static const std::map<std::string, export_target> exports{{"ksy", export_target::kaitai},
                                                            {"lua", export_target::wireshark},
                                                            {"scapy", export_target::scapy},
                                                            {"grammar", export_target::text},
                                                            {"dot", export_target::state_machine}};
  if (const auto kind = exports.find(request.format); kind != exports.end())
    return export_sink(std::move(output), kind->second);
  return text_sink(std::move(output), style);
}

error add_explanation(const options& settings, const style& style,
                      discovery_parameters& parameters) {
  const auto formats = detail::configured_grammar_model(settings);
  if (!formats) return formats.error();
  const auto names = detail::configured_classifier_model(settings);
  if (!names) return names.error();
  explanation::explanation_context context{*names, parameters.stored ? nullptr : *formats};
  if (style.show_all) context.max_format_decisions = 256;
  parameters.additions[wire::addition_kind::explanation].run =
      [context, style](const detail::addition_request& request,
                       const detail::addition_callback& done) {
        const auto explained = detail::explain_in_time(request, context, thread_clock());
        done(wire::addition{to_json(explained), explanation_report(explained, style)});
      };
  return {};
}

exit_code discover(const discover_request& request, console& io) {
  const auto reject = [&](const std::string& reason) {
    print_error(io, reason);
    return exit_code::usage;
  };
  const auto budget = parse_duration(request.deadline);
  if (!budget || budget->count() <= 0) {
    return reject("--deadline " + request.deadline + ": expected a time such as 100ms, 5s or 2m");
  }
  auto loaded = load_settings(request.settings, io);
  if (!loaded) return reject(loaded.error().text);
  auto& settings = *loaded;
  make_embedded(settings);
  use_default_names(settings, io);
  if (const error problem = use_active_versions(settings.values, io, {"classifier", "grammar"}))
    return reject(problem.text);
  auto opened = output::open(request.target, request.files, io);
  if (!opened) return reject(opened.error().text);

  discovery_parameters parameters;
  parameters.mode = wire::mode_named(request.mode).value_or(quality_mode::accurate);
  const auto& level = request.level.empty() ? settings.values.discovery.level : request.level;
  parameters.level = wire::level_named(level).value_or(validation_level::standard);
  parameters.budget = *budget;
  parameters.live = request.live;
  parameters.log = request.log;
  parameters.seed = request.seed.value_or(settings.values.node.seed);
  parameters.groups = request.groups;
  auto hints = load_hints(request.hints, request.hints_file);
  if (!hints) return reject(hints.error().text);
  parameters.hints = *std::move(hints);
  if (!request.refine.empty()) {
    if (!parameters.hints.empty())
      return reject("hints shape a new format, so they cannot go with --refine");
    if (request.files.size() > 1) return reject("--refine goes on with one file at a time");
    auto stored = read_stored_formats(request.refine);
    if (!stored) return reject("--refine " + stored.error().text);
    parameters.stored = std::make_shared<const std::vector<stored_format>>(*std::move(stored));
    auto model = detail::configured_grammar_model(settings.values);
    if (!model) return reject(model.error().text);
    parameters.grammar = *std::move(model);
  }
  const bool to_terminal = opened->is_stream();
  auto style = style_for(io, request.color == "auto" && !to_terminal ? "never" : request.color);
  style.show_all = request.full;
  style.explain = request.explain;
  if (request.explain && (request.format == "text" || request.format == "json")) {
    if (const error problem = add_explanation(settings.values, style, parameters))
      return reject(problem.text);
  }
  for (const discover_extension& extend : request.extensions) {
    if (const error problem = extend(settings.values, style, io, parameters.additions))
      return reject(problem.text);
  }
  const auto sink = sink_for(request, *std::move(opened), style);
  return session(io, settings.values, parameters).run(request.files, *sink);
}

}  // namespace

CLI::App* extend_discover(CLI::App& program, discover_extension extension) {
  if (!is_command(program, "discover")) return nullptr;
  auto* command = dynamic_cast<discover_app*>(program.get_subcommand("discover"));
  if (command != nullptr) command->request->extensions.push_back(std::move(extension));
  return command;
}

void add_discover_command(CLI::App& program, chosen_command& chosen) {
  const auto app = std::make_shared<discover_app>(program);
  auto request = app->request;
  auto& command = *program.add_subcommand(app);
  command.footer(std::string(discover_examples) + exit_codes_help);
  add_input_options(command, request->files, request->live, request->log, request->settings);
  command.add_option("--mode", request->mode, "How hard to try")
      ->check(CLI::IsMember({"fast", "balanced", "accurate"}))
      ->capture_default_str();
  command.add_option("--deadline", request->deadline, "Time for each group, such as 100ms")
      ->type_name("TIME")
      ->capture_default_str();
  command.add_option("--format", request->format, "What to write")
      ->check(CLI::IsMember({"text", "json", "score", "grammar", "dot", "ksy", "lua", "scapy"}))
      ->capture_default_str();
  command
      .add_option("--group", request->groups, "Only this group, such as UDP/53; may be repeated")
      ->type_name("NAME")
      ->allow_extra_args(false);
  command
      .add_option("--refine", request->refine,
                  "Go on with the format in this file, as --format json wrote it, instead of "
                  "beginning anew")
      ->type_name("FORMAT.json");
  command.add_option("--level", request->level, "How strictly to validate; else as configured")
      ->check(CLI::IsMember({"basic", "standard", "strict", "enterprise"}));
  command.add_option("-o,--output", request->target, "Write there; a folder gets a file per input")
      ->type_name("FILE|FOLDER/");
  command.add_option("--seed", request->seed, "Of sampling and search; same seed, same answer")
      ->type_name("N");
  command.add_option("--color", request->color, "Colours in the text report")
      ->check(CLI::IsMember({"auto", "always", "never"}))
      ->capture_default_str();
  command.add_flag("--full", request->full, "Leave nothing out of the text report");
  command.add_flag("--explain", request->explain,
                   "Add evidence, states, times, and what the models looked at");
  command.add_option("--hint", request->hints, "A field that you are sure of; may be repeated")
      ->type_name("HINT")
      ->allow_extra_args(false);
  command.add_option("--hints", request->hints_file, "The same, one on each line")
      ->type_name("FILE");
  add_project_option(command, request->settings);
  add_settings_options(command, request->settings);
  command.callback(
      [request, &chosen] { chosen = [request](console& io) { return discover(*request, io); }; });
}

}  // namespace troupe::cli
