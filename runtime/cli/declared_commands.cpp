// The commands that modules declare with <troupe/command.hpp>.

#include <troupe/support/http_get.hpp>
#include <troupe/support/text.hpp>

#include <CLI/CLI.hpp>
#include <map>
#include <stdexcept>

#include "runtime/cli/command_line.hpp"
#include "runtime/cli/node_access.hpp"

#include <csignal>

namespace troupe::cli {
namespace {

// Marks the parents that modules have made, so that none extends a command of another.
constexpr const char* family_description = "Commands of the module ";

class declared_call final : public command_call {
 public:
  explicit declared_call(const command& declared) : declared_(declared) {}

  void add_options(CLI::App& target) {
    for (const command_parameter& parameter : declared_.parameters)
      add_parameter(target, parameter);
    add_settings_options(target, request_);
    if (!declared_.asks_node) return;
    target.add_option("--node", node_, "The address of the node; else that of the configuration")
        ->type_name("URL");
    target.add_option("--token-file", token_file_, "File with its bearer token")->type_name("FILE");
  }

  exit_code run(console& io) {
    // The function of a module does not look for these signals, so they end it.
    sigset_t termination;
    sigemptyset(&termination);
    sigaddset(&termination, SIGINT);
    sigaddset(&termination, SIGTERM);
    pthread_sigmask(SIG_UNBLOCK, &termination, nullptr);
    io_ = &io;
    const error problem = try_run();
    if (!problem) return exit_code::done;
    print_error(io, problem.text);
    return problem.code == errc::bad_config ? exit_code::usage : exit_code::bad_input;
  }

  [[nodiscard]] const std::vector<std::string>& values(const std::string& name) const override {
    if (!values_.contains(name)) throw std::out_of_range("the command has no parameter " + name);
    return values_.at(name);
  }
  [[nodiscard]] const options& settings() const override { return settings_; }
  [[nodiscard]] std::ostream& out() const override { return io_->out; }
  [[nodiscard]] result<std::string> get(const std::string& path,
                                        const http_fields& parameters) const override {
    return send(false, path, parameters);
  }
  [[nodiscard]] result<std::string> post(const std::string& path,
                                         const http_fields& parameters) const override {
    return send(true, path, parameters);
  }

 private:
  void add_parameter(CLI::App& target, const command_parameter& parameter) {
    using enum command_parameter::kind;
    std::vector<std::string>& texts = values_[parameter.name];
    if (parameter.form == flag) {
      target.add_flag_callback(
          parameter.name, [&texts] { texts = {"true"}; }, parameter.description);
    } else if (parameter.form == repeated) {
      target.add_option(parameter.name, texts, parameter.description)
          ->allow_extra_args(!parameter.name.starts_with('-'));
    } else {
      target
          .add_option_function<std::string>(
              parameter.name, [&texts](const std::string& text) { texts = {text}; },
              parameter.description)
          ->required(parameter.form == required);
    }
  }

  error try_run() try {
    const result<loaded_options> loaded = load_settings(request_, *io_);
    if (!loaded) return loaded.error();
    settings_ = loaded->values;
    return declared_.run(*this);
  } catch (const std::exception& failure) {
    return {errc::crashed, failure.what()};
  }

  [[nodiscard]] result<std::string> send(bool is_order, const std::string& path,
                                         const http_fields& parameters) const {
    const bool is_own = node_.empty();
    const std::string base =
        is_own ? local_url(settings_.http) : node_.substr(0, node_.find_last_not_of('/') + 1);
    const auto token = token_for(
        base, token_file_.empty() && is_own ? settings_.http.token_file : token_file_, *io_);
    if (!token) return error{errc::bad_config, token.error().text};
    const std::string url = concat({base, path, query_of(parameters)});
    return is_order ? http::http_post(url, *token) : http::http_get(url, *token);
  }

  const command& declared_;
  std::map<std::string, std::vector<std::string>> values_;
  settings_request request_;
  std::string node_;
  std::string token_file_;
  options settings_;
  console* io_ = nullptr;
};

// Returns the command below which "stock add" or "stock" belongs.
CLI::App& parent_of(CLI::App& program, const std::string& module, const std::string& name) {
  const std::size_t space = name.find(' ');
  if (space == std::string::npos) return program;
  const std::string family = name.substr(0, space);
  const std::string description = family_description + module;
  if (!is_command(program, family))
    return *program.add_subcommand(family, description)->require_subcommand(1)->footer("");
  CLI::App& parent = *program.get_subcommand(family);
  if (parent.get_description() != description)
    throw std::runtime_error("the program has a command of this name already; rename it");
  return parent;
}

}  // namespace

void add_declared_command(command_table& commands, const std::string& module,
                          const command& declared) try {
  const std::string name = declared.name.substr(declared.name.find(' ') + 1);
  if (name.empty() || !declared.run) throw std::runtime_error("it needs a name and `run`");
  CLI::App& parent = parent_of(commands.program, module, declared.name);
  if (is_command(parent, name))
    throw std::runtime_error("the program has a command of this name already; rename it");
  CLI::App& target = *parent.add_subcommand(name, declared.description);
  target.footer(concat({declared.examples.empty() ? "" : "Examples:\n", declared.examples,
                        declared.examples.empty() ? "" : "\n\n",
                        "Exit codes: 0 done, 2 usage or configuration, 3 failed."}));
  const auto call = std::make_shared<declared_call>(declared);
  call->add_options(target);
  target.callback([call, &chosen = commands.chosen] {
    chosen = [call](console& io) { return call->run(io); };
  });
} catch (const std::runtime_error& defect) {  // also the errors of CLI11
  throw std::runtime_error(
      concat({"module '", module, "', command '", declared.name, "': ", defect.what()}));
}

}  // namespace troupe::cli
