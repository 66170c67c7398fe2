// The options and the help of `troupe detect`, `troupe hunt`, `troupe features` and `troupe train forest`.
#include <troupe/detection.hpp>

#include "runtime/apps/detection/cli/detect_request.hpp"
#include "runtime/apps/detection/model_cli/model_commands.hpp"
#include "runtime/apps/discovery/cli/commands.hpp"
#include "runtime/cli/kept_findings.hpp"

namespace troupe::detection {
namespace {

using cli::flag;
using cli::option;

cli::parameter_list with_traffic(const cli::parameter_list& own) {
  return cli::joined(
      {{cli::argument(
            "file", "FILE",
            "Captures, logs, tables or exports of flows, or folders; - is the standard input")
            .repeated()},
       cli::flow_parameters(),
       {option("--home", "NETWORKS",
               "Your own networks, with commas; by default the private ranges")
            .overriding([](const std::string& text) {
              return cli::name_list{"detection.home=[\"" + text + "\"]"};
            })},
       {option("--time-zone", "NAME", "Of the dates in tables of nfdump and Argus; by default UTC")
            .setting("detection.time_zone")},
       {option("--decimal-mark", "", "Decides what 1,651 is in a table of flows")
            .among({"point", "comma"})},
       {flag("--together", "The files are parts of one recording")},
       own});
}

// What `detect` and `hunt` have in common.
cli::parameter_list with_engines(const cli::parameter_list& own) {
  const cli::name_list inputs{"file", "--interface"};
  const cli::parameter_list shared{
      cli::project_option(),
      option("--kafka", "BROKERS", "Read flow records from Kafka")
          .setting("kafka.brokers")
          .excluding(inputs),
      option("--topic", "NAME", "The topic of the records")
          .setting("detection.topic")
          .excluding(inputs),
      option("--group", "NAME", "The group of consumers")
          .setting("detection.group")
          .excluding(inputs),
      option("--netflow", "[ADDRESS:]PORT", "Listen for NetFlow and IPFIX")
          .setting("detection.netflow")
          .excluding(inputs),
      option("--rules", "FILE", "Own rules, beside the shipped ones").setting("detection.rules"),
      option("--indicators", "FILE", "A list of addresses, domains and URLs; may be repeated")
          .repeated(),
      option("--indicator-column", "[LIST=]COLUMN", "Read this heading or number; may be repeated")
          .repeated(),
      option("--suricata", "RULES", "Run the installed Suricata with these rules on each capture")
          .excluding({"--interface", "--kafka", "--netflow"}),
      option("--suricata-config", "FILE", "Its suricata.yaml, if that is not the installed one"),
      option("--suricata-timeout", "SECONDS", "How long it may take for one capture")
          .between(1U, 86'400U)
          .or_else("600"),
      option("--baseline", "FILE", "Learn formats from this clean recording")
          .setting("detection.baseline"),
      option("--silence", "CONDITIONS", "Raise no such alert; may be repeated").repeated(),
      cli::color_option(),
      option("--only", "", "All that one engine suspects, without the vote")
          .among({"rules", "statistics", "ddos", "malware", "forest", "indicators"})};
  return with_traffic(cli::joined({shared, own}));
}

detect_request request_with_engines(const cli::invocation& call) {
  detect_request request = request_of(call);
  request.color = call.value("--color");
  request.only_engine = call.value("--only");
  request.silences = call.values("--silence");
  request.indicators = call.values("--indicators");
  request.indicator_columns = call.values("--indicator-column");
  request.suricata = {call.value("--suricata"), call.value("--suricata-config"),
                      std::chrono::seconds(call.number<unsigned>("--suricata-timeout"))};
  if (call.has("--suricata") ? request.files.empty() : call.has("--suricata-config"))
    call.reject("Suricata needs --suricata RULES and the file of a capture");
  return request;
}

cli::exit_code hunt_threats(cli::invocation& call, cli::console& io) {
  detect_request request = request_with_engines(call);
  hunt_query query{.limit = call.number<std::size_t>("--top"),
                   .is_below_alert = call.has("--below-alert")};
  if (call.has("--host")) {
    query.host = address::parse(call.value("--host"));
    if (!query.host) call.reject("--host takes one IP address, such as 10.0.0.5");
  }
  request.hunt = query;
  request.keeps_all_signs = call.has("--all-signs");
  return run_detect(request, io);
}

cli::exit_code detect_threats(cli::invocation& call, cli::console& io) {
  detect_request request = request_with_engines(call);
  request.explains = call.has("--explain");
  return run_detect(request, io);
}

void add_detect_command(cli::command_table& program) {
  program.add(
      {.notes = "Exit codes: 0 done, with or without incidents, 1 done but for what the error\n"
                "stream names, 2 usage or configuration, 3 no input could be used.",
       .formats = {"text", "jsonl", "eve"},
       .reads_settings = true},
      "detect", "Find floods, scans and other threats in traffic",
      "  troupe detect capture.pcap conn.log.gz\n"
      "  troupe detect -i eth0 --format eve >> alerts.json\n"
      "  troupe detect capture.pcap --silence 'kind=scan source=10.0.0.9'\n"
      "  troupe detect conn.log --indicators c2.csv --indicator-column 'C2 domain'\n"
      "  troupe detect today.pcap --baseline clean.pcap\n"
      "  troupe detect --kafka localhost:9092 --topic flows",
      with_engines({flag("--explain", "Explain the vote, and what the models looked at")}),
      detect_threats);
}

void add_hunt_command(cli::command_table& program) {
  program.add(
      {.notes = "Weak signs of several kinds add up to an alert at a score of 1. A live input is\n"
                "ranked at Ctrl-C. The exit codes are those of `troupe detect`.",
       .formats = {"text", "jsonl"},
       .reads_settings = true},
      "hunt", "Rank suspicious hosts, and tell the story of each",
      "  troupe hunt conn.log.gz\n"
      "  troupe hunt capture.pcap --below-alert --top 5\n"
      "  troupe hunt eve.json --host 10.0.0.5 --json",
      with_engines(
          {option("--host", "ADDRESS", "Only the story of this host").excluding({"--below-alert"}),
           option("--top", "N", "How many hosts and pairs")
               .between(std::size_t{1}, hunt_query::max_limit)
               .or_else("10"),
           flag("--below-alert", "Leave out what has an alert"),
           flag("--all-signs", "Also tell the signs of files that add nothing to the score")}),
      hunt_threats);
}

void add_features_command(cli::command_table& program) {
  program.add(
      {.notes = "A feature that cannot be known has an empty cell.",
       .formats = {"csv", "jsonl"},
       .reads_settings = true},
      "features", "Print the features of each flow as CSV",
      "  troupe features capture.pcap > rows.csv\n"
      "  troupe features --keys conn.log.gz | head\n"
      "  troupe features --list",
      with_traffic({flag("--keys", "Begin rows with time, addresses and ports, for labelling"),
                    flag("--list", "Explain the features")}),
      run_features);
}

void add_train_forest_command(cli::command_table& program) {
  program.add(
      {.notes = "It needs 2,048 flows and no labels. Record ordinary days.\n\n"
                "Exit codes: 0 done, 1 done but for what the error stream names, 2 usage or\n"
                "configuration, 3 no forest was written.",
       .reads_settings = true},
      "train forest", "Fit the isolation forest to your own network",
      "  troupe train forest --together conn.*.log.gz --output office.forest\n"
      "  troupe detect --set detection.forest_model=$PWD/office.forest today.pcap\n"
      "  troupe models add forest office.forest --version 1",
      with_traffic({option("-o,--output", "FILE", "Gets the forest").required(),
                    option("--seed", "N", "Of the sample and the trees").between(0U).or_else("0")}),
      run_train_forest);
}

}  // namespace

detect_request request_of(const cli::invocation& call) {
  detect_request request;
  request.files = call.values("file");
  request.live = cli::live_source_of(call);
  request.log = cli::log_options_of(call);
  request.decimal_mark = call.value("--decimal-mark");
  request.settings = call.requested_settings();
  request.format = call.format();
  request.is_one_recording = call.has("--together");
  return request;
}

}  // namespace troupe::detection

void troupe::detection_commands(cli::command_table& program) {
  detection::add_detect_command(program);
  detection::add_hunt_command(program);
  detection::add_features_command(program);
  detection::add_predict_command(program);
  detection::add_train_detector_command(program);
  detection::add_train_forest_command(program);
}
