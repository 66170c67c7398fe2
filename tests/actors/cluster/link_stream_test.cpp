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

  /// Passes the bytes of both sides until the sender has none.
  std::vector<wire::Frame> transfer() {
    std::vector<wire::Frame> frames;
    for (std::string sent; !(sent = sender_.take_output()).empty();) {
      receiver_.receive(sent, {});
      while (std::optional<link_stream::frame_bytes> bytes = *receiver_.next()) {
        EXPECT_FALSE(link_stream::parse(*std::move(bytes), frames.emplace_back()));
        receiver_.accept(frames.back());
      }
      const std::string confirmations = receiver_.take_output();
      sender_.receive(confirmations, {});
      EXPECT_FALSE(*sender_.next());
    }
    return frames;
  }
  void greet() {
    wire::Frame greeting;
    greeting.mutable_hello();
    ASSERT_FALSE(sender_.send(greeting, {}));
    transfer();
  }

  link_stream receiver_{false, limit};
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

TEST_F(the_stream_of_a_link, brings_a_payload_that_it_shares_like_one_that_it_copies) {
  greet();
  constexpr std::size_t piece = frame_stream::piece_bytes;
  for (const std::size_t bytes : {piece, piece + 1, 2 * piece - 30, 9 * piece + 7}) {
    wire::Frame call = call_of(bytes);
    call.mutable_call()->mutable_payload()->back() = 'y';
    call.mutable_call()->set_target("behind the payload");
    wire::Frame reply;
    reply.mutable_reply()->set_payload(call.call().payload());
    wire::Call shared_call = call.call();
    wire::Reply shared_reply = reply.reply();
    const frame_stream::shared_body of_call = take_large_payload(shared_call);
    const frame_stream::shared_body of_reply = take_large_payload(shared_reply);
    EXPECT_EQ(of_call != nullptr, bytes > piece);
    ASSERT_FALSE(sender_.send(shared_call, {}, of_call) ||
                 sender_.send(shared_reply, {}, of_reply));
    const std::vector<wire::Frame> frames = transfer();
    ASSERT_EQ(frames.size(), 2U);
    EXPECT_TRUE(frames[0].SerializeAsString() == call.SerializeAsString()) << bytes;
    EXPECT_TRUE(frames[1].SerializeAsString() == reply.SerializeAsString()) << bytes;
  }
}

TEST_F(the_stream_of_a_link, lets_sends_pass_a_large_call_but_no_large_send) {
  greet();
  const auto send = [this](std::uint64_t first, std::size_t bytes) {
    wire::Sends sends;
    sends.set_first(first);
    sends.set_keys(std::string(bytes, 'x'));
    EXPECT_FALSE(sender_.send(sends, {}));
  };
  ASSERT_FALSE(sender_.send(call_of(limit / 2), {}));
  send(1, 0);
  send(2, limit / 2);
  send(3, 0);
  std::vector<std::uint64_t> order;
  for (const wire::Frame& frame : transfer()) order.push_back(frame.sends().first());
  EXPECT_EQ(order, (std::vector<std::uint64_t>{1, 0, 2, 3}));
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
      while (std::optional<link_stream::frame_bytes> bytes = *receiver.next()) {
        wire::Frame frame;
        ASSERT_FALSE(link_stream::parse(*std::move(bytes), frame));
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
  const std::string bytes = sender_.take_output();
  receiver_.receive(bytes, {});
  EXPECT_EQ(receiver_.next().error().code, errc::too_large);
}

}  // namespace
}  // namespace troupe::cluster
