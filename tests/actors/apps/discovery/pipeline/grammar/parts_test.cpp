// Tests of parts of varying size: strings with their length before them, records, UTF-16 text,
// prose behind a token. None of them may be found in random bytes.

#include <gtest/gtest.h>

#include <algorithm>
#include <random>
#include <string>
#include <vector>

#include "actors/apps/discovery/pipeline/grammar/keywords.hpp"
#include "actors/apps/discovery/pipeline/grammar/prefixed_text.hpp"
#include "actors/apps/discovery/pipeline/grammar/record_lists.hpp"
#include "actors/apps/discovery/pipeline/grammar/text_shape.hpp"
#include "tests/actors/apps/discovery/pipeline/grammar/synthetic_traffic.hpp"

namespace {

using namespace troupe;
using namespace troupe::grammar;
using namespace troupe::test;

constexpr std::uint64_t seed = 20260722;

payload words(std::mt19937_64& random, std::size_t size) {
  payload out(size);
  for (auto& byte : out) byte = static_cast<std::uint8_t>('a' + random() % 26);
  return out;
}

payload little(std::uint64_t value, std::size_t width) {
  auto out = big(value, width);
  return {out.rbegin(), out.rend()};
}

/// Messages of a code, a string with its length before it, and a number.
template <class Prefix>
std::vector<payload> with_strings(Prefix prefix) {
  std::mt19937_64 random(seed);
  std::vector<payload> out;
  for (int i = 0; i < 40; ++i) {
    const auto size = 4 + random() % 9;
    out.push_back(big(0x8100 + random() % 2, 2) + prefix(size) + words(random, size) +
                  big(0x80000000U + random() % 1000, 4));
  }
  return out;
}

TEST(prefixed_text, the_width_and_order_of_lengths_are_learnt_from_all_strings) {
  const synthetic_traffic one_byte(with_strings([](auto size) { return big(size, 1); }));
  EXPECT_EQ(learn_text_prefix(one_byte.scopes), (text_prefix{1, byte_order::big}));
  const synthetic_traffic two_bytes(with_strings([](auto size) { return big(size, 2); }));
  EXPECT_EQ(learn_text_prefix(two_bytes.scopes), (text_prefix{2, byte_order::big}));
  const synthetic_traffic four_bytes(with_strings([](auto size) { return little(size, 4); }));
  EXPECT_EQ(learn_text_prefix(four_bytes.scopes), (text_prefix{4, byte_order::little}));
}

TEST(prefixed_text, a_string_begins_at_its_length_and_the_fields_behind_it_are_found) {
  const auto payloads = with_strings([](auto size) { return big(size, 2); });
  const synthetic_traffic traffic(payloads);
  EXPECT_EQ(find_prefixed_text(traffic.scopes, {2, byte_order::big}, 64), 2U);
  const auto found = infer(traffic.group);
  for (std::size_t i = 0; i < payloads.size(); ++i) {
    const auto cuts = boundaries(found, traffic.group, i);
    const auto end = static_cast<std::uint32_t>(payloads[i].size()) - 4;
    for (const auto edge : {2U, 4U, end}) {
      EXPECT_TRUE(std::ranges::find(cuts, edge) != cuts.end()) << "message " << i << " at " << edge;
    }
  }
}

TEST(prefixed_text, text_without_lengths_has_no_prefix) {
  std::mt19937_64 random(seed);
  std::vector<payload> payloads;
  for (int i = 0; i < 60; ++i)
    payloads.push_back(big(0xff00, 2) + words(random, 4 + random() % 20));
  const synthetic_traffic traffic(payloads);
  EXPECT_FALSE(learn_text_prefix(traffic.scopes)) << "seed " << seed;
}

TEST(record_lists, sizes_that_differ_by_multiples_of_one_number_show_records) {
  std::mt19937_64 random(seed);
  std::vector<payload> payloads;
  for (std::uint64_t i = 0; i < 40; ++i) {
    auto message = big(0x8181, 2);
    for (std::uint64_t record = 0; record < 1 + i % 6; ++record) {
      message = message + big(0, 2) + noise(random, 3) + big(7, 1);
    }
    payloads.push_back(message);
  }
  const synthetic_traffic traffic(payloads);
  const auto found = find_records(traffic.scopes);
  ASSERT_TRUE(found);
  EXPECT_EQ(found->begin, 2U);
  EXPECT_EQ(found->record_size, 6U);
  EXPECT_EQ(found->sizes, 6U);
}

TEST(record_lists, too_few_sizes_prove_no_records) {
  std::vector<payload> payloads;
  for (std::uint64_t i = 0; i < 40; ++i) payloads.push_back(payload((1 + i % 5) * 2, 1));
  // Five sizes that differ by multiples of two occur by chance once in 16 times.
  EXPECT_FALSE(find_records(synthetic_traffic(payloads).scopes));
}

TEST(record_lists, blocks_of_a_cipher_are_no_records) {
  std::mt19937_64 random(seed);
  std::vector<payload> payloads;
  for (std::uint64_t i = 0; i < 200; ++i) payloads.push_back(noise(random, 16 * (1 + i % 12)));
  EXPECT_FALSE(find_records(synthetic_traffic(payloads).scopes)) << "seed " << seed;
}

TEST(framed_text, a_token_in_brackets_and_the_prose_behind_it_are_two_fields) {
  const std::vector<std::string> prose{"kernel: eth0 is up", "Jan 1 10:00, reboot", "a=1;b=2;c=3",
                                       "(root) command", "73: link down: port 4"};
  std::vector<payload> payloads;
  for (std::size_t i = 0; i < 30; ++i) {
    payloads.push_back(text("<2") + big('0' + i % 3, 1) + text(">") + text(prose[i % 5]));
  }
  const synthetic_traffic traffic(payloads);
  const auto frame = find_bracketed_token(traffic.scopes);
  ASSERT_TRUE(frame);
  EXPECT_EQ(frame->closing, '>');
  EXPECT_EQ(frame->max_token_bytes, 4U);
  const auto found = infer(traffic.group);
  EXPECT_EQ(boundaries(found, traffic.group, 0), std::vector<std::uint32_t>{4});
}

TEST(framed_text, delimiters_that_agree_are_structure_and_no_prose) {
  std::vector<payload> payloads;
  for (std::uint8_t i = 0; i < 30; ++i) payloads.push_back(text("<1>user=") + big('A' + i, 1));
  EXPECT_FALSE(find_bracketed_token(synthetic_traffic(payloads).scopes));
}

TEST(infer_format, noise_of_any_sizes_has_no_boundaries) {
  std::mt19937_64 random(seed);
  for (const std::uint64_t step : {1U, 8U, 16U}) {
    for (const std::size_t count : {20U, 100U, 400U}) {
      std::vector<payload> payloads;
      for (std::size_t i = 0; i < count; ++i) {
        payloads.push_back(noise(random, 32 + step * (random() % 12)));
      }
      const auto group = group_of(payloads, true);
      const auto found = infer(group);
      std::size_t cuts = 0;
      std::size_t offsets = 0;
      for (std::size_t i = 0; i < count; ++i) {
        cuts += boundaries(found, group, i).size();
        offsets += payloads[i].size() - 1;
      }
      EXPECT_LE(static_cast<double>(cuts), 0.01 * static_cast<double>(offsets))
          << count << " messages, sizes in steps of " << step << ", seed " << seed;
    }
  }
}

}  // namespace
