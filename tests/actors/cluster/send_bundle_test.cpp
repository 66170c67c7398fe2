#include "actors/cluster/calls/send_bundle.hpp"

#include <gtest/gtest.h>

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "actors/cluster/calls/batch_ledger.hpp"
#include "actors/cluster/calls/outgoing_sends.hpp"
#include "actors/cluster/transport/peer_clock.hpp"

namespace troupe::cluster {
namespace {

using namespace std::chrono_literals;

std::shared_ptr<const wire::Call> common_of(const std::string& service) {
  auto call = std::make_shared<wire::Call>();
  call->set_service(service);
  call->set_signature("numbers");
  call->set_one_way(true);
  call->set_remaining_ns(duration(1min).count());
  return call;
}

class a_bundle_of_sends : public testing::Test {
 protected:
  static constexpr std::size_t max_bytes = 16UZ * 1024;
  static constexpr time_point noon{12h};

  outgoing_batch batch_of(const std::shared_ptr<const wire::Call>& common, std::string_view key,
                          const std::vector<std::string>& payloads) {
    sends_.clear();
    for (const std::string& payload : payloads) sends_.push_back({.payload = payload});
    last_id_ += 2;
    return {.common = &common,
            .key = key,
            .sender = 5,
            .receiver = &receiver_,
            .id = last_id_,
            .tag = 100 + last_id_,
            .sends = &sends_,
            .extent = extent_of(sends_, max_batch_sends)};
  }
  wire::SendBundle three_batches() {
    writer_.add(batch_of(carts_, "ann", {"a", "b"}), noon);
    writer_.add(batch_of(prices_, "", {""}), noon);
    writer_.add(batch_of(carts_, "bob", {"c"}), noon);
    return writer_.finish(max_bytes);
  }

  const std::shared_ptr<const wire::Call> carts_ = common_of("carts");
  const std::shared_ptr<const wire::Call> prices_ = common_of("prices");
  batch_receiver receiver_{.member = "n2", .node_id = 6};
  send_queue sends_;
  std::uint64_t last_id_ = 1;
  bundle_writer writer_;
};

TEST_F(a_bundle_of_sends, names_each_service_once_and_gives_each_batch_the_call_of_its_own) {
  const wire::SendBundle bundle = three_batches();
  ASSERT_TRUE(is_valid(bundle));
  EXPECT_EQ(bundle.commons_size(), 2);
  ASSERT_EQ(batch_count_of(bundle), 3);
  EXPECT_EQ(batch_at(bundle, 1).key, "");
  EXPECT_EQ(batch_at(bundle, 2).tag, 107U);
  const wire::Call call = call_of(bundle, batch_at(bundle, 2));
  ASSERT_TRUE(has_valid_batch(call));
  EXPECT_EQ(call.service(), "carts");
  EXPECT_EQ(call.key(), "bob");
  EXPECT_EQ(call.target(), "n2");
  EXPECT_EQ(duration(call.remaining_ns()), 1min + batch_reply_time);
  EXPECT_EQ(call.batch().signature(), "numbers");
  EXPECT_EQ(call.batch().id(), 7U);
  EXPECT_EQ(call.batch().payloads(), "c");
  EXPECT_EQ(call_of(bundle, batch_at(bundle, 0)).batch().payloads(), "ab");
}

TEST_F(a_bundle_of_sends, has_no_room_beyond_its_bytes_or_1024_sends_or_for_another_process) {
  EXPECT_FALSE(writer_.has_room(batch_of(carts_, "ann", {std::string(max_bytes, 'x')}), max_bytes));
  writer_.add(batch_of(carts_, "ann", std::vector<std::string>(1023)), noon);
  EXPECT_TRUE(writer_.has_room(batch_of(carts_, "bob", {""}), SIZE_MAX));
  EXPECT_FALSE(writer_.has_room(batch_of(carts_, "bob", {"", ""}), SIZE_MAX));
  ++receiver_.node_id;
  EXPECT_FALSE(writer_.has_room(batch_of(carts_, "bob", {""}), SIZE_MAX));
}

TEST_F(a_bundle_of_sends, is_invalid_if_its_columns_do_not_fit_together_or_it_brings_a_call) {
  const wire::SendBundle valid = three_batches();
  const std::vector<std::function<void(wire::SendBundle&)>> changes{
      [](wire::SendBundle& bundle) { bundle.Clear(); },
      [](wire::SendBundle& bundle) { bundle.add_places(0); },
      [](wire::SendBundle& bundle) { bundle.mutable_names()->RemoveLast(); },
      [](wire::SendBundle& bundle) { bundle.set_places(3, 2); },
      [](wire::SendBundle& bundle) { bundle.set_places(4, 2); },
      [](wire::SendBundle& bundle) { bundle.set_places(5, 2); },
      [](wire::SendBundle& bundle) { bundle.set_places(8, 5); },
      [](wire::SendBundle& bundle) { bundle.mutable_keys()->pop_back(); },
      [](wire::SendBundle& bundle) { bundle.mutable_sends()->clear_ids(); },
      [](wire::SendBundle& bundle) { bundle.mutable_commons(1)->set_one_way(false); },
      [](wire::SendBundle& bundle) { bundle.mutable_commons(1)->set_wants_version(true); },
      [](wire::SendBundle& bundle) {
        bundle.mutable_commons(1)->set_payload(std::string(4096, 'x'));
      },
      [](wire::SendBundle& bundle) { std::ignore = bundle.mutable_commons(0)->mutable_order(); }};
  for (std::size_t index = 0; index < changes.size(); ++index) {
    wire::SendBundle changed = valid;
    changes[index](changed);
    EXPECT_FALSE(is_valid(changed)) << index;
  }
}

TEST_F(a_bundle_of_sends, loses_the_time_for_which_it_has_waited_on_its_way) {
  peer_clock clock;
  wire::Frame frame;
  frame.mutable_hello()->set_monotonic_ns(noon.time_since_epoch().count());
  clock.receive(frame, noon);
  *frame.mutable_bundle() = three_batches();
  clock.receive(frame, noon + 2min);
  EXPECT_EQ(frame.bundle().commons(0).remaining_ns(), 0);
  EXPECT_EQ(frame.bundle().commons(1).remaining_ns(), 0);
}

TEST_F(a_bundle_of_sends, has_batches_that_run_once_and_are_known_until_they_are_confirmed) {
  const wire::SendBundle bundle = three_batches();
  const wire::Call again = call_of(bundle, batch_at(bundle, 0));
  const batch_id id{.sender = 5, .number = 3};
  batch_ledger ledger({});
  ASSERT_TRUE(ledger.begin_new(id, noon));
  ASSERT_TRUE(ledger.try_succeed(id, 2));
  EXPECT_FALSE(ledger.begin_new(id, noon));
  reply_callback done = [](const wire::Reply&) {};
  EXPECT_EQ(ledger.begin(again.batch(), noon, done).value().reply.batch().succeeded(), 2U);
  writer_.clear();
  writer_.confirm(3);
  ledger.forget(three_batches().sends());
  EXPECT_TRUE(ledger.begin_new(id, noon));
}

}  // namespace
}  // namespace troupe::cluster
