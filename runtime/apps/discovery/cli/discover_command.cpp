#include "runtime/apps/discovery/cli/discover_command.hpp"

#include <filesystem>
#include <map>

#include "actors/apps/explanation/decision_json.hpp"
#include "runtime/apps/discovery/cli/commands.hpp"
#include "runtime/apps/discovery/cli/hints.hpp"
#include "runtime/apps/discovery/cli/refine_group.hpp"
#include "runtime/apps/discovery/cli/report/explanation_report.hpp"
#include "runtime/apps/discovery/cli/report/shell_word.hpp"
#include "runtime/apps/discovery/cli/sinks.hpp"
#include "runtime/apps/discovery/explanation_step.hpp"
#include "runtime/apps/discovery/models.hpp"
#include "runtime/apps/discovery/wire/discover_body.hpp"
#include "runtime/cli/kept_findings.hpp"
#include "runtime/config/units.hpp"

namespace troupe::cli {
namespace {

constexpr const char* discover_examples =
    "  troupe discover capture.pcap\n"
    "  troupe discover --mode fast --deadline 100ms --group UDP/53 capture.pcap\n"
    "  troupe discover --hint \"3:2 = temperature le /10\" messages.hex\n"
    "  troupe discover --format ksy --output parsers/ *.pcap\n"
    "  troupe discover --format dot --group TCP/502 capture.pcap | dot -Tsvg > states.svg\n"
    "  troupe discover --refine monday.json --format json -o tuesday.json tuesday.pcap\n"
    "  troupe discover --format dbc --hints known.dbc -o car.dbc candump.log\n"
    "  troupe discover serial.log\n"
    "  tcpdump -U -w - port 502 | troupe discover -";

constexpr const char* hint_notes =
    "A hint is \"[TYPE] OFFSET:WIDTH = NAME [WORD...]\", or has the name of a field instead of the "
    "numbers.\n"
    "Words: be le signed bcd hex decimal float text flags id sequence timestamp bytes /10 *0.5 "
    "-40\n"
    "For bits it is \"[GROUP] 3|10@0+ [M|mPAGE] = NAME [SCALE...]\", with a position as in a DBC "
    "file.\n\n";

typed_command typed_command_of(const invocation& call, const console& io) {
  std::string options;
  for (const command_parameter& entry : log_parameters()) {
    if (!call.has(entry.name)) continue;
    options += concat({" ", entry.name});
    if (entry.form != command_parameter::kind::flag)
      options += concat({" ", shell_word(call.value(entry.name))});
  }
  return {.program = io.program_name,
          .input_options = options,
          .selects_groups = call.has("--group"),
          .is_live = call.has("--interface")};
}

std::unique_ptr<result_sink> sink_for(const invocation& call, output output, const style& style,
                                      const signals::stated_signals& stated, console& io) {
  const bool several = call.values("file").size() > 1;
  if (call.format() == "json") return json_sink(std::move(output), several);
  if (call.format() == "score") return score_sink(std::move(output), several);
  if (call.format() == "proto") return proto_sink(std::move(output));
  if (call.format() == "dbc") return dbc_sink(std::move(output), stated, io);
  if (call.format() == "signals") return signal_values_sink(std::move(output), stated, io);
  static const std::map<std::string, export_target> exports{{"ksy", export_target::kaitai},
                                                            {"lua", export_target::wireshark},
                                                            {"scapy", export_target::scapy},
                                                            {"grammar", export_target::text},
                                                            {"dot", export_target::state_machine}};
  if (const auto kind = exports.find(call.format()); kind != exports.end())
    return export_sink(std::move(output), kind->second);
  return text_sink(std::move(output), style, stated, typed_command_of(call, io));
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
      [context, style](const addition_request& request, const addition_callback& done) {
        const auto explained = detail::explain_in_time(request, context, thread_clock());
        done(wire::addition{to_json(explained), explanation_report(explained, style)});
      };
  return {};
}

void add_stored_formats(const invocation& call, const options& settings,
                        discovery_parameters& parameters) {
  if (!parameters.hints.empty() || !parameters.signals.empty())
    throw std::runtime_error("hints shape a new format, so they cannot go with --refine");
  if (call.values("file").size() > 1)
    throw std::runtime_error("--refine goes on with one file at a time");
  auto stored = read_stored_formats(call.value("--refine"));
  if (!stored) throw std::runtime_error("--refine " + stored.error().text);
  parameters.stored = std::make_shared<const std::vector<stored_format>>(*std::move(stored));
  parameters.grammar = value_or_throw(detail::configured_grammar_model(settings));
}

// Returns the file that the JSON goes to, if it is that of --refine.
std::optional<std::string> replaced_formats_file(const invocation& call) {
  if (!call.has("--refine") || call.format() != "json" || call.value("--output") == "-")
    return std::nullopt;
  std::filesystem::path target = call.value("--output");
  std::error_code missing;
  if (std::filesystem::is_directory(target, missing)) {
    const std::string input = call.value(call.has("--interface") ? "--interface" : "file");
    target /= file_name_of(stem_of(input)) + ".json";
  }
  if (!std::filesystem::equivalent(target, call.value("--refine"), missing)) return std::nullopt;
  return target.string();
}

// Only their update may replace stored formats. It is opened as a single file even in a folder, since such a
// file is not replaced before the whole result is known.
result<output> open_output(const invocation& call, console& io) {
  std::vector<std::string> inputs = call.values("file");
  if (const auto file = replaced_formats_file(call)) return output::open(*file, inputs, io);
  if (call.has("--refine")) inputs.push_back(call.value("--refine"));
  return output::open(call.value("--output"), inputs, io);
}

result<exit_code> discover(const std::vector<discover_extension>& extensions, invocation& call,
                           console& io) {
  require_input(call);
  const auto budget = parse_duration(call.value("--deadline"));
  if (!budget || budget->count() <= 0)
    return error{errc::bad_config, "--deadline " + call.value("--deadline") +
                                       ": expected a time such as 100ms, 5s or 2m"};
  const options settings = embedded_settings(call, io, {"classifier", "grammar"});
  output target = value_or_throw(open_output(call, io));

  discovery_parameters parameters;
  parameters.mode = wire::mode_named(call.value("--mode")).value_or(quality_mode::accurate);
  parameters.level = wire::level_named(call.value("--level", settings.discovery.level))
                         .value_or(validation_level::standard);
  parameters.budget = *budget;
  parameters.live = live_source_of(call);
  parameters.log = log_options_of(call);
  parameters.opens_layers = !call.has("--no-layers");
  parameters.seed = call.has("--seed") ? call.number<std::uint64_t>("--seed") : settings.node.seed;
  parameters.replaces_stored = replaced_formats_file(call).has_value();
  parameters.groups = call.values("--group");
  loaded_hints hints = value_or_throw(load_hints(call.values("--hint"), call.value("--hints")));
  parameters.hints = std::move(hints.fields);
  parameters.signals = std::move(hints.signals);
  if (!call.value("--refine").empty()) add_stored_formats(call, settings, parameters);
  const std::string color = call.value("--color");
  auto style = style_for(io, color == "auto" && !target.is_stream() ? "never" : color);
  style.show_all = call.has("--full");
  style.explain = call.has("--explain");
  if (style.explain && (call.format() == "text" || call.as_json()))
    throw_if(add_explanation(settings, style, parameters));
  for (const discover_extension& extend : extensions)
    extend(call, settings, io, parameters.additions);
  const auto sink = sink_for(call, std::move(target), style, parameters.signals, io);
  return session(io, settings, parameters).run(call.values("file"), *sink);
}

// The `run` of the command, in which `extend_discover` finds the list.
struct discover_run {
  error operator()(command_call& call) const {
    dynamic_cast<invocation&>(call).execute(std::bind_front(discover, extensions));
    return {};
  }

