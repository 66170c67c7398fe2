#pragma once

#include <deque>
#include <unordered_map>

#include "actors/apps/detection/records/copy_filter.hpp"
#include "actors/apps/detection/records/exporter_habits.hpp"
#include "actors/apps/detection/records/slice_joiner.hpp"

namespace troupe::detection {

/// Turns what sensors wrote into one record for each flow. It drops copies, joins the two directions, which
/// NetFlow exports as two records, adds up the samples of packets, decides who began the flow, and joins its slices.
/// The directions may differ in the address that a router has translated. One that stays alone counts as unanswered
/// only if its exporter does not sample, and has shown that replies can be matched on that kind of path.
class flow_pairing {
 public:
  /// AWS may give a record a start that is this late.
  static constexpr traffic_time max_wait = std::chrono::seconds(60);
  static constexpr traffic_time max_sample_wait = std::chrono::seconds(15);
  static constexpr std::size_t max_waiting = 65'536;

  explicit flow_pairing(record_sink sink, input_order order)
      : slices_(std::move(sink), order), order_(order) {}

  void add(sensed_flow&& sensed);
  /// Waits for no partner or slice any longer.
  void flush();
  /// Records wait in one queue. This gives up the partners of those up to `position`.
  void release_until(std::uint64_t position);

  /// How far that queue has come, counted since its start.
  struct queue_positions {
    std::uint64_t added = 0;     // records that entered it, joined one in it, or were copies
    std::uint64_t last = 0;      // the position of the newest
    std::uint64_t released = 0;  // Those up to this position are passed on.
  };
  [[nodiscard]] queue_positions positions() const noexcept {
    return {added_, released_ + waiting_.size(), released_};
  }
  [[nodiscard]] std::uint64_t copies() const noexcept { return copies_; }
  /// Returns a sentence if the clocks of two sensors seem to differ too much for copies to be found.
  [[nodiscard]] std::optional<std::string> clock_warning() const;
  /// Sentences about the sensors, for people.
  [[nodiscard]] std::vector<std::string> notes() const;

 private:
  struct queued_flow : sensed_flow {
    // A later record that is its other direction but for one address. They are joined if neither finds an exact one.
    queued_flow* translation = nullptr;
    std::uint64_t translation_key = 0;  // 0 if it is not in `untranslated_`
    bool is_absorbed = false;           // by an earlier record
  };
  using flow_index = std::unordered_map<std::uint64_t, queued_flow*>;

  void add_direction(sensed_flow&& sensed);
  void link_translation(queued_flow& added);
  void join_translation(queued_flow& earlier);
  void join_directions(sensed_flow& joined, flow_record&& other);
  [[nodiscard]] queued_flow* waiting_for(std::uint64_t key, const sensed_flow& next);
  [[nodiscard]] bool has_expired(const sensed_flow& waiting, const sensed_flow& next) const;
  [[nodiscard]] bool is_oldest_due(const sensed_flow& next);
  void unlist(const queued_flow& queued);
  void release_oldest();
  void settle(sensed_flow& sensed);
  void deliver(sensed_flow&& sensed);

  slice_joiner slices_;
  input_order order_;
  std::deque<queued_flow> waiting_;
  flow_index unpaired_;
  flow_index untranslated_;  // by all of the key but the address on the near side of the router
  recent_table<exporter_habits> exporters_{4096};
  copy_filter directions_;
  copy_filter flows_;
  std::uint64_t added_ = 0;
  std::uint64_t released_ = 0;
  std::uint64_t copies_ = 0;
  std::uint64_t guessed_samples_ = 0;
  std::uint64_t translations_ = 0;
  // Lone directions whose exporter has pairs, but not reliably on their path.
  std::uint64_t unmatched_ = 0;
};

}  // namespace troupe::detection
