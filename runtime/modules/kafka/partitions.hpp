#pragma once

#include <troupe/module/kafka_partitions.hpp>

#include <list>
#include <stop_token>

#include "actors/pipelines/partition_ledger.hpp"

namespace troupe::kafka {

using record_ledger = pipelines::partition_ledger<kafka_record>;
/// The keys for which a feed has an open call, each with the calls of other partitions that wait for it.
using key_queues = std::map<std::string, std::list<std::move_only_function<void()>>>;

/// A partition from its assignment to its loss. Items refer to it, but only the pipeline's worker uses it.
struct assigned_partition {
  std::int32_t number = 0;
  std::uint64_t assignment = 0;  // It rises each time that the source gets partitions.
  const worker_post post;        // Only this is for other threads.
  key_queues& busy_keys;         // of its source
  record_ledger ledger;
  std::stop_source lost = {};  // cancels its items
  bool is_leaving = false;     // It begins no further run.
  std::size_t items = 0;       // that the pipeline has not acknowledged
  std::string problem = {};    // why it waits
  // Of the record for which it waits: the failed calls, and the last error once its attempts are used up.
  std::uint64_t failures = 0;
  error exhausted = {};

  void add(kafka_record record) {
    std::size_t bytes = record.key.size() + record.value.size();
    for (const auto& header : record.headers)
      bytes += sizeof header + header.first.size() + header.second.size();
    ledger.add(std::move(record), bytes);
  }
  /// Calls `write` once all earlier runs have arrived, or the partition is lost. Returns false if this run has
  /// arrived before.
  bool arrive(std::int64_t offset, record_ledger::action write) {
    if (ledger.waits_for(offset)) {
      problem.clear();
      failures = 0;
      exhausted = {};
    }
    if (!ledger.arrive(offset, std::move(write))) return false;
    release_writes();
    return true;
  }
  void release_writes() {
    for (const record_ledger::action& write : ledger.take_writes()) write();
  }
  /// Whether to wait any longer for its items would be of no use.
  [[nodiscard]] bool is_at_rest() const { return !ledger.has_open_runs() || !problem.empty(); }
};

using partition_ptr = std::shared_ptr<assigned_partition>;
using partition_map = std::map<std::int32_t, partition_ptr>;

/// The partitions of one source.
struct partition_set {
  pipelines::ledger_rules rules;
  worker_post post;
  partition_map owned = {};
  // The cancelled items of lost partitions. They have the origins of new ones, so those wait until they are gone.
  std::map<std::int32_t, std::size_t> stale_items = {};
  key_queues busy_keys = {};

  void assign(std::int32_t number, std::uint64_t assignment) {
    drop(number);
    owned[number] = std::make_shared<assigned_partition>(
        assigned_partition{number, assignment, post, busy_keys, record_ledger(rules)});
  }
  void drop(std::int32_t number) {
    const auto entry = owned.extract(number);
    if (!entry) return;
    assigned_partition& partition = *entry.mapped();
    if (partition.items > 0) stale_items[number] += partition.items;
    partition.lost.request_stop();
    for (const record_ledger::action& write : partition.ledger.take_all_writes()) write();
  }
};

/// Fills a `partition_set`, and stores how far it has come: the brokers, or what replaces them.
class record_input : public interface {
 public:
  /// Wakes the worker if it has left records behind for which there is room.
  virtual void step() = 0;
  virtual void commit() = 0;
  /// The set is empty by now. No call follows.
  virtual void leave() {}
  virtual void add_problems(std::vector<std::string>& /*problems*/) const {}
};

}  // namespace troupe::kafka
