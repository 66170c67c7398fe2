#pragma once

#include <troupe/module/router.hpp>

#include <deque>
#include <map>
#include <random>
#include <string>
#include <vector>

#include "tests/chaos/models/puppet.hpp"
#include "tests/chaos/models/retry_budget_model.hpp"

namespace troupe::chaos {

/// The rules of runtime/routing/routing_table.hpp for one incarnation of a router. It keeps plain lists,
/// and derives queues, slots and timers from them whenever it needs them.
class router_model {
 public:
  enum class outcome : std::uint8_t { result, error, crashed, dropped };

  /// `now` and `effects` must outlive the model.
  router_model(const routing::routing_options& rules, std::uint64_t seed, const time_point& now,
               effect_list& effects)
      : rules_(rules), now_(now), effects_(effects), budget_(rules.retries), jitter_(seed) {}

  void admit(const routing::job_spec& spec);

  /// Attempts are numbered from 0, in the order in which they were sent.
  void finish(std::size_t number, outcome kind, errc worker_error);
  void up(const child_up& event);
  void down(const child_down& event);
  void gone(const std::string& supervisor);
  void tick();
  void stop();
  [[nodiscard]] routing::router_report report() const;

  /// The slots of running workers whose jobs are open.
  [[nodiscard]] std::uint64_t slots_in_use() const;

  [[nodiscard]] bool is_open(request_id id) const { return jobs_.contains(id); }
  /// No rule says in which order a router handles what is due at the same time. A history avoids equal
  /// deadlines, and ends if two hedges were due at once.
  [[nodiscard]] bool has_deadline(time_point deadline) const {
    return std::ranges::any_of(
        jobs_, [&](const auto& entry) { return entry.second.spec.deadline == deadline; });
  }
  [[nodiscard]] bool is_ambiguous() const { return is_ambiguous_; }

  [[nodiscard]] static std::string subject_of(request_id id) {
    return "job " + std::to_string(id.value);
  }
  [[nodiscard]] static std::string text_of(request_id id, const std::string& path,
                                           incarnation_id incarnation) {
    return concat({subject_of(id), " to ", path, "#", std::to_string(incarnation.value)});
  }

  /// The router does this after each event, also after a job that its gate has rejected.
  void send_waiting();

 private:
  static constexpr duration millisecond = std::chrono::milliseconds(1);
  static constexpr duration second = std::chrono::seconds(1);

  struct job {
    routing::job_spec spec;
    time_point accepted;
    placement lane = placement::pool;
    std::vector<std::size_t> running = {};  // numbers of attempts; a second one is a hedge
    std::uint32_t attempts = 0;
    std::uint32_t kills = 0;
    time_point started = {};
    std::optional<time_point> pause_end = {};
  };
  struct attempt {
    request_id job;
    std::size_t worker = 0;
    incarnation_id incarnation;
    std::optional<time_point> overdue_since = {};
  };
  struct worker {
    std::string path;
    incarnation_id incarnation = {};
    placement lane = placement::pool;
    bool runs = true;
    bool is_gone = false;
    std::uint32_t losses = 0;  // since its last answer
    time_point pause_end = {};
    time_point last_reclaim = {};
    std::vector<std::size_t> slots = {};  // numbers of attempts; overdue ones by their age
  };
  struct poisoning {
    content_hash content;
    time_point until;
    std::uint32_t jobs = 0;  // with this content, without a break in the quarantine
  };

  [[nodiscard]] std::uint64_t waiting() const;
  [[nodiscard]] bool is_current(const attempt& sent) const {
    return workers_[sent.worker].incarnation == sent.incarnation;
  }
  [[nodiscard]] bool all_gone() const {
    return !workers_.empty() && std::ranges::all_of(workers_, &worker::is_gone);
  }
  [[nodiscard]] bool is_ready(const worker& known, placement lane) const {
    return known.runs && known.lane == lane && known.pause_end <= now_;
  }

  [[nodiscard]] job* first_in(placement lane);
  [[nodiscard]] std::optional<std::size_t> worker_for(placement lane) const;

  [[nodiscard]] const poisoning* last_poisoning(const content_hash& content) const {
    const auto found =
        std::ranges::find(poisonings_.rbegin(), poisonings_.rend(), content, &poisoning::content);
    return found != poisonings_.rend() && now_ < found->until ? &*found : nullptr;
  }

  [[nodiscard]] errc rejection_of(const job& added);
  void send(job& open, std::size_t index);
  [[nodiscard]] job* job_led_by(std::size_t number);
  void hedge(std::size_t number);
  void record_slowdown(const job& answered);
  void record_response(worker& responder, std::size_t number, bool is_response);
  void reclaim_slots();
  void retry(job& open, outcome loss, double jitter);
  void poison(job& open, const std::string& path);

  // A router cannot tell poisonings of the same content at the same time apart.
  void forget_oldest_poisoning();
  void end(const job& ended, errc code, std::uint64_t& counter);

  template <class Predicate>
  void end_all(Predicate ends, errc code, std::uint64_t& counter) {
    for (auto next = jobs_.begin(); next != jobs_.end();) {
      const auto& open = (next++)->second;
      if (ends(open)) end(open, code, counter);
    }
  }

  void abandon_stranded();

  const routing::routing_options rules_;
  const time_point& now_;
  effect_list& effects_;
  retry_budget_model budget_;
  std::mt19937_64 jitter_;
  std::map<request_id, job> jobs_;  // Ids increase, so this is the order of admission.
  std::vector<attempt> attempts_;
  std::vector<worker> workers_;
  std::deque<poisoning> poisonings_;
  std::multimap<time_point, std::size_t> hedges_;  // when attempts count as slow
  std::deque<double> slowdowns_;
  std::optional<double> slowdown_;
  time_point estimated_;
  routing::router_report report_;
  bool is_ambiguous_ = false;
};

}  // namespace troupe::chaos
