// Reads any bytes as rules of detection, and applies them to a flow with the same bytes.

#include <troupe/support/text.hpp>

#include "actors/apps/detection/rules/rule_file.hpp"
#include "tests/fuzz/must.hpp"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace troupe;
  const auto rules = detection::parse_rules(as_text({data, size}));
  fuzz::must(rules || rules.error().text.starts_with("line "));
  if (!rules) return 0;
  detection::flow_batch batch(1);
  batch[0].features.values.fill(1);
  batch[0].record.server_name = batch[0].record.sent.opening = as_text({data, size});
  fuzz::must((*rules)->evaluate(batch).suspicions.size() <= (*rules)->rules.size());
  return 0;
}
