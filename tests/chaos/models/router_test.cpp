#include <gtest/gtest.h>

#include "messages/respond.hpp"
#include "runtime/interceptors/chain.hpp"
#include "runtime/routing/router_metrics.hpp"
#include "runtime/telemetry/metrics.hpp"
#include "tests/chaos/models/router_model.hpp"
#include "tests/support/sample_size.hpp"

namespace troupe::chaos {

struct numbered_job {
  routing::job_spec spec;
};
struct numbered_answer {
  request_id job;
};
inline bool belongs_to(const numbered_answer& answer, const numbered_job& job) {
  return answer.job == job.spec.id;
}

}  // namespace troupe::chaos

CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::chaos::numbered_job)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::chaos::numbered_answer)

template <>
struct troupe::routing::routing_traits<troupe::chaos::numbered_job> {
  static constexpr const char* name = "random_router";
  static job_spec spec_of(const chaos::numbered_job& job) { return job.spec; }
};

namespace troupe::chaos {

namespace {

using namespace std::chrono_literals;

/// The gate and the cache of a router. They do what the history has chosen for the next job.
class router_front final : public interceptor,
                           public routing::router_cache<numbered_job, numbered_answer> {
 public:
  explicit router_front(effect_list& effects) : effects_(effects) {}

  interception before(intercepted_call& call) override {
    if (!rejects && call.deadline() == next.deadline) return interception::pass();
    return interception::reject({errc::rate_limited, "as planned"});
  }
  interception after(const intercepted_call& call, const call_response& response) override {
    const errc outcome = response.was_accepted() ? response.failure().code : errc::cancelled;
    effects_.add(call.now(), router_model::subject_of(call.ids().request),
                 concat({"leaves the gate as ", to_string(outcome), " after ",
                         std::to_string((call.now() - call.arrival()).count())}));
    if (!response.was_accepted()) effects_.add(call.now(), "gate", "counts a failure");
    return interception::pass();
  }

  std::optional<numbered_answer> find(const numbered_job& job, time_point) override {
    return is_cached ? std::optional(numbered_answer{job.spec.id}) : std::nullopt;
  }
  void keep(const numbered_job& job, const numbered_answer&, time_point now) override {
    effects_.add(now, "cache", router_model::subject_of(job.spec.id));
  }

  routing::job_spec next;
  bool rejects = false;
  bool is_cached = false;

 private:
  effect_list& effects_;
};

class random_router_run {
 public:
  random_router_run(simulation& world, rng& random) : world_(world), random_(random) {
    rules_.pool_cost = 2ms;
    rules_.waiting_limit = any_of({0U, 1U, 3U, 8U});
    rules_.pool_depth = any_of({1U, 2U, 4U});
    rules_.detached_depth = any_of({1U, 2U, 3U});
    rules_.kills_limit = any_of({1U, 2U, 2U, 3U});
    rules_.attempts_limit = any_of({2U, 3U, 16U});
    rules_.dead_letters_limit = any_of({0U, 1U, 3U});
    rules_.quarantine_limit = any_of({0U, 2U, 3U, 100U});
    rules_.quarantine_time = any_of({0ms, 10ms, 100ms, 1000ms});
    rules_.retries = {any_of({0.05, 0.3, 1.0}), any_of({0.0, 0.02, 1.0, 1.0}), any_of({0U, 5U})};
    rules_.backoff.base = any_of({1ms, 8ms});
  }

  ~random_router_run() {
    caf::anon_send_exit(router_, caf::exit_reason::kill);
    world_.settle();
  }

  void play() {
    start_router();
    for (int step = 0; step < 1000; ++step) {
      if (step % 100 == 0) trouble_ = any_of({0.02, 0.1, 0.6});
      play_step();
      world_.settle();
      if (model_->is_ambiguous()) return;
      compare();
    }
  }

 private:
  using outcome = router_model::outcome;
  using metrics = routing::router_metrics;

  struct held_job {
    std::size_t number = 0;
    caf::mailbox_element_ptr message;
  };

  template <class Value>
  Value any_of(std::initializer_list<Value> values) {
    return values.begin()[random_.below(values.size())];
  }

  void play_step() {
    if (random_.chance(0.002)) return restart_router();
    if (random_.chance(0.15 * trouble_)) return announce_end();
    if (random_.chance(model_->report().workers < 2 ? 0.2 : 0.02)) return announce_start();
    if (random_.chance(0.01)) return wait(any_of({64ms, 100ms, 990ms, 1000ms}));
    // Attempts leave the retry budget after ten seconds, one by one or all at once.
    if (random_.chance(0.002)) return wait(any_of({3s, 3s, 6s, 10s}));
    if (random_.chance(0.2)) return wait(any_of({1ms, 1ms, 2ms, 5ms}));
    held_.empty() || random_.chance(0.45) ? send_job() : respond();
  }

