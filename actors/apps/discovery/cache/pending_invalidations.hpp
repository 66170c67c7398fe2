#pragma once

#include <troupe/cache/store_io.hpp>

#include <chrono>
#include <cstdint>
#include <optional>
#include <set>

namespace troupe::cache {

/// The invalidations that the shared store has not confirmed. Decides which one is sent when: one at a
/// time, and each until it has succeeded. The caller passes the time.
///
/// They do not go through the `store_pipeline`, because no breaker may drop them, and because they
/// take as long as the store needs to look at all of its keys.
class pending_invalidations {
 public:
  /// With more model versions than this, all versions are invalidated.
  static constexpr std::size_t max_versions = 64;
  static constexpr duration retry_pause = std::chrono::seconds(1);
  static constexpr duration first_timeout = std::chrono::seconds(10);

  struct attempt {
    std::uint64_t call = 0;
    std::optional<std::uint64_t> model_version;
    time_point overdue;
  };

  /// `nullopt` means all model versions. A new invalidation does not wait for the end of a pause.
  void add(std::optional<std::uint64_t> model_version) {
    const bool covers_all = !model_version || waiting_.contains(std::nullopt) ||
                            (waiting_.size() >= max_versions && !waiting_.contains(model_version));
    if (covers_all) waiting_.clear();
    waiting_.insert(covers_all ? std::nullopt : model_version);
    pause_end_ = time_point::min();
  }

  /// Returns what has to be sent now, if anything.
  [[nodiscard]] std::optional<attempt> begin(time_point now) {
    if (open_ || waiting_.empty() || now < pause_end_) return std::nullopt;
    open_ = {++last_call_, waiting_.extract(waiting_.begin()).value(), now + timeout_};
    return open_;
  }

  [[nodiscard]] bool is_open(std::uint64_t call) const { return open_ && open_->call == call; }

  void succeeded() {
    open_.reset();
    timeout_ = first_timeout;
  }
  void failed(time_point now) {
    lost();
    pause_end_ = now + retry_pause;
  }
  /// The connection has ended. The next one begins with the open attempt.
  void lost() {
    if (open_) add(open_->model_version);
    open_.reset();
    pause_end_ = time_point::min();
  }

  /// Whether the open attempt has taken so long that the connection should be dropped. The next
  /// attempt gets twice the time, so that a store with very many keys is done in the end.
  [[nodiscard]] bool detect_stuck(time_point now) {
    if (!open_ || now < open_->overdue) return false;
    if (timeout_ < std::chrono::hours(1)) timeout_ *= 2;
    open_->overdue = now + timeout_;
    return true;
  }

  [[nodiscard]] std::size_t size() const noexcept { return waiting_.size() + (open_ ? 1 : 0); }

 private:
  std::set<std::optional<std::uint64_t>> waiting_;
  std::optional<attempt> open_;
  time_point pause_end_ = time_point::min();
  duration timeout_ = first_timeout;
  std::uint64_t last_call_ = 1ULL << 63U;  // above the numbers that the pipeline gives out
};

}  // namespace troupe::cache
