#include "actors/cluster/transport/frame_stream.hpp"

#include <gtest/gtest.h>

#include <troupe/rng.hpp>

#include <deque>

namespace troupe::cluster {
namespace {

using namespace std::string_literals;

constexpr auto piece = frame_stream::piece_bytes;

/// Moves the bytes in parts of random sizes until both sides have nothing more to send.
result<std::vector<std::string>> transfer(frame_stream& sender, std::size_t limit = 1U << 30U,
                                          std::uint64_t seed = 1) {
  rng random(seed);
  frame_stream receiver;
  std::vector<std::string> messages;
  for (auto bytes = sender.take_output(); !bytes.empty(); bytes += sender.take_output()) {
    const auto size = 1 + random.below(random.chance(0.5) ? 6 : 2 * piece);
    receiver.receive(std::string_view(bytes).substr(0, size));
    bytes.erase(0, size);
    auto message = receiver.next(limit);
    for (; message && *message; message = receiver.next(limit)) messages.emplace_back(**message);
    if (!message) return message.error();
    sender.receive(receiver.take_output());
    EXPECT_EQ(*sender.next(limit), std::nullopt);
  }
  return messages;
}

errc error_for(const std::string& bytes) {
  frame_stream stream;
  stream.receive(bytes);
  const auto message = stream.next(1U << 30U);
  return message ? errc::none : message.error().code;
}

TEST(frame_stream, messages_of_all_sizes_arrive_however_the_bytes_are_cut) {
  for (std::uint64_t seed = 1; seed <= 20; ++seed) {
    frame_stream sender;
    std::vector<std::string> messages;
    for (const std::size_t size :
         {0UL, 1UL, piece - 1, piece, piece + 1, 2 * piece, 9 * piece + 7}) {
      auto& message = messages.emplace_back(size, '\0');
      std::iota(message.begin(), message.end(), static_cast<int>(seed));
      sender.send(message);
    }
    EXPECT_TRUE(*transfer(sender, 1U << 30U, seed) == messages) << "seed " << seed;
    EXPECT_EQ(sender.backlog_bytes(), 0U) << "seed " << seed;
  }
}

TEST(frame_stream, a_small_message_waits_for_one_window_of_a_large_one_at_most) {
  for (const std::size_t beyond : {0U, 1U}) {
    frame_stream sender;
    sender.send(std::string(frame_stream::window * piece + beyond, 'x'));
    sender.send("small");
    EXPECT_EQ(transfer(sender)->front() == "small", beyond == 1);
  }
}

/// The open pieces of a link that takes `piece_time` for each and is never idle, after 2,000 of them.
std::size_t window_of_link(duration round_trip, duration piece_time) {
  piece_window window;
  std::deque<time_point> confirmations;
  time_point now;
  time_point link_is_free;
  for (int count = 0;; ++count) {
    while (window.has_room()) {
      window.record_send(now);
      link_is_free = std::max(link_is_free, now) + piece_time;
      confirmations.push_back(link_is_free + round_trip);
    }
    if (count == 2000) return window.open();
    now = confirmations.front();
    confirmations.pop_front();
    window.record_confirmation(now, true);
  }
}

TEST(a_piece_window, is_one_and_a_half_round_trips_within_its_limits) {
  using namespace std::chrono_literals;
  EXPECT_EQ(window_of_link(10us, 100us), piece_window::min_pieces);
  EXPECT_NEAR(static_cast<double>(window_of_link(2ms, 100us)), 33, 1);
  EXPECT_NEAR(static_cast<double>(window_of_link(20ms, 10ms)), 6, 1);
  EXPECT_EQ(window_of_link(100ms, 100us), piece_window::max_pieces);
}

TEST(frame_stream, a_message_may_have_the_size_of_the_limit_and_no_byte_more) {
  for (const std::size_t limit : {100UL, 3 * piece + 5}) {
    frame_stream fitting;
    frame_stream exceeding;
    fitting.send(std::string(limit, 'x'));
    exceeding.send(std::string(limit + 1, 'x'));
    EXPECT_TRUE(transfer(fitting, limit));
    EXPECT_EQ(transfer(exceeding, limit).error().code, errc::too_large);
  }
}

TEST(frame_stream, foreign_bytes_are_rejected_after_five_of_them) {
  EXPECT_EQ(error_for("\xff\xff\xff\xff"), errc::none);
  EXPECT_EQ(error_for("\xff\xff\xff\xff\x01"), errc::too_large);
  EXPECT_EQ(error_for("GET /"), errc::bad_input);
  EXPECT_EQ(error_for("\0\0\0\0\0"s), errc::bad_input);
}

TEST(frame_stream, a_confirmation_of_what_was_never_sent_is_rejected) {
  EXPECT_EQ(error_for("\0\0\0\0\x04"s), errc::bad_input);
  EXPECT_EQ(error_for("\0\0\0\0\x05"s), errc::bad_input);
}

}  // namespace
}  // namespace troupe::cluster
