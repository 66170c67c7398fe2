#include <gtest/gtest.h>
#include <troupe/rng.hpp>

#include <algorithm>
#include <deque>
#include <functional>

#include "actors/modules/tracing/root_cause.hpp"
#include "actors/modules/tracing/surge.hpp"
#include "tests/actors/modules/tracing/span_maker.hpp"
#include "tests/support/contains.hpp"

namespace troupe::tracing {
namespace {

using namespace std::chrono_literals;

/// One call of a request. Without a fault it has 2 ms on its way and 4 ms of work.
struct planned_call {
  std::string caller;  // empty for the root
  std::string callee;
  int request = 0;
  int way_ms = 2;
  int work_ms = 4;
  std::string route = "GET /";
  std::string node = {};
  std::string version = {};
  bool fails = false;
  bool is_reached = true;  // Otherwise only the caller has a span.
  errc code_of_client = errc::none;
  std::uint16_t status = 0;
  attribute_list attributes = {};

  [[nodiscard]] bool touches(std::string_view service) const {
    return caller == service || callee == service;
  }
};

/// Spans as an SDK writes them. "shop" calls "ads", "cart" and "stock"; "cart" calls "stock" and "bank".
class a_traced_shop : public testing::Test {
 protected:
  using fault = std::function<void(planned_call&)>;

  /// 300 requests, one in each `period`.
  root_cause analyse(const fault& harm, const std::vector<cluster_event>& events = {}) {
    spans_.clear();
    for (int request = 0; request < count_; ++request) {
      duration now = 1h + request * period_;
      call({.caller = "", .callee = "shop", .request = request}, 0, nullptr, harm, now);
    }
    return find_root_cause(assemble(spans_), events);
  }

  std::string first(const fault& harm) {
    const root_cause found = analyse(harm);
    return found.is_known() ? found.suspects[0].service : "";
  }

  static fault slow(const std::string& service, int from, int to, int work_ms = 200) {
    return [=](planned_call& each) {
      if (each.callee == service && each.request >= from && each.request < to)
        each.work_ms = work_ms;
    };
  }

  int count_ = 300;
  duration period_ = 1s;

 private:
  span begin(const operation& source, int request, std::uint64_t parent, duration now) {
    span out{.trace = numbered_trace(static_cast<std::uint64_t>(request) + 1),
             .parent = parent,
             .start = now,
             .source = &operations_.emplace_back(source),
             .parent_at = parent == 0 ? parent_place::none : parent_place::node};
    out.trace.position.span = operations_.size();
    return out;
  }

  // NOLINTNEXTLINE(misc-no-recursion): it is three deep
  bool call(planned_call plan, std::uint64_t parent, const std::shared_ptr<const resource>& from,
            const fault& harm, duration& now) {
    static const std::multimap<std::string, std::string> callees{
        {"shop", "ads"}, {"shop", "cart"}, {"shop", "stock"}, {"cart", "stock"}, {"cart", "bank"}};
    harm(plan);
    span client = begin({.name = plan.callee, .kind = span_kind::client, .process = from},
                        plan.request, parent, now);
    now += plan.way_ms * 1ms;
    if (plan.is_reached) {
      const auto process =
          std::make_shared<const resource>(resource{plan.callee, plan.node, plan.version});
      span server = begin({.name = plan.route, .kind = span_kind::server, .process = process},
                          plan.request, from ? client.id() : 0, now);
      now += plan.work_ms * 1ms;
      for (auto [next, end] = callees.equal_range(plan.callee); next != end && !plan.fails; ++next)
        plan.fails =
            call({plan.callee, next->second, plan.request}, server.id(), process, harm, now);
      server.end = now;
      server.code = plan.fails ? errc::internal : errc::none;
      spans_.push_back(server);
    }
    client.end = now;
    client.code = plan.fails ? errc::internal : plan.code_of_client;
    client.status = plan.status;
    client.details =
        std::make_shared<const span_details>(span_details{.attributes = plan.attributes});
    if (from) spans_.push_back(client);
    return client.has_failed();
  }

