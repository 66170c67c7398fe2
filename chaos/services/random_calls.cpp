// What runtime/include/troupe/{service,service_options,group,caf}.hpp promise to the callers of a service.

#include <troupe/caf.hpp>

#include "chaos/services/puppet.hpp"
#include "chaos/services/random_histories.hpp"
#include "chaos/services/service_world.hpp"

namespace troupe::chaos {

namespace {

using namespace std::chrono_literals;

/// A request that is the code of its own handler.
struct scripted_request {
  std::function<void(call_context&, reply<int>)> run;
  std::uint64_t content = 0;
};

struct scripted_worker {
  static std::uint64_t work_id(const scripted_request& request) { return request.content; }
  void operator()(const scripted_request& request, call_context& context, reply<int> respond) {
    request.run(context, std::move(respond));
  }
};

using scripted_service = service<scripted_request, int>;

/// Each check has a service of its own, and draws its options and requests.
class random_calls_run {
 public:
  explicit random_calls_run(const simulation_options& options)
      : world_(with_settings(options)), random_(options.seed ^ 0xca11) {}

  simulation_report play() {
    try {
      for (const auto check :
           {&random_calls_run::check_outcomes, &random_calls_run::check_nested_calls,
            &random_calls_run::check_crashes, &random_calls_run::check_quarantine,
            &random_calls_run::check_restarts, &random_calls_run::check_deadlines,
            &random_calls_run::check_chains, &random_calls_run::check_hedges,
            &random_calls_run::check_actors, &random_calls_run::check_members}) {
        (this->*check)();
      }
    } catch (const std::exception& problem) {
      world_.violate(problem.what());
    }
    kept_.clear();
    return world_.run(0s);
  }

 private:
  static constexpr duration configured_deadline = 70ms;

  struct response_record {
    errc code = errc::none;
    duration elapsed = duration::max();
  };
  using response_ptr = std::shared_ptr<response_record>;

  static simulation_options with_settings(simulation_options options) {
    options.settings.services = {{"other", "deadline", "1ms"},
                                 {"configured", "deadline", "70ms"},
                                 {"misconfigured", "workers", "many"}};
    return options;
  }

  static void expect(bool holds, const char* rule) {
    if (!holds) throw std::runtime_error(rule);
  }
  template <class Value>
  static errc code_of_result(const result<Value>& response) {
    return response ? errc::none : response.error().code;
  }
  template <class Exception>
  static bool throws(const std::function<void()>& action) {
    try {
      action();
      return false;
    } catch (const Exception&) {
      return true;
    }
  }

  [[nodiscard]] run_clock& clock() { return detail::world_of(world_).clock(); }
  [[nodiscard]] time_point now() { return clock().now(); }
  void wait(duration time) { clock().run_until(now() + time); }

  scripted_service add(const std::string& name, const service_options& options) {
    starts_.clear();
    const auto make_worker = [this](worker_context& context) {
      starts_.push_back({now(), context.incarnation, context.stop});
      return scripted_worker();
    };
    return node_.add_workers(name, make_worker, options);
  }

  response_ptr send(const scripted_service& target, scripted_request request,
                    duration max_time = 1s) {
    const auto record = std::make_shared<response_record>();
    target.call(std::move(request), max_time,
                [this, record, begin = now()](const result<int>& response) {
                  *record = {code_of_result(response), now() - begin};
                });
    wait(0s);
    return record;
  }

  static scripted_request responding(errc code = errc::none, duration cost = 0ns) {
    return {[=](call_context& context, const reply<int>& respond) {
      context.simulated_cost(cost);
      code == errc::none ? respond(7) : respond(error{code, "as planned"});
    }};
  }
  static scripted_request crashing(std::uint64_t content = 0) {
    return {[](auto&, const auto&) { throw std::runtime_error("a defect"); }, content};
  }
  scripted_request keeping() {
    return {[this](auto&, const reply<int>& respond) { kept_.push_back(respond); }};
  }

  /// Returns "good late failed".
  [[nodiscard]] std::string counts_of(const std::string& name) {
    auto counters = detail::world_of(world_).counters();
    const auto count = [&](const char* outcome) {
      const auto key = concat({"troupe_service_requests_total ", outcome, " services/", name});
      return std::to_string(static_cast<int>(counters[key]));
    };
    return concat({count("good"), " ", count("late"), " ", count("failed")});
  }

