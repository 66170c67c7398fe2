#include "actors/apps/detection/models/flow_model.hpp"

#include <troupe/support/number_text.hpp>
#include <troupe/support/text.hpp>
#include <troupe/tables/saved_text.hpp>

#include "actors/apps/detection/models/explained_row.hpp"
#include "actors/trees/contributions.hpp"

namespace troupe::detection {
namespace {

bool are_own_codes(const trees::category_list& list) {
  for (std::size_t code = 0; code < list.names.size(); ++code)
    if (parse_number<double>(list.names[code]) != static_cast<double>(code)) return false;
  return true;
}

}  // namespace

result<flow_model> flow_model::read(std::string_view name, std::string_view text) {
  if (name != "ddos" && name != "malware")
    return error{errc::bad_input, "the models of detection are ddos and malware"};
  result<trees::ensemble> parsed = trees::ensemble::read(text);
  if (!parsed) return parsed.error();
  const trees::model_content& content = parsed->content();
  if (parsed->outputs() != 1 || content.output_link != trees::link::sigmoid)
    return error{errc::bad_input, "the model gives no probability; train a binary classifier"};
  const auto purpose = content.attributes.find("troupe_model");
  if (purpose != content.attributes.end() && purpose->second != name)
    return error{errc::bad_input, concat({"the model was not trained as ", name})};
  constexpr std::string_view remedy = "; train on the named columns of `troupe features`";
  std::vector<feature> inputs;
  for (const std::string& input : content.feature_names) {
    const auto id = find_feature(input);
    if (!id || std::ranges::count(inputs, *id) > 0) {
      return error{errc::bad_input, concat({"the model's feature ", tables::quoted_cell(input),
                                            id ? " occurs twice" : " is unknown", remedy})};
    }
    inputs.push_back(*id);
  }
  if (inputs.empty()) return error{errc::bad_input, concat({"the features have no names", remedy})};
  return flow_model(name, *std::move(parsed), std::move(inputs));
}

result<flow_model> flow_model::load(std::string_view name, const std::string& path) {
  const result<std::string> text = tables::read_file(path, trees::max_model_bytes, "a model");
  if (!text) return text.error();
  result<flow_model> model = read(name, *text);
  if (!model) model.error().text = concat({path, ": ", model.error().text});
  return model;
}

flow_model::flow_model(std::string_view name, trees::ensemble ensemble, std::vector<feature> inputs)
    : reason_{.engine = engine_kind::models,
              .kind = name == "ddos" ? threat::flood : threat::malware,
              .level = name == "ddos" ? severity::medium : severity::low,
              .detector = std::string(name),
              .summary = concat({"the flow resembles the ", name, " traffic of the training"})},
      ensemble_(std::move(ensemble)),
      inputs_(std::move(inputs)) {
  std::map<feature, double> covers;
  for (const trees::tree& each : ensemble_.content().trees) {
    // Pruned nodes stay in a file, with any feature.
    for (const trees::node& split : each.nodes) {
      if (!split.is_leaf() && split.feature < inputs_.size() && split.cover >= 0)
        covers[inputs_[split.feature]] += split.cover;
    }
  }
  for (const auto& entry : covers) tested_.push_back(entry.first);
  std::ranges::sort(tested_, {}, [&](feature id) { return std::pair(-covers[id], id); });
}

std::vector<std::string> flow_model::warnings() const {
  const trees::model_content& content = ensemble_.content();
  std::vector<std::string> out;
  if (content.best_trees)
    out.emplace_back(
        "all trees count, but XGBoost's estimators stop at the best iteration; to do the same, "
        "save booster[:best_iteration + 1]");
  if (content.has_unlisted_categories || !std::ranges::all_of(content.categories, [](auto& each) {
        return are_own_codes(each.second);
      }))
    out.emplace_back(
        "the values of features are taken for the codes of its categories, so scores may be "
        "wrong; train on columns of numbers");
  return out;
}

std::optional<float> flow_model::probability(const feature_row& row) const {
  const auto absent =
      std::ranges::count_if(tested_, [&](feature id) { return std::isnan(row[id]); });
  if (2 * absent > std::ssize(tested_)) return std::nullopt;
  std::array<double, feature_count> values;
  std::ranges::transform(inputs_, values.begin(), [&](feature id) { return row[id]; });
  double out = 0;
  ensemble_.predict(std::span(values).first(inputs_.size()), {&out, 1});
  return static_cast<float>(out);
}

findings flow_model::evaluate(const flow_batch& batch) const {
  const auto shown = std::span(tested_).first(std::min<std::size_t>(2, tested_.size()));
  findings found;
  for (std::size_t index = 0; index < batch.size(); ++index) {
    const measured_flow& flow = batch[index];
    const std::optional<float> value =
        flow.record.kind == record_kind::dns_message ? std::nullopt : probability(flow.features);
    if (!value) ++found.abstentions;
    if (!(value >= model_threshold)) continue;
    evidence& reason = found.suspicions.emplace_back(reason_);
    reason.flow = index;
    reason.measurements.reserve(shown.size() + 1);
    reason.measurements.push_back({"probability", *value, model_threshold});
    for (const feature id : shown)
      reason.measurements.push_back({std::string(name_of(id)), flow.features[id]});
  }
  return found;
}

model_explanation flow_model::explain(const feature_row& row) const {
  std::vector<double> values(inputs_.size());
  std::ranges::transform(inputs_, values.begin(), [&](feature id) { return row[id]; });
  std::vector<double> parts = trees::contributions(ensemble_, values);
  for (double& part : parts) part *= ensemble_.content().link_factor;
  return explained_row("log-odds", inputs_, row, parts);
}

findings evaluate_model(const std::shared_ptr<const flow_model>& model, const flow_batch& batch,
                        bool explains) {
  findings found = model->evaluate(batch);
  if (!explains) return found;
  for (evidence& reason : found.suspicions)
    reason.explain = [model, row = batch[reason.flow].features] { return model->explain(row); };
  return found;
}

result<engine> model_engine(const std::string& name, result<flow_model> loaded, bool explains) {
  if (!loaded) return loaded.error();
  const auto model = std::make_shared<const flow_model>(*std::move(loaded));
  return engine{name, [model, explains](const batch_ptr& batch) {
                  return evaluate_model(model, *batch, explains);
                }};
}

}  // namespace troupe::detection
