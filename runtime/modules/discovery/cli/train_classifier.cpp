#include "runtime/modules/discovery/cli/train_classifier.hpp"

#include <troupe/result.hpp>
#include <troupe/support/clean_text.hpp>
#include <troupe/support/number_text.hpp>

#include <ostream>
#include <set>
#include <span>
#include <utility>
#include <vector>

#include "actors/discovery/pipeline/classifier/evaluation.hpp"
#include "actors/discovery/pipeline/classifier/generic_text.hpp"
#include "actors/discovery/pipeline/classifier/model_file.hpp"
#include "actors/discovery/pipeline/classifier/training.hpp"
#include "actors/discovery/pipeline/classifier_members/members.hpp"
#include "runtime/cli/table.hpp"
#include "runtime/modules/discovery/cli/labelled_captures.hpp"

namespace troupe::cli {
namespace {

using classifier::port_view;

cell figure(double fraction) { return {fixed_number(100 * fraction, 1) + " %"}; }

void print_evaluation(const classifier::trial_set& trials, std::ostream& out) {
  const classifier::evaluation results(trials);
  table rows({{"flows"},
              {"count", true},
              {"right", true},
              {"wrong", true},
              {"right by capture", true},
              {"wrong by capture", true}});
  const auto add = [&](const std::string& title, const classifier::trial_filter& filter) {
    const auto card = results.score(filter);
    rows.add({{title},
              {std::to_string(card.flows)},
              figure(card.right),
              figure(card.wrong),
              figure(card.right_by_capture),
              figure(card.wrong_by_capture)});
  };
  add("source left out, protocol known", {});
  for (std::set<std::string> shown;
       const auto& fold : std::span(trials.folds).first(trials.source_fold_count))
    if (shown.insert(fold.name).second) add("  of " + fold.name, {.fold_name = fold.name});
  add("  without ports", {.ports = port_view::hidden});
  add("source left out, protocol unknown", {.foreign = true});
  add("  on the port of a known one", {.foreign = true, .ports = port_view::misleading});
  add("each label left out in turn", {.foreign = true, .labels_left_out = true});
  const auto all = results.score({.foreign = std::nullopt});
  out << rows.text({.width = 120}, 0) << "Of the names shown with 90 % or more, "
      << figure(all.right_if_sure).text << " are right. The calibration error is "
      << figure(all.calibration_error).text << ".\n";
}

void print_comparison(const classifier::trial_set& trials,
                      const classifier::training_options& options, std::ostream& out) {
  table rows({{"members"},
              {"alone", true},
              {"right", true},
              {"wrong", true},
              {"right by capture", true},
              {"and without ports", true},
              {"unknown named", true},
              {"left-out labels named", true}});
  const auto add = [&](const std::string& title, const cell& alone,
                       const classifier::trial_set& extended) {
    const classifier::evaluation results(extended);
    const auto known = results.score({});
    rows.add({{title},
              alone,
              figure(known.right),
              figure(known.wrong),
              figure(known.right_by_capture),
              figure(results.score({.ports = port_view::hidden}).right_by_capture),
              figure(results.score({.foreign = true}).wrong),
              figure(results.score({.foreign = true, .labels_left_out = true}).wrong)});
  };
  add("votes, ridge and forest", {}, trials);
  auto reduced = trials;
  classifier::remove_forest(reduced);
  add("- forest", {}, reduced);
  for (const auto& [title, train] : {std::pair("+ convolutional", &classifier::train_convolutional),
                                     {"+ recurrent", &classifier::train_recurrent}}) {
    auto extended = trials;
    const auto alone = classifier::add_member(extended, train, options);
    add(title, figure(alone), extended);
  }
  out << rows.text({.width = 140}, 0);
}

// Confidence is learnt on captures that are left out, so a model from too few of them abstains on everything.
void warn_of_unnamed_labels(const classifier::classifier_model& model,
                            std::span<const classifier::labelled_flow> flows, console& io) {
  std::set<std::string> unnamed;
  for (const auto& flow : flows) unnamed.insert(flow.label);
  classifier::flow_classifier trained(model);
  for (const auto& flow : flows) {
    if (unnamed.contains(flow.label) && trained.classify(flow.view()).label == flow.label)
      unnamed.erase(flow.label);
  }
  for (const std::string& label : unnamed) {
    io.out << "warning: the model names no flow of " << clean_text(label)
           << "; give that label more captures\n";
  }
}

}  // namespace

exit_code train_classifier_command(const train_classifier_request& request, console& io) {
  const auto reject = [&](const error& error, exit_code code) {
    print_error(io, error.text);
    return code;
  };
  std::vector<classifier::labelled_flow> flows;
  bool all_read = true;
  for (const auto& path : request.folders) {
    auto folder = read_labelled(path);
    if (!folder) return reject(folder.error(), exit_code::bad_input);
    for (const std::string& problem : folder->problems) print_error(io, problem);
    all_read = all_read && folder->problems.empty();
    io.out << clean_text(path) << ": " << folder->flows.size() << " labelled flows, and "
           << folder->declared_flows << " that their headers name\n";
    std::ranges::move(folder->flows, std::back_inserter(flows));
  }
  const std::size_t read_flows = flows.size();
  std::ranges::move(classifier::make_up_generic_text(request.seed), std::back_inserter(flows));
  classifier::training_options options{.seed = request.seed, .name = request.name};
  if (io.err_is_terminal)
    options.on_progress = [&](std::size_t done, std::size_t folds) {
      io.err << "fold " << done << " of " << folds << " \r" << std::flush;
    };
  if (request.kind != "ensemble") {
    const bool is_recurrent = request.kind == "recurrent";
    if (request.name == train_classifier_request().name) options.name = request.kind + " 1";
    const auto model = classifier::train_alone(
        flows, is_recurrent ? classifier::train_recurrent : classifier::train_convolutional,
        options);
    if (!model) return reject(model.error(), exit_code::bad_input);
    if (const error error = classifier::save_model(*model, request.model))
      return reject(error, exit_code::usage);
    io.out << clean_text(request.model + ": " + model->name) << ", "
           << model->ensemble.labels.size() << " labels\n";
    return all_read ? exit_code::done : exit_code::some_rejected;
  }
  const auto trials = classifier::run_trials(flows, options);
  if (!trials) return reject(trials.error(), exit_code::bad_input);
  if (request.evaluate) print_evaluation(*trials, io.out);
  if (request.compare_members) print_comparison(*trials, options, io.out);
  if (!request.model.empty()) {
    const auto model = classifier::train_classifier(*trials, options);
    if (const error error = classifier::save_model(model, request.model))
      return reject(error, exit_code::usage);
    io.out << clean_text(request.model + ": " + model.name) << ", " << model.ensemble.labels.size()
           << " labels, " << model.ensemble.vocab.entries().size() << " features\n";
    warn_of_unnamed_labels(model, std::span(flows).first(read_flows), io);
  }
  return all_read ? exit_code::done : exit_code::some_rejected;
}

}  // namespace troupe::cli
