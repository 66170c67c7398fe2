#include <gtest/gtest.h>

#include <iostream>
#include <numeric>

#include <troupe/discovery/capture.hpp>

#include "actors/apps/discovery/pipeline/classifier/flow_network.hpp"
#include "actors/apps/discovery/pipeline/classifier/model_file.hpp"
#include "actors/apps/discovery/pipeline/classifier_members/members.hpp"
#include "actors/apps/discovery/pipeline/grammar/grammar.hpp"
#include "actors/apps/discovery/pipeline/grammar_training/optimizer.hpp"
#include "actors/apps/explanation/decision_json.hpp"
#include "actors/apps/explanation/explain_group.hpp"
#include "actors/apps/explanation/flow_explainer.hpp"
#include "actors/apps/explanation/question_explainer.hpp"
#include "tests/actors/apps/discovery/pipeline/classifier/toy_flows.hpp"
#include "tests/support/paths.hpp"

namespace troupe::explanation {
namespace {

using Eigen::MatrixXf;

double total_of(const std::vector<contribution>& parts) {
  double sum = 0;
  for (const contribution& part : parts) sum += part.value;
  return sum;
}

void expect_sums(const decision& explained) {
  const double difference = explained.value - explained.expected;
  EXPECT_NEAR(total_of(explained.features), difference, 1e-3 * std::abs(difference) + 1e-5)
      << to_json(explained);
  EXPECT_NEAR(total_of(explained.confidence_parts), explained.confidence, 1e-9);
  EXPECT_TRUE(explained.reasons.size() == 2 || explained.reasons.size() == 3);
}

MatrixXf random_matrix(Eigen::Index rows, Eigen::Index columns, rng& random, double range = 1) {
  MatrixXf out(rows, columns);
  for (Eigen::Index index = 0; index < out.size(); ++index)
    out(index) = static_cast<float>(range * (random.uniform() - 0.5));
  return out;
}

// Returns the distance between the gradient and central differences, relative to its length.
double gradient_error(const MatrixXf& gradient, MatrixXf point,
                      const std::function<double(const MatrixXf&)>& function) {
  constexpr float step = 1.0F / 1024;
  double errors = 0;
  double squares = 0;
  for (Eigen::Index index = 0; index < point.size(); ++index) {
    point(index) += step;
    const double above = function(point);
    point(index) -= 2 * step;
    errors += std::pow((above - function(point)) / (2 * step) - gradient(index), 2);
    squares += std::pow(gradient(index), 2);
    point(index) += step;
  }
  return std::sqrt(errors / squares);
}

struct convolutional_gradients : testing::Test {
  convolutional_gradients() { grammar::initialise(net, random); }

  [[nodiscard]] double output_at(const MatrixXf& point) const {
    const std::uint32_t length = 12;
    const grammar::network_pass pass(net, {point.data(), point.data() + point.size()},
                                     {&length, 1});
    return std::inner_product(pass.outputs().begin(), pass.outputs().end(), weights.data(), 0.0);
  }

