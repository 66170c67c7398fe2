#include "actors/apps/explanation/ensemble_terms.hpp"

#include <troupe/support/number_text.hpp>

#include <fmt/core.h>

#include <bit>
#include <numeric>

#include "actors/apps/discovery/pipeline/classifier/evidence.hpp"
#include "actors/apps/explanation/payload_features.hpp"

// The log-odds of a label are a weighted sum of the inputs of `opening_scorer::candidates`. Each input belongs
// to a member or to the calibration. A member's terms are measured from what it says without any evidence,
// and are divided among its features in proportion to their exact parts in its score.

namespace troupe::explanation {
namespace {

using classifier::label_candidate;
using classifier::pattern_id;
using input_terms = std::array<double, label_candidate::input_count>;

// Indices of `label_candidate::inputs`.
enum input_index : std::size_t {
  own_ridge = 2,
  rival_ridge,
  exclusive_ratio,
  log_exclusive,
  log_distinctive,
  log_rival_distinctive,
  expected_ratio,
  tree_fraction = 14,
  log_tree_fraction
};
static_assert(log_tree_fraction + 1 == label_candidate::input_count);

struct ensemble_member {
  std::string_view name;
  std::size_t begin = 0;  // of its inputs
  std::size_t end = 0;

  [[nodiscard]] double sum_of(const input_terms& terms) const {
    return std::accumulate(terms.begin() + begin, terms.begin() + end, 0.0);
  }
};

constexpr ensemble_member ridge_member{"ridge", own_ridge, rival_ridge + 1};
constexpr ensemble_member vote_member{"votes", exclusive_ratio, expected_ratio + 1};
constexpr ensemble_member forest_member{"forest", tree_fraction, log_tree_fraction + 1};
constexpr ensemble_member port_member{"port", 0, label_candidate::port_inputs};
constexpr std::array ensemble_members{ridge_member, vote_member, forest_member, port_member};

double ratio_or_zero(double part, double whole) { return whole == 0 ? 0 : part / whole; }

// Shapley values, since the logistic function makes the gain of a member depend on the others.
std::vector<contribution> confidence_parts_of(const input_terms& terms, double expected) {
  constexpr std::array weights{1.0 / 4, 1.0 / 12, 1.0 / 12, 1.0 / 4};  // by the number of others
  const auto confidence_with = [&](unsigned subset) {
    double log_odds = expected;
    for (unsigned index = 0; const ensemble_member& member : ensemble_members)
      log_odds += ((subset >> index++) & 1U) * member.sum_of(terms);
    return 1 / (1 + std::exp(-log_odds));
  };
  std::vector<contribution> parts;
  for (const ensemble_member& member : ensemble_members) {
    const unsigned bit = 1U << parts.size();
    double sum = 0;
    for (unsigned others = 0; others < 1U << ensemble_members.size(); ++others) {
      if ((others & bit) != 0) continue;
      sum += weights[static_cast<std::size_t>(std::popcount(others))] *
             (confidence_with(others | bit) - confidence_with(others));
    }
    parts.push_back({std::string(member.name), sum});
  }
  return parts;
}

class ensemble_split {
 public:
  ensemble_split(const flow_case& flow, decision& out)
      : flow_(flow), ensemble_(flow.model.ensemble), features_(flow.opening), out_(out) {
    classifier::opening_scorer scorer(ensemble_);
    for (scorer.begin(flow.opening); scorer.advance();) {
      candidates_ = scorer.candidates(classifier::uses_of(ensemble_.ports, flow.opening));
      note_decision_point(scorer.segments_read().size());
    }
    classifier::flow_scorer sums(ensemble_);
    sums.add(features_.set());
    scores_ = sums.scores();
  }

