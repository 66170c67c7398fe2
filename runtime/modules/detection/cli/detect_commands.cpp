// The options and the help of `troupe detect`, `troupe features` and `troupe train forest`.
#include <troupe/detection.hpp>

#include <CLI/CLI.hpp>

#include "runtime/cli/kept_findings.hpp"
#include "runtime/modules/detection/cli/detect_request.hpp"
#include "runtime/modules/detection/model_cli/model_commands.hpp"
#include "runtime/modules/discovery/cli/commands.hpp"

namespace troupe::detection {
namespace {

void add_traffic_options(CLI::App& command, detect_request& request) {
  cli::add_input_options(command, request.files, request.live, request.log, request.settings);
  command.parse_complete_callback({});  // There are further inputs.
  command.get_option("file")->description(
      "Captures, Zeek's logs, Suricata's EVE, NetFlow or IPFIX; - is the standard input");
  command.add_flag("--together", request.is_one_recording,
                   "The files are parts of one recording, oldest first");
  cli::add_settings_options(command, request.settings);
}

void add_detect_command(cli::command_table& commands) {
  auto request = std::make_shared<detect_request>();
  CLI::App& command =
      *commands.program.add_subcommand("detect", "Find floods, scans and other threats in traffic");
  command.footer(
      "Examples:\n"
      "  troupe detect capture.pcap conn.log.gz\n"
      "  troupe detect -i eth0 --format eve >> alerts.json\n"
      "  troupe detect capture.pcap --silence 'kind=scan source=10.0.0.9'\n"
      "  troupe detect today.pcap --baseline clean.pcap\n"
      "  troupe detect --kafka localhost:9092 --topic flows\n\n"
      "Exit codes: 0 done, with or without incidents, 1 done but for what the error\n"
      "stream names, 2 usage or configuration, 3 no input could be used.");
  add_traffic_options(command, *request);
  cli::add_project_option(command, request->settings);
  const auto add_key = [&](const char* name, const std::string& key, const char* type,
                           const char* description) {
    const auto set = [request, key](const std::string& value) {
      request->settings.shortcuts.push_back(key + "=" + value);
    };
    return command.add_option_function<std::string>(name, set, description)->type_name(type);
  };
  for (CLI::Option* stream :
       {add_key("--kafka", "kafka.brokers", "BROKERS", "Read flow records from Kafka"),
        add_key("--topic", "detection.topic", "NAME", "The topic of the records"),
        add_key("--group", "detection.group", "NAME", "The group of consumers"),
        add_key("--netflow", "detection.netflow", "[ADDRESS:]PORT",
                "Listen for NetFlow and IPFIX")})
    stream->excludes("file")->excludes("--interface");
  add_key("--rules", "detection.rules", "FILE", "Own rules, beside the shipped ones");
  add_key("--baseline", "detection.baseline", "FILE", "Learn formats from this clean recording");
  command.add_option("--silence", request->silences, "Raise no such alert; may be repeated")
      ->type_name("CONDITIONS")
      ->allow_extra_args(false);
  command.add_option("--format", request->format, "text by default")
      ->check(CLI::IsMember({"text", "jsonl", "eve"}));
  command.add_option("--color", request->color, "auto by default")
      ->check(CLI::IsMember({"auto", "always", "never"}));
  command
      .add_option("--only", request->only_engine, "All that one engine suspects, without the vote")
      ->check(CLI::IsMember({"rules", "statistics", "ddos", "malware", "forest"}));
  command.add_flag("--explain", request->explains,
                   "Explain the vote, and what the models looked at");
  command.callback([request, &chosen = commands.chosen] {
    chosen = [request](cli::console& io) { return run_detect(*request, io); };
  });
}

void add_features_command(cli::command_table& commands) {
  auto request = std::make_shared<detect_request>();
  request->format = "csv";
  CLI::App& command =
      *commands.program.add_subcommand("features", "Print the features of each flow as CSV");
  command.footer(
      "Examples:\n"
      "  troupe features capture.pcap > rows.csv\n"
      "  troupe features --keys conn.log.gz | head\n"
      "  troupe features --list\n\n"
      "A feature that cannot be known has an empty cell.");
  add_traffic_options(command, *request);
  command.add_flag("--keys", request->shows_keys,
                   "Begin rows with time, addresses and ports, for labelling");
  command.add_flag("--list", request->lists_features, "Explain the features");
  command.callback([request, &chosen = commands.chosen] {
    if (request->files.empty() && request->live.interface.empty() && !request->lists_features)
      throw CLI::RequiredError("file");
    chosen = [request](cli::console& io) { return run_features(*request, io); };
  });
}

void add_train_forest_command(cli::command_table& commands) {
  auto request = std::make_shared<detect_request>();
  CLI::App& command = *commands.program.get_subcommand("train")->add_subcommand(
      "forest", "Fit the isolation forest to your own network");
  command.footer(
      "It needs 2,048 flows and no labels. Record ordinary days.\n\n"
      "Examples:\n"
      "  troupe train forest --together conn.*.log.gz --output office.forest\n"
      "  troupe detect --set detection.forest_model=$PWD/office.forest today.pcap\n"
      "  troupe models add forest office.forest --version 1\n\n"
      "Exit codes: 0 done, 1 done but for what the error stream names, 2 usage or\n"
      "configuration, 3 no forest was written.");
  add_traffic_options(command, *request);
  command.add_option("-o,--output", request->output, "Gets the forest")
      ->type_name("FILE")
      ->required();
  command.add_option("--seed", request->seed, "Of the sample and the trees")->capture_default_str();
  command.callback([request, &chosen = commands.chosen] {
    if (request->files.empty() && request->live.interface.empty()) throw CLI::RequiredError("file");
    chosen = [request](cli::console& io) { return run_train_forest(*request, io); };
  });
}

}  // namespace
}  // namespace troupe::detection

void troupe::detection_commands(cli::command_table& program) {
  detection::add_detect_command(program);
  detection::add_features_command(program);
  detection::add_model_commands(program);
  detection::add_train_forest_command(program);
}
