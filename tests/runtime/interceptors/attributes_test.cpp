// The caller, the routing key and the priority of calls over HTTP and between nodes.

#include <troupe/cluster.hpp>
#include <troupe/protobuf.hpp>

#include <google/protobuf/wrappers.pb.h>
#include <gtest/gtest.h>

#include "tests/runtime/http/raw_client.hpp"
#include "tests/runtime/interceptors/scripted.hpp"
#include "tests/runtime/service/quiet_node.hpp"
#include "tests/support/contains.hpp"
#include "tests/support/temporary_folder.hpp"
#include "tests/support/token_file.hpp"

namespace troupe::test {
namespace {

using google::protobuf::StringValue;

StringValue message_of(const std::string& text) {
  StringValue out;
  out.set_value(text);
  return out;
}

struct attribute_echo {
  StringValue operator()(const StringValue& /*request*/, call_context& context) const {
    return message_of(text_of_attributes(context.attributes()));
  }
};

struct growing_text {
  StringValue text;

  StringValue operator()(const StringValue& added) {
    text.mutable_value()->append(added.value());
    return text;
  }
  [[nodiscard]] StringValue save() const { return text; }
  void restore(const StringValue& saved) { text = saved; }
};

std::string ask(const service<StringValue, StringValue>& target, const std::string& text = {}) {
  const auto response = target.call(message_of(text), long_time);
  return response ? response->value() : response.error().text;
}

TEST(attributes_over_http, come_from_the_token_or_the_proxy_and_two_headers) {
  const token_file token;
  options settings = quiet();
  settings.http = {.enabled = true,
                   .port = 0,
                   .token_file = token.path,
                   .allowed_hosts = {},
                   .certificate_file = {},
                   .key_file = {},
                   .client_header = "X-Client"};
  node server(settings);
  const auto echo = server.add<attribute_echo>("echo", {.rate_limit = {.per_caller = 1}});
  server.add_route(service_route("echo", echo, long_time));
  const auto post = [&](const std::string& headers) {
    return http::send_request(server.http_port(), "POST", "/v1/services/echo",
                              token.header + "Content-Type: application/json\r\n" + headers,
                              "\"\"");
  };
  const std::string longest(512, 'k');
  EXPECT_EQ(post("X-Routing-Key: user-7\r\nTroupe-Priority: urgent\r\n").body,
            "\"admin|user-7|2\"");
  EXPECT_EQ(post("X-Client: shop\r\nX-Routing-Key: " + longest + "\r\n").body,
            "\"shop|" + longest + "|1\"");
  const auto too_long = post("X-Routing-Key: k" + longest + "\r\n");
  EXPECT_EQ(too_long.status, 400);
  EXPECT_TRUE(contains(too_long.body, "X-Routing-Key: at most 512 bytes"));
  EXPECT_TRUE(
      contains(post("Troupe-Priority: 1\r\n").body, "expected background, normal or urgent"));
  int status = 200;
  for (int count = 0; count < 100 && status == 200; ++count) status = post("").status;
  EXPECT_EQ(status, 429);
}

class intercepted_cluster : public testing::Test {
 protected:
  [[nodiscard]] options settings_of(const std::string& name, const std::string& seed = {}) const {
    options settings = quiet();
    settings.node.name = name;
    settings.cluster = {.listen = "127.0.0.1:0", .join = seed};
    settings.store = {.file = folder_ / "store", .timeout = long_time};
    return settings;
  }

  temporary_folder folder_;
  cluster_node alpha_{settings_of("alpha")};
};

TEST_F(intercepted_cluster, attributes_reach_another_node) {
  alpha_.add<attribute_echo>("echo");
  ASSERT_TRUE(
      alpha_.wait_until([](const cluster_view& view) { return !view.members.empty(); }, long_time));
  const cluster_node beta(settings_of("beta", alpha_.view().members.at(0).address));
  const auto echo = beta.service<StringValue, StringValue>("echo");
  EXPECT_EQ(ask(echo), "||1");
  EXPECT_EQ(ask(echo.with_attributes({"billing", "user-7", call_priority::background})),
            "billing|user-7|0");
  EXPECT_EQ(ask(echo.with_attributes({.routing_key = std::string(513, 'k')})),
            "a routing key has at most 512 bytes");
  const call_options urgent{.priority = call_priority::urgent};
  EXPECT_EQ(ask(beta.service<StringValue, StringValue>("echo", urgent)), "||2");
  EXPECT_EQ(ask(alpha_.service<StringValue, StringValue>("echo", urgent)), "||2");
}

TEST_F(intercepted_cluster, a_keyed_service_shows_its_own_types_and_takes_no_foreign_response) {
  const script steps{.before =
                         [](intercepted_call& call) {
                           const bool responds = call.request<StringValue>()->value() == "respond";
                           return responds ? interception::respond(message_of("made up"))
                                           : interception::pass();
                         },
                     .after =
                         [](const intercepted_call&, const call_response& response) {
                           const bool is_long = response.value<StringValue>()->value().size() > 2;
                           return is_long ? interception::reject({errc::too_large, "too long"})
                                          : interception::pass();
                         }};
  const auto text =
      alpha_
          .add_keyed<growing_text>("text", {.service = {.interceptors = {playing("guard", steps)}}})
          .for_key("k");
  EXPECT_EQ(ask(text, "a"), "a");
  EXPECT_EQ(ask(text, "respond"), "an interceptor cannot respond for a keyed service");
  EXPECT_EQ(ask(text, "bc"), "too long");
  EXPECT_EQ(ask(text, "d"), "ad");
  EXPECT_THROW(
      alpha_.add_keyed<growing_text>("cached", {.service = {.cache = {.time_to_live = long_time}}}),
      std::invalid_argument);
}

TEST_F(intercepted_cluster, the_interceptors_of_a_singleton_see_calls_and_no_notices_of_its_lease) {
  const script steps{.before = [](intercepted_call& call) {
    EXPECT_NE(call.request<StringValue>(), nullptr);
    return interception::pass();
  }};
  const auto echo =
      alpha_.add_singleton<attribute_echo>("one", {.interceptors = {playing("guard", steps)}});
  EXPECT_EQ(ask(echo.with_attributes({.caller = "billing"})), "billing||1");
}

}  // namespace
}  // namespace troupe::test
