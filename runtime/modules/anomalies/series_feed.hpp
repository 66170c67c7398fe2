#pragma once

#include <troupe/anomalies.hpp>
#include <troupe/service.hpp>

#include <atomic>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "runtime/modules/anomalies/incident_book.hpp"
#include "runtime/modules/anomalies/learned_table.hpp"

namespace troupe::anomalies {

using shard_service = service<shard_batch, shard_findings>;

/// The figures of a `series_feed`, for other threads.
struct feed_counters {
  std::atomic<std::uint64_t> series = 0;
  std::atomic<std::uint64_t> unwatched = 0;  // at the last reading, for lack of room
  std::atomic<std::uint64_t> lost_batches = 0;
  std::atomic<std::uint64_t> store_failures = 0;
};

/// Turns readings into points for the shards, passes what these find to the book, and moves what they have
/// learned to and from the store. It decides which series exist. One thread uses it at a time, and it blocks
/// while it uses the store.
class series_feed {
 public:
  static constexpr std::size_t max_name_bytes = 512;

  struct dependencies {
    anomalies_settings settings;
    std::vector<shard_service> shards;
    std::shared_ptr<incident_book> book;
    std::shared_ptr<feed_counters> counters;
    std::optional<learned_table> table;  // `nullopt` without a store
    logger log;
  };

  explicit series_feed(dependencies deps) : deps_(std::move(deps)) {}

  /// One step: `read` passes all readings to its argument. `clock` is the node's time, and `time` the calendar's.
  [[nodiscard]] load_sample step(time_point clock, moment time,
                                 const std::function<void(const reading_visitor&)>& read);
  /// Takes what the shards have learned, as far as they answer by `until`. `write` saves it.
  void collect_all(time_point until);
  void write();

 private:
  struct record {
    series_ptr series;
    std::size_t shard_index = 0;
    std::optional<reading> last = {};
    time_point read_time = {};
    time_point save_time = {};
    double value = 0;        // of this step; NaN if there is none
    std::size_t points = 0;  // since it was saved
    bool is_started = false;
    bool is_trained = false;
  };
  /// What the responses of the shards leave for the next step.
  struct inbox {
    std::mutex lock;  // because they arrive on any thread, also after the reader has handed over
    std::vector<std::string> unknown;
    std::map<std::string, std::string> saved;
  };

  void take(series_identity series, const reading& now, time_point clock);
  void empty_inbox();
  void read_index(time_point clock);
  [[nodiscard]] result<std::string> read_state(const learned_table& table,
                                               const std::string& name) const;
  [[nodiscard]] std::optional<std::string> start_of(record& entry, std::size_t& reads_left);
  void forget_vanished(time_point clock, std::vector<shard_batch>& batches);
  void plan_saves(time_point clock, std::vector<shard_batch>& batches);
  void send_points(std::vector<shard_batch>& batches, time_point clock);
  [[nodiscard]] related_points related() const;
  void send(std::size_t shard_index, shard_batch batch, time_point clock) const;
  void report(const char* event, const error& problem) const;

  dependencies deps_;
  std::map<std::string, record> records_;
  std::size_t watched_count_ = 0;  // of metrics of the program
  std::uint64_t unwatched_ = 0;
  std::optional<std::set<std::string>> stored_;  // `nullopt` until the store has answered
  time_point next_index_read_ = time_point::min();
  std::shared_ptr<const std::string> stored_relations_;
  std::map<std::string, std::string> unwritten_;
  std::shared_ptr<inbox> inbox_ = std::make_shared<inbox>();
};

}  // namespace troupe::anomalies
