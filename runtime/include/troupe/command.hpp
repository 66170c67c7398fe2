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
//      call.show(*count, "In stock: " + *count + "\n");
//      return {};
//    }}
//
// It gets --format, --json and -o,--output, but for those that it declares itself.

#include <troupe/http.hpp>
#include <troupe/interface.hpp>
#include <troupe/options.hpp>
#include <troupe/result.hpp>
#include <troupe/support/number_text.hpp>

#include <cstdint>
#include <functional>
#include <iosfwd>
#include <limits>
#include <optional>
#include <string>
#include <string_view>
#include <type_traits>
#include <vector>

namespace troupe {

struct command_parameter {
  enum class kind : std::uint8_t { required, optional, repeated, flag };

  std::string name;  // "--depot" and "-d,--depot" are options; "item" is given by its position
  std::string description;
  kind form = kind::required;
  std::string type = {};  // in the help: "FILE"
  std::string default_value = {};
  std::vector<std::string> choices = {};  // empty: any text
  // Returns why a text is rejected, or nothing. It may rewrite the text. See `number_between`.
  std::function<std::string(std::string&)> check = {};
  std::vector<std::string> needs = {};  // names of other parameters
  std::vector<std::string> excludes = {};
  std::size_t min_count = 0;  // of a repeated one
  std::size_t max_count = 0;  // 0: any number
  // What a text means for the configuration, in the form of --set. It counts more than --set.
  std::function<std::vector<std::string>(const std::string&)> overrides = {};
  std::string heading = {};  // in the help
};

/// The `check` of a parameter that `command_call::number<Number>` reads. Whole numbers may begin with 0x.
template <class Number>
[[nodiscard]] auto number_between(Number min, Number max = std::numeric_limits<Number>::max()) {
  return [min, max](std::string& text) -> std::string {
    if (text.starts_with('+')) text.erase(0, 1);
    if (text.starts_with("0x") || text.starts_with("0X")) {
      if (const auto whole = parse_number<std::uint64_t>(std::string_view(text).substr(2), 16))
        text = std::to_string(*whole);
    }
    const std::optional<Number> value = parse_number<Number>(text);
    if (value && *value >= min && *value <= max) return {};
    return text + " is no " + (std::is_integral_v<Number> ? "whole " : "") + "number from " +
           std::to_string(min) + " to " + std::to_string(max);
  };
}

/// One run of a command. It is valid while the command runs, on its thread.
class command_call : public interface {
 public:
  /// The texts that the user gave for a parameter; a flag that is set has one. Throws std::out_of_range if
  /// the command has no parameter of this name.
  [[nodiscard]] virtual const std::vector<std::string>& values(const std::string& name) const = 0;
  [[nodiscard]] bool has(const std::string& name) const { return !values(name).empty(); }
  [[nodiscard]] std::string value(const std::string& name, const std::string& fallback = {}) const {
    if (has(name)) return values(name).back();
    return fallback.empty() ? default_value(name) : fallback;
  }
  /// Throws std::bad_optional_access unless the value, or else the default, is such a number.
  template <class Number>
  [[nodiscard]] Number number(const std::string& name) const {
    return parse_number<Number>(value(name)).value();
  }

  /// The configuration that the options --config and --set, and the environment, select.
  [[nodiscard]] virtual const options& settings() const = 0;
  /// The standard output, or the file of --output.
  [[nodiscard]] virtual std::ostream& out() const = 0;

  /// For a command that `asks_node`: these send a request without a body to the running node, wait for
  /// 10 s at most, and return the body of the response. Every status but 200 is an error.
  [[nodiscard]] virtual result<std::string> get(const std::string& path,
                                                const http_fields& parameters = {}) const = 0;
  [[nodiscard]] virtual result<std::string> post(const std::string& path,
                                                 const http_fields& parameters = {}) const = 0;
  /// The same for any method and a body, within 65 s. An error has the words of the node.
  [[nodiscard]] virtual result<std::string> send(const char* /*method*/, const std::string& path,
                                                 const http_fields& /*parameters*/,
                                                 std::string_view /*body*/) const {
    return error{errc::unavailable, "this call cannot send a body to " + path};
  }

  [[nodiscard]] virtual std::string default_value(const std::string& /*name*/) const { return {}; }
  /// One of the command's `formats`, as --format or --json has chosen.
  [[nodiscard]] virtual std::string format() const { return "text"; }
  /// Prints a result in the form that the user has chosen. With --json, other output that is no JSON
  /// goes to the error stream; if there is no JSON at all, the exit code is 1.
  virtual void show(const std::string& /*json*/, const std::string& /*text*/) {}
  /// Prints a line to the error stream.
  virtual void warn(std::string_view /*text*/) {}
  /// Shows how far long work is, if the error stream is a terminal. `total` is 0 if it is not known.
  virtual void progress(std::string_view /*activity*/, std::uint64_t /*done*/,
                        std::uint64_t /*total*/) {}
  /// The exit code, unless `run` returns an error.
  virtual void set_exit_code(std::uint8_t /*code*/) {}
  /// For a command that `polls_signals`: "SIGINT" or "SIGTERM", once for each that has arrived.
  [[nodiscard]] virtual std::optional<std::string> poll_signal() const { return std::nullopt; }
};

struct command {
  std::string name;  // "stock", or "stock add" for one of a family
  std::string description;
  std::string examples = {};  // lines for --help
  std::vector<command_parameter> parameters = {};
  bool asks_node = false;  // It gets the options --node and --token-file.
  // An error or an exception is printed. The exit code is then 2 for `bad_config`, and otherwise 3.
  std::function<error(command_call&)> run;
  // The help, below the examples.
  std::string notes = "Exit codes: 0 done, 2 usage or configuration, 3 failed.";
  // The choices of --format; the first is the default. --json is "json", or else "jsonl". With none, it
  // prints no result, and has no --format, --json and --output.
  std::vector<std::string> formats = {"text", "json"};
  bool reads_settings = true;   // It gets --config, --set, --config-dir and --environment.
  bool polls_signals = false;   // Otherwise SIGINT and SIGTERM end the process at once.
  bool prints_secrets = false;  // Only the user can read a new file of --output.
  std::string task = {};  // Its heading in the program's help. Commands that have one come first.
};

}  // namespace troupe
