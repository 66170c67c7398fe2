#include "actors/apps/discovery/pipeline/grammar/field_description.hpp"

#include <arpa/inet.h>
#include <gtest/gtest.h>

#include "actors/apps/discovery/pipeline/grammar/byte_marks.hpp"
#include "actors/apps/discovery/pipeline/grammar/field_evidence.hpp"
#include "actors/apps/discovery/pipeline/grammar/message_ends_counter.hpp"
#include "tests/actors/apps/discovery/pipeline/grammar/synthetic_traffic.hpp"

namespace troupe::grammar {
namespace {

using namespace troupe::test;

TEST(field_kinds, an_identifier_that_the_answer_repeats_is_an_id) {
  std::mt19937_64 random(10);
  std::vector<payload> payloads;
  for (int i = 0; i < 40; ++i) {
    const auto id = noise(random, 2);
    payloads.push_back(id + payload{1});
    payloads.push_back(id + payload{2});
  }
  const synthetic_traffic traffic(payloads, true);
  EXPECT_EQ(describe_field(traffic.scopes, traffic.samples, 0, 2, byte_order::big).kind,
            field_kind::id);
  EXPECT_EQ(describe_field(traffic.scopes, traffic.samples, 2, 1, byte_order::big).kind,
            field_kind::enumeration);
}

TEST(field_kinds, an_id_is_recognised_in_more_messages_than_are_checked) {
  std::mt19937_64 random(11);
  std::vector<payload> payloads;
  for (int i = 0; i < 1500; ++i) {
    const auto id = noise(random, 4);
    payloads.push_back(id);
    payloads.push_back(id);
  }
  const synthetic_traffic traffic(payloads, true);
  EXPECT_EQ(describe_field(traffic.scopes, traffic.samples, 0, 4, byte_order::big).kind,
            field_kind::id);
}

payload ipv6_address(const char* text) {
  payload bytes(ipv6_bytes);
  EXPECT_EQ(inet_pton(AF_INET6, text, bytes.data()), 1) << text;
  return bytes;
}

TEST(field_kinds, ipv6_addresses_are_recognised_by_forms_that_numbers_do_not_have) {
  for (const auto* text :
       {"fe80::1", "fe80::8c1e:77d2:9a41:5b03", "ff02::1:2", "2001:db8:1:2:3:4:5:6",
        "2a02:810d:9340:2ca4:211:22ff:fe33:4455", "2001:4860:4860::8888", "2001::eeff:a"})
    EXPECT_TRUE(begins_with_ipv6(ipv6_address(text))) << text;
  // These are also what small numbers between zeros, a date in BCD and signed readings look like.
  for (const auto* text : {"::", "::1", "fe80::", "fe80:0:0:1::1", "2a00::1", "2400:0:100::100",
                           "fd00::5", "2603:1409:3012:105::928", "fd00:100:ff:ff00:200:1ff:fe00:3"})
    EXPECT_FALSE(begins_with_ipv6(ipv6_address(text))) << text;
  const auto address = ipv6_address("fe80::1");
  EXPECT_FALSE(begins_with_ipv6(std::span(address).first(ipv6_bytes - 1)));
}

TEST(field_kinds, a_field_is_an_ipv6_address_if_half_of_its_values_are_recognised) {
  std::vector payloads{ipv6_address("fe80::1"), ipv6_address("fe80::2"), ipv6_address("::"),
                       ipv6_address("::")};
  const auto kind = [&] {
    const synthetic_traffic traffic(payloads);
    return describe_field(traffic.scopes, traffic.samples, 0, ipv6_bytes, byte_order::big).kind;
  };
  EXPECT_EQ(kind(), field_kind::ipv6);
  payloads.push_back(ipv6_address("::"));
  EXPECT_NE(kind(), field_kind::ipv6);
}

/// Returns the chance of a new value for a field of one byte, by the flow and the value of each
/// message.
template <class Flow, class Value>
double unlisted_in(std::uint32_t messages, Flow flow, Value value) {
  std::vector<payload> payloads;
  for (std::uint32_t i = 0; i < messages; ++i) payloads.push_back(big(value(i), 1));
  synthetic_traffic traffic(payloads);
  for (std::uint32_t i = 0; i < messages; ++i) traffic.samples[i].flow = flow(i);
  return *describe_field(traffic.scopes, traffic.samples, 0, 1, byte_order::big).unlisted;
}

TEST(field_kinds, a_constant_of_many_flows_is_more_certain_than_one_of_a_single_flow) {
  const auto seven = [](auto) { return 7U; };
  // One flow says nothing about the next one, which one of 100 messages may begin.
  EXPECT_DOUBLE_EQ(unlisted_in(
                       99, [](auto) { return 0U; }, seven),
                   0.01);
  EXPECT_DOUBLE_EQ(unlisted_in(
                       99, [](auto i) { return i / 11; }, seven),
                   0.01 * 0.1);
  // Every message begins a flow, and one flow in 100 may have another value.
  EXPECT_DOUBLE_EQ(unlisted_in(
                       99, [](auto i) { return i; }, seven),
                   0.01);
}

TEST(field_kinds, new_values_are_expected_if_each_flow_has_a_value_of_its_own) {
  // Eight flows have one message, the ninth has all others. So about 9 of 100 messages begin a
  // flow.
  const auto flow = [](std::uint32_t i) { return std::min(i, 8U); };
  EXPECT_GT(unlisted_in(99, flow, flow), 0.09);
  EXPECT_LT(unlisted_in(99, flow, [](auto i) { return i % 2; }), 0.03);
}

/// Describes a field of messages at random times, whose value is computed from the time in seconds.
template <class Value>
field at_random_moments(std::size_t width, Value value) {
  std::mt19937_64 random(13);
  std::vector<payload> payloads;
  std::vector<duration> times;
  std::chrono::milliseconds now{0};
  for (int i = 0; i < 60; ++i) {
    now += std::chrono::milliseconds(500 + random() % 9000);
    times.push_back(now);
    payloads.push_back(big(value(std::chrono::duration<double>(now).count()), width));
  }
  synthetic_traffic traffic(payloads);
  for (std::size_t i = 0; i < times.size(); ++i) traffic.samples[i].since_start = times[i];
  return describe_field(traffic.scopes, traffic.samples, 0, static_cast<std::uint32_t>(width),
                        byte_order::big);
}

TEST(field_kinds, a_field_that_grows_with_the_capture_time_is_a_timestamp) {
  const auto unix_time = [](double now) { return static_cast<std::uint64_t>(1.7e9 + now); };
  const auto ntp_time = [](double now) {
    return static_cast<std::uint64_t>((3.9e9 + now) * 0x1p32);
  };
  const auto ticks = [](double now) { return static_cast<std::uint64_t>(5e6 + 100 * now); };
  EXPECT_EQ(at_random_moments(4, unix_time).kind, field_kind::timestamp);
  EXPECT_EQ(at_random_moments(8, ntp_time).kind, field_kind::timestamp);
  EXPECT_EQ(at_random_moments(4, ticks).kind, field_kind::timestamp);
  const auto twice_as_fast = [](double now) { return static_cast<std::uint64_t>(7e6 + 2 * now); };
  EXPECT_NE(at_random_moments(4, twice_as_fast).kind, field_kind::timestamp);
}

TEST(field_kinds, the_addresses_of_a_flow_and_of_private_networks_are_ipv4) {
  std::vector<payload> flow_addresses;
  std::vector<payload> private_addresses;
  for (std::uint64_t i = 0; i < 40; ++i) {
    flow_addresses.push_back(big(0xc6336401U + i % 2, 4));
    private_addresses.push_back(big(0xc0a80000U + 37 * i % 512, 4));
  }
  synthetic_traffic traffic(flow_addresses);
  for (auto& sample : traffic.samples) {
    sample.client = ipv4_of("198.51.100.1:5000");
    sample.server = ipv4_of("198.51.100.2:53");
  }
  EXPECT_EQ(describe_field(traffic.scopes, traffic.samples, 0, 4, byte_order::big).kind,
            field_kind::ipv4);
  const synthetic_traffic private_traffic(private_addresses);
  EXPECT_EQ(
      describe_field(private_traffic.scopes, private_traffic.samples, 0, 4, byte_order::big).kind,
      field_kind::ipv4);
}

TEST(field_kinds, the_number_of_items_before_a_list_is_a_count) {
  std::mt19937_64 random(14);
  std::vector<payload> payloads;
  for (int i = 0; i < 120; ++i) {
    const auto items = 1 + random() % 40;
    payload message = big(0x7788, 2) + big(items, 1);
    for (std::uint64_t item = 0; item < items; ++item) {
      const auto size = random() % 60;
      message = message + big(1 + random() % 4, 1) + big(size, 1) + noise(random, size);
    }
    payloads.push_back(message);
  }
  const auto found = infer(group_of(payloads));
  std::size_t counts = 0;
  for (const auto& type : found.types) {
    for (const auto& element : type.elements) {
      const auto* count_field = std::get_if<field>(&element.node);
      if (count_field == nullptr || count_field->kind != field_kind::count) continue;
      ASSERT_TRUE(count_field->measures.has_value());
      EXPECT_EQ(count_field->measures->covered, length_relation::covers::items);
      EXPECT_TRUE(std::holds_alternative<list>(type.elements[count_field->measures->target].node));
      ++counts;
    }
  }
  EXPECT_EQ(counts, found.types.size());
}

TEST(ngram_contexts, a_run_at_several_offsets_tells_on_which_side_its_neighbours_differ) {
  // The pair a1 a2 stands at the offsets 1 and 3, after different bytes and always before b0.
  const synthetic_traffic traffic(
      {payload{1, 0xa1, 0xa2, 0xb0, 2, 3}, payload{4, 5, 6, 0xa1, 0xa2, 0xb0}}, true);
  const ngram_contexts contexts(traffic.scopes);
  const auto pair_at = [&](std::size_t offset) {
    return std::bit_cast<std::array<float, 4>>(contexts.recurs(traffic.scopes[0].bytes, offset)[1]);
  };
  EXPECT_EQ(pair_at(1), (std::array<float, 4>{1, 0, 1, 0}));
  EXPECT_EQ(pair_at(2), (std::array<float, 4>{1, 0, 0, 1}));
  EXPECT_EQ(pair_at(3), (std::array<float, 4>{})) << "b0 02 has one offset";
  EXPECT_EQ(pair_at(5), (std::array<float, 4>{})) << "the message ends";
}

TEST(meanings, endpoints_without_an_ipv4_address_give_zero) {
  EXPECT_EQ(ipv4_of("192.0.2.1:53"), 0xc0000201U);
  for (const auto* none :
       {"", "192.0.2:53", "192.0.2.256:1", "[2001:db8::1]:53", "a.b.c.d", "1..2.3"}) {
    EXPECT_EQ(ipv4_of(none), 0U) << none;
  }
}

TEST(field_kinds, an_id_is_recognised_from_the_answers_alone) {
  std::mt19937_64 random(12);
  std::vector<payload> payloads;
  for (int i = 0; i < 40; ++i) {
    const auto id = noise(random, 4);
    payloads.push_back(id);
    payloads.push_back(id);
  }
  const synthetic_traffic traffic(payloads, true);
  scope_list answers;
  for (std::size_t i = 1; i < traffic.scopes.size(); i += 2) answers.push_back(traffic.scopes[i]);
  EXPECT_EQ(describe_field(answers, traffic.samples, 0, 4, byte_order::big).kind, field_kind::id);
}

TEST(field_kinds, a_counter_and_its_step_are_recognised_in_more_messages_than_are_checked) {
  std::vector<payload> payloads;
  for (std::uint64_t i = 0; i < 5000; ++i) payloads.push_back(big(100 + 3 * i, 4));
  const synthetic_traffic traffic(payloads);
  const auto found = describe_field(traffic.scopes, traffic.samples, 0, 4, byte_order::big);
  EXPECT_EQ(found.kind, field_kind::sequence);
  EXPECT_EQ(found.step, 3);
}

TEST(message_ends, last_bytes_sizes_and_their_step_are_counted) {
  message_ends_counter counter;
  for (const auto* line : {"ab\r\n", "abcd\r\n", "ab\r\n", "\n"}) counter.add(text(line));
  auto found = counter.summary();
  EXPECT_EQ(found.seen, 4U);
  EXPECT_EQ(found.only_text, 4U);
  EXPECT_EQ(found.last_byte, (std::vector<known_value>{{"\n", 4}}));
  EXPECT_EQ(found.last_two, (std::vector<known_value>{{"\n", 1}, {"\r\n", 3}}));
  EXPECT_EQ(found.sizes, (std::vector<known_size>{{1, 1}, {4, 2}, {6, 1}}));
  EXPECT_EQ(found.shortest, (known_size{1, 1}));
  EXPECT_EQ(found.longest, (known_size{6, 1}));
  EXPECT_EQ(found.step, 1U);
  counter = {};
  for (const auto size : {10U, 6U, 14U, 22U}) counter.add(payload(size, 0));
  found = counter.summary();
  EXPECT_EQ(found.step, 4U);
  EXPECT_EQ(found.remainder, 2U);
  EXPECT_EQ(found.only_text, 0U);
}

TEST(message_ends, last_bytes_are_sorted_as_texts_are_and_short_ones_stay_apart_from_zeros) {
  message_ends_counter counter;
  for (const auto& bytes :
       {payload{0xff, 0}, payload{0, 0}, payload{}, payload{0, 0xff}, payload{0}})
    counter.add(bytes);
  using namespace std::string_literals;
  EXPECT_EQ(counter.summary().last_two,
            (std::vector<known_value>{
                {"", 1}, {"\0"s, 1}, {"\0\0"s, 1}, {"\0\xff"s, 1}, {"\xff\0"s, 1}}));
}

TEST(message_ends, values_are_not_listed_if_there_are_too_many) {
  message_ends_counter counter;
  for (std::uint64_t i = 0; i < 1000; ++i) counter.add(big(i, 2 + i % 100));
  const auto found = counter.summary();
  EXPECT_TRUE(found.last_byte.empty());
  EXPECT_TRUE(found.last_two.empty());
  EXPECT_TRUE(found.sizes.empty());
  EXPECT_EQ(found.longest, (known_size{101, 10}));
}

TEST(scopes, a_sample_in_runs_has_neighbours_from_the_whole_range) {
  const synthetic_traffic traffic(std::vector<payload>(1000, payload{1}));
  for (const std::size_t max_count : {32U, 128U, 512U}) {
    const auto chosen = subsample_runs(traffic.scopes, max_count);
    EXPECT_EQ(chosen.size(), max_count);
    std::size_t neighbours = 0;
    for (std::size_t i = 1; i < chosen.size(); ++i) {
      ASSERT_LT(chosen[i - 1].sample_index, chosen[i].sample_index);
      if (chosen[i - 1].sample_index + 1 == chosen[i].sample_index) ++neighbours;
    }
    EXPECT_GE(neighbours * 10, max_count * 8);
    EXPECT_EQ(chosen.front().sample_index, 0U);
    EXPECT_EQ(chosen.back().sample_index, 999U);
  }
  EXPECT_EQ(subsample_runs(traffic.scopes, 1000).size(), 1000U);
  EXPECT_EQ(subsample_runs(traffic.scopes, 3).size(), 3U);
}

}  // namespace
}  // namespace troupe::grammar
