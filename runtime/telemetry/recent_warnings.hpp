#pragma once

#include <troupe/log.hpp>

#include <chrono>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

namespace troupe::telemetry {

struct kept_warning {
  std::uint64_t number = 0;  // counts from 1
  std::chrono::system_clock::time_point time = {};
  log_level level = log_level::warn;
  std::string event = {};
  std::vector<std::pair<std::string, std::string>> fields = {};
  log_context ids = {};
};

/// Passes all lines on to a log, and keeps its latest warnings and errors in memory. When it is full, the event with the most
/// lines loses its oldest, so a flood of one event does not displace the line that explains it.
///
/// Thread-safe. It has a mutex because whoever logs cannot wait for a message.
class recent_warnings final : public log_sink {
 public:
  using line = std::shared_ptr<const kept_warning>;
  using wall_clock = std::function<std::chrono::system_clock::time_point()>;

  static constexpr std::size_t max_lines = 500;
  static constexpr std::size_t max_line_bytes = 10'000;  // of its keys and values; the rest is cut

  recent_warnings(logger destination, wall_clock now)
      : destination_(std::move(destination)), now_(std::move(now)) {}

  [[nodiscard]] bool wants(log_level level) const noexcept override {
    return destination_.wants(level);
  }
  void write(log_level level, std::string_view event, std::span<const log_field> fields,
             const log_context& context) noexcept override;

  /// The newest first.
  [[nodiscard]] std::vector<line> lines() const;
  /// How many it has got, also those that are gone.
  [[nodiscard]] std::uint64_t total() const;
  void remove(const kept_warning& unwanted);

 private:
  using lines_by_event = std::map<std::string, std::deque<line>, std::less<>>;

  void add(std::shared_ptr<kept_warning> added);
  /// Needs the lock.
  void make_room();

  const logger destination_;
  const wall_clock now_;
  mutable std::mutex lock_;
  lines_by_event lines_;  // No event is without lines.
  std::size_t size_ = 0;
  std::uint64_t total_ = 0;
};

}  // namespace troupe::telemetry
