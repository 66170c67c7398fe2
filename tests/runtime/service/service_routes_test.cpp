// Services behind the routes of a real node.

#include <troupe/cluster.hpp>
#include <troupe/grpc.hpp>
#include <troupe/module.hpp>
#include <troupe/protobuf.hpp>
#include <troupe/support/text.hpp>

#include <google/protobuf/wrappers.pb.h>
#include <gtest/gtest.h>

#include <future>

#include "messages/traffic.pb.h"
#include "runtime/node/node_core.hpp"
#include "runtime/node/watchdog.hpp"
#include "runtime/telemetry/memory_log.hpp"
#include "tests/runtime/http/http2_frames.hpp"
#include "tests/runtime/http/raw_client.hpp"
#include "tests/support/contains.hpp"
#include "tests/support/token_file.hpp"

namespace troupe::test {
namespace {

using namespace std::chrono_literals;
using google::protobuf::StringValue;

struct journal {
  explicit journal(const std::string& key = {}) { text.set_value(key); }
  StringValue operator()(const StringValue& added) {
    if (added.value() == "throw") throw std::runtime_error("a secret");
    text.mutable_value()->append(added.value());
    return text;
  }
  [[nodiscard]] StringValue save() const { return text; }
  void restore(const StringValue& saved) { text = saved; }

  StringValue text;
};

struct journals_module : node_module {
  explicit journals_module(const module_context& node) : members(node.find<cluster_handle>()) {}
  void add_services(group& services) override {
    plain = services.add_function("plain", journal());
    keyed = members.add_keyed<journal>("keyed");
  }
  std::vector<http_route> routes() override {
    return {service_route("plain", plain, 1min), keyed_route("keyed", keyed, 1min),
            grpc_route("shop.Journal/Add", plain, 1min)};
  }

  cluster_handle& members;
  service<StringValue, StringValue> plain;
  cluster_service<StringValue, StringValue> keyed;
};

class a_route : public testing::Test {
 protected:
  [[nodiscard]] options serving() const {
    options settings;
    settings.log.sink = log_;
    settings.node.scheduler_threads = 1;
    settings.store.file = token_.folder + "/store";
    settings.http.enabled = true;
    settings.http.port = 0;
    settings.http.token_file = token_.path;
    return settings;
  }
  http::raw_response get(const std::string& path) {
    return http::send_request(node_.http_port(), "GET", path, token_.header);
  }
  http::raw_response post(const std::string& path, const std::string& text) {
    return http::send_request(node_.http_port(), "POST", path, headers_, '"' + text + '"');
  }
  http::frames::reader::response unary(const std::string& method, http_fields metadata) {
    http::raw_client client(node_.http_port());
    metadata.emplace_back("authorization", trimmed(token_.header.substr(14)));
    client.send(http::frames::start() + http::frames::unary(1, method, "\n\1a", metadata));
    http::frames::reader responses;
    for (std::string bytes; responses.streams[1].status().empty() && client.read_some(bytes);
         bytes.clear())
      responses.add(bytes);
    return std::move(responses.streams[1]);
  }
  void add_echo(const std::string& path) {
    const auto echo = [](const http_request& request, const http_responder& respond) {
      std::string body(request.path_parameter("shop").value());
      respond({.body = body.append("|").append(request.path_parameter("id").value())});
    };
    node_.add_route({.path = path, .name = "echo", .description = "Echoes.", .handler = echo});
  }

