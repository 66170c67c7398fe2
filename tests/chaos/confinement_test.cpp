#include <troupe/alerts.hpp>
#include <troupe/assessment.hpp>
#include <troupe/detection_input.hpp>
#include <troupe/kafka_pipeline.hpp>
#include <troupe/pipeline.hpp>
#include <troupe/pipeline_inlet.hpp>
#include <troupe/privacy.hpp>
#include <troupe/redis.hpp>
#include <troupe/simulation.hpp>
#include <troupe/store.hpp>
#include <troupe/tracing.hpp>

#include <arpa/inet.h>
#include <fmt/core.h>
#include <gtest/gtest.h>
#include <poll.h>
#include <unistd.h>

#include <fstream>

#include "tests/support/contains.hpp"
#include "tests/support/paths.hpp"
#include "tests/support/temporary_folder.hpp"

namespace troupe::test {
namespace {

using namespace std::chrono_literals;

/// Holds a free port of loopback, and answers nobody.
class watched_port {
 public:
  explicit watched_port(int type) : socket_(::socket(AF_INET, type, 0)) {
    sockaddr_in local{};
    local.sin_family = AF_INET;
    local.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    socklen_t size = sizeof local;
    EXPECT_EQ(::bind(socket_, reinterpret_cast<sockaddr*>(&local), size), 0);
    EXPECT_EQ(::getsockname(socket_, reinterpret_cast<sockaddr*>(&local), &size), 0);
    EXPECT_TRUE(type == SOCK_DGRAM || ::listen(socket_, 100) == 0);
    number = ntohs(local.sin_port);
  }
  watched_port(const watched_port&) = delete;
  watched_port& operator=(const watched_port&) = delete;
  ~watched_port() { ::close(socket_); }

  [[nodiscard]] std::string address(std::string_view scheme = {}) const {
    return fmt::format("{}127.0.0.1:{}", scheme, number);
  }
  [[nodiscard]] bool was_contacted() const {
    pollfd request{socket_, POLLIN, 0};
    return ::poll(&request, 1, 0) != 0;
  }

  std::uint16_t number = 0;

 private:
  int socket_;
};

class a_simulation_with_the_settings_of_production : public testing::Test {
 protected:
  void TearDown() override { EXPECT_FALSE(outside.was_contacted()); }

