// Reads real messages. Skipped if the shared data is missing.
#include <filesystem>
#include <fstream>
#include <map>
#include <set>
#include <sstream>

#include "tests/actors/apps/discovery/ingest/ingest_reading.hpp"
#include "tests/support/paths.hpp"

namespace troupe::test {
namespace {

const std::filesystem::path data = source_path("../shared/data");

TEST(texts, every_message_of_the_discovery_data_is_read) {
  const auto folder = data / "discovery";
  if (!std::filesystem::exists(folder)) GTEST_SKIP() << folder << " is not here";
  std::size_t messages = 0;
  for (const auto& entry : std::filesystem::directory_iterator(folder)) {
    if (entry.path().extension() != ".gz") continue;
    const auto answer = read_capture(entry.path().string(), {});
    ASSERT_TRUE(answer) << entry.path();
    const auto& result = *answer;
    EXPECT_TRUE(result.report.rejected.empty()) << entry.path();
    for (std::size_t i = 0; i < result.groups[0]->messages.size(); ++i) {
      ASSERT_EQ(result.groups[0]->messages[i].source, i + 1);
    }
    messages += result.groups[0]->messages.size();
  }
  EXPECT_EQ(messages, 14'098U);
}

}  // namespace
}  // namespace troupe::test
