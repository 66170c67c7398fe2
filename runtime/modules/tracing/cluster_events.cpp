#include "runtime/modules/tracing/cluster_events.hpp"

#include <troupe/support/text.hpp>

#include <algorithm>

namespace troupe::tracing {
namespace {

void add_lost_members(const cluster_view& view, const std::vector<std::string>& missing,
                      duration now, std::vector<cluster_event>& out) {
  for (const cluster_member& member : view.members) {
    const bool is_down = member.state == member_state::down;
    const bool is_unheard =
        member.state == member_state::suspect && std::ranges::count(missing, member.name) > 0;
    if (!is_down && !is_unheard) continue;
    cluster_event& added = out.emplace_back(
        cluster_event{.type = cluster_event::kind::member_lost,
                      .node = member.name,
                      .services = member.services,
                      .text = is_down ? "was lost with its node, which is down"
                                      : "was lost with its node, which is not heard",
                      .time = now,
                      .text_of_member = is_down ? "is down" : "is not heard"});
    // Members ask each other through these, and no request of a caller needs them.
    std::erase_if(added.services, [](const std::string& name) {
      return name == traces_service || name.starts_with("anomalies/");
    });
  }
}

void add_change(const std::string& member, const otlp::Changes::Change& change, duration time,
                std::vector<cluster_event>& out) {
  cluster_event event{.text = span_text(change.text()), .time = time};
  if (!change.service().empty()) event.services = {span_text(change.service())};
  if (!change.is_rollout()) {
    event.type = cluster_event::kind::process_restart;
    event.node = member;
    event.text_of_member = concat({"was started again (", event.text, ")"});
    event.text = concat({"was started again with its node (", event.text, ")"});
  }
  const auto known = std::ranges::find_if(out, [&](const cluster_event& each) {
    return each.type == event.type && each.node == event.node && each.services == event.services;
  });
  if (known == out.end()) return out.push_back(std::move(event));
  if (known->time < time) *known = std::move(event);
}

}  // namespace

otlp::Changes changes_of(const module_context& node, time_point started) {
  otlp::Changes out;
  const auto add = [&](bool is_rollout, time_point time, const std::string& service,
                       const std::string& text) {
    otlp::Changes::Change& added = *out.add_changes();
    added.set_is_rollout(is_rollout);
    added.set_age_ns((node.now() - time).count());
    added.set_service(service);
    added.set_text(text);
  };
  if (const std::optional<process_crash>& crash = node.last_crash())
    add(false, started, crash->site.service, crash->text());
  for (const node_change& change : node.changes_since(time_point::min())) {
    if (change.type == node_change::kind::rollout)
      add(true, change.time, change.subject, change.text);
  }
  return out;
}

std::vector<cluster_event> cluster_events_of(const module_context& node, duration last,
                                             const changes_by_member& reports,
                                             const std::vector<std::string>& missing) {
  const duration now = node.wall_time().time_since_epoch();
  std::vector<cluster_event> out;
  if (const std::optional<cluster_view> view = node.cluster())
    add_lost_members(*view, missing, now, out);
  for (const auto& [member, report] : reports) {
    for (const otlp::Changes::Change& change : report.changes()) {
      const duration age(std::max<std::int64_t>(0, change.age_ns()));
      if (age <= last) add_change(member, change, now - age, out);
    }
  }
  return out;
}

}  // namespace troupe::tracing
