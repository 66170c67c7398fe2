#include <troupe/alerts.hpp>
#include <troupe/assessment.hpp>
#include <troupe/detection.hpp>
#include <troupe/kafka.hpp>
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
  settings.config_folder = TROUPE_SOURCE_DIR "/config";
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

}  // namespace
}  // namespace troupe::test