  rng random{1};
  grammar::network net{.inputs = 5, .channels = 16, .layers = 6, .outputs = 2};
  MatrixXf baseline = random_matrix(5, 12, random);
  MatrixXf input = random_matrix(5, 12, random);
  MatrixXf weights = random_matrix(2, 12, random);
};

TEST_F(convolutional_gradients, agree_with_finite_differences) {
  EXPECT_LT(gradient_error(network_line(net, input, input, 1).mean_gradient(weights), input,
                           [&](const MatrixXf& point) { return output_at(point); }),
            0.01);
}

TEST_F(convolutional_gradients, add_up_and_equal_the_integral_over_a_thousand_points) {
  const network_line line(net, baseline, input);
  const attribution parts = line.attribute(weights);
  EXPECT_NEAR(parts.value, output_at(input), 1e-5);
  EXPECT_NEAR(parts.inputs.sum() / (output_at(input) - output_at(baseline)), 1, 1e-3);
  MatrixXf gap = line.mean_gradient(weights);
  const float length = gap.norm();
  for (int step = 0; step < 1000; ++step) {
    const MatrixXf point = baseline + (static_cast<float>(step) + 0.5F) / 1000 * (input - baseline);
    gap -= network_line(net, point, point, 1).mean_gradient(weights) / 1000;
  }
  EXPECT_LT(gap.norm() / length, 0.02);
}

void expect_exact_gradients(classifier::cell_kind cell) {
  rng random(2);
  classifier::recurrent_network net(2, cell);
  net.recurrence = random_matrix(net.recurrence.rows(), 64, random, 0.4);
  net.query = random_matrix(64, 1, random);
  const MatrixXf embedded = random_matrix(net.embedding.rows(), 4, random, 2);
  const Eigen::VectorXf weights = random_matrix(64, 1, random);
  const auto output_at = [&](const MatrixXf& point) {
    return weights.dot(classifier::recurrent_pass(net, point).pooled);
  };
  const classifier::recurrent_pass pass(net, embedded);
  const auto derived = pass.derive(net, weights);
  EXPECT_LT(gradient_error(derived.by_embedded, embedded, output_at), 0.01);
  // Two columns have weights of every gate, and take less time than all.
  const MatrixXf columns = net.recurrence.leftCols(2);
  const auto output_with_columns = [&](const MatrixXf& changed) {
    net.recurrence.leftCols(2) = changed;
    return output_at(embedded);
  };
  EXPECT_LT(gradient_error(pass.by_recurrence(derived.by_embedded).leftCols(2), columns,
                           output_with_columns),
            0.02);
  net.recurrence.leftCols(2) = columns;
  const auto output_with_query = [&](const MatrixXf& query) {
    net.query = query;
    return output_at(embedded);
  };
  EXPECT_LT(gradient_error(derived.by_query, net.query, output_with_query), 0.01);
}

TEST(recurrent_gradients, of_lstm_cells_agree_with_finite_differences) {
  expect_exact_gradients(classifier::cell_kind::lstm);
}

TEST(recurrent_gradients, of_elman_cells_agree_with_finite_differences) {
  expect_exact_gradients(classifier::cell_kind::elman);
}

explanation_context shipped_context() {
  static const explanation_context context{
      std::make_shared<classifier::classifier_model>(
          *classifier::load_model(source_path("config/models/classifier.model"))),
      std::make_shared<grammar::grammar_model>(
          *grammar::load_grammar_model(source_path("config/models/grammar.model")))};
  return context;
}

struct discovered_capture {
  explicit discovered_capture(const std::string& name, quality_mode mode = quality_mode::fast)
      : group(read_capture(source_path("tests/captures/") + name, {})->groups.front()) {
    answer.mode = mode;
    answer.found.protocol =
        std::make_shared<classification>(classifier::classify(*context.classifier, *group, {}));
    answer.found.grammar =
        std::make_shared<format>(grammar::infer_format(*group, {}, {mode}, *context.grammar));
  }

  [[nodiscard]] group_explanation explain() const { return explain_group(*group, answer, context); }

