#include <troupe/bridge.hpp>
#include <troupe/cluster.hpp>

#include <google/protobuf/wrappers.pb.h>
#include <gtest/gtest.h>
#include <caf/io/network/default_multiplexer.hpp>

#include <fstream>
#include <future>

#include "runtime/cluster/transport/certificates.hpp"
#include "tests/runtime/bridge/numbered_sends.hpp"
#include "tests/runtime/bridge/order.hpp"
#include "tests/runtime/bridge/plain_node.hpp"
#include "tests/support/contains.hpp"
#include "tests/support/free_port.hpp"
#include "tests/support/temporary_folder.hpp"

namespace troupe {
namespace {

using namespace std::chrono_literals;
using test::plain_node;
using text_service = service<std::string, std::string>;

constexpr duration patience = 60s;  // It only keeps a failing test from hanging.

result<int> price_of(const shop::order& request) {
  if (request.count < 0) return error{errc::too_large, "no such count"};
  return 3 * request.count;
}

template <class T>
errc code_in(const result<T>& response) {
  return response ? errc::none : response.error().code;
}
std::string outcome_of(const result<std::string>& response) {
  return response ? *response
                  : std::string(to_string(response.error().code)) + ": " + response.error().text;
}
std::string ask(const text_service& target, std::string text = "tea") {
  return outcome_of(target.call(std::move(text), patience));
}
std::future<std::string> begin_asking(const text_service& target, std::string text) {
  const auto promise = std::make_shared<std::promise<std::string>>();
  target.call(std::move(text), 1h, [promise](const result<std::string>& response) {
    promise->set_value(outcome_of(response));
  });
  return promise->get_future();
}

options quiet() {
  options settings;
  settings.log.level = "error";
  return settings;
}

/// A port at which connections are established, but nobody reads or writes.
struct mute_port {
  mute_port() = default;
  ~mute_port() { ::close(socket); }
  mute_port(const mute_port&) = delete;
  mute_port& operator=(const mute_port&) = delete;

  int socket = *caf::io::network::new_tcp_acceptor_impl(0, "127.0.0.1", false);
  std::uint16_t number = *caf::io::network::local_port_of_fd(socket);
};

class bridged : public testing::Test {
 protected:
  /// Returns the files for plain_caf_node. Its CA file always has the first authority.
  [[nodiscard]] std::vector<std::string> issue(const std::string& name,
                                               const cluster::key_pair& issuer) const {
    const cluster::key_pair issued = *cluster::issue_certificate(issuer, name, 1h);
    std::ofstream(folder / (name + ".pem")) << issued.certificate;
    std::ofstream(folder / (name + ".key")) << issued.key;
    std::ofstream(folder / "ca.pem") << authority.certificate;
    return {folder / (name + ".pem"), folder / (name + ".key"), folder / "ca.pem"};
  }
  void use_tls() {
    files = issue("127.0.0.1", authority);
    settings.certificate_file = files[0];
    settings.key_file = files[1];
    settings.ca_file = files[2];
  }
  text_service remote(caf_bridge& bridge, const bridge_address& address,
                      const service_options& properties = {}) {
    return bridge.add_remote<std::string, std::string>(host, "remote" + std::to_string(++added),
                                                       address, properties);
  }

