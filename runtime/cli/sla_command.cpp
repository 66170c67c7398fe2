#include <troupe/result.hpp>
#include <troupe/support/http_get.hpp>

#include <CLI/CLI.hpp>

#include <fstream>
#include <ostream>

#include <troupe/support/clean_lines.hpp>
#include <troupe/tables/saved_text.hpp>
#include "runtime/cli/command_line.hpp"
#include "runtime/cli/node_access.hpp"
#include "runtime/cli/settings.hpp"
#include "runtime/sla_report/prometheus_rules.hpp"
#include "runtime/sla_report/sla_report.hpp"

namespace troupe::cli {
namespace {

constexpr const char* report_examples =
    "Examples:\n"
    "  troupe sla report\n"
    "  troupe sla report http://127.0.0.1:9000 --format json --output today.json\n"
    "  troupe sla report today.json --format html --output today.html\n\n"
    "Exit codes: 0 done, 1 done and an objective is violated, 2 usage or configuration,\n"
    "3 no report at that place, or it cannot be written.";

struct report_request {
  std::string from = "http://127.0.0.1:8080";
  std::string format = "text";
  std::string output;
  std::string token_file;
};

bool is_url(const std::string& from) {
  return from.starts_with("http://") || from.starts_with("https://");
}

result<std::string> fetch(const report_request& request, const console& io) {
  if (!is_url(request.from))
    return tables::read_text_file(request.from, http::http_get_limits().max_bytes, "a report");
  const auto token = token_for(request.from, request.token_file, io);
  if (!token) return token;
  auto url = request.from;
  while (url.ends_with('/')) url.pop_back();
  return http::http_get(url + "/v1/sla", *token);
}

/// Writes to the file `output`, or to the output stream if `output` is empty.
bool write(const std::string& text, const std::string& output, console& io) {
  if (output.empty()) {
    io.out << text << std::flush;
    return true;
  }
  std::ofstream stream(output, std::ios::binary);
  if (stream << text << std::flush) return true;
  print_error(io, output + ": cannot be written; is the disk full, or the folder missing?");
  return false;
}

exit_code report(const report_request& request, console& io) {
  const auto text = fetch(request, io);
  if (!text) {
    print_error(io, text.error().text);
    return exit_code::bad_input;
  }
  const auto read = sla_report::read_sla_json(*text, request.from);
  if (!read) {
    print_error(io, read.error().text);
    return exit_code::bad_input;
  }
  const auto& document = *read;
  const auto shown = request.format == "json"   ? sla_report::to_json(document)
                     : request.format == "html" ? sla_report::sla_html(document)
                                                : clean_lines(sla_report::sla_text(document));
  if (!write(shown, request.output, io)) return exit_code::bad_input;
  for (const auto& one : document.objectives) {
    if (one.state == objective_state::violated) return exit_code::some_rejected;
  }
  return exit_code::done;
}

exit_code rules(const settings_request& request, const std::string& output, console& io) {
  auto loaded = load_settings(request, io);
  if (!loaded) {
    print_error(io, loaded.error().text);
    return exit_code::usage;
  }
  const auto text = sla_report::prometheus_rules(loaded->values.objectives);
  return write(text, output, io) ? exit_code::done : exit_code::bad_input;
}

void add_report(CLI::App& sla, chosen_command& chosen) {
  auto request = std::make_shared<report_request>();
  auto& command = *sla.add_subcommand("report", "How each objective stands, and will stand");
  command.footer(report_examples);
  command.add_option("from", request->from, "a running node, or a report saved as JSON")
      ->type_name("URL|FILE")
      ->capture_default_str();
  command.add_option("--format", request->format, "text, json or html")
      ->check(CLI::IsMember({"text", "json", "html"}))
      ->capture_default_str();
  command.add_option("--output", request->output, "write it to this file")->type_name("FILE");
  command.add_option("--token-file", request->token_file, "file with the node's bearer token")
      ->type_name("FILE");
  command.callback(
      [request, &chosen] { chosen = [request](console& io) { return report(*request, io); }; });
}

void add_rules(CLI::App& sla, chosen_command& chosen) {
  auto request = std::make_shared<settings_request>();
  auto output = std::make_shared<std::string>();
  auto& command = *sla.add_subcommand("rules", "Prometheus rules for the configured objectives");
  command.footer("Example:\n  troupe sla rules --output troupe_rules.yaml");
  add_settings_options(command, *request);
  command.add_option("--output", *output, "write them to this file")->type_name("FILE");
  command.callback([request, output, &chosen] {
    chosen = [request, output](console& io) { return rules(*request, *output, io); };
  });
}

}  // namespace

void add_sla_command(CLI::App& program, chosen_command& chosen) {
  auto& sla = *program.add_subcommand("sla", "Objectives: how they stand, and rules to alert on");
  sla.require_subcommand(1);
  sla.footer("Examples:\n  troupe sla report\n  troupe sla rules");
  add_report(sla, chosen);
  add_rules(sla, chosen);
}

}  // namespace troupe::cli
