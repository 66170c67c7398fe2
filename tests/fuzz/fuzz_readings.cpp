// Reads any text as a table of readings, as a hint and as a DBC file.

#include <troupe/support/text.hpp>

#include "actors/apps/discovery/pipeline/questions/hint_text.hpp"
#include "actors/apps/discovery/pipeline/questions/readings.hpp"
#include "actors/apps/discovery/pipeline/signals/dbc.hpp"
#include "tests/fuzz/must.hpp"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace troupe;
  const auto text = as_text({data, size});
  if (const auto read =
          questions::parse_readings(text, questions::context_of_capture({1.7e9, 1.7e9 + 600})))
    for (const auto& column : read->quantities)
      fuzz::must(!column.values.empty() &&
                 column.values.size() == column.seconds.size() + column.lines.size());
  if (const auto hint = questions::parse_hint(text))
    fuzz::must(hint->width > 0 && !questions::hint_text(*hint).empty());
  auto stated = signals::read_dbc(text);
  if (!stated) return 0;
  static_cast<void>(questions::add_signal_hint(text, *stated));
  for (const auto& [group, message] : *stated)
    for (const auto& source : message.signals)
      fuzz::must(source.bits.end_byte() <= signals::max_message_bytes);
  return 0;
}
