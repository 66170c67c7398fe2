#include "runtime/cli/train_grammar.hpp"

#include <algorithm>
#include <array>
#include <cstdio>
#include <filesystem>
#include <iterator>
#include <ostream>
#include <utility>

#include <troupe/result.hpp>
#include "actors/discovery/pipeline/grammar_training/training_evaluation.hpp"
#include "runtime/discovery/cache/output_file.hpp"

namespace troupe::cli {
namespace {

namespace fs = std::filesystem;

constexpr std::size_t folds = 5;
constexpr std::size_t min_protocols = 2;

using protocols = std::vector<grammar::labelled_protocol>;

std::string line(const std::string& name, const grammar::boundary_scores& scores) {
  std::array<char, 120> text{};
  std::snprintf(text.data(), text.size(), "%-28s %6.3f %6.3f %6.3f %10.3f\n", name.c_str(),
                scores.f1, scores.false_rate, scores.fms, scores.perfection);
  return text.data();
}

void print_figures(const grammar::training_record& record, std::ostream& out) {
  out << "judged                           F1    FPR    FMS perfection\n"
      << line("in training, mean", grammar::mean_of(record.in_training));
  for (const auto& one : record.in_folds) out << line("  " + one.name + ", left out", one.scores);
  if (!record.in_folds.empty()) out << line("left out, mean", grammar::mean_of(record.in_folds));
  for (const auto& one : record.held_out) out << line(one.name + ", held out", one.scores);
}

/// Reads the files that are held out, and removes their protocols from `from`.
result<protocols> split_off(const std::vector<std::string>& files, protocols& from) {
  protocols out;
  for (const auto& file : files) {
    auto read = grammar::load_labelled_protocol(file);
    if (!read) return read.error();
    out.push_back(*std::move(read));
    std::erase_if(from,
                  [&](const auto& one) { return one.traffic.name == out.back().traffic.name; });
  }
  return out;
}

error save(const std::string& text, const std::string& path) {
  auto opened = cache::output_file::open(path);
  if (!opened) return opened.error();
  auto& out = **opened;
  out.stream() << text;
  return out.commit();
}

exit_code write(const grammar::training_record& record, const std::string& path, console& io) {
  const auto card = fs::path(path).replace_extension(".md");
  const auto model_name = fs::path(path).filename().string();
  for (const auto& [text, target] :
       {std::pair(grammar::encode_grammar_model(record.model), path),
        std::pair(grammar::model_card(record, model_name), card.string())}) {
    if (const error error = save(text, target)) {
      print_error(io, error.text);
      return exit_code::usage;
    }
  }
  io.out << path << ": " << record.model.name << ", " << record.model.weights.size()
         << " weights; its card: " << card.string() << '\n';
  return exit_code::done;
}

}  // namespace

exit_code train_grammar_command(const train_grammar_request& request, console& io) {
  const auto reject = [&](const std::string& reason) {
    print_error(io, reason);
    return exit_code::bad_input;
  };
  if (fs::path(request.output).extension() == ".md") {
    return reject(request.output +
                  ": the card beside the model ends in .md: give the model another ending");
  }
  auto read = grammar::load_labelled_protocols(request.folder);
  if (!read) return reject(read.error().text);
  auto& training_protocols = *read;
  const auto held_out = split_off(request.held_out, training_protocols);
  if (!held_out) return reject(held_out.error().text);
  if (training_protocols.size() < min_protocols) {
    return reject(request.folder + ": training needs 2 protocols or more, one a file; there are " +
                  std::to_string(training_protocols.size()) + " that are not held out");
  }
  const auto print_progress = [&](const std::string& text) {
    io.out << text << '\n' << std::flush;
  };
  grammar::training_record record;
  record.options = request.options;
  for (const auto& one : training_protocols) record.learnt_from.push_back(&one);
  record.model = grammar::train_grammar(record.learnt_from, request.options, print_progress);
  const auto evaluate = [&](const grammar::labelled_protocol& protocol) {
    return grammar::evaluate_model(record.model, protocol, request.options.seed);
  };
  std::ranges::transform(training_protocols, std::back_inserter(record.in_training), evaluate);
  std::ranges::transform(*held_out, std::back_inserter(record.held_out), evaluate);
  if (request.evaluate) {
    record.folds = std::min(folds, training_protocols.size());
    record.in_folds =
        grammar::cross_validate(record.learnt_from, request.options, record.folds, print_progress);
  }
  print_figures(record, io.out);
  return request.output.empty() ? exit_code::done : write(record, request.output, io);
}

}  // namespace troupe::cli