  /// One failure opens this breaker, so the next request shows how it has classified an error.
  void check_outcomes() {
    const duration latency = random_.chance(0.7) ? 2ms : 0ms;
    const bool has_breaker = random_.chance(0.7);
    const auto target = add("outcomes", {.objective = {.latency = latency},
                                         .breaker = {.enabled = has_breaker,
                                                     .failure_threshold = 1,
                                                     .calls = 1,
                                                     .minimum_calls = 1,
                                                     .open_time = 50ms,
                                                     .probes = 1}});
    int good = 0, late = 0, failed = 0;
    for (const auto code :
         {errc::none, errc::bad_input, errc::internal, errc::too_large, errc::cancelled, errc::none,
          errc::rate_limited, errc::crashed, errc::overloaded, errc::stopping, errc::none}) {
      const duration cost = 2ms + 1ns * random_.below(2);
      expect(code_of_result(target.call(responding(code, cost), 1s)) == code,
             "a caller gets the error of the worker");
      const bool is_failure = code == errc::internal || code == errc::crashed;
      if (code == errc::none) ++(latency > 0ns && cost > latency ? late : good);
      if (is_failure || code == errc::overloaded) ++failed;
      if (is_failure && has_breaker) {
        const auto rejection = target.call(responding(), 1s);
        expect(!rejection && rejection.error().retry_after > 0ns,
               "an open breaker says when to try again");
        wait(rejection.error().retry_after);
        ++failed;
      }
      expect(code_of_result(target.call(responding(), 1s)) == errc::none,
             "only failures of the service open its breaker, and only for the time that it names");
      ++good;
      if (random_.chance(0.2)) {
        target.client()->count_rejection();
        ++failed;
      }
    }
    node_.remove("outcomes");
    expect(!target.call(responding(), 1s), "a service that was removed does not respond");
    compare_with_model(
        "the good, late and failed requests of a service", counts_of("outcomes"),
        concat({std::to_string(good), " ", std::to_string(late), " ", std::to_string(failed + 1)}));
  }

  void check_nested_calls() {
    const auto inner = add("inner", {.direct = random_.chance(0.5)});
    const auto outer = add("outer", {.direct = random_.chance(0.5)});
    std::set<request_id> ids;
    std::set<trace_id> traces;
    const scripted_request request{[&](call_context& context, const reply<int>& respond) {
      const scripted_request nested{[&, context](call_context& own, const reply<int>& done) {
        ids.insert(own.id());
        traces.insert(own.trace());
        done(own.id() == context.id() && own.trace() == context.trace() &&
             own.deadline() == context.deadline());
      }};
      const bool is_guarded = code_of_result(inner.call(nested, context)) == errc::bad_input &&
                              throws<std::logic_error>([&] { node_.remove("inner"); });
      inner.call(nested, context, [=](const result<int>& response) {
        respond(is_guarded && response && *response == 1);
      });
    }};
    for (int round = 0; round < 2; ++round) {
      const auto response = outer.call(request, 10ms * random_.between(1, 9));
      expect(response && *response == 1,
             "a handler cannot block, and its calls have its ids and its deadline");
    }
    expect(ids.size() == 2 && traces.size() == 2, "each request has ids of its own");
  }

  /// The blame goes to the request whose handler or callback has thrown, and not to those beside it.
  void check_crashes() {
    const auto helper = add("helper", {});
    for (const std::uint32_t attempts : {1U, 2U, 3U}) {
      const auto target =
          add("crashes", {.breaker = {.enabled = false}, .retries = {.attempts = attempts}});
      kept_.clear();
      const auto bystander = send(target, keeping());
      const scripted_request in_callback{[&](call_context& context, const reply<int>& respond) {
        helper.call(responding(), context,
                    [respond](const result<int>&) { throw std::runtime_error("a defect"); });
      }};
      const auto culprit = send(target, random_.chance(0.5) ? crashing() : in_callback);
      wait(100ms);
      expect(culprit->code == errc::poisoned && starts_.size() == attempts + 1 &&
                 starts_.back().incarnation == starts_.front().incarnation + attempts,
             "a request is poisonous when it has crashed as many workers as it has attempts");
      expect((kept_.size() > 1) == (attempts > 1),
             "a request that was begun is repeated exactly if its service allows that");
      kept_.back()(7);
      wait(0s);
      expect(bystander->elapsed < 1s &&
                 bystander->code == (attempts > 1 ? errc::none : errc::unavailable),
             "a request does not get the blame for the crash of another one");
      const auto open = send(target, keeping());
      expect(!starts_.back().stop.stop_requested(), "a worker that runs is not asked to stop");
      node_.remove("crashes");
      wait(0s);
      expect(starts_.back().stop.stop_requested() &&
                 (open->code == errc::stopping || open->code == errc::unavailable),
             "the removal of a service stops its workers and ends its requests");
    }
  }

