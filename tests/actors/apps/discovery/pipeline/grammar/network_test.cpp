#include "actors/apps/discovery/pipeline/grammar/network.hpp"

#include <gtest/gtest.h>

#include <numeric>
#include <troupe/rng.hpp>

#include "actors/apps/discovery/pipeline/grammar/cuts.hpp"
#include "actors/apps/discovery/pipeline/grammar/matrix_product.hpp"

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

TEST(matrix_product, stacked_products_agree_with_eigen_wherever_the_zeros_are) {
  const auto values = random_values(std::size_t{60} * 400, 5);
  const Eigen::Map<const Eigen::MatrixXf> weights(values.data(), 60, 400);
  Eigen::MatrixXf inputs = weights.transpose().cwiseMax(0.0F);
  inputs.col(1).setZero();
  inputs.col(2) = -inputs.col(2);
  inputs.col(3).setOnes();
  for (const Eigen::Index rows : {7, 8, 32, 40, 56}) {
    for (const Eigen::Index depth : {1, 8, 40, 63, 64, 65, 131}) {
      for (const Eigen::Index blocks : {1, 2, 3}) {
        const auto left = weights.block(1, 2, rows, blocks * depth);
        const auto right = inputs.block(3, 0, depth, 9);
        Eigen::MatrixXf expected(blocks * rows, right.cols());
        for (Eigen::Index block = 0; block < blocks; ++block)
          expected.middleRows(block * rows, rows) =
              left.middleCols(block * depth, depth).lazyProduct(right);
        EXPECT_TRUE(stacked_products(left, right).isApprox(expected, 1e-5F))
            << blocks << " blocks of " << rows << " x " << depth;
      }
    }
  }
}

TEST(cuts, an_ipv6_address_stays_whole_if_most_scopes_have_it) {
  const std::array<std::uint8_t, 19> address{7, 0xfe, 0x80, 0, 0, 0, 0, 0, 0, 0,
                                             0, 0,    0,    0, 0, 0, 1, 7, 7};
  const std::array<std::uint8_t, 19> zeros{};
  const auto cuts_of = [&](std::size_t address_count, std::size_t size) {
    std::vector<scope> scopes(4);
    for (std::size_t i = 0; i < scopes.size(); ++i)
      scopes[i].bytes = i < address_count ? address : zeros;
    std::vector<column_prediction> columns(size);
    columns[9].boundary = 0.9F;
    favour_ipv6_addresses(columns, scopes);
    return choose_cuts(columns, 0.5F);
  };
  EXPECT_EQ(cuts_of(3, 19), (offsets{0, 1, 17, 19}));
  EXPECT_EQ(cuts_of(1, 19), (offsets{0, 9, 19}));
  EXPECT_EQ(cuts_of(4, 17), (offsets{0, 1, 17})) << "it ends with the columns";
  EXPECT_EQ(cuts_of(4, 16), (offsets{0, 9, 16})) << "its last byte is not among the columns";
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
