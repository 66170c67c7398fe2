#include "actors/apps/discovery/pipeline/classifier/recurrent_network.hpp"

#include <gtest/gtest.h>

#include <cmath>

#include "actors/apps/discovery/pipeline/classifier/flow_network.hpp"
#include "actors/apps/discovery/pipeline/classifier/model_file.hpp"

namespace troupe::classifier {
namespace {

constexpr std::size_t layout_offset = 8;

std::vector<std::uint8_t> file_with(cell_kind cell) {
  classifier_model model;
  model.ensemble.labels = {"a", "b"};
  model.calibrator.weights = {1};
  model.network = std::make_shared<const flow_network>(flow_network{recurrent_network(2, cell)});
  return encode_model(model);
}

TEST(lstm_cell, keeps_its_memory_behind_closed_gates_until_it_forgets) {
  constexpr Eigen::Index cells = recurrent_network::state_size;
  Eigen::MatrixXf sums = Eigen::MatrixXf::Zero(4 * cells, 4);
  // The first cell stores 0.5, hides it, shows it, and forgets it.
  sums.row(0) << 30, -30, -30, -30;
  sums.row(cells) << 0, 30, 30, -30;
  sums.row(2 * cells) << 30, -30, 30, 30;
  sums.row(3 * cells) << std::atanh(0.5F), 1, 1, 1;
  const recurrent_pass pass(recurrent_network(2), sums);
  const Eigen::RowVector4f expected(std::tanh(0.5F), 0, std::tanh(0.5F), 0);
  EXPECT_LT((pass.states.row(0) - expected).norm(), 1e-5F) << pass.states.row(0);
  EXPECT_TRUE(pass.states.bottomRows(cells - 1).isZero());
}

TEST(recurrent_file, has_layout_4_for_lstm_cells_and_still_opens_with_layout_3) {
  for (const auto& [cell, layout] : {std::pair(cell_kind::lstm, 4), {cell_kind::elman, 3}}) {
    const std::vector<std::uint8_t> file = file_with(cell);
    EXPECT_EQ(file[layout_offset], layout);
    const auto model = decode_model(file);
    ASSERT_TRUE(model) << model.error().text;
    EXPECT_EQ(std::get<recurrent_network>(model->network->body).cell, cell);
  }
}

TEST(recurrent_file, is_rejected_if_its_layout_names_the_other_cells) {
  for (const auto& [cell, layout] : {std::pair(cell_kind::lstm, 3), {cell_kind::elman, 4}}) {
    std::vector<std::uint8_t> file = file_with(cell);
    file[layout_offset] = static_cast<std::uint8_t>(layout);
    EXPECT_FALSE(decode_model(file));
  }
}

}  // namespace
}  // namespace troupe::classifier
