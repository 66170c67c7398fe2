#include "runtime/apps/discovery/shard_page.hpp"

#include <gtest/gtest.h>

#include <algorithm>
#include <memory>

#include "actors/apps/discovery/cache/result_cache.hpp"

namespace troupe::detail {
namespace {

constexpr cache::page_stamp now{{1, 2}, std::chrono::seconds(100), std::chrono::seconds(1000)};

/// A shard with `size` entries, whose keys say the shard and the rank.
cache_sample_response sample_of(std::size_t shard, std::uint64_t size,
                                const cache_sample_request& request) {
  cache_sample_response out;
  const auto end = std::min(size, request.first + request.count);
  for (auto rank = request.first; rank < end; ++rank) {
    auto result = std::make_shared<discovery_result>();
    const auto bytes = cache::weight_of(*result);
    out.entries.push_back({rank,
                           {.key = {shard, rank},
                            .result = std::move(result),
                            .model_version = 0,
                            .age = duration{0},
                            .bytes = bytes}});
  }
  out.more = end < size;
  return out;
}

struct decoded_page {
  std::vector<content_hash> keys;
  std::uint64_t next = 0;
};

/// The page that begins at `first` of a cache whose shards have these sizes.
decoded_page page_at(std::uint64_t first, const std::vector<std::uint64_t>& shard_sizes,
                     std::uint64_t limit_bytes = cache::page_limit_bytes) {
  shard_page page(first, shard_sizes.size(), limit_bytes);
  for (std::size_t shard = 0; shard < shard_sizes.size(); ++shard) {
    page.add(shard, sample_of(shard, shard_sizes[shard], page.request()));
  }
  const auto bytes = page.finish(now);
  const auto header = std::get<cache::page_header>(cache::read_page_header(bytes));
  const auto batch =
      cache::read_page_body(header, std::string_view(bytes).substr(cache::page_header_bytes),
                            duration{0}, {"cache", 0, 0});
  decoded_page out{{}, header.next};
  for (const auto& entry : batch.entries) out.keys.push_back(entry.key);
  return out;
}

TEST(shard_page, numbers_the_entries_across_the_shards) {
  const auto page = page_at(0, {3, 1, 2});
  EXPECT_EQ(page.keys, (std::vector<content_hash>{{0, 0}, {1, 0}, {2, 0}, {0, 1}, {2, 1}, {0, 2}}));
  EXPECT_EQ(page.next, 0U);
}

TEST(shard_page, begins_with_the_requested_entry_also_within_a_rank) {
  EXPECT_EQ(page_at(4, {2, 2, 2}).keys, (std::vector<content_hash>{{1, 1}, {2, 1}}));
}

TEST(shard_page, asks_each_shard_for_its_part_of_256_entries) {
  const shard_page page(1000, 4);
  EXPECT_EQ(page.request().first, 250U);
  EXPECT_EQ(page.request().count, 64U);
  EXPECT_EQ(shard_page(0, 1000).request().count, 1U);
}

TEST(shard_page, the_next_page_begins_after_the_requested_ranks_if_a_shard_has_more) {
  EXPECT_EQ(page_at(0, {128, 128}).next, 0U);
  EXPECT_EQ(page_at(0, {128, 129}).next, 256U);
  EXPECT_EQ(page_at(256, {128, 129}).keys, (std::vector<content_hash>{{1, 128}}));
}

TEST(shard_page, pages_that_are_full_return_every_entry_exactly_once) {
  const std::vector<std::uint64_t> sizes{300, 0, 170};
  std::vector<content_hash> keys;
  std::uint64_t next = 0;
  std::uint64_t pages = 0;
  do {
    const auto page = page_at(next, sizes, 1000);
    keys.insert(keys.end(), page.keys.begin(), page.keys.end());
    next = page.next;
    ++pages;
  } while (next != 0);
  EXPECT_GT(pages, 10U);
  ASSERT_EQ(keys.size(), 470U);
  for (std::uint64_t rank = 0; rank < 300; ++rank) {
    EXPECT_EQ(std::ranges::count(keys, content_hash{0, rank}), 1);
    EXPECT_EQ(std::ranges::count(keys, content_hash{2, rank}), rank < 170 ? 1 : 0);
  }
}

}  // namespace
}  // namespace troupe::detail
