#include "runtime/interceptors/call_table.hpp"

#include <gtest/gtest.h>

#include <iostream>
#include <map>
#include <stdexcept>

#include "runtime/telemetry/metrics.hpp"
#include "tests/runtime/interceptors/scripted.hpp"

namespace troupe::test {
namespace {

using interceptors::call_table;
using namespace std::chrono_literals;

std::shared_ptr<const interceptors::chain> chain_of(
    std::vector<interceptor_definition> definitions) {
  return std::make_shared<const interceptors::chain>(interceptors::make_chain(
      {.target = {.name = "target", .request_type = &typeid(int), .response_type = &typeid(int)},
       .metrics = std::make_shared<telemetry::metrics>(),
       .log = {}},
      std::move(definitions)));
}

/// Plays a router whose four interceptors decide at random, and checks what they are promised.
class random_calls {
 public:
  explicit random_calls(std::uint64_t seed) : random_(seed) {}

  void run() {
    for (int event = 0; event < 300; ++event) next_event();
    for (const call_table::step& step : table_.stop(now_)) execute(step);
    while (!passed_.empty()) finish();
    EXPECT_TRUE(open_.empty());
    EXPECT_EQ(table_.next_due(), time_point::max());
  }

 private:
  struct open_call {
    time_point deadline;
    std::vector<int> entered = {};  // the interceptors whose `after` is due
  };

  interception decide() {
    switch (random_.below(16)) {
      case 0: return interception::reject({errc::bad_input, "no"});
      case 1: return interception::respond(1);
      case 2: return interception::respond(1.0);
      case 3: return interception::hold();
      case 4: return interception::delay(random_.between(0ms, 9ms));
      default: return interception::pass();
    }
  }
  void throw_sometimes() {
    if (random_.chance(0.03)) throw std::runtime_error("planned");
  }
  interception before(int number, intercepted_call& call) {
    open_call& opened = open_.at(call.ids().request.value);
    EXPECT_EQ(opened.entered.size(), static_cast<std::size_t>(number));
    EXPECT_EQ(call.note<std::uint64_t>(), 0U);
    handles_.push_back(call.handle());
    throw_sometimes();
    interception decision = decide();
    if (decision.kind == interception::action::pass ||
        decision.kind == interception::action::delay) {
      opened.entered.push_back(number);
      call.set_note(call.ids().request.value * 10 + opened.entered.size());
    }
    return decision;
  }
  interception after(int number, const intercepted_call& call, const call_response& response) {
    open_call& opened = open_.at(call.ids().request.value);
    EXPECT_EQ(call.note<std::uint64_t>(), call.ids().request.value * 10 + opened.entered.size());
    EXPECT_EQ(opened.entered.at(opened.entered.size() - 1), number);
    EXPECT_NE(static_cast<bool>(response.failure()), response.value<int>() != nullptr);
    opened.entered.pop_back();
    throw_sometimes();
    return decide();
  }
  std::vector<interceptor_definition> definitions() {
    std::vector<interceptor_definition> out;
    for (const int number : {2, 0, 3, 1}) {
      out.push_back(playing(std::to_string(number),
                            {.before = std::bind_front(&random_calls::before, this, number),
                             .after = std::bind_front(&random_calls::after, this, number),
                             .tick =
                                 [this](time_point now) {
                                   throw_sometimes();
                                   return now + 3ms;
                                 }},
                            number));
    }
    return out;
  }

  void next_event() {
    const std::size_t kind = random_.below(4);
    if (kind == 0) {
      const time_point deadline = now_ + random_.between(1ms, 40ms);
      open_.emplace(++last_id_, open_call{deadline});
      const call_table::step step = table_.open({last_id_}, deadline, {detail::to_any(1)}, now_);
      id_by_index_[step.index] = last_id_;
      execute(step);
    } else if (kind == 1 && !handles_.empty()) {
      handles_[handles_.size() - 1 - random_.below(std::min<std::size_t>(handles_.size(), 12))]
          .resume(decide());
    } else if (kind == 2 && !passed_.empty()) {
      finish();
    } else {
      now_ = std::max(now_, std::min(now_ + 2ms, table_.next_due()));
      for (const call_table::step& step : table_.tick(now_)) execute(step);
      for (const auto& [id, opened] : open_) EXPECT_TRUE(now_ < opened.deadline || has_passed(id));
    }
  }
  [[nodiscard]] bool has_passed(std::uint64_t id) const {
    return std::ranges::any_of(passed_, [&](auto index) { return id_by_index_.at(index) == id; });
  }
  void finish() {
    const std::uint32_t index = passed_.back();
    passed_.pop_back();
    static_cast<void>(table_.finish(index, {}, detail::to_any(2), true, now_));
    execute({index, call_table::phase::ended});
  }
  void execute(call_table::step step) {
    if (step.reached == call_table::phase::held) return;
    const std::uint64_t id = id_by_index_.at(step.index);
    const bool is_passed = step.reached == call_table::phase::passed;
    EXPECT_EQ(open_.at(id).entered.size(), is_passed ? 4U : 0U);
    if (is_passed) return passed_.push_back(step.index);
    open_.erase(id);
    table_.close(step.index);
  }

  rng random_;
  time_point now_{1h};
  std::uint64_t last_id_ = 0;
  std::map<std::uint64_t, open_call> open_;
  std::map<std::uint32_t, std::uint64_t> id_by_index_;
  std::vector<std::uint32_t> passed_;
  std::vector<held_call> handles_;
  call_table table_{chain_of(definitions()),
                    [this](detail::held_call_key key, interception decision) {
                      if (const auto step = table_.resume(key, std::move(decision), now_))
                        execute(*step);
                    }};
};

TEST(call_tables, each_call_ends_once_by_its_deadline_and_leaves_its_interceptors_backwards) {
  constexpr std::uint64_t seeds = 200;
  std::cout << "seeds 1 to " << seeds << "\n";
  for (std::uint64_t seed = 1; seed <= seeds && !testing::Test::HasFailure(); ++seed) {
    SCOPED_TRACE(seed);
    random_calls(seed).run();
  }
}

TEST(call_tables, ten_thousand_calls_are_held_and_the_next_is_overloaded) {
  call_table table(
      chain_of({playing("holder", {.before = [](auto&) { return interception::hold(); }})}), {});
  const time_point now{1h};
  for (std::uint64_t id = 1; id <= 10'000; ++id) {
    ASSERT_EQ(table.open({id}, now + 1s, {}, now).reached, call_table::phase::held);
  }
  const call_table::step last = table.open({10'001}, now + 1s, {}, now);
  EXPECT_EQ(last.reached, call_table::phase::ended);
  EXPECT_EQ(table.response(last.index).failure().code, errc::overloaded);
}

}  // namespace
}  // namespace troupe::test
