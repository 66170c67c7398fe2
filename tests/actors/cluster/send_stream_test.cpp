#include "actors/cluster/calls/send_stream.hpp"

#include <gtest/gtest.h>

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <stop_token>
#include <string>
#include <vector>

#include "actors/cluster/calls/stream_ledger.hpp"

namespace troupe::cluster {
namespace {

using numbers = std::vector<std::uint64_t>;

wire::Call send_to(const std::string& service) {
  wire::Call call;
  call.set_service(service);
  call.set_one_way(true);
  call.set_remaining_ns(streamed_send_time.count());
  return call;
}

wire::Sends frame_of(std::uint64_t first, int count, std::uint64_t read_outcomes = 0) {
  sends_writer writer;
  for (int index = 0; index < count; ++index) {
    writer.add(std::make_shared<const send_kind>(send_to(index % 2 == 0 ? "even" : "odd")),
               {.key = std::to_string(index), .content = {.payload = "x", .request_id = 7}});
  }
  writer.frame().set_first(first);
  writer.frame().set_read_outcomes(read_outcomes);
  return writer.frame();
}

template <class Ranges>
numbers as_numbers(const Ranges& ranges) {
  return {ranges.begin(), ranges.end()};
}

TEST(a_frame_of_sends, has_each_kind_once_and_each_send_with_its_key) {
  const wire::Sends frame = frame_of(1, 11);
  ASSERT_TRUE(is_valid(frame));
  ASSERT_EQ(frame.commons_size(), 2);
  EXPECT_EQ(count_of(frame), 11);
  EXPECT_EQ(frame.commons(common_at(frame, 9)).service(), "odd");
  EXPECT_EQ(key_at(frame, 0), "0");
  EXPECT_EQ(key_at(frame, 10), "10");
  EXPECT_EQ(send_at(frame.columns(), 10).payload, "x");
}

TEST(a_frame_of_sends, is_invalid_after_any_damage) {
  const std::vector<std::function<void(wire::Sends&)>> damages{
      [](wire::Sends& frame) { frame.Clear(); },
      [](wire::Sends& frame) { frame.add_places(0); },
      [](wire::Sends& frame) { frame.set_places(0, 2); },
      [](wire::Sends& frame) { frame.set_places(1, 3); },
      [](wire::Sends& frame) { frame.mutable_keys()->pop_back(); },
      [](wire::Sends& frame) { frame.mutable_columns()->clear_ids(); },
      [](wire::Sends& frame) { frame.mutable_commons(0)->set_one_way(false); },
      [](wire::Sends& frame) { frame.mutable_commons(1)->mutable_order(); }};
  for (std::size_t index = 0; index < damages.size(); ++index) {
    wire::Sends frame = frame_of(1, 3);
    damages[index](frame);
    EXPECT_FALSE(is_valid(frame)) << index;
  }
}

TEST(a_kind_of_sends, fits_a_stream_unless_it_has_more_time_or_can_be_cancelled) {
  EXPECT_TRUE(send_kind(send_to("a")).fits_stream);
  const std::stop_source source;
  EXPECT_FALSE(send_kind(send_to("a"), source.get_token()).fits_stream);
  wire::Call patient = send_to("a");
  patient.set_remaining_ns(streamed_send_time.count() + 1);
  EXPECT_FALSE(send_kind(patient).fits_stream);
}

TEST(a_stream_ledger, takes_frames_only_in_their_order) {
  stream_ledger ledger;
  EXPECT_FALSE(ledger.begin_arrival(frame_of(2, 1)));
  EXPECT_TRUE(ledger.begin_arrival(frame_of(1, 3)));
  EXPECT_FALSE(ledger.begin_arrival(frame_of(3, 1)));
  EXPECT_FALSE(ledger.begin_arrival(frame_of(4, 1, 1)));
  EXPECT_TRUE(ledger.begin_arrival(frame_of(4, 1)));
  EXPECT_EQ(ledger.open(), 4U);
}

TEST(a_stream_ledger, confirms_ranges_and_keeps_them_until_they_were_read) {
  stream_ledger ledger;
  ASSERT_TRUE(ledger.begin_arrival(frame_of(1, 6)));
  for (const std::uint64_t number : {2U, 3U, 6U}) ledger.succeed(number, 1);
  ledger.fail(4, {errc::bad_input, std::string(5000, 'x')});
  ASSERT_EQ(ledger.seal(), 1U);
  EXPECT_EQ(as_numbers(ledger.find(1)->succeeded()), (numbers{2, 4, 6, 7}));
  EXPECT_EQ(ledger.find(1)->failures(0).reply().error_text().size(), 1024U);
  EXPECT_EQ(ledger.open(), 2U);
  ledger.succeed(1, 1);
  EXPECT_EQ(ledger.report(0).outcomes_size(), 2);
  EXPECT_EQ(ledger.report(1).outcomes_size(), 1);
  EXPECT_EQ(ledger.report(UINT64_MAX).received(), 6U);
  ASSERT_TRUE(ledger.begin_arrival(frame_of(7, 1, 1)));
  EXPECT_EQ(ledger.find(1), nullptr);
  EXPECT_NE(ledger.find(2), nullptr);
}

TEST(a_stream_ledger, returns_the_sends_behind_a_returned_one_until_the_sender_knows_of_it) {
  stream_ledger ledger;
  ASSERT_TRUE(ledger.begin_arrival(frame_of(1, 2)));
  ledger.give_back(1, 77);
  ledger.seal();
  ASSERT_TRUE(ledger.begin_arrival(frame_of(3, 1, 1)));
  EXPECT_FALSE(ledger.follows_returned(77, 1));
  ledger.end_arrival(1);
  EXPECT_TRUE(ledger.follows_returned(77, 0));
  EXPECT_FALSE(ledger.follows_returned(78, 0));
  ledger.end_arrival(0);
  EXPECT_FALSE(ledger.has_returned());
}

TEST(a_stream_ledger, rejects_a_sender_that_never_reads_its_outcomes) {
  stream_ledger ledger;
  wire::Sends frame = frame_of(1, 1000);
  for (; ledger.begin_arrival(frame); frame.set_first(frame.first() + 1000)) {
    ASSERT_LE(frame.first(), 5 * max_open_sends);
    ledger.succeed(frame.first(), 1000);
  }
  EXPECT_GT(frame.first(), 2 * max_open_sends);
}

}  // namespace
}  // namespace troupe::cluster
