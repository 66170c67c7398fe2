// Troupe repeats only what has not run, unless it knows that a repetition is safe.

#include <google/protobuf/wrappers.pb.h>
#include <gtest/gtest.h>
#include <troupe/actors.hpp>
#include <troupe/cluster.hpp>
#include <troupe/cluster_simulation.hpp>
#include <troupe/error.hpp>
#include <troupe/group.hpp>
#include <troupe/ids.hpp>
#include <troupe/interceptor.hpp>
#include <troupe/request_batch.hpp>
#include <troupe/service.hpp>
#include <troupe/service_options.hpp>
#include <troupe/simulation.hpp>
#include <troupe/worker.hpp>

#include <chrono>
#include <map>
#include <optional>
#include <set>
#include <stdexcept>
#include <string>
#include <vector>

namespace troupe::repetition_tests {
namespace {

using namespace std::chrono_literals;
using order = google::protobuf::Int32Value;

order order_of(int number) {
  order message;
  message.set_value(number);
  return message;
}

/// Charges a card, and then throws at the first charge of each negative order.
struct jamming_till {
  order operator()(const order& request) const {
    if (++(*charges)[request.value()] == 1 && request.value() < 0)
      throw std::runtime_error("the printer is jammed");
    return request;
  }

  std::map<int, int>* charges;
};

struct saved_till : jamming_till {
  [[nodiscard]] static order save() { return {}; }
  static void restore(const order& /*saved*/) {}
};

class a_crashed_request : public testing::Test {
 protected:
  /// Returns how often the handler has run for one call, which succeeds only at a second run.
  int charges_with(const service_options& chosen) {
    const std::string name = "till" + std::to_string(++services_);
    return charges_of(shop_.add_function(name, jamming_till{&charges_}, chosen));
  }
  int charges_of(const service<order, order>& till) {
    charges_.clear();
    const result<order> receipt = till.call(order_of(-1), 1s);
    EXPECT_EQ(receipt ? errc::none : receipt.error().code,
              charges_[-1] == 2 ? errc::none : errc::poisoned);
    return charges_[-1];
  }

