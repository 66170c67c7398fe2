// Reads the captures of real servers in tests/captures.
#include "tests/actors/apps/discovery/ingest/ingest_reading.hpp"
#include "tests/support/paths.hpp"

namespace troupe::test {
namespace {

struct recorded_service {
  std::string file;
  std::string group;
  framing::method frames;
  std::size_t flows;
};

TEST(recorded_captures, each_service_is_one_group_with_its_framing) {
  const std::vector<recorded_service> all = {
      {"redis", "TCP/16379", framing::method::direction_and_pause, 34},
      {"mqtt", "TCP/11883", framing::method::length_prefix, 13},
      {"http", "TCP/18080", framing::method::direction_and_pause, 10},
      {"dns", "UDP/15353", framing::method::datagram, 10},
      {"dns", "TCP/15353", framing::method::length_prefix, 6},
      {"snmp", "UDP/10161", framing::method::datagram, 4},
      {"memcached", "TCP/11311", framing::method::delimiter, 1},
      {"postgresql", "TCP/15432", framing::method::direction_and_pause, 4},
  };
  for (const auto& expected : all) {
    SCOPED_TRACE(expected.file);
    const auto answer = read_capture(source_path("tests/captures/") + expected.file + ".pcap", {});
    ASSERT_TRUE(answer);
    const auto& result = *answer;
    EXPECT_TRUE(result.report.rejected.empty());
    const auto& group = group_named(result, expected.group);
    EXPECT_EQ(group.frames.kind, expected.frames) << describe(group.frames);
    EXPECT_EQ(group.flows.size(), expected.flows);
    EXPECT_TRUE(group.unused.empty());
    EXPECT_EQ(group.messages.size(), group.messages_seen);
  }
}

}  // namespace
}  // namespace troupe::test
