#include "actors/apps/discovery/cache/saved_page.hpp"

#include <gtest/gtest.h>
#include <xxhash.h>

#include <random>

#include "actors/apps/discovery/cache/result_cache.hpp"

namespace troupe::cache {
namespace {

using namespace std::chrono_literals;

constexpr page_stamp noon{{1, 2}, 100s, 1000s};

cached_entry entry(std::uint64_t n, duration age = 5s, std::size_t name_bytes = 1) {
  auto result = std::make_shared<discovery_result>();
  result->group = std::string(name_bytes, 'g');
  const auto weight = weight_of(*result);
  return {
      .key = {n, n}, .result = std::move(result), .model_version = 7, .age = age, .bytes = weight};
}

std::string page_of(std::uint64_t entries, std::uint64_t next = 0) {
  page_writer out;
  for (std::uint64_t n = 0; n < entries; ++n) EXPECT_TRUE(out.add(entry(n)));
  return out.finish(next, noon);
}

page_header head_of(const std::string& page) {
  return std::get<page_header>(read_page_header(page));
}

warm_batch read(const std::string& page, std::optional<duration> elapsed = 0s) {
  return read_page_body(head_of(page), std::string_view(page).substr(page_header_bytes), elapsed,
                        {"answers", 1000, 40});
}

std::string little_endian(std::uint64_t value, std::size_t bytes) {
  std::string out;
  for (; out.size() < bytes; value >>= 8U) out.push_back(static_cast<char>(value & 0xffU));
  return out;
}

// Returns the header of a page that was written at `noon`, as the format describes it.
std::string header_with(std::uint64_t body_bytes, std::uint64_t entries, std::uint64_t next) {
  const auto fields = "TRPC" + little_endian(1, 4) + little_endian(body_bytes, 4) +
                      little_endian(entries, 4) + little_endian(next, 8) + little_endian(1, 8) +
                      little_endian(2, 8) + little_endian(100'000'000'000, 8) +
                      little_endian(1'000'000'000'000, 8);
  return fields + little_endian(XXH3_64bits(fields.data(), fields.size()), 8);
}

TEST(saved_page, entries_are_read_back_and_are_older_by_the_elapsed_time) {
  const auto page = page_of(3, 9);
  EXPECT_EQ(head_of(page).next, 9U);
  const auto batch = read(page, 2s);
  ASSERT_EQ(batch.entries.size(), 3U);
  EXPECT_EQ(batch.entries[2].key, (content_hash{2, 2}));
  EXPECT_EQ(batch.entries[2].model_version, 7U);
  EXPECT_EQ(batch.entries[2].age, 7s);
  EXPECT_EQ(batch.entries[2].result->group, "g");
  EXPECT_EQ(batch.entries[2].bytes, entry(2).bytes);
  EXPECT_FALSE(batch.last);
  EXPECT_FALSE(batch.first_error);
  EXPECT_EQ(batch.bytes, page.size());
  EXPECT_TRUE(read(page_of(0)).last);
}

TEST(saved_page, an_age_that_would_overflow_saturates) {
  EXPECT_EQ(read(page_of(1), duration::max()).entries.at(0).age, duration::max());
}

TEST(saved_page, entries_of_unknown_age_are_expired) {
  const auto batch = read(page_of(2), std::nullopt);
  EXPECT_TRUE(batch.entries.empty());
  EXPECT_EQ(batch.rejected.of(warm_outcome::expired), 2U);
  EXPECT_NE(batch.first_error.text.find("clock"), std::string::npos);
}

TEST(saved_page, the_monotonic_clock_counts_until_the_machine_is_restarted) {
  EXPECT_EQ(elapsed_since(noon, {{1, 2}, 103s, 700s}), 3s);  // the wall clock was set back by 300 s
  EXPECT_EQ(elapsed_since(noon, {{1, 2}, 99s, 2000s}), std::nullopt);
  EXPECT_EQ(elapsed_since(noon, {{3, 4}, 1s, 1004s}), 4s);  // the machine was restarted
  EXPECT_EQ(elapsed_since(noon, {{3, 4}, 1s, 1000s}), 0s);
  EXPECT_EQ(elapsed_since(noon, {{3, 4}, 1s, 1000s - 1ns}), std::nullopt);
  EXPECT_EQ(elapsed_since({{}, 1s, 5s}, {{}, 9s, 6s}), 1s);  // the run of the machine is not known
  EXPECT_EQ(elapsed_since({{1, 2}, duration::min(), 5s}, noon), std::nullopt);
}

TEST(saved_page, a_page_holds_entries_up_to_exactly_its_limit) {
  page_writer unlimited(1U << 20U);
  ASSERT_TRUE(unlimited.add(entry(1)));
  const auto bytes = unlimited.finish(0, noon).size() - page_header_bytes;
  page_writer limited(2 * bytes);
  EXPECT_TRUE(limited.add(entry(1)));
  EXPECT_TRUE(limited.add(entry(2)));
  EXPECT_FALSE(limited.add(entry(3)));
  EXPECT_EQ(limited.entries(), 2U);
}

TEST(saved_page, an_entry_larger_than_a_page_is_left_out) {
  page_writer small(1000);
  EXPECT_TRUE(small.add(entry(1, 0s, 2000)));
  EXPECT_EQ(small.entries(), 0U);
}

TEST(saved_page, a_damaged_entry_is_reported_and_the_following_ones_are_read) {
  auto page = page_of(3);
  const auto entry_bytes = (page.size() - page_header_bytes) / 3;
  page[page_header_bytes + entry_bytes + 40] ^= 1;
  const auto batch = read(page);
  EXPECT_EQ(batch.entries.size(), 2U);
  EXPECT_EQ(batch.rejected.of(warm_outcome::damaged), 1U);
  EXPECT_EQ(batch.first_error.text,
            "answers: entry 41 at offset " + std::to_string(1064 + entry_bytes) + " is damaged");
}

TEST(saved_page, an_entry_of_another_format_is_distinguished_from_a_damaged_one) {
  auto page = page_of(2);
  page[page_header_bytes + 4 + 4] ^= 1;  // the format number of the first entry
  const auto batch = read(page);
  EXPECT_EQ(batch.rejected.of(warm_outcome::foreign_format), 1U);
  EXPECT_EQ(batch.entries.size(), 1U);
}

TEST(saved_page, entries_beyond_the_end_of_a_truncated_page_are_damaged) {
  const auto page = page_of(3);
  const auto batch = read(page.substr(0, page.size() - 1));
  EXPECT_EQ(batch.entries.size(), 2U);
  EXPECT_EQ(batch.rejected.of(warm_outcome::damaged), 1U);
  EXPECT_NE(batch.first_error.text.find("entry 42 at offset "), std::string::npos);
  EXPECT_NE(batch.first_error.text.find("breaks off"), std::string::npos);
}

TEST(saved_page, bytes_after_the_last_entry_are_reported) {
  EXPECT_NE(read(page_of(1) + "x").first_error.text.find("entry 41"), std::string::npos);
}

TEST(saved_page, a_header_of_another_format_is_distinguished_from_a_damaged_one) {
  const auto page = page_of(1);
  EXPECT_EQ(std::get<decode_error>(read_page_header("")), decode_error::foreign_format);
  EXPECT_EQ(std::get<decode_error>(read_page_header("<html>")), decode_error::foreign_format);
  EXPECT_EQ(std::get<decode_error>(read_page_header(page.substr(0, page_header_bytes - 1))),
            decode_error::damaged);
  auto newer = page;
  newer[4] = 2;
  EXPECT_EQ(std::get<decode_error>(read_page_header(newer)), decode_error::foreign_format);
  for (std::size_t i = 8; i < page_header_bytes; ++i) {
    auto bad = page;
    bad[i] ^= 0x10;
    ASSERT_EQ(std::get<decode_error>(read_page_header(bad)), decode_error::damaged) << i;
  }
}

TEST(saved_page, a_flipped_bit_never_changes_an_answer) {
  const auto page = page_of(3);
  std::mt19937_64 random(20260101);
  for (int i = 0; i < 2000; ++i) {
    auto bad = page;
    const auto offset = page_header_bytes + random() % (page.size() - page_header_bytes);
    bad[offset] = static_cast<char>(bad[offset] ^ (1 << random() % 8));
    const auto batch = read(bad);
    EXPECT_TRUE(batch.first_error) << offset;
    EXPECT_LT(batch.entries.size(), 3U) << offset;
    for (const auto& one : batch.entries) EXPECT_EQ(one.result->group, "g") << offset;
  }
}

TEST(saved_page, a_page_has_the_documented_layout) {
  const auto encoded = encode(*entry(0).result, {{0, 0}, 7, 5s});
  EXPECT_EQ(page_of(1, 9),
            header_with(4 + encoded.size(), 1, 9) + little_endian(encoded.size(), 4) + encoded);
}

TEST(saved_page, every_field_of_a_header_is_read) {
  const auto header = head_of(header_with(300, 4, 1ULL << 40U));
  EXPECT_EQ(header.body_bytes, 300U);
  EXPECT_EQ(header.entries, 4U);
  EXPECT_EQ(header.next, 1ULL << 40U);
  EXPECT_EQ(header.written.boot, noon.boot);
  EXPECT_EQ(header.written.monotonic, noon.monotonic);
  EXPECT_EQ(header.written.unix_time, noon.unix_time);
}

TEST(saved_page, a_header_that_announces_more_than_4_mib_is_damaged) {
  EXPECT_EQ(head_of(header_with(4U << 20U, 1, 0)).body_bytes, 4U << 20U);
  EXPECT_EQ(std::get<decode_error>(read_page_header(header_with((4U << 20U) + 1, 1, 0))),
            decode_error::damaged);
}

TEST(saved_page, an_entry_that_fills_a_whole_page_is_added) {
  const auto bytes = page_of(1).size() - page_header_bytes;
  for (const auto& [limit, entries] : {std::pair{bytes, 1U}, std::pair{bytes - 1, 0U}}) {
    page_writer writer(limit);
    EXPECT_TRUE(writer.add(entry(0)));
    EXPECT_EQ(writer.entries(), entries);
  }
}

TEST(saved_page, a_size_that_is_cut_off_or_0_or_too_large_loses_all_remaining_entries) {
  for (const auto& body : {std::string(), std::string("x"), std::string("xyz"), little_endian(1, 4),
                           little_endian(0, 4) + "x", little_endian(2, 4) + "x"}) {
    const auto batch = read(header_with(body.size(), 3, 0) + body);
    EXPECT_EQ(batch.rejected.of(warm_outcome::damaged), 3U);
    EXPECT_EQ(batch.first_error,
              (error{errc::bad_input, "answers: entry 40 at offset 1064 breaks off"}));
  }
}

TEST(saved_page, only_the_first_problem_of_a_page_is_described) {
  const auto foreign = little_endian(1, 4) + "x";
  const auto damaged = little_endian(4, 4) + "TRPE";
  const auto batch = read(header_with(14, 2, 0) + foreign + damaged + "x");
  EXPECT_EQ(batch.rejected.of(warm_outcome::foreign_format), 1U);
  EXPECT_EQ(batch.rejected.of(warm_outcome::damaged), 1U);
  EXPECT_EQ(batch.first_error.text,
            "answers: entry 40 at offset 1064 is not of this version of the format");
}

TEST(saved_page, surplus_bytes_are_reported_with_their_offset) {
  const auto page = page_of(1);
  EXPECT_EQ(
      read(page + "x").first_error.text,
      "answers: entry 41 at offset " + std::to_string(1000 + page.size()) + " is one too many");
}

TEST(saved_page, an_entry_with_a_negative_age_is_expired) {
  page_writer writer;
  ASSERT_TRUE(writer.add(entry(1, -1ns)));
  ASSERT_TRUE(writer.add(entry(2, 0ns)));
  const auto batch = read(writer.finish(0, noon));
  ASSERT_EQ(batch.entries.size(), 1U);
  EXPECT_EQ(batch.entries[0].key, (content_hash{2, 2}));
  EXPECT_EQ(batch.rejected.of(warm_outcome::expired), 1U);
  EXPECT_EQ(batch.first_error.text,
            "answers: entry 40 at offset 1064 is of a time that this machine's clock has not "
            "reached");
}

TEST(saved_page, a_stamp_is_valid_from_the_start_of_its_clock) {
  EXPECT_EQ(elapsed_since({{1, 2}, 0ns, 5s}, noon), 100s);
  EXPECT_EQ(elapsed_since({{1, 2}, -1ns, 5s}, noon), std::nullopt);
}

}  // namespace
}  // namespace troupe::cache
