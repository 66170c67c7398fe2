// Reads any text as a table of readings and as a hint.

#include <troupe/support/text.hpp>

#include "actors/discovery/pipeline/questions/hint_text.hpp"
#include "actors/discovery/pipeline/questions/readings.hpp"
#include "tests/fuzz/must.hpp"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace troupe;
  const auto text = as_text({data, size});
  if (const auto read =
          questions::parse_readings(text, questions::context_of_capture({1.7e9, 1.7e9 + 600})))
    for (const auto& column : read->quantities)
      fuzz::must(!column.values.empty() && column.values.size() == column.seconds.size());
  if (const auto hint = questions::parse_hint(text))
    fuzz::must(hint->width > 0 && !questions::hint_text(*hint).empty());
  return 0;
}