  void check_quarantine() {
    const auto reserve = static_cast<std::uint32_t>(random_.between(2, 4));
    const auto target = add(
        "quarantine", {.breaker = {.enabled = false}, .retries = {.ratio = 0, .reserve = reserve}});
    const auto code_of_content = [&](std::uint64_t content) {
      return code_of_result(target.call({responding().run, content}, 1s));
    };
    for (int round = 0; round < 2; ++round) {
      expect(code_of_content(5) == errc::none, "one poisonous request begins no quarantine");
      expect(code_of_result(target.call(crashing(5), 1s)) == errc::poisoned,
             "a request that always crashes is poisonous");
    }
    const auto release = now() + 5min;
    for (std::uint32_t retries = 2; retries <= reserve; ++retries) {
      expect(code_of_result(target.call(crashing(), 1s)) ==
                 (retries < reserve ? errc::poisoned : errc::crashed),
             "a service repeats as many requests as its reserve allows");
    }
    clock().run_until(release - 1ns);
    expect(code_of_content(5) == errc::poisoned && code_of_content(6) == errc::none,
           "the quarantine holds the poisonous content alone");
    wait(1ns);
    expect(code_of_content(5) == errc::none, "the quarantine ends after five minutes");
    compare_with_model("the good, late and failed requests with a quarantine",
                       counts_of("quarantine"), "4 0 " + std::to_string(reserve + 2));
  }

  void check_restarts() {
    const auto max_restarts = static_cast<std::uint32_t>(random_.between(1, 3));
    const duration pause = 5ms * random_.below(2);
    const auto target =
        add("restarts", {.breaker = {.enabled = false},
                         .retries = {.attempts = 1},
                         .restarts = {.max_restarts = max_restarts, .period = 2s, .pause = pause}});
    for (std::uint32_t crashes = 0; crashes <= max_restarts; ++crashes) {
      const auto begin = now();
      send(target, crashing());
      wait(200ms);
      const bool gives_up = crashes == max_restarts;
      const auto expected = gives_up ? 0ns : pause * (1 << crashes);
      const auto elapsed = starts_.back().time - begin;
      expect(elapsed >= expected * 8 / 10 && elapsed <= expected * 12 / 10,
             "the pause before the restart of a worker doubles until its supervisor gives up");
    }
    expect(code_of_result(target.call(responding(), 1s)) == errc::none,
           "a service responds again after the supervisor of its workers has given up");
  }

  /// Without a router, the client and the worker keep the limits themselves.
  void check_deadlines() {
    const auto limit = static_cast<std::uint32_t>(random_.between(3, 5));
    const auto target =
        add("deadlines", {.concurrent = limit - 1, .waiting_limit = 1, .direct = true});
    for (int round = 0; round < 2; ++round) {
      std::vector<std::pair<duration, response_ptr>> open;
      while (open.size() < limit) {
        const duration max_time = 5ms * random_.between(1, 9);
        open.emplace_back(max_time, send(target, keeping(), max_time));
      }
      const auto rejection = target.call(responding(), 1s);
      expect(
          code_of_result(rejection) == errc::overloaded && rejection.error().retry_after == 100ms,
          "a direct service rejects requests above its limit");
      wait(50ms);
      for (const auto& [max_time, response] : open) {
        expect(response->code == errc::deadline_exceeded && response->elapsed == max_time,
               "each request whose reply is kept ends at its own deadline");
      }
      kept_.clear();
    }
    send(target, responding(errc::none, 10ms));
    const auto too_late = send(target, crashing(), 10ms);
    const auto in_time = send(target, responding(), 10ms + 1ns);
    wait(20ms);
    expect(too_late->code == errc::deadline_exceeded && in_time->code == errc::none,
           "a worker executes a request exactly if its deadline has not come");
    expect(code_of_result(target.call(responding(errc::none, 1s), 1ms)) == errc::deadline_exceeded,
           "a caller does not wait for ever for a worker that is stuck");
    wait(1s);
  }

  /// Each callback sends the next request, first to a service that takes only one and then to none.
  void check_chains() {
    const auto target = add("chains", {.concurrent = 1, .waiting_limit = 0, .direct = true});
    for (const auto code : {errc::none, errc::unavailable, errc::unavailable}) {
      int left = 5;
      bool is_in_callback = false;
      std::function<void(result<int>)> next = [&](const result<int>& response) {
        if (std::exchange(is_in_callback, true) || code_of_result(response) != code) return;
        if (--left > 0) target.call(responding(), 1s, next);
        is_in_callback = false;
      };
      target.call(responding(), 1s, next);
      wait(0s);
      expect(left == 0, "a callback may send the next request, whose callback waits for its turn");
      if (code == errc::none) node_.remove("chains");
    }
  }

