#include "actors/cluster/transport/link_stream.hpp"

#include <gtest/gtest.h>

namespace troupe::cluster {
namespace {

class the_stream_of_a_link : public testing::Test {
 protected:
  static constexpr std::size_t limit = 1U << 20U;

  void SetUp() override {
    wire::Hello hello;
    hello.set_message_limit_bytes(limit);
    sender_.establish(hello);
  }
  static wire::Frame call_of(std::size_t payload_bytes) {
    wire::Frame frame;
    frame.mutable_call()->set_payload(std::string(payload_bytes, 'x'));
    return frame;
  }

  link_stream sender_{true, 2 * limit};
};

TEST_F(the_stream_of_a_link, encodes_a_call_or_a_reply_like_the_frame_that_has_it) {
  for (const std::size_t bytes : {0U, 125U, 126U, 20'000U}) {
    wire::Frame answer;
    answer.mutable_reply()->set_payload(std::string(bytes, 'x'));
    ASSERT_FALSE(sender_.send(call_of(bytes), {}) || sender_.send(answer, {}));
    const std::string expected = sender_.take_output();
    ASSERT_FALSE(sender_.send(call_of(bytes).call(), {}) || sender_.send(answer.reply(), {}));
    EXPECT_EQ(sender_.take_output(), expected) << bytes;
  }
}

TEST_F(the_stream_of_a_link, encodes_a_large_call_as_protobuf_does) {
  wire::Frame frame = call_of(frame_stream::piece_bytes + 1);
  frame.mutable_call()->set_target("behind the payload");
  frame_stream expected;
  expected.send(frame.SerializeAsString(), false);
  ASSERT_FALSE(sender_.send(frame.call(), {}));
  EXPECT_EQ(sender_.take_output(), expected.take_output());
}

TEST_F(the_stream_of_a_link, reads_frames_wherever_their_bytes_are_cut) {
  for (const std::size_t bytes : {10U, 0U, 20U}) ASSERT_FALSE(sender_.send(call_of(bytes), {}));
  const std::string all = sender_.take_output();
  for (std::size_t step = 1; step <= all.size(); ++step) {
    link_stream receiver(false, limit);
    std::vector<std::size_t> sizes;
    for (std::size_t offset = 0; offset < all.size(); offset += step) {
      std::string buffer = all.substr(offset, step);
      receiver.receive(buffer, {});
      while (const std::optional<std::string_view> bytes = *receiver.next()) {
        wire::Frame frame;
        ASSERT_FALSE(link_stream::parse(*bytes, frame));
        sizes.push_back(frame.call().payload().size());
      }
      buffer.assign(buffer.size(), '\xff');
    }
    EXPECT_EQ(sizes, (std::vector<std::size_t>{10, 0, 20})) << step;
  }
}

TEST_F(the_stream_of_a_link, has_the_lower_limit_of_its_two_sides) {
  const std::size_t largest = 2 * limit - call_of(limit).ByteSizeLong();
  EXPECT_FALSE(sender_.send(call_of(largest).call(), {}));
  EXPECT_EQ(sender_.send(call_of(largest + 1).call(), {}).code, errc::too_large);
}

TEST_F(the_stream_of_a_link, takes_small_calls_when_it_is_full_of_large_ones) {
  for (int sent = 0; sent < 100 && !sender_.is_full(); ++sent)
    ASSERT_FALSE(sender_.send(call_of(limit / 2), {}));
  EXPECT_EQ(sender_.send(call_of(limit / 2), {}).code, errc::overloaded);
  EXPECT_FALSE(sender_.send(call_of(100), {}));
}

TEST_F(the_stream_of_a_link, reads_no_large_frame_before_the_greeting) {
  ASSERT_FALSE(sender_.send(call_of(limit / 2), {}));
  link_stream receiver(false, limit);
  const std::string bytes = sender_.take_output();
  receiver.receive(bytes, {});
  EXPECT_EQ(receiver.next().error().code, errc::too_large);
}

}  // namespace
}  // namespace troupe::cluster
