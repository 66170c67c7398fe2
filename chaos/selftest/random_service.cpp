#include "chaos/selftest/random_service.hpp"

#include <troupe/support/text.hpp>

#include <algorithm>
#include <array>
#include <chrono>
#include <map>
#include <memory>
#include <set>
#include <stdexcept>
#include <string>
#include <utility>

#include "chaos/engine/swarm/swarm.hpp"
#include "chaos/kit/service_world.hpp"
#include "chaos/selftest/service_model.hpp"

namespace troupe::chaos {

namespace {

using namespace std::chrono_literals;

constexpr duration first_calm = 4s;       // from the start
constexpr duration disturbed_from = 40s;  // the workers have run for long
constexpr duration disturbed_until = 45s;
constexpr duration last_calm = 100s;  // everything has long recovered
constexpr duration end = 102s;
constexpr duration no_deadline = 1h;

/// A request that says what its worker does with it.
struct planned_work {
  std::uint64_t number = 0;
  duration cost{0};
  errc outcome = errc::none;
  std::uint32_t crashes = 0;  // of the first executions
  std::uint64_t content = 0;  // for `work_id`
  bool later = false;         // another service responds, and the worker passes that on
};

constexpr std::uint64_t content_that_throws = ~std::uint64_t{0};

/// What is known about the requests of one run.
struct run_record {
  bool may_repeat = false;                            // a request whose worker has ended
  std::map<std::uint64_t, std::uint32_t> executions;  // by number of the request
  std::map<std::uint64_t, service_model::response> responses;
  std::uint64_t sent = 0;
  std::uint64_t answered = 0;     // counts each response
  std::set<std::string> started;  // paths of the workers that have started
  bool starts_fail = false;
  std::uint64_t failed_starts = 0;
  std::function<void(const std::string&)> violate;
};

using helper_service = service<duration, success>;

/// A worker that does what its request says.
class obedient_worker {
 public:
  obedient_worker(const worker_context& context, helper_service helper,
                  std::shared_ptr<run_record> record)
      : helper_(std::move(helper)),
        record_(std::move(record)),
        starts_(context.heir.get<std::uint64_t>(0)) {
    const bool is_first = record_->started.insert(context.path).second;
    if (is_first && *starts_ > 0) {
      record_->violate("a new service has no state of one that was removed");
    }
    ++*starts_;
    if (!record_->starts_fail) return;
    ++record_->failed_starts;
    throw std::runtime_error("this worker cannot start now");
  }

  static std::uint64_t work_id(const planned_work& work) {
    if (work.content == content_that_throws) throw std::runtime_error("no id");
    return work.content;
  }

  void operator()(const planned_work& work, call_context& context, reply<std::uint64_t> respond) {
    const auto execution = ++record_->executions[work.number];
    if (context.expired()) record_->violate("no request is executed after its deadline");
    if (execution > 1 && !record_->may_repeat) {
      record_->violate("no request is executed twice if its service does not allow that");
    }
    context.simulated_cost(work.cost);
    if (execution <= work.crashes) throw std::runtime_error("this request crashes its worker");
    if (work.outcome != errc::none) return respond(error{work.outcome, "as planned"});
    if (!work.later) return respond(work.number);
    helper_.call(work.cost, context, [respond, number = work.number](const result<success>& done) {
      if (done) {
        respond(number);
      } else {
        respond(done.error());
      }
    });
  }

