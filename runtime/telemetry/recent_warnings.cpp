#include "runtime/telemetry/recent_warnings.hpp"

#include <algorithm>
#include <new>

namespace troupe::telemetry {

void recent_warnings::write(log_level level, std::string_view event,
                            std::span<const log_field> fields,
                            const log_context& context) noexcept {
  destination_.write(level, event, fields, context);
  if (level < log_level::warn) return;
  try {
    std::size_t free_bytes = max_line_bytes;
    const auto cut = [&free_bytes](std::string_view text) {
      std::string part(text.substr(0, free_bytes));
      free_bytes -= part.size();
      return part;
    };
    auto added = std::make_shared<kept_warning>(
        kept_warning{.time = now_(), .level = level, .event = cut(event), .ids = context});
    for (const log_field& field : fields) {
      if (free_bytes == 0) break;
      std::string key = cut(field.key);
      added->fields.emplace_back(std::move(key), cut(field.value));
    }
    add(std::move(added));
  } catch (const std::bad_alloc&) {
    const std::lock_guard hold(lock_);
    ++total_;  // It counts among those that are gone.
  }
}

void recent_warnings::add(std::shared_ptr<kept_warning> added) {
  const std::lock_guard hold(lock_);
  if (size_ == max_lines) make_room();
  added->number = total_ + 1;
  const auto same_event = lines_.find(added->event);
  if (same_event != lines_.end()) {
    same_event->second.push_back(std::move(added));
  } else {
    lines_.emplace(added->event, std::deque<line>{added});
  }
  ++size_;
  ++total_;
}

// Among events with equally many lines, the oldest line goes.
void recent_warnings::make_room() {
  const auto fullest = std::ranges::max_element(lines_, {}, [this](const auto& event) {
    return std::pair(event.second.size(), total_ - event.second.front()->number);
  });
  fullest->second.pop_front();
  if (fullest->second.empty()) lines_.erase(fullest);
  --size_;
}

std::vector<recent_warnings::line> recent_warnings::lines() const {
  std::vector<line> all;
  all.reserve(max_lines);
  std::unique_lock hold(lock_);
  for (const auto& [event, kept] : lines_) all.insert(all.end(), kept.begin(), kept.end());
  hold.unlock();
  std::ranges::sort(all, std::greater(), &kept_warning::number);
  return all;
}

std::uint64_t recent_warnings::total() const {
  const std::lock_guard hold(lock_);
  return total_;
}

void recent_warnings::remove(const kept_warning& unwanted) {
  const std::lock_guard hold(lock_);
  const auto event = lines_.find(unwanted.event);
  if (event == lines_.end()) return;
  size_ -= std::erase_if(event->second,
                         [&](const line& each) { return each->number == unwanted.number; });
  if (event->second.empty()) lines_.erase(event);
}

}  // namespace troupe::telemetry