  void explain(forest_shap& forest) {
    const label_candidate& best = candidate_of(flow_.label);
    const input_terms terms = terms_between(neutral_inputs(add_forest(forest)), best.inputs);
    scale_forest(forest_member.sum_of(terms));
    add_linear_members(terms);
    const std::string port =
        best.port.captures == 0
            ? "no usual port"
            : fmt::format("port {}{}", best.port.port,
                          classifier::seen_in(ensemble_, best.label, best.port.captures));
    out_.features.push_back({port, port_member.sum_of(terms), "port"});
    const input_terms all = terms_between({}, best.inputs);
    out_.value = std::accumulate(all.begin(), all.end(), flow_.model.calibrator.bias);
    out_.expected = out_.value - std::accumulate(terms.begin(), terms.end(), 0.0);
    out_.confidence_parts = confidence_parts_of(terms, out_.expected);
    const std::array scores{fmt::format("score {:.2f}, best rival {:.2f}", best.inputs[own_ridge],
                                        best.inputs[rival_ridge]),
                            percent_text(best.inputs[exclusive_ratio]) + " of the votes",
                            percent_text(best.inputs[tree_fraction]) + " of the trees", port};
    for (std::size_t index = 0; const ensemble_member& member : ensemble_members) {
      out_.path.push_back({std::string(member.name),
                           fmt::format("{}: {:+.2f}", scores[index++], member.sum_of(terms))});
    }
  }

  [[nodiscard]] std::string objection_to(std::size_t other) const {
    const label_candidate& best = candidate_of(flow_.label);
    const input_terms gaps = terms_between(candidate_of(other).inputs, best.inputs);
    if (port_member.sum_of(gaps) > std::accumulate(gaps.begin(), gaps.end(), 0.0) / 2)
      return fmt::format("port {}", best.port.port);
    std::string text;
    double max_gap = 0;
    for_each_known([&](classifier::feature_key key, pattern_id pattern, double) {
      const double gap = ensemble_.votes.vote(pattern, flow_.label).distinctive -
                         ensemble_.votes.vote(pattern, other).distinctive;
      if (gap <= max_gap) return;
      max_gap = gap;
      text = features_.describe(key) +
             classifier::seen_in(ensemble_, other, ensemble_.votes.captures(pattern, other));
    });
    return text;
  }

 private:
  [[nodiscard]] const label_candidate& candidate_of(std::size_t label) const {
    const auto found = std::ranges::find(candidates_, label, &label_candidate::label);
    return candidates_.at(static_cast<std::size_t>(found - candidates_.begin()));
  }

  void note_decision_point(std::size_t messages) {
    const label_candidate& best = *std::ranges::max_element(candidates_, {}, [&](const auto& each) {
      return flow_.model.calibrator.confidence(each.inputs);
    });
    out_.path.push_back(
        {fmt::format("message {}", messages),
         fmt::format("{} leads {} candidates", ensemble_.labels[best.label], candidates_.size())});
  }

  [[nodiscard]] input_terms neutral_inputs(double expected_trees) const {
    input_terms inputs = candidate_of(flow_.label).inputs;
    std::fill_n(inputs.begin(), vote_member.end, 0.0);
    // These are the priors of `opening_scorer`.
    inputs[log_exclusive] = inputs[log_distinctive] = inputs[log_rival_distinctive] = std::log(0.1);
    inputs[tree_fraction] = expected_trees;
    inputs[log_tree_fraction] = std::log(expected_trees + 0.01);
    return inputs;
  }

  [[nodiscard]] input_terms terms_between(const input_terms& from, input_terms to) const {
    for (std::size_t index = 0; index < to.size(); ++index)
      to[index] = flow_.model.calibrator.weights[index] * (to[index] - from[index]);
    return to;
  }

