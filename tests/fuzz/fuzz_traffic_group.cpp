// Builds a traffic group from the input, as an embedding program might. If the check accepts it,
// every stage must be able to work on it.

#include <memory>

#include "actors/apps/discovery/pipeline/worker/stage_functions.hpp"
#include "tests/support/shipped_grammar.hpp"
#include "tests/support/wild_group.hpp"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  static const auto stages =
      troupe::worker::make_stage_table(nullptr, troupe::test::shipped_grammar());
  std::size_t position = 0;
  const auto group = troupe::test::make_wild_group(
      [&]() -> std::uint32_t { return position < size ? data[position++] : 0U; });
  if (troupe::check(group)) return 0;
  troupe::findings found;
  for (const auto& stage : stages) {
    bool cut_short = false;
    static_cast<void>(stage({group, troupe::validation_level::standard, {}}, found, cut_short));
  }
  return 0;
}
