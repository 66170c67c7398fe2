#include <troupe/module/request_id_generator.hpp>

#include <gtest/gtest.h>

#include <set>

namespace troupe {
namespace {

TEST(request_id_generator, counts_from_one_in_a_range_of_its_boot_number) {
  request_id_generator ids(3);
  EXPECT_EQ(ids.next(), request_id{0x3'0000'0001});
  EXPECT_EQ(ids.next(), request_id{0x3'0000'0002});
}

TEST(request_id_generator, ids_are_never_zero_and_stay_below_two_to_the_power_of_53) {
  EXPECT_EQ(request_id_generator(0).next(), request_id{1});
  EXPECT_EQ(request_id_generator(UINT64_MAX).next(), request_id{0x1F'FFFF'0000'0001});
}

TEST(request_id_generator, assigns_only_the_ids_that_are_missing) {
  request_id_generator ids(0);
  const auto assigned = [&](request_id id, trace_id trace) {
    ids.assign(id, trace);
    return std::pair{id, trace};
  };
  const trace_id known{0, 9};
  EXPECT_EQ(assigned({7}, known), std::pair(request_id{7}, known));
  EXPECT_EQ(assigned({7}, {}), std::pair(request_id{7}, ids.trace_of({7})));
  EXPECT_EQ(assigned({}, known), std::pair(request_id{1}, known));
  EXPECT_EQ(assigned({}, {}), std::pair(request_id{2}, ids.trace_of({2})));
}

TEST(request_id_generator, both_halves_of_a_trace_id_depend_on_the_boot_number_and_the_request) {
  std::set<std::uint64_t> halves;
  for (const std::uint64_t boot : {1000U, 2000U}) {
    for (const std::uint64_t id : {1U, 2U}) {
      const auto trace = request_id_generator(boot).trace_of({id});
      halves.insert({trace.high, trace.low});
    }
  }
  EXPECT_EQ(halves.size(), 8U);
}

}  // namespace
}  // namespace troupe