  void wait(duration time) {
    for (const auto end = now_ + time; now_ < end;) {
      now_ += 1ms;
      model_->tick();
    }
    world_.run_until(now_);
  }

  void start_router() {
    const auto seed = random_();
    model_.emplace(rules_, seed, now_, expected_);
    const auto on_poisoned = [this](const dead_letter& letter) {
      actual_.add(world_.now(), "dead letter", router_model::subject_of(letter.id));
    };
    router_ = caf::actor_cast<caf::actor>(routing::spawn_router<numbered_job, numbered_answer>(
        world_.system(),
        {.rules = rules_,
         .metrics = metrics_,
         .on_poisoned = on_poisoned,
         .gate = std::make_shared<const interceptors::chain>(interceptors::make_chain(
             {.target = {}, .metrics = std::make_shared<telemetry::metrics>(), .log = {}},
             {{.name = "front", .make = [this](const auto&) { return front_; }}})),
         .time = {std::make_shared<millisecond_clock>()},
         .seed = seed},
        front_));
  }

  void restart_router() {
    caf::anon_send_exit(router_, any_of({caf::exit_reason::kill, caf::exit_reason::user_shutdown}));
    model_->stop();
    // The jobs of a router that ends get the error of each request whose receiver has ended.
    is_ending_ = true;
    world_.settle();
    is_ending_ = false;
    earlier_totals_ = expected_totals();
    cached_ = sent_ = 0;
    held_.clear();
    start_router();
  }

  void send_job() {
    routing::job_spec spec{.id = {++last_id_},
                           .cost = any_of<duration>({2ms - 1ns, 2ms, 2ms, 8ms}),
                           .deadline = now_ + any_of({3ms, 10ms, 40ms, 40ms, 200ms, 1500ms}),
                           .content = {0, random_.below(4)},
                           .hedge = random_.chance(0.9)};
    if (random_.chance(0.03)) spec.deadline = now_;
    while (model_->has_deadline(spec.deadline)) spec.deadline += 1ms;
    front_->next = spec;
    front_->is_cached = random_.chance(0.03);
    front_->rejects = random_.chance(0.03);
    const auto subject = router_model::subject_of(spec.id);
    if (front_->is_cached || front_->rejects) {
      if (front_->is_cached) ++cached_;
      expected_.add(now_, subject, front_->is_cached ? "none" : "rate_limited");
      if (!front_->is_cached) model_->send_waiting();
    } else {
      model_->admit(spec);
    }
    const auto record = [this, subject](const caf::type_erased_tuple* response) {
      const auto code = code_in(response);
      actual_.add(world_.now(), subject, is_ending_ && code == "unavailable" ? "stopping" : code);
    };
    send_request(world_.system(), router_, record, numbered_job{spec});
  }

  // New jobs are answered sooner, so that some old ones become slow or overdue.
  void respond() {
    const auto index = random_.chance(0.6) ? held_.size() - 1 : random_.below(held_.size());
    const auto [number, message] = std::move(held_[index]);
    held_.erase(held_.begin() + static_cast<std::ptrdiff_t>(index));
    if (random_.chance(0.1 * trouble_)) return;  // The job was lost on its way.
    const auto id = message->content().get_as<numbered_job>(0).spec.id;
    const auto kind =
        random_.chance(trouble_) ? static_cast<outcome>(random_.between(1, 3)) : outcome::result;
    const auto code = static_cast<errc>(random_.between(1, static_cast<int>(errc::internal)));
    if (kind == outcome::result) {
      if (model_->is_open(id)) expected_.add(now_, "cache", router_model::subject_of(id));
      respond_to(*message, nullptr, numbered_answer{id});
    } else if (kind == outcome::error) {
      respond_to(*message, nullptr, make_error(code, "as planned"));
    } else if (kind == outcome::crashed) {
      respond_to(*message, nullptr,
                 crash_error(std::make_exception_ptr(std::runtime_error("a defect")), id, true));
    } else if (model_->is_open(id) && random_.chance(0.3)) {
      respond_to(*message, nullptr, numbered_answer{{id.value + 1}});
    } else {
      respond_to(*message, nullptr, caf::make_error(caf::sec::request_receiver_down));
    }
    model_->finish(number, kind, code);
  }

  [[nodiscard]] std::string random_path() {
    return any_of({"w/a", "w/b", "w/bb", "wide/a", "wide/b"});
  }

  /// Announcements may be doubled or late, and others may be missing.
  [[nodiscard]] incarnation_id random_incarnation(const std::string& path, double next_chance) {
    auto& latest = incarnations_[path];
    if (latest < 2 || random_.chance(next_chance)) return {++latest};
    return {random_.chance(0.3) ? latest - 1 : latest};
  }

