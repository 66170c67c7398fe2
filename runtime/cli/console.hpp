#pragma once

#include <cstdint>
#include <filesystem>
#include <functional>
#include <iosfwd>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <troupe/error.hpp>
#include <troupe/module_definition.hpp>
#include "runtime/cli/style.hpp"

namespace troupe::cli {

/// The exit status of a command, as the shell sees it. `troupe node` and `troupe sla report` also
/// use 1; their help says for what.
enum class exit_code : std::uint8_t {
  done = 0,           // also for a partial result that is marked as such
  some_rejected = 1,  // some inputs were rejected, others succeeded
  differs = 1,        // `troupe diff` found differences
  not_found = 1,      // `troupe checksum`, `locate` or `compare` has no answer
  usage = 2,          // the command line or the configuration is invalid
  bad_input = 3,      // the input could not be used
  too_late = 4,       // the deadline passed, or a signal came, before there was any result
};

/// Everything that a command knows of its surroundings: the streams that it prints to, the
/// terminal, the environment variables and signals. Tests pass their own.
struct console {
  std::ostream& out;
  std::ostream& err;
  bool out_is_terminal = false;
  bool err_is_terminal = false;
  bool unicode = true;
  std::size_t width = 80;  // columns of the terminal
  std::map<std::string, std::string> environment = {};
  std::filesystem::path program_folder = {};  // of the executable; empty if unknown
  // `run` sets these three from the definition of the program.
  std::string program_name = "troupe";
  std::string version = {};
  std::vector<module_definition> modules = {};

  /// Returns the name of the signal that asked this process to end, if one has arrived. Does not
  /// block.
  std::function<std::optional<std::string>()> poll_signal = [] { return std::nullopt; };
  /// Prepares the process to run as a server, before it starts threads. From then on SIGHUP is one of the
  /// signals that `wait_for_signal` returns.
  std::function<void()> become_server = [] {};
  /// Blocks until such a signal arrives and returns its name. Calls `still_wanted` every 200 ms and
  /// returns `nullopt` once that returns false.
  std::function<std::optional<std::string>(const std::function<bool()>& still_wanted)>
      wait_for_signal = [](const auto&) { return std::string("SIGTERM"); };
};

/// Prints "<program>: <text>" to the error stream, with this prefix on each line of `text`. Control
/// characters are escaped.
void print_error(console& io, std::string_view text);

/// Returns the style of the reports. `color` is "auto", "always" or "never".
[[nodiscard]] style style_for(const console& io, std::string_view color);

}  // namespace troupe::cli
