#pragma once

#include <troupe/error.hpp>
#include <troupe/ids.hpp>

#include <cstdint>
#include <functional>
#include <limits>
#include <memory>
#include <optional>
#include <queue>
#include <span>
#include <string>
#include <unordered_map>
#include <utility>
#include <vector>

#include "actors/pipelines/stage_limit.hpp"

namespace troupe::pipelines {

using flow_value = std::shared_ptr<const void>;

struct stage_rules {
  std::uint32_t concurrent = std::numeric_limits<std::uint32_t>::max();
  bool is_ordered = false;
  std::uint32_t attempts = 0;  // 0: no limit
  bool counts_rejections = false;
  duration pause = std::chrono::milliseconds(10);
  duration max_pause = std::chrono::seconds(2);
  duration max_open_time{0};  // after which `fail_overdue` fails a call; 0: no limit
  duration deadline{0};       // of a call, for the next two
  bool adapts = false;        // `concurrent` is only the maximum of a `stage_limit`.
  bool traces_hangs = false;
  std::optional<duration> give_up_after = {};  // from the first error of a piece
  duration grace{0};  // for which an error that `has_grace` is repeated beyond `attempts`
};

/// Why a piece is a dead letter.
struct piece_failure {
  std::size_t stage = 0;
  error reason;
  std::uint32_t attempts = 0;
};

/// The order to call a stage, or to write to a sink.
struct flow_call {
  std::uint64_t ticket = 0;
  std::size_t stage = 0;
  std::uint32_t item = 0;
  flow_value value = {};
  const piece_failure* failure = nullptr;  // for the dead letters; valid while the call is open
  bool goes_alone = false;                 // It has been in a group that failed.
  bool is_repeated = false;                // see `call_origin`
};

struct stage_counts {
  std::uint64_t waiting = 0;
  std::uint64_t open = 0;
  std::uint64_t stuck = 0;     // pieces that have kept failing for `flow::stuck_time`
  errc stuck_on = errc::none;  // the latest error of such a piece
  // The rest counts from the last report.
  std::uint64_t completed = 0;
  std::uint64_t retries = 0;
  std::uint64_t failed = 0;
  double held_seconds = 0;
};

struct flow_report {
  std::vector<stage_counts> stages = {};
  // The stage that has held the most, if for more than half of the time the source had no credit or pieces waited.
  std::optional<std::size_t> bottleneck = {};
  std::uint64_t held = 0;  // see `flow::hold`
};

/// Decides what happens to the items of one pipeline: credit, the order of each key, further attempts, dead letters
/// and acknowledgement. It calls nobody and knows no types.
///
/// An item of the source enters the first stage as one piece. A call turns a piece into any number of pieces of the
/// next stage, and the item is finished when it has no piece left. The last stage is the sink, and the dead letters
/// come after it.
///
///   behind its key --> ready --> open --> pieces of the next stage
///                        ^        |   \-> a piece of the dead letters
///                        +- pause +
///
/// A dead letter keeps the lane of the stage at which it failed. Otherwise a later item of its key could pass, and
/// after a crash that loses the letter, the item would come again and arrive behind that one.
///
/// A stage begins no call while the next one, or the dead letters, hold `max_items` pieces. So stages that multiply
/// pieces cannot fill the memory.
///
/// A call may time out because of others. So with `traces_hangs` that counts only if the call was alone in its stage, or
/// if later ones were answered. Otherwise, and for its last attempt, the piece is a *suspect*, which gets the stage to itself.
///
/// A key is *blocked* from the first pause of one of its pieces until it has no item left. All but one of its items are
/// then *parked*: up to `max_parked` of those use no credit. While such a piece keeps failing, a full stage has a reserve,
/// which only other keys may enter. So no piece waits for room that a failing key holds.
class flow {
 public:
  static constexpr std::chrono::seconds stuck_time{10};

  /// `stages` ends with the sink.
  flow(std::uint32_t max_items, const std::vector<stage_rules>& stages,
       duration max_dead_letter_time = {}, std::uint32_t max_parked = 0);

  [[nodiscard]] std::uint32_t under_way() const noexcept { return under_way_; }
  [[nodiscard]] std::uint32_t credit() const noexcept { return room() - under_way_; }

  /// Returns the number of the item, which is used again after `take_finished`. Throws
  /// std::logic_error without credit.
  [[nodiscard]] std::uint32_t admit(flow_value value, const std::string& key,
                                    time_point deadline = time_point::max());

