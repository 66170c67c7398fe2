#include "actors/cluster/calls/send_batch.hpp"

#include <gtest/gtest.h>

namespace troupe::cluster {
namespace {

wire::Call call_with_three_sends() {
  wire::TracePosition position;
  position.set_span(7);
  wire::Call call;
  add_send(*call.mutable_batch(), {"ab", 1, 2, 3});
  add_send(*call.mutable_batch(), {"", 4, 5, 6, &position});
  add_send(*call.mutable_batch(), {"c", 7, 8, 9});
  return call;
}

TEST(a_batch_of_sends, gives_each_its_own_payload_ids_and_trace) {
  const wire::Call call = call_with_three_sends();
  ASSERT_TRUE(has_valid_batch(call));
  EXPECT_EQ(send_at(call.batch(), 0).payload, "ab");
  EXPECT_EQ(send_at(call.batch(), 0).position, nullptr);
  EXPECT_EQ(send_at(call.batch(), 1).payload, "");
  EXPECT_EQ(send_at(call.batch(), 1).position->span(), 7U);
  const batched_send last = send_at(call.batch(), 2);
  EXPECT_EQ(std::tie(last.payload, last.request_id, last.trace_high, last.trace_low, last.position),
            std::tuple("c", 7U, 8U, 9U, nullptr));
}

TEST(a_batch_of_sends, is_invalid_if_its_columns_do_not_fit_together) {
  const std::vector<std::function<void(wire::Call&)>> damages{
      [](wire::Call& call) { call.clear_batch(); },
      [](wire::Call& call) { call.mutable_batch()->set_ends(0, 3); },
      [](wire::Call& call) { call.mutable_batch()->set_ends(2, 4); },
      [](wire::Call& call) { call.mutable_batch()->add_ids(1); },
      [](wire::Call& call) { call.mutable_batch()->add_traced(); },
      [](wire::Call& call) { call.mutable_batch()->add_outbox_positions(1); },
      [](wire::Call& call) { call.mutable_identity()->set_outbox("a"); }};
  for (const auto& damage : damages) {
    wire::Call call = call_with_three_sends();
    damage(call);
    EXPECT_FALSE(has_valid_batch(call)) << &damage - damages.data();
  }
}

TEST(a_batch_of_sends, has_at_most_1024) {
  wire::Call call;
  for (int count = 0; count < 1024; ++count) add_send(*call.mutable_batch(), {});
  EXPECT_TRUE(has_valid_batch(call));
  add_send(*call.mutable_batch(), {});
  EXPECT_FALSE(has_valid_batch(call));
}

}  // namespace
}  // namespace troupe::cluster
