#include "runtime/apps/discovery/cli/commands.hpp"

#include "actors/apps/discovery/ingest/carriers/key_log.hpp"
#include "actors/apps/discovery/ingest/framing_choice.hpp"
#include "actors/apps/discovery/ingest/logs/parser_options.hpp"
#include "actors/files/input_file.hpp"
#include "runtime/apps/discovery/cli/evaluate_models.hpp"
#include "runtime/apps/discovery/cli/session.hpp"
#include "runtime/cli/node_access.hpp"

#include <optional>

namespace troupe::cli {

namespace {

struct log_parameter {
  const char* name;
  std::string log_options::*member;
  const char* type;
  const char* description;
};

constexpr std::array<log_parameter, 5> log_texts{
    {{"--columns", &log_options::columns, "LIST",
      "Such as time,id,length,data; see `troupe help inputs`"},
     {"--data-key", &log_options::data_key, "KEY",
      "The key of JSON that has the bytes, or * for all"},
     {"--encoding", &log_options::encoding, "NAME", "hex, decimal, bits, base64 or pulses"},
     {"--time-unit", &log_options::time_unit, "UNIT", "ns, us, ms, s, min, h or days"},
     {"--date-order", &log_options::date_order, "ORDER", "dmy, mdy or ymd, in a table"}}};

// No error shows a part of the file.
std::string read_key_log(const invocation& call) {
  const std::string path = call.value("--tls-keys");
  result<std::string> text =
      ingest::read_text_input(path, carriers::key_log::max_text_bytes, "a key log");
  if (!text) call.reject("--tls-keys: " + text.error().text);
  carriers::key_log keys;
  keys.add(*text);
  if (keys.size() == 0)
    call.reject("--tls-keys: " + path +
                " has no line LABEL CLIENT_RANDOM SECRET; give the file that the client or the "
                "server wrote with SSLKEYLOGFILE, and not a private key");
  return *std::move(text);
}

}  // namespace

parameter names_option(const std::string& description) {
  return option("--names", "FILE", description).overriding([](const std::string& file) {
    return file.empty() ? name_list()
                        : name_list{"models.names=" + std::filesystem::absolute(file).string()};
  });
}

parameter color_option() {
  return option("--color", "", "Colours in the text")
      .among({"auto", "always", "never"})
      .or_else("auto");
}

parameter seed_option(const std::string& description) {
  return option("--seed", "N", description).between(std::uint64_t{0});
}

parameter_list log_parameters() {
  parameter_list all;
  for (const log_parameter& each : log_texts) {
    const auto check = [&each](const std::string& value) {
      log_options single;
      single.*each.member = value;
      const auto parsed = logs::parser_options::parse(single);
      // The text begins with the name of the option, which the parser puts in front of it too.
      return parsed ? "" : parsed.error().text.substr(parsed.error().text.find(' ') + 1);
    };
    all.push_back(option(each.name, each.type, each.description).checked_by(check).under("Logs"));
  }
  all.push_back(
      flag("--keep-lines", "Do not join, split or drop lines or datagrams").under("Logs"));
  const auto check_framing = [](const std::string& value) {
    const auto rules = ingest::parse_sender_rules(value);
    return rules ? "" : rules.error().text.substr(rules.error().text.find(' ') + 1);
  };
  all.push_back(option("--framing", "RULE", "Such as start=a55a,length=u8@2+4; in any carrier")
                    .checked_by(check_framing)
                    .excluding({"--keep-lines"})
                    .under("Logs"));
  all.push_back(option("--tls-keys", "FILE", "Decrypt TLS with this key log (SSLKEYLOGFILE)"));
  all.push_back(flag("--no-layers", "Do not open TLS, HTTP, WebSocket, MQTT, zlib or base64")
                    .excluding({"--tls-keys"}));
  return all;
}

log_options log_options_of(const invocation& call) {
  log_options log;
  for (const log_parameter& each : log_texts) log.*each.member = call.value(each.name);
  log.keeps_lines = call.has("--keep-lines");
  log.framing = call.value("--framing");
  if (call.declares("--tls-keys") && call.has("--tls-keys")) log.tls_keys = read_key_log(call);
  return log;
}

parameter_list input_parameters() {
  return joined(
      {{argument("file", "FILE",
                 "Captures, logs or dumps (see `troupe help inputs`); - is the standard input")
            .repeated(),
        option("-i,--interface", "NAME", "Capture there until Ctrl-C; needs root or CAP_NET_RAW")
            .excluding({"file"}),
        option("--filter", "FILTER", "What to capture, as for tcpdump").needing({"--interface"}),
        names_option("Own names; else $XDG_DATA_HOME/troupe/names.model")},
       log_parameters()});
}

parameter_list flow_parameters() {
  parameter_list all = input_parameters();
  std::erase_if(all, [](const auto& entry) {
    return entry.name == "--tls-keys" || entry.name == "--no-layers";
  });
  return all;
}

live_source live_source_of(const invocation& call) {
  return {call.value("--interface"), call.value("--filter")};
}

void require_input(const invocation& call) {
  if (!call.has("file") && call.value("--interface").empty()) call.reject("file is required");
}

std::filesystem::path default_names_file(const console& io) {
  for (const auto& [variable, folder] :
       {std::pair("XDG_DATA_HOME", "troupe"), {"HOME", ".local/share/troupe"}})
    if (const auto found = io.environment.find(variable);
        found != io.environment.end() && found->second.starts_with('/'))
      return std::filesystem::path(found->second) / folder / "names.model";
  return {};
}

void use_default_names(loaded_options& settings, const console& io) {
  std::error_code unreachable;
  if (has_default(settings, "models.names") &&
      std::filesystem::exists(default_names_file(io), unreachable))
    settings.values.models.names = default_names_file(io);
}

void make_embedded(loaded_options& settings) {
  auto& values = settings.values;
  values.http.enabled = false;
  // Only `troupe node` loads and saves the cache, and joins a cluster.
  values.cache.warm_from.clear();
  values.cache.save_to.clear();
  values.cluster = {};
  if (has_default(settings, "log.level")) values.log.level = "error";
  if (has_default(settings, "compute.priority")) values.compute.priority = "normal";
  // A command makes one request at a time. On a busy machine, a breaker would only cost it results.
  if (has_default(settings, "breaker.enabled")) values.breaker.enabled = false;
}

options embedded_settings(invocation& call, console& io, const name_list& models) {
  call.fail_with(exit_code::usage);
  loaded_options settings = call.load_settings();
  make_embedded(settings);
  use_default_names(settings, io);
  throw_if(use_active_versions(settings.values, io, models));
  return std::move(settings.values);
}

}  // namespace troupe::cli

