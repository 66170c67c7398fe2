#pragma once

#include <troupe/module/version_source.hpp>

#include <array>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <unordered_set>
#include <vector>

#include "actors/modules/rollouts/answer_reader.hpp"
#include "actors/modules/rollouts/step_recorder.hpp"
#include "messages/latency_histogram.hpp"

namespace troupe::rollouts {

inline constexpr std::size_t max_modes = 4;

/// What one version has done since the metrics have last taken it.
struct fresh_figures {
  std::uint64_t requests = 0;
  std::uint64_t errors = 0;
  std::uint64_t failures = 0;  // errors that their callers have not caused
  std::uint64_t missed_deadlines = 0;
  std::uint64_t as_variant = 0;  // calls that a rollout has assigned to it
  std::array<latency_histogram, max_modes> latency = {};
  std::array<std::uint64_t, 10> confidence = {};  // by tenths
  double confidence_sum = 0;
};

/// Only its `traffic_split` may use it, under its lock.
struct version_figures {
  /// The times of the latest calls in one mode.
  struct recent_times {
    std::array<duration, 32> times = {};
    std::size_t count = 0;
    time_point latest = {};
  };

  std::uint64_t requests = 0;
  std::uint64_t errors = 0;
  fresh_figures fresh = {};
  std::array<recent_times, max_modes> recent = {};
};

/// A version that can take calls. Each open call holds its slot, so the last holder knows that it is drained.
struct version_slot {
  std::string version;
  std::shared_ptr<const service_version> workers = {};  // null for the own version of a module
  std::uint64_t fingerprint = 0;
  std::optional<double> quality = {};
  version_figures* figures = nullptr;
};

using slot_ptr = std::shared_ptr<const version_slot>;

struct version_routes {
  slot_ptr primary;
  std::vector<slot_ptr> candidates = {};  // of a rollout; empty unless this node can reach them all
  std::map<std::string, slot_ptr, std::less<>> ready = {};
  std::vector<slot_ptr> choices = {};         // for "best", the highest quality first
  std::vector<slot_ptr> lasting = {};         // A request that has met one of these stays with it.
  std::vector<slot_ptr> open_to_guests = {};  // Only operators and the program pin the others.
};

/// The nodes that count the calls of a service. See `step_recorder::set_rank`.
struct counting_nodes {
  std::uint32_t rank = 0;
  std::uint32_t count = 1;
  std::uint32_t members = 0;
  const step_tally* others = nullptr;  // the sum of their tallies
};

/// Chooses the version of each call of one service, and counts how the call ends. Thread-safe.
class traffic_split {
 public:
  struct ticket {
    slot_ptr slot;
    slot_ptr shadow = {};
    time_point start = {};
    std::uint64_t serial = 0;      // see `step_recorder`
    std::uint32_t generation = 0;  // of the recorder
    std::uint8_t mode = 0;
    bool is_active = true;
    std::optional<std::uint8_t> sampled_arm = {};  // set if its answer is to be counted
    trace_id trace = {};
  };

  traffic_split(std::string name, std::uint64_t seed, bool reads_answers = false)
      : name_(std::move(name)), random_(seed), reads_answers_(reads_answers) {}

  [[nodiscard]] bool reads_answers() const noexcept { return reads_answers_; }
  /// Whether the step in which it was chosen still runs.
  [[nodiscard]] bool is_current(const ticket& chosen) const;

  /// Returns `bad_input` if the call names a version that is not ready, or one that its caller may not pin.
  [[nodiscard]] result<ticket> choose(const version_query& query, time_point now,
                                      bool is_nested = false);
  void finish(const ticket& chosen, const call_figures& figures, time_point now);
  /// Null for the own version of a module.
  [[nodiscard]] std::shared_ptr<const service_version> active_workers() const;
  /// A new version has used up the time of a call for this item, so its next attempts are for the active one.
  void note_overdue_item(request_id id);
  /// Calls `count` under the lock, unless the shadow of this ticket has ended.
  void count_copy(const ticket& chosen, const std::function<void(shadow_tally&)>& count);
  /// Reads the answer outside of the lock, and counts it unless the step of this ticket has ended.
  void count_answer(const ticket& chosen, std::size_t arm, const payload& answer,
                    std::uint64_t chunks);
  /// `nullopt` unless the options of the running rollout name a tolerance or fields to ignore.
  [[nodiscard]] std::optional<answer_tolerance> chosen_tolerance() const;
  /// See `step_recorder::add_reward`.
  bool add_reward(request_id id, double value);

  /// From this moment on, calls follow these routes.
  void update(version_routes routes, const rollout& latest, const counting_nodes& nodes,
              time_point now);
  [[nodiscard]] std::vector<slot_ptr> ready_slots() const;
  /// What this node has counted in its latest step, also after the end of the rollout.
  [[nodiscard]] step_tally tally() const;
  /// Calls `erase` under the lock, for each tally that it keeps.
  void erase_from_tallies(const std::function<void(step_tally&)>& erase);

  /// The result is valid as long as this object.
  [[nodiscard]] version_figures* figures_of(const std::string& version);
  /// Calls `visit` under the lock.
  void visit_figures(const std::function<void(const std::string&, version_figures&)>& visit);

 private:
  /// The version that a request has met first.
  struct first_choice {
    std::uint64_t request = 0;  // its id, plus the hash of a routing key
    const version_figures* version = nullptr;
    time_point until = {};
    std::uint32_t generation = 0;
    bool is_repeatable = false;  // The recorder of that generation would choose it again.
  };

  void choose_for_request(const version_query& query, bool is_nested, ticket& out);
  void assign(const version_query& query, bool is_nested, ticket& out);
  [[nodiscard]] slot_ptr best_for(const version_query& query, time_point now) const;

  const std::string name_;
  // No worker owns the rest, because each call of the service passes it twice, on its own thread.
  mutable std::mutex lock_;
  rng random_;
  version_routes routes_;
  std::unique_ptr<step_recorder> recorder_;  // null unless a rollout splits
  std::uint32_t generation_ = 0;
  bool is_shadow_ = false;
  const bool reads_answers_;
  std::unordered_set<std::uint64_t> overdue_items_;  // the ids of their calls
  std::vector<first_choice> first_choices_;          // empty until a nested call or a rollout comes
  step_tally last_tally_;
  std::map<std::string, version_figures> figures_;
};

}  // namespace troupe::rollouts
