// Measures the processor time of a row through a model of trees: bench_trees MODEL ROWS
// bench/comparison/lightgbm_rows.py does the same with LightGBM.

#include <fmt/core.h>
#include <troupe/tables/saved_text.hpp>

#include <ctime>

#include "actors/trees/contributions.hpp"
#include "actors/trees/row_table.hpp"

int main(int argc, char** argv) try {
  using namespace troupe;
  if (argc != 3) throw std::runtime_error("usage: bench_trees MODEL ROWS");
  const auto value_of = [](auto outcome) {
    if (!outcome) throw std::runtime_error(outcome.error().text);
    return *std::move(outcome);
  };
  const auto text_of = [&](const char* path) {
    return value_of(tables::read_text_file(path, trees::max_model_bytes, "an input"));
  };
  const trees::ensemble model = value_of(trees::ensemble::read(text_of(argv[1])));
  std::vector<std::vector<double>> rows;
  const trees::row_sink sink{[&](auto row) { rows.emplace_back(row.begin(), row.end()); },
                             [](auto) {}};
  if (const error defect = trees::read_rows(text_of(argv[2]), model.content(), sink))
    throw std::runtime_error(defect.text);
  const auto microseconds = [&](const auto& work) {
    const std::clock_t start = std::clock();
    std::size_t count = 0;
    for (; std::clock() - start < CLOCKS_PER_SEC / 2; count += rows.size())
      std::ranges::for_each(rows, work);
    return 1e6 * static_cast<double>(std::clock() - start) / CLOCKS_PER_SEC /
           static_cast<double>(count);
  };
  std::vector<double> out(model.outputs());
  const double scores = microseconds([&](const auto& row) { model.raw_scores(row, out); });
  const double parts = microseconds([&](const auto& row) { out = contributions(model, row); });
  fmt::print("{} trees: raw score {:.2f} us, contributions {:.0f} us\n",
             model.content().trees.size(), scores, parts);
} catch (const std::exception& failure) {
  std::fprintf(stderr, "%s\n", failure.what());
  return 1;
}
