#pragma once

#include <troupe/simulation_rules.hpp>

#include <functional>

#include "chaos/programs/program.hpp"
#include "chaos/programs/work.pb.h"

namespace troupe::chaos::programs {

/// What has become of each request of a run. It stands outside of the nodes, so no fault reaches it. A call that was
/// confirmed promises all requests that followed from it.
class work_book {
 public:
  work_book(const program& played, general_rules& rules, std::function<time_point()> now);

  /// A caller or a handler starts the request, perhaps not for the first time.
  void issue(const Work& work);
  void begin(const Work& work);
  void record_exception(const Work& work) { exceptions_.push_back(work); }
  /// The handler has succeeded, which for a key does not mean that it is committed.
  void finish(const Work& work, const std::string& key, const std::vector<Work>& children);
  void confirm(const Work& work) { confirmed_.push_back(work.id()); }
  void park(const Work& work, const error& reason);
  /// A key has given up this serialized send or timer.
  void add_dead_letter(const std::string& request);

  using period = std::pair<time_point, time_point>;
  using state_reader = std::function<result<Applied>(std::size_t service, const std::string& key)>;
  /// Gives the promises and their effects to the rules. Those of a stored key are what its state shows.
  /// A request that ran in one of the `lost` periods may be missing, but only with all that it has stored.
  void settle(const state_reader& read, std::vector<period> lost);
  /// Empty unless a timer has rung early.
  [[nodiscard]] const std::string& early_timer() const noexcept { return early_timer_; }

 private:
  struct entry {
    Work work;
    std::uint32_t issues = 0;
    time_point first_issue = {};
    time_point first_finish = {};
    time_point last_finish = {};
    std::optional<std::string> key = {};  // once it has finished
    std::optional<std::string> parked = {};
    std::optional<std::size_t> earlier_exceptions = {};  // before its first run
    bool is_dead_letter = false;                         // of a key
    std::vector<std::string> children = {};
  };

  /// A request that `is_kept` must be a dead letter if it was refused.
  void settle(const entry& request, bool is_kept, const state_reader& read);
  [[nodiscard]] std::uint32_t effects_of(const entry& request, const state_reader& read);
  void check_timer(const entry& request);
  void accept_causes(const state_reader& read);
  [[nodiscard]] bool is_in_store(const entry& parent, const entry& child) const;
  [[nodiscard]] bool has_state(const entry& request) const;
  [[nodiscard]] bool may_be_lost(const entry& request) const;
  [[nodiscard]] bool is_promised(const operation& parent, const operation& child) const;
  [[nodiscard]] std::uint32_t free_runs_of(entry& request) const;
  [[nodiscard]] bool may_be_unknown(const entry& request) const;
  [[nodiscard]] bool is_bad(const entry& request) const;

  const program& program_;
  general_rules& rules_;
  std::function<time_point()> now_;
  std::vector<period> lost_;
  std::string early_timer_;
  std::vector<std::uint32_t> attempts_;  // by service
  std::map<std::string, entry> entries_;
  std::vector<std::string> confirmed_;
  std::vector<Work> exceptions_;
  std::map<std::pair<std::size_t, std::string>, result<Applied>> states_;
};

[[nodiscard]] std::uint64_t hash_of(const Work& work);

}  // namespace troupe::chaos::programs
