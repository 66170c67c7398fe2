// Reads any bytes as a calendar, and lets it cross a change of the clocks.

#include <troupe/support/text.hpp>

#include "actors/modules/jobs/calendar.hpp"
#include "tests/fuzz/must.hpp"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const auto times =
      troupe::jobs::calendar::parse(std::string(troupe::as_text({data, size})), "Europe/Berlin");
  if (!times) return 0;
  for (const std::int64_t time_ms : {1'774'745'999'000, 1'792'889'999'000}) {
    const std::int64_t next_ms = times->next_after(time_ms);
    troupe::fuzz::must(next_ms > time_ms && times->next_after(next_ms - 1) == next_ms);
  }
  return 0;
}
