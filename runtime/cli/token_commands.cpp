// `troupe token` and `troupe open`.

#include <troupe/support/http_get.hpp>

#include <spawn.h>
#include <sys/wait.h>
#include <unistd.h>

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

constexpr const char* token_notes =
    "Prints the token once, and adds its hash to the file <http.token_file>.hashes. To revoke a\n"
    "token, delete its line there. A running node reads the file again on SIGHUP.\n\n"
    "A viewer reads the status and asks for discoveries. An operator also switches breakers and\n"
    "clears the cache. An admin also reads the cached results of other clients.";

constexpr const char* open_notes =
    "Starts $BROWSER, or else xdg-open. The token is in the fragment of the address, which a "
    "browser\n"
    "sends to no server.";

result<exit_code> issue(invocation& call, console& io) {
  call.fail_with(exit_code::usage);
  const std::string file =
      value_or_throw(load_node_settings(call.requested_settings(), io)).http.token_file;
  if (file.empty()) return error{errc::bad_config, "there is no HOME, so set http.token_file"};
  const std::string token =
      value_or_throw(http::issue_token(file, {http::role_named(call.value("role")).value(),
                                              call.value("name"), call.values("--project")}));
  call.text() << token << '\n';
  call.facts() = {{"token", token},
                  {"role", call.value("role")},
                  {"name", call.value("name")},
                  {"projects", call.values("--project")}};
  io.err << "Its hash is in " << clean_text(http::hashes_file_of(file))
         << ". Send SIGHUP to a running node.\n";
  return exit_code::done;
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
          program + " could not open the dashboard; `troupe open --print` prints its address"};
}

// Every user of a machine can read the arguments of a process. So the browser gets a file that only
// this user can read, and the file leads to the address with the token.
error open_through_file(const std::string& address, const std::filesystem::path& path,
                        const console& io) {
  const std::string page =
      R"(<!DOCTYPE html><meta http-equiv="refresh" content="0;url=)" + address + "\">\n";
  if (const error problem = write_whole_file(path, page, 0600))
    return {problem.code, problem.text + "; `troupe open --print` needs no file"};
  return start_browser(std::filesystem::absolute(path), io);
}

error open_page(invocation& call, console& io) {
  const std::string named_url = call.value("url", call.value("--node"));
  const std::string token_file = call.value("--token-file");
  const auto settings = load_node_settings(call.requested_settings(), io);
  if (!settings) return settings.error();
  const auto& own = settings->http;
  auto url = named_url.empty() ? local_url(own) : named_url;
  if (!url.starts_with("http://") && !url.starts_with("https://")) {
    return {errc::bad_input, "the address of a node begins with http:// or https://"};
  }
  if (!url.ends_with('/')) url += '/';
  // A file that the configuration names may be that of a node which runs as another user.
  options defaults;
  make_server(defaults, io);
  const bool has_default_token = token_file.empty() && own.token_file == defaults.http.token_file;
  if (named_url.empty() && has_default_token && holder_of_port(url) == port_holder::stranger) {
    return {errc::unavailable, "no node of yours listens at " + url +
                                   "; set http.port, or name a token with --token-file"};
  }
  const auto& file = token_file.empty() ? own.token_file : token_file;
  const auto token = named_url.empty() ? http::read_token(file, "the token of the node")
                                       : token_for(url, token_file, io);
  if (!token)
    return {errc::bad_config, token.error().text + "; the first `troupe node` creates a token"};
  if (error problem = token->empty() ? error{} : http::check_way_of_token(url)) return problem;
  auto address = percent_encoded(url, ":/[].-_~%");
  if (!token->empty()) address += "#token=" + percent_encoded(*token);
  call.facts() = {{"url", call.has("--print") ? address : url}};
  call.text() << (call.has("--print") ? address : "opening " + clean_text(url)) << '\n'
              << std::flush;
  if (call.has("--print")) return {};
  return token->empty() ? start_browser(address, io)
                        : open_through_file(address, file + ".html", io);
}

}  // namespace

void add_token_commands(command_table& program) {
  program
      .add({.notes = open_notes, .asks_node = true, .reads_settings = true}, "open",
           "Show a running node in the browser",
           "  troupe open\n  troupe open --set http.port=9000 --print\n"
           "  troupe open --node https://node1.example.org:8080 --token-file anna.token",
           {option("url", "URL", "The same as --node").excluding({"--node"}),
            option("--node", "URL", "The node; by default the configured one"),
            flag("--print", "Only print the address, with the token")},
           [](invocation& call, console& io) {
             throw_if(open_page(call, io), exit_code::usage);
             return exit_code::done;
           })
      .prints_secrets = true;
  program
      .add({.notes = token_notes, .reads_settings = true}, "token",
           "Create a token for a client of the node",
           "  troupe token viewer prometheus -o prometheus.token\n"
           "  troupe token operator anna --config /etc/troupe/troupe.yaml\n"
           "  troupe token operator ben --project office --project lab",
           {argument("role", "", "What the token allows").among({"viewer", "operator", "admin"}),
            argument("name", "", "Its owner, for the access log"),
            option("--project", "NAME", "Limit it to this project; may be repeated").repeated()},
           issue)
      .prints_secrets = true;
}

}  // namespace troupe::cli