  std::vector<discover_extension> extensions;
};

}  // namespace

void extend_discover(command_table& program, const parameter_list& flags,
                     discover_extension extension) {
  listed_command* const entry = program.find("discover");
  if (entry == nullptr) return;
  entry->declared.run.target<discover_run>()->extensions.push_back(std::move(extension));
  entry->declared.parameters = joined({entry->declared.parameters, flags});
}

void add_discover_command(command_table& program) {
  const parameter_list own{
      option("--mode", "", "How hard to try")
          .among({"fast", "balanced", "accurate"})
          .or_else("accurate"),
      option("--deadline", "TIME", "Time for each group, such as 100ms").or_else("60s"),
      option("--group", "NAME", "Only this group, such as UDP/53; may be repeated").repeated(),
      option("--refine", "FORMAT.json",
             "Go on with the format in this file, as --format json wrote it, instead of beginning "
             "anew"),
      option("--level", "", "How strictly to validate; else as configured")
          .among({"basic", "standard", "strict", "enterprise"}),
      option("-o,--output", "FILE|FOLDER/", "Write there; a folder gets a file per input"),
      seed_option("Of sampling and search; same seed, same answer"),
      color_option(),
      flag("--full", "Also show carriers, constants and rare types in the text report"),
      flag("--explain", "Add evidence, states, times, and what the models looked at"),
      option("--hint", "HINT", "A field that you are sure of; may be repeated").repeated(),
      option("--hints", "FILE", "The same, one on each line, or a DBC file"),
      project_option()};
  const command_traits traits{.notes = concat({hint_notes, exit_codes_help}),
                              .formats = {"text", "json", "score", "grammar", "dot", "ksy", "lua",
                                          "scapy", "proto", "dbc", "signals"},
                              .reads_settings = true};
  program
      .add(traits, "discover", "Find out the format, protocol and validity of captured traffic",
           discover_examples, joined({input_parameters(), own}), {})
      .run = discover_run();
}

}  // namespace troupe::cli
