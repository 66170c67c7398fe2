#include <CLI/CLI.hpp>

#include "runtime/cli/kept_findings.hpp"
#include "runtime/modules/discovery/cli/commands.hpp"
#include "runtime/modules/discovery/cli/explained_flows.hpp"
#include "runtime/modules/discovery/models.hpp"

namespace troupe::cli {
namespace {

struct classify_request {
  std::vector<std::string> files;
  live_source live;
  log_options log;
  std::string format = "text";
  std::string target;
  std::string color = "auto";
  bool explain = false;
  settings_request settings;
};

constexpr const char* classify_examples =
    "Examples:\n"
    "  troupe classify capture.pcap\n"
    "  troupe classify --interface eth0 --filter 'not port 22'\n"
    "  tcpdump -U -w - | troupe classify -\n"
    "  troupe classify --format jsonl *.pcap | jq -r .label | sort | uniq -c\n\n"
    "A flow is named only when the model is sure enough; others are \"unknown\" (label null),\n"
    "and grouped by likeness. `troupe train classifier --add` teaches your own names.\n\n";

exit_code classify(const classify_request& request, console& io) {
  auto loaded = load_settings(request.settings, io);
  if (!loaded) {
    print_error(io, loaded.error().text);
    return exit_code::usage;
  }
  auto& settings = *loaded;
  make_embedded(settings);
  use_default_names(settings, io);
  if (const error problem = use_active_versions(settings.values, io, {"classifier"})) {
    print_error(io, problem.text);
    return exit_code::usage;
  }
  auto opened = output::open(request.target, request.files, io);
  if (!opened) {
    print_error(io, opened.error().text);
    return exit_code::usage;
  }
  auto flow_output = *std::move(opened);
  discovery_parameters parameters;
  parameters.seed = settings.values.node.seed;
  parameters.live = request.live;
  parameters.log = request.log;
  parameters.only_stages = {stage_id::classifier};
  const auto color = request.color == "auto" && !flow_output.is_stream() ? "never" : request.color;
  auto style = style_for(io, color);
  // Nothing is cut for a program or a file.
  constexpr std::size_t unlimited_width = 1000;
  if (!io.out_is_terminal || !flow_output.is_stream()) style.width = unlimited_width;
  const auto model =
      request.explain ? detail::configured_classifier_model(settings.values) : nullptr;
  if (!model) {
    print_error(io, model.error().text);
    return exit_code::usage;
  }
  const auto sink =
      explained_flows_sink(std::move(flow_output), style, request.format == "jsonl", *model);
  return session(io, settings.values, parameters).run(request.files, *sink);
}

}  // namespace

void add_classify_command(CLI::App& program, chosen_command& chosen) {
  auto request = std::make_shared<classify_request>();
  auto& command = *program.add_subcommand("classify", "Name the protocol of each flow");
  command.footer(std::string(classify_examples) + exit_codes_help);
  add_input_options(command, request->files, request->live, request->log, request->settings);
  command.add_option("--format", request->format, "What to write")
      ->check(CLI::IsMember({"text", "jsonl"}))
      ->capture_default_str();
  command.add_option("-o,--output", request->target, "Write there; a folder gets a file per input")
      ->type_name("FILE|FOLDER/");
  command.add_option("--color", request->color, "Colours in the table")
      ->check(CLI::IsMember({"auto", "always", "never"}))
      ->capture_default_str();
  command.add_flag("--explain", request->explain, "Add what the model looked at in each flow");
  add_project_option(command, request->settings);
  add_settings_options(command, request->settings);
  command.callback(
      [request, &chosen] { chosen = [request](console& io) { return classify(*request, io); }; });
}

}  // namespace troupe::cli