  const watched_port outside{SOCK_STREAM};
  simulation_options setup;
  options& settings = setup.settings;
};

TEST_F(a_simulation_with_the_settings_of_production, notifies_without_a_connection) {
  const temporary_folder folder;
  std::ofstream(folder / "key") << std::string(32, 'k');
  settings.of<alerts_settings>() = {.interval = 1s,
                                    .group_wait = 0s,
                                    .rules = {{"fraud.event", "fraud"}},
                                    .channels = {{"hook.type", "webhook"},
                                                 {"hook.url", outside.address("http://")},
                                                 {"hook.secret_file", folder / "key"},
                                                 {"hook.timeout", "100ms"}}};
  simulation world(setup);
  world.node("shop", {alerts_module(), store_module()});
  world.at(1s, [&] { EXPECT_FALSE(world.find_module<alerts_handle>("shop").raise({"fraud"})); });
  std::string history;
  world.at(9s, [&] { history = world.request("shop", {.path = "/v1/alerts/history"})->body; });
  EXPECT_TRUE(world.run(10s).passed());
  EXPECT_PRED2(contains, history, "\"sent\"");
}

TEST_F(a_simulation_with_the_settings_of_production, erases_nothing_in_redis) {
  settings.cache.redis_port = outside.number;
  settings.of<privacy_settings>().wait = 100ms;
  simulation world(setup);
  world.node("shop", {privacy_module(), redis_module(), store_module()});
  const auto response = world.request("shop", {.method = "POST",
                                               .path = "/v1/privacy/erase",
                                               .headers = {{"Content-Type", "text/plain"}},
                                               .body = "192.0.2.1"});
  ASSERT_TRUE(response);
  EXPECT_EQ(response->status, 200) << response->body;
}

TEST_F(a_simulation_with_the_settings_of_production,
       has_no_feed_listener_or_exporter_and_reaches_no_chat) {
  const watched_port taken(SOCK_DGRAM);
  settings.config_folder = source_path("config");
  settings.of<kafka_settings>().brokers = outside.address();
  settings.of<detection_settings>() = {.netflow = taken.address(), .topic = "flows"};
  settings.of<llm_settings>().url = outside.address("http://");
  settings.of<tracing_settings>().endpoint = outside.address("http://");
  simulation world(setup);
  world.node("shop", {detection_module(), kafka_module(), assessment_module(), tracing_module()});
  std::string metrics;
  world.at(9s, [&] { metrics = world.request("shop", {.path = "/metrics"})->body; });
  EXPECT_TRUE(world.run(10s).passed());
  EXPECT_PRED2(contains, metrics, "detection_rules");
  EXPECT_FALSE(contains(metrics, "troupe_kafka")) << metrics;
}

TEST_F(a_simulation_with_the_settings_of_production, detects_in_a_source_beside_its_inputs) {
  settings.config_folder = source_path("config");
  settings.of<kafka_settings>().brokers = outside.address();
  settings.of<detection_settings>() = {.netflow = "0", .topic = "flows", .logs = {"conn.log"}};
  simulation world(setup);
  group& node = world.node("shop", {detection_module(), kafka_module()});
  auto& threats = world.find_module<detection_handle>("shop");
  const pipeline_inlet<traffic_piece> pieces(100);
  const pipeline flows =
      add_pipeline(node, "flows", pieces.source(), pipeline_stages<traffic_piece>(),
                   threats.input("sensor"), {}, discarding_sink<traffic_piece>());
  EXPECT_THROW(static_cast<void>(threats.input("sensor")), std::invalid_argument);
  EXPECT_THROW(static_cast<void>(threats.input("flows/0")), std::invalid_argument);
  EXPECT_FALSE(pieces.offer({"no flow"}));
  for (int port = 1; port <= 40; ++port) {
    EXPECT_FALSE(pieces.offer({fmt::format(
        R"({{"ts":1700000000.{0:02},"id.orig_h":"10.1.0.7","id.orig_p":40000,"id.resp_h":"10.2.0.7",)"
        R"("id.resp_p":{0},"proto":"tcp","duration":0.01,"conn_state":"REJ","orig_pkts":1,)"
        R"("orig_ip_bytes":40,"resp_pkts":1,"resp_ip_bytes":40}})",
        port)}));
  }
  std::string incidents;
  world.at(9s, [&] { incidents = world.request("shop", {.path = "/v1/threats"})->body; });
  EXPECT_TRUE(world.run(10s).passed());
  EXPECT_PRED2(contains, incidents, "10.1.0.7");
  EXPECT_EQ(flows.status().acknowledged, 41U);
  EXPECT_EQ(flows.status().stages.front().failed, 1U);
}

TEST(a_pipeline_into_detection, is_drained_by_the_stop_of_a_real_node) {
  options settings;
  settings.config_folder = source_path("config");
  settings.log.level = "error";
  settings.node.drain_time = 60s;
  node host(settings, {detection_module()});
  const pipeline_inlet<traffic_piece> pieces(200);
  const pipeline flows =
      add_pipeline(host, "flows", pieces.source(), pipeline_stages<traffic_piece>(),
                   host.find_module<detection_handle>().input("own"), {.max_items = 1});
  for (int port = 1; port <= 200; ++port) {
    EXPECT_FALSE(pieces.offer({fmt::format(
        R"({{"ts":1700000000.{0:03},"id.orig_h":"10.1.0.7","id.orig_p":{0},"id.resp_h":"10.2.0.7",)"
        R"("id.resp_p":80,"proto":"tcp","duration":0.01,"conn_state":"SF","orig_pkts":1,)"
        R"("orig_ip_bytes":40,"resp_pkts":1,"resp_ip_bytes":40}})",
        port)}));
  }
  host.stop();
  EXPECT_EQ(flows.status().stages.front().completed, 200U);
}

TEST_F(a_simulation_with_the_settings_of_production, fails_each_write_to_a_topic) {
  settings.of<kafka_settings>().brokers = outside.address();
  simulation world(setup);
  group& node = world.node("shop", {kafka_module()});
  const pipeline_inlet<std::string> orders(1);
  const pipeline billing = add_pipeline(
      node, "billing", orders.source(), pipeline_stages<std::string>(),
      topic_sink<std::string>(world.find_module<kafka_handle>("shop"), {.topic = "orders"}), {},
      discarding_sink<std::string>());
  EXPECT_FALSE(orders.offer("tea"));
  EXPECT_TRUE(world.run(10s).passed());
  EXPECT_EQ(billing.status().stages.front().failed, 1U);
}

}  // namespace
}  // namespace troupe::test