void troupe::discovery_commands(cli::command_table& program) {
  using namespace cli;
  for (const auto add : {add_discover_command, add_checksum_command, add_locate_command,
                         add_compare_command, add_diff_command, add_classify_command,
                         add_messages_command, add_cache_command, add_train_command}) {
    add(program);
  }
  program.model_evaluators = {{"classifier", evaluate_classifier}, {"grammar", evaluate_grammar}};
  program.node_extensions.push_back(
      {.options = {option("--warm-from", "FILE|URL",
                          "Begin with saved answers, or with those of a running node")
                       .setting("cache.warm_from")},
       .examples =
           "  troupe node --warm-from answers.cache --set cache.save_to=answers.cache\n"
           "  troupe node --warm-from http://127.0.0.1:9000\n"
           "  curl --data-binary @capture.pcap -H 'Content-Type: application/vnd.tcpdump.pcap' \\\n"
           "       'http://127.0.0.1:8080/v1/discover?mode=fast&deadline_ms=500'\n"
           "  curl -X POST --oauth2-bearer \"$(cat ~/.local/state/troupe/token)\" \\\n"
           "       'http://127.0.0.1:8080/v1/breakers/order?dependency=grammar&order=reset'\n",
       // A reload must not change the setting, though the other node may have ended by then.
       .adjust = [token_file = std::make_shared<std::optional<std::string>>()](
                     loaded_options& settings, const console& io) {
         cache_section& cache = settings.values.cache;
         if (!cache.warm_token_file.empty()) return;
         if (!*token_file) *token_file = default_token_file_for(cache.warm_from, io);
         cache.warm_token_file = **token_file;
       }});
}
