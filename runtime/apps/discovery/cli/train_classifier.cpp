#include <troupe/result.hpp>
#include <troupe/support/clean_text.hpp>
#include <troupe/support/number_text.hpp>

#include <ostream>
#include <set>
#include <span>
#include <utility>
#include <vector>

#include "actors/apps/discovery/pipeline/classifier/evaluation.hpp"
#include "actors/apps/discovery/pipeline/classifier/generic_text.hpp"
#include "actors/apps/discovery/pipeline/classifier/model_file.hpp"
#include "actors/apps/discovery/pipeline/classifier/training.hpp"
#include "actors/apps/discovery/pipeline/classifier_members/members.hpp"
#include "runtime/apps/discovery/cli/commands.hpp"
#include "runtime/apps/discovery/cli/labelled_captures.hpp"

namespace troupe::cli {
namespace {

using classifier::port_view;

nlohmann::json card_json(const auto& card) {
  return {{"flows", card.flows},
          {"right", card.right},
          {"wrong", card.wrong},
          {"right_by_capture", card.right_by_capture},
          {"wrong_by_capture", card.wrong_by_capture}};
}

cell figure(double fraction) { return {fixed_number(100 * fraction, 1) + " %"}; }

void print_evaluation(const classifier::trial_set& trials, invocation& call) {
  const classifier::evaluation results(trials);
  table rows({{"flows"},
              {"count", true},
              {"right", true},
              {"wrong", true},
              {"right by capture", true},
              {"wrong by capture", true}});
  const auto add = [&](const std::string& title, const classifier::trial_filter& filter) {
    const auto card = results.score(filter);
    call.facts()["evaluation"][std::string(trimmed(title))] = card_json(card);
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
  call.text() << rows.text({.width = 120}, 0) << "Of the names shown with 90 % or more, "
              << figure(all.right_if_sure).text << " are right. The calibration error is "
              << figure(all.calibration_error).text << ".\n";
}

void print_comparison(const classifier::trial_set& trials,
                      const classifier::training_options& options, invocation& call) {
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
    call.facts()["members"][title] = card_json(known);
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
  call.text() << rows.text({.width = 140}, 0);
}

// Confidence is learnt on captures that are left out, so a model from too few of them abstains on everything.
void warn_of_unnamed_labels(const classifier::classifier_model& model,
                            std::span<const classifier::labelled_flow> flows, invocation& call) {
  std::set<std::string> unnamed;
  for (const auto& flow : flows) unnamed.insert(flow.label);
  classifier::flow_classifier trained(model);
  for (const auto& flow : flows) {
    if (unnamed.contains(flow.label) && trained.classify(flow.view()).label == flow.label)
      unnamed.erase(flow.label);
  }
  call.facts()["unnamed_labels"] = unnamed;
  for (const std::string& label : unnamed) {
    call.text() << "warning: the model names no flow of " << clean_text(label)
                << "; give that label more captures\n";
  }
}

void save_trained(const classifier::classifier_model& model, invocation& call) {
  const std::string file = call.value("--model");
  throw_if(classifier::save_model(model, file), exit_code::usage);
  call.text() << clean_text(file + ": " + model.name) << ", " << model.ensemble.labels.size()
              << " labels";
  call.facts().update(
      {{"file", file}, {"name", model.name}, {"labels", model.ensemble.labels.size()}});
}

}  // namespace

exit_code train_classifier_command(invocation& call, console& io) {
  const std::string kind = call.value("--kind");
  const bool writes = !call.value("--model").empty();
  if (kind != "ensemble" && (call.has("--evaluate") || call.has("--compare-members") || !writes))
    call.reject("--kind: `troupe models evaluate` has the figures of a network");
  call.fail_with(exit_code::bad_input);
  std::vector<classifier::labelled_flow> flows;
  exit_code code = exit_code::done;
  for (const auto& path : call.values("folder")) {
    auto folder = value_or_throw(read_labelled(path));
    for (const std::string& problem : folder.problems) print_error(io, problem);
    if (!folder.problems.empty()) code = exit_code::some_rejected;
    call.text() << clean_text(path) << ": " << folder.flows.size() << " labelled flows, and "
                << folder.declared_flows << " that their headers name\n";
    call.facts()["flows"][path] = folder.flows.size();
    std::ranges::move(folder.flows, std::back_inserter(flows));
  }
  const std::size_t read_flows = flows.size();
  classifier::training_options options{.seed = call.number<std::uint64_t>("--seed"),
                                       .name = call.value("--name")};
  std::ranges::move(classifier::make_up_generic_text(options.seed), std::back_inserter(flows));
  options.on_progress = [&](std::size_t done, std::size_t folds) {
    call.progress("folds", done, folds);
  };
  if (kind != "ensemble") {
    if (options.name == call.default_value("--name")) options.name = kind + " 1";
    const auto train =
        kind == "recurrent" ? classifier::train_recurrent : classifier::train_convolutional;
    save_trained(value_or_throw(classifier::train_alone(flows, train, options)), call);
    call.text() << '\n';
    return code;
  }
  const auto trials = value_or_throw(classifier::run_trials(flows, options));
  if (call.has("--evaluate")) print_evaluation(trials, call);
  if (call.has("--compare-members")) print_comparison(trials, options, call);
  if (!writes) return code;
  const auto model = classifier::train_classifier(trials, options);
  save_trained(model, call);
  call.text() << ", " << model.ensemble.vocab.entries().size() << " features\n";
  warn_of_unnamed_labels(model, std::span(flows).first(read_flows), call);
  return code;
}

}  // namespace troupe::cli
