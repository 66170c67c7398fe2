// What the health of a node says about its members, and what is left of removed ones.

#include "runtime/service/calls/starved_calls.hpp"
#include "runtime/service/process/process_service.hpp"
#include "tests/runtime/service/virtual_node.hpp"

namespace troupe::test {
namespace {

using namespace std::chrono_literals;

const auto same_number = [](const int& value) { return value; };

class removed_members : public virtual_node {
 protected:
  std::string scrape_after(duration time) {
    advance(time);
    host_->node_parts.series->sweep(now());
    return host_->node_parts.readable_metrics->text();
  }
};

TEST_F(removed_members, lose_all_their_series_and_leave_those_of_others) {
  add_holding("gone-not");
  std::optional<group> parent = services_.add_group("gone");
  parent->every(1s, "task", [] {});
  service_options chosen{.objective = {.latency = 1s}};
  chosen.cache.time_to_live = chosen.fallback.stale = 1s;
  EXPECT_EQ(*send(parent->add_function("cached", same_number, chosen), 1, 1s), "1");
  services_.remove("gone");
  parent.reset();
  const std::string page = scrape_after(10s);
  EXPECT_EQ(page.find("services/gone/"), std::string::npos) << page;
  EXPECT_EQ(page.find("services.gone."), std::string::npos);
  EXPECT_EQ(requests_total("gone-not", "good"), 0);
}

TEST_F(removed_members, keep_their_series_for_a_handle_and_for_a_successor) {
  int_service handle = services_.add_function("a", same_number);
  services_.remove("a");
  scrape_after(1min);
  send(handle, 1);
  handle = {};
  scrape_after(9s);
  services_.add_function("a", same_number);
  scrape_after(1min);
  EXPECT_EQ(requests_total("a", "failed"), 1);
  services_.remove("a");
  scrape_after(10s);
  EXPECT_EQ(requests_total("a", "failed"), -1);
  send(services_.add_function("a", same_number), 1);
  EXPECT_EQ(requests_total("a", "good"), 1);
}

TEST_F(removed_members, count_their_incarnations_on_until_64_others_are_removed) {
  const auto add = [this](const std::string& name) {
    return services_.add_workers(name, [](worker_context& context) {
      return [number = static_cast<int>(context.incarnation)](const int&) { return number; };
    });
  };
  for (const char* name : {"a", "a-back", "b"}) {
    add(name);
    services_.remove(name);
  }
  const int_service back = add("a-back");
  for (int number = 0; number < 63; ++number) {
    services_.add_group(std::to_string(number));
    services_.remove(std::to_string(number));
  }
  EXPECT_EQ(*send(add("a"), 0), "1");
  EXPECT_EQ(*send(add("b"), 0), "2");
  pause_after_kill("a-back/workers/worker-1");
  EXPECT_EQ(*send(back, 0), "3");
}

class member_health : public virtual_node {
 protected:
  void end_calls(int count, errc code) {
    for (; count > 0; --count) {
      send(target_, 1);
      respond(held_.size() - 1, code == errc::none ? result<int>(1) : error{code, "private"});
    }
  }
  [[nodiscard]] texts complaints() const {
    texts out;
    for (const component_health& part : roster_.health_report("n1"))
      out.push_back(part.name + ": " + part.reason);
    return out;
  }

  int_service target_ = add_holding("a", {.breaker = {.enabled = false}});
  const detail::service_roster& roster_ =
      services_.implementation()->environment().processes->roster;
};

TEST_F(member_health, is_degraded_for_ten_seconds_by_five_failures_and_the_node_stays_ready) {
  end_calls(10, errc::bad_input);
  end_calls(4, errc::internal);
  EXPECT_EQ(complaints(), texts{});
  end_calls(1, errc::overloaded);
  advance(10s - 1ns);
  EXPECT_EQ(complaints(), texts{"services/a/calls: 5 of the last 5 calls have failed or were shed "
                                "on n1; last error: overloaded"});
  EXPECT_FALSE(roster_.check_readiness());
  advance(1ns);
  EXPECT_EQ(complaints(), texts{});
}

TEST(starved_calls, arrive_over_five_seconds_in_which_mostly_older_calls_succeed) {
  detail::starved_calls starved;
  const time_point start = time_point{} + 1h;
  for (int count = 0; count < 5; ++count) starved.add(start, 0, start + 6s);
  starved.add(start + 5s - 1ns, 0, start + 6s);
  EXPECT_FALSE(starved.summary(0, start + 6s));
  starved.add_success(start - 1ns);
  starved.add_nested_success();
  starved.add(start + 5s, 2, start + 6s);
  EXPECT_TRUE(starved.summary(2, start + 16s - 1ns));
  EXPECT_FALSE(starved.summary(2, start + 16s));
  starved.add_success(start);
  EXPECT_EQ(starved.summary(3, start + 6s).value_or(detail::recent_failures::summary{}).calls, 8U);
  EXPECT_FALSE(starved.summary(4, start + 6s));
}

TEST_F(member_health, is_degraded_by_callers_that_leave_after_a_second) {
  for (const duration patience : {999ms, 1000ms}) {
    std::stop_source leaving;
    for (int count = 0; count < 5; ++count)
      send(target_.with_attributes({.cancel = leaving.get_token()}), count);
    advance(patience);
    leaving.request_stop();
    settle();
    EXPECT_EQ(complaints().empty(), patience < 1s);
  }
  EXPECT_EQ(requests_total("a", "failed"), 0);
}

TEST_F(member_health, recovers_once_half_of_the_calls_succeed_whenever_the_metrics_are_read) {
  end_calls(20, errc::none);
  for (int count = 0; count < 6; ++count) target_.client()->count_rejection();
  end_calls(5, errc::none);
  EXPECT_EQ(requests_total("a", "good"), 25);
  EXPECT_EQ(complaints().size(), 1U);
  end_calls(1, errc::none);
  EXPECT_EQ(complaints(), texts{});
}

}  // namespace
}  // namespace troupe::test
