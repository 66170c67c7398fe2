#pragma once

// A command that a module adds to the command line of its program, see <troupe/program.hpp>.
//
//   {.name = "stock",
//    .description = "Show how many items there are",
//    .examples = "  shop stock tea",
//    .parameters = {{.name = "item", .description = "its name"}},
//    .asks_node = true,
//    .run = [](troupe::command_call& call) -> troupe::error {
//      const auto count = call.get("/v1/stock", {{"item", call.value("item")}});
//      if (!count) return count.error();
//      call.out() << *count << '\n';
//      return {};
//    }}

#include <troupe/http.hpp>
#include <troupe/interface.hpp>
#include <troupe/options.hpp>
#include <troupe/result.hpp>

#include <cstdint>
#include <functional>
#include <iosfwd>
#include <string>
#include <string_view>
#include <vector>

namespace troupe {

struct command_parameter {
  enum class kind : std::uint8_t { required, optional, repeated, flag };

  std::string name;  // "--depot" is an option; "item" is given by its position
  std::string description;
  kind form = kind::required;
};

/// One run of a command. It is valid while the command runs, on its thread.
class command_call : public interface {
 public:
  /// The texts that the user gave for a parameter; a flag that is set has one. Throws std::out_of_range if
  /// the command has no parameter of this name.
  [[nodiscard]] virtual const std::vector<std::string>& values(const std::string& name) const = 0;
  [[nodiscard]] bool has(const std::string& name) const { return !values(name).empty(); }
  [[nodiscard]] std::string value(const std::string& name, const std::string& fallback = {}) const {
    return has(name) ? values(name).back() : fallback;
  }

  /// The configuration that the options --config and --set, and the environment, select.
  [[nodiscard]] virtual const options& settings() const = 0;
  [[nodiscard]] virtual std::ostream& out() const = 0;

  /// For a command that `asks_node`: these send a request without a body to the running node, wait for
  /// 10 s at most, and return the body of the response. Every status but 200 is an error.
  [[nodiscard]] virtual result<std::string> get(const std::string& path,
                                                const http_fields& parameters = {}) const = 0;
  [[nodiscard]] virtual result<std::string> post(const std::string& path,
                                                 const http_fields& parameters = {}) const = 0;
};

struct command {
  std::string name;  // "stock", or "stock add" for one of a family
  std::string description;
  std::string examples = {};  // lines for --help
  std::vector<command_parameter> parameters = {};
  bool asks_node = false;  // It gets the options --node and --token-file.
  // An error or an exception is printed. The exit code is then 2 for `bad_config`, and otherwise 3.
  std::function<error(command_call&)> run;
};

}  // namespace troupe