 private:
  helper_service helper_;
  std::shared_ptr<run_record> record_;
  std::shared_ptr<std::uint64_t> starts_;
};

template <class Value, std::size_t Count>
Value any_of(const std::array<Value, Count>& values, rng& random) {
  return values[random.below(Count)];
}

// Costs are whole units, and each request arrives at another time within its unit. So no two events
// happen at the same time, for which the model has no order.
constexpr duration time_unit = 10us;

duration whole_units(duration time) { return time / time_unit * time_unit; }

service_options random_options(rng& random) {
  service_options out;
  out.workers = static_cast<std::uint32_t>(random.between(1, 4));
  out.blocking = random.chance(0.3);
  out.concurrent = any_of(std::array{1U, 2U, 3U, 64U}, random);
  out.waiting_limit = any_of(std::array{0U, 1U, 5U, 10'000U}, random);
  out.objective.latency = random.chance(0.5) ? 5ms : 0ms;
  auto& breaker = out.breaker;
  breaker.enabled = random.chance(0.7);
  breaker.failure_threshold = any_of(std::array{0.1, 0.3, 0.5, 0.9}, random);
  breaker.slow_call = any_of(std::array<duration, 3>{0ms, 2ms, 10ms}, random);
  breaker.slow_threshold = any_of(std::array{0.3, 0.8}, random);
  breaker.calls = any_of(std::array{10U, 20U, 100U}, random);
  breaker.minimum_calls = any_of(std::array{1U, 5U, 10U}, random);
  breaker.open_time = any_of(std::array<duration, 3>{20ms, 100ms, 1s}, random);
  breaker.probes = any_of(std::array{1U, 3U, 5U}, random);
  out.retries.attempts = any_of(std::array{1U, 2U, 3U}, random);
  out.retries.ratio = any_of(std::array{0.0, 0.1, 1.0}, random);
  return out;
}

class random_service_run {
 public:
  explicit random_service_run(const simulation_options& options)
      : world_(options),
        random_(options.seed ^ 0x5e41ce),
        rules_(random_options(random_)),
        model_(rules_),
        service_(add_service()) {
    if (random_.chance(0.3)) {
      world_.node("a").remove("random");
      record_->started.clear();
      service_ = add_service();
    }
    record_->may_repeat = rules_.retries.attempts > 1;
    mean_cost_ = any_of(std::array<duration, 3>{100us, 1ms, 5ms}, random_);
  }

  simulation_report play() {
    const auto failures = random_.chance(0.5) ? 0.3 : 0.0;
    plan_calm(0s, first_calm, failures);
    world_.at(first_calm + 900ms, [this] { compare("before anything was disturbed"); });
    plan_disturbed();
    world_.at(last_calm - 5s, [this] { model_ = service_model(rules_); });
    // A breaker that was open closes only after some good requests. More of them fill its window, so
    // that it is in the same state as that of the model. They take too long to make a worker brisk.
    for (int i = 0; i < 150; ++i) {
      world_.at(last_calm - 4s + i * 25ms, [this, number = ++last_number_] {
        send_judged({.number = number, .cost = 200us});
      });
    }
    world_.at(last_calm - 1ms, [this, next = last_number_ + 1] { first_compared_ = next; });
    plan_calm(last_calm, end, 0);
    world_.require("each request has exactly one response", [this] {
      compare("long after the faults");
      check_counts();
      // The pause doubles from 10 ms, so each worker is started ten times in these 5 s at most.
      if (record_->failed_starts > 11 * rules_.workers) {
        world_.violate("a worker that cannot start is tried less and less often");
      }
      return record_->sent == record_->answered && record_->sent == record_->responses.size();
    });
    if (disturbance_ == disturbance::faults) add_faults();
    if (disturbance_ == disturbance::failing_starts) {
      world_.at(disturbed_from, [this] { record_->starts_fail = true; });
      world_.at(disturbed_until, [this] { record_->starts_fail = false; });
    }
    auto report = world_.run(end);
    std::erase_if(report.faults, [](const auto& fault) { return fault.second == 0; });
    return report;
  }

 private:
  enum class disturbance : std::uint8_t { faults, crashing_requests, failing_starts };

  [[nodiscard]] detail::service_of<obedient_worker> add_service() {
    record_->violate = [this](const std::string& rule) { world_.violate(rule); };
    return world_.node("a").add_workers(
        "random",
        [record = record_, helper = helper_](worker_context& context) {
          return obedient_worker(context, helper, record);
        },
        rules_);
  }

  [[nodiscard]] duration interval() {
    // From a third of what the workers can do to more than that.
    const auto load = any_of(std::array{0.3, 0.8, 1.3}, random_) * rules_.workers;
    return duration{static_cast<duration::rep>(static_cast<double>(mean_cost_.count()) / load)};
  }

  void plan_calm(duration from, duration until, double failures) {
    constexpr int max_requests = 2000;
    const auto mean = interval();
    auto time = from;
    for (int i = 0; i < max_requests && time < until; ++i) {
      const planned_work work{
          .number = ++last_number_,
          .cost = time_unit + whole_units(random_.exponential(mean_cost_)),
          .outcome = random_.chance(failures)
                         ? any_of(std::array{errc::unavailable, errc::bad_input}, random_)
                         : errc::none};
      world_.at(whole_units(time) + duration{last_number_} % time_unit,
                [this, work] { send_judged(work); });
      time += std::max<duration>(random_.exponential(mean), time_unit);
    }
  }

  void plan_disturbed() {
    const auto mean = std::max<duration>(interval(), 5ms);
    for (auto time = disturbed_from; time < disturbed_until; time += random_.exponential(mean)) {
      planned_work work{.number = ++last_number_, .cost = random_.exponential(mean_cost_)};
      work.later = random_.chance(0.3);
      if (disturbance_ != disturbance::faults && random_.chance(0.05)) {
        work.crashes = static_cast<std::uint32_t>(random_.between(1, 4));
        work.content = random_.below(4);
      } else if (random_.chance(0.02)) {
        work.content = content_that_throws;
      }
      const auto deadline = any_of(std::array<duration, 3>{2ms, 50ms, 1s}, random_);
      world_.at(time, [this, work, deadline] { send(work, deadline); });
    }
  }

  void add_faults() {
    constexpr std::array<std::string_view, 3> paths{"*/services/*", "*/workers/*", "*/router"};
    scenario faults;
    faults.before = disturbed_from;
    faults.during = disturbed_until - disturbed_from;
    seeded_rng rng(random_(), "random_faults");
    add_random_faults(faults, paths, rng);
    detail::world_of(world_).add_faults(faults);
    // Each copy of a message is a request of its own for the worker.
    if (faults.has_fault({"duplication"})) record_->may_repeat = true;
  }

  void send_judged(const planned_work& work) {
    model_.arrive(work.number, now(), work.cost, work.outcome);
    send(work, no_deadline);
  }

  void send(const planned_work& work, duration max_time) {
    ++record_->sent;
    const auto deadline = now() + max_time;
    service_.call(work, max_time, [this, work, deadline](const result<std::uint64_t>& response) {
      judge(work, deadline, response);
    });
  }

  void judge(const planned_work& work, time_point deadline, const result<std::uint64_t>& response) {
    const auto code = response ? errc::none : response.error().code;
    record_->responses[work.number] = {code, now()};
    ++record_->answered;
    const auto executions = record_->executions[work.number];
    if (response && *response != work.number)
      record_->violate("each response is that of its request");
    if (response && executions == 0) record_->violate("each success was executed");
    if (code == errc::deadline_exceeded && now() < deadline) {
      record_->violate("no request is given up before its deadline");
    }
    const bool is_known_to_crash = work.content != 0 && executions == 0;
    if (disturbance_ != disturbance::faults && code == errc::poisoned && !is_known_to_crash &&
        executions < rules_.retries.attempts) {
      record_->violate("only a request that has crashed all its workers is poisonous");
    }
    if (response && executions <= work.crashes) {
      record_->violate("no execution that crashed is a success");
    }
  }

  void check_counts() {
    if (disturbance_ == disturbance::faults) return;  // messages may be lost or doubled
    const auto counters = detail::world_of(world_).counters();
    double counted = 0;
    for (const auto* outcome : {"good", "late"}) {
      const auto found =
          counters.find(concat({"troupe_service_requests_total ", outcome, " services/random"}));
      if (found != counters.end()) counted += found->second;
    }
    const auto successes = std::ranges::count_if(
        record_->responses, [](const auto& entry) { return entry.second.code == errc::none; });
    if (counted != static_cast<double>(successes)) {
      world_.violate(
          concat({"the node counts ", std::to_string(counted),
                  " successes of the service, and callers had ", std::to_string(successes)}));
    }
  }

  void compare(const std::string& when) {
    for (const auto& [number, expected] : model_.responses(now())) {
      if (number < first_compared_) continue;
      const auto found = record_->responses.find(number);
      const bool is_answered = found != record_->responses.end();
      if (is_answered && found->second.code == expected.code && found->second.time == expected.time)
        continue;
      const auto text_of = [](const service_model::response& response) {
        return std::string(to_string(response.code)) + " at " +
               std::to_string(response.time.time_since_epoch().count()) + " ns";
      };
      return world_.violate(concat({when, ", request ", std::to_string(number), " gets ",
                                    is_answered ? text_of(found->second) : "nothing",
                                    ", and the model says ", text_of(expected)}));
    }
  }

  [[nodiscard]] time_point now() const { return service_.client()->now(); }

  troupe::simulation world_;
  rng random_;
  const service_options rules_;
  service_model model_;
  std::shared_ptr<run_record> record_ = std::make_shared<run_record>();
  helper_service helper_ = world_.node("a").add_function(
      "helper", [](const duration& cost, call_context& context) { context.simulated_cost(cost); },
      {.workers = 4});
  detail::service_of<obedient_worker> service_;
  duration mean_cost_{0};
  const disturbance disturbance_ =
      any_of(std::array{disturbance::faults, disturbance::faults, disturbance::crashing_requests,
                        disturbance::failing_starts},
             random_);
  std::uint64_t last_number_ = 0;
  std::uint64_t first_compared_ = 0;
};

}  // namespace

simulation_report play_random_service(const simulation_options& options) {
  return random_service_run(options).play();
}

}  // namespace troupe::chaos
