// Two nodes of one process share their requests over loopback. The test plays their actors.

#include "runtime/apps/discovery/cluster_forwarding.hpp"

#include <gtest/gtest.h>

#include <future>
#include <mutex>

#include "messages/discovery.pb.h"
#include "messages/discovery/forwarding.pb.h"
#include "runtime/apps/discovery/discovery_module.hpp"
#include "runtime/cluster/cluster_module.hpp"
#include "tests/support/paths.hpp"
#include "tests/support/temporary_folder.hpp"

namespace troupe::detail {
namespace {

using namespace std::chrono_literals;
using cluster::wire::ForwardedDiscovery;
using cluster::wire::ForwardedResponse;
using versions = std::vector<std::optional<std::uint64_t>>;

constexpr duration patience = 50s;  // It only keeps a failing test from hanging.

time_point now() { return std::chrono::steady_clock::now(); }

/// Calls `begin` with a callback, and returns the argument that this gets.
template <class Value, class Begin>
Value await(const Begin& begin) {
  const auto promise = std::make_shared<std::promise<Value>>();
  auto future = promise->get_future();
  begin([promise](Value value) { promise->set_value(std::move(value)); });
  if (future.wait_for(patience) != std::future_status::ready)
    throw std::runtime_error("the callback was not called");
  return future.get();
}

options settings_of(const std::string& name, const test::temporary_folder& folder,
                    cluster_section cluster) {
  options settings;
  settings.node.name = name;
  settings.node.drain_time = 100ms;
  settings.log.level = "off";
  settings.http.threads = 1;
  settings.admission.target = patience;  // A busy machine must not look like overload.
  settings.store.file = folder / name;
  settings.cluster = std::move(cluster);
  // A member is suspect after five intervals, which is far longer than a test waits for anything.
  settings.cluster.heartbeat_interval = 1min;
  return settings;
}

/// A member that records what it is asked to do. It responds to discoveries at once, with `outcome`.
struct fake_member {
  struct record {
    std::optional<discovery_outcome> outcome = discovery_result_ptr(new discovery_result);
    std::vector<discovery_request> requests;
    std::vector<std::function<void(discovery_outcome)>> unanswered;  // while there is no outcome
    versions invalidated;
  };

  explicit fake_member(const options& settings) : node(settings) {
    discovery_backend backend;
    backend.settings = [settings] { return std::make_shared<options>(settings); };
    backend.count_rejection = [] {};
    backend.discover = [this](discovery_request request, auto done) {
      const std::lock_guard hold(lock);
      state.requests.push_back(std::move(request));
      state.outcome ? done(*state.outcome) : state.unanswered.push_back(done);
    };
    backend.invalidate = [this](std::optional<std::uint64_t> version) {
      if (version == broken_version) throw std::runtime_error("the cache is broken");
      const std::lock_guard hold(lock);
      state.invalidated.push_back(version);
      return error{};
    };
    others = share_discovery(node, node, backend);
  }
  ~fake_member() {
    responds_with(error{errc::stopping, "the test is over"});
    for (const auto& done : seen().unanswered) done(error{errc::stopping, "the test is over"});
    node.stop();
    state = {};
  }

  void responds_with(std::optional<discovery_outcome> outcome) {
    const std::lock_guard hold(lock);
    state.outcome = std::move(outcome);
  }
  record seen() {
    const std::lock_guard hold(lock);
    return state;
  }

  static constexpr std::uint64_t broken_version = 13;
  std::mutex lock;
  record state;
  cluster_node node;
  discovery_cluster others;
};

wire::discover_body body_with(const std::string& bytes) {
  wire::discover_body body;
  body.messages = {{.bytes = "hello"}, {.bytes = bytes}};
  return body;
}

class forwarding : public testing::Test {
 protected:
  static constexpr std::uint32_t limit_bytes = 1U << 20U;

  forwarding() { wait_for_beta("discovery-cache", true); }

