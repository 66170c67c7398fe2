#include "runtime/modules/detection/model_cli/model_commands.hpp"

#include <CLI/CLI.hpp>

#include "runtime/cli/command_line.hpp"
#include "runtime/modules/detection/model_cli/predict_rows.hpp"
#include "runtime/modules/detection/model_cli/train_detector.hpp"

namespace troupe::detection {
namespace {

template <class Request>
Request& bind_model_command(CLI::App& command, cli::chosen_command& chosen,
                            void (*run)(const Request&, cli::console&)) {
  const auto request = std::make_shared<Request>();
  const auto execute = [request, run](cli::console& io) {
    try {
      run(*request, io);
      return cli::exit_code::done;
    } catch (const std::runtime_error& failure) {
      cli::print_error(io, failure.what());
      return cli::exit_code::bad_input;
    }
  };
  command.callback([execute, &chosen] { chosen = execute; });
  return *request;
}

void add_predict(cli::command_table& commands) {
  CLI::App& command =
      *commands.program.add_subcommand("predict", "Apply trees of LightGBM or XGBoost to a table");
  predict_request& request = bind_model_command(command, commands.chosen, predict_rows);
  command
      .add_option("rows", request.rows, "A table with or without headings; - is the standard input")
      ->type_name("FILE")
      ->required();
  command
      .add_option("--model", request.model, "LightGBM's text format, or XGBoost's JSON or UBJSON")
      ->type_name("FILE")
      ->required();
  command.add_flag("--raw", request.is_raw, "Print raw scores instead of probabilities");
  command.add_flag("--contributions", request.has_contributions,
                   "Print each feature's part of the raw score, then the expected score");
  command.add_flag("--headings", request.has_headings,
                   "The first row has headings, even if they are numbers");
  command
      .add_option("--categories", request.categories,
                  "What cells hold; without it, codes wherever they can be")
      ->check(CLI::IsMember({"codes", "values"}));
  command.add_option("--trees", request.trees, "All of them, or those up to the best iteration")
      ->check(CLI::IsMember({"all", "best"}));
  command.footer(
      "Prints one line for each row, with tabs between the classes.\n\n"
      "Examples:\n"
      "  troupe predict --model model.txt rows.csv\n"
      "  troupe features a.pcap | troupe predict --model ddos.model --contributions -\n\n"
      "Exit codes: 0 done, 2 usage, 3 failed.");
}

void add_train_detector(cli::command_table& commands) {
  if (!cli::is_command(commands.program, "train"))
    commands.program.add_subcommand("train", "Learn a model")->require_subcommand(1);
  CLI::App& command = *commands.program.get_subcommand("train")->add_subcommand(
      "detector", "Learn the models ddos and malware from labelled recordings");
  detector_request& request = bind_model_command(command, commands.chosen, train_detector);
  command.add_option("labels", request.labels, "A table of labels, or a folder with labels.tsv")
      ->type_name("PATH")
      ->required();
  command
      .add_option("-o,--output", request.output, "Gets ddos.model, malware.model and their cards")
      ->type_name("FOLDER")
      ->required();
  command
      .add_option("--folds", request.folds, "Gets, for each origin, the models trained without it")
      ->type_name("FOLDER");
  command.add_option("--trees", request.trees, "Trees in each model")
      ->check(CLI::Range(1, 2'000))
      ->capture_default_str();
  command.add_option("--seed", request.seed, "Of the samples")->capture_default_str();
  command.footer(
      "The table has the columns file, kind, source, target and origin, and a row for\n"
      "each incident and each benign file. Each origin is evaluated with models that\n"
      "were trained without it. Training needs XGBoost (Debian: libxgboost0).\n\n"
      "Examples:\n"
      "  troupe train detector recordings/ --output models/\n\n"
      "Exit codes: 0 done, 2 usage, 3 failed.");
}

}  // namespace

void add_model_commands(cli::command_table& commands) {
  add_predict(commands);
  add_train_detector(commands);
}

}  // namespace troupe::detection
