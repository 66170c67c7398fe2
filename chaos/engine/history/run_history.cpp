#include "chaos/engine/history/run_history.hpp"

namespace troupe::chaos {

std::string_view to_string(event_record::event_kind kind) noexcept {
  using enum event_record::event_kind;
  switch (kind) {
    case fault: return "fault";
    case fault_on: return "fault on";
    case fault_off: return "fault off";
    case started: return "started";
    case start_failed: return "start failed";
    case ended: return "ended";
    case gave_up: return "gave up";
    case node_up: return "node up";
    case node_stopping: return "node stopping";
    case node_down: return "node down";
    case poisoned: return "poisoned";
    case breaker: return "breaker";
    case load: return "load";
    case warmed: return "warmed";
    case invalidated: return "invalidated";
  }
  return "unknown";
}

namespace {

// Short strings are stored inside their object and use no heap.
std::uint64_t heap_bytes(const std::string& text) {
  constexpr std::size_t inline_capacity = 15;
  constexpr std::size_t block_bytes = 16;  // malloc allocates whole blocks, with 8 bytes for itself
  if (text.capacity() <= inline_capacity) return 0;
  return (text.capacity() + 1 + 8 + block_bytes - 1) / block_bytes * block_bytes;
}

}  // namespace

std::uint64_t run_history::bytes() const {
  std::uint64_t out =
      requests.capacity() * sizeof(request_record) + events.capacity() * sizeof(event_record);
  for (const auto& request : requests) out += heap_bytes(request.mismatch);
  for (const auto& event : events) out += heap_bytes(event.path) + heap_bytes(event.text);
  return out;
}

}  // namespace troupe::chaos
