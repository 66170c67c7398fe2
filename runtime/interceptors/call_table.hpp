#pragma once

#include <troupe/interceptor.hpp>

#include <cstdint>
#include <memory>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "runtime/interceptors/chain.hpp"

namespace troupe::interceptors {

/// Takes the open calls of one router through a chain of interceptors. It has no clock and sends
/// nothing: the router passes the time, keeps the messages by the index of their call, and executes the
/// steps that it gets.
///
///   open --> before --> passed --> finish --> after, backwards --> ended --> close
///             |  ^                              ^
///             v  |  resume, or its time         |  rejected, responded to, or at its deadline
///             held -----------------------------+
class call_table {
 public:
  /// Calls that interceptors hold or delay at once. Further ones get `overloaded`.
  static constexpr std::uint32_t max_held = 10'000;

  enum class phase : std::uint8_t { free, held, passed, ended };

  /// What has become of a call. One that has `passed` goes to the workers. One that has `ended` gets
  /// its `response`, and is then closed.
  struct step {
    std::uint32_t index = 0;
    phase reached = phase::free;
  };

  /// An interceptor has done something else than to pass a call whose trace is recorded.
  struct visit {
    const std::string* interceptor = nullptr;
    time_point start;
    time_point end;
    interception::action outcome = interception::action::delay;  // stays if the call has passed on
  };

  /// `interceptors` may be null. `resume` must lead to a later call of the function of that name.
  call_table(std::shared_ptr<const chain> interceptors, detail::resume_function resume,
             std::uint32_t held_limit = max_held);

  [[nodiscard]] bool has_interceptors() const noexcept { return !chain_->links.empty(); }

  /// The index that `open` gives to the next call.
  [[nodiscard]] std::uint32_t next_index() const noexcept {
    return free_.empty() ? static_cast<std::uint32_t>(calls_.size()) : free_.back();
  }
  [[nodiscard]] step open(request_id id, time_point deadline, detail::call_content&& content,
                          time_point now);
  /// Opens a call that has passed without being shown to the interceptors. Either `forget` follows, or
  /// `describe` and `finish`.
  [[nodiscard]] std::uint32_t reserve() {
    if (free_.empty()) grow();
    const std::uint32_t index = free_.back();
    free_.pop_back();
    calls_[index].call.key_ = {.serial = ++last_serial_, .index = index};
    calls_[index].reached = phase::passed;
    return index;
  }
  void forget(std::uint32_t index) {
    calls_[index].reached = phase::free;
    free_.push_back(index);
  }
  /// Makes the `after` of each interceptor due. Returns the call as the last of them would have seen it, for its note.
  intercepted_call& describe(std::uint32_t index, request_id id, time_point deadline,
                             detail::call_content&& content, time_point arrival);
  /// Returns `nullopt` if the call is not held at that interceptor any more.
  [[nodiscard]] std::optional<step> resume(detail::held_call_key key, interception decision,
                                           time_point now);
  /// The key by which `cancel` finds an open call.
  [[nodiscard]] detail::held_call_key cancellation_key(std::uint32_t index) const {
    return {calls_[index].call.key_.serial, index, detail::held_call_key::cancellation};
  }
  /// Ends a held call with this error. One that has passed stays as it is. `nullopt` means that the call
  /// had ended before.
  [[nodiscard]] std::optional<step> cancel(detail::held_call_key key, error reason, time_point now);
  /// Ends a call that has passed, with an error or else a value. Returns whether an interceptor has
  /// replaced that.
  [[nodiscard]] bool finish(std::uint32_t index, error failure, detail::any_value value,
                            bool was_accepted, time_point now);
  [[nodiscard]] const call_response& response(std::uint32_t index) const {
    return calls_[index].response;
  }
  [[nodiscard]] const std::vector<visit>& visits(std::uint32_t index) const {
    return calls_[index].visits;
  }
  [[nodiscard]] detail::any_value take_value(std::uint32_t index) {
    return std::move(calls_[index].response.value_);
  }
  /// Whether an interceptor that `may_forward` has held the call.
  [[nodiscard]] bool may_be_forwarded(std::uint32_t index) const {
    return calls_[index].may_be_forwarded;
  }
  void close(std::uint32_t index);

  /// Continues or ends the held calls whose time has come, and ticks their interceptors.
  [[nodiscard]] std::vector<step> tick(time_point now);
  /// When `tick` must be called: `time_point::max()` if no call is held.
  [[nodiscard]] time_point next_due() const;
  /// Ends all held calls with `stopping`.
  [[nodiscard]] std::vector<step> stop(time_point now);

  [[nodiscard]] std::size_t held() const noexcept { return held_.size(); }

 private:
  struct call_record {
    intercepted_call call;
    call_response response;
    phase reached = phase::free;
    bool may_be_forwarded = false;
    std::uint32_t entered = 0;  // the interceptors whose `after` is due; the last may hold the call
    time_point due;             // the end of its wait
    std::vector<visit> visits;
  };
  struct link_state {
    std::uint32_t held = 0;
    time_point next_tick = time_point::max();
  };

  void grow();
  void fill(call_record& record, request_id id, time_point deadline, detail::call_content& content,
            time_point arrival);
  [[nodiscard]] step run_before(call_record& record, time_point now);
  [[nodiscard]] bool run_after(call_record& record, time_point now);
  [[nodiscard]] step end(call_record& record, error failure, time_point now);
  [[nodiscard]] step end_early(call_record& record, const chain::link& link, interception decision,
                               time_point now);
  void apply(call_record& record, const chain::link& link, interception decision) const;
  [[nodiscard]] step hold(call_record& record, duration time, time_point now);
  void release(call_record& record);
  static void note_visit(call_record& record, const chain::link& link, interception::action outcome,
                         time_point now);
  void tick_interceptor(std::uint32_t position, time_point now, std::vector<step>& steps);
  [[nodiscard]] error report(const chain::link& link, const std::string& problem,
                             const log_context& ids) const;
  intercepted_call& view_for(call_record& record, std::uint32_t position, time_point now);

  std::shared_ptr<const chain> chain_;
  std::shared_ptr<const detail::resume_function> resume_;
  std::vector<call_record> calls_;                       // by index
  std::vector<intercepted_call::note_bytes> notes_;      // by index, then by interceptor
  std::vector<std::uint32_t> free_;                      // indexes
  std::vector<link_state> links_;                        // by interceptor
  std::set<std::pair<time_point, std::uint32_t>> held_;  // indexes, by the end of their wait
  std::uint64_t last_serial_ = 0;
  std::uint32_t held_limit_;
};

}  // namespace troupe::interceptors
