#include "runtime/modules/discovery/cli/train_grammar.hpp"

#include <algorithm>
#include <filesystem>
#include <ostream>

#include <troupe/result.hpp>
#include <troupe/support/clean_lines.hpp>
#include <troupe/support/output_file.hpp>
#include "actors/discovery/pipeline/grammar_training/training_evaluation.hpp"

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

result<training_data> read_training_data(const train_grammar_request& request) {
  training_data data;
  for (const auto& file : request.held_out) {
    auto read = grammar::load_labelled_protocol(file);
    if (!read) return read.error();
    data.held_out.push_back(*std::move(read));
  }
  for (const auto& folder : request.folders) {
    auto read = grammar::load_labelled_protocols(folder);
    if (!read) return read.error();
    for (const auto& held : data.held_out)
      std::erase_if(
          *read, [&](const auto& protocol) { return protocol.traffic.name == held.traffic.name; });
    data.folders.emplace_back((fs::path(folder) / "").parent_path().filename(), *std::move(read));
  }
  return data;
}

std::string figures_of(const grammar::grammar_trainer& trainer, const grammar::grammar_model& model,
                       const training_data& data, bool with_folds) {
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
  if (with_folds)
    add_means(left_out = grammar::cross_validate(trainer, learnt, folds),
              ", each left out with its fold");
  add_means(scores_by(model), ", in training");
  for (const auto& protocol : data.held_out)
    means.emplace_back(grammar::evaluate_model(model, protocol)).name += ", held out";
  for (auto& row : left_out) row.name += ", left out";
  return grammar::score_table(means) + grammar::score_table(left_out);
}

/// Carries a signal out of the trainer.
struct training_interrupted : std::runtime_error {
  using std::runtime_error::runtime_error;
};

/// Returns the texts of the model and of its card.
std::array<std::string, 2> run_training(const train_grammar_request& request,
                                        const training_data& data, console& io) {
  const grammar::grammar_trainer trainer(request.options, [&](const std::string& text) {
    if (const auto signal = io.poll_signal())
      throw training_interrupted("stopped by " + *signal + "; nothing was written");
    io.out << clean_lines(text) << '\n' << std::flush;
  });
  const auto model = trainer.fine_tuned(data.to_learn());
  const auto figures = figures_of(trainer, model, data, request.evaluate);
  io.out << clean_lines(figures);
  return {grammar::encode_grammar_model(model),
          grammar::model_card(model, request.options, data.to_learn(), figures)};
}

}  // namespace

exit_code train_grammar_command(const train_grammar_request& request, console& io) {
  const auto reject = [&](const std::string& reason, exit_code code) {
    print_error(io, reason);
    return code;
  };
  const auto card = fs::path(request.output).replace_extension(".md").string();
  if (card == request.output)
    return reject(card + ": the card beside the model ends in .md: give the model another ending",
                  exit_code::bad_input);
  const auto data = read_training_data(request);
  if (!data) return reject(data.error().text, exit_code::bad_input);
  // A file that cannot be written is to be noticed before the long training.
  std::vector<std::unique_ptr<output_file>> files;
  for (const auto& path :
       request.output.empty() ? std::vector<std::string>{} : std::vector{request.output, card}) {
    auto opened = output_file::open(path);
    if (!opened) return reject(opened.error().text, exit_code::usage);
    files.push_back(*std::move(opened));
  }
  std::array<std::string, 2> texts;
  try {
    texts = run_training(request, *data, io);
  } catch (const training_interrupted& interruption) {
    return reject(interruption.what(), exit_code::too_late);
  }
  for (std::size_t i = 0; i < files.size(); ++i) {
    files[i]->stream() << texts.at(i);
    if (const auto error = files[i]->commit()) return reject(error.text, exit_code::usage);
  }
  if (!files.empty())
    io.out << clean_text(request.output + ": " + request.options.name + "; its card: " + card)
           << '\n';
  return exit_code::done;
}

}  // namespace troupe::cli