  std::map<int, int> charges_;
  int services_ = 0;
  simulation world_;
  group& shop_ = world_.node("shop");
};

TEST_F(a_crashed_request, runs_once_by_default) {
  EXPECT_EQ(charges_with({}), 1);
  EXPECT_EQ(charges_with({.workers = 2, .blocking = true}), 1);
  EXPECT_EQ(charges_with({.isolated = true}), 1);
}

TEST_F(a_crashed_request, runs_again_if_its_service_is_idempotent_or_has_attempts) {
  EXPECT_EQ(charges_with({.idempotent = true}), 2);
  EXPECT_EQ(charges_with({.idempotent = true, .isolated = true}), 2);
  EXPECT_EQ(charges_with({.retries = {.attempts = 2}}), 2);
  EXPECT_EQ(charges_with({.idempotent = true, .retries = {.attempts = 1}}), 1);
}

TEST_F(a_crashed_request, runs_again_for_an_entity_with_save) {
  const auto make = [this](const std::string& /*key*/) { return saved_till{{&charges_}}; };
  EXPECT_EQ(charges_of(shop_.add_keyed<saved_till>("tills", {}, make).for_key("a").as_service()),
            2);
}

TEST_F(a_crashed_request, runs_again_as_an_item_but_not_as_the_nested_call_of_one) {
  const auto till = shop_.add_function("till", jamming_till{&charges_});
  const auto outer = shop_.add_function(
      "outer", [till](const order& request, call_context& context, const reply<order>& respond) {
        till.call(order_of(2 * request.value()), context,
                  [respond, request](const result<order>& /*receipt*/) { respond(request); });
      });
  const auto as_item = [&](const service<order, order>& target) {
    std::optional<bool> has_succeeded;
    target.client()->send(
        {.content = detail::to_any(order_of(-1)),
         .deadline = target.client()->now() + 1s,
         .origin = {.source = detail::call_origin::kind::item}},
        [&](const detail::any_result& response) { has_succeeded = static_cast<bool>(response); });
    EXPECT_TRUE(target.call(order_of(1), 1s));
    return has_succeeded;
  };
  EXPECT_EQ(as_item(till), true);
  EXPECT_EQ(as_item(outer), true);
  EXPECT_EQ(charges_[-1], 2);
  EXPECT_EQ(charges_[-2], 1);
}

TEST_F(a_crashed_request, lets_no_request_of_its_batch_or_with_a_kept_reply_run_again) {
  const jamming_till charge{&charges_};
  const auto batched =
      shop_.add_function("batched",
                         [charge](const request_batch<order>& batch, call_context& context) {
                           context.simulated_cost(10ms);
                           std::vector<result<order>> receipts;
                           for (const order& request : batch)
                             receipts.emplace_back(charge(request));
                           return receipts;
                         },
                         {.batch = {.max_size = 4}});
  std::vector<reply<order>> kept;
  const auto keeping = shop_.add_function(
      "keeping", [&kept, charge](const order& request, const reply<order>& respond) {
        charge(request);
        kept.push_back(respond);
      });
  const auto ignore = [](const result<order>& /*receipt*/) {};
  for (const int number : {1, 2, 3}) batched.call(order_of(number), 1s, ignore);
  EXPECT_FALSE(batched.call(order_of(-1), 1s));
  keeping.call(order_of(4), 1s, ignore);
  EXPECT_FALSE(keeping.call(order_of(-2), 1s));
  EXPECT_TRUE(world_.run(2s).passed());
  EXPECT_EQ(charges_, (std::map<int, int>{{-2, 1}, {-1, 1}, {1, 1}, {2, 1}, {3, 1}, {4, 1}}));
}

TEST_F(a_crashed_request, costs_no_request_that_had_not_begun) {
  const auto till = shop_.add_function("till", jamming_till{&charges_});
  till.call(order_of(-1), 1s, [](const result<order>& /*receipt*/) {});
  EXPECT_TRUE(till.call(order_of(1), 1s));
  EXPECT_EQ(charges_, (std::map<int, int>{{-1, 1}, {1, 1}}));
}

/// Rejects each call before its handler.
struct closed_door : interceptor {
  interception before(intercepted_call& /*call*/) override {
    return interception::reject({errc::unavailable, "closed"});
  }
};

/// "n1" calls, and each further node has the service with its own options.
class a_call_in_a_cluster : public testing::Test {
 protected:
  void start(const std::map<std::string, service_options>& providers) {
    if (!providers.contains("n1")) cluster_.add_node("n1", [](group&, cluster_handle&) {});
    for (const auto& [name, chosen] : providers) {
      const auto handle = [this, name](const order& request,
                                       call_context& context) -> result<order> {
        runs_[request.value()].push_back(name);
        if (failing_.contains(name)) return error{errc::unavailable, "the printer is away"};
        context.simulated_cost(100ms);
        return request;
      };
      cluster_.add_node(name, [handle, chosen](group& node, cluster_handle& /*cluster*/) {
        node.add_function("till", handle, chosen);
      });
    }
  }

  /// Makes 8 calls at once after a second.
  void play(const call_options& calls = {}) {
    world_.at(1s, [this, calls] {
      const auto till = cluster_.handle("n1").service<order, order>("till", calls);
      for (int number = 0; number < 8; ++number)
        till.call(order_of(number), 5s, [this](const result<order>& receipt) {
          receipt ? void(++receipts_) : errors_.push_back(receipt.error());
        });
    });
    const simulation_report report = world_.run(10s);
    EXPECT_TRUE(report.passed()) << report;
  }
  void lose_a_node_and_play() {
    world_.inject("node_crash", "from: 1050ms, down: 7s, target: 'n2/*'");
    play();
  }
  [[nodiscard]] int repeated_calls() const {
    int count = 0;
    for (const auto& [number, nodes] : runs_) count += nodes.size() > 1 ? 1 : 0;
    return count;
  }

