#include "actors/apps/detection/vote.hpp"

#include <fmt/core.h>

#include <algorithm>

#include "actors/apps/detection/statistics/host_score.hpp"

namespace troupe::detection {
namespace {

using namespace std::chrono_literals;

constexpr std::size_t max_incident_reasons = 16;
constexpr std::size_t max_incident_examples = 3;
constexpr int max_scanners_apart = 5;
constexpr std::uint64_t clock_period_records = 100'000;

bool is_infection(threat kind) { return kind == threat::beacon || kind == threat::malware; }
traffic_time quiet_time_of(threat kind) { return is_infection(kind) ? 24h : 1h; }

bool has_ceased(const incident& alert, traffic_time now) {
  return now - quiet_time_of(alert.kind) > alert.last_seen;
}

std::uint64_t incident_key(threat kind, const flow_key& flow) {
  return table_key(static_cast<std::uint64_t>(is_infection(kind) ? threat::beacon : kind),
                   subject_of(kind, flow));
}

bool is_weak(const evidence& reason) { return reason.score < 1; }

bool may_alert_alone(const evidence& reason) {
  return reason.is_sure && !is_weak(reason) && reason.engine != engine_kind::models;
}

// Two signatures of the highest priority support each other, though they come from one engine.
bool is_grave_signature(const evidence& reason) {
  return reason.engine == engine_kind::outside && reason.level >= severity::high;
}

bool is_summed(const incident& alert) { return alert.reasons.front().detector == sum_detector; }

// An incident is announced only when it opens, so a mild one must not swallow a grave rule, signature or indicator.
bool supersedes(const evidence& reason, const incident& alert) {
  const bool is_exact = reason.engine == engine_kind::rules ||
                        reason.engine == engine_kind::outside ||
                        reason.engine == engine_kind::indicators;
  return is_exact && reason.is_sure && reason.level >= severity::high && reason.level > alert.level;
}

// Keeps the strongest evidence of each detector.
void keep_reason(incident& alert, const evidence& reason) {
  const auto strength = [](const evidence& each) {
    return std::tuple(std::min(each.score, 1.0F), each.is_sure,
                      each.measurements.empty() ? 0 : each.measurements.front().value);
  };
  auto known = std::ranges::find_if(alert.reasons, [&](const evidence& each) {
    return each.engine == reason.engine && each.detector == reason.detector;
  });
  if (known == alert.reasons.end()) {
    if (alert.reasons.size() < max_incident_reasons) return alert.reasons.push_back(reason);
    --known;
  }
  if (strength(reason) > strength(*known)) *known = reason;
}

void extend_incident(incident& alert, const evidence& reason, const suspected_flow& flow) {
  const flow_record& record = flow.record;
  if (alert.reasons.empty())
    alert = {.kind = reason.kind,
             .source = record.key.source,
             .target = record.key.target,
             .first_seen = record.start};
  alert.has_more_sources |= record.key.source != alert.source;
  alert.has_more_targets |= record.key.target != alert.target;
  alert.first_seen = std::min(alert.first_seen, record.start);
  alert.last_seen = std::max(alert.last_seen, record.end);
  if (reason.engine != engine_kind::models) alert.level = std::max(alert.level, reason.level);
  keep_reason(alert, reason);
  // The last example is the latest flow, on which several engines may report.
  auto& examples = alert.examples;
  if (!examples.empty() && examples.back().key == record.key &&
      examples.back().start == record.start)
    return;
  ++alert.flows;
  if (examples.size() >= max_incident_examples) examples.pop_back();
  examples.push_back({record.key, record.start, record.protocol});
  if (flow.features != nullptr)
    examples.back().features = std::make_shared<const feature_row>(*flow.features);
}

std::string silence_for(const incident& alert) {
  if (is_about_target(alert.kind))
    return fmt::format("kind={} target={}", name_of(alert.kind), alert.target.text());
  return fmt::format("kind={} source={}", name_of(alert.kind), alert.source.text());
}

// Evidence that alerts alone says more than the sum that came before it.
void replace_sum(incident& alert) {
  alert.reasons.erase(alert.reasons.begin());
  std::stable_partition(alert.reasons.begin(), alert.reasons.end(), may_alert_alone);
  alert.silence = silence_for(alert);
}

}  // namespace

vote::vote(const pipeline_options& options)
    : options_(options),
      open_{recent_table<open_incident>(options.max_incidents),
            recent_table<open_incident>(options.max_incidents)},
      suspected_(options.max_incidents),
      scanned_(options.max_incidents),
      stories_(options.max_incidents, options.keeps_all_signs) {}

recent_table<vote::open_incident>& vote::open_of(threat kind) {
  return open_[is_infection(kind) ? 1 : 0];
}

// The latest time among the recent records, so that one wrong time is forgotten.
traffic_time vote::present() const { return std::max(latest_[0], latest_[1]); }

bool vote::is_silenced(const evidence& reason, const flow_key& flow) const {
  return std::ranges::any_of(options_.silences,
                             [&](const silence& entry) { return entry.covers(reason, flow); });
}

// Each fact is a detector for the silences.
fact_set vote::facts_to_keep(const evidence& reason, const flow_key& flow) const {
  const fact_set facts =
      options_.keeps_all_signs ? reason.facts : reason.facts.without(weightless_facts());
  if (options_.silences.empty()) return facts;
  fact_set kept;
  for (const fact_info& each : all_facts)
    if (facts.has(each.id)) kept.add(each.id, !is_silenced(evidence_of({each.id}), flow));
  return kept;
}

bool vote::apply_silences(sign& kept) const {
  if (kept.reason.facts.empty()) return is_silenced(kept.reason, kept.flow.key);
  const fact_set facts = facts_to_keep(kept.reason, kept.flow.key);
  if (facts.empty()) return true;
  if (facts == kept.reason.facts) return false;
  if (weight_of(facts) > 0) kept.weight *= weight_of(facts) / weight_of(kept.reason.facts);
  kept.reason = evidence_of(facts);
  return false;
}

bool vote::passes(const incident& suspicion) const {
  return !options_.needs_agreement ||
         std::ranges::count_if(suspicion.reasons, is_grave_signature) > 1 ||
         std::ranges::any_of(suspicion.reasons, [&](const evidence& reason) {
           return may_alert_alone(reason) || reason.engine != suspicion.reasons.front().engine;
         });
}

const incident* vote::join(std::uint64_t key, const evidence& reason, const suspected_flow& flow) {
  const flow_record& record = flow.record;
  recent_table<open_incident>& table = open_of(reason.kind);
  open_incident* alert = table.find(key);
  if (alert == nullptr) return nullptr;
  if (has_ceased(*alert, record.start) || supersedes(reason, *alert)) {
    close(table, key);
    return nullptr;
  }
  const bool is_same_target = record.key.target == alert->target;
  // A model supports an incident, but neither widens nor prolongs it.
  if (reason.engine == engine_kind::models && options_.needs_agreement) {
    if (is_same_target) keep_reason(*alert, reason);
  } else if (reason.is_sure || is_same_target || !options_.needs_agreement) {
    alert->heard = present();
    extend_incident(table.touch(key), reason, flow);
    if (may_alert_alone(reason) && is_summed(*alert)) replace_sum(*alert);
  }
  return alert;
}

// A public address is scanned all day. After a few scanners, small scans of it share one incident.
const incident* vote::join_background(const evidence& reason, const suspected_flow& flow) {
  const flow_record& record = flow.record;
  if (reason.kind != threat::scan || !may_alert_alone(reason) || reason.level > severity::medium)
    return nullptr;
  const std::uint64_t key = table_key(record.key.target);
  scanned_target& target = scanned_.touch(key, key);
  if (record.start - std::exchange(target.last_seen, record.start) > 24h) target.scanners = 0;
  if (target.scanners < max_scanners_apart) {
    ++target.scanners;
    return nullptr;
  }
  evidence background = reason;
  background.level = severity::low;
  background.summary = "one source after another scans this target";
  if (const incident* known = join(key, background, flow)) return known;
  incident alert;
  extend_incident(alert, background, flow);
  alert.silence = "kind=scan target=" + alert.target.text();
  return &open(key, std::move(alert));
}

// An outlier does not say what it is, so it is listed with any incident of its flow.
void vote::support_others(const evidence& reason, const flow_key& flow) {
  for (const threat kind :
       {threat::flood, threat::scan, threat::brute_force, threat::beacon, threat::tunnel}) {
    incident* alert = open_of(kind).find(incident_key(kind, flow));
    if (alert != nullptr && alert->target == flow.target) keep_reason(*alert, reason);
  }
}

void vote::add(const evidence& reason, const suspected_flow& flow) {
  const flow_record& record = flow.record;
  if (const fact_set facts =
          reason.facts.empty() ? reason.facts : facts_to_keep(reason, record.key);
      facts != reason.facts) {
    if (!facts.empty()) add(evidence_of(facts), flow);
    return;
  }
  if (is_silenced(reason, record.key)) {
    if (!is_weak(reason)) ++silenced_;
    return;
  }
  const incident* alert = is_weak(reason) ? nullptr : count_vote(reason, flow);
  // Evidence that is not sure belongs to the incident only if it is about the same target.
  if (alert != nullptr && !may_alert_alone(reason) && alert->target != record.key.target &&
      options_.needs_agreement)
    alert = nullptr;
  if (stories_.add(reason, record, flow.features, alert)) add_up(reason, record);
}

void vote::add_up(const evidence& reason, const flow_record& record) {
  for (std::size_t index = 0; index < threat_names.size(); ++index) {
    const auto kind = static_cast<threat>(index);
    incident* known = open_of(kind).find(incident_key(kind, record.key));
    if (known != nullptr && is_summed(*known) && !has_ceased(*known, record.start))
      return keep_reason(*known, reason);
  }
  std::optional<incident> alert = stories_.add_up(record.key.source, record.start);
  if (!alert || is_silenced(alert->reasons.front(), alert->examples.front().key)) return;
  const std::uint64_t key = incident_key(alert->kind, record.key);
  if (open_of(alert->kind).find(key) == nullptr)
    stories_.note_opened(open(key, *std::move(alert)), record.start);
}

const incident* vote::count_vote(const evidence& reason, const suspected_flow& flow) {
  const flow_record& record = flow.record;
  if (reason.kind == threat::anomaly && reason.engine == engine_kind::models)
    support_others(reason, record.key);
  const std::uint64_t key = incident_key(reason.kind, record.key);
  if (const incident* known = join(key, reason, flow)) return known;
  if (const incident* shared = join_background(reason, flow)) return shared;
  const std::uint64_t pair_key = fold_key(key, record.key.target);
  incident& suspicion = suspected_.touch(pair_key);
  if (record.start - suspicion.last_seen > 10min) suspicion = {};
  extend_incident(suspicion, reason, flow);
  if (!passes(suspicion)) return nullptr;
  if (reason.engine != engine_kind::models) suspicion.kind = reason.kind;
  std::stable_partition(suspicion.reasons.begin(), suspicion.reasons.end(), may_alert_alone);
  suspicion.silence = silence_for(suspicion);
  const incident& opened = open(key, std::move(suspicion));
  suspected_.erase(pair_key);
  return &opened;
}

const incident& vote::open(std::uint64_t key, incident alert) {
  const std::uint64_t subject = fold_key(static_cast<std::uint64_t>(alert.kind),
                                         subject_of(alert.kind, alert.examples.front().key));
  alert.id = fmt::format("{:016x}",
                         fold_key(subject, static_cast<std::uint64_t>(alert.first_seen.count())));
  recent_table<open_incident>& table = open_of(alert.kind);
  if (table.is_full()) {
    close(table, table.oldest_key());
    ++evicted_;
  }
  const incident& opened = table.touch(key) = {std::move(alert), present()};
  if (options_.on_opened) options_.on_opened(opened);
  return opened;
}

void vote::close(recent_table<open_incident>& table, std::uint64_t key) {
  if (options_.on_closed) options_.on_closed(*table.find(key));
  table.erase(key);
}

// A sum ends with any of its signs. Its examples are their flows.
bool vote::outlasts_silences(incident alert) const {
  if (is_summed(alert))
    return std::ranges::none_of(alert.examples, [&](const example_flow& flow) {
      return std::ranges::any_of(alert.reasons, [&](const evidence& reason) {
        return is_silenced(reason, flow.key) || facts_to_keep(reason, flow.key) != reason.facts;
      });
    });
  std::erase_if(alert.reasons, [&](const evidence& reason) {
    return is_weak(reason) || is_silenced(reason, alert.examples.front().key);
  });
  return passes(alert);
}

// A sensor that is hours ahead of another must not close that one's incidents while they go on.
void vote::advance(traffic_time now) {
  if (++records_ % clock_period_records == 0) latest_ = {traffic_time{0}, latest_[0]};
  latest_[0] = std::max(latest_[0], now);
  if (now != traffic_time::max()) stories_.advance(now);
  const auto is_over = [&](const open_incident& alert) {
    return has_ceased(alert, now) &&
           std::chrono::abs(present() - alert.heard) > quiet_time_of(alert.kind);
  };
  for (recent_table<open_incident>& table : open_)
    while (table.oldest() != nullptr && is_over(*table.oldest())) close(table, table.oldest_key());
}

void vote::close_silenced() {
  stories_.erase_if([&](sign& each) { return apply_silences(each); });
  for (recent_table<open_incident>& table : open_) {
    std::vector<std::uint64_t> keys;
    table.for_each([&](std::uint64_t key, const incident& alert) {
      if (!outlasts_silences(alert)) keys.push_back(key);
    });
    for (const std::uint64_t key : keys) {
      stories_.note_silenced(*table.find(key));
      close(table, key);
    }
  }
}

void vote::forget(const erasure& request) {
  for (recent_table<open_incident>& table : open_) table.erase_if(request.removes);
  suspected_.erase_if(request.removes);
  scanned_.forget(request.hosts);
  // Each text is redacted as the summary of an incident between the same hosts would be.
  const auto must_go = [&](const flow_key& flow, std::string& text) {
    incident alone{.source = flow.source,
                   .target = flow.target,
                   .reasons = {{.summary = text}},
                   .examples = {{.key = flow}}};
    if (request.hosts.has_either(flow.source, flow.target) || request.removes(alone)) return true;
    if (!text.empty()) text = std::move(alone.reasons.front().summary);
    return false;
  };
  stories_.erase_if([&](sign& each) {
    return must_go(each.flow.key, each.reason.summary) || must_go(each.flow.key, each.target_name);
  });
  stories_.names().erase_if([&](peer_names::entry& each) {
    return must_go({.source = each.client, .target = each.peer}, each.name);
  });
}

// The alert of a sum may not have been published, so a replay must be able to open it again.
void vote::restore(sign kept, bool is_replayed) {
  if (is_replayed && kept.reason.detector == sum_detector) return;
  if (is_replayed && !kept.is_alert()) kept.incident_id.clear();
  if (!apply_silences(kept)) stories_.restore(std::move(kept));
}

std::vector<incident> vote::open_incidents() const {
  std::vector<incident> alerts;
  for (const recent_table<open_incident>& table : open_)
    table.for_each([&](std::uint64_t, const incident& alert) { alerts.push_back(alert); });
  return alerts;
}

}  // namespace troupe::detection
