#include <troupe/cluster.hpp>
#include <troupe/grpc.hpp>
#include <troupe/grpc_client.hpp>

#include <gtest/gtest.h>

#include "tests/runtime/grpc_services/testing.pb.h"
#include "tests/support/contains.hpp"

namespace troupe::test {
namespace {

class a_keyed_grpc_method : public ::testing::Test {
 protected:
  using amount = grpc::testing::Number;
  static constexpr std::chrono::minutes max_time{1};

  struct account {
    amount total;
    amount operator()(const amount& added) {
      total.set_value(total.value() + added.value());
      return total;
    }
    [[nodiscard]] amount save() const { return total; }
    void restore(const amount& saved) { total = saved; }
  };

  static options settings_of(const std::string& name, const std::string& seed = {}) {
    options settings;
    settings.log.level = "off";
    settings.node.name = name;
    settings.http.enabled = true;
    settings.http.port = 0;
    settings.cluster.listen = "127.0.0.1:0";
    settings.cluster.join = seed;
    return settings;
  }

  void serve(cluster_node& host, const service<amount, amount>& target) {
    http_route route = grpc_route("test.Accounts/Add", target, max_time);
    route.access = http_access::local;
    host.add_route(route);
    client_ = add_grpc_client<grpc_outgoing<amount>, amount>(
        host, "client", "test.Accounts/Add",
        {.server = {.url = "http://127.0.0.1:" + std::to_string(host.http_port())}});
  }

  /// Returns the new total, or the text of the error.
  std::string add(int value, const std::optional<std::string>& key) {
    grpc_outgoing<amount> request;
    request.message.set_value(value);
    if (key) request.metadata.emplace_back("x-routing-key", *key);
    const result<amount> total = client_.call(request, max_time);
    return total ? std::to_string(total->value()) : total.error().text;
  }

  cluster_node owner_{settings_of("owner")};
  const cluster_service<amount, amount> accounts_ = owner_.add_keyed<account>("accounts");
  service<grpc_outgoing<amount>, amount> client_;
};

TEST_F(a_keyed_grpc_method, calls_the_key_that_the_metadata_names) {
  serve(owner_, accounts_);
  EXPECT_EQ(add(7, "a"), "7");
  EXPECT_EQ(add(1, "b"), "1");
  EXPECT_EQ(add(2, "a"), "9");
  EXPECT_EQ(accounts_.for_key("a").call({}, max_time)->value(), 9);
}

TEST_F(a_keyed_grpc_method, needs_a_key_of_1_to_512_bytes) {
  serve(owner_, accounts_);
  EXPECT_EQ(add(1, std::string(512, 'k')), "1");
  EXPECT_TRUE(contains(add(1, std::string(513, 'k')), "X-Routing-Key: at most 512 bytes"));
  for (const std::string& text : {add(1, std::nullopt), add(1, "")}) {
    EXPECT_TRUE(contains(text, "INVALID_ARGUMENT"));
    EXPECT_TRUE(contains(text, "'accounts' needs a key: send the metadata x-routing-key"));
  }
}

TEST_F(a_keyed_grpc_method, works_on_a_node_that_does_not_run_the_service) {
  cluster_node ingress(settings_of("ingress", owner_.view().address));
  serve(ingress, ingress.service<amount, amount>("accounts"));
  EXPECT_EQ(add(7, "a"), "7");
  EXPECT_EQ(accounts_.for_key("a").call({}, max_time)->value(), 7);
}

TEST_F(a_keyed_grpc_method, keeps_the_key_of_its_handle) {
  serve(owner_, accounts_.for_key("fixed"));
  EXPECT_EQ(add(1, "a"), "1");
  EXPECT_EQ(add(1, std::nullopt), "2");
  EXPECT_EQ(accounts_.for_key("fixed").call({}, max_time)->value(), 2);
}

TEST_F(a_keyed_grpc_method, does_not_let_other_callers_of_the_handle_omit_for_key) {
  serve(owner_, accounts_);
  const result<amount> total = accounts_.with_attributes({.routing_key = "a"}).call({}, max_time);
  ASSERT_FALSE(total);
  EXPECT_TRUE(contains(total.error().text, "call it through for_key"));
}

TEST_F(a_keyed_grpc_method, is_the_only_kind_that_needs_the_metadata) {
  owner_.add_function("echo", [](const amount& request) { return request; });
  // A named member takes the call through the cluster's actor.
  serve(owner_, owner_.service<amount, amount>("echo", {.member = "owner"}));
  EXPECT_EQ(add(7, std::nullopt), "7");
}

}  // namespace
}  // namespace troupe::test
