#pragma once

#include "actors/apps/detection/base/recent_table.hpp"
#include "actors/apps/detection/peer_names.hpp"
#include "actors/apps/detection/story.hpp"

namespace troupe::detection {

/// Keeps the signs of each host, from all engines, below the alert and above it. The vote writes it, and opens an
/// incident when `add_up` returns one. When it is full, it drops the least suspicious of the least recent hosts.
class story_book {
 public:
  /// A host has room for so many below the alert, and as many in incidents.
  static constexpr std::size_t max_signs = 16;
  static constexpr std::size_t max_of_all_signs = 256;

  /// With `keeps_all`, a sign that weighs nothing is kept too, and a host has room for `max_of_all_signs`.
  explicit story_book(std::size_t max_hosts, bool keeps_all = false)
      : hosts_(max_hosts), keeps_all_(keeps_all) {}

  void advance(traffic_time now) { latest_record_ = now; }
  /// Takes the host names that any record has, for the signs so far and those to come.
  void learn_names(const flow_record& record);
  /// `features` may be null, and so may `alert`, the incident that has taken this evidence.
  /// Returns whether the sign is one that `add_up` counts.
  bool add(const evidence& reason, const flow_record& record, const feature_row* features,
           const incident* alert);
  /// Returns an incident without an id, if the host's signs that no incident has reach `alert_score`.
  [[nodiscard]] std::optional<incident> add_up(const address& host, traffic_time time);
  /// Notes that this result of `add_up` has been opened, so that its signs open no other.
  void note_opened(const incident& alert, traffic_time time);
  /// The weak signs of an incident that a silence has ended are below the alert again.
  void note_silenced(const incident& alert);
  /// `is_unwanted` may change the sign.
  void erase_if(const std::function<bool(sign&)>& is_unwanted);
  [[nodiscard]] peer_names& names() { return names_; }
  [[nodiscard]] const peer_names& names() const { return names_; }

  /// Returns the signs that weigh most now, for a restart. They are valid until the next change.
  [[nodiscard]] std::vector<const sign*> weightiest(std::size_t limit) const;
  /// The sign takes the place of an earlier state of itself.
  void restore(sign kept);

  [[nodiscard]] hunt_result hunt(const hunt_query& query) const;

 private:
  std::vector<sign>& signs_of(const address& host);
  [[nodiscard]] std::size_t sign_limit() const { return keeps_all_ ? max_of_all_signs : max_signs; }
  /// Returns an empty sign, or null if the host has no room for one of this weight. Signs in incidents and those
  /// below the alert never displace each other.
  [[nodiscard]] sign* room_for(std::vector<sign>& signs, const evidence& reason, float weight,
                               traffic_time time, bool is_in_incident) const;
  /// Signs that an incident has taken over may exceed the room of those in incidents.
  void drop_surplus(std::vector<sign>& signs, traffic_time time) const;
  void add_signs_of_others(std::vector<story>& stories) const;

  recent_table<std::vector<sign>> hosts_;  // No list is empty.
  peer_names names_;
  bool keeps_all_;
  traffic_time latest_record_{0};
};

}  // namespace troupe::detection