  /// Lets time pass, which ends pauses.
  void advance(time_point now);
  /// Fails the calls that have been open for their `max_open_time`.
  void fail_overdue();
  /// When the next pause ends or a call may be overdue, or `time_point::max()`.
  [[nodiscard]] time_point next_due() const;
  /// Later stages come first. A piece whose deadline has passed becomes a dead letter here.
  [[nodiscard]] std::optional<flow_call> next_call();

  /// `nullopt` if the ticket is not that of an open call. The other functions need one that is.
  [[nodiscard]] std::optional<std::size_t> stage_of(std::uint64_t ticket) const {
    const std::uint32_t index = piece_of(ticket);
    if (ticket == 0 || index >= pieces_.size() || pieces_[index].ticket != ticket)
      return std::nullopt;
    return pieces_[index].stage;
  }
  [[nodiscard]] std::uint32_t item_of(std::uint64_t ticket) const {
    return pieces_[piece_of(ticket)].item;
  }
  /// Differs between the pieces of an item in one stage, and is the same if the item comes again.
  [[nodiscard]] std::string name_of(std::uint64_t ticket) const;
  /// Tries the piece again by another name. Returns false if it has had that many new names in this stage.
  [[nodiscard]] bool renew(std::uint64_t ticket, std::uint32_t max_renewals);
  /// Moves from the outputs.
  void complete(std::uint64_t ticket, std::span<flow_value> outputs);
  void fail(std::uint64_t ticket, const error& reason);
  /// A call for several pieces has failed. That says nothing about this one, so it gets a call of its own.
  void fail_in_group(std::uint64_t ticket, const error& reason);
  /// Makes a dead letter, whatever the error is.
  void reject(std::uint64_t ticket, const error& reason);
  /// Nothing can keep this dead letter. Its item is never finished, and blocks its key, unless it is discarded.
  void hold(std::uint64_t ticket);
  /// Nobody waits for the piece.
  void discard(std::uint64_t ticket);
  /// The same for all pieces that are not open, of the items for which the function returns true.
  void discard_waiting(const std::function<bool(std::uint32_t item)>& is_unwanted);

  /// Whether all items are held or wait behind such ones. It is valid once `next_call` has no further call.
  [[nodiscard]] bool is_held_up() const;
  [[nodiscard]] bool has_finished() const noexcept { return !finished_.empty(); }
  /// The items to acknowledge. Their credit comes back with this call.
  [[nodiscard]] std::vector<std::uint32_t> take_finished();
  [[nodiscard]] flow_report take_report();

 private:
  static constexpr std::uint32_t none = std::numeric_limits<std::uint32_t>::max();

  /// Pieces in the order of their arrival, linked by `piece::next`.
  struct piece_queue {
    std::uint32_t first = none;
    std::uint32_t last = none;
  };
  /// The pieces of one key in one stage.
  struct lane {
    bool is_busy = false;
    piece_queue behind = {};
  };
  struct key_state {
    std::uint32_t items = 0;
    std::uint32_t failing_pieces = 0;
    bool is_blocked = false;
    std::vector<lane> lanes = {};
  };
  struct item_state {
    std::uint64_t pieces = 0;
    std::pair<const std::string, key_state>* key = nullptr;
    time_point deadline = time_point::max();
  };
  /// What has happened to a piece in its stage.
  struct history {
    duration pause{0};
    std::optional<time_point> failing_since = {};
    time_point grace_start = {};  // when it has used its first attempt
    std::uint32_t failures = 0;
    std::uint32_t renewals = 0;
    bool goes_alone = false;
    bool is_suspect = false;
    bool has_run = false;
    bool is_stuck = false;
  };
  struct piece {
    flow_value value = {};
    std::shared_ptr<const piece_failure> failure = {};
    std::uint64_t ticket = 0;  // 0 unless it is open
    std::uint64_t path = 0;    // a hash of which output it has been in each stage
    std::size_t stage = 0;
    std::uint32_t item = 0;
    std::uint32_t next = none;
    history past = {};
    // Of its last call.
    time_point start = {};
    std::uint64_t call = 0;
    std::uint32_t position = 0;  // see `stage_limit`
  };
  struct stage_state {
    stage_rules rules;
    stage_limit limit{rules.concurrent, rules.adapts ? rules.deadline : duration{0}};
    piece_queue ready = {};
    piece_queue suspects = {};
    stage_counts counts = {};
    std::uint64_t last_call = 0;
    std::uint64_t last_answered = 0;
    time_point suspects_rest_until = time_point::min();
    bool has_called_suspect = false;  // in its last call