  void check_hedges() {
    const bool blocks = random_.chance(0.7);
    const double ratio = random_.chance(0.7) ? 0.1 : 0;
    const auto target =
        add("hedges", {.workers = 2, .blocking = blocks, .retries = {.hedge_ratio = ratio}});
    for (int count = 0; count < 40; ++count)
      static_cast<void>(target.call(responding(errc::none, 2ms), 1s));
    int executions = 0;
    const auto response = send(target, {[&](call_context& context, const reply<int>& respond) {
                                 context.simulated_cost(++executions == 1 ? 100ms : 2ms);
                                 respond(7);
                               }});
    wait(200ms);
    expect(blocks && ratio > 0 ? executions == 2 && response->elapsed <= 5ms : executions == 1,
           "a slow request is hedged exactly if its workers block and its service allows that");
  }

  void check_actors() {
    const auto remaining = node_.add_function(
        "configured", [](const int& number, call_context& context) -> result<int> {
          if (number < 0) return error{errc::bad_input, "as planned"};
          return static_cast<int>(context.remaining() / 1ms);
        });
    const auto handle = caf::actor_cast<caf::actor>(actor_of(remaining));
    const auto response = call_actor<int>(node_, handle, 1s, 1);
    expect(response && *response == configured_deadline / 1ms,
           "the requests of actors have the deadline of the configuration");
    expect(code_of_result(call_actor<int>(node_, handle, 1s, -1)) == errc::bad_input &&
               !call_actor<int>(node_, handle, 1s, 1.5),
           "an actor gets the errors of a service");
    std::vector<caf::mailbox_element_ptr> unanswered;
    const auto deaf = puppet::make(actor_system_of(node_), [&](caf::mailbox_element_ptr message) {
      if (unanswered.empty()) unanswered.push_back(std::move(message));
    });
    const auto end = now() + 30ms;
    clock().call_at(end + 1ms, [] {});
    expect(code_of_result(call_actor<int>(node_, deaf, 30ms, 1)) == errc::deadline_exceeded &&
               now() <= end,
           "the call of an actor ends at its deadline");
    expect(code_of_result(call_actor<int>(node_, deaf, 1s, 1)) == errc::unavailable,
           "a request that is dropped ends at once");
  }

  void check_members() {
    using invalid = std::invalid_argument;
    expect(throws<invalid>([&] { add("misconfigured", {}); }) &&
               throws<invalid>([&] { add("member", {.workers = 10'001}); }) &&
               throws<invalid>([&] { node_.every(0ns, "member", [] {}); }) &&
               throws<invalid>([&] { node_.add_group("member", {.period = 0ns}); }) &&
               throws<invalid>([&] { node_.remove("member"); }),
           "a group rejects what is not valid");
    const auto begin = now();
    expect(throws<std::runtime_error>([&] {
             add_actor(node_, "member",
                       [](auto&) -> caf::actor { throw std::runtime_error("no"); });
           }) &&
               now() == begin,
           "an actor that cannot start is rejected at once");
    const auto runs = std::make_shared<std::vector<time_point>>();
    node_.every(10ms, "member", [this, runs] {
      runs->push_back(now());
      if (runs->size() == 2) node_.implementation()->environment().host->simulate_cost(35ms);
    });
    wait(200ms);
    expect(throws<invalid>([&] { node_.add_group("member"); }) &&
               throws<invalid>([&] { node_.every(1s, "member", [] {}); }) &&
               throws<invalid>([&] { add_actor(node_, "member", {}); }),
           "a name belongs to one member, whatever its kind");
    node_.remove("member");
    const auto is_hasty = [](time_point run, time_point next) { return next - run < 10ms; };
    expect(runs->size() > 10 && std::ranges::adjacent_find(*runs, is_hasty) == runs->end(),
           "a task does not make up for the runs that a slow one has delayed");
  }

  struct start_record {
    time_point time;
    std::uint64_t incarnation = 0;
    std::stop_token stop;
  };

  // Workers use these two until the world has ended.
  std::vector<start_record> starts_;  // of the workers of the latest service
  std::vector<reply<int>> kept_;
  troupe::simulation world_;
  group& node_ = world_.node("a");
  rng random_;
};

}  // namespace

simulation_report play_random_calls(const simulation_options& options) {
  return random_calls_run(options).play();
}

}  // namespace troupe::chaos