  test::temporary_folder folder;
  cluster::key_pair authority = *cluster::make_authority();
  std::vector<std::string> files;
  bridge_options settings{
      .configure = shop::register_types, .timeout = patience, .reconnect_pause = 0s};
  node host{quiet()};
  service<shop::order, int> prices =
      host.add_function("prices", [](const shop::order& request) { return price_of(request); });
  int added = 0;
};

class with_and_without_tls : public bridged, public testing::WithParamInterface<bool> {
 protected:
  with_and_without_tls() {
    if (GetParam()) use_tls();
  }
};
INSTANTIATE_TEST_SUITE_P(bridged, with_and_without_tls, testing::Bool());

TEST_P(with_and_without_tls, both_sides_call_each_other_over_restarts_of_the_plain_node) {
  caf_bridge bridge(settings);
  const std::uint16_t port = bridge.publish(prices, {}, patience);
  std::optional<plain_node> plain(std::in_place, files, test::free_port());
  const std::uint16_t plain_port = plain->port();
  const text_service echo = remote(bridge, {.port = plain_port});
  for (int restart = 0; restart < 3; ++restart) {
    EXPECT_EQ(ask(echo), "tea");
    ASSERT_EQ(plain->connect(port), "connected");
    EXPECT_EQ(plain->execute("order 2"), "6");
    auto open = begin_asking(echo, "hang");
    ASSERT_EQ(plain->read_line(), "hanging");
    plain.reset();
    EXPECT_PRED2(contains, open.get(), "unavailable: the CAF node 127.0.0.1:");
    EXPECT_PRED2(contains, ask(echo), "cannot connect: Connection refused");
    plain.emplace(files, plain_port);
  }
}

TEST_P(with_and_without_tls, both_sides_call_each_other_over_restarts_of_troupe) {
  const plain_node plain(files);
  std::uint16_t port = test::free_port();
  for (int restart = 0; restart < 3; ++restart) {
    {
      caf_bridge bridge(settings);
      node restarted(quiet());
      const auto counter = [restart](const shop::order& next) { return next.count + restart; };
      port = bridge.publish(restarted.add_function("count", counter), {.port = port}, patience);
      ASSERT_EQ(plain.connect(port), "connected");
      EXPECT_EQ(plain.execute("order 2"), std::to_string(2 + restart));
      const auto taxes =
          bridge.add_remote<shop::order, int>(restarted, "taxes", {.port = plain.port()});
      EXPECT_EQ(*taxes.call({"tea", 2}, patience), 14);
    }
    ASSERT_EQ(plain.execute("await_down"), "down");
  }
}

TEST_P(with_and_without_tls, many_open_calls_and_large_ones_get_their_own_responses) {
  caf_bridge bridge(settings);
  const plain_node plain(files);
  const text_service echo = remote(bridge, {.port = plain.port()});
  const auto text = [](std::size_t i) {
    return std::string(i % 100 == 99 ? 4'000'000 + i : i, 'x');
  };
  std::vector<std::future<std::string>> open(300);
  for (std::size_t i = 0; i < open.size(); ++i) open[i] = begin_asking(echo, text(i));
  for (std::size_t i = 0; i < open.size(); ++i) EXPECT_TRUE(open[i].get() == text(i)) << i;
}

TEST_P(with_and_without_tls, a_message_above_the_limit_ends_only_its_own_connection) {
  settings.message_limit_bytes = 1024;
  caf_bridge bridge(settings);
  const std::uint16_t port = bridge.publish(prices, {}, patience);
  const plain_node modest(files);
  const plain_node greedy(files);
  ASSERT_EQ(modest.connect(port), "connected");
  ASSERT_EQ(greedy.connect(port), "connected");
  EXPECT_EQ(modest.execute("send 900"), "sent");
  EXPECT_EQ(greedy.execute("send 1024"), "sent");
  EXPECT_EQ(greedy.execute("await_down"), "down");
  EXPECT_EQ(modest.execute("order 1"), "3");
}

TEST_P(with_and_without_tls, the_end_of_a_bridge_answers_the_open_calls_of_both_sides) {
  std::promise<reply<int>> kept;
  const auto keeper = [&](const shop::order&, const reply<int>& next) { kept.set_value(next); };
  std::optional<caf_bridge> bridge(std::in_place, settings);
  const plain_node plain(files);
  const mute_port mute;
  const text_service echo = remote(*bridge, {.port = plain.port()});
  auto connecting = begin_asking(remote(*bridge, {.port = mute.number}), "tea");
  auto open = begin_asking(echo, "hang");
  ASSERT_EQ(plain.read_line(), "hanging");
  ASSERT_EQ(plain.connect(bridge->publish(host.add_function("keep", keeper), {}, 1h)), "connected");
  plain.begin("order 1");
  const reply<int> late = kept.get_future().get();
  bridge.reset();
  late(1);
  EXPECT_EQ(plain.read_line(), R"(troupe 7 ("the bridge is stopping"))");
  EXPECT_PRED2(contains, open.get(), "stopping: ");
  EXPECT_PRED2(contains, connecting.get(), "stopping: ");
  EXPECT_PRED2(contains, ask(echo), "stopping: ");
}

TEST_P(with_and_without_tls, an_attempt_to_connect_ends_at_the_timeout_and_a_pause_follows) {
  settings.timeout = 50ms;
  settings.reconnect_pause = 1h;
  caf_bridge bridge(settings);
  std::optional<mute_port> mute(std::in_place);
  const text_service echo = remote(bridge, {.port = mute->number});
  const result<std::string> first = echo.call("tea", patience);
  EXPECT_PRED2(contains, outcome_of(first), "cannot connect: ");
  EXPECT_EQ(first.error().retry_after, 1h);
  mute.reset();  // Another attempt would fail for another reason.
  EXPECT_EQ(ask(echo), outcome_of(first));
}

TEST_P(with_and_without_tls, a_burst_of_sends_arrives_whole_and_in_order) {
  caf_bridge bridge(settings);
  const test::numbered_sends handler;
  const plain_node plain(files);
  ASSERT_EQ(plain.connect(bridge.publish(host.add_function("slow", handler), {})), "connected");
  ASSERT_EQ(plain.execute("count 30000"), "sent");
  EXPECT_EQ(handler.await(30'000), 30'000);
}

TEST_F(bridged, a_plain_node_calls_a_service_that_runs_on_another_member_of_the_cluster) {
  using google::protobuf::StringValue;
  options member = quiet();
  member.store.file = folder / "store";
  member.cluster.listen = "127.0.0.1:0";
  member.node.name = "alpha";
  cluster_node alpha(member);
  member.cluster.join = alpha.view().address;
  member.node.name = "beta";
  cluster_node beta(member);
  alpha.add_function("greet", [](StringValue name) {
    name.set_value("hello " + name.value());
    return name;
  });
  caf_bridge bridge;
  const plain_node plain;
  const auto greet = beta.service<StringValue, StringValue>("greet");
  ASSERT_EQ(plain.connect(bridge.publish(greet, {}, patience)), "connected");
  EXPECT_EQ(plain.execute("protobuf Ada"), "hello Ada");
  EXPECT_PRED2(contains, plain.execute("text \xff"), "no Protobuf message");
}

TEST_F(bridged, a_plain_node_gets_the_errors_of_a_service_and_cannot_kill_it) {
  caf_bridge bridge(settings);
  const plain_node plain;
  ASSERT_EQ(plain.connect(bridge.publish(prices, {}, patience)), "connected");
  EXPECT_EQ(plain.execute("order -1"), R"(troupe 10 ("no such count"))");
  EXPECT_PRED2(contains, plain.execute("text tea"), "troupe 9 (\"the message has other types");
  EXPECT_EQ(plain.execute("kill"), "sent");
  EXPECT_EQ(plain.execute("order 1"), "3");
  const auto never = [kept = std::vector<reply<int>>()](const shop::order&,
                                                        const reply<int>& next) mutable {
    kept.push_back(next);
  };
  ASSERT_EQ(plain.connect(bridge.publish(host.add_function("never", never), {}, 5ms)), "connected");
  EXPECT_PRED2(contains, plain.execute("order 1"), "troupe 3 ");
}

TEST_F(bridged, a_service_is_published_with_the_type_of_handle_that_is_named) {
  caf_bridge bridge(settings);
  const plain_node plain;
  const std::uint16_t port = bridge.publish<shop::pricing_actor>(prices, {}, patience);
  EXPECT_EQ(plain.connect(port), "failed");
  ASSERT_EQ(plain.execute("connect_typed " + std::to_string(port)), "connected");
  EXPECT_EQ(plain.execute("order 5"), "15");
}

TEST_F(bridged, tuples_are_messages_of_several_values_and_success_is_one_of_none) {
  using sum = std::tuple<int, std::string>;
  using terms = std::tuple<caf::add_atom, int, int>;
  caf_bridge bridge;
  const plain_node plain;
  const bridge_address address{.port = plain.port()};
  const auto adder = bridge.add_remote<terms, sum>(host, "add", address);
  EXPECT_EQ(*adder.call({caf::add_atom::value, 2, 3}, patience), sum(5, "sum"));
  const auto ping = bridge.add_remote<caf::ok_atom, success>(host, "ping", address);
  EXPECT_EQ(code_in(ping.call(caf::ok_atom::value, patience)), errc::none);
  const auto other_request = bridge.add_remote<double, int>(host, "request", address);
  EXPECT_EQ(code_in(other_request.call(1.5, patience)), errc::bad_input);
  const auto other_response = bridge.add_remote<std::string, int>(host, "response", address);
  EXPECT_EQ(code_in(other_response.call("tea", patience)), errc::bad_input);
}

TEST_F(bridged, the_errors_of_a_plain_actor_get_codes_and_its_silence_ends_at_the_deadline) {
  caf_bridge bridge;
  const plain_node plain;
  const text_service echo = remote(bridge, {.port = plain.port()});
  EXPECT_PRED2(contains, ask(echo, "reject"), "bad_input: ");
  EXPECT_PRED2(contains, ask(echo, "busy"), "overloaded: ");
  EXPECT_EQ(code_in(echo.call("hang", 50ms)), errc::deadline_exceeded);
  EXPECT_EQ(ask(echo), "tea");
  EXPECT_PRED2(contains, ask(echo, "throw"), "unavailable: ");
}

TEST_F(bridged, the_breaker_opens_while_the_plain_node_is_down) {
  caf_bridge bridge(settings);
  const std::uint16_t port = test::free_port();
  const text_service echo =
      remote(bridge, {.port = port}, {.breaker = {.minimum_calls = 3, .open_time = 10min}});
  for (int call = 0; call < 3; ++call) EXPECT_PRED2(contains, ask(echo), "cannot connect");
  const plain_node plain({}, port);
  EXPECT_PRED2(contains, ask(echo), "breaker");
  EXPECT_FALSE(host.order_breaker("services/remote1", breaker_order::reset));
  EXPECT_EQ(ask(echo), "tea");
}

TEST_F(bridged, with_tls_only_nodes_with_a_certificate_of_the_ca_can_call) {
  use_tls();
  caf_bridge bridge(settings);
  const std::uint16_t port = bridge.publish(prices, {}, patience);
  const plain_node member(issue("billing", authority));
  ASSERT_EQ(member.connect(port), "connected");
  EXPECT_EQ(plain_node(issue("stranger", *cluster::make_authority())).connect(port), "failed");
  EXPECT_EQ(plain_node({"anonymous"}).connect(port), "failed");
  EXPECT_EQ(plain_node().connect(port), "failed");
  EXPECT_EQ(member.execute("order 1"), "3");
}

TEST_F(bridged, with_tls_a_called_node_needs_a_certificate_of_the_ca_for_its_name) {
  use_tls();
  caf_bridge bridge(settings);
  const plain_node member(issue("billing", authority));
  const plain_node stranger(issue("stranger", *cluster::make_authority()));
  EXPECT_PRED2(contains, ask(remote(bridge, {.port = member.port()})), "not valid for 127.0.0.1");
  EXPECT_PRED2(contains,
               ask(remote(bridge, {.port = stranger.port(), .certificate_name = "stranger"})),
               "not valid for stranger");
  EXPECT_EQ(ask(remote(bridge, {.port = member.port(), .certificate_name = "billing"})), "tea");
  EXPECT_PRED2(contains, ask(remote(bridge, {.port = plain_node().port()})), "cannot connect");
}

std::string thrown_by(const std::function<void()>& action) {
  try {
    action();
  } catch (const std::exception& problem) {
    return problem.what();
  }
  return "nothing";
}

TEST_F(bridged, addresses_beyond_loopback_need_tls_and_types_must_be_registered) {
  caf_bridge bridge;
  const auto echo = host.add_function("echo", [](const std::string& text) { return text; });
  const std::uint16_t port = bridge.publish(echo, {}, patience);
  EXPECT_PRED2(contains, thrown_by([&] { bridge.publish(echo, {"0.0.0.0", port}); }), "needs TLS");
  EXPECT_PRED2(contains, thrown_by([&] { remote(bridge, {"localhost", port}); }), "needs TLS");
  EXPECT_PRED2(contains, thrown_by([&] { remote(bridge, {}); }), "needs the port");
  EXPECT_PRED2(contains, thrown_by([&] { bridge.publish(prices, {}); }), "add_message_type");
  EXPECT_PRED2(contains, thrown_by([&] { bridge.publish(echo, {.port = port}); }), "a free port");
  EXPECT_EQ(ask(remote(bridge, {.port = port})), "tea");
}

/// It cannot be sent if its text is empty.
struct label {
  std::string text;

  [[nodiscard]] google::protobuf::StringValue to_proto() const {
    if (text.empty()) throw std::runtime_error("no text");
    google::protobuf::StringValue message;
    message.set_value(text);
    return message;
  }
  static label from_proto(const google::protobuf::StringValue& message) {
    return {message.value()};
  }
};

TEST_F(bridged, a_request_or_response_that_cannot_be_encoded_fails_its_call) {
  caf_bridge bridge(settings);
  const auto shorten = host.add_function(
      "shorten", [](const label& request) { return label{request.text.substr(1)}; });
  const auto far =
      bridge.add_remote<label, label>(host, "far", {.port = bridge.publish(shorten, {}, patience)});
  for (const char* text : {"", "a"})
    EXPECT_PRED2(contains, far.call({text}, patience).error().text,
                 "the value cannot be sent: [only for operators] no text");
  EXPECT_EQ(far.call({"ab"}, patience)->text, "b");
}

TEST_F(bridged, an_invalid_option_is_named) {
  const auto problem_of = [](const bridge_options& tried) {
    return thrown_by([&] { const caf_bridge bridge(tried); });
  };
  EXPECT_PRED2(contains, problem_of({.timeout = 999us}), "::timeout");
  EXPECT_PRED2(contains, problem_of({.reconnect_pause = 1h + 1ns}), "::reconnect_pause");
  EXPECT_PRED2(contains, problem_of({.message_limit_bytes = 1023}), "::message_limit_bytes");
  use_tls();
  EXPECT_PRED2(contains, problem_of({.ca_file = files[2]}), "::certificate_file");
  settings.ca_file.clear();
  EXPECT_PRED2(contains, problem_of(settings), "::ca_file");
  settings.key_file = issue("other", authority)[1];
  EXPECT_PRED2(contains, problem_of(settings), "::key_file");
}

}  // namespace
}  // namespace troupe
