#pragma once

#include <troupe/log.hpp>

#include <array>
#include <mutex>
#include <string>
#include <utility>
#include <vector>

namespace troupe::test {

using lines = std::vector<std::string>;

/// Keeps each event of a log as one line: "warn child_ended path=shop incarnation=1". Thread-safe.
class recorded_log final : public log_sink {
 public:
  [[nodiscard]] bool wants(log_level) const noexcept override { return true; }

  void write(log_level level, std::string_view event, std::span<const log_field> fields,
             const log_context& context) noexcept override {
    constexpr std::array names{"trace ", "debug ", "info ", "warn ", "error "};
    std::string line = names.at(static_cast<std::size_t>(level));
    line.append(event);
    for (const auto& [key, value] : fields) line.append(" ").append(key).append("=").append(value);
    if (context.request) line.append(" request=").append(std::to_string(context.request.value));
    const std::lock_guard hold(lock_);
    lines_.emplace_back(level, std::move(line));
  }

  /// Returns the lines since the previous call that have at least this level.
  lines take(log_level min_level = log_level::info) {
    const std::lock_guard hold(lock_);
    lines out;
    for (auto& [level, line] : std::exchange(lines_, {})) {
      if (level >= min_level) out.push_back(std::move(line));
    }
    return out;
  }

 private:
  std::mutex lock_;
  std::vector<std::pair<log_level, std::string>> lines_;
};

}  // namespace troupe::test
