// How the members of groups are added, restarted and removed, in virtual time.

#include <troupe/caf.hpp>

#include "tests/runtime/service/virtual_node.hpp"

namespace troupe::test {
namespace {

using namespace std::chrono_literals;
using times = std::vector<duration>;

const auto identity = [](const int& value) { return value; };

class group_members : public virtual_node {
 protected:
  /// Tries to add a member of each kind, and returns the texts of the exceptions.
  template <class Exception>
  static texts add_each_kind(group& parent, const std::string& name) {
    return {thrown_by<Exception>([&] { parent.add_function(name, identity); }),
            thrown_by<Exception>([&] { parent.every(1s, name, [] {}); }),
            thrown_by<Exception>([&] { parent.add_group(name); }),
            thrown_by<Exception>([&] { add_actor(parent, name, spawn_echo); })};
  }
  texts objective_names() {
    texts names;
    for (const auto& status : host_->node_parts.objectives->statuses()) {
      names.push_back(status->definition.name);
    }
    return names;
  }
};

TEST_F(group_members, a_name_has_at_most_100_letters_digits_hyphens_and_underscores) {
  services_.add_group("aZ09-_");
  services_.add_group(std::string(100, 'x'));
  const std::string too_long(101, 'x');
  EXPECT_EQ(add_each_kind<std::invalid_argument>(services_, too_long),
            texts(4, "'" + too_long +
                         "' cannot be a name in the supervision tree: use letters, digits, '-' and "
                         "'_', at most 100"));
}

TEST_F(group_members, a_name_is_taken_for_all_kinds_of_members_but_only_in_its_group) {
  auto shop = services_.add_group("shop");
  const auto first = shop.add_function("a", identity);
  EXPECT_EQ(add_each_kind<std::invalid_argument>(shop, "a"),
            texts(4, "there is already a member 'a' in services/shop"));
  EXPECT_EQ(*send(first, 1), "1");
  EXPECT_EQ(*send(services_.add_function("a", identity), 2), "2");
}

TEST_F(group_members, a_period_must_be_above_zero) {
  EXPECT_EQ(thrown_by<std::invalid_argument>([&] { services_.every(0s, "a", [] {}); }),
            "the period of a task must be above 0");
  EXPECT_EQ(thrown_by<std::invalid_argument>([&] { services_.add_group("a", {.period = 0s}); }),
            "the period of a group must be above 0");
  services_.add_group("a", {.period = 1ns});
  services_.every(1ns, "b", [] {});
  EXPECT_EQ(paths(), (texts{"a", "b"}));
}

TEST_F(group_members, nothing_is_added_or_removed_on_a_thread_that_must_not_block) {
  services_.add_group("a");
  host_->blocking_error = {errc::bad_input, "shared thread"};
  EXPECT_EQ(add_each_kind<std::logic_error>(services_, "b"), texts(4, "shared thread"));
  EXPECT_EQ(thrown_by<std::logic_error>([&] { services_.remove("a"); }), "shared thread");
  EXPECT_EQ(paths(), texts{"a"});
}

TEST_F(group_members, nothing_is_added_or_removed_while_the_node_stops) {
  services_.add_group("a");
  host_->lifecycle.begin_stop();
  EXPECT_EQ(add_each_kind<std::runtime_error>(services_, "b"), texts(4, "the node is stopping"));
  EXPECT_EQ(thrown_by<std::runtime_error>([&] { services_.remove("a"); }), "the node is stopping");
  EXPECT_EQ(paths(), texts{"a"});
}

TEST_F(group_members, a_name_stays_free_if_its_group_was_down_when_it_was_added) {
  auto shop = services_.add_group("shop");
  kill("shop");
  EXPECT_EQ(add_each_kind<std::runtime_error>(shop, "a"),
            texts(4, "services/shop/a did not start: its supervisor does not run"));
  advance(120ms);
  EXPECT_EQ(*send(shop.add_function("a", identity), 1), "1");
}

TEST_F(group_members, a_member_stays_if_its_group_was_down_when_it_was_removed) {
  auto shop = services_.add_group("shop");
  const auto echo = shop.add_function("a", identity);
  kill("shop");
  EXPECT_EQ(thrown_by<std::runtime_error>([&] { shop.remove("a"); }),
            "its supervisor does not run");
  advance(120ms);
  EXPECT_EQ(*send(echo, 1), "1");
  shop.remove("a");
  EXPECT_EQ(paths(), texts{"shop"});
}

TEST_F(group_members, a_stuck_supervisor_gets_ten_seconds_for_the_start_and_for_the_removal) {
  unresponsive_ = {"services/shop"};
  auto shop = services_.add_group("shop");
  const auto begin = now();
  EXPECT_EQ(thrown_by<std::runtime_error>([&] { shop.add_group("a"); }),
            "services/shop/a did not start: its supervisor is stuck");
  EXPECT_EQ(now() - begin, 20s);
}

TEST_F(group_members, a_member_that_does_not_start_within_ten_seconds_is_taken_out_again) {
  auto shop = services_.add_group("shop", {.strategy = group_strategy::one_for_all});
  add_actor(shop, "first", spawn_echo, {.pause = 1min, .max_pause = 1min});
  kill("shop/first");
  const auto begin = now();
  EXPECT_EQ(thrown_by<std::runtime_error>([&] { shop.add_group("a"); }),
            "services/shop/a did not start: it takes too long");
  EXPECT_EQ(now() - begin, 10s);
  advance(2min);
  EXPECT_EQ(paths(), (texts{"shop", "shop/first"}));
}

TEST_F(group_members, a_group_that_is_added_during_a_restart_can_be_used_at_once) {
  auto shop = services_.add_group("shop", {.strategy = group_strategy::one_for_all});
  add_actor(shop, "first", spawn_echo, {.pause = 1s});
  kill("shop/first");
  EXPECT_EQ(*send(shop.add_group("inner").add_function("a", identity), 1), "1");
}

TEST_F(group_members, a_service_is_not_added_if_only_its_last_worker_cannot_be_created) {
  const auto make_worker = [](worker_context& context) {
    if (context.path.ends_with("worker-3")) throw std::runtime_error("no connection left");
    return identity;
  };
  EXPECT_EQ(thrown_by<std::runtime_error>(
                [&] { services_.add_workers("a", make_worker, {.workers = 3}); }),
            "services/a did not start: no connection left");
  EXPECT_EQ(paths(), texts{});
  EXPECT_EQ(*send(services_.add_workers("a", make_worker, {.workers = 2}), 1), "1");
}

TEST_F(group_members, a_removal_answers_the_open_requests) {
  const auto holding = add_holding("a", {.concurrent = 1, .idempotent = true});
  const auto running = send(holding, 1);
  const auto waiting = send(holding, 2);
  services_.remove("a");
  settle();
  EXPECT_EQ(*running, "stopping: the router was asked to stop");
  EXPECT_EQ(*waiting, *running);
  EXPECT_EQ(open_in_node(), 0U);
  EXPECT_EQ(requests_total("a", "failed"), 0);
}

TEST_F(group_members, the_handles_of_a_removed_group_do_not_reach_its_successor) {
  auto shop = services_.add_group("shop");
  const auto former = shop.add_function("a", identity);
  const auto former_router = actor_at("shop/a/router");  // keeps the ended actor in memory
  const auto former_supervisor = actor_at("shop");
  services_.remove("shop");
  services_.add_group("shop").add_function("a", identity);
  EXPECT_EQ(*send(former, 1), "unavailable: the service 'services/shop/a' does not run");
  EXPECT_EQ(thrown_by<std::runtime_error>([&] { shop.add_group("b"); }),
            "services/shop/b did not start: its supervisor does not run");
}

TEST_F(group_members, the_objective_of_a_service_is_the_fraction_of_its_good_requests) {
  auto shop = services_.add_group("shop");
  add_holding(shop, "a", {.objective = {.latency = 1ns, .target = 0.75}});
  add_holding(shop, "without");
  objective expected;
  expected.name = "services.shop.a";
  expected.metric = {"troupe_service_requests_total",
                     {{"service", "services/shop/a"}, {"outcome", "good"}}};
  expected.of = {"troupe_service_requests_total", {{"service", "services/shop/a"}}};
  expected.kind = metric_kind::counter;
  expected.by = aggregation::share;
  expected.target = 0.75;
  const auto statuses = host_->node_parts.objectives->statuses();
  ASSERT_EQ(statuses.size(), 1U);
  EXPECT_EQ(statuses[0]->definition, expected);
}

TEST_F(group_members, objectives_are_removed_with_their_service_or_with_a_group_above_it) {
  const service_options promised{.objective = {.latency = 1ns}};
  auto inner = services_.add_group("shop").add_group("inner");
  add_holding(inner, "a", promised);
  add_holding("b", promised);
  add_holding("c", promised);
  services_.remove("b");
  EXPECT_EQ(objective_names(), (texts{"services.shop.inner.a", "services.c"}));
  services_.remove("shop");
  EXPECT_EQ(objective_names(), texts{"services.c"});
}

TEST_F(group_members, only_enabled_breakers_of_present_services_are_listed) {
  auto shop = services_.add_group("shop");
  add_holding(shop, "nested");
  add_holding("disabled", {.breaker = {.enabled = false}});
  add_bare("direct");
  add_holding("removed");
  add_holding("top");
  services_.remove("removed");
  texts listed;
  services_.implementation()->visit_breakers(
      [&](const std::string& path, detail::breaker_gate&) { listed.push_back(path); });
  EXPECT_EQ(listed, (texts{"services/shop/nested", "services/top"}));
}

TEST_F(group_members, the_observer_learns_of_added_services_and_removed_members) {
  texts events;
  auto& observer = *services_.implementation()->environment().observer;
  observer.service_added = [&](const std::string& path, const auto& definition, const auto&) {
    events.push_back(path + " has " + std::to_string(definition.options.worker_count()));
  };
  observer.member_removed = [&](const std::string& path) { events.push_back(path + " is gone"); };
  host_->node_parts.settings.services = {{"other", "workers", "9"}, {"a", "workers", "2"}};
  auto shop = services_.add_group("shop");
  add_holding(shop, "a");
  shop.remove("a");
  EXPECT_EQ(events, (texts{"services/shop/a has 2", "services/shop/a is gone"}));
}

TEST_F(group_members, a_failed_add_restarts_neither_its_siblings_nor_its_group) {
  const auto make_worker = [](worker_context&) -> std::remove_const_t<decltype(identity)> {
    throw std::runtime_error("no connection");
  };
  const auto spawn = [](actor_context&) -> caf::actor {
    throw std::runtime_error("no connection");
  };
  auto shop =
      services_.add_group("shop", {.strategy = group_strategy::one_for_all, .max_restarts = 1});
  const auto open = send(add_holding(shop, "sibling"), 1);
  EXPECT_THROW(shop.add_workers("a", make_worker), std::runtime_error);
  EXPECT_THROW(shop.add_service(detail::bare_worker("a", make_worker, {})), std::runtime_error);
  EXPECT_THROW(add_actor(shop, "a", spawn), std::runtime_error);
  advance(1s);
  EXPECT_EQ(*open, "open");
  add_actor(shop, "a", spawn_echo);
  EXPECT_EQ(starts_of("shop/sibling"), 1U);
  kill("shop/a");
  advance(20s);
  EXPECT_EQ(starts_of("shop/sibling"), 2U);
  EXPECT_EQ(starts_of("shop"), 1U);
}

class member_restarts : public virtual_node {};

TEST_F(member_restarts, the_strategy_of_a_group_says_who_is_restarted_with_a_member) {
  const auto starts_with = [this](const std::string& name, group_strategy strategy) {
    auto parent = services_.add_group(name, {.strategy = strategy});
    for (const auto* member : {"z", "m", "a"}) add_actor(parent, member, spawn_echo);
    kill(name + "/m");
    return std::vector{starts_of(name + "/z"), starts_of(name + "/m"), starts_of(name + "/a")};
  };
  using counts = std::vector<std::size_t>;
  EXPECT_EQ(starts_with("one", group_strategy::one_for_one), (counts{1, 2, 1}));
  EXPECT_EQ(starts_with("all", group_strategy::one_for_all), (counts{2, 2, 2}));
  EXPECT_EQ(starts_with("rest", group_strategy::rest_for_one), (counts{1, 2, 2}));
}

TEST_F(member_restarts, a_group_is_restarted_after_more_than_its_restarts_within_its_period) {
  auto shop = services_.add_group("shop", {.max_restarts = 1, .period = 3s});
  add_actor(shop, "a", spawn_echo);
  kill("shop/a");
  advance(3s + 1ns);
  kill("shop/a");
  advance(3s - 1ns);
  EXPECT_EQ(starts_of("shop"), 1U);
  kill("shop/a");
  advance(120ms);
  EXPECT_EQ(starts_of("shop"), 2U);
  EXPECT_EQ(paths(), (texts{"shop", "shop/a"}));
}

TEST_F(member_restarts, services_and_groups_pause_from_100_ms_up_to_10_s_and_are_never_given_up) {
  add_holding("service");
  services_.add_group("group");
  for (const auto* path : {"service", "group"}) {
    duration nominal = 100ms;
    for (int restart = 0; restart < 12; ++restart) {
      EXPECT_TRUE(is_pause_of(nominal, pause_after_kill(path))) << path << " " << restart;
      nominal = std::min<duration>(2 * nominal, 10s);
    }
  }
  EXPECT_EQ(starts_of("service"), 13U);
}

TEST_F(member_restarts, a_worker_restarts_at_once_by_default_and_alone) {
  add_holding("a", {.workers = 2});
  add_bare("direct");
  for (int restart = 0; restart < 20; ++restart) {
    EXPECT_EQ(pause_after_kill("a/workers/worker-1"), 0s);
    EXPECT_EQ(pause_after_kill("direct"), 0s);
  }
  EXPECT_EQ(starts_of("direct"), 21U);
  EXPECT_EQ(starts_of("a/workers/worker-2"), 1U);
}

TEST_F(member_restarts, the_pause_of_a_worker_doubles_up_to_10_s_unless_it_is_longer_anyway) {
  add_holding("a", {.restarts = {.pause = 3s}});
  for (const auto nominal : {3s, 6s, 10s, 10s}) {
    EXPECT_TRUE(is_pause_of(nominal, pause_after_kill("a/workers/worker-1")));
  }
  add_holding("b", {.restarts = {.pause = 20s}});
  for (const auto nominal : {20s, 20s}) {
    EXPECT_TRUE(is_pause_of(nominal, pause_after_kill("b/workers/worker-1")));
  }
}

TEST_F(member_restarts, a_worker_that_cannot_be_created_again_is_tried_after_growing_pauses) {
  const auto begin = now();
  times attempts;
  const auto echo = services_.add_workers("a", [&](worker_context& context) {
    attempts.push_back(now() - begin);
    if (context.incarnation > 1 && context.incarnation < 12) throw std::runtime_error("down");
    return identity;
  });
  kill("a/workers/worker-1");
  EXPECT_EQ(describe(echo.call(7, 1min)), "7");
  EXPECT_EQ(attempts, (times{0ms, 0ms, 20ms, 60ms, 140ms, 300ms, 620ms, 1260ms, 2540ms, 5100ms,
                             10'220ms, 20'220ms}));
}

TEST_F(member_restarts, all_workers_are_restarted_after_too_many_restarts_within_the_period) {
  add_holding("a", {.workers = 2, .restarts = {.max_restarts = 1, .period = 3s}});
  kill("a/workers/worker-1");
  advance(3s + 1ns);
  kill("a/workers/worker-1");
  advance(3s - 1ns);
  EXPECT_EQ(starts_of("a/workers/worker-2"), 1U);
  kill("a/workers/worker-1");
  EXPECT_EQ(starts_of("a/workers/worker-2"), 2U);
  EXPECT_EQ(starts_of("a/router"), 1U);
}

TEST_F(member_restarts, a_new_router_gets_new_workers_and_keeps_the_objective) {
  const auto echo = services_.add_function("a", identity, {.objective = {.latency = 1s}});
  kill("a/router");
  EXPECT_EQ(starts_of("a/objective"), 1U);
  EXPECT_EQ(starts_of("a/workers/worker-1"), 2U);
  EXPECT_EQ(*send(echo, 1), "1");
}

}  // namespace
}  // namespace troupe::test