  void wait_for_beta(const std::string& service, bool is_offered) {
    const auto matches = [&](const cluster_member& member) {
      return member.name == "beta" && member.state == member_state::up &&
             (std::ranges::count(member.services, service) > 0) == is_offered;
    };
    const auto shows_beta = [&](const cluster_view& view) {
      return std::ranges::any_of(view.members, matches);
    };
    const auto deadline = now() + patience;
    while (!alpha.node.wait_until(shows_beta, 5ms)) {
      ASSERT_LT(now(), deadline) << "alpha does not learn about the service " << service;
      refresh_view_of_alpha();
    }
  }
  /// A node publishes its view only a few times in a heartbeat interval, but at once when its own
  /// services change.
  void refresh_view_of_alpha() {
    has_extra_service = !has_extra_service;
    if (has_extra_service) {
      alpha.node.add_function("extra", [](const ForwardedDiscovery&) {});
    } else {
      alpha.node.remove("extra");
    }
  }

  std::optional<http_response> forward(const wire::discover_body& body,
                                       time_point deadline = now() + patience) {
    return await<std::optional<http_response>>(
        [&](auto done) { alpha.others.forward(request, body, deadline, done); });
  }
  /// Returns a request that alpha leaves to beta.
  wire::discover_body body_for_beta() {
    for (int number = 0; number < 100; ++number) {
      auto body = body_with(std::to_string(number));
      if (forward(body)) return body;
    }
    throw std::runtime_error("nothing is forwarded");
  }
  error invalidate(std::optional<std::uint64_t> version) {
    return await<error>([&](auto done) { alpha.others.invalidate_others(version, done); });
  }

