#include <troupe/support/clean_text.hpp>
#include <troupe/support/http_get.hpp>

#include <CLI/CLI.hpp>

#include <ostream>

#include "runtime/cli/console.hpp"
#include "runtime/cli/node_access.hpp"
#include "runtime/modules/discovery/cache/saved_answers.hpp"
#include "runtime/modules/discovery/cli/commands.hpp"

namespace troupe::cli {
namespace {

constexpr const char* save_examples =
    "Examples:\n"
    "  troupe cache save --to answers.cache\n"
    "  troupe cache save http://127.0.0.1:9000 --to answers.cache --token-file token\n"
    "  troupe node --warm-from answers.cache\n\n"
    "Exit codes: 0 done, 2 usage or configuration, 3 no node at that place, or the file cannot\n"
    "be written.";

struct save_request {
  std::string from = "http://127.0.0.1:8080";
  std::string to;
  std::string token_file;
};

exit_code save(const save_request& request, console& io) {
  const auto token = token_for(request.from, request.token_file, io);
  if (!token) {
    print_error(io, token.error().text);
    return exit_code::usage;
  }
  const auto result = cache::save_answers(request.to, [&](std::uint64_t from) {
    return http::http_get(cache::page_url(request.from, from), *token);
  });
  if (!result) {
    print_error(io, result.error().text);
    return exit_code::bad_input;
  }
  const auto& [entries, bytes] = *result;
  io.out << clean_text(request.to) << ": " << entries << " answers, " << bytes << " bytes\n"
         << std::flush;
  return exit_code::done;
}

}  // namespace

void add_cache_command(CLI::App& program, chosen_command& chosen) {
  auto& cache = *program.add_subcommand("cache", "The answers that a running node remembers");
  cache.require_subcommand(1);
  cache.footer("Example:\n  troupe cache save --to answers.cache");
  auto request = std::make_shared<save_request>();
  auto& command = *cache.add_subcommand("save", "Write them to a file, to warm another node with");
  command.footer(save_examples);
  command.add_option("from", request->from, "the node")->type_name("URL")->capture_default_str();
  command.add_option("--to", request->to, "the file")->type_name("FILE")->required();
  command.add_option("--token-file", request->token_file, "file with the node's bearer token")
      ->type_name("FILE");
  command.callback(
      [request, &chosen] { chosen = [request](console& io) { return save(*request, io); }; });
}

}  // namespace troupe::cli
