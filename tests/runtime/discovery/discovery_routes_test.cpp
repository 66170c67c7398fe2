#include "runtime/apps/discovery/discovery_routes.hpp"

#include "tests/runtime/discovery/discover_call_fixture.hpp"

namespace troupe::detail {
namespace {

class routes_of_discovery : public discover_over_http {
 protected:
  using versions = std::vector<std::optional<std::uint64_t>>;

  routes_of_discovery() {
    node_.invalidate = [this](auto version) {
      invalidated_.push_back(version);
      return version == 13U ? error{errc::unavailable, "not Redis"} : error{};
    };
    node_.cache_page = [](std::uint64_t from) -> result<std::string> {
      if (from == 9) return error{errc::unavailable, "later"};
      return "page " + std::to_string(from);
    };
  }

  /// Returns the status and the body of the response.
  std::string call(const std::string& path, http_fields parameters = {}) {
    exchange_ = std::make_shared<recorded_exchange>();
    for (const auto& route : discovery_routes(node_)) {
      if (route.path == path) route.handler({.parameters = parameters}, http_responder(exchange_));
    }
    return concat({std::to_string(status()), " ", response().body});
  }

  versions invalidated_;
};

TEST_F(routes_of_discovery, name_their_method_their_role_and_their_threads) {
  using row = std::tuple<std::string, http_access, http_executor>;
  std::vector<row> rows;
  const auto routes = discovery_routes(node_);
  for (const auto& route : routes)
    rows.emplace_back(concat({route.method, " ", route.path}), route.access, route.executor);
  EXPECT_EQ(rows, (std::vector<row>{
                      {"POST /v1/discover", http_access::local, http_executor::work},
                      {"POST /v1/cache/invalidate", http_access::operator_, http_executor::control},
                      {"GET /v1/cache/entries", http_access::admin, http_executor::control},
                      {"POST /v1/discover/batch", http_access::local, http_executor::work}}));
  EXPECT_TRUE(routes[0].schemas.contains(routes[0].request_body.at(1).schema));
  EXPECT_TRUE(routes[0].schemas.contains(routes[0].response_body.at(0).schema));
  routes[0].on_overload();
  EXPECT_EQ(rejections_, 1);
}

TEST_F(routes_of_discovery, accept_every_choice_and_example_that_they_document) {
  const auto routes = discovery_routes(node_);
  for (const auto& parameter : routes[0].parameters) {
    auto values = parameter.choices;
    if (!parameter.example.empty()) values.push_back(parameter.example);
    for (const auto& value : values) {
      post_message({{parameter.name, value}});
      EXPECT_EQ(status(), 0) << parameter.name << '=' << value;
    }
  }
}

TEST_F(routes_of_discovery, invalidate_all_models_or_the_one_that_is_named) {
  EXPECT_EQ(call("/v1/cache/invalidate"), "200 {\"invalidated\":true}\n");
  EXPECT_EQ(call("/v1/cache/invalidate", {{"model", "0"}}), "200 {\"invalidated\":true}\n");
  EXPECT_TRUE(call("/v1/cache/invalidate", {{"model", "new"}}).starts_with("400"));
  EXPECT_TRUE(call("/v1/cache/invalidate", {{"model", ""}}).starts_with("400"));
  EXPECT_EQ(invalidated_, (versions{std::nullopt, 0}));
}

TEST_F(routes_of_discovery, invalidate_the_other_nodes_too_and_report_their_outcome) {
  versions elsewhere;
  auto others = std::make_shared<discovery_cluster>();
  others->invalidate_others = [&](auto version, auto done) {
    elsewhere.push_back(version);
    done(version ? error{errc::unavailable, "not beta"} : error{});
  };
  node_.cluster = [others] { return others; };
  EXPECT_TRUE(call("/v1/cache/invalidate").starts_with("200"));
  EXPECT_EQ(call("/v1/cache/invalidate", {{"model", "7"}}),
            "503 " + error_response({errc::unavailable, "not beta"}).body);
  EXPECT_EQ(
      call("/v1/cache/invalidate", {{"model", "13"}}),
      "503 " + error_response({errc::unavailable, "not Redis; apart from that, not beta"}).body);
  EXPECT_EQ(invalidated_, (versions{std::nullopt, 7, 13}));
  EXPECT_EQ(elsewhere, invalidated_);
}

TEST_F(routes_of_discovery, return_the_first_page_of_the_cache_or_the_one_that_is_named) {
  EXPECT_EQ(call("/v1/cache/entries"), "200 page 0");
  EXPECT_EQ(call("/v1/cache/entries", {{"from", "7"}}), "200 page 7");
  EXPECT_EQ(response().content_type, "application/octet-stream");
  EXPECT_TRUE(call("/v1/cache/entries", {{"from", "9"}}).starts_with("503"));
  EXPECT_TRUE(call("/v1/cache/entries", {{"from", "-1"}}).starts_with("400"));
}

}  // namespace
}  // namespace troupe::detail
