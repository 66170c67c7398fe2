#include <troupe/caf.hpp>

#include <gtest/gtest.h>

#include <stdexcept>
#include <string>

#include "runtime/node/node_core.hpp"
#include "tests/runtime/service/quiet_node.hpp"

struct caf_order {
  int count = 0;
};
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(caf_order)

namespace troupe::test {
namespace {

using namespace std::chrono_literals;

const auto pricing = [](const caf_order& request) -> result<double> {
  if (request.count < 0) return error{errc::bad_input, "negative"};
  return 2.5 * request.count;
};

TEST(a_service_as_an_actor, responds_to_requests_of_other_actors) {
  node running(quiet());
  const auto prices = actor_of(running.add_function("pricing", pricing));
  caf::scoped_actor self(actor_system_of(running));
  self->request(prices, long_time, caf_order{2})
      .receive([](double price) { EXPECT_EQ(price, 5.0); },
               [](const caf::error& reason) { FAIL() << to_error(reason).text; });
  self->request(prices, long_time, caf_order{-2})
      .receive([](double) { FAIL(); },
               [](const caf::error& reason) {
                 EXPECT_EQ(to_error(reason), (error{errc::bad_input, "negative"}));
               });
}

TEST(a_node, ends_its_actor_system_after_the_stopping_thread_has_used_it) {
  node running(quiet());
  {
    const caf::scoped_actor self(actor_system_of(running));
  }
  running.stop();
  EXPECT_FALSE(detail::core_of(running).left_actors());
}

caf::behavior counter(caf::stateful_actor<std::shared_ptr<int>>* self,
                      const std::shared_ptr<int>& total) {
  self->state = total;
  return {[self](int value) {
    if (value < 0) throw std::runtime_error("negative");
    return *self->state += value;
  }};
}

TEST(a_supervised_actor, keeps_its_handle_and_its_state_over_restarts) {
  node running(quiet());
  const auto total = add_actor(running, "total", [](actor_context& context) {
    return context.system.spawn(counter, context.heir.get<int>(0));
  });
  const auto add = [&](int value) { return call_actor<int>(running, total, long_time, value); };
  EXPECT_EQ(*add(2), 2);
  EXPECT_EQ(add(-1).error().code, errc::crashed);
  auto latest = add(3);
  while (!latest) latest = add(3);  // until it was restarted
  EXPECT_EQ(*latest, 5);
}

TEST(a_supervised_actor, is_not_added_if_it_does_not_start) {
  node running(quiet());
  const auto fail = [](actor_context&) -> caf::actor { throw std::runtime_error("no port"); };
  try {
    add_actor(running, "listener", fail);
    FAIL();
  } catch (const std::runtime_error& thrown) {
    EXPECT_STREQ(thrown.what(), "services/listener did not start: [only for operators] no port");
  }
}

}  // namespace
}  // namespace troupe::test