  token_file token_;
  const std::string headers_ = token_.header + "Content-Type: application/json\r\n";
  std::shared_ptr<telemetry::memory_log> log_ = std::make_shared<telemetry::memory_log>();
  cluster_node node_{serving(), {define_module<journals_module>("journals").needs("cluster")}};
};

TEST_F(a_route, that_a_module_makes_only_in_add_services_is_reported) {
  struct late_module : node_module {
    explicit late_module(const module_context& /*node*/) {}
    void add_services(group& services) override {
      paths.push_back(service_route("late", services.add_function("late", journal()), 1min));
    }
    std::vector<http_route> routes() override { return paths; }

    std::vector<http_route> paths;
  };
  const auto warnings = [this] {
    return std::ranges::count_if(log_->lines(), [](const std::string& line) {
      return line.starts_with("warn route_ignored path=/v1/services/");
    });
  };
  EXPECT_EQ(warnings(), 0);
  const node other(serving(), {define_module<late_module>("late")});
  EXPECT_EQ(warnings(), 1);
}

TEST_F(a_route, of_grpc_calls_the_service_of_a_module) {
  http::raw_client client(node_.http_port());
  const http_fields token{{"authorization", std::string(trimmed(token_.header.substr(14)))}};
  client.send(http::frames::start() + http::frames::unary(1, "shop.Journal/Add", "\n\3tea", token) +
              http::frames::unary(3, "shop.Journal/Add", "\n\4tea", token));
  http::frames::reader responses;
  while (responses.streams[1].status().empty() || responses.streams[3].status().empty()) {
    std::string bytes;
    ASSERT_TRUE(client.read_some(bytes));
    responses.add(bytes);
  }
  EXPECT_EQ(responses.streams[1].messages, std::vector<std::string>{"\n\3tea"});
  EXPECT_EQ(responses.streams[3].status(), "INVALID_ARGUMENT");
}

TEST_F(a_route, gives_a_stored_key_one_effect_for_an_idempotency_key_over_http_and_grpc) {
  const auto stored = node_.add_keyed<journal>("stored", {.recovery = key_recovery::store});
  node_.add_route(keyed_route("stored", stored, 1min));
  node_.add_route(grpc_route("shop.Stored/Add", stored, 1min));
  const auto add = [this](const std::string& key, const std::string& body) {
    return http::send_request(node_.http_port(), "POST", "/v1/services/stored/k",
                              concat({headers_, "Idempotency-Key: ", key, "\r\n"}), body);
  };
  EXPECT_EQ(add("1", R"("a")").body, R"("ka")");
  EXPECT_EQ(add("2", R"("a")").body, R"("kaa")");
  EXPECT_EQ(add(R"("1")", R"("a")").body, R"("ka")");
  EXPECT_EQ(add("1", R"("b")").status, 422);
  EXPECT_EQ(unary("shop.Stored/Add", {{"x-routing-key", "k"}, {"idempotency-key", "1"}}).messages,
            std::vector<std::string>{"\n\2ka"});
  EXPECT_EQ(stored.for_key("k").call({}, 1min)->value(), "kaa");
}

TEST_F(a_route, says_that_a_call_has_not_run_only_if_no_handler_had_it) {
  const auto target = node_.add_function("nesting", [](const StringValue& text) {
    return service<StringValue, StringValue>().call(text, 1s);
  });
  node_.add_route(service_route("nesting", target, 1min));
  node_.add_route(grpc_route("shop.Nesting/Add", target, 1min));
  const auto verdicts = [this] {
    return concat({post("/v1/services/nesting", "a").header("Troupe-May-Have-Run"), "|",
                   unary("shop.Nesting/Add", {}).fields["troupe-may-have-run"]});
  };
  EXPECT_EQ(verdicts(), "|");
  node_.remove("nesting");
  EXPECT_EQ(verdicts(), "false|false");
  EXPECT_EQ(unary("shop.Missing/Add", {}).fields["troupe-may-have-run"], "false");
}

TEST_F(a_route, rejects_a_string_that_is_no_utf8_and_prints_nothing) {
  testing::internal::CaptureStderr();
  const http::raw_response response =
      http::send_request(node_.http_port(), "POST", "/v1/services/plain",
                         token_.header + "Content-Type: application/x-protobuf\r\n", "\n\1\xff");
  EXPECT_EQ(testing::internal::GetCapturedStderr(), "");
  EXPECT_PRED2(contains, response.body, "UTF-8");
}

TEST(a_grpc_route, must_agree_with_the_proto_of_its_service) {
  const service<wire::DetectRequest, wire::DetectResponse> target;
  EXPECT_EQ(grpc_route("troupe.wire.Detection/Detect", target, 1s).path,
            "/troupe.wire.Detection/Detect");
  for (const char* name :
       {"troupe.wire.Detection/Other", "troupe.wire.Discovery/Discover", "Detect", "/a/b"})
    EXPECT_THROW(static_cast<void>(grpc_route(name, target, 1s)), std::invalid_argument) << name;
}

TEST_F(a_route, has_decoded_parameters_anywhere_in_its_path) {
  add_echo("/shops/{shop}/accounts/{id}/score");
  EXPECT_EQ(get("/shops/a%2Fb+c/accounts/50%/score?id=1").body, "a/b+c|50%");
  for (const char* path : {"/shops//accounts/1/score", "/shops/a/b/accounts/1/score",
                           "/shops/a/accounts/1", "/shops/a/accounts/1/score/"})
    EXPECT_EQ(get(path).status, 404) << path;
  EXPECT_EQ(post("/shops/a/accounts/1/score", "").status, 405);
  EXPECT_PRED2(contains, get("/openapi.json").body, R"({"name":"shop","in":"path")");
  for (const char* path : {"/{id}/{id}", "/a{id}", "/{id}a", "/{a/b}", "{id}", ""})
    EXPECT_THROW(add_echo(path), std::invalid_argument) << path;
}

TEST_F(a_route, of_a_module_offers_the_service_that_it_adds_later) {
  EXPECT_EQ(post("/v1/services/plain", "a").body, R"("a")");
  EXPECT_THROW(node_.add_route(service_route("plain", service<StringValue, StringValue>(), 1s)),
               std::invalid_argument);
}

TEST_F(a_route, takes_the_key_of_a_keyed_service_from_its_path) {
  auto route = keyed_route("keyed", node_.service<StringValue, StringValue>("keyed"), 1min);
  route.path = "/journals/{owner}/text";
  node_.add_route(route);
  EXPECT_EQ(post("/v1/services/keyed/a%20b", "1").body, R"("a b1")");
  EXPECT_EQ(post("/journals/c/text", "2").body, R"("c2")");
  EXPECT_EQ(post("/journals/a%20b/text", "3").body, R"("a b13")");
  EXPECT_EQ(post("/v1/services/keyed/" + std::string(512, 'k'), "").status, 200);
  EXPECT_EQ(post("/v1/services/keyed/" + std::string(513, 'k'), "").status / 100, 4);
}

TEST_F(a_route, gives_the_text_of_an_exception_only_to_the_log) {
  const auto response = post("/v1/services/plain", "throw");
  EXPECT_EQ(response.status, 422);
  EXPECT_FALSE(contains(response.body, "secret")) << response.body;
  EXPECT_TRUE(std::ranges::any_of(log_->lines(), [](const std::string& line) {
    return contains(line, "http_call_failed") && contains(line, "a secret");
  }));
}

TEST_F(a_route, cancels_the_call_of_a_client_that_has_gone) {
  std::promise<void> begun;
  std::promise<void> cancelled;
  const auto is_cancelled = cancelled.get_future().share();
  const auto wait = [&, is_cancelled](const StringValue& request, call_context& context) {
    const std::stop_callback on_cancel(context.attributes().cancel, [&] { cancelled.set_value(); });
    begun.set_value();
    is_cancelled.wait_for(1min);
    return request;
  };
  node_.add_route(service_route("slow", node_.add_function("slow", wait, {.blocking = true}), 1h));
  {
    http::raw_client client(node_.http_port());
    client.send("POST /v1/services/slow HTTP/1.1\r\nHost: localhost\r\n" + headers_ +
                "Content-Length: 2\r\n\r\n\"\"");
    begun.get_future().wait();
  }
  EXPECT_EQ(is_cancelled.wait_for(1min), std::future_status::ready);
  node_.stop();
}

TEST_F(a_route, for_probes_fails_while_all_shared_threads_are_held) {
  std::promise<void> begun;
  std::promise<void> release;
  const auto held = node_.add_function("held", [&](const int& /*request*/) {
    begun.set_value();
    release.get_future().wait();
  });
  detail::watchdog& watch = *detail::core_of(node_).parts().watch;
  watch.stop();  // The test tells it the time.
  held.call(0, 1h, [](const auto& /*response*/) {});
  begun.get_future().wait();
  for (const auto later : {1min, 2min}) watch.check(std::chrono::steady_clock::now() + later);
  for (const char* path : {"/health/live", "/health/ready"}) {
    EXPECT_EQ(get(path).status, 503) << path;
    EXPECT_PRED2(contains, get(path).body, "all shared threads");
  }
  EXPECT_PRED2(contains, get("/health").body, "all shared threads");
  EXPECT_TRUE(node_.live());  // Programs end when it is false, and this node can recover.
  release.set_value();
  node_.stop();
}

}  // namespace
}  // namespace troupe::test
