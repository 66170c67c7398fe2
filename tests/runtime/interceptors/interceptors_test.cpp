// What interceptors see and can do, on real services in virtual time.

#include <optional>

#include "tests/runtime/interceptors/scripted.hpp"
#include "tests/runtime/service/virtual_node.hpp"
#include "tests/support/contains.hpp"

namespace troupe::test {
namespace {

using namespace std::chrono_literals;

class intercepted_service : public virtual_node {
 protected:
  interceptor_definition recorder(const std::string& name, int position) {
    const auto record = [this, name](const char* moment) {
      events_.push_back(moment + name);
      return interception::pass();
    };
    return playing(name,
                   {.before = [record](auto&) { return record("> "); },
                    .after = [record](auto&, auto&) { return record("< "); }},
                   position);
  }
  int_service add_with(script steps) {
    return add_holding("a", {.interceptors = {playing("guard", std::move(steps))}});
  }
  std::string problem_of(const service_options& options) {
    return thrown_by<std::invalid_argument>([&] { add_holding("a", options); });
  }
  double decisions(const std::string& decision) {
    return metric("troupe_interceptor_decisions_total{decision=\"" + decision +
                  R"(",interceptor="guard",target="services/a"})");
  }

  texts events_;
};

TEST_F(intercepted_service, they_run_by_position_with_those_of_the_node_first_and_then_backwards) {
  host_->node_parts.interceptors->definitions = {recorder("node 400", 400),
                                                 recorder("node 950", 950)};
  const auto target =
      add_holding("a", {.interceptors = {recorder("own 400", 400), recorder("own 1", 1)}});
  const auto outcome = send(target, 1);
  respond(0, 7);
  EXPECT_EQ(*outcome, "7");
  EXPECT_EQ(events_, (texts{"> own 1", "> node 400", "> own 400", "> node 950", "< node 950",
                            "< own 400", "< node 400", "< own 1"}));
}

TEST_F(intercepted_service, one_sees_the_target_the_attributes_the_request_and_the_response) {
  const auto target = add_with({.after = [this](const intercepted_call& call,
                                                const auto& response) {
    EXPECT_EQ(call.request<long>(), nullptr);
    EXPECT_EQ(response.template value<long>(), nullptr);
    EXPECT_EQ(call.deadline() - call.arrival(), 1min);
    EXPECT_EQ(call.now() - call.arrival(), 3ms);
    EXPECT_TRUE(call.ids().request && call.ids().trace != trace_id{} && response.was_accepted());
    events_ = {call.target().name, text_of_attributes(call.attributes()),
               std::to_string(*call.request<int>()),
               std::to_string(*response.template value<int>())};
    return interception::pass();
  }});
  send(target.with_attributes({"billing", "user-7", call_priority::urgent}), 5);
  advance(3ms);
  respond(0, 6);
  EXPECT_EQ(events_, (texts{"services/a", "billing|user-7|2", "5", "6"}));
}

TEST_F(intercepted_service, a_call_that_is_rejected_or_responded_to_reaches_no_worker) {
  const auto target = add_with({.before = [](intercepted_call& call) {
    return *call.request<int>() == 1 ? interception::respond(10)
                                     : interception::reject({errc::bad_input, "not this"});
  }});
  EXPECT_EQ(*send(target, 1), "10");
  EXPECT_EQ(*send(target, 2), "bad_input: not this");
  EXPECT_TRUE(send(target, 1, 0ns)->starts_with("deadline_exceeded"));
  EXPECT_TRUE(handled_.empty());
  EXPECT_EQ(decisions("responded"), 1);
  EXPECT_EQ(decisions("rejected"), 1);
  EXPECT_EQ(requests_total("a", "good"), 1);
  EXPECT_EQ(requests_total("a", "failed"), 1);
}

TEST_F(intercepted_service, a_value_and_an_error_can_replace_each_other) {
  const auto target = add_with({.after = [](const auto&, const call_response& response) {
    return response.failure() ? interception::respond(0)
                              : interception::reject({errc::too_large, "big"});
  }});
  const auto first = send(target, 1);
  const auto second = send(target, 2);
  respond(0, 5);
  respond(1, error{errc::internal, "broken"});
  EXPECT_EQ(*first, "too_large: big");
  EXPECT_EQ(*second, "0");
}

TEST_F(intercepted_service, a_delayed_call_goes_on_after_its_time_or_ends_at_its_deadline) {
  const auto target = add_with({.before = [](auto&) { return interception::delay(10ms); }});
  send(target, 1);
  const auto hasty = send(target, 2, 10ms);
  advance(10ms - 1ns);
  EXPECT_TRUE(handled_.empty());
  EXPECT_EQ(*hasty, "open");
  advance(1ns);
  EXPECT_EQ(handled_, std::vector{1});
  EXPECT_EQ(*hasty,
            "deadline_exceeded: the deadline passed while the call was at the interceptor 'guard'");
  EXPECT_EQ(decisions("delayed"), 2);
}

TEST_F(intercepted_service, a_held_call_is_resumed_once_and_ends_with_its_router) {
  std::vector<held_call> calls;
  const auto target = add_with({.before = [&](intercepted_call& call) {
    calls.push_back(call.handle());
    return interception::hold();
  }});
  const auto first = send(target, 1);
  calls[0].resume(interception::respond(4));
  settle();
  const auto second = send(target, 2);
  calls[0].resume(interception::respond(5));
  settle();
  EXPECT_EQ(*first, "4");
  EXPECT_EQ(*second, "open");
  kill("a/router");
  EXPECT_TRUE(second->starts_with("unavailable")) << *second;
  const auto third = send(target, 3);
  calls[0].resume();
  settle();
  EXPECT_TRUE(handled_.empty());
  services_.remove("a");
  EXPECT_TRUE(third->starts_with("stopping")) << *third;
  EXPECT_EQ(open_in_node(), 0U);
}

TEST_F(intercepted_service, one_that_throws_fails_only_that_call_and_is_logged) {
  const auto throw_at = [](int number, const intercepted_call& call) {
    if (*call.request<int>() == number) throw std::runtime_error("out of tea");
    return interception::pass();
  };
  const auto guard =
      playing("guard", {.before = [&](auto& call) { return throw_at(1, call); },
                        .after = [&](auto& call, auto&) { return throw_at(2, call); }});
  const auto target = add_holding(
      "a",
      {.breaker = {.minimum_calls = 1}, .bulkhead = {.concurrent = 1}, .interceptors = {guard}});
  const std::string crashed = "crashed: the interceptor 'guard' of services/a threw: out of tea";
  EXPECT_EQ(*send(target, 1), crashed);
  EXPECT_TRUE(contains(log_->lines().back(), "interceptor_failed interceptor=guard"));
  const auto second = send(target, 2);
  respond(0, 2);
  EXPECT_EQ(*second, crashed);
  const auto third = send(target, 3);
  respond(1, 3);
  EXPECT_EQ(*third, "3");
  EXPECT_EQ(starts_of("a/router"), 1U);
  EXPECT_EQ(decisions("threw"), 2);
}

TEST_F(intercepted_service, a_decision_that_cannot_be_executed_is_an_error_that_names_it) {
  const auto target = add_with({.before =
                                    [](intercepted_call& call) {
                                      if (*call.request<int>() == 1)
                                        return interception::respond(1.5);
                                      return *call.request<int>() == 2 ? interception::reject({})
                                                                       : interception::pass();
                                    },
                                .after = [](auto&, auto&) { return interception::hold(); }});
  EXPECT_TRUE(
      contains(*send(target, 1), "'guard' of services/a responded with a value of another type"));
  EXPECT_TRUE(contains(*send(target, 2), "rejected the call without an error code"));
  const auto third = send(target, 3);
  respond(0, 3);
  EXPECT_TRUE(contains(*third, "tried to delay a response"));
}

TEST_F(intercepted_service, a_factory_is_asked_once_for_each_service_and_may_decline) {
  const auto make = [this](const interceptor_context& context) -> std::shared_ptr<interceptor> {
    events_.push_back(context.target.name);
    if (context.target.name != "services/a") return nullptr;
    return std::make_shared<scripted>(
        script{.before = [](auto&) { return interception::respond(9); }});
  };
  host_->node_parts.interceptors->definitions = {{.name = "only_a", .make = make}};
  const auto first = add_holding("a");
  const auto second = add_holding("b");
  kill("a/router");
  EXPECT_EQ(*send(first, 1), "9");
  EXPECT_EQ(*send(second, 1), "open");
  EXPECT_EQ(events_, (texts{"services/a", "services/b"}));
}

TEST_F(intercepted_service, a_service_whose_interceptors_cannot_be_made_is_not_added) {
  const auto fail = [](const auto&) -> std::shared_ptr<interceptor> {
    throw std::runtime_error("no file");
  };
  EXPECT_EQ(problem_of({.interceptors = {{.name = "x", .make = fail}}}),
            "the interceptor 'x' of services/a could not be made: no file");
  EXPECT_TRUE(
      contains(problem_of({.interceptors = {{.name = "x"}}}), "needs a name and a factory"));
  EXPECT_TRUE(contains(problem_of({.interceptors = {playing("breaker", {})}}), "is there twice"));
  EXPECT_EQ(paths(), texts{});
}

TEST_F(intercepted_service, the_calls_that_an_open_breaker_rejects_count_as_failed_without_a_time) {
  const auto guarded = add_holding("a", {.breaker = {.minimum_calls = 1}});
  const auto unguarded = add_holding("b", {.breaker = {.enabled = false, .minimum_calls = 1}});
  send(guarded, 1);
  send(unguarded, 1);
  respond(0, error{errc::internal, "broken"});
  respond(1, error{errc::internal, "broken"});
  EXPECT_TRUE(contains(*send(guarded, 2), "circuit breaker"));
  EXPECT_EQ(*send(unguarded, 2), "open");
  EXPECT_EQ(requests_total("a", "failed"), 2);
  EXPECT_EQ(requests_total("b", "failed"), 1);
  EXPECT_EQ(metric(R"(troupe_service_seconds_count{service="services/a"})"), 1);
}

TEST_F(intercepted_service, nested_calls_inherit_what_their_handle_does_not_set) {
  const auto inner = services_.add_function("inner", [this](const int&, call_context& context) {
    events_.push_back(text_of_attributes(context.attributes()));
    return 0;
  });
  const auto outer = services_.add_function("outer", [inner](const int& number,
                                                             call_context& context,
                                                             const troupe::reply<int>& done) {
    (number == 0 ? inner : inner.with_attributes({.routing_key = "own"})).call(0, context, done);
  });
  const auto named = outer.with_attributes({.caller = "web"})
                         .with_attributes({"", "user-7", call_priority::background});
  send(outer, 0);
  send(named, 0);
  send(named, 1);
  EXPECT_EQ(events_, (texts{"services/outer||1", "web|user-7|0", "web|own|0"}));
}

TEST_F(intercepted_service, a_caller_has_at_most_256_bytes_and_a_routing_key_512) {
  const auto target = add_holding("a");
  EXPECT_EQ(*send(target.with_attributes({std::string(256, 'c'), std::string(512, 'k')}), 1),
            "open");
  EXPECT_EQ(*send(target.with_attributes({.caller = std::string(257, 'c')}), 1),
            "too_large: the name of a caller has at most 256 bytes");
  EXPECT_EQ(*send(target.with_attributes({.routing_key = std::string(513, 'k')}), 1),
            "too_large: a routing key has at most 512 bytes");
}

TEST(options_of_services, can_be_constant_expressions) {
  constexpr service_options options{.workers = 4};
  EXPECT_EQ(options.workers, 4U);
}

}  // namespace
}  // namespace troupe::test
