#include "actors/apps/detection/story_book.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <cmath>
#include <map>
#include <utility>

#include "actors/apps/detection/statistics/host_score.hpp"

namespace troupe::detection {
namespace {

constexpr std::ptrdiff_t max_signs_of_detector = 6;
constexpr int hosts_compared_for_eviction = 4;
// A weak sign keeps its strongest score, so it must end some time.
constexpr traffic_time max_weak_sign_span = std::chrono::hours(48);
constexpr float busy_hour_flows = 1000;
// A sign needs some weight to be told.
constexpr float min_kept_weight = 1e-4F;

// Scans and guessing reach any public address all day, while the other kinds mean that a host is taken.
float weight_beyond_alert(const incident& alert) {
  constexpr std::array of_kind{0.5F, 0.0F, 0.25F, 1.0F, 1.0F, 1.0F, 0.0F, 0.0F};
  static_assert(of_kind.size() == threat_names.size());
  return of_kind.at(static_cast<std::size_t>(alert.kind)) + 0.25F * static_cast<float>(alert.level);
}

// The more flows a host has, the more signs it shows by chance, so ten times the flows of a busy desktop halve
// the weight.
float weak_weight(const evidence& reason, const feature_row* features) {
  float weight = weight_of(reason);
  const float flows = features == nullptr ? missing : (*features)[feature::source_hour_flows];
  if (flows > busy_hour_flows) weight /= 1 + std::log10(flows / busy_hour_flows);
  return weight;
}

// What a stranger tries from outside matters less than what a host of the home network does.
float sign_weight(const evidence& reason, const feature_row* features, const incident* alert) {
  const bool is_stranger =
      features != nullptr && (*features)[feature::is_inbound] == 1 && !is_about_target(reason.kind);
  const float factor = is_stranger ? 0.5F : 1;
  return alert != nullptr ? alert_score + factor * weight_beyond_alert(*alert)
                          : factor * weak_weight(reason, features);
}

// Sooner or later a model suspects some flow of any host. The target of a flood has done nothing.
bool may_add_up(const sign& each) {
  return each.reason.engine != engine_kind::models && !is_about_target(each.reason.kind);
}

std::vector<counted_sign> signs_to_add_up(const std::vector<sign>& signs, traffic_time time) {
  std::vector<const sign*> candidates;
  for (const sign& each : signs)
    if (may_add_up(each) || !each.incident_id.empty()) candidates.push_back(&each);
  // A sign with an incident hides the weaker ones of its kind, which belong to that incident.
  std::vector<counted_sign> counted = counted_signs(std::move(candidates), time);
  std::erase_if(counted,
                [](const counted_sign& each) { return !each.origin->incident_id.empty(); });
  return counted;
}

// The detector of facts changes as they come in.
bool has_same_detector(const sign& known, const evidence& reason) {
  if (!known.reason.facts.empty() && !reason.facts.empty()) return true;
  return known.reason.engine == reason.engine && known.reason.kind == reason.kind &&
         known.reason.detector == reason.detector;
}

// Attacks have many peers by nature. For the other kinds, each peer is news.
bool is_continued_by(const sign& known, const evidence& reason, const flow_record& record) {
  const bool ignores_peer = is_about_target(reason.kind) || reason.kind == threat::scan ||
                            reason.kind == threat::brute_force ||
                            reason.engine == engine_kind::models;
  return has_same_detector(known, reason) && (ignores_peer || known.peer() == record.key.target) &&
         record.start - known.last_seen <= sign_half_life &&
         known.first_seen - record.start <= sign_half_life &&
         (!known.incident_id.empty() || record.start - known.first_seen <= max_weak_sign_span);
}

// Among equals the latest holds, whose counts have grown most.
void strengthen(sign& known, const evidence& reason, const flow_record& record, float weight) {
  fact_set facts = known.reason.facts;
  if ((facts |= reason.facts) != reason.facts) {
    const float factor = weight_of(reason) > 0 ? weight / weight_of(reason) : 1;
    strengthen(known, evidence_of(facts), record, std::max(weight, factor * weight_of(facts)));
    return;
  }
  if (facts != known.reason.facts) known.weight = 0;
  if (std::pair(weight, reason.score) < std::pair(known.weight, known.reason.score)) return;
  known.weight = weight;
  known.reason = reason;
  known.reason.explain = {};
  known.flow = {record.key, record.start, record.protocol};
}

float highest_weight(const std::vector<sign>& signs, traffic_time time) {
  float weight = 0;
  for (const sign& each : signs) weight = std::max(weight, each.weight_at(time));
  return weight;
}

evidence sum_evidence(const std::vector<counted_sign>& counted, float sum) {
  std::vector<std::string_view> kinds;
  fact_set facts;
  for (const counted_sign& each : counted) {
    facts |= each.origin->reason.facts;
    if (each.origin->reason.facts.empty()) kinds.emplace_back(each.origin->reason.detector);
  }
  for (const fact_info& each : all_facts)
    if (facts.has(each.id)) kinds.push_back(each.name);
  return {.engine = engine_kind::statistics,
          .kind = counted.front().origin->reason.kind,
          .level = severity::medium,
          .is_sure = true,
          .detector = std::string(sum_detector),
          .summary = fmt::format("weak signs of {} kinds add up: {}", kinds.size(),
                                 fmt::join(kinds, ", ")),
          .measurements = {{"host_score", sum, alert_score}}};
}

void add_pairs(std::vector<story>& pairs, const std::vector<sign>& signs, const hunt_query& query) {
  std::map<address, story> by_peer;
  for (const sign& each : signs) {
    if (each.has_more_peers || each.weight == 0) continue;
    if (query.host && query.host != each.host() && query.host != each.peer()) continue;
    const story empty{.host = each.host(), .peer = each.peer()};
    by_peer.try_emplace(each.peer(), empty).first->second.signs.push_back(each);
  }
  for (auto& [peer, pair] : by_peer) pairs.push_back(std::move(pair));
}

}  // namespace

sign* story_book::room_for(std::vector<sign>& signs, const evidence& reason, float weight,
                           traffic_time time, bool is_in_incident) const {
  const auto is_rival = [&](const sign& each) { return each.is_in_incident() == is_in_incident; };
  const auto is_alike = [&](const sign& each) {
    return is_rival(each) && has_same_detector(each, reason);
  };
  const bool has_enough =
      !keeps_all_ && std::ranges::count_if(signs, is_alike) >= max_signs_of_detector;
  if (!has_enough && std::cmp_less(std::ranges::count_if(signs, is_rival), sign_limit()))
    return &signs.emplace_back();
  sign& weakest = *std::ranges::min_element(signs, {}, [&](const sign& each) {
    return std::pair(!(has_enough ? is_alike(each) : is_rival(each)), each.weight_at(time));
  });
  return weakest.weight_at(time) < weight ? &(weakest = {}) : nullptr;
}

void story_book::drop_surplus(std::vector<sign>& signs, traffic_time time) const {
  const auto rank_of = [&](const sign& each) {
    return std::pair(!each.is_in_incident(), each.weight_at(time));
  };
  while (std::cmp_greater(std::ranges::count_if(signs, &sign::is_in_incident), sign_limit()))
    signs.erase(std::ranges::min_element(signs, {}, rank_of));
}

// Zeek writes the names of a connection into another log, which may be read after it.
void story_book::learn_names(const flow_record& record) {
  names_.learn(record);
  const std::string_view name = target_name_in(record);
  std::vector<sign>* signs = name.empty() ? nullptr : hosts_.find(table_key(record.key.source));
  if (signs == nullptr) return;
  for (sign& each : *signs)
    if (each.flow.key == record.key) each.target_name = name;
}

// Forged sources must not push out the stories that matter.
std::vector<sign>& story_book::signs_of(const address& host) {
  const std::uint64_t key = table_key(host);
  if (hosts_.is_full() && hosts_.find(key) == nullptr) {
    std::pair<float, std::uint64_t> weakest{std::numeric_limits<float>::max(), 0};
    for (int i = 0; i < hosts_compared_for_eviction; ++i) {
      const std::uint64_t oldest = hosts_.oldest_key();
      const float weight = highest_weight(hosts_.touch(oldest), latest_record_);
      if (weight < weakest.first) weakest = {weight, oldest};
    }
    hosts_.erase(weakest.second);
  }
  return hosts_.touch(key);
}

bool story_book::add(const evidence& reason, const flow_record& record, const feature_row* features,
                     const incident* alert) {
  const address& host = subject_of(reason.kind, record.key);
  const float weight =
      std::max(sign_weight(reason, features, alert), keeps_all_ ? min_kept_weight : 0);
  if (host == address{} || !(weight > 0)) return false;  // Logs and buses have no hosts.
  std::vector<sign>& signs = signs_of(host);
  const auto found = std::ranges::find_if(
      signs, [&](const sign& each) { return is_continued_by(each, reason, record); });
  sign* known = found != signs.end()
                    ? &*found
                    : room_for(signs, reason, weight, record.start, alert != nullptr);
  if (known == nullptr) return false;
  if (++known->flows == 1) {
    known->first_seen = record.start;
  } else {
    known->has_more_peers |=
        record.key.source != known->flow.key.source || record.key.target != known->flow.key.target;
  }
  known->first_seen = std::min(known->first_seen, record.start);
  known->last_seen = std::max({known->last_seen, record.start, record.end});
  const address earlier_target = known->flow.key.target;
  strengthen(*known, reason, record, weight);
  if (known->flow.key.target != earlier_target) known->target_name.clear();
  if (const std::string_view name = names_.of_target(record);
      !name.empty() && known->flow.key == record.key)
    known->target_name = name;
  if (alert != nullptr) {
    known->incident_id = alert->id;
    drop_surplus(signs, record.start);
    return false;
  }
  return known->incident_id.empty() && may_add_up(*known) &&
         (signs.size() > 1 || known->weight >= alert_score);
}

std::optional<incident> story_book::add_up(const address& host, traffic_time time) {
  const std::vector<sign>* signs = hosts_.find(table_key(host));
  if (signs == nullptr) return std::nullopt;
  const std::vector<counted_sign> counted = signs_to_add_up(*signs, time);
  const float sum = sum_of(counted);
  if (sum < alert_score) return std::nullopt;
  const sign& strongest = *counted.front().origin;
  incident alert{.kind = strongest.reason.kind,
                 .level = severity::medium,
                 .source = host,
                 .target = strongest.peer(),
                 .first_seen = time,
                 .reasons = {sum_evidence(counted, sum)},
                 .silence = fmt::format("detector={} source={}", sum_detector, host.text())};
  for (const auto& [each, points] : counted) {
    alert.has_more_targets |= each->has_more_peers || each->peer() != alert.target;
    alert.first_seen = std::min(alert.first_seen, each->first_seen);
    alert.last_seen = std::max(alert.last_seen, each->last_seen);
    alert.flows += each->flows;
    alert.reasons.push_back(each->reason);
    alert.examples.push_back(each->flow);
  }
  return alert;
}

void story_book::note_opened(const incident& alert, traffic_time time) {
  std::vector<sign>& signs = signs_of(alert.source);
  const std::vector<counted_sign> counted = signs_to_add_up(signs, time);
  for (sign& each : signs)
    if (std::ranges::count(counted, &each, &counted_sign::origin) > 0) each.incident_id = alert.id;
  std::string target_name = counted.empty() ? "" : counted.front().origin->target_name;
  drop_surplus(signs, time);
  sign* place = room_for(signs, alert.reasons.front(), alert_score, time, true);
  if (place == nullptr) return;
  *place = {.reason = alert.reasons.front(),
            .flow = alert.examples.front(),
            .first_seen = time,
            .last_seen = time,
            .has_more_peers = alert.has_more_targets,
            .incident_id = alert.id,
            .target_name = std::move(target_name)};
}

void story_book::note_silenced(const incident& alert) {
  if (alert.reasons.front().detector != sum_detector) return;
  erase_if([&](sign& each) {
    if (each.incident_id != alert.id || each.is_alert()) return false;
    each.incident_id.clear();
    return each.reason.detector == sum_detector;
  });
}

void story_book::erase_if(const std::function<bool(sign&)>& is_unwanted) {
  hosts_.erase_if([&](std::vector<sign>& signs) {
    std::vector<sign> kept;
    for (sign& each : signs)
      if (!is_unwanted(each)) kept.push_back(std::move(each));
    signs = std::move(kept);
    return signs.empty();
  });
}

std::vector<const sign*> story_book::weightiest(std::size_t limit) const {
  std::vector<const sign*> out;
  hosts_.for_each([&](std::uint64_t, const std::vector<sign>& signs) {
    for (const sign& each : signs) out.push_back(&each);
  });
  if (out.size() <= limit) return out;
  std::ranges::nth_element(out, out.begin() + static_cast<std::ptrdiff_t>(limit), std::greater{},
                           [&](const sign* each) { return each->weight_at(latest_record_); });
  out.resize(limit);
  return out;
}

void story_book::restore(sign kept) {
  latest_record_ = std::max(latest_record_, kept.last_seen);
  std::vector<sign>& signs = signs_of(kept.host());
  std::erase_if(signs, [&](const sign& each) {
    return has_same_detector(each, kept.reason) && each.first_seen == kept.first_seen &&
           (each.peer() == kept.peer() || kept.has_more_peers);
  });
  if (sign* room = room_for(signs, kept.reason, kept.weight, kept.last_seen, kept.is_in_incident()))
    *room = std::move(kept);
  std::ranges::stable_sort(signs, {}, &sign::first_seen);
}

// What was done to a host is part of its story. The weightiest of it is told.
void story_book::add_signs_of_others(std::vector<story>& stories) const {
  std::map<address, std::vector<const sign*>> by_peer;
  for (const story& each : stories) by_peer[each.host];
  hosts_.for_each([&](std::uint64_t, const std::vector<sign>& signs) {
    for (const sign& each : signs) {
      const auto found = by_peer.find(each.peer());
      if (found != by_peer.end() && each.peer() != each.host() && each.weight > 0 &&
          each.reason.engine != engine_kind::models)
        found->second.push_back(&each);
    }
  });
  for (story& each : stories) {
    std::vector<const sign*>& others = by_peer[each.host];
    std::ranges::stable_sort(others, std::greater{}, &sign::weight);
    others.resize(std::min(others.size(), max_signs / 2));
    for (const sign* other : others) each.signs.push_back(*other);
  }
}

hunt_result story_book::hunt(const hunt_query& query) const {
  const auto time = query.is_present ? std::optional(latest_record_) : std::nullopt;
  hunt_result found{.latest_record = latest_record_};
  hosts_.for_each([&](std::uint64_t, const std::vector<sign>& signs) {
    const std::size_t known_pairs = found.pairs.size();
    add_pairs(found.pairs, signs, query);
    for (story& pair : std::span(found.pairs).subspan(known_pairs)) score_story(pair, time);
    if (found.pairs.size() > 2 * query.limit) rank_stories(found.pairs, query);
    if (query.host && query.host != signs.front().host()) return;
    story& host_story =
        found.hosts.emplace_back(story{.host = signs.front().host(), .signs = signs});
    score_story(host_story, time);
    found.host_count += static_cast<std::size_t>(!query.is_below_alert || !host_story.has_alert);
    if (found.hosts.size() > 2 * query.limit) rank_stories(found.hosts, query);
  });
  if (query.host && found.hosts.empty()) found.hosts.push_back({.host = *query.host});
  rank_stories(found.hosts, query);
  rank_stories(found.pairs, query);
  add_signs_of_others(found.hosts);
  std::erase_if(found.hosts, [](const story& each) { return each.signs.empty(); });
  found.host_count = std::max(found.host_count, found.hosts.size());
  for (story& each : found.hosts) score_story(each, time);
  return found;
}

}  // namespace troupe::detection
