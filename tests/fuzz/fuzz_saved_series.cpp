// Reads any bytes as series and as a table, and looks for anomalies in them.

#include <troupe/support/text.hpp>
#include <troupe/tables/saved_text.hpp>

#include "actors/modules/anomalies/table_scores.hpp"
#include "runtime/modules/anomalies/cli/replay_report.hpp"
#include "runtime/modules/anomalies/files/number_table.hpp"
#include "runtime/modules/anomalies/files/saved_series.hpp"
#include "tests/fuzz/must.hpp"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace troupe;
  const auto text = tables::decode_text(as_text({data, size}));
  if (!text) return 0;
  if (const auto input = anomalies::read_recording(*text, {})) {
    const auto found = anomalies::replay(*input, {.kind = anomalies::series_kind::automatic});
    for (const double score : found.scores) fuzz::must(score >= 0 && score <= 1);
    fuzz::must(anomalies::replay_page("", *input, found).find("<script") == std::string::npos);
  }
  const auto cells = anomalies::read_cells(*text);
  if (!cells) return 0;
  if (const auto values = anomalies::read_numbers(*cells, {}))
    for (const auto& row : anomalies::score_rows(values->columns))
      fuzz::must(row.score >= 0 && row.score <= 1);
  return 0;
}
