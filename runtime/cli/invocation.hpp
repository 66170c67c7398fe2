#pragma once

#include <sstream>
#include <stdexcept>

#include "runtime/cli/output.hpp"
#include "runtime/cli/parameters.hpp"
#include "runtime/cli/printing.hpp"
#include "runtime/cli/progress_bar.hpp"
#include "runtime/cli/settings.hpp"

namespace troupe::cli {

inline constexpr const char* usual_node_url = "http://127.0.0.1:8080";

/// Ends a command with an error, and with a given exit code if it has one.
struct command_failure : std::runtime_error {
  explicit command_failure(const error& problem, std::optional<exit_code> outcome = {})
      : std::runtime_error(problem.text), code(problem.code), status(outcome) {}

  errc code;
  std::optional<exit_code> status;
};

inline void throw_if(const error& problem, std::optional<exit_code> status = {}) {
  if (problem) throw command_failure(problem, status);
}

template <class Value>
[[nodiscard]] Value value_or_throw(result<Value> outcome, std::optional<exit_code> status = {}) {
  if (!outcome) throw command_failure(outcome.error(), status);
  return *std::move(outcome);
}

inline void throw_if_signalled(const console& io) {
  if (const auto name = io.poll_signal())
    throw_if({errc::cancelled, concat({"stopped by ", *name})});
}

/// A command in the list of a program, and what the user has given for its parameters.
struct listed_command {
  command declared;            // It has no `run` if it is the parent of a family.
  std::string owner = {};      // "module 'stock'"; empty for a built-in command
  parameter_list common = {};  // the options that it gets without declaring them
  std::map<std::string, std::vector<std::string>> arguments = {};  // by the parameter's whole name
};

class invocation;
/// An error or an exception is printed. The exit code is then 2 for `bad_config`, 4 for `cancelled`, and
/// otherwise 3; but see `fail_with`.
using command_action = std::function<result<exit_code>(invocation&, console&)>;
using json_printer = std::function<void(const nlohmann::json&, console&)>;

/// One run of any command. What it has beyond `command_call` is for the built-in ones.
class invocation final : public command_call {
 public:
  invocation(const listed_command& entry, console& io) : entry_(entry), io_(io), progress_(io) {}

  /// Runs the command, with its output in the file of --output.
  [[nodiscard]] exit_code run();
  /// The `run` of a built-in command.
  void execute(const command_action& action);

  [[nodiscard]] const std::vector<std::string>& values(const std::string& name) const override;
  [[nodiscard]] std::string default_value(const std::string& name) const override;
  [[nodiscard]] bool declares(const std::string& name) const { return find(name) != nullptr; }
  [[nodiscard]] std::string format() const override;
  [[nodiscard]] bool as_json() const { return format().starts_with("json"); }
  /// Throws an error of usage.
  [[noreturn]] void reject(std::string_view reason) const;
  /// From now on, an error that names no exit code ends the command with this one.
  void fail_with(exit_code status) { failure_status_ = status; }
  void set_exit_code(std::uint8_t code) override { status_ = static_cast<exit_code>(code); }
  [[nodiscard]] std::optional<std::string> poll_signal() const override;

  [[nodiscard]] settings_request requested_settings() const;
  /// These two throw an error of usage.
  [[nodiscard]] loaded_options load_settings() const;
  [[nodiscard]] const options& settings() const override;

  /// The address of the node: the argument `position` if the user has given it, or else --node.
  [[nodiscard]] std::string node_url(const std::string& position = {}) const;
  /// The token for that node. It is read once.
  [[nodiscard]] result<std::string> token(const std::string& position = {}) const;
  /// The declared parameters that the user has given, for a route: "--step-time" becomes "step_time".
  [[nodiscard]] http_fields query(const name_list& except = {}) const;
  [[nodiscard]] result<std::string> get(const std::string& path,
                                        const http_fields& parameters = {}) const override;
  [[nodiscard]] result<std::string> post(const std::string& path,
                                         const http_fields& parameters = {}) const override;
  [[nodiscard]] result<std::string> send(const char* method, const std::string& path,
                                         const http_fields& parameters,
                                         std::string_view body) const override;
  /// The same for a response in JSON. It throws its errors.
  [[nodiscard]] nlohmann::json ask(const char* method, const std::string& path,
                                   const http_fields& parameters = {},
                                   std::string_view body = {}) const;

  [[nodiscard]] std::ostream& out() const override;
  void show(const std::string& json, const std::string& text) override;
  /// Prints the response as it is with --json, and otherwise by `print`.
  exit_code present(const nlohmann::json& response, const json_printer& print);
  /// A command that reports as it works writes to both. With --json, the text is left out, and the facts
  /// are printed at the end.
  [[nodiscard]] std::ostream& text();
  [[nodiscard]] nlohmann::json& facts() { return facts_; }
  void warn(std::string_view text) override;
  void progress(std::string_view activity, std::uint64_t done, std::uint64_t total) override;

 private:
  [[nodiscard]] const command_parameter* find(const std::string& name) const;
  [[nodiscard]] bool has_common(const std::string& name) const;
  void run_declared();
  void run_into(const std::string& target);
  void pass_on_json();

  const listed_command& entry_;
  console& io_;
  exit_code status_ = exit_code::done;
  std::optional<exit_code> failure_status_;
  nlohmann::json facts_;
  bool has_shown_ = false;
  bool has_failed_ = false;
  mutable progress_bar progress_;
  mutable std::ostringstream held_text_;  // while JSON is wanted
  mutable std::optional<options> settings_;
  mutable std::optional<result<std::string>> token_;
};

/// An action that sends the parameters of its command to a route, and prints the response.
[[nodiscard]] command_action showing(const char* method, const std::string& path,
                                     const json_printer& print);

}  // namespace troupe::cli