  std::deque<operation> operations_;
  std::vector<span> spans_;
};

TEST_F(a_traced_shop, a_slowdown_is_found_at_any_place_of_the_time) {
  EXPECT_EQ(first(slow("cart", 0, 0)), "");
  for (const auto& [from, to] :
       {std::pair(0, 30), {140, 170}, {270, 300}, {20, 300}, {5, 300}, {0, 295}}) {
    const suspect found = analyse(slow("cart", from, to)).suspects.at(0);
    EXPECT_TRUE(found.is_cause &&
                found.evidence.starts_with("cart was slow, with 200 ms instead of 4 ms;"))
        << found.evidence;
    EXPECT_EQ(found.slow_requests, to - from);
    EXPECT_EQ(std::chrono::floor<std::chrono::seconds>(found.since.time_since_epoch()),
              1h + from * 1s);
    EXPECT_EQ(found.last_seen - found.since, (to - from - 1) * 1s + 212ms);
    EXPECT_EQ(std::pair(found.has_start, found.is_over), std::pair(from > 0, to < 300));
  }
}

TEST_F(a_traced_shop, one_slow_request_is_no_cause_however_long_it_takes_but_two_are) {
  for (const int request : {0, 150, 299}) {
    for (const int work_ms : {6000, 11'000, 200'000}) {
      const root_cause found = analyse(slow("bank", request, request + 1, work_ms));
      EXPECT_TRUE(found.suspects.empty()) << found.summary;
    }
  }
  EXPECT_EQ(first(slow("bank", 298, 300, 11'000)), "bank");
}

TEST_F(a_traced_shop, slow_requests_far_apart_do_not_make_each_other_a_cause) {
  EXPECT_EQ(first([](planned_call& each) {
              if (each.callee == "bank" && each.request % 299 == 0) each.work_ms = 11'000;
            }),
            "");
}

TEST_F(a_traced_shop, a_cause_with_a_start_does_not_hide_that_no_healthy_period_is_known) {
  const root_cause found = analyse([](planned_call& each) {
    slow("ads", 0, 300, 500)(each);
    slow("cart", 100, 200)(each);
  });
  ASSERT_TRUE(found.is_known() && found.suspects[0].has_start);
  EXPECT_TRUE(found.comparison.starts_with("There is no healthy period")) << found.comparison;
  EXPECT_EQ(found.times.at(0).where, "ads");
}

TEST_F(a_traced_shop, a_shared_link_is_a_cause_only_without_a_greater_one) {
  const fault slow_link = [](planned_call& each) {
    if (each.callee == "bank" && each.request >= 150) each.way_ms = 300;
  };
  EXPECT_EQ(first(slow_link), "bank");
  const root_cause found = analyse([&](planned_call& each) {
    slow_link(each);
    if (each.callee == "cart" && each.request >= 20) each.work_ms = 600;
  });
  EXPECT_EQ(found.suspects.at(0).service, "cart");
  EXPECT_EQ(std::ranges::count(found.suspects, true, &suspect::is_cause), 1);
}

TEST_F(a_traced_shop, a_time_must_double_with_ten_milliseconds_added_to_both_sides) {
  EXPECT_EQ(first(slow("cart", 150, 300, 17)), "");
  EXPECT_EQ(first(slow("cart", 150, 300, 18)), "cart");
}

TEST_F(a_traced_shop, a_stall_of_less_than_ten_seconds_is_shown_but_is_no_cause) {
  const root_cause brief = analyse(slow("cart", 100, 110));
  EXPECT_FALSE(brief.is_known());
  EXPECT_TRUE(contains(brief.summary, "cart stalled briefly")) << brief.summary;
  EXPECT_EQ(first(slow("cart", 100, 111)), "cart");
  EXPECT_TRUE(
      contains(analyse(slow("cart", 295, 300)).summary, "cart was slow in its latest requests"));
}

TEST_F(a_traced_shop, three_very_slow_visits_of_a_rare_service_are_enough) {
  count_ = 12;
  period_ = 20s;
  EXPECT_EQ(first(slow("bank", 9, 12, 2000)), "bank");
  EXPECT_EQ(first(slow("bank", 9, 12, 20)), "");
}

TEST_F(a_traced_shop, slow_visits_that_are_spread_evenly_name_no_cause) {
  for (std::uint64_t seed = 1; seed <= 5; ++seed) {
    rng random(seed);
    EXPECT_EQ(first([&](planned_call& each) { each.work_ms = random.chance(0.2) ? 100 : 4; }), "")
        << seed;
  }
}

TEST_F(a_traced_shop, more_calls_of_a_slow_operation_are_no_slowdown_but_names_with_ids_hide_none) {
  const auto with_routes = [](int count) {
    return [=](planned_call& each) {
      slow("cart", 150, 300)(each);
      each.route = std::to_string(each.request * count / 300);
    };
  };
  EXPECT_EQ(first(with_routes(2)), "");
  EXPECT_EQ(first(with_routes(300)), "cart");
}

TEST_F(a_traced_shop, what_all_links_of_a_service_share_belongs_to_it) {
  for (const std::string service : {"shop", "ads", "cart", "stock", "bank"}) {
    const root_cause found = analyse([&](planned_call& each) {
      if (each.touches(service) && each.request >= 150) each.way_ms = 100;
    });
    ASSERT_EQ(found.suspects.size(), 1U) << service;
    EXPECT_EQ(found.suspects[0].service, service);
    EXPECT_EQ(found.suspects[0].path.front(), service);
  }
}

TEST_F(a_traced_shop, a_service_with_more_links_than_may_vote_still_gets_what_they_share) {
  count_ = 600;
  const root_cause found = analyse([](planned_call& each) {
    if (each.callee == "cart") each.node = std::to_string(each.request % 300);
    if (each.touches("cart") && each.request >= 300) each.way_ms = 100;
  });
  ASSERT_EQ(found.suspects.size(), 1U);
  EXPECT_EQ(found.suspects[0].service, "cart");
}

TEST_F(a_traced_shop, calls_that_wait_in_front_of_a_service_belong_to_it) {
  EXPECT_EQ(first([](planned_call& each) {
              if (each.callee == "cart") each.node = std::to_string(each.request % 10);
              if (each.callee == "cart" && each.request >= 150) each.way_ms = 100;
            }),
            "cart");
}

TEST_F(a_traced_shop, one_of_many_instances_is_named_with_its_node) {
  const root_cause found = analyse([](planned_call& each) {
    if (each.callee == "cart") each.node = std::to_string(each.request % 10);
    if (each.touches("cart") && each.request % 10 == 3 && each.request >= 150) each.way_ms = 60;
  });
  ASSERT_EQ(found.suspects.size(), 1U);
  EXPECT_TRUE(found.summary.starts_with("cart on 3 was slow")) << found.summary;
}

TEST_F(a_traced_shop, what_all_links_to_a_node_share_belongs_to_its_services) {
  const root_cause found = analyse([](planned_call& each) {
    const auto node_of = [](const std::string& name) {
      return name == "shop" || name == "ads" ? "n1" : "n2";
    };
    each.node = node_of(each.callee);
    if (each.caller == "shop" && each.callee != "ads" && each.request >= 150) each.way_ms = 100;
  });
  ASSERT_EQ(found.suspects.size(), 2U);
  EXPECT_TRUE(found.summary.ends_with("look at n2, where it also hit " + found.suspects[1].service))
      << found.summary;
}

TEST_F(a_traced_shop, a_bad_version_does_not_point_to_its_node) {
  const root_cause found = analyse([](planned_call& each) {
    each.node = each.callee == "shop" ? "n1" : "n2";
    slow("ads", 100, 300)(each);
    if (each.callee != "cart") return;
    each.version = each.request % 20 == 0 ? "2.0" : "1.0";
    each.fails = each.version == "2.0";
  });
  ASSERT_EQ(found.suspects.size(), 2U);
  for (const suspect& each : found.suspects) {
    EXPECT_TRUE(each.is_cause && each.node == "n2") << each.evidence;
    EXPECT_EQ(each.evidence.find("look at"), std::string::npos) << each.evidence;
  }
}

TEST_F(a_traced_shop, a_lost_member_without_services_is_named_once) {
  const cluster_event loss{
      cluster_event::kind::member_lost, "spare", {}, "was lost", 2h, "is down"};
  const root_cause found = analyse([](planned_call& /*unharmed*/) {}, {loss});
  EXPECT_TRUE(found.summary.starts_with("spare is down; ")) << found.summary;
}

TEST_F(a_traced_shop, a_version_is_compared_with_the_others_and_named_with_its_rollout) {
  for (const bool fails : {false, true}) {
    const auto canary = [&](planned_call& each) {
      if (each.callee != "cart") return;
      each.version = each.request % 20 == 0 ? "2.0" : "1.0";
      each.fails = fails && each.version == "2.0";
      each.work_ms = !fails && each.version == "2.0" ? 100 : 4;
    };
    const root_cause found = analyse(canary, {{.services = {"cart"}, .text = "rollout of cart"}});
    EXPECT_TRUE(found.is_known() && found.summary.starts_with("cart, version 2.0, ") &&
                found.summary.ends_with("; rollout of cart"))
        << found.summary;
  }
}

TEST_F(a_traced_shop, new_failures_outrank_slowness_and_steady_ones_only_harmless_slowness) {
  const auto with_failures_from = [&](int from, int period) {
    return [=](planned_call& each) {
      slow("ads", 100, 300)(each);
      each.fails = each.callee == "bank" && each.request >= from && each.request % period == 0;
    };
  };
  EXPECT_EQ(first(with_failures_from(250, 2)), "bank");
  EXPECT_EQ(first(with_failures_from(0, 4)), "ads");
  EXPECT_EQ(first([&](planned_call& each) {
              with_failures_from(0, 4)(each);
              if (each.caller.empty()) each.work_ms = 2000;
            }),
            "bank");
}

TEST_F(a_traced_shop, a_callee_without_spans_is_named_from_other_traces_or_by_its_address) {
  const auto gone_from = [](int from, const attribute_list& attributes) {
    return [=](planned_call& each) {
      if (each.callee != "bank") return;
      each.attributes = attributes;
      each.is_reached = each.request < from;
      each.fails = !each.is_reached;
    };
  };
  EXPECT_EQ(analyse(gone_from(200, {})).suspects.at(0).path,
            (std::vector<std::string>{"bank", "cart", "shop"}));
  EXPECT_EQ(first(gone_from(200, {{"server.address", "10.0.0.7"}})), "bank");
  EXPECT_EQ(
      first(gone_from(0, {{"server.address", "10.0.0.7"}, {"server.port", std::int64_t{80}}})),
      "10.0.0.7:80");
  EXPECT_EQ(first(gone_from(0, {{"url.full", "https://me:secret@pay.example/a@b"}})),
            "pay.example");
  for (const char* address :
       {"pg://me:secret@db:5432/x", "me:secret@db:5432", "jdbc:sql://db:5432;password=secret"})
    EXPECT_EQ(first(gone_from(0, {{"peer.address", address}})), "db:5432");
  EXPECT_EQ(first(gone_from(0, {{"server.address", "/run/db.sock"}})), "/run/db.sock");
  EXPECT_EQ(first(gone_from(0, {{"server.address", "ads.shop.svc"}})), "ads");
  EXPECT_EQ(first(gone_from(0, {})), "cart");
}

TEST_F(a_traced_shop, a_status_of_429_belongs_to_the_callee_although_its_span_has_not_failed) {
  const root_cause found = analyse([](planned_call& each) {
    if (each.callee != "bank" || each.request < 200) return;
    each.status = 429;
    each.code_of_client = errc::internal;
  });
  EXPECT_TRUE(found.summary.starts_with("bank rejected calls; 100 failures")) << found.summary;
}

TEST_F(a_traced_shop, a_callee_whose_spans_end_is_a_cause_only_if_its_calls_have_changed) {
  const auto unseen_with = [](int way_ms) {
    return [=](planned_call& each) {
      each.work_ms = 100;
      each.is_reached = each.callee != "bank" || each.request < 200;
      if (!each.is_reached) each.way_ms = way_ms;
    };
  };
  EXPECT_EQ(first(unseen_with(102)), "");
  EXPECT_EQ(first(unseen_with(1)), "bank");
  EXPECT_EQ(first(unseen_with(900)), "bank");
  const auto with_cache = [](planned_call& each) {
    each.is_reached = each.callee != "bank" || each.request % 3 != 0;
  };
  EXPECT_EQ(first(with_cache), "");
}

TEST_F(a_traced_shop, a_lost_member_comes_before_slowness_only_if_the_traces_have_reached_it) {
  const auto order_with = [&](const std::string& node) {
    const cluster_event loss{cluster_event::kind::member_lost, node, {"bank"}, "was lost", 2h};
    const auto harm = [](planned_call& each) {
      each.node = each.callee + "-node";
      slow("ads", 100, 300)(each);
    };
    const root_cause found = analyse(harm, {loss});
    return found.suspects.at(0).node + " " + found.suspects.at(1).node;
  };
  EXPECT_EQ(order_with("bank-node"), "bank-node ads-node");
  EXPECT_EQ(order_with("spare-node"), "ads-node spare-node");
}

TEST_F(a_traced_shop, a_lost_member_is_named_although_a_second_one_explains_its_failures) {
  const auto harm = [](planned_call& each) {
    if (each.callee == "shop" || each.callee == "cart") each.node = "n0";
    each.fails = (each.callee == "ads" && each.request >= 100 && each.request < 200) ||
                 (each.callee == "bank" && each.request >= 200 && each.request < 250);
    if (each.callee != "cart" || each.request < 250) return;
    each.status = 429;
    each.code_of_client = errc::internal;
  };
  const auto lost = cluster_event::kind::member_lost;
  const root_cause found = analyse(harm, {{lost, "n1", {"bank"}, "was lost", 1h},
                                          {lost, "n2", {"ads", "bank"}, "was lost", 1h}});
  ASSERT_EQ(found.suspects.size(), 2U);
  EXPECT_EQ(found.suspects[0].node, "n2");
  EXPECT_EQ(found.suspects[1].evidence, "bank on n1 was lost; 50 failures follow from it");
}

TEST_F(a_traced_shop, a_lost_member_does_not_explain_failures_on_another) {
  const auto harm = [](planned_call& each) {
    if (each.callee != "bank") return;
    each.node = each.request < 200 && each.request % 2 == 0 ? "n2" : "n1";
    each.fails = each.request >= 250;
  };
  const root_cause found =
      analyse(harm, {{cluster_event::kind::member_lost, "n2", {"bank"}, "was lost", 2h}});
  EXPECT_TRUE(found.summary.starts_with("bank on n1 failed") &&
              found.summary.ends_with("; on n2 it was lost"))
      << found.summary;
}

TEST(a_surge, has_its_exact_ends_and_the_odds_of_the_weights) {
  std::vector<trial> trials(100, {.weight = 10});
  for (const std::size_t index : {5U, 40U, 41U, 42U, 44U, 45U}) trials[index] = {.is_bad = true};
  const surge found = std::ranges::max(find_surges(trials), {}, &surge::surprise);
  EXPECT_EQ(std::tuple(found.first, found.last, found.count), std::tuple(40U, 45U, 5U));
  EXPECT_DOUBLE_EQ(found.odds_ratio, 5.0 / 10 * 930);
}

}  // namespace
}  // namespace troupe::tracing
