#include <algorithm>
#include <filesystem>
#include <ostream>

#include <troupe/result.hpp>
#include <troupe/support/clean_lines.hpp>
#include <troupe/support/output_file.hpp>
#include "actors/apps/discovery/pipeline/grammar_training/training_evaluation.hpp"
#include "runtime/apps/discovery/cli/commands.hpp"

namespace troupe::cli {
namespace {

namespace fs = std::filesystem;

using protocols = std::vector<grammar::labelled_protocol>;

struct training_data {
  std::vector<std::pair<std::string, protocols>> folders;  // by their last name
  protocols held_out;

  [[nodiscard]] std::vector<const grammar::labelled_protocol*> to_learn() const {
    std::vector<const grammar::labelled_protocol*> all;
    for (const auto& folder : folders)
      for (const auto& protocol : folder.second) all.push_back(&protocol);
    return all;
  }
};

training_data read_training_data(const invocation& call) {
  training_data data;
  for (const auto& file : call.values("--hold-out"))
    data.held_out.push_back(value_or_throw(grammar::load_labelled_protocol(file)));
  for (const auto& folder : call.values("folder")) {
    protocols read = value_or_throw(grammar::load_labelled_protocols(folder));
    for (const auto& held : data.held_out)
      std::erase_if(
          read, [&](const auto& protocol) { return protocol.traffic.name == held.traffic.name; });
    data.folders.emplace_back((fs::path(folder) / "").parent_path().filename(), std::move(read));
  }
  return data;
}

std::string figures_of(const grammar::grammar_trainer& trainer, const grammar::grammar_model& model,
                       const training_data& data, invocation& call) {
  constexpr std::size_t folds = 5;
  const auto learnt = data.to_learn();
  std::vector<grammar::scored_protocol> means;
  const auto add_means = [&](std::span<const grammar::scored_protocol> scores, const char* label) {
    for (const auto& [name, members] : data.folders) {
      means.push_back(grammar::mean_of(name + label, scores.first(members.size())));
      scores = scores.subspan(members.size());
    }
  };
  const auto scores_by = [&](const grammar::grammar_model& scored_model) {
    std::vector<grammar::scored_protocol> scores;
    for (const auto* protocol : learnt)
      scores.push_back(grammar::evaluate_model(scored_model, *protocol));
    return scores;
  };
  add_means(scores_by(trainer.fine_tuned({})), ", after made-up protocols alone");
  std::vector<grammar::scored_protocol> left_out;
  if (call.has("--evaluate"))
    add_means(left_out = grammar::cross_validate(trainer, learnt, folds),
              ", each left out with its fold");
  add_means(scores_by(model), ", in training");
  for (const auto& protocol : data.held_out)
    means.emplace_back(grammar::evaluate_model(model, protocol)).name += ", held out";
  for (auto& row : left_out) row.name += ", left out";
  for (const auto* rows : {&means, &left_out})
    for (const auto& row : *rows)
      call.facts()["scores"][row.name] = {{"f1", row.scores.f1},
                                          {"whole_fields", row.scores.perfection}};
  return grammar::score_table(means) + grammar::score_table(left_out);
}

/// Returns the texts of the model and of its card.
std::array<std::string, 2> run_training(invocation& call, const training_data& data) {
  grammar::grammar_training_options options;
  options.name = call.value("--name");
  options.seed = call.number<std::uint64_t>("--seed");
  options.made_up = call.number<std::uint32_t>("--made-up");
  const grammar::grammar_trainer trainer(options, [&](const std::string& text) {
    if (const auto signal = call.poll_signal())
      throw_if({errc::cancelled, "stopped by " + *signal + "; nothing was written"},
               exit_code::too_late);
    call.text() << clean_lines(text) << '\n' << std::flush;
    if (call.as_json()) call.progress(text, 0, 0);
  });
  const auto model = trainer.fine_tuned(data.to_learn());
  const auto figures = figures_of(trainer, model, data, call);
  call.text() << clean_lines(figures);
  return {grammar::encode_grammar_model(model),
          grammar::model_card(model, options, data.to_learn(), figures)};
}

}  // namespace

exit_code train_grammar_command(invocation& call, console& /*io*/) {
  const std::string target = call.value("--output");
  const auto card = fs::path(target).replace_extension(".md").string();
  if (card == target)
    throw std::runtime_error(
        card + ": the card beside the model ends in .md: give the model another ending");
  call.fail_with(exit_code::bad_input);
  const training_data data = read_training_data(call);
  call.fail_with(exit_code::usage);
  // A file that cannot be written is to be noticed before the long training.
  std::vector<std::unique_ptr<output_file>> files;
  for (const auto& path : target.empty() ? name_list() : name_list{target, card})
    files.push_back(value_or_throw(output_file::open(path)));
  const std::array<std::string, 2> texts = run_training(call, data);
  for (std::size_t i = 0; i < files.size(); ++i) {
    files[i]->stream() << texts.at(i);
    throw_if(files[i]->commit());
  }
  call.facts().update({{"file", target}, {"name", call.value("--name")}});
  if (!files.empty())
    call.text() << clean_text(target + ": " + call.value("--name") + "; its card: " + card) << '\n';
  return exit_code::done;
}

}  // namespace troupe::cli
