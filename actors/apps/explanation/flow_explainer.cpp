#include "actors/apps/explanation/flow_explainer.hpp"

#include <troupe/support/number_text.hpp>
#include <troupe/support/text.hpp>

#include <fmt/core.h>

#include <numeric>
#include <stdexcept>

#include "actors/apps/explanation/ensemble_terms.hpp"
#include "actors/apps/explanation/network_terms.hpp"
#include "actors/apps/explanation/payload_features.hpp"

namespace troupe::explanation {
namespace {

// Returns the run of up to four bytes that adds most, or an empty text if none adds anything.
std::string strongest_bytes(std::span<const salient_message> messages) {
  std::string text;
  double max_sum = 0;
  for (std::size_t number = 0; const salient_message& message : messages) {
    ++number;
    const std::size_t width = std::min<std::size_t>(4, message.bytes.size());
    for (std::size_t offset = 0; offset + width <= message.bytes.size(); ++offset) {
      const auto values = std::span(message.saliency).subspan(offset, width);
      const double sum = std::accumulate(values.begin(), values.end(), 0.0);
      if (sum <= max_sum) continue;
      max_sum = sum;
      text = fmt::format("{} of message {} ({})", byte_range_text(offset, width), number,
                         shown_value(std::span(message.bytes).subspan(offset, width)));
    }
  }
  return text;
}

// A confidence below 1 never becomes "100 %", as in the report.
std::string confidence_text(double confidence) { return percent_text(std::min(confidence, 0.99)); }

std::vector<std::string> reasons_for(const verdict& answer, const decision& parts,
                                     const std::string& objection, double threshold) {
  const std::string& best = answer.candidates.front().label;
  const bool needs_port = answer.named_by == verdict::source::payload_and_port;
  std::vector<std::string> reasons{
      answer.label
          ? fmt::format("The flow is {} with a confidence of {}{}.", best,
                        confidence_text(answer.confidence),
                        needs_port ? ", and would not have this name without its port" : "")
          : fmt::format("The flow gets no name: {} is closest with {}, and a name needs {}.", best,
                        confidence_text(answer.confidence), percent_text(threshold))};
  const std::string bytes = strongest_bytes(parts.messages);
  reasons.push_back(bytes.empty() ? fmt::format("No bytes of the payload speak for {}.", best)
                                  : fmt::format("The strongest sign of {} is in {}.", best, bytes));
  if (answer.candidates.size() < 2) return reasons;
  const auto& [label, confidence] = answer.candidates[1];
  reasons.push_back(fmt::format("The runner-up is {} with {}, and {} speaks against it.", label,
                                confidence_text(confidence),
                                objection.empty() ? "no single feature" : objection));
  return reasons;
}

// The confidence of an own name grows linearly with the weights of the features that a signature shares.
void explain_own_name(std::span<const classifier::own_name> names,
                      const classifier::flow_opening& opening, const verdict& answer,
                      decision& out) {
  const payload_features features(opening);
  const auto name = std::ranges::find(names, *answer.label, &classifier::own_name::name);
  const auto example = std::ranges::find_if(name->signatures, [&](const auto& each) {
    const classifier::own_name alone{name->name, {each}};
    const auto match = classifier::match_own_names({&alone, 1}, opening, each.trained_label);
    return match && match->confidence == answer.confidence;
  });
  if (example == name->signatures.end()) throw std::invalid_argument("an own name occurs twice");
  for (const auto& [key, weight] : example->features) {
    if (!features.contains(key)) continue;
    features.add_to(out, key, weight, "own name");
    out.value += weight;
  }
  out.method = "exact terms";
  out.output = "weight shared with an example";
  out.confidence_parts = {{"own name", answer.confidence}};
  out.path = {
      {"trained model", example->trained_label.empty() ? "unknown" : example->trained_label},
      {"own names", answer.evidence.back()}};
}

std::string explain_trained(const classifier::classifier_model& model, forest_shap& forest,
                            const classifier::flow_opening& opening, const verdict& answer,
                            decision& out) {
  const auto label_of = [&](std::size_t rank) {
    const std::vector<std::string>& labels = model.ensemble.labels;
    const auto found =
        std::ranges::find(labels, classifier::format_label(answer.candidates[rank].label));
    if (found == labels.end()) throw std::invalid_argument("it lacks the label of a format");
    return static_cast<std::size_t>(found - labels.begin());
  };
  flow_case flow{model, opening, label_of(0)};
  if (answer.candidates.size() > 1) flow.runner_up = label_of(1);
  std::string objection =
      model.network ? explain_network(flow, out) : explain_ensemble(flow, forest, out);
  double rest = answer.confidence;
  for (const contribution& part : out.confidence_parts) rest -= part.value;
  out.confidence_parts.push_back({"calibration", rest});
  out.path.push_back({"calibration", fmt::format("{} {:+.2f}: {}", out.output, out.value,
                                                 confidence_text(answer.confidence))});
  out.path.push_back(
      {"threshold", fmt::format("{}: {}", percent_text(model.rule.threshold), out.answer)});
  return objection;
}

}  // namespace

result<decision> flow_explainer::explain(const classifier::flow_opening& opening,
                                         const verdict& answer) try {
  decision out{.subject = "flow",
               .model = model_.name,
               .answer = answer.label.value_or("unknown"),
               .confidence = answer.confidence};
  if (answer.named_by == verdict::source::header) {
    out.reasons = {
        fmt::format("The flow is {}, because {}.", out.answer, join(answer.evidence, ", ")),
        "No model was asked."};
    out.confidence_parts = {{"header", answer.confidence}};
    return out;
  }
  if (classifier::classify_flow(model_, opening) != answer)
    return error{errc::unavailable, "the loaded classifier has not made this verdict"};
  if (answer.candidates.empty()) {
    out.reasons = {"The flow gets no name.",
                   fmt::format("The classifier {}.", join(answer.evidence, ", "))};
    return out;
  }
  const std::vector<segment> used = classifier::used_segments(opening.segments);
  classifier::flow_opening read = opening;
  read.segments = std::span(used).first(answer.segments_used);
  for (const segment& each : read.segments) {
    const auto bytes = read.payload(each);
    out.messages.push_back({.dir = each.dir,
                            .bytes = {bytes.begin(), bytes.end()},
                            .saliency = std::vector<double>(bytes.size())});
  }
  std::string objection;
  if (answer.named_by == verdict::source::own_name) {
    explain_own_name(model_.own_names, read, answer, out);
  } else {
    objection = explain_trained(model_, forest_, read, answer, out);
  }
  keep_largest(out.features);
  out.reasons = reasons_for(answer, out, objection, model_.rule.threshold);
  return out;
} catch (const std::invalid_argument& defect) {
  return error{errc::bad_input, concat({"the classifier cannot be explained: ", defect.what()})};
}

result<decision> flow_explainer::explain(const traffic_group& group, const flow& record,
                                         const verdict& answer) {
  result<decision> out = explain(classifier::opening_of(group, record), answer);
  if (out && !record.client.empty())
    out->subject = concat({"flow from ", record.client, " to ", record.server});
  return out;
}

}  // namespace troupe::explanation