  test::temporary_folder folder;
  fake_member alpha{
      settings_of("alpha", folder, {.listen = "127.0.0.1:0", .message_limit_bytes = limit_bytes})};
  fake_member beta{settings_of("beta", folder, {.join = alpha.node.view().address})};
  // A hedge is due after half of the time from `received` to the deadline, so this request gets none.
  http_request request{.id = {5}, .trace = {6, 7}, .client = {8}, .received = now() - 2 * patience};
  bool has_extra_service = false;
};

TEST_F(forwarding, equal_input_goes_to_the_same_node_and_a_node_keeps_its_own_part) {
  std::size_t forwarded = 0;
  for (int number = 0; number < 20; ++number) {
    auto body = body_with(std::to_string(number));
    const bool is_forwarded = forward(body).has_value();
    body.seed = 9;
    EXPECT_EQ(forward(body).has_value(), is_forwarded);
    if (is_forwarded) ++forwarded;
  }
  EXPECT_TRUE(forwarded > 0 && forwarded < 20) << forwarded;
  EXPECT_EQ(beta.seen().requests.size(), 2 * forwarded);
  EXPECT_TRUE(alpha.seen().requests.empty()) << "the caller does its own part without a service";

  wire::discover_body large;
  large.capture.resize(limit_bytes + 1);
  bool has_returned = false;
  alpha.others.forward(request, large, now() + 1s,
                       [&](const auto& response) { has_returned = !response; });
  EXPECT_TRUE(has_returned) << "what is too large for a link stays here, without being copied";
}

TEST_F(forwarding, the_other_node_gets_the_request_with_four_fifths_of_its_time) {
  auto body = body_for_beta();
  body.mode = quality_mode::fast;
  body.priority = request_priority::urgent;
  body.deadline = 1h;
  const auto deadline = now() + 50s;
  const auto response = forward(body, deadline).value();
  const auto received = beta.seen().requests.at(1);
  EXPECT_EQ(
      std::tie(received.id, received.trace, received.client, received.mode, received.priority),
      std::tie(request.id, request.trace, request.client, *body.mode, body.priority));
  EXPECT_EQ(hash_of(*received.input), hash_of(*wire::group_of(body)));
  // Both bounds hold however long the call took: a delay lowers the second at least as much as the budget.
  EXPECT_LE(received.budget, 40s);
  EXPECT_GE(received.budget, deadline - 10s - now());
  EXPECT_EQ(std::tie(response.status, response.content_type, response.headers),
            std::tuple(200, "application/json", http_fields{{"Troupe-Node", "beta"}}));
}

TEST_F(forwarding, the_response_has_the_form_that_the_client_asked_for) {
  const auto body = body_for_beta();
  auto found = std::make_shared<discovery_result>();
  format definition;
  definition.types.emplace_back().name = "only";
  found->found.grammar = std::make_shared<const format>(definition);
  beta.responds_with(discovery_result_ptr(found));
  request.headers = {{"Accept", "application/x-protobuf"}};
  for (const bool details : {false, true}) {
    request.parameters = {{"details", details ? "true" : "false"}};
    const auto response = forward(body).value();
    EXPECT_EQ(response.content_type, "application/x-protobuf");
    wire::DiscoverResponse decoded;
    ASSERT_TRUE(decoded.ParseFromString(response.body));
    ASSERT_EQ(decoded.results_size(), 1);
    EXPECT_EQ(decoded.results(0).has_details(), details);
  }
}

TEST_F(forwarding, a_rejection_reaches_the_client_unless_another_node_may_have_room) {
  const auto body = body_for_beta();
  beta.responds_with(error{errc::rate_limited, "slow down", 3s});
  const auto limited = forward(body).value();
  EXPECT_EQ(std::tie(limited.status, limited.retry_after), std::tuple(429, 3s));
  beta.responds_with(error{errc::overloaded, "full"});
  EXPECT_EQ(forward(body).value().headers, (http_fields{{"Troupe-Node", "alpha"}}));
  alpha.responds_with(error{errc::overloaded, "full"});
  for (int count = 0; count < 30; ++count) EXPECT_FALSE(forward(body));
  beta.responds_with(std::make_shared<const discovery_result>());
  EXPECT_TRUE(forward(body)) << "no breaker has opened";
}

TEST_F(forwarding, a_failure_of_the_work_reaches_the_client_and_is_not_repeated_here) {
  const auto body = body_for_beta();
  for (const auto code :
       {errc::bad_input, errc::poisoned, errc::deadline_exceeded, errc::internal}) {
    beta.responds_with(error{code, "scripted"});
    const auto response = forward(body).value();
    EXPECT_EQ(response.status, http_status_of(code));
    EXPECT_NE(response.body.find("scripted"), std::string::npos);
  }
  EXPECT_TRUE(alpha.seen().requests.empty());
}

TEST_F(forwarding, the_other_node_gets_values_that_are_zero_or_empty) {
  auto body = body_for_beta();
  body.level = validation_level::basic;
  body.seed = 0;
  body.use_cache = false;
  body.priority = request_priority::background;
  body.fallbacks = fallback_order{};
  ASSERT_TRUE(forward(body));
  const auto received = beta.seen().requests.at(1);
  EXPECT_EQ(std::tie(received.level, received.seed, received.use_cache, received.priority,
                     received.fallbacks),
            std::tie(*body.level, *body.seed, body.use_cache, body.priority, *body.fallbacks));
}

TEST_F(forwarding, an_invalidation_carries_all_64_bits_of_its_model_version) {
  constexpr std::uint64_t version = 0xF000'0000'0000'0001;
  EXPECT_EQ(invalidate(version), error{});
  EXPECT_EQ(beta.seen().invalidated, versions{version});
}

TEST_F(forwarding, a_hedge_saves_a_request_from_a_node_that_hangs_and_else_the_deadline_ends_it) {
  const auto body = body_for_beta();
  beta.responds_with(std::nullopt);
  EXPECT_EQ(forward(body, now() + 50ms).value().status, 504);
  const auto deadline = now() + patience;
  request.received = deadline - 20ms;  // The hedge is due after 10 ms, long before the deadline.
  EXPECT_EQ(forward(body, deadline).value().headers, (http_fields{{"Troupe-Node", "alpha"}}));
  EXPECT_EQ(alpha.seen().requests.size(), 1U);
}

/// Responds with its key.
struct key_echo {
  explicit key_echo(const std::string& key) { response.set_body(key); }
  ForwardedResponse operator()(const ForwardedDiscovery&) const { return response; }
  [[nodiscard]] ForwardedResponse save() const { return response; }
  void restore(const ForwardedResponse&) {}

