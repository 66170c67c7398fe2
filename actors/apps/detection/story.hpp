// The evidence about a host as one story, and how it adds up to a score.
#pragma once

#include "actors/apps/detection/base/incident.hpp"

namespace troupe::detection {

/// Weak signs raise an alert when their points reach this sum.
inline constexpr float alert_score = 1;
/// A sign loses half of its points in this time, before its first flow and after its last.
inline constexpr traffic_time sign_half_life = std::chrono::hours(12);
/// The detector of an incident that weak signs have opened together.
inline constexpr std::string_view sum_detector = "several_signs";

/// The host that evidence is about: the target of a flood or an outage, and the source of anything else.
[[nodiscard]] inline const address& subject_of(threat kind, const flow_key& flow) {
  return is_about_target(kind) ? flow.target : flow.source;
}

/// What one detector has said about one host over a stretch of time, or the facts of the host with one peer.
struct sign {
  evidence reason = {};    // the strongest
  example_flow flow = {};  // of that reason
  traffic_time first_seen{0};
  traffic_time last_seen{0};
  std::uint64_t flows = 0;
  bool has_more_peers = false;
  float weight = 0;              // its points, before they decay
  float points = 0;              // what it adds to the score of its `story`
  std::string incident_id = {};  // empty below the alert
  /// The name by which the source of `flow` has called its target. It may be empty.
  std::string target_name = {};

  [[nodiscard]] const address& host() const { return subject_of(reason.kind, flow.key); }
  [[nodiscard]] const address& peer() const {
    return is_about_target(reason.kind) ? flow.key.source : flow.key.target;
  }
  [[nodiscard]] float weight_at(traffic_time time) const;
  /// Whether it has the weight of a whole incident, rather than adding to one.
  [[nodiscard]] bool is_alert() const { return weight >= alert_score && reason.facts.empty(); }
  [[nodiscard]] bool is_in_incident() const { return !incident_id.empty(); }
};

struct counted_sign {
  const sign* origin = nullptr;
  float points = 0;
};

/// Returns the signs that count at this time, the strongest first: one for each kind, each piece of traffic
/// and each alert, and each fact once. So more of the same adds nothing.
[[nodiscard]] std::vector<counted_sign> counted_signs(std::vector<const sign*> signs,
                                                      traffic_time time);
[[nodiscard]] float sum_of(std::span<const counted_sign> counted);

struct story {
  address host = {};
  std::optional<address> peer = {};  // only in the story of a pair
  float score = 0;
  bool has_alert = false;
  std::vector<sign> signs = {};  // in order of time; those whose peer is the host add no points
};

struct hunt_query {
  static constexpr std::size_t max_limit = 1000;

  std::optional<address> host = {};  // only its story, and its pairs
  std::size_t limit = 20;            // of hosts, and of pairs
  bool is_below_alert = false;       // leaves out what has an alert
  bool is_present = false;           // scores as at the latest record, and not at their peak
};

struct hunt_result {
  std::vector<story> hosts = {};  // the highest score first
  std::vector<story> pairs = {};
  std::size_t host_count = 0;  // before the limit; a host of several inputs may count for each
  traffic_time latest_record{0};
};

/// Sets the score, `has_alert` and the points, and sorts the signs. `nullopt` means the time of the highest score.
void score_story(story& host_story, std::optional<traffic_time> time);
/// Sorts by score, and keeps the first that the query wants.
void rank_stories(std::vector<story>& stories, const hunt_query& query);
/// Adds the stories of another input, so that a host of both has one.
void merge_stories(hunt_result& sum, hunt_result part, const hunt_query& query);
/// Says in one sentence what its score is made of. It may have any bytes.
[[nodiscard]] std::string summary_of(const story& host_story);

}  // namespace troupe::detection
