#include <troupe/support/http_get.hpp>

#include "runtime/apps/discovery/cache/saved_answers.hpp"
#include "runtime/apps/discovery/cli/commands.hpp"

namespace troupe::cli {
namespace {

exit_code save(invocation& call, console& /*io*/) {
  const std::string node = call.node_url("from");
  const std::string token = value_or_throw(call.token("from"));
  const std::string file = call.value("--to");
  const auto read_page = [&](std::uint64_t from) {
    call.progress("saving the answers", 0, 0);
    return http::http_get(cache::page_url(node, from), token);
  };
  const auto [entries, bytes] =
      value_or_throw(cache::save_answers(file, read_page), exit_code::bad_input);
  call.text() << clean_text(file) << ": " << entries << " answers, " << bytes << " bytes\n";
  call.facts() = {{"file", file}, {"answers", entries}, {"bytes", bytes}};
  return exit_code::done;
}

}  // namespace

void add_cache_command(command_table& program) {
  const command_adder add =
      program.family("cache", "Manage the result cache",
                     "  troupe cache save --to answers.cache", "",
                     {.notes = "Exit codes: 0 done, 2 usage or configuration, 3 no node at that "
                               "place, or the file cannot\nbe written.",
                      .asks_node = true});
  add("save", "Write them to a file, to warm another node with",
      "  troupe cache save --to answers.cache\n"
      "  troupe cache save --node http://127.0.0.1:9000 --to answers.cache --token-file token\n"
      "  troupe node --warm-from answers.cache",
      {option("from", "URL", "the same as --node").excluding({"--node"}),
       option("--to", "FILE", "the file").required()},
      save);
}

}  // namespace troupe::cli
