// Reads any bytes as a saved text, as a table and as series over time.

#include <troupe/support/text.hpp>

#include <algorithm>
#include <cmath>

#include <troupe/tables/saved_text.hpp>
#include <troupe/tables/series.hpp>
#include <troupe/tables/table.hpp>
#include "tests/fuzz/must.hpp"

namespace {

using namespace troupe;

void check_series(std::string_view bytes, const tables::time_context& context) {
  const auto read = tables::read_series(bytes, context);
  if (!read) return fuzz::must(!read.error().text.empty());
  const auto is_finite = [](double number) { return std::isfinite(number); };
  for (const tables::series& column : read->columns) {
    fuzz::must(!column.values.empty() && column.values.size() == column.seconds.size());
    fuzz::must(std::ranges::all_of(column.values, is_finite) && column.resolution > 0);
    fuzz::must(std::ranges::all_of(column.seconds, is_finite));
    fuzz::must(std::ranges::is_sorted(column.seconds));
  }
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const std::string_view bytes = as_text({data, size});
  check_series(bytes, {});
  check_series(bytes, {.expected = tables::period{1.7e9, 1.7e9 + 600}, .is_local = true});
  const auto text = tables::decode_text(bytes);
  if (!text) return 0;
  fuzz::must(tables::utf8_text(*text) && !text->contains('\r'));
  if (const auto read = tables::read_table(*text))
    for (const tables::table_column& column : read->columns)
      fuzz::must(column.cells.size() == read->lines.size());
  return 0;
}