  ForwardedResponse response;
};

// During an upgrade, other keys would send equal input to different caches.
TEST_F(forwarding, the_key_of_an_input_is_the_same_in_every_version) {
  alpha.node.remove("discovery");
  beta.node.remove("discovery");
  wait_for_beta("discovery", false);
  beta.node.add_keyed<key_echo>("discovery");
  wait_for_beta("discovery", true);
  EXPECT_EQ(forward(body_with("world")).value().body, "6442821110144352623");
  wire::discover_body capture;
  capture.capture = "a capture";
  EXPECT_EQ(forward(capture).value().body, "13027014487926201252");
}

TEST_F(forwarding, an_invalidation_reaches_the_other_members_and_names_those_that_failed) {
  EXPECT_EQ(invalidate(std::nullopt), error{});
  EXPECT_EQ(invalidate(0), error{});
  EXPECT_EQ(invalidate(7), error{});
  EXPECT_EQ(beta.seen().invalidated, (versions{std::nullopt, 0, 7}));
  EXPECT_EQ(alpha.seen().invalidated, versions{});
  EXPECT_EQ(invalidate(fake_member::broken_version),
            (error{errc::unavailable, "all caches were invalidated but those of beta"}));
  beta.node.remove("discovery-cache");
  wait_for_beta("discovery-cache", false);
  EXPECT_EQ(invalidate(7), error{}) << "a member without a cache is not asked";
}

/// It has no actor for the cluster, so its view changes only when the test says so.
struct lone_node : cluster_node {
  explicit lone_node(const options& settings) : cluster_node(settings, {}, unconfigured::alone) {}
};

TEST(forwarding_headers, name_the_node_and_say_whether_it_is_partitioned) {
  const test::temporary_folder folder;
  lone_node node(settings_of("alpha", folder, {}));
  discovery_backend backend;
  backend.settings = [] { return std::make_shared<options>(); };
  const auto others = share_discovery(node, node, backend);
  const auto& hub = node.find_module<cluster::cluster_module>().hub();
  hub->publish({.self = "alpha"}, *hub->clock()->get(), {});
  EXPECT_EQ(others.headers(), (http_fields{{"Troupe-Node", "alpha"}}));
  hub->publish({.self = "alpha", .partitioned = true}, *hub->clock()->get(), {});
  EXPECT_EQ(others.headers(),
            (http_fields{{"Troupe-Node", "alpha"}, {"Troupe-Cluster", "partitioned"}}));
}

struct awaited_exchange : http_exchange {
  explicit awaited_exchange(std::function<void(http_response)> callback)
      : done(std::move(callback)) {}
  void respond(http_response response) override { done(std::move(response)); }
  void resume(std::move_only_function<void()> work) override { work(); }
  void expire_at(time_point) override {}

  std::function<void(http_response)> done;
};

TEST(forwarding_headers, are_sent_by_a_discovery_node_only_in_a_cluster) {
  const test::temporary_folder folder;
  const auto headers_with = [&](const cluster_section& cluster) {
    auto settings = settings_of("alpha", folder, cluster);
    settings.config_folder = source_path("config");
    settings.models.classifier.clear();
    const discovery_node node(settings);
    const http_request request{.parameters = {{"deadline_ms", "40000"}},
                               .headers = {{"Content-Type", "application/json"}},
                               .body = R"({"messages":[{"hex":"0102"}]})",
                               .received = now()};
    const auto route = node.find_module<discovery_module>().routes().at(0);
    return await<http_response>([&](auto done) {
             route.handler(request, http_responder(std::make_shared<awaited_exchange>(done)));
           })
        .headers;
  };
  EXPECT_EQ(headers_with({}), http_fields{});
  EXPECT_EQ(headers_with({.listen = "127.0.0.1:0"}), (http_fields{{"Troupe-Node", "alpha"}}));
}

}  // namespace
}  // namespace troupe::detail
