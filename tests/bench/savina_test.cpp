// These sizes suit the sanitizers. The test bench.savina has the full ones.

#include <gtest/gtest.h>

#include "bench/savina/results.hpp"
#include "bench/savina/troupe_programs.hpp"

namespace troupe::bench::savina {
namespace {

void expect_right_results(std::uint32_t threads) {
  const std::map<std::string, number> sizes{
      {"ping_pong", 200},    {"ring", 350},       {"counting", 500},  {"fork_join", 200},
      {"chameneos", 150},    {"big", 3},          {"dictionary", 20}, {"philosophers", 10},
      {"banking", 500},      {"trapezoid", 10},   {"queens", 6},      {"sieve", 8200},
      {"quicksort", 10'000}, {"skynet", 1000},    {"throughput", 5},  {"bounded_buffer", 10},
      {"logistic_map", 20},  {"filter_bank", 40}, {"pairs", 30}};
  options settings;
  settings.node.scheduler_threads = threads;
  node program(settings);
  keys::arena host(program);
  for (const auto& [name, size] : sizes) {
    SCOPED_TRACE(name);
    ASSERT_NO_THROW(EXPECT_EQ(keys::run_program(host, name, size), results::of(name, size)));
  }
}

TEST(savina_programs, give_right_results_on_one_thread) { expect_right_results(1); }

TEST(savina_programs, give_right_results_on_four_threads) { expect_right_results(4); }

TEST(savina_programs, are_checked_against_known_values) {
  EXPECT_EQ(results::of("queens", 8), 92U);
  EXPECT_EQ(results::of("sieve", 10'000), 1228U);  // without 2
  EXPECT_EQ(results::of("skynet", 1'000'000), 499'999'500'000U);
}

TEST(savina_programs, block_a_supplier_until_its_item_fits_into_the_buffer) {
  item_buffer buffer;
  numbers resumed;
  numbers delivered;
  const auto resume = [&](number supplier) { resumed.push_back(supplier); };
  const auto deliver = [&](number /*consumer*/, number item) { delivered.push_back(item); };
  constexpr number fitting = consumer_count + buffer_capacity;
  for (number item = 0; item < fitting; ++item) buffer.put(0, item, resume, deliver);
  buffer.put(1, fitting, resume, deliver);
  EXPECT_EQ(resumed, numbers(fitting, 0));
  EXPECT_EQ(delivered.size(), consumer_count);
  buffer.take(0, resume, deliver);
  EXPECT_EQ(resumed.back(), 1U);
  EXPECT_EQ(delivered.back(), consumer_count);
}

}  // namespace
}  // namespace troupe::bench::savina