  explanation_context context = shipped_context();
  traffic_group_ptr group;
  discovery_result answer;
};

TEST(explain_group, the_parts_of_the_shipped_models_add_up) {
  for (const char* name : {"modbus_poll.pcap", "dns.pcap", "ntp.pcap"}) {
    const group_explanation explained = discovered_capture(name, quality_mode::accurate).explain();
    EXPECT_TRUE(explained.missing.empty() && !explained.format.empty()) << name;
    const decision& flow = explained.protocol.at(0);
    EXPECT_NEAR(1 / (1 + std::exp(-flow.value)), flow.confidence, 0.02);
    expect_sums(flow);
    std::ranges::for_each(explained.format, expect_sums);
  }
}

TEST(explain_group, whenever_the_time_ends_the_rest_is_labelled_as_missing) {
  discovered_capture capture("modbus_poll.pcap");
  const std::string complete = to_json(capture.explain());
  for (int allowed = 0, left = -1; left < 0; ++allowed) {
    left = allowed;
    capture.context.has_time = [&](duration) { return left-- > 0; };
    const std::string json = to_json(capture.explain());
    EXPECT_EQ(json.find("no time was left") != std::string::npos, left < 0);
    EXPECT_EQ(json == complete, left >= 0);
  }
}

TEST(explain_group, the_result_of_other_traffic_is_not_explained) {
  discovered_capture capture("modbus_poll.pcap");
  capture.answer = discovered_capture("ntp.pcap").answer;
  const group_explanation explained = capture.explain();
  EXPECT_EQ(explained.missing.size(), 2U);
  EXPECT_TRUE(explained.protocol.empty() && explained.format.empty());
}

// Returns the probability of an answer after the mean evidence has replaced that of one byte.
double probability_without(const network_question& question, std::size_t position,
                           std::size_t byte) {
  const grammar::network& net = question.networks.front();
  const auto length = static_cast<std::uint32_t>(question.probabilities.size());
  std::vector<float> inputs = question.inputs;
  auto columns = MatrixXf::Map(inputs.data(), net.inputs, length);
  columns.col(static_cast<Eigen::Index>(byte)) = columns.rowwise().mean().eval();
  return grammar::probability_of(
      grammar::network_pass(net, inputs, {&length, 1}).outputs()[position * net.outputs]);
}

// Adds 1, and the probability with all bytes, without the highest one, and without a random one.
void add_removals(const network_question& question, rng& random, Eigen::Vector4d& sums) {
  const question_explainer explainer(question, question.probabilities.size());
  for (const network_question::outcome& chosen : question.outcomes) {
    const decision explained = explainer.explain(chosen);
    EXPECT_NEAR(explained.confidence, question.probabilities[chosen.position], 1e-4);
    if (explained.messages.empty() || explained.confidence < 0.5) continue;
    const std::vector<double>& ranks = explained.messages.front().saliency;
    const auto highest = static_cast<std::size_t>(std::ranges::max_element(ranks) - ranks.begin());
    sums += Eigen::Vector4d(
        1, explained.confidence, probability_without(question, chosen.position, highest),
        probability_without(question, chosen.position, random.below(ranks.size())));
  }
}

TEST(question_explainer, the_highest_byte_matters_twice_as_much_as_a_random_one) {
  rng random(3);
  Eigen::Vector4d sums = Eigen::Vector4d::Zero();
  for (const std::string name : {"dns", "modbus_poll", "mqtt", "ntp", "postgresql", "stun"}) {
    const discovered_capture capture(name + ".pcap", quality_mode::balanced);
    const auto questions = repeat_inference(*capture.group, *capture.answer.found.grammar, {},
                                            *capture.context.grammar, capture.context.has_time);
    for (const network_question& question : *questions) add_removals(question, random, sums);
  }
  std::cout << sums[0] << " decisions with " << sums[1] / sums[0] << "; without the highest byte "
            << sums[2] / sums[0] << ", a random one " << sums[3] / sums[0] << '\n';
  EXPECT_GT(sums[1] - sums[2], 2 * (sums[1] - sums[3]));
}

TEST(forest_shap, the_parts_add_up_to_the_votes_of_the_forest) {
  const discovered_capture capture("mqtt.pcap");
  const classifier::ensemble_model& ensemble = capture.context.classifier->ensemble;
  classifier::flow_opening opening =
      classifier::opening_of(*capture.group, capture.group->flows[0]);
  opening.segments = opening.segments.first(1);
  std::vector<float> votes(ensemble.labels.size());
  ensemble.forest.vote(opening, votes);
  const auto attributes = classifier::attributes_of(opening.payload(opening.segments[0]),
                                                    opening.segments[0].wire_size);
  for (std::size_t label = 0; label < votes.size(); ++label) {
    const std::vector<double> parts = forest_shap(ensemble.forest).contributions(attributes, label);
    EXPECT_NEAR(std::accumulate(parts.begin(), parts.end(), 0.0), votes[label], 1e-6);
  }
}

TEST(forest_shap, trees_of_one_leaf_have_only_an_expected_value) {
  classifier::random_forest forest;
  forest.nodes.resize(classifier::random_forest::tree_count);
  const std::vector<double> parts = forest_shap(forest).contributions({}, 0);
  EXPECT_NEAR(parts.back(), 1, 1e-12);
  EXPECT_EQ(std::ranges::count(parts, 0.0), std::ssize(parts) - 1);
}

decision decision_of(const classifier::classifier_model& model,
                     const classifier::flow_opening& opening) {
  return *flow_explainer(model).explain(opening, classifier::classify_flow(model, opening));
}

// Only the first four bytes of a toy protocol are not random.
void expect_head_is_salient(const classifier::classifier_model& model) {
  const decision explained = decision_of(model, toy::six_protocols(2).front().view());
  EXPECT_EQ(explained.answer, "alpha");
  expect_sums(explained);
  const std::vector<double>& saliency = explained.messages.at(0).saliency;
  EXPECT_LT(std::ranges::max_element(saliency) - saliency.begin(), 4);
  EXPECT_EQ(decision_of(model, {}).reasons.back(), "The classifier abstained: no payload.");
}

TEST(flow_explainer, the_ensemble_and_own_names_point_at_the_bytes_that_make_a_protocol) {
  std::vector<classifier::labelled_flow> flows = toy::six_protocols(1);
  expect_head_is_salient(*toy::train(flows, {}));
  classifier::classifier_model model = *shipped_context().classifier;
  flows.resize(24);
  for (classifier::labelled_flow& flow : flows) flow.label.clear();
  model.own_names = {*classifier::learn_own_name("alpha", flows, model.ensemble)};
  expect_head_is_salient(model);
}

TEST(flow_explainer, both_networks_do_so_after_they_were_saved_and_loaded) {
  for (const auto train : {classifier::train_convolutional, classifier::train_recurrent}) {
    const auto file =
        classifier::encode_model(*classifier::train_alone(toy::six_protocols(1), train, {}));
    classifier::classifier_model model = *classifier::decode_model(file);
    EXPECT_TRUE(classifier::encode_model(model) == file);
    expect_head_is_salient(model);
    model.ensemble.labels.pop_back();  // The weights no longer fit.
    EXPECT_FALSE(classifier::decode_model(classifier::encode_model(model)));
  }
}

}  // namespace
}  // namespace troupe::explanation
