// Reads any bytes as a model of trees in text, JSON or UBJSON, and as the rows for one.

#include <troupe/support/text.hpp>

#include "actors/trees/contributions.hpp"
#include "actors/trees/row_table.hpp"
#include "tests/fuzz/must.hpp"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace troupe;
  const std::string_view text = as_text({data, size});
  const trees::row_sink sink{[](auto row) { fuzz::must(row.size() == 2); }, [](auto) {}};
  trees::model_content columns{.features = 2};
  if (size % 2 == 1) columns.categories[1].names = {"tcp", "1", "#a"};
  if (const error defect = trees::read_rows(text, columns, sink)) fuzz::must(!defect.text.empty());
  const auto model = trees::ensemble::read(
      text, size % 2 == 1 ? trees::tree_choice::up_to_best_iteration : trees::tree_choice::all);
  if (!model) return 0;
  const trees::row_sink model_sink{
      [&](auto row) { fuzz::must(row.size() == model->content().features); }, [](auto) {}};
  if (const error defect = trees::read_rows("1,2\n3,tcp\n", model->content(), model_sink))
    fuzz::must(!defect.text.empty());
  for (const double value : {0.0, 2.0, HUGE_VAL, std::nan("")}) {
    const std::vector<double> row(model->content().features, value);
    std::vector<double> out(model->outputs());
    model->predict(row, out);
    fuzz::must(contributions(*model, row).size() == row.size() + 1);
  }
  return 0;
}
