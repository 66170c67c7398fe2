#pragma once

#include <troupe/module/actor_base.hpp>
#include <troupe/module/supervision.hpp>

#include <deque>
#include <map>
#include <random>
#include <set>
#include <string>
#include <vector>

#include "tests/chaos/models/puppet.hpp"

namespace troupe::chaos {

/// The rules of runtime/supervision for the supervisor "s", whose own supervisor restarts it at once. The
/// model knows no timers: it evaluates all rules after each event and in each millisecond.
class supervisor_model {
 public:
  enum class start_failure : std::uint8_t { none, throws, no_actor, in_decoration };

  /// How an actor ends, and how its supervisor has to see that.
  struct ending {
    caf::error exit_reason;
    error reason;
    bool is_failure = false;
    request_id killer = {};
    bool is_dead_letter = false;
  };

  /// `now` and `effects` must outlive the model.
  supervisor_model(const supervision::supervisor_plan& plan, std::uint64_t seed,
                   const time_point& now, effect_list& effects)
      : rules_(plan.rules), seed_(seed), now_(now), effects_(effects) {
    for (const auto& spec : plan.child_specs()) roster_.push_back({spec, false});
    begin_incarnation();
    evaluate();
  }

  /// Applies all rules until nothing changes. It must be called after each of the events below.
  void evaluate();

  void fail_next_start(const std::string& id, start_failure failure) { failures_[id] = failure; }

  /// A child that is a supervisor has started its own children.
  void started(const std::string& actor);
  void ended(const std::string& actor, const ending& end);
  void add(const supervision::child_spec& spec, bool is_valid);
  void remove(const std::string& id);
  void wait_for_start();
  void stop(bool has_caller);

  void kill() { end_incarnation({errc::unavailable, "killed"}); }

  [[nodiscard]] std::vector<std::string> published_actors() const;

  /// A child that is a supervisor adds one entry, unless its incarnation is even.
  [[nodiscard]] tree_snapshot snapshot();

  /// Such a child also adds the report of `report_of_child`.
  [[nodiscard]] supervision::supervision_report report();

  [[nodiscard]] static supervision::supervision_report report_of_child() {
    return {.starts = 1000,
            .deaths = 2000,
            .restarts = 3000,
            .kills = 4000,
            .gave_up = 5000,
            .dead_letters = {dead_letter{}}};
  }
  [[nodiscard]] static std::string actor_name(const std::string& path, incarnation_id incarnation) {
    return concat({path, "#", std::to_string(incarnation.value)});
  }
  [[nodiscard]] static std::string text_of(const std::string& actor, const error& reason = {},
                                           request_id killer = {}) {
    return concat({actor, " (", summary_of(reason), ") ", std::to_string(killer.value)});
  }

 private:
  using restart_type = supervision::restart_type;
  using strategy = supervision::strategy;
  enum class phase : std::uint8_t { waiting, starting, running, stopping, killed, ended };

  struct child {
    supervision::child_spec spec;
    std::uint64_t position = 0;  // in the order of starts
    phase state = phase::waiting;
    time_point due = {};  // of its start, or of its kill
    std::optional<time_point> running_since = {};
    std::uint32_t quick_restarts = 0;
    std::string actor = {};  // empty if there is none
    bool is_published = false;
    bool is_announced = false;  // Listeners believe that it runs.
    bool is_removed = false;
  };
  using child_ptr = std::shared_ptr<child>;

  /// What ends with an incarnation of the supervisor.
  struct incarnation_state {
    std::vector<child_ptr> children;
    std::deque<time_point> restarts;
    std::optional<std::uint64_t> group_begin;  // the first position that is being restarted
    time_point group_resume;
    std::optional<error> exit_reason;  // is known once the supervisor stops
    bool is_asked_to_stop = false;
    bool was_ready = false;
    bool is_finished = false;
    std::multiset<std::string> callers;  // that wait for a response
    std::set<std::string> orphans;
    time_point orphan_deadline;
    std::mt19937_64 jitter;
  };
  struct roster_entry {
    supervision::child_spec spec;
    bool is_added = false;
  };
  struct history {
    std::uint64_t incarnation = 0;
    std::string last_reason;
  };

  [[nodiscard]] static std::string summary_of(const error& reason) {
    return reason ? concat({to_string(reason.code), ": ", reason.text}) : "normal";
  }
  [[nodiscard]] static std::string path_of(const child& known) { return "s/" + known.spec.id; }
  [[nodiscard]] static bool is_alive(const child& known) {
    return known.state != phase::waiting && known.state != phase::ended;
  }
  [[nodiscard]] static bool is_leaving(const child& known) {
    return known.state == phase::stopping || known.state == phase::killed;
  }
  [[nodiscard]] bool is_in_group(const child& known) const {
    return current_.group_begin && known.position >= *current_.group_begin;
  }
  [[nodiscard]] bool responds(const child& known) {
    return known.spec.is_supervisor && !known.actor.empty() &&
           histories_[known.spec.id].incarnation % 2 == 1;
  }
  [[nodiscard]] child_ptr find(const std::string& id) const;
  [[nodiscard]] child_ptr find_actor(const std::string& actor) const;
  void respond(const std::string& caller, errc code);
  void begin_incarnation();
  void end_incarnation(const error& reason);
  void decide();
  void finish_stop();

  /// Stops the last child that is alive. Returns true if there is none.
  bool stop_from(std::uint64_t position);
  void ask_to_stop(const child_ptr& known);
  void announce_end(child& known, const std::string& actor, const error& reason);

  // Children start one after another, unless they are independent of each other.
  void start_due_children();
  void spawn(const child_ptr& known);
  void record_start(child& known) const;

  static void wait_until(child& known, time_point due);
  void record_end(const child_ptr& known, bool is_failure);
  [[nodiscard]] duration next_pause(child& known, phase last_state, double jitter) const;
  void restart(child& known, time_point due);
  void retire(const child_ptr& known);
  void forget(const child_ptr& known);
  void give_up(const child& last, const std::string& cause);
  void begin_stop(const std::string& text, errc start_error);
  void add_letter(const std::string& path, const ending& end);

  const supervision::supervisor_spec rules_;
  const std::uint64_t seed_;
  const time_point& now_;
  effect_list& effects_;
  incarnation_state current_;
  std::deque<std::function<void()>> actions_;  // that were decided, and follow in this order
  std::vector<roster_entry> roster_;           // the children of the next incarnation
  std::map<std::string, history> histories_;   // by id, like the next two
  std::map<std::string, std::uint64_t> incarnations_;
  std::map<std::string, start_failure> failures_;
  supervision::supervision_report totals_;
  std::uint64_t last_position_ = 0;
};

}  // namespace troupe::chaos
