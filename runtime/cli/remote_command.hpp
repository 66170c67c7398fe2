#pragma once

#include <troupe/http.hpp>
#include <troupe/result.hpp>

#include <nlohmann/json.hpp>

#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "runtime/cli/command_line.hpp"

namespace CLI {
class Option;
}  // namespace CLI

namespace troupe::cli {

/// A command that calls routes of a running node. It has the options --node, --token-file and --json, and its
/// other arguments become parameters of a route.
class remote_command {
 public:
  using action = std::function<result<exit_code>(remote_command&, console&)>;

  /// The result is valid while the command line is.
  static remote_command& add(CLI::App& parent, chosen_command& chosen, const std::string& name,
                             const std::string& description, const std::string& examples,
                             action run);

  /// "service" is given by its position. "--step-time" is an option, and becomes "step_time".
  CLI::Option& parameter(const std::string& name, const std::string& description);
  void flag(const std::string& name, const std::string& description);
  /// The same for an option that may be repeated.
  void parameters(const std::string& name, const std::string& description);
  /// Adds --reason.
  remote_command& with_reason();
  [[nodiscard]] CLI::App& app() const noexcept { return *app_; }

  [[nodiscard]] const http_fields& values() const noexcept { return values_; }
  /// Empty if the user has given none.
  [[nodiscard]] std::string value(std::string_view name) const;
  [[nodiscard]] bool as_json() const noexcept { return as_json_; }

  /// The error of a status other than 200 has the words of the node.
  [[nodiscard]] result<std::string> send(const char* method, const std::string& path,
                                         const http_fields& query, std::string_view body = {});
  [[nodiscard]] result<nlohmann::json> call(const char* method, const std::string& path,
                                            const http_fields& query, std::string_view body = {});
  /// Prints the response as it is with --json, and otherwise by `print`.
  [[nodiscard]] result<exit_code> show(
      const result<nlohmann::json>& response,
      const std::function<void(const nlohmann::json&, console&)>& print) const;

 private:
  exit_code execute(const action& run, console& io);

  CLI::App* app_ = nullptr;
  console* io_ = nullptr;
  std::string node_ = "http://127.0.0.1:8080";
  std::string token_file_;
  std::optional<std::string> token_;
  bool as_json_ = false;
  http_fields values_;
};

/// "2026-01-31 12:00:00", in UTC.
[[nodiscard]] std::string time_text(std::int64_t milliseconds_since_1970);

}  // namespace troupe::cli
