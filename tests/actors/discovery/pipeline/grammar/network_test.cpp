#include "actors/discovery/pipeline/grammar/network.hpp"

#include <gtest/gtest.h>

#include <numeric>
#include <troupe/rng.hpp>

#include "actors/discovery/pipeline/grammar/cuts.hpp"
#include "actors/discovery/pipeline/grammar/matrix_product.hpp"

namespace troupe::grammar {
namespace {

using offsets = std::vector<std::uint32_t>;

std::vector<float> random_values(std::size_t count, std::uint64_t seed) {
  rng random(seed);
  std::vector<float> values(count);
  for (auto& value : values) value = static_cast<float>(random.uniform() - 0.4);
  return values;
}

network small_network() {
  network net{.inputs = 3, .channels = 4, .layers = 3, .outputs = 2};
  net.weights = random_values(net.weight_count(), 1);
  return net;
}

TEST(network, the_gradient_agrees_with_finite_differences) {
  auto net = small_network();
  const offsets lengths{6, 1, 3};
  const auto inputs = random_values(30, 2);
  const auto slopes = random_values(20, 3);
  const auto gradient = network_pass(net, inputs, lengths).gradient(slopes);
  for (std::size_t i = 0; i < net.weights.size(); ++i) {
    const auto loss = [&](float change) {
      auto changed = net;
      changed.weights[i] += change;
      return std::inner_product(slopes.begin(), slopes.end(),
                                network_pass(changed, inputs, lengths).outputs().begin(), 0.0);
    };
    EXPECT_NEAR((loss(2e-4F) - loss(-2e-4F)) / 4e-4, gradient[i], 0.01) << "weight " << i;
  }
}

TEST(network, a_sequence_does_not_see_the_others_of_its_batch) {
  const auto net = small_network();
  const auto inputs = random_values(30, 2);
  const auto together = network_pass(net, inputs, offsets{6, 4}).outputs();
  const auto alone = network_pass(net, std::span(inputs).subspan(18), offsets{4}).outputs();
  for (std::size_t i = 0; i < alone.size(); ++i) EXPECT_NEAR(alone[i], together[12 + i], 1e-5);
}

TEST(matrix_product, agrees_with_eigen_for_blocks_and_transposes_of_any_size) {
  const auto values = random_values(std::size_t{30} * 30, 4);
  const Eigen::Map<const Eigen::MatrixXf> all(values.data(), 30, 30);
  for (const Eigen::Index rows : {1, 7, 8, 24}) {
    for (Eigen::Index columns = 1; columns < 20; ++columns) {
      const auto left = all.block(1, 2, rows, 11);
      const auto right = all.block(3, 4, 11, columns);
      const auto other = all.block(5, 6, columns, 11);
      Eigen::MatrixXf sum = all;
      add_product(sum.block(2, 1, rows, columns), left, strided(right));
      add_product(sum.block(2, 1, rows, columns), left, strided(other.transpose()));
      Eigen::MatrixXf expected = all;
      expected.block(2, 1, rows, columns) += left.lazyProduct(right + other.transpose());
      EXPECT_TRUE(sum.isApprox(expected, 1e-5F)) << rows << " x " << columns;
    }
  }
}

TEST(cuts, a_boundary_is_less_likely_between_constant_bytes_and_among_many_others) {
  const std::array<std::uint8_t, 4> first{1, 2, 3, 4};
  const std::array<std::uint8_t, 4> second{1, 2, 9, 4};
  std::vector<scope> scopes(2);
  scopes[0].bytes = first;
  scopes[1].bytes = second;
  std::vector<column_prediction> columns(4);
  for (auto& column : columns) column.boundary = 0.35F;
  const auto cautious = with_cautious_boundaries(columns, scopes);
  EXPECT_NEAR(cautious[1].boundary, 0.23F, 1e-6);
  EXPECT_NEAR(cautious[2].boundary, 0.35F, 1e-6);
  EXPECT_NEAR(cautious[3].boundary, 0.35F, 1e-6);
  EXPECT_NEAR(with_cautious_boundaries(columns, std::span(scopes).first(1))[1].boundary, 0.35F,
              1e-6);
  columns[3].boundary = 1;
  EXPECT_LT(with_cautious_boundaries(columns, scopes)[2].boundary, 0.32F);
  columns[3].boundary = 0;
  EXPECT_GT(with_cautious_boundaries(columns, scopes)[2].boundary, 0.36F);
}

TEST(cuts, a_field_begins_where_the_probability_exceeds_the_limit) {
  std::vector<column_prediction> columns(6);
  columns[2].boundary = 0.51F;
  columns[4].boundary = 0.49F;
  EXPECT_EQ(choose_cuts(columns, 0.5F), (offsets{0, 2, 6}));
  columns[2].width[1] = 0.5F;  // a likely field of two bytes tips the balance
  EXPECT_EQ(choose_cuts(columns, 0.5F), (offsets{0, 2, 4, 6}));
}

TEST(cuts, a_forced_field_overrides_the_prediction) {
  std::vector<column_prediction> columns(6);
  columns[2].boundary = 1;
  force_field(columns, 1, 3);
  EXPECT_EQ(choose_cuts(columns, 0.5F), (offsets{0, 1, 4, 6}));
}

}  // namespace
}  // namespace troupe::grammar
