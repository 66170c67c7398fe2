#include "runtime/cli/remote_command.hpp"

#include <troupe/support/http_get.hpp>
#include <troupe/support/json_limits.hpp>
#include <troupe/support/text.hpp>

#include <CLI/CLI.hpp>

#include <algorithm>
#include <array>
#include <ctime>

#include "runtime/cli/node_access.hpp"

namespace troupe::cli {
namespace {

std::string parameter_name_of(std::string argument) {
  argument.erase(0, argument.find_first_not_of('-'));
  std::ranges::replace(argument, '-', '_');
  return argument;
}

std::string reason_in(const http::http_answer& answer) {
  const auto body = check_json_limits(answer.body)
                        ? nlohmann::json()
                        : nlohmann::json::parse(answer.body, nullptr, false);
  const nlohmann::json::json_pointer text("/error/what");
  if (body.is_object() && body.contains(text) && body[text].is_string()) return body[text];
  return concat({"the node answered status ", std::to_string(answer.status)});
}

}  // namespace

remote_command& remote_command::add(CLI::App& parent, chosen_command& chosen,
                                    const std::string& name, const std::string& description,
                                    const std::string& examples, action run) {
  const auto command = std::make_shared<remote_command>();
  CLI::App& app = *(command->app_ = parent.add_subcommand(name, description));
  app.add_option("--node", command->node_, "the HTTP address that the node has printed")
      ->type_name("URL")
      ->capture_default_str();
  app.add_option("--token-file", command->token_file_, "file with its bearer token")
      ->type_name("FILE");
  app.add_flag("--json", command->as_json_, "print the response of the node");
  app.footer(
      concat({"Examples:\n", examples,
              "\n\nExit codes: 0 done, 1 a check has failed, 2 usage, 3 no node there or it has "
              "rejected\nthe order, 4 interrupted."}));
  app.callback([command, run = std::move(run), &chosen] {
    chosen = [command, run](console& io) { return command->execute(run, io); };
  });
  return *command;
}

CLI::Option& remote_command::parameter(const std::string& name, const std::string& description) {
  const auto keep = [this, key = parameter_name_of(name)](const std::string& text) {
    values_.emplace_back(key, text);
  };
  return *app_->add_option_function<std::string>(name, keep, description);
}

void remote_command::flag(const std::string& name, const std::string& description) {
  app_->add_flag_callback(
      name, [this, key = parameter_name_of(name)] { values_.emplace_back(key, "true"); },
      description);
}

void remote_command::parameters(const std::string& name, const std::string& description) {
  const auto keep = [this, key = parameter_name_of(name)](const std::vector<std::string>& texts) {
    for (const std::string& text : texts) values_.emplace_back(key, text);
  };
  app_->add_option_function<std::vector<std::string>>(name, keep, description)
      ->allow_extra_args(false);
}

remote_command& remote_command::with_reason() {
  parameter("--reason", "for the audit log");
  return *this;
}

std::string remote_command::value(std::string_view name) const {
  const auto found = std::ranges::find(values_, name, &http_fields::value_type::first);
  return found == values_.end() ? "" : found->second;
}

exit_code remote_command::execute(const action& run, console& io) try {
  io_ = &io;
  const result<exit_code> outcome = run(*this, io);
  if (outcome) return *outcome;
  print_error(io, outcome.error().text);
  if (outcome.error().code == errc::cancelled) return exit_code::too_late;
  return outcome.error().code == errc::bad_config ? exit_code::usage : exit_code::bad_input;
} catch (const nlohmann::json::exception& failure) {
  print_error(io, concat({node_, " is no node of Troupe with this module: ", failure.what()}));
  return exit_code::bad_input;
}

result<std::string> remote_command::send(const char* method, const std::string& path,
                                         const http_fields& query, std::string_view body) {
  if (!token_) {
    auto token = token_for(node_, token_file_, *io_);
    if (!token) return error{errc::bad_config, token.error().text};
    token_ = *std::move(token);
  }
  const std::string url =
      concat({node_.substr(0, node_.find_last_not_of('/') + 1), path, query_of(query)});
  auto answer = http::http_send(method, url, *token_, body,
                                {.timeout = std::chrono::seconds(65), .max_bytes = 513U << 20U});
  if (!answer) return answer.error();
  if (answer->status != 200) return error{errc::bad_input, reason_in(*answer)};
  return std::move(answer->body);
}

result<nlohmann::json> remote_command::call(const char* method, const std::string& path,
                                            const http_fields& query, std::string_view body) {
  const result<std::string> text = send(method, path, query, body);
  if (!text) return text.error();
  if (auto excess = check_json_limits(*text, report_limits)) return excess;
  return nlohmann::json::parse(*text);
}

result<exit_code> remote_command::show(
    const result<nlohmann::json>& response,
    const std::function<void(const nlohmann::json&, console&)>& print) const {
  if (!response) return response.error();
  if (as_json_) {
    io_->out << response->dump(-1, ' ', true) << '\n';
  } else {
    print(*response, *io_);
  }
  return exit_code::done;
}

std::string time_text(std::int64_t milliseconds_since_1970) {
  const std::time_t seconds = milliseconds_since_1970 / 1000;
  std::tm parts{};
  std::array<char, 40> text{};
  if (gmtime_r(&seconds, &parts) == nullptr) return {};
  return {text.data(), std::strftime(text.data(), text.size(), "%Y-%m-%d %H:%M:%S", &parts)};
}

}  // namespace troupe::cli
