#include "runtime/apps/discovery/cli/evaluate_models.hpp"

#include <troupe/support/clean_text.hpp>
#include <troupe/support/number_text.hpp>
#include <troupe/support/text.hpp>
#include <troupe/support/unicode.hpp>

#include <ostream>

#include "actors/apps/discovery/pipeline/grammar_training/training_evaluation.hpp"
#include "runtime/apps/discovery/cli/labelled_captures.hpp"
#include "runtime/apps/discovery/models.hpp"
#include "runtime/cli/table.hpp"

namespace troupe::cli {
namespace {

using classifier::confusion_matrix;

evaluated_version run_classifier(const model_version& version, std::string title,
                                 const std::vector<classifier::labelled_flow>& flows, console& io) {
  const auto model = value_or_throw(detail::classifier_in(version.files));
  evaluated_version out{std::move(title)};
  classifier::flow_classifier namer(model);
  for (const classifier::labelled_flow& each : flows) {
    throw_if_signalled(io);
    const std::string label(classifier::format_label(each.label));
    const std::string name(
        classifier::format_label(namer.classify(each.view()).label.value_or("")));
    out.matrix.add(label, is_same_name(name, label) ? label : name);
  }
  return out;
}

cell fraction_cell(std::optional<double> value, std::optional<double> other = {}) {
  const bool differs = value && other && *value != *other;
  const ink change = differs && *value > *other ? ink::good : ink::bad;
  return {value ? percent_text(*value, 1) : "-", differs ? change : ink::plain};
}

void print_scores(const evaluated_pair& versions, console& io) {
  table rows({{"label", false, true},
              {"flows", true},
              {"precision", true},
              {"active", true},
              {"recall", true},
              {"active", true}});
  const auto add = [&](const std::string& label, const confusion_matrix::scores& own,
                       const confusion_matrix::scores& active) {
    rows.add({{clean_text(label)},
              {std::to_string(own.flows)},
              fraction_cell(own.precision(), active.precision()),
              fraction_cell(active.precision()),
              fraction_cell(own.recall(), active.recall()),
              fraction_cell(active.recall())});
  };
  for (const std::string& label : labels_to_show(versions, SIZE_MAX))
    add(label, versions[0].matrix.of(label), versions[1].matrix.of(label));
  add("all", versions[0].matrix.total(), versions[1].matrix.total());
  io.out << versions[0].title << ", beside " << versions[1].title << "\n\n"
         << rows.text(style_for(io, "auto"), 2);
}

// All cells beside the diagonal, since most of a matrix of many labels is empty.
void print_confusions(const evaluated_pair& versions, console& io) {
  confusion_matrix::cell_map cells = versions[0].matrix.cells();
  for (const auto& [place, count] : versions[1].matrix.cells()) cells.emplace(place, 0);
  std::erase_if(cells, [](const auto& each) { return each.first.first == each.first.second; });
  table rows(
      {{"label", false, true}, {"was named", false, true}, {"flows", true}, {"active", true}});
  for (const auto& [place, count] : cells) {
    rows.add({{clean_text(place.first)},
              {place.second.empty() ? "(no name)" : clean_text(place.second)},
              {std::to_string(count)},
              {std::to_string(versions[1].matrix.count(place.first, place.second))}});
  }
  io.out << (cells.empty() ? "\nBoth name every flow right.\n"
                           : concat({"\nConfusions\n\n", rows.text(style_for(io, "auto"), 2)}));
}

nlohmann::ordered_json evaluation_json(const std::string& version, const confusion_matrix& matrix) {
  using tree = nlohmann::ordered_json;
  const auto scores_json = [](const confusion_matrix::scores& scores) {
    const auto number = [](std::optional<double> value) { return value ? tree(*value) : tree(); };
    return tree{{"flows", scores.flows},
                {"precision", number(scores.precision())},
                {"recall", number(scores.recall())}};
  };
  tree out{{"version", version}, {"all", scores_json(matrix.total())}};
  for (const auto& [label, scores] : matrix.labels()) out["labels"][label] = scores_json(scores);
  for (const auto& [place, count] : matrix.cells())
    out["confusion"][place.first][place.second] = count;
  return out;
}

}  // namespace

result<exit_code> evaluate_classifier(const model_evaluation& request, console& io) {
  if (io.err_is_terminal) io.err << "reading the captures\n";
  const auto folder = value_or_throw(read_labelled(request.folder));
  for (const std::string& problem : folder.problems) print_error(io, problem);
  model_version as_served = request.candidate;  // Without own names it gets the configured ones.
  if (as_served.files.size() == 1 && request.active.version == "configured" &&
      request.active.files.size() == 2)
    as_served.files.push_back(request.active.files.back());
  const evaluated_pair versions{
      run_classifier(as_served, concat({"classifier ", as_served.version}), folder.flows, io),
      run_classifier(request.active, concat({"the active version ", request.active.version}),
                     folder.flows, io)};
  if (request.as_json) {
    io.out << json_line(nlohmann::ordered_json{
        {"candidate", evaluation_json(request.candidate.version, versions[0].matrix)},
        {"active", evaluation_json(request.active.version, versions[1].matrix)}});
  } else {
    print_scores(versions, io);
    print_confusions(versions, io);
  }
  if (!request.picture.empty())
    throw_if(write_whole_file(request.picture, confusion_picture(versions)));
  return folder.problems.empty() ? exit_code::done : exit_code::some_rejected;
}

result<exit_code> evaluate_grammar(const model_evaluation& request, console& io) {
  if (!request.picture.empty())
    return error{errc::bad_config, "only a classifier has a confusion matrix to draw"};
  const auto protocols = value_or_throw(grammar::load_labelled_protocols(request.folder));
  const auto candidate = value_or_throw(detail::grammar_in(request.candidate.files));
  const auto active = value_or_throw(detail::grammar_in(request.active.files));
  table rows({{"protocol", false, true},
              {"F1 of the borders", true},
              {"active", true},
              {"whole fields", true},
              {"active", true}});
  nlohmann::ordered_json tree{{"candidate", request.candidate.version},
                              {"active", request.active.version}};
  for (const grammar::labelled_protocol& truth : protocols) {
    throw_if_signalled(io);
    const std::string name = clean_text(truth.traffic.name);
    if (io.err_is_terminal) io.err << name << '\n';
    const grammar::boundary_scores own = grammar::evaluate_model(candidate, truth).scores;
    const grammar::boundary_scores other = grammar::evaluate_model(active, truth).scores;
    rows.add({{name},
              fraction_cell(own.f1, other.f1),
              fraction_cell(other.f1),
              fraction_cell(own.perfection, other.perfection),
              fraction_cell(other.perfection)});
    tree["protocols"][name] = {{"f1", own.f1},
                               {"active_f1", other.f1},
                               {"whole_fields", own.perfection},
                               {"active_whole_fields", other.perfection}};
  }
  if (request.as_json) {
    io.out << json_line(tree);
  } else {
    io.out << rows.text(style_for(io, "auto"), 2);
  }
  return exit_code::done;
}

}  // namespace troupe::cli
