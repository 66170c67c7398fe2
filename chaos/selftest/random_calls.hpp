#pragma once

#include <functional>
#include <memory>
#include <stdexcept>
#include <string>
#include <vector>

#include "chaos/kit/service_world.hpp"
#include "chaos/selftest/puppet.hpp"
#include "chaos/selftest/random_histories.hpp"

namespace troupe::chaos {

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

/// Each check has a service of its own, with random options and requests.
/// The checks of crashes, quarantine and restarts are in random_call_crashes.cpp, and those of values
/// that must arrive unchanged in random_call_values.cpp.
class random_calls_run {
 public:
  explicit random_calls_run(const simulation_options& options)
      : world_(with_settings(options)), random_(options.seed ^ 0xca11) {}

  simulation_report play();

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
                                 {"misconfigured", "workers", "many"},
                                 {"overridden", "workers", "5"},
                                 {"overridden", "concurrent", "1"},
                                 {"overridden", "waiting_limit", "1"},
                                 {"overridden", "objective.latency", "1ms"},
                                 {"overridden", "workers", "2"},
                                 {"overridden-2", "workers", "3"},
                                 {"over", "workers", "3"},
                                 {"ridden", "workers", "3"},
                                 {"Overridden", "workers", "3"}};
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

  void check_outcomes();
  void check_nested_calls();
  void check_crashes();
  void check_quarantine();
  void check_restarts();
  void check_deadlines();
  void check_chains();
  void check_hedges();
  void check_actors();
  void check_members();
  void check_errors();
  void check_foreign_exceptions();
  void check_ids();
  void check_work_ids();
  void check_first_runs();
  void check_overrides();
  void check_rejected_members();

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

}  // namespace troupe::chaos
