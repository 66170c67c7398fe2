#include "runtime/cluster/cluster_metrics.hpp"

#include <algorithm>

namespace troupe::cluster {
namespace {

/// A series that exists for as long as the result.
template <class Metric>
std::shared_ptr<Metric> series_of(prometheus::detail::Builder<Metric>& builder,
                                  prometheus::Registry& registry, const std::string& member_name) {
  auto& family = builder.Register(registry);
  return {&family.Add({{"member", member_name}}),
          [&family](Metric* series) { family.Remove(series); }};
}

}  // namespace

struct cluster_metrics::member_series {
  member_series(prometheus::Registry& registry, const std::string& member_name) {
    const auto gauge = [&](const char* name, const char* help) {
      return series_of(prometheus::BuildGauge().Name(name).Help(help), registry, member_name);
    };
    const auto counter = [&](const char* name, const char* help) {
      return series_of(prometheus::BuildCounter().Name(name).Help(help), registry, member_name);
    };
    up = gauge("troupe_cluster_member_up", "1 if the member is up and this node hears it");
    load = gauge("troupe_cluster_member_load", "In-flight requests of a member");
    backlog = gauge("troupe_cluster_link_backlog_bytes", "Bytes that the member has not read yet");
    sent = counter("troupe_cluster_link_sent_bytes_total", "Bytes sent to the member");
    received =
        counter("troupe_cluster_link_received_bytes_total", "Bytes received from the member");
  }

  void update(const cluster_member& shown) {
    // Each new link counts from 0.
    const auto growth = [](std::uint64_t& last, std::uint64_t total) {
      const auto before = std::exchange(last, total);
      return static_cast<double>(total >= before ? total - before : total);
    };
    up->Set(shown.state == member_state::up ? 1 : 0);
    load->Set(shown.load);
    backlog->Set(static_cast<double>(shown.backlog_bytes));
    sent->Increment(growth(sent_bytes, shown.sent_bytes));
    received->Increment(growth(received_bytes, shown.received_bytes));
  }

  std::shared_ptr<prometheus::Gauge> up, load, backlog;
  std::shared_ptr<prometheus::Counter> sent, received;
  std::uint64_t sent_bytes = 0;
  std::uint64_t received_bytes = 0;
};

cluster_metrics::cluster_metrics(std::shared_ptr<telemetry::metrics> metrics)
    : metrics_(std::move(metrics)) {}

cluster_metrics::~cluster_metrics() = default;

void cluster_metrics::update(const cluster_view& view, const cluster_counters& counters) {
  const auto show = [&](const char* name, const char* help, auto value,
                        const prometheus::Labels& labels = {}) {
    metrics_->gauge(name, help, labels).Set(static_cast<double>(value));
  };
  show("troupe_cluster_partitioned", "1 if this node does not hear a majority", view.partitioned);
  show("troupe_cluster_connections", "Links, and connections in their handshake", view.connections);
  show("troupe_cluster_open_calls", "In-flight calls between nodes", view.open_calls);
  show("troupe_cluster_keys", "Keys of keyed services on this node", view.keys);
  for (const auto state :
       {member_state::joining, member_state::up, member_state::suspect, member_state::down}) {
    show("troupe_cluster_members", "Members as this node sees them",
         std::ranges::count(view.members, state, &cluster_member::state),
         {{"state", std::string(to_string(state))}});
  }

  const auto count = [&](const char* name, const char* help, const auto& kinds, auto totals) {
    for (std::size_t index = 0; index < kinds.size(); ++index) {
      const auto growth = (counters.*totals)[index] - (reported_ ? (*reported_.*totals)[index] : 0);
      if (growth > 0 || !reported_)
        metrics_->counter(name, help, {{"kind", kinds[index]}})
            .Increment(static_cast<double>(growth));
    }
  };
  count("troupe_cluster_events_total", "Events of membership, calls and leases", event_names,
        &cluster_counters::events);
  count("troupe_cluster_rejections_total", "Connections that were rejected", rejection_names,
        &cluster_counters::rejections);
  reported_ = counters;
  update_members(view);
}

void cluster_metrics::update_members(const cluster_view& view) {
  auto earlier = std::exchange(members_, {});
  for (const auto& shown : view.members) {
    if (shown.name == view.self || shown.state == member_state::left) continue;
    auto& series = members_[shown.name] = std::move(earlier[shown.name]);
    if (!series) series = std::make_unique<member_series>(metrics_->registry(), shown.name);
    series->update(shown);
  }
}

void show_pending_work(metric_registry& metrics, const std::string& service,
                       const pending_figures& figures) {
  // Unlike a reference to a gauge, this is safe while another thread removes the series of a service.
  const auto show = [&](const char* name, const char* help, auto value,
                        const prometheus::Labels& labels) {
    metrics.observable_gauge(
        name, help, [value] { return static_cast<double>(value); }, labels);
  };
  show("troupe_pending_work_dead_letters", "Sends and timers that were refused or given up",
       figures.dead_letters, {{"service", service}});
  for (const auto& [kind, work] : {std::pair{"send", figures.sends}, {"timer", figures.timers}}) {
    const prometheus::Labels labels{{"service", service}, {"kind", kind}};
    show("troupe_pending_work", "Sends and due timers that wait", work.count, labels);
    show("troupe_pending_work_age_seconds", "For how long the oldest has waited",
         work.age_ms / 1000, labels);
  }
}

void show_losses(metric_registry& metrics, std::function<double()> count) {
  metrics.observable_gauge("troupe_cluster_loss_reports",
                           "Reports of commits that the database has lost, until they are cleared",
                           std::move(count));
}

prometheus::Gauge& certificate_expiry(telemetry::metrics& metrics) {
  return metrics.gauge("troupe_cluster_certificate_expiry_seconds",
                       "When the certificate of this node ends, since 1970");
}

}  // namespace troupe::cluster
