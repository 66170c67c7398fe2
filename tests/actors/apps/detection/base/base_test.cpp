#include <list>
#include <random>

#include "actors/apps/detection/base/incident.hpp"
#include "actors/apps/detection/base/recent_table.hpp"
#include "tests/actors/apps/detection/played_flows.hpp"

namespace troupe::detection::played {
namespace {

TEST(a_recent_table, behaves_like_a_bounded_list) {
  const auto seed = std::random_device()();
  SCOPED_TRACE(seed);
  std::mt19937_64 rng(seed);
  recent_table<std::uint64_t> table(40);
  std::list<std::uint64_t> model;
  for (int step = 0; step < 5000; ++step) {
    const std::uint64_t key = rng() % 100 * 8;
    ASSERT_EQ(table.find(key) != nullptr, model.remove(key) == 1);
    if (rng() % 4 == 0) {
      table.erase(key);
    } else {
      model.push_back(table.touch(key) = key);
    }
    if (model.size() > 40) model.pop_front();
    std::list<std::uint64_t> values;
    table.for_each([&](std::uint64_t, std::uint64_t value) { values.push_back(value); });
    ASSERT_EQ(values, model);
  }
}

TEST(a_recent_table, moves_no_entry_while_it_or_its_copy_grows_to_huge_pages) {
  constexpr std::uint64_t capacity = 200'000;
  recent_table<std::uint64_t> original(capacity);
  original.touch(0) = 7;
  recent_table<std::uint64_t> table = original;
  const std::uint64_t* first = table.find(0);
  for (std::uint64_t key = 1; key < capacity; ++key) table.touch(key) = key;
  ASSERT_EQ(table.find(0), first);
  EXPECT_EQ(*first, 7U);
  EXPECT_EQ(original.find(1), nullptr);
  for (std::uint64_t key = 1; key < capacity; ++key) ASSERT_EQ(*table.find(key), key);
}

TEST(a_silence, covers_what_meets_all_its_conditions) {
  const silence entry = *silence::parse(" kind=scan  source=10.0.0.0/23 port=22");
  EXPECT_TRUE(entry.covers({.kind = threat::scan}, attempt(511, 2, 22).key));
  EXPECT_FALSE(entry.covers({.kind = threat::scan}, attempt(512, 2, 22).key));
  EXPECT_FALSE(entry.covers({.kind = threat::scan}, attempt(511, 2, 23).key));
  EXPECT_FALSE(entry.covers({.kind = threat::flood}, attempt(511, 2, 22).key));
}

TEST(a_silence, with_a_slip_is_rejected) {
  for (const char* text : {"", " ", "scan", "kind=scans", "port=65536", "source=10.0.0.0/33",
                           "source=::/", "host=::1", "port=1 port=2", "detector="})
    EXPECT_FALSE(silence::parse(text)) << text;
}

}  // namespace
}  // namespace troupe::detection::played
