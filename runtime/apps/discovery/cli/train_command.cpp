#include "actors/apps/discovery/pipeline/grammar_training/grammar_trainer.hpp"
#include "runtime/apps/discovery/cli/commands.hpp"

namespace troupe::cli {
namespace {

exit_code train_or_teach(invocation& call, console& io) {
  if (call.has("folder")) return train_classifier_command(call, io);
  if (!call.has("--add") && !call.has("--remove")) call.reject("--add or folder is required");
  return teach_names_command(call, io);
}

void add_classifier(const command_adder& add) {
  const name_list folder{"folder"};
  command& classifier = add(
      "classifier", "The model that names protocols",
      "  troupe train classifier --add my_protocol=captures/\n"
      "  troupe train classifier --add heat_pump=home.pcap --group UDP/9999\n"
      "  troupe train classifier --model classifier.model --evaluate labelled/",
      {argument("folder", "FOLDER", "With LABEL/CAPTURE, or with pcap/, captures.tsv and flows.tsv")
           .repeated(),
       option("--add", "NAME=FILE|FOLDER", "Teach a name; may be repeated")
           .repeated()
           .excluding(folder),
       option("--remove", "NAME", "Forget a name").repeated().excluding(folder),
       option("--group", "NAME",
              "The traffic to learn, such as UDP/9999; else the largest group without a name")
           .repeated()
           .needing({"--add"}),
       names_option("Where names are kept; else $XDG_DATA_HOME/troupe/names.model")
           .excluding(folder),
       option("-o,--model,--output", "FILE", "Is written; empty: only figures")
           .or_else("classifier.model")
           .needing(folder),
       option("--name", "TEXT", "Name and version, as verdicts show it")
           .or_else("classifier 2")
           .needing(folder),
       seed_option("Same seed, same model").or_else("1"),
       flag("--evaluate", "Print how well it does on sources that it was not trained on")
           .needing(folder),
       flag("--compare-members",
            "Print what the forest adds, and what two neural networks would; takes minutes")
           .needing(folder),
       option("--kind", "", "Or a neural network that decides alone")
           .among({"ensemble", "recurrent", "convolutional"})
           .or_else("ensemble")
           .needing(folder)},
      train_or_teach);
  classifier.reads_settings = true;
  classifier.notes =
      "With --add it learns a name of your own within seconds, which `classify` and `discover` "
      "then use.\n"
      "With FOLDER it trains a whole new model.";
}

void add_grammar(const command_adder& add) {
  const grammar::grammar_training_options usual;
  const auto check_name = [](const std::string& text) {
    return grammar::is_model_name(text) ? "" : "a name is one line of 1 to 100 bytes";
  };
  command& networks = add(
      "grammar", "The networks that find message types and fields",
      "  troupe train grammar --output grammar.model --evaluate labelled/\n"
      "  troupe train grammar --output '' labelled/ --hold-out labelled/dns.jsonl.gz",
      {argument("folder", "FOLDER", "Of labelled messages").repeated(),
       option("-o,--output", "FILE", "Is written; empty: only figures").or_else("grammar.model"),
       option("--name", "TEXT", "Name and version, as the model says")
           .checked_by(check_name)
           .or_else(usual.name),
       seed_option("Same seed, same model").or_else(std::to_string(usual.seed)),
       option("--made-up", "N", "Protocols to make up; time and memory grow with it")
           .between(10, 200'000)
           .or_else(std::to_string(usual.made_up)),
       flag("--evaluate", "Judge each protocol by weights that have not seen it: five folds")
           .needing({"folder"}),
       option("--hold-out", "FILE", "A file that is judged and never learnt from; may be repeated")
           .repeated()},
      train_grammar_command);
  networks.notes =
      "It learns from protocols that it makes up, in about 10 minutes and 2.5 GB. Then it learns\n"
      "fields from FOLDER. The message types in FOLDER are only used for the scores.\n"
      "FOLDER has one file of labelled messages for each protocol, *.jsonl or *.jsonl.gz, one\n"
      "message a line:\n"
      "  {\"hex\": \"0a0b\", \"direction\": \"c2s\", \"t\": 0.5, \"flow\": 0, \"message_type\": "
      "\"ping\",\n"
      "   \"fields\": [{\"offset\": 0, \"length\": 2, \"name\": \"id\", \"type\": \"uint\"}]}\n"
      "Beside the model its card is written, as .md.";
}

}  // namespace

void add_train_command(command_table& program) {
  const command_adder add =
      program.family("train", "Learn a model from labelled captures",
                     "  troupe train classifier --model classifier.model labelled/\n"
                     "  troupe train grammar --output grammar.model labelled-messages/",
                     "", {});
  add_classifier(add);
  add_grammar(add);
}

}  // namespace troupe::cli
