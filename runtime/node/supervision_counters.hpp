#pragma once

#include <troupe/ids.hpp>
#include <troupe/module/supervision.hpp>

#include <functional>
#include <mutex>
#include <optional>
#include <utility>

namespace troupe::detail {

/// The counters of a supervision tree, as its metrics need them. One scrape reads several of them
/// but sends only one query. Thread-safe.
class supervision_counters {
 public:
  static constexpr duration max_age = std::chrono::milliseconds(200);

  /// `query` asks the tree, which may take time. It returns `nullopt` if the tree does not respond.
  supervision_counters(std::function<std::optional<supervision::supervision_report>()> query,
                       std::function<time_point()> now)
      : query_(std::move(query)), now_(std::move(now)) {}

  /// Counters must not decrease, so the latest report stays valid while the tree does not respond, and
  /// while another thread waits for it.
  [[nodiscard]] supervision::supervision_report read() {
    std::unique_lock hold(lock_);
    if (is_querying_ || (queried_ && now_() - *queried_ <= max_age)) return latest_;
    is_querying_ = true;
    hold.unlock();
    auto report = query_();
    hold.lock();
    is_querying_ = false;
    if (report) latest_ = *std::move(report);
    queried_ = now_();
    return latest_;
  }

  /// The same without a query.
  [[nodiscard]] supervision::supervision_report latest() {
    const std::lock_guard hold(lock_);
    return latest_;
  }

 private:
  std::function<std::optional<supervision::supervision_report>()> query_;
  std::function<time_point()> now_;
  std::mutex lock_;
  bool is_querying_ = false;
  supervision::supervision_report latest_;
  std::optional<time_point> queried_;  // when the latest query ended
};

}  // namespace troupe::detail
