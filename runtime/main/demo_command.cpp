#include "runtime/main/demo_command.hpp"

#include <troupe/support/text.hpp>

#include <unistd.h>

#include <cerrno>
#include <filesystem>
#include <system_error>

namespace troupe::app {
namespace {

error start_demo(const command_call& call) {
  const std::string program =
      std::filesystem::read_symlink("/proc/self/exe").parent_path() / "troupe-demo";
  std::vector<const char*> arguments{program.c_str()};
  if (call.has("--keep")) arguments.push_back("--keep");
  for (const std::string& setting : call.values("--set"))
    arguments.insert(arguments.end(), {"--set", setting.c_str()});
  arguments.push_back(nullptr);
  ::execv(program.c_str(), const_cast<char* const*>(arguments.data()));
  const std::string reason = std::generic_category().message(errno);
  return {errc::bad_config,
          concat({program, ": ", reason,
                  ". Install the package troupe again, or in a source tree use ./dev run demo"})};
}

}  // namespace

command demo_command() {
  using enum command_parameter::kind;
  return {
      .name = "demo",
      .description = "Start three nodes, break them for a minute, and see what callers saw",
      .examples = "  troupe demo\n  troupe demo --keep",
      .parameters = {{"--keep", "Let the nodes and the load run on after the verdict, until Ctrl-C",
                      flag},
                     {"--set", "A setting of all nodes", repeated, "KEY=VALUE"}},
      .run = start_demo,
      .notes =
          "Exit codes: 0 PASS, 1 FAIL, 2 usage or no start, 3 INCONCLUSIVE, 128 + N after the "
          "signal N.",
      .formats = {},
      .reads_settings = false,
      .task = "Try it"};
}

}  // namespace troupe::app
