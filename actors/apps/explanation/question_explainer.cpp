#include "actors/apps/explanation/question_explainer.hpp"

#include <troupe/support/number_text.hpp>

#include <fmt/core.h>

#include "actors/apps/explanation/evidence_names.hpp"

namespace troupe::explanation {
namespace {

// No output depends on positions that are further away.
std::size_t reach_of(std::span<const grammar::network> networks) {
  const auto deepest = std::ranges::max_element(networks, {}, &grammar::network::layers);
  std::size_t reach = 0;
  for (std::uint32_t layer = 0; layer < deepest->layers; ++layer) reach += 1U << layer % 5;
  return reach;
}

attribution mean_of(std::span<const attribution> parts) {
  const auto count = static_cast<float>(parts.size());
  attribution mean{.inputs = 0 * parts.front().inputs};
  for (const attribution& part : parts) {
    mean.expected += part.expected / count;
    mean.value += part.value / count;
    mean.inputs += part.inputs / count;
  }
  return mean;
}

// `sign` is 1 for the feature that speaks most for an answer, and -1 for the one most against it.
std::string strongest_of(std::span<const contribution> features, double sign) {
  const auto found =
      std::ranges::max_element(features, {}, [&](const auto& each) { return sign * each.value; });
  return found != features.end() && sign * found->value > 0 ? found->name : "no single feature";
}

}  // namespace

question_explainer::question_explainer(const network_question& question, std::size_t max_position)
    : question_(question), positions_(std::ssize(question.probabilities)) {
  const auto all =
      Eigen::MatrixXf::Map(question.inputs.data(), question.networks.front().inputs, positions_);
  Eigen::VectorXf mean = all.rowwise().mean();
  if (positions_ == 1) mean.setZero();
  const auto needed = static_cast<Eigen::Index>(max_position + 2 + reach_of(question.networks));
  if (!question.is_about_keyword) positions_ = std::min(positions_, needed);
  for (const grammar::network& net : question.networks)
    lines_.emplace_back(net, mean.replicate(1, positions_), all.leftCols(positions_));
}

// The first output of both kinds of network is the one that decides.
std::vector<attribution> question_explainer::attribute(std::size_t position) const {
  Eigen::MatrixXf weights = Eigen::MatrixXf::Zero(question_.networks.front().outputs, positions_);
  weights(0, static_cast<Eigen::Index>(position)) = 1;
  std::vector<attribution> parts;
  parts.reserve(lines_.size());
  for (const network_line& line : lines_) parts.push_back(line.attribute(weights));
  return parts;
}

std::vector<contribution> question_explainer::named_parts(const Eigen::MatrixXf& inputs) const {
  const std::span<const evidence_name> names =
      question_.is_about_keyword ? keyword_evidence_names() : column_evidence_names();
  std::vector<contribution> parts;
  Eigen::Index end = inputs.rows();
  for (auto name = names.rbegin(); name != names.rend(); ++name) {
    const auto begin = static_cast<Eigen::Index>(name->first_input);
    const Eigen::RowVectorXf sums = inputs.middleRows(begin, end - begin).colwise().sum();
    end = begin;
    if (!name->is_of_byte || question_.sample.bytes.empty()) {
      parts.push_back({std::string(name->text), sums.sum()});
      continue;
    }
    for (std::size_t offset = question_.sample.offset; const float sum : sums) {
      if (sum != 0) parts.push_back({fmt::format("{} at byte {}", name->text, offset), sum});
      ++offset;
    }
  }
  return parts;
}

// The rivals of a border are its neighbours, unless they are borders too.
std::optional<std::size_t> question_explainer::runner_up_of(std::size_t position) const {
  const std::vector<float>& probabilities = question_.probabilities;
  std::optional<std::size_t> best;
  for (std::size_t other = 0; other < probabilities.size(); ++other) {
    const bool is_neighbour = other > 0 && (other + 1 == position || other == position + 1);
    const bool is_rival =
        question_.is_about_keyword || (is_neighbour && probabilities[other] < 0.5F);
    if (is_rival && probabilities[other] > (best ? probabilities[*best] : 0) &&
        std::ranges::count(question_.outcomes, other, &network_question::outcome::position) == 0)
      best = other;
  }
  return best;
}

decision question_explainer::explain(const network_question::outcome& chosen) const {
  const std::vector<attribution> parts = attribute(chosen.position);
  const attribution mean = mean_of(parts);
  decision out{.subject = chosen.subject,
               .answer = question_.is_about_keyword ? "tells the type" : "begins a field",
               .method = "integrated gradients",
               .output = "log-odds",
               .expected = mean.expected,
               .value = mean.value,
               .features = named_parts(mean.inputs)};
  for (const attribution& part : parts) {
    const std::string name = fmt::format("network {}", out.path.size() + 1);
    const double fraction = 1 / (1 + std::exp(-part.value)) / static_cast<double>(parts.size());
    out.confidence += fraction;
    out.confidence_parts.push_back({name, fraction});
    out.path.push_back({name, "log-odds after each layer:"});
    for (const double layer : part.layers) out.path.back().passed += fmt::format(" {:+.1f}", layer);
  }
  out.reasons = {fmt::format("The model gives {} that {} {}{}.",
                             percent_text(std::min(out.confidence, 0.99)), out.subject, out.answer,
                             out.confidence < 0.5 ? ", so other evidence has decided" : ""),
                 fmt::format("What speaks most for it is {}.", strongest_of(out.features, 1))};
  if (const std::optional<std::size_t> other = runner_up_of(chosen.position)) {
    out.reasons.push_back(
        fmt::format("The runner-up is byte {} with {}, and {} speaks against it.",
                    question_.sample.offset + *other, percent_text(question_.probabilities[*other]),
                    strongest_of(named_parts(mean_of(attribute(*other)).inputs), -1)));
  }
  keep_largest(out.features);
  if (question_.sample.bytes.empty()) return out;
  salient_message& shown = out.messages.emplace_back(question_.sample);
  for (Eigen::Index column = 0; column < std::min(positions_, std::ssize(shown.bytes)); ++column)
    shown.saliency.push_back(mean.inputs.col(column).sum());
  shown.bytes.resize(shown.saliency.size());
  return out;
}

}  // namespace troupe::explanation
