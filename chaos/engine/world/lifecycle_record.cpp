#include "chaos/engine/world/lifecycle_record.hpp"

namespace troupe::chaos {

namespace {

std::optional<event_record::event_kind> kind_of(supervision::lifecycle_event::kind kind) noexcept {
  using lifecycle_kind = supervision::lifecycle_event::kind;
  switch (kind) {
    case lifecycle_kind::started: return event_record::event_kind::started;
    case lifecycle_kind::start_failed: return event_record::event_kind::start_failed;
    case lifecycle_kind::ended: return event_record::event_kind::ended;
    case lifecycle_kind::gave_up: return event_record::event_kind::gave_up;
    case lifecycle_kind::stopped: return std::nullopt;
  }
  return std::nullopt;
}

}  // namespace

std::optional<event_record> record_of(const supervision::lifecycle_event& event, node_start start,
                                      time_point time, time_point node_time) {
  const auto kind = kind_of(event.type);
  if (!kind) return std::nullopt;
  return event_record{.kind = *kind,
                      .time = time,
                      .node = start.node,
                      .path = event.path,
                      .text = event.reason.text,
                      .incarnation = event.incarnation.value,
                      .orderly = !event.reason || event.reason.code == errc::stopping,
                      .request = event.killer.value,
                      .node_time = node_time,
                      .node_start = start.number};
}

}  // namespace troupe::chaos
