#include <troupe/cluster_simulation.hpp>

#include <google/protobuf/wrappers.pb.h>
#include <gtest/gtest.h>
#include <nlohmann/json.hpp>

#include "tests/support/contains.hpp"

namespace troupe {
namespace {

using namespace std::chrono_literals;

class listed_keys : public testing::Test {
 protected:
  using flag = google::protobuf::BoolValue;

  struct erasable_key {
    flag is_used;

    flag operator()(const flag& erases, call_context& context) {
      is_used.set_value(true);
      if (erases.value()) this_key(context).erase();
      return erases;
    }
    [[nodiscard]] flag save() const { return is_used; }
    void restore(const flag& saved) { is_used = saved; }
  };

  listed_keys() {
    cluster_.handle("n1").wait_until([](const cluster_view&) { return false; }, 1s);
  }

  static void install(group& /*node*/, cluster_handle& members) {
    const auto make = [](const std::string&) { return erasable_key{}; };
    members.add_keyed<erasable_key>("memory", {}, make);
    for (const char* name : {"stored", "stored_too"})
      members.add_keyed<erasable_key>(name, {.recovery = key_recovery::store}, make);
  }
  void touch(const std::string& name, const std::string& key, bool erases = false) {
    flag request;
    request.set_value(erases);
    ASSERT_TRUE((cluster_.service<flag, flag>("n1", name, key).call(request, 5s)));
  }
  static http_request page_request(const std::string& name, const std::string& after = {},
                                   const std::string& limit = "3") {
    return {.path = "/v1/cluster/keys/list",
            .parameters = {{"service", name}, {"after", after}, {"limit", limit}}};
  }

  simulation world_;
  cluster_simulation cluster_{world_, 3, install};
};

TEST_F(listed_keys, come_once_each_in_pages_whatever_their_bytes) {
  touch("stored_too", "other");
  for (const char* name : {"memory", "stored"}) {
    for (const char* key : {"a", "b+ c", "%", "\xff", "\x1b[2J", "z", "erased"}) touch(name, key);
    touch(name, std::string(1, '\0'));
    touch(name, "erased", true);
    std::multiset<std::string> keys;
    nlohmann::json page{{"next", ""}};
    for (const char* node_name : {"n1", "n2", "n3"}) {
      page = nlohmann::json::parse(
          world_.request(node_name, page_request(name, page.at("next")))->body);
      ASSERT_TRUE(page.contains("keys")) << page;
      for (const auto& key : page.at("keys")) keys.insert(key.get<std::string>());
    }
    EXPECT_TRUE(page.at("next").is_null()) << name;
    EXPECT_EQ(keys, (std::multiset<std::string>{"a", "b+ c", "%25", "%ff", "%1b[2J", "z", "%00"}))
        << name;
  }
}

TEST_F(listed_keys, need_a_keyed_service_a_valid_cursor_and_a_limit_up_to_1000) {
  EXPECT_EQ(world_.request("n1", page_request("memory", std::string(512, 'k'), "1000"))->status,
            200);
  for (const http_request& request :
       {page_request("missing"), page_request("memory", "%f"),
        page_request("memory", std::string(513, 'k')), page_request("memory", "", "0"),
        page_request("memory", "", "1001")})
    EXPECT_EQ(world_.request("n1", request)->status, 400);
}

TEST_F(listed_keys, in_memory_are_an_error_that_names_an_unresponsive_member) {
  std::string body;
  world_.inject("node_crash", "target: 'n2/*', from: 1s, down: 6s");
  world_.at(1100ms, [&] {
    world_.request("n1", page_request("memory"),
                   [&](const result<http_response>& response) { body = response->body; });
  });
  static_cast<void>(world_.run(8s));
  EXPECT_PRED2(contains, body, "the member n2 has not sent its part");
}

}  // namespace
}  // namespace troupe
