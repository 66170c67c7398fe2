// The interceptors of a module at the stages of discovery.

#include <troupe/discovery.hpp>
#include <troupe/module.hpp>

#include <gtest/gtest.h>

#include <fstream>
#include <mutex>
#include <set>
#include <sstream>

#include "tests/runtime/http/raw_client.hpp"
#include "tests/runtime/interceptors/scripted.hpp"
#include "tests/runtime/service/quiet_node.hpp"
#include "tests/support/contains.hpp"
#include "tests/support/paths.hpp"

namespace troupe::test {
namespace {

struct stage_watch final : node_module {
  explicit stage_watch(const module_context& /*node*/) {}
  [[nodiscard]] module_children children() override { return {}; }

  std::mutex lock;  // Each stage has a router of its own.
  std::set<std::string> seen;
};

/// The routing key says what it does.
class stage_guard final : public interceptor {
 public:
  explicit stage_guard(stage_watch& watch) : watch_(watch) {}

  static bool applies_to(const call_target& target) {
    return target.kind == call_target::category::stage;
  }

  interception before(intercepted_call& call) override {
    const std::string& order = call.attributes().routing_key;
    if (order == "throw") throw std::runtime_error("out of tea");
    return order == "respond" ? interception::respond(findings{}) : interception::pass();
  }
  interception after(const intercepted_call& call, const call_response& response) override {
    EXPECT_FALSE(call.request<traffic_group>()->messages.empty());
    EXPECT_NE(response.value<findings>()->stats, nullptr);
    const std::lock_guard hold(watch_.lock);
    watch_.seen.insert(call.target().name + " " + text_of_attributes(call.attributes()));
    return interception::pass();
  }

 private:
  stage_watch& watch_;
};

TEST(intercepted_stages, see_the_attributes_of_a_request_and_survive_an_interceptor_that_throws) {
  options settings = quiet();
  settings.models.classifier.clear();
  settings.config_folder = source_path("config");
  settings.http.enabled = true;
  settings.http.port = 0;
  settings.discovery.deadline = long_time;
  settings.cache.enabled = false;
  const node server(
      settings,
      {discovery_module(), define_module<stage_watch>("watch").interceptor<stage_guard>("guard")});
  std::ostringstream capture;
  capture
      << std::ifstream(source_path("tests/captures/modbus_poll.pcap"), std::ios::binary).rdbuf();
  const auto discover = [&](const std::string& key) {
    return http::send_request(server.http_port(), "POST", "/v1/discover",
                              "Content-Type: application/vnd.tcpdump.pcap\r\n"
                              "Troupe-Priority: background\r\nX-Routing-Key: " +
                                  key + "\r\n",
                              capture.str());
  };
  EXPECT_TRUE(contains(discover("throw").body, "'guard' of statistics threw: [hidden]"));
  EXPECT_TRUE(contains(discover("respond").body, "the response of an interceptor has no result"));
  EXPECT_TRUE(contains(discover("user-7").body, "\"fields\""));
  auto& watch = server.find_module<stage_watch>();
  const std::lock_guard hold(watch.lock);
  EXPECT_TRUE(watch.seen.contains("statistics 127.0.0.1|user-7|0"));
}

}  // namespace
}  // namespace troupe::test
