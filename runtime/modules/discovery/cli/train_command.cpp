#include <CLI/CLI.hpp>

#include "runtime/modules/discovery/cli/commands.hpp"
#include "runtime/modules/discovery/cli/teach_names.hpp"
#include "runtime/modules/discovery/cli/train_classifier.hpp"
#include "runtime/modules/discovery/cli/train_grammar.hpp"

namespace troupe::cli {

namespace {

void add_classifier(CLI::App& train, chosen_command& chosen) {
  auto request = std::make_shared<train_classifier_request>();
  auto& classifier = *train.add_subcommand("classifier", "The model that names protocols");
  auto teaching = std::make_shared<teach_request>();
  classifier.footer(
      "With --add it learns a name of your own within seconds, which `classify` and `discover` "
      "then use.\n"
      "With FOLDER it trains a whole new model.\n"
      "Examples:\n"
      "  troupe train classifier --add my_protocol=captures/\n"
      "  troupe train classifier --add heat_pump=home.pcap --group UDP/9999\n"
      "  troupe train classifier --model classifier.model --evaluate labelled/");
  auto* folders = classifier
                      .add_option("folder", request->folders,
                                  "With LABEL/CAPTURE, or with pcap/, captures.tsv and flows.tsv")
                      ->type_name("FOLDER");
  classifier.add_option("--add", teaching->additions, "Teach a name; may be repeated")
      ->type_name("NAME=FILE|FOLDER")
      ->allow_extra_args(false)
      ->excludes(folders);
  classifier.add_option("--remove", teaching->removals, "Forget a name")
      ->type_name("NAME")
      ->allow_extra_args(false)
      ->excludes(folders);
  classifier
      .add_option("--group", teaching->groups,
                  "The traffic to learn, such as UDP/9999; else the largest group without a name")
      ->type_name("NAME")
      ->allow_extra_args(false)
      ->needs("--add");
  add_names_option(classifier, teaching->settings,
                   "Where names are kept; else $XDG_DATA_HOME/troupe/names.model")
      .excludes(folders);
  classifier.add_option("-o,--model", request->model, "Is written; empty: only figures")
      ->type_name("FILE")
      ->capture_default_str();
  classifier.add_option("--name", request->name, "Name and version, as verdicts show it")
      ->type_name("TEXT")
      ->capture_default_str();
  classifier.add_option("--seed", request->seed, "Same seed, same model")
      ->type_name("N")
      ->capture_default_str();
  classifier.add_flag("--evaluate", request->evaluate,
                      "Print how well it does on sources that it was not trained on");
  classifier.add_flag(
      "--compare-members", request->compare_members,
      "Print what the forest adds, and what two neural networks would; takes minutes");
  classifier.add_option("--kind", request->kind, "Or a neural network that decides alone")
      ->check(CLI::IsMember({"ensemble", "recurrent", "convolutional"}))
      ->capture_default_str();
  for (const auto* name : {"--model", "--kind", "--name", "--evaluate", "--compare-members"})
    classifier.get_option(name)->needs(folders);
  add_settings_options(classifier, teaching->settings);
  classifier.callback([request, teaching, &chosen] {
    if (request->folders.empty() && teaching->additions.empty() && teaching->removals.empty())
      throw CLI::RequiredError("--add or folder");
    if (request->kind != "ensemble" &&
        (request->evaluate || request->compare_members || request->model.empty()))
      throw CLI::ValidationError("--kind", "`troupe models evaluate` has the figures of a network");
    chosen = [request, teaching](console& io) {
      return request->folders.empty() ? teach_names_command(*teaching, io)
                                      : train_classifier_command(*request, io);
    };
  });
}

void add_grammar(CLI::App& train, chosen_command& chosen) {
  auto request = std::make_shared<train_grammar_request>();
  auto& grammar =
      *train.add_subcommand("grammar", "The networks that find message types and fields");
  grammar.footer(
      "It learns from protocols that it makes up, in about 10 minutes and 2.5 GB. Then it learns\n"
      "fields from FOLDER. The message types in FOLDER are only used for the scores.\n"
      "FOLDER has one file of labelled messages for each protocol, *.jsonl or *.jsonl.gz, one\n"
      "message a line:\n"
      "  {\"hex\": \"0a0b\", \"direction\": \"c2s\", \"t\": 0.5, \"flow\": 0, \"message_type\": "
      "\"ping\",\n"
      "   \"fields\": [{\"offset\": 0, \"length\": 2, \"name\": \"id\", \"type\": \"uint\"}]}\n"
      "Beside the model its card is written, as .md.\n"
      "Examples:\n"
      "  troupe train grammar --output grammar.model --evaluate labelled/\n"
      "  troupe train grammar --output '' labelled/ --hold-out labelled/dns.jsonl.gz");
  grammar.add_option("folder", request->folders, "Of labelled messages")->type_name("FOLDER");
  grammar.add_option("-o,--output", request->output, "Is written; empty: only figures")
      ->type_name("FILE")
      ->capture_default_str();
  grammar.add_option("--name", request->options.name, "Name and version, as the model says")
      ->type_name("TEXT")
      ->check(CLI::Validator(
          [](const std::string& text) {
            return grammar::is_model_name(text) ? std::string()
                                                : "a name is one line of 1 to 100 bytes";
          },
          "", "name"))
      ->capture_default_str();
  grammar.add_option("--seed", request->options.seed, "Same seed, same model")
      ->type_name("N")
      ->capture_default_str();
  grammar
      .add_option("--made-up", request->options.made_up,
                  "Protocols to make up; time and memory grow with it")
      ->type_name("N")
      ->check(CLI::Range(10, 200'000))
      ->capture_default_str();
  grammar
      .add_flag("--evaluate", request->evaluate,
                "Judge each protocol by weights that have not seen it: five folds")
      ->needs("folder");
  grammar
      .add_option("--hold-out", request->held_out,
                  "A file that is judged and never learnt from; may be repeated")
      ->type_name("FILE")
      ->allow_extra_args(false);
  auto* ridge =
      grammar.add_option("--ridge", "Has no effect; is accepted for scripts of version 0.1")
          ->type_name("X")
          ->check(CLI::Range(1e-6, 100.0));
  grammar.callback([request, ridge, &chosen] {
    chosen = [request, ridge](console& io) {
      if (ridge->count() > 0)
        print_error(io, "--ridge has no effect on the networks of this version");
      return train_grammar_command(*request, io);
    };
  });
}

}  // namespace

void add_train_command(CLI::App& program, chosen_command& chosen) {
  auto& train = *program.add_subcommand("train", "Learn a model from labelled captures");
  train.require_subcommand(1);
  train.footer(
      "Examples:\n"
      "  troupe train classifier --model classifier.model labelled/\n"
      "  troupe train grammar --output grammar.model labelled-messages/");
  add_classifier(train, chosen);
  add_grammar(train, chosen);
}

}  // namespace troupe::cli
