// The tables from which the server decides: connections, slots of requests, and routes.

#include <gtest/gtest.h>

#include <algorithm>
#include <random>

#include "runtime/http/connection_table.hpp"
#include "runtime/http/request_slots.hpp"
#include "runtime/http/route_table.hpp"

namespace troupe::http {
namespace {

using namespace std::chrono_literals;
using maybe_id = std::optional<connection_id>;

/// Responds like `connection_table`, by looking at every connection.
struct connection_model {
  struct connection {
    std::string address;
    connection_table::usage used;
  };

  /// Of the connections that have a rank, returns the one with the lowest.
  template <class Rank>
  maybe_id lowest(const Rank& rank_of) const {
    std::optional<std::pair<time_point, connection_id>> best;
    for (const auto& [id, each] : connections) {
      const std::optional<time_point> rank = rank_of(each);
      if (rank && (!best || *rank < best->first)) best = {*rank, id};
    }
    return best ? maybe_id(best->second) : std::nullopt;
  }

  maybe_id overdue(time_point now) const {
    const auto first = lowest([](const connection& each) { return each.used.deadline; });
    return first && connections.at(*first).used.deadline <= now ? first : std::nullopt;
  }

  maybe_id excess(const std::string& address, long max_per_address, std::size_t max_total) const {
    const auto count = std::ranges::count_if(
        connections, [&](const auto& entry) { return entry.second.address == address; });
    const auto of_address = lowest([&](const connection& each) {
      return each.address == address ? each.used.waiting_since : std::nullopt;
    });
    if (count > max_per_address && of_address) return of_address;
    if (connections.size() <= max_total) return std::nullopt;
    return lowest([](const connection& each) { return each.used.waiting_since; });
  }

  maybe_id largest(maybe_id spared) const {
    maybe_id best;
    std::uint64_t bytes = 1;
    for (const auto& [id, each] : connections) {
      if (id == spared || !each.used.waiting_since || each.used.bytes < bytes) continue;
      best = id;
      bytes = each.used.bytes;
    }
    return best;
  }

  std::map<connection_id, connection> connections;
};

TEST(http_connection_table, chooses_the_same_connections_as_a_search_over_all) {
  constexpr std::uint64_t seed = 3;
  SCOPED_TRACE(testing::Message() << "seed " << seed);
  std::mt19937_64 random(seed);
  const auto random_time = [&] { return time_point{} + duration(1 + random() % 5); };
  connection_table table;
  connection_model model;
  for (int step = 0; step < 3000; ++step) {
    const connection_id id = random() % 6;
    const auto [entry, is_new] = model.connections.try_emplace(id);
    auto& [address, used] = entry->second;
    if (is_new) table.add(id, address = random() % 2 == 0 ? "a" : "b");
    used = {.waiting_since = random_time(), .bytes = random() % 4, .deadline = random_time()};
    if (random() % 2 == 0) used.waiting_since.reset();
    table.update(id, used);
    ASSERT_EQ(table.excess_connection(address, 2, 4), model.excess(address, 2, 4)) << step;
    if (random() % 3 == 0) {
      table.remove(id);
      model.connections.erase(id);
    }
    const auto now = random_time();
    ASSERT_EQ(table.overdue(now), model.overdue(now)) << step;
    ASSERT_EQ(table.largest(id), model.largest(id)) << step;
    ASSERT_EQ(table.largest({}), model.largest({})) << step;
    std::uint64_t bytes = 0;
    for (const auto& each : model.connections) bytes += each.second.used.bytes;
    ASSERT_EQ(table.bytes(), bytes) << step;
  }
}

TEST(http_connection_table, forgets_an_address_with_its_last_connection) {
  connection_table table;
  table.add(1, "a");
  EXPECT_EQ(table.addresses(), 1U);
  table.remove(1);
  EXPECT_EQ(table.addresses(), 0U);
}

TEST(http_request_slots, each_limit_is_exact_and_a_rejection_takes_nothing) {
  constexpr request_slots::limits max{.per_client = 2, .total = 3, .body_bytes = 10};
  request_slots slots;
  EXPECT_FALSE(slots.acquire({1}, 4, max));
  EXPECT_FALSE(slots.acquire({1}, 0, max));
  EXPECT_EQ(slots.acquire({1}, 0, max).code, errc::rate_limited);
  EXPECT_TRUE(slots.acquire({2}, 7, max).text.ends_with("(http.buffer_bytes)"));
  EXPECT_FALSE(slots.acquire({2}, 6, max));
  EXPECT_TRUE(slots.acquire({2}, 0, max).text.ends_with("(http.max_requests)"));
  slots.release({1}, 4);
  slots.release({2}, 6);
  EXPECT_THROW(slots.release({2}, 0), std::out_of_range);
  EXPECT_EQ(slots.used(), 1U);
  EXPECT_FALSE(slots.acquire({1}, 10, max));
}

http_route route_at(std::string method, std::string path) {
  return {.method = std::move(method),
          .path = std::move(path),
          .name = "a",
          .description = "",
          .max_time = 1ns,
          .handler = [](auto, auto) {}};
}

TEST(http_route_table, a_path_has_one_route_for_each_method) {
  const std::string path = "/aZ09/-._~";
  route_table table;
  for (const auto* method : {"POST", "GET", "PUT", "PATCH", "DELETE"}) {
    ASSERT_EQ(table.add(route_at(method, path)), error{});
    EXPECT_EQ(table.find(method, path)->method, method);
  }
  EXPECT_EQ(table.explain_missing(path).headers,
            (http_fields{{"Allow", "POST, GET, HEAD, PUT, PATCH, DELETE"}}));
}

TEST(http_route_table, a_required_parameter_must_be_there_and_each_value_must_be_a_choice) {
  auto route = route_at("POST", "/a");
  const auto problem = [&](http_fields parameters) {
    return check_parameters(route, {.parameters = std::move(parameters)}).text;
  };
  EXPECT_EQ(problem({{"x", ""}}), "parameter \"x\": it is not known; there are none");
  route.method = "GET";
  route.parameters = {{.name = "mode", .description = "", .choices = {"on"}},
                      {.name = "id", .description = "The item.", .required = true}};
  EXPECT_EQ(problem({{"id", ""}}), "");
  EXPECT_EQ(problem({{"mode", "on"}}), "parameter \"id\": it is missing. The item.");
  EXPECT_EQ(problem({{"x", ""}, {"mode", "on"}, {"mode", "off"}}),
            "parameter \"mode\": expected one of on");
}

TEST(http_route_table, the_description_of_a_part_of_the_path_is_no_parameter_of_the_query) {
  auto route = route_at("POST", "/a/{id}");
  route.parameters = {{.name = "{id}", .description = "The item.", .required = true}};
  EXPECT_EQ(check_parameters(route, {}).text, "");
  EXPECT_EQ(check_parameters(route, {.parameters = {{"{id}", "7"}}}).text,
            "parameter \"{id}\": it is not known; there are none");
}

}  // namespace
}  // namespace troupe::http