    [[nodiscard]] bool had_only(const piece& member) const {
      return member.position == 1 && last_call == member.call;
    }
    [[nodiscard]] bool has_overtaken(const piece& member) const {
      return last_answered > member.call;
    }
  };
  struct pause_end {
    time_point time;
    // Pauses that end together keep their order. So virtual time, in which many do, retries as real time does.
    std::uint64_t number = 0;
    std::uint32_t piece = 0;
    auto operator<=>(const pause_end&) const = default;
  };

  [[nodiscard]] static std::uint32_t piece_of(std::uint64_t ticket) {
    return static_cast<std::uint32_t>(ticket);
  }
  [[nodiscard]] std::uint32_t room() const noexcept {
    return max_items_ + std::min(parked_, max_parked_);
  }
  /// Null if the stage may begin no call.
  [[nodiscard]] piece_queue* next_queue(std::size_t index);
  [[nodiscard]] flow_call open(std::uint32_t index);
  [[nodiscard]] bool is_too_late(const piece& member) const;
  piece& enter(std::size_t stage, std::uint32_t item, std::uint64_t path);
  /// Makes pieces of all outputs but the first.
  void add_siblings(std::uint32_t index, std::span<flow_value> outputs);
  void line_up(std::uint32_t index, std::size_t stage);
  void leave(std::uint32_t index);
  void free_lane(const piece& member);
  void release(std::uint32_t index);
  void push(piece_queue& queue, std::uint32_t index);
  [[nodiscard]] std::uint32_t pop(piece_queue& queue);
  [[nodiscard]] lane* lane_of(const piece& member);
  /// The stage whose pieces keep this one from beginning calls.
  [[nodiscard]] std::optional<std::size_t> blocker_of(std::size_t stage,
                                                      std::uint64_t reserve) const;
  [[nodiscard]] std::uint64_t open_reserve() const noexcept {
    return failing_keys_ > 0 && max_parked_ > 0 ? max_parked_ + max_burst_ : 0;
  }
  /// Returns whether the piece would take its failing key into the reserve. It then pauses.
  [[nodiscard]] bool yield_reserve(std::uint32_t index);

  // In flow_failures.cpp.
  [[nodiscard]] bool has_timed_out(const piece& failed, const error& reason) const;
  void adapt_limit(const piece& failed, const error& reason);
  void trace_hang(piece& failed, const error& reason);
  void count_failure(piece& failed, const error& reason);
  [[nodiscard]] bool is_hopeless(const piece& failed, const error& reason) const;
  void note_failure(piece& failed, const error& reason);
  void forget_failures(piece& member);
  [[nodiscard]] bool counts_as_repeated(const piece& member) const;
  void expire(std::uint32_t index);
  void give_up(std::uint32_t index, const error& reason);
  void pause(std::uint32_t index, duration min_pause);
  /// Ends the call of a piece that has to wait, and blocks its key.
  void set_aside(piece& member);

  std::uint32_t max_items_;
  std::uint32_t max_parked_;
  std::uint32_t parked_ = 0;
  std::uint32_t failing_keys_ = 0;
  std::uint64_t max_burst_ = 0;  // the pieces that the open calls of a stage can add to a full one
  std::uint32_t under_way_ = 0;
  bool has_order_ = false;
  bool has_advanced_ = false;
  std::vector<stage_state> stages_;
  std::vector<item_state> items_;
  std::vector<std::uint32_t> free_items_;
  std::vector<std::uint32_t> finished_;
  std::vector<piece> pieces_;
  piece_queue free_pieces_;
  piece_queue held_;
  std::unordered_map<std::string, key_state> keys_;
  std::priority_queue<pause_end, std::vector<pause_end>, std::greater<>> pauses_;
  std::uint64_t pause_count_ = 0;
  time_point next_overdue_ = time_point::max();  // No open call is overdue earlier.
  std::uint64_t calls_ = 0;
  std::size_t calling_stages_ = 0;  // No stage from this one on may begin a call.
  time_point now_;
  // The time without credit or with waiting pieces less the other time, since the last report.
  duration stall_balance_{0};
};

}  // namespace troupe::pipelines