  // Adds the parts in the fraction of the trees, and returns the expected fraction.
  double add_forest(forest_shap& forest) {
    const std::span<const segment> segments = flow_.opening.segments;
    double expected = 0;
    for (std::size_t index = 0; index < segments.size(); ++index) {
      if (std::ranges::count(segments.first(index), segments[index].dir, &segment::dir) > 0)
        continue;
      salient_message& message = out_.messages[index];
      const auto attributes = classifier::attributes_of(message.bytes, segments[index].wire_size);
      const std::vector<double> parts = forest.contributions(attributes, flow_.label);
      expected = parts.back();
      for (std::size_t each = 0; each < attributes.size(); ++each) {
        out_.features.push_back(
            {fmt::format("message {}: {}", index + 1, attribute_text(each, attributes[each])),
             parts[each], "forest"});
        if (const auto byte = byte_of_attribute(each); byte && *byte < message.bytes.size())
          message.saliency[*byte] += parts[each];
      }
    }
    return expected;
  }

  void scale_forest(double log_odds) {
    double sum = 0;
    for (const contribution& feature : out_.features) sum += feature.value;
    const double factor = std::abs(sum) < 1e-6 ? 0 : log_odds / sum;
    for (contribution& feature : out_.features) feature.value *= factor;
    for (salient_message& message : out_.messages)
      for (double& value : message.saliency) value *= factor;
  }

  // `unit` is the value that the ridge regression gives to each feature of this group.
  template <class Visit>
  void for_each_known(Visit visit) const {
    for (std::size_t group = 0; group < classifier::feature_group_count; ++group) {
      const auto keys = features_.set().keys(static_cast<classifier::feature_group>(group));
      for (const classifier::feature_key key : keys) {
        const pattern_id pattern = ensemble_.vocab.find(key);
        if (pattern != classifier::no_pattern) visit(key, pattern, 1 / std::sqrt(keys.size()));
      }
    }
  }

  template <class Score>
  [[nodiscard]] std::size_t rival_by(Score score) const {
    std::size_t rival = (flow_.label + 1) % ensemble_.labels.size();
    for (std::size_t other = 0; other < ensemble_.labels.size(); ++other)
      if (other != flow_.label && score(other) > score(rival)) rival = other;
    return rival;
  }

  void add_linear_members(const input_terms& terms) {
    const std::vector<double>& weights = flow_.model.calibrator.weights;
    const std::size_t by_ridge = rival_by([&](auto label) { return scores_.ridge[label]; });
    const std::size_t by_votes =
        rival_by([&](auto label) { return scores_.votes[label].distinctive; });
    const classifier::label_votes& all = scores_.votes[flow_.label];
    for_each_known([&](classifier::feature_key key, pattern_id pattern, double unit) {
      const auto row = ensemble_.ridge.weights().subspan(pattern * ensemble_.labels.size());
      const double ridge =
          weights[own_ridge] * row[flow_.label] + weights[rival_ridge] * row[by_ridge];
      features_.add_to(out_, key, unit * ensemble_.ridge.scales()[pattern] * ridge, "ridge");
      const classifier::label_votes own = ensemble_.votes.vote(pattern, flow_.label);
      const double votes =
          (terms[exclusive_ratio] + terms[log_exclusive]) *
              ratio_or_zero(own.exclusive, all.exclusive) +
          terms[log_distinctive] * ratio_or_zero(own.distinctive, all.distinctive) +
          terms[expected_ratio] * ratio_or_zero(own.expected, all.expected) +
          terms[log_rival_distinctive] *
              ratio_or_zero(ensemble_.votes.vote(pattern, by_votes).distinctive,
                            scores_.votes[by_votes].distinctive);
      features_.add_to(out_, key, votes, "votes");
    });
  }

  const flow_case& flow_;
  const classifier::ensemble_model& ensemble_;
  const payload_features features_;
  decision& out_;
  std::vector<label_candidate> candidates_;
  classifier::ensemble_scores scores_;
};

}  // namespace

std::string explain_ensemble(const flow_case& flow, forest_shap& forest, decision& out) {
  out.method = "exact terms and TreeSHAP";
  out.output = "log-odds";
  ensemble_split split(flow, out);
  split.explain(forest);
  return flow.runner_up ? split.objection_to(*flow.runner_up) : "";
}

}  // namespace troupe::explanation
