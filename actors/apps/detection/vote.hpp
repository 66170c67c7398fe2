#pragma once

#include "actors/apps/detection/base/host_table.hpp"
#include "actors/apps/detection/pipeline.hpp"
#include "actors/apps/detection/story_book.hpp"

namespace troupe::detection {

/// What a piece of evidence is about.
struct suspected_flow {
  const flow_record& record;
  const feature_row* features;  // may be null
};

/// Collects evidence into incidents.
///
///   suspected --[ sure evidence, or a second engine ]--> open --[ no more evidence ]--> closed
///
/// A suspicion is about one source and one target, so that two engines must mean the same thing. An
/// open incident takes all evidence of its kind about its host.
///
/// Weak evidence, whose score is below 1, has no vote. All evidence goes into its host's story, where signs
/// of several kinds can add up to an incident.
class vote {
 public:
  /// `options` must outlive the vote.
  explicit vote(const pipeline_options& options);

  void add(const evidence& reason, const suspected_flow& flow);
  void learn_names(const flow_record& record) { stories_.learn_names(record); }
  /// Closes the incidents whose evidence has ceased.
  void advance(traffic_time now);
  /// Also takes the silenced signs out of the stories.
  void close_silenced();
  void forget(const erasure& request);
  /// Takes a sign from before a restart into its story.
  void restore(sign kept, bool is_replayed);

  [[nodiscard]] std::vector<incident> open_incidents() const;
  [[nodiscard]] const story_book& stories() const { return stories_; }
  [[nodiscard]] std::uint64_t silenced() const { return silenced_; }
  [[nodiscard]] std::uint64_t evicted() const { return evicted_ + suspected_.evicted(); }

 private:
  struct open_incident : incident {
    traffic_time heard{0};  // `present()` at its latest evidence
  };
  struct scanned_target {
    int scanners = 0;
    traffic_time last_seen{0};
  };

  [[nodiscard]] traffic_time present() const;
  [[nodiscard]] bool is_silenced(const evidence& reason, const flow_key& flow) const;
  /// The facts of the evidence that are neither silenced nor too light for a story.
  [[nodiscard]] fact_set facts_to_keep(const evidence& reason, const flow_key& flow) const;
  /// Takes its silenced facts from a sign. Returns whether nothing of it is left.
  [[nodiscard]] bool apply_silences(sign& kept) const;
  [[nodiscard]] bool passes(const incident& suspicion) const;
  [[nodiscard]] bool outlasts_silences(incident alert) const;
  [[nodiscard]] recent_table<open_incident>& open_of(threat kind);
  // These three return the incident that has taken the evidence, or null.
  const incident* count_vote(const evidence& reason, const suspected_flow& flow);
  const incident* join(std::uint64_t key, const evidence& reason, const suspected_flow& flow);
  const incident* join_background(const evidence& reason, const suspected_flow& flow);
  void support_others(const evidence& reason, const flow_key& flow);
  void add_up(const evidence& reason, const flow_record& record);
  const incident& open(std::uint64_t key, incident alert);
  void close(recent_table<open_incident>& table, std::uint64_t key);

  const pipeline_options& options_;
  std::array<recent_table<open_incident>, 2> open_;  // attacks, and infections, which close later
  recent_table<incident> suspected_;
  host_table<scanned_target> scanned_;
  story_book stories_;
  std::array<traffic_time, 2> latest_{};  // of this period of records, and of the previous one
  std::uint64_t records_ = 0;
  std::uint64_t silenced_ = 0;
  std::uint64_t evicted_ = 0;
};

}  // namespace troupe::detection
