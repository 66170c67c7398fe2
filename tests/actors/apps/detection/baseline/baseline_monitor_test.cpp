#include "actors/apps/detection/baseline/baseline_monitor.hpp"

#include <gtest/gtest.h>
#include <troupe/rng.hpp>
#include <troupe/support/text.hpp>

#include <numeric>

#include "actors/apps/discovery/ingest/input.hpp"
#include "tests/support/packet_builder.hpp"
#include "tests/support/shipped_grammar.hpp"

namespace troupe::detection {
namespace {

using test::operator+;  // NOLINT(misc-unused-using-decls): clang-tidy 14 overlooks operators

/// A made-up protocol: mark, length, type, body and sum. A client reads a level, and sets a speed.
class baseline_pump : public testing::TestWithParam<ip_protocol> {
 protected:
  static test::bytes frame(std::uint8_t type, const test::bytes& body) {
    const test::bytes head =
        test::hex("a5 5a") + test::big(body.size() + 2, 1) + test::big(type, 1) + body;
    return head + test::big(std::accumulate(head.begin(), head.end(), 0U), 1);
  }
  static test::bytes set_speed(std::uint64_t speed) {
    return frame(2, test::hex("07") + test::big(speed, 2));
  }

  void send(const test::bytes& payload, bool from_client = true) {
    const std::uint16_t from = from_client ? port_ : 700;
    const std::uint16_t to = from_client ? 700 : port_;
    const test::bytes inner = GetParam() == ip_udp
                                  ? test::udp(from, to, payload)
                                  : test::tcp(from, to, {sent_[from], sent_[to]}, payload);
    sent_[from] += static_cast<std::uint32_t>(payload.size());
    file_.add(
        test::ethernet(0x800, test::ipv4(from_client ? client_ : "10.0.0.9",
                                         from_client ? "10.0.0.9" : client_, GetParam(), inner)),
        microseconds_ += 100'000);
  }

  void cycle(const test::bytes& order) {
    send(frame(1, {}));
    send(frame(0x81, test::hex("4c 56 00 00") + test::big(500 + random_.below(90), 2)), false);
    send(order);
    send(frame(0x82, {0}), false);
  }
  void cycles(int count) {
    for (; count > 0; --count) cycle(set_speed(1'000 + random_.below(200)));
  }

  void SetUp() override {
    cycles(100);
    learned_ = *baseline::learn(*read_capture(file_.done(), "clean"), *test::shipped_grammar());
    file_ = test::pcap_builder();
    cycles(3);
  }

  /// Returns the detectors that have reported.
  std::string replay() {
    found_.clear();
    baseline_monitor monitor(learned_, [&](const evidence& reason, const flow_record& flow) {
      found_.push_back(reason);
      EXPECT_EQ(flow.key.source.text(), client_) << reason.summary;
    });
    const auto input = ingest::open_input(ingest::open_memory(file_.done()), "later", 0);
    while (const auto packet = input->packets->next()) monitor.add(*packet);
    monitor.finish();
    counts_ = monitor.counts();
    return join(found_, " ", &evidence::detector);
  }

  std::string client_ = "10.0.0.1";
  std::uint16_t port_ = 40'000;
  std::vector<evidence> found_;
  baseline_counts counts_;

 private:
  test::pcap_builder file_;
  std::map<std::uint16_t, std::uint32_t> sent_;
  std::uint64_t microseconds_ = 0;
  rng random_{1};
  baseline learned_;
};

TEST_P(baseline_pump, genuine_messages_pass_also_on_a_new_connection) {
  ++port_;
  cycles(497);
  EXPECT_EQ(replay(), "");
  EXPECT_EQ(counts_.messages, 2'000U);
}

TEST_P(baseline_pump, each_kind_of_deviation_is_reported_once_with_its_bytes) {
  test::bytes damaged = set_speed(1'100);
  damaged.back() = 0xee;
  for (const test::bytes& order : {frame(9, {7, 4, 0}), damaged, set_speed(60'000)}) cycle(order);
  send(set_speed(1'100));
  EXPECT_EQ(replay(), "new_type wrong_checksum unusual_value unusual_order");
  EXPECT_NE(found_.at(1).summary.find("at offset 7 is ee"), std::string::npos);
  EXPECT_NE(found_.at(2).summary.find("at offset 5 is ea"), std::string::npos);
}

TEST_P(baseline_pump, a_wrong_length_does_not_hide_the_messages_behind_it) {
  for (const int length : {200, 3}) {
    test::bytes order = set_speed(1'100);
    order[2] = static_cast<std::uint8_t>(length);
    cycle(order);
    cycle(set_speed(60'000));
  }
  EXPECT_EQ(replay(), "wrong_length unusual_value wrong_length unusual_value");
}

TEST_P(baseline_pump, a_host_that_never_sent_a_type_is_reported) {
  client_ = "10.0.0.2";
  send(set_speed(1'100));
  EXPECT_EQ(replay(), "new_sender");
}

TEST_P(baseline_pump, flows_beyond_the_limit_are_dropped_and_counted) {
  for (port_ = 1'000; port_ < 1'000 + 16'384; ++port_) send({1});
  replay();
  EXPECT_EQ(counts_.evicted_flows, 1U);
}

// NOLINTNEXTLINE(cppcoreguidelines-avoid-non-const-global-variables): GoogleTest registers by one
INSTANTIATE_TEST_SUITE_P(transports, baseline_pump, testing::Values(ip_udp, ip_tcp));

}  // namespace
}  // namespace troupe::detection
