// Reads any bytes as each kind of example that is kept with a finding.
#include <troupe/support/text.hpp>

#include "runtime/apps/detection/feedback/alert_finding.hpp"
#include "runtime/apps/discovery/name_trainer.hpp"
#include "tests/fuzz/must.hpp"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace troupe;
  const std::string_view bytes = as_text({data, size});
  const std::string openings = detail::encode_openings(detail::decode_openings(bytes));
  fuzz::must(detail::encode_openings(detail::decode_openings(openings)) == openings);
  const auto rows = detection::decode_example_rows(bytes);
  fuzz::must(detection::decode_example_rows(detection::encode_example_rows(rows)).size() ==
             rows.size());
  return 0;
}
