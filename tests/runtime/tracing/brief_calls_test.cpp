// Traces of entities on hot loops, whose spans are made only if the trace is kept.

#include <troupe/actors.hpp>
#include <troupe/module.hpp>
#include <troupe/tracing.hpp>

#include <gtest/gtest.h>

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <future>
#include <string>
#include <vector>

#include "runtime/telemetry/brief_ring.hpp"

namespace troupe::test::brief_calls {
namespace {

using namespace std::chrono_literals;

struct relay {
  struct token {
    int hops_left = 0;
    bool fails = false;
    std::promise<trace_id>* end = nullptr;
  };

  result<success> operator()(const token& message, call_context& context) const {
    if (message.hops_left > 0) {
      token next = message;
      --next.hops_left;
      this_actor<relay>(context).send(next);
      return success{};
    }
    message.end->set_value(context.trace());
    if (message.fails) return error{errc::internal, "broken"};
    return success{};
  }
};

std::size_t count_of(const std::string& part, const std::string& text) {
  std::size_t count = 0;
  for (std::size_t at = text.find(part); at != std::string::npos; at = text.find(part, at + 1))
    ++count;
  return count;
}

TEST(a_trace_of_quick_sends, has_each_span_if_its_last_handler_fails) {
  constexpr int hops = 3000;
  options settings;
  settings.log.level = "off";
  node host(settings, {tracing_module()});
  const actor_ref<relay> first = host.add_keyed<relay>("relays").for_key("first");
  const auto pass = [&](int count, bool fails) {
    std::promise<trace_id> end;
    first.send(relay::token{.hops_left = count, .fails = fails, .end = &end});
    const trace_id trace = end.get_future().get();
    std::promise<trace_id> next;
    EXPECT_TRUE(first.call(relay::token{.end = &next}, 1min));
    return trace;
  };
  // A quiet node keeps each trace from its start.
  for (int round = 0; round < 2000; ++round) std::ignore = pass(1, false);
  // This puts off the next collection, which would drop the timed hops so far with their root.
  std::ignore = host.find_module<tracing_handle>().export_json(1ms);
  const trace_id failed = pass(hops, true);
  const std::string spans = host.find_module<tracing_handle>().export_json(1h);
  EXPECT_EQ(count_of(to_string(failed), spans), 2U * (hops + 1));
}

TEST(a_brief_ring, keeps_one_place_free_and_counts_the_calls_that_find_it_full) {
  tracing::brief_ring ring(4, 1);
  for (std::uint64_t number = 1; number <= 5; ++number) {
    std::ignore = ring.begin({number, number}, time_point(1s));
    ring.end();
  }
  std::vector<tracing::brief_call> taken;
  ring.take(taken);
  ASSERT_EQ(taken.size(), 3U);
  EXPECT_EQ(taken[2].trace.low, 3U);
  EXPECT_EQ(ring.dropped(), 2U);
  const auto [call, attempt] = taken[0].spans();
  EXPECT_EQ(attempt.parent, call.id());
  EXPECT_NE(call.id(), attempt.id());
  EXPECT_NE(attempt.id(), taken[1].spans()[1].id());
}

}  // namespace
}  // namespace troupe::test::brief_calls
