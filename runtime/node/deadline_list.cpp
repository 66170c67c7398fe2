#include "runtime/node/deadline_list.hpp"

namespace troupe::detail {

void deadline_list::remove_sorted(const entry& call) {
  if (call.position == sorted_.end()) {
    --ended_;
  } else {
    sorted_.erase(call.position);
  }
}

bool deadline_list::sort_some() {
  for (std::size_t count = 0; count < calls_per_step && first_ != nullptr; ++count) {
    entry& call = *first_;
    call.position = sorted_.emplace_hint(sorted_.end(), call.deadline, &call);
    unlink(call);
    call.link = nullptr;
  }
  return first_ != nullptr;
}

std::vector<deadline_list::callback> deadline_list::end_some(time_point latest_deadline) {
  std::vector<callback> due;
  while (due.size() < calls_per_step && !sorted_.empty() &&
         sorted_.begin()->first <= latest_deadline) {
    entry& call = *sorted_.begin()->second;
    due.emplace_back().swap(call.done);
    sorted_.erase(std::exchange(call.position, sorted_.end()));
    ++ended_;
  }
  return due;
}

}  // namespace troupe::detail
