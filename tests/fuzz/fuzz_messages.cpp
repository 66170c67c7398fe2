// Gives any pieces to the joining of frames. No byte may be lost or made up.
#include <sstream>

#include "actors/discovery/ingest/logs/message_mender.hpp"
#include "tests/fuzz/must.hpp"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace troupe::logs;
  constexpr std::size_t learnt_lines = 24;
  std::istringstream text(std::string(data, data + size));
  message_mender mender;
  record_queue records;
  byte_string before;
  byte_string after;
  const auto process = [&](bool is_last) {
    mender.process(records, is_last);
    for (const log_record& record : std::exchange(records, {})) {
      troupe::fuzz::must(!record.bytes.empty());
      after.insert(after.end(), record.bytes.begin(), record.bytes.end());
    }
  };
  std::uint64_t number = 0;
  for (std::string line; std::getline(text, line);) {
    if (line.empty()) continue;
    records.push_back({.bytes = {line.begin(), line.end()}, .line = ++number});
    before.insert(before.end(), line.begin(), line.end());
    if (number >= learnt_lines) process(false);
  }
  process(true);
  troupe::fuzz::must(before == after);
  return 0;
}