  const service_options once_{.workers = 8, .blocking = true};
  const service_options idempotent_{.workers = 8, .blocking = true, .idempotent = true};
  std::map<int, std::vector<std::string>> runs_;  // the nodes, by the number of the order
  std::set<std::string> failing_;
  std::vector<error> errors_;
  int receipts_ = 0;
  simulation world_{{.records_traces = false}};
  cluster_simulation cluster_{world_, 0, {}};
};

TEST_F(a_call_in_a_cluster, fails_with_its_node_and_says_that_it_may_have_run) {
  start({{"n2", once_}, {"n3", once_}});
  lose_a_node_and_play();
  EXPECT_EQ(repeated_calls(), 0);
  ASSERT_FALSE(errors_.empty());
  EXPECT_EQ(errors_.front().code, errc::unavailable);
  EXPECT_TRUE(errors_.front().may_have_run);
}

TEST_F(a_call_in_a_cluster, outlives_its_node_if_the_service_is_idempotent) {
  start({{"n2", idempotent_}, {"n3", idempotent_}});
  lose_a_node_and_play();
  EXPECT_GT(repeated_calls(), 0);
  EXPECT_EQ(receipts_, 8);
}

TEST_F(a_call_in_a_cluster, is_not_repeated_on_a_member_whose_release_is_not_idempotent) {
  start({{"n2", idempotent_}, {"n3", once_}});
  lose_a_node_and_play();
  EXPECT_EQ(repeated_calls(), 0);
  EXPECT_FALSE(errors_.empty());
}

TEST_F(a_call_in_a_cluster, stays_failed_after_an_error_of_its_handler) {
  failing_ = {"n2"};
  start({{"n2", once_}, {"n3", once_}});
  play();
  EXPECT_EQ(repeated_calls(), 0);
  EXPECT_FALSE(errors_.empty());
}

TEST_F(a_call_in_a_cluster, is_not_hedged_unless_the_service_is_idempotent) {
  start({{"n2", once_}, {"n3", once_}});
  play({.hedge_after = 10ms});
  EXPECT_EQ(repeated_calls(), 0);
  EXPECT_EQ(receipts_, 8);
}

TEST_F(a_call_in_a_cluster, goes_on_after_a_rejection_on_its_own_node_and_on_another) {
  const service_options closed{.interceptors = {interceptor_of<closed_door>("door")}};
  start({{"n1", closed}, {"n2", closed}, {"n3", once_}});
  play();
  EXPECT_EQ(repeated_calls(), 0);
  EXPECT_EQ(receipts_, 8);
}

TEST_F(a_call_in_a_cluster, spills_over_although_it_cannot_be_repeated) {
  start({{"n1", {.blocking = true}}, {"n2", once_}});
  play();
  std::set<std::string> used;
  for (const auto& [number, nodes] : runs_) used.insert(nodes.begin(), nodes.end());
  EXPECT_EQ(used, (std::set<std::string>{"n1", "n2"}));
  EXPECT_EQ(receipts_, 8);
}

/// Hands one request to the service twice, as a fault of the runtime would.
std::vector<std::string> violations_after_a_repetition(const service_options& chosen) {
  std::map<int, int> charges;
  simulation world;
  const auto till = world.node("shop").add_function("till", jamming_till{&charges}, chosen);
  const detail::any_value request = detail::to_any(order_of(1));
  for (const duration time : {1s, 2s}) {
    world.at(time, [&] {
      till.client()->send({.content = request, .deadline = till.client()->now() + 1s, .id = {7}},
                          [](const detail::any_result& /*receipt*/) {});
    });
  }
  return world.run(3s).violations;
}

TEST(the_rule_at_most_once, finds_a_repetition_unless_the_service_is_idempotent) {
  EXPECT_EQ(violations_after_a_repetition({}),
            std::vector<std::string>{"at_most_once: services/till is not idempotent, and has begun "
                                     "1 requests again, such as request 7"});
  EXPECT_EQ(violations_after_a_repetition({.idempotent = true}), std::vector<std::string>{});
}

TEST(the_rule_at_most_once, lets_a_handler_make_two_equal_calls) {
  std::map<int, int> charges;
  simulation world;
  const auto till = world.node("shop").add_function("till", jamming_till{&charges});
  const auto twice =
      world.node("shop").add_function("twice", [till](const order& request, call_context& context) {
        for (int count = 0; count < 2; ++count)
          till.call(request, context, [](const result<order>& /*receipt*/) {});
      });
  EXPECT_TRUE(twice.call(order_of(1), 1s));
  EXPECT_TRUE(world.run(1s).passed());
  EXPECT_EQ(charges[1], 2);
}

}  // namespace
}  // namespace troupe::repetition_tests
