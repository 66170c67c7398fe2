#include "actors/apps/detection/pipeline.hpp"

#include <algorithm>
#include <deque>

#include "actors/apps/detection/features/traffic_history.hpp"
#include "actors/apps/detection/outside/alert_evidence.hpp"
#include "actors/apps/detection/past_rows.hpp"
#include "actors/apps/detection/statistics/statistics.hpp"
#include "actors/apps/detection/vote.hpp"

namespace troupe::detection {

struct pipeline::state {
  static constexpr std::size_t batch_flows = 256;

  explicit state(pipeline_options settings)
      : options(std::move(settings)),
        history(options.max_tracked, suspected_threats, options.home),
        incidents(options) {}

  std::vector<evidence> evaluate(const engine& each, const batch_ptr& batch) {
    engine_counts& tally = counts.engines[each.name];
    result<findings> found = each.evaluate(batch);
    if (!found) {
      tally.abstentions += batch->size();
      tally.last_error = found.error().text;
      return {};
    }
    tally.abstentions += found->abstentions;
    tally.suspicions += found->suspicions.size();
    return std::move(found->suspicions);
  }

  // An alert is no traffic, so the engines do not see it. It votes in its turn among the waiting flows.
  struct waiting_alert {
    std::size_t earlier_flows;
    evidence reason;
    flow_record record;
  };

  void add_alert(flow_record&& record) {
    if (!record.alert || !options.needs_agreement) return;
    const auto roles = history.roles_of(record.key.source);
    evidence reason =
        evaluate_alert(record, {.is_source_home = history.home().contains(record.key.source),
                                .is_target_home = history.home().contains(record.key.target),
                                .is_source_resolver = std::ranges::count(roles, "resolver") > 0});
    ++counts.engines[std::string(name_of(reason.engine))].suspicions;
    alerts.push_back({waiting.size(), std::move(reason), std::move(record)});
  }

  void count_alerts(std::size_t counted_flows) {
    for (; !alerts.empty() && alerts.front().earlier_flows <= counted_flows; alerts.pop_front()) {
      incidents.advance(alerts.front().record.start);
      incidents.add(alerts.front().reason, {alerts.front().record, nullptr});
    }
  }

  pipeline_options options;
  traffic_history history;
  vote incidents;
  flow_batch waiting;
  std::deque<waiting_alert> alerts;
  pipeline_counts counts;
};

pipeline::pipeline(pipeline_options options)
    : state_(std::make_unique<state>(std::move(options))) {}
pipeline::~pipeline() = default;

void pipeline::add(flow_record&& record) {
  state_->incidents.learn_names(record);
  if (record.kind == record_kind::alert) {
    state_->add_alert(std::move(record));
    if (state_->alerts.size() == state::batch_flows) flush();
    return;
  }
  const bool is_context = record.kind == record_kind::context;
  if (is_context && !state_->history.learn(record)) return;
  state_->waiting.reserve(state::batch_flows);
  measured_flow& flow = state_->waiting.emplace_back(std::move(record));
  state_->history.measure(flow);
  pipeline_counts& counts = state_->counts;
  if (!is_context) ++counts.records;
  counts.first_seen =
      counts.records == 1 ? flow.record.start : std::min(counts.first_seen, flow.record.start);
  counts.last_seen = std::max(counts.last_seen, flow.record.end);
  if (state_->waiting.size() == state::batch_flows) flush();
}

void pipeline::add_evidence(const evidence& reason, const flow_record& record) {
  flush();
  ++state_->counts.engines[std::string(name_of(reason.engine))].suspicions;
  state_->incidents.advance(record.start);
  state_->incidents.add(reason, {record, nullptr});
}

void pipeline::flush() {
  if (state_->waiting.empty()) return state_->count_alerts(state::batch_flows);
  const batch_ptr batch = std::make_shared<const flow_batch>(std::exchange(state_->waiting, {}));
  if (state_->options.on_batch) state_->options.on_batch(*batch);
  std::vector<std::vector<evidence>> found;
  found.reserve(state_->options.engines.size());
  for (const engine& each : state_->options.engines) found.push_back(state_->evaluate(each, batch));
  // The vote goes flow by flow, so that the ends of batches do not matter.
  std::vector<std::span<const evidence>> remaining(found.begin(), found.end());
  for (std::size_t i = 0; i < batch->size(); ++i) {
    state_->count_alerts(i);
    const flow_record& record = (*batch)[i].record;
    state_->incidents.advance(record.start);
    for (std::span<const evidence>& reasons : remaining)
      for (; !reasons.empty() && reasons.front().flow <= i; reasons = reasons.subspan(1))
        state_->incidents.add(reasons.front(), {record, &(*batch)[i].features});
  }
  state_->count_alerts(state::batch_flows);
}

void pipeline::finish() {
  flush();
  state_->incidents.advance(traffic_time::max());
}

void pipeline::set_silences(std::vector<silence> silences) {
  state_->options.silences = std::move(silences);
  state_->incidents.close_silenced();
}

void pipeline::forget(const erasure& request) {
  std::erase_if(state_->waiting, [&](const measured_flow& flow) {
    return request.hosts.has_either(flow.record.key.source, flow.record.key.target);
  });
  std::erase_if(state_->alerts, [&](const state::waiting_alert& each) {
    return request.hosts.has_either(each.record.key.source, each.record.key.target);
  });
  state_->history.forget(request.hosts);
  state_->incidents.forget(request);
}

std::vector<measurement> pipeline::describe(const address& host) const {
  return state_->history.describe(host);
}

std::vector<std::string_view> pipeline::roles_of(const address& host) const {
  return state_->history.roles_of(host);
}

std::vector<address> pipeline::known_hosts() const { return state_->history.known_hosts(); }

bool pipeline::is_home(const address& host) const { return state_->history.home().contains(host); }

// It has all signs, changed or not, so that the caller can tell which are gone.
network_past pipeline::past(std::uint64_t records) const {
  network_past out = state_->history.past(records);
  for (const sign* each : stories().weightiest(limit_of(past_group::signs).max_rows))
    out.rows.push_back(row_of_sign(*each));
  return out;
}

void pipeline::restore(const network_past& past) {
  for (const past_row& row : past.rows) {
    if (!is_sign_row(row)) {
      state_->history.restore(row, past.is_replayed);
    } else if (std::optional<sign> kept = sign_of_row(row)) {
      state_->incidents.restore(*std::move(kept), past.is_replayed);
    }
  }
}

std::vector<incident> pipeline::open_incidents() const {
  return state_->incidents.open_incidents();
}

const story_book& pipeline::stories() const { return state_->incidents.stories(); }

pipeline_counts pipeline::counts() const {
  pipeline_counts totals = state_->counts;
  totals.late_records = state_->history.late_records();
  totals.evicted = state_->history.evicted() + state_->incidents.evicted();
  totals.silenced = state_->incidents.silenced();
  return totals;
}

}  // namespace troupe::detection
