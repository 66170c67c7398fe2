#include "actors/apps/detection/packets/flow_table.hpp"

#include "actors/apps/detection/base/direction.hpp"
#include "actors/apps/detection/packets/payload_facts.hpp"
#include "tests/actors/apps/detection/played_flows.hpp"

namespace troupe::detection::played {
namespace {

using namespace std::string_view_literals;

constexpr std::string_view txt_query = "id\1\0\0\1\0\0\0\0\0\0\3www\7example\3org\0\0\x10\0\1"sv;

struct a_flow_table : testing::Test {
  void send(traffic_time time, const flow_key& key, std::uint8_t flags,
            std::string_view payload = {}) {
    const auto size = static_cast<std::uint32_t>(payload.size());
    table.advance(time);
    table.add({.key = key,
               .time = time,
               .bytes = 40 + size,
               .payload_bytes = size,
               .payload = payload,
               .flags = flags});
  }
  flow_key out = attempt(1, 2, 21).key;
  flow_key back = opposite_of(out);
  std::vector<flow_record> records;
  flow_table table{3, [this](flow_record&& record) { records.push_back(std::move(record)); }};
};

TEST_F(a_flow_table, reports_an_unanswered_flow_after_five_seconds_and_then_continues_it) {
  send(0s, out, tcp_syn);
  table.advance(4999ms);
  EXPECT_TRUE(records.empty());
  send(5s, out, tcp_syn);
  table.finish();
  ASSERT_EQ(records.size(), 2U);
  EXPECT_EQ(records[1].kind, record_kind::continuation);
  EXPECT_EQ(records[1].sent.packets, 1);
}

TEST_F(a_flow_table, counts_each_direction_even_if_a_response_comes_first) {
  send(0s, back, tcp_ack, "530 No");
  send(1s, out, tcp_ack, "ab");
  send(3s, out, tcp_ack, "cdefgh");
  table.finish();
  ASSERT_EQ(records.size(), 1U);
  const flow_side& sent = records[0].sent;
  EXPECT_EQ(records[0].key, out);
  EXPECT_EQ(records[0].rejected_logins, 1);
  EXPECT_EQ(sent.opening, "abcdefgh");
  EXPECT_EQ(std::tuple(sent.bytes, sent.sizes.mean, sent.sizes.deviation, sent.gaps.max),
            std::tuple(88.0F, 4.0F, 2.0F, 2.0F));
}

TEST_F(a_flow_table, compares_each_echo_reply_with_the_request_of_its_sequence_number) {
  const flow_key request{host(1), host(2), 8, 0, ip_icmp};
  const auto echo = [&](const flow_key& key, std::uint32_t tag, std::uint32_t size) {
    table.add({.key = key, .bytes = 28 + size, .payload_bytes = size, .echo_tag = tag});
  };
  const auto odd_echoes = [&](std::initializer_list<std::array<std::uint32_t, 2>> replies) {
    echo(request, 1, 100);
    echo(request, 2, 200);
    for (const auto& [tag, size] : replies) echo(opposite_of(request), tag, size);
    table.finish();
    return records.back().odd_echoes;
  };
  EXPECT_EQ(odd_echoes({{2, 200}, {1, 100}}), 0);
  EXPECT_EQ(odd_echoes({{1, 100}, {2, 201}}), 1);
  EXPECT_EQ(odd_echoes({{1, 200}, {2, 100}}), 2);  // The mean sizes are equal.
  EXPECT_TRUE(std::isnan(odd_echoes({{3, 100}, {4, 200}})));
}

TEST_F(a_flow_table, begins_a_new_flow_on_the_ports_of_a_closed_one) {
  send(0s, out, tcp_syn);
  send(1ms, back, tcp_rst);
  send(2ms, out, tcp_syn);
  table.finish();
  ASSERT_EQ(records.size(), 2U);
  EXPECT_EQ(records[1].kind, record_kind::flow);
}

TEST_F(a_flow_table, reports_the_oldest_flow_when_it_is_full) {
  for (int source = 5; source < 9; ++source) send(0s, attempt(source, 2, 80).key, tcp_syn);
  ASSERT_EQ(records.size(), 1U);
  EXPECT_EQ(records[0].key.source, host(5));
  EXPECT_EQ(table.evicted(), 1U);
}

TEST_F(a_flow_table, reports_each_dns_question_of_a_flow_once) {
  for (int i = 0; i < 3; ++i) send(i * 1s, question("").key, 0, txt_query);
  table.finish();
  ASSERT_EQ(records.size(), 3U);
  for (const flow_record& record : records) EXPECT_EQ(record.dns.value().name, "www.example.org");
}

TEST(a_cut_dns_query, keeps_the_length_of_its_name) {
  for (std::size_t size = 13; size <= txt_query.size(); ++size) {
    const dns_question cut = read_dns_query(txt_query.substr(0, size), txt_query.size()).value();
    EXPECT_EQ(static_cast<float>(cut.name.size()) + cut.uncaptured_bytes, 15) << size;
    EXPECT_EQ(cut.type, size < 31 ? 0 : 16);
  }
}

TEST(a_tls_server_name, is_read_only_if_it_is_whole) {
  std::string hello("\x16\3\1\0\0\1"sv);
  hello.resize(43);
  hello += "\0\0\2xx\1\0\0\x12\0\x17\0\0\0\0\0\x0a\0\x08\0\0\5x.org"sv;
  EXPECT_EQ(read_server_name(hello), "x.org");
  hello.pop_back();
  EXPECT_EQ(read_server_name(hello), "");
}

}  // namespace
}  // namespace troupe::detection::played
