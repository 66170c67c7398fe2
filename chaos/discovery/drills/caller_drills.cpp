// What docs/guides/services.md, docs/reference/http.md and docs/guides/sla.md promise to those who call a node.

#include <set>
#include <stdexcept>

#include "chaos/discovery/drills/drills.hpp"

namespace troupe::chaos {

namespace {

void check_bad_requests(node_session& node) {
  auto request = node.new_request();
  request.budget = 0ns;
  node.expect_equal(node.ask(request).kind(), "deadline_exceeded",
                    "the answer to a request without time");
  request.budget = duration::max();
  node.expect_equal(node.count_answers({node.send(request)})["whole"], 1,
                    "the number of whole answers to a request with endless time");
  request = node.new_request();
  auto damaged = std::make_shared<traffic_group>(*request.input);
  damaged->bytes.pop_back();
  request.input = damaged;
  node.expect_equal(node.ask(request).kind(), "bad_input", "the answer about a damaged input");
  request.input = nullptr;
  node.expect_equal(node.ask(request).kind(), "bad_input", "the answer about no input");
}

void check_throwing_callback(node_session& node) {
  const auto count_logged = [&] {
    auto warnings = node.node().observed().warnings;
    return warnings["callback_threw"];
  };
  const auto logged = count_logged();
  const auto events = node.world().history().events.size();
  const auto request = node.new_request();
  for (int round = 0; round < 2; ++round) {  // The second answer may come from a cache.
    node.node().core().discover(
        request, [](const discovery_outcome&) { throw std::runtime_error("a careless caller"); });
    node.wait(20ms);
  }
  node.expect_equal(count_logged() - logged, 2, "the number of callbacks in the log that threw");
  node.expect(node.world().history().events.size() == events,
              "a callback that throws ends no actor");
  node.expect(node.page("GET /health?deep=true").at("open_requests") == 0,
              "a request whose callback has thrown is not open");
}

/// A pcap file of raw IPv4 packets, with one UDP message for each of so many ports from 20000 on.
std::string capture_with_groups(rng& random, std::uint32_t groups) {
  std::string file;
  const auto add_words = [&](std::initializer_list<std::uint32_t> words) {
    for (const auto word : words) {
      for (int shift = 24; shift >= 0; shift -= 8) file += static_cast<char>(word >> shift);
    }
  };
  add_words({0xa1b2c3d4, 0x00020004, 0, 0, 65535, 101});
  for (std::uint32_t group = 0; group < groups; ++group) {
    add_words({1, group, 32, 32});
    add_words({0x45000020, 0, 0x40110000, 0x0a000001, 0x0a000002});
    add_words({((50000 + group) << 16U) | (20000 + group), 12U << 16U,
               static_cast<std::uint32_t>(random())});
  }
  return file;
}

socket_ptr upload(node_session& node, std::uint32_t groups, const std::string& query) {
  return node.open(http_text("POST /v1/discover?use_cache=false" + query,
                             "Content-Type: application/vnd.tcpdump.pcap\r\n",
                             capture_with_groups(node.rng, groups)));
}

void check_groups(node_session& node) {
  constexpr std::uint32_t parallel_groups = 32;
  constexpr double deadline_ms = 2000;
  const bool may_reject_groups = node.settings.compute.waiting_limit < 100;
  const auto groups = parallel_groups + static_cast<std::uint32_t>(node.rng.between(1, 4));
  const auto results_of = [&](const socket_ptr& socket) {
    const auto reply = node.reply_on(socket);
    node.node().port().leave(socket);
    node.expect_equal(reply.status, 200, "the status of a capture with many groups");
    return nlohmann::json::parse(reply.body).at("results");
  };
  const auto all = results_of(upload(node, groups, "&deadline_ms=2000"));
  node.expect_equal(static_cast<double>(all.size()), groups, "the number of groups in the answer");
  bool has_rejections = may_reject_groups;
  for (std::size_t index = 0; index < all.size(); ++index) {
    // Admission rejects a part of such a burst if earlier requests were slow. That makes room at once.
    if (!all[index].contains("result")) {
      node.expect(all[index].at("error").at("code") == "overloaded",
                  "only overload keeps a group from its result: " + all[index].dump());
      has_rejections = true;
      continue;
    }
    if (has_rejections && index >= parallel_groups) continue;
    const double budget_ms = all[index].at("result").at("budget_ms");
    node.expect(index < parallel_groups ? budget_ms == deadline_ms : budget_ms < deadline_ms,
                "all groups share the deadline of their request");
  }
  const auto chosen = results_of(upload(node, 3, "&group=UDP/20000&group=UDP/20002"));
  node.expect_equal(static_cast<double>(chosen.size()), 2, "the number of groups that were chosen");

  node.wait(1s);
  const auto executions = node.stage(stage_id::classifier).executions;
  const auto abandoned = upload(node, 2 * parallel_groups, "&deadline_ms=2000");
  node.node().port().leave(abandoned);
  node.wait(2s);
  node.expect(may_reject_groups || node.stage(stage_id::classifier).executions - executions <
                                       3 * parallel_groups / 2,
              "groups that wait are not begun for a client that has left");
  node.expect(abandoned->is_closed, "the connection of a client that has left is closed");
}

}  // namespace

void drill_callers(node_session& node) {
  check_bad_requests(node);
  check_throwing_callback(node);
  check_groups(node);
}

void drill_deadlines(node_session& node) {
  const auto window = node.settings.sla.window;
  if (window > 1min) return;  // Idle nodes cost time as well.
  const auto expect_ratio = [&](double ratio, std::string_view moment) {
    node.expect_equal(node.metrics().sum("troupe_sla_in_time_share"), ratio,
                      concat({"the fraction of answers in time ", moment}));
    node.expect_equal(node.health()["deadlines"],
                      ratio >= node.settings.sla.objective ? "healthy" : "degraded",
                      concat({"the health of the deadlines ", moment}));
  };
  node.wait(window + 1s);
  expect_ratio(1, "on an idle node");
  const auto good = node.rng.between(1, 5);
  const auto failed = node.rng.between(1, 3);
  auto& stage = node.stage(stage_id::statistics);
  for (auto left = good; left > 0; --left) node.ask(node.new_strict_request());
  stage.fixed_error = {errc::statistics_failed, "nothing can be said about this input"};
  for (auto left = failed; left > 0; --left) node.ask(node.new_strict_request());
  stage.fixed_error = {};
  node.ask({});  // A request without input is its caller's fault, and does not count.
  auto hopeless = node.new_request();
  hopeless.budget = 0ns;
  node.ask(hopeless);
  node.wait(1s);
  const auto ratio = static_cast<double>(good) / static_cast<double>(good + failed + 1);
  expect_ratio(ratio, "after failures");
  if (node.rng.chance(0.5))
    node.world().actors().kill({node.number(), "sla/deadlines", actor_kind::monitor});
  node.wait(window - window / 60 - 1s - 100ms);
  expect_ratio(ratio, "at the end of the window");
  node.wait(window / 60 + 1s);
  expect_ratio(1, "when the failures have left the window");
}

}  // namespace troupe::chaos