  void announce_start() {
    child_up event;
    event.path = random_path();
    event.incarnation = random_incarnation(event.path, 0.8);
    event.runs_on = random_.chance(0.05)         ? placement::none
                    : event.path.ends_with("/a") ? placement::pool
                                                 : placement::detached;
    event.handle = puppet::make(world_.system(), [this, event](caf::mailbox_element_ptr message) {
      const auto id = message->content().get_as<numbered_job>(0).spec.id;
      actual_.add(world_.now(), "send", router_model::text_of(id, event.path, event.incarnation));
      held_.push_back({sent_++, std::move(message)});
    });
    model_->up(event);
    caf::anon_send(router_, event);
  }

  void announce_end() {
    if (random_.chance(0.2)) {
      const children_gone event{any_of({"", "w", "wide", "w/a"})};
      model_->gone(event.path);
      return caf::anon_send(router_, event);
    }
    const auto path = random_path();
    const child_down event{.path = path,
                           .incarnation = random_incarnation(path, 0.1),
                           .reason = {any_of({errc::none, errc::crashed, errc::stopping}), ""},
                           .will_restart = random_.chance(0.5)};
    model_->down(event);
    caf::anon_send(router_, event);
  }

  [[nodiscard]] static metrics::total_values totals_of(const routing::router_counters& counters,
                                                       std::uint64_t cached) {
    return {counters.answered,    counters.failed,    counters.poisoned,  counters.quarantined,
            counters.expired,     counters.abandoned, counters.refused,   cached,
            counters.crashes,     counters.reissued,  counters.late,      counters.retried,
            counters.not_retried, counters.hedged,    counters.hedges_won};
  }

  [[nodiscard]] metrics::total_values expected_totals() const {
    auto out = totals_of(model_->report().counters, cached_);
    for (std::size_t index = 0; index < out.size(); ++index) out[index] += earlier_totals_[index];
    return out;
  }

  template <class Numbers>
  static void compare_numbers(const char* subject, const Numbers& actual, const Numbers& expected) {
    if (actual == expected) return;
    std::string actual_text, expected_text;
    for (const auto number : actual) actual_text += std::to_string(number) + " ";
    for (const auto number : expected) expected_text += std::to_string(number) + " ";
    compare_with_model(subject, actual_text, expected_text);
  }

  void compare() {
    compare_with_model("the effects of a router", actual_.take(), expected_.take());
    const auto expected = model_->report();
    metrics::total_values totals;
    for (std::size_t index = 0; index < totals.size(); ++index)
      totals[index] = metrics_->read(static_cast<metrics::total>(index));
    compare_numbers("the totals in the metrics of a router", totals, expected_totals());
    const std::array levels{expected.waiting, expected.in_flight, expected.workers};
    compare_numbers("the levels in the metrics of a router",
                    {metrics_->read(metrics::waiting), metrics_->read(metrics::in_flight),
                     metrics_->read(metrics::workers)},
                    levels);
    if (!random_.chance(0.1)) return;
    const auto report =
        ask_at_once<routing::router_report>(world_, router_, routing::router_report_atom::value);
    compare_numbers("the totals in the report of a router",
                    totals_of(report.counters, report.counters.accepted),
                    totals_of(expected.counters, expected.counters.accepted));
    compare_numbers("the levels in the report of a router",
                    {report.waiting, report.in_flight, report.workers}, levels);
    if (report.dead_letters != expected.dead_letters)
      throw std::runtime_error("a router reports its latest dead letters");
    held_resources held;
    held.add("jobs", expected.waiting + expected.in_flight);
    held.add("worker slots", model_->slots_in_use());
    if (ask_at_once<held_resources>(world_, router_, held_atom::value).entries() != held.entries())
      throw std::runtime_error("a router holds its open jobs and their slots");
  }

  simulation& world_;
  rng& random_;
  time_point now_ = world_.now();
  routing::routing_options rules_;
  double trouble_ = 0;  // the probability that a job fails
  effect_list actual_;
  effect_list expected_;
  std::optional<router_model> model_;
  const std::shared_ptr<router_front> front_ = std::make_shared<router_front>(actual_);
  const std::shared_ptr<metrics> metrics_ = std::make_shared<metrics>();
  metrics::total_values earlier_totals_{};
  caf::actor router_;
  bool is_ending_ = false;
  std::vector<held_job> held_;  // by all workers
  std::map<std::string, std::uint64_t> incarnations_;
  std::uint64_t last_id_ = 0;
  std::uint64_t cached_ = 0;  // by this incarnation of the router
  std::size_t sent_ = 0;      // by this incarnation of the router
};

TEST(a_router_with_random_options, does_what_its_model_says_about_jobs_answers_and_losses) {
  for (std::uint64_t seed = 1; seed <= sample_size(30, 1000); ++seed) {
    simulation world(seed);
    rng random(seed ^ 0x707e);
    for (int history = 0; history < 4; ++history)
      ASSERT_NO_THROW(random_router_run(world, random).play()) << "seed " << seed;
  }
}

}  // namespace
}  // namespace troupe::chaos
