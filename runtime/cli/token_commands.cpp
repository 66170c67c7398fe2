// `troupe token` and `troupe open`.

#include <troupe/support/clean_text.hpp>
#include <troupe/support/hex.hpp>
#include <troupe/support/output_file.hpp>

#include <spawn.h>
#include <sys/wait.h>
#include <unistd.h>
#include <CLI/CLI.hpp>

#include <array>
#include <csignal>
#include <ostream>

#include "runtime/cli/command_line.hpp"
#include "runtime/cli/node_access.hpp"
#include "runtime/cli/own_node.hpp"
#include "runtime/http/http_rules.hpp"
#include "runtime/http/tokens.hpp"

namespace troupe::cli {
namespace {

constexpr const char* token_examples =
    "Examples:\n"
    "  troupe token viewer prometheus > prometheus.token\n"
    "  troupe token operator anna --config /etc/troupe/troupe.yaml\n"
    "  troupe token operator ben --project office --project lab\n\n"
    "Prints the token once, and adds its hash to the file <http.token_file>.hashes. To revoke a\n"
    "token, delete its line there. A running node reads the file again on SIGHUP.\n\n"
    "A viewer reads the status and asks for discoveries. An operator also switches breakers and\n"
    "clears the cache. An admin also reads the cached results of other clients.";

constexpr const char* open_examples =
    "Examples:\n"
    "  troupe open\n"
    "  troupe open --set http.port=9000 --print\n"
    "  troupe open https://node1.example.org:8080 --token-file anna.token\n\n"
    "Starts $BROWSER, or else xdg-open. The token is in the fragment of the address, which a "
    "browser\n"
    "sends to no server.";

struct token_request {
  settings_request settings;
  std::string role;
  std::string name;
  std::vector<std::string> projects;
};

struct open_request {
  settings_request settings;
  std::string url;
  std::string token_file;
  bool only_prints = false;
};

error issue(const token_request& request, console& io) {
  const auto settings = load_node_settings(request.settings, io);
  if (!settings) return settings.error();
  const auto& file = settings->http.token_file;
  if (file.empty()) return {errc::bad_config, "there is no HOME, so set http.token_file"};
  const auto token = http::issue_token(
      file, {http::role_named(request.role).value(), request.name, request.projects});
  if (!token) return token.error();
  io.out << *token << '\n';
  io.err << "Its hash is in " << clean_text(http::hashes_file_of(file))
         << ". Send SIGHUP to a running node.\n";
  return {};
}

// Encodes all but letters, digits and the characters in `kept`.
std::string percent_encoded(std::string_view text, std::string_view kept = {}) {
  std::string out;
  for (const char letter : text) {
    const auto byte = static_cast<std::uint8_t>(letter);
    if (std::isalnum(byte) != 0 || kept.find(letter) != std::string_view::npos) {
      out += letter;
    } else {
      append_hex(out += '%', byte);
    }
  }
  return out;
}

error start_browser(std::string page, const console& io) {
  const auto variable = io.environment.find("BROWSER");
  auto program = variable == io.environment.end() ? "xdg-open" : variable->second;
  const std::array<char*, 3> arguments{program.data(), page.data(), nullptr};
  // Neither the browser nor this command, which waits for it, may keep Ctrl-C blocked.
  sigset_t none;
  sigemptyset(&none);
  pthread_sigmask(SIG_SETMASK, &none, nullptr);
  pid_t child = 0;
  int status = 0;
  if (posix_spawnp(&child, program.c_str(), nullptr, nullptr, arguments.data(), environ) == 0 &&
      waitpid(child, &status, 0) == child && status == 0) {
    return {};
  }
  return {errc::unavailable,
          program + " could not open the page; `troupe open --print` prints its address"};
}

// Every user of a machine can read the arguments of a process. So the browser gets a file that only
// this user can read, and the file leads to the address with the token.
error open_through_file(const std::string& address, const std::filesystem::path& path,
                        const console& io) {
  const auto file = output_file::open(path, 0600);
  if (!file)
    return {file.error().code, file.error().text + "; `troupe open --print` needs no file"};
  (*file)->stream() << R"(<!DOCTYPE html><meta http-equiv="refresh" content="0;url=)" << address
                    << "\">\n";
  if (auto problem = (*file)->commit()) return problem;
  return start_browser(std::filesystem::absolute(path), io);
}

error open_page(const open_request& request, console& io) {
  const auto settings = load_node_settings(request.settings, io);
  if (!settings) return settings.error();
  const auto& own = settings->http;
  auto url = request.url.empty() ? local_url(own) : request.url;
  if (!url.starts_with("http://") && !url.starts_with("https://")) {
    return {errc::bad_input, "the address of a node begins with http:// or https://"};
  }
  if (!url.ends_with('/')) url += '/';
  // A file that the configuration names may be that of a node which runs as another user.
  options defaults;
  make_server(defaults, io);
  const bool has_default_token =
      request.token_file.empty() && own.token_file == defaults.http.token_file;
  if (request.url.empty() && has_default_token && holder_of_port(url) == port_holder::stranger) {
    return {errc::unavailable, "no node of yours listens at " + url +
                                   "; set http.port, or name a token with --token-file"};
  }
  const auto& file = request.token_file.empty() ? own.token_file : request.token_file;
  const auto token = request.url.empty() ? http::read_token(file, "the token of the node")
                                         : token_for(url, request.token_file, io);
  if (!token)
    return {errc::bad_config, token.error().text + "; the first `troupe node` creates a token"};
  auto address = percent_encoded(url, ":/[].-_~%");
  if (!token->empty()) address += "#token=" + percent_encoded(*token);
  io.out << (request.only_prints ? address : "opening " + clean_text(url)) << '\n' << std::flush;
  if (request.only_prints) return {};
  return token->empty() ? start_browser(address, io)
                        : open_through_file(address, file + ".html", io);
}

template <class Request>
void run_when_chosen(CLI::App& command, chosen_command& chosen, std::shared_ptr<Request> request,
                     error (*execute)(const Request&, console&)) {
  add_settings_options(command, request->settings);
  command.callback([=, &chosen] {
    chosen = [=](console& io) {
      const auto problem = execute(*request, io);
      if (problem) print_error(io, problem.text);
      return problem ? exit_code::usage : exit_code::done;
    };
  });
}

}  // namespace

void add_token_command(CLI::App& program, chosen_command& chosen) {
  auto request = std::make_shared<token_request>();
  auto& command = *program.add_subcommand("token", "Create a token for a client of the node");
  command.footer(token_examples);
  command.add_option("role", request->role, "What the token allows")
      ->required()
      ->check(CLI::IsMember({"viewer", "operator", "admin"}));
  command.add_option("name", request->name, "Its owner, for the access log")->required();
  command.add_option("--project", request->projects, "Limit it to this project; may be repeated")
      ->type_name("NAME")
      ->allow_extra_args(false);
  run_when_chosen(command, chosen, request, issue);
}

void add_open_command(CLI::App& program, chosen_command& chosen) {
  auto request = std::make_shared<open_request>();
  auto& command = *program.add_subcommand("open", "Show a running node in the browser");
  command.footer(open_examples);
  command.add_option("url", request->url, "The node; by default the configured one")
      ->type_name("URL");
  command.add_option("--token-file", request->token_file, "File with a token of that node")
      ->type_name("FILE");
  command.add_flag("--print", request->only_prints, "Only print the address, with the token");
  run_when_chosen(command, chosen, request, open_page);
}

}  // namespace troupe::cli
