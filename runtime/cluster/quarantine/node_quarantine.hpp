#pragma once

#include <troupe/published.hpp>
#include <troupe/store.hpp>

#include <map>
#include <mutex>

#include "actors/cluster/membership/wall_clock.hpp"
#include "runtime/cluster/quarantine/quarantine_table.hpp"
#include "runtime/service/service_host.hpp"
#include "runtime/service/worker/request_screen.hpp"

namespace troupe::cluster {

/// The `quarantine_table` of a node, which its workers, its links and its store share. Thread-safe.
class node_quarantine final : public detail::quarantine_list,
                              public std::enable_shared_from_this<node_quarantine> {
 public:
  node_quarantine(std::shared_ptr<detail::service_host> host, durable_store store,
                  std::shared_ptr<const published<wall_clock>> clock);

  [[nodiscard]] std::shared_ptr<const detail::request_screen> screen_for(
      const code_site& site, const detail::codec& request) override;

  [[nodiscard]] published<quarantine_table>::version table() const { return table_.get(); }
  [[nodiscard]] std::int64_t now_ms() const;
  /// Returns whether the entry was news, and logs it then.
  bool merge(const quarantine_entry& entry);
  /// Reads the line of runtime/node/fatal_mark.hpp. Returns `nullopt` for any other text.
  [[nodiscard]] std::optional<quarantine_entry> read_blame(const std::string& line) const;

  /// Reads the stored list, and adds the line from the note of the last crash. Blocks.
  void start(const std::string& blame);
  /// Ends old suspicions, and stores what has changed. It is called once a second, and blocks.
  void maintain();
  /// Merges the table and the stored list into each other. It creates no store, logs its failure, and blocks.
  error synchronize();

  // Sends an entry to the members at once. The links of a simulated node set it.
  std::function<void(const quarantine_entry&)> simulated_last_words;

 private:
  class screen;

  [[nodiscard]] quarantine_entry entry_for(const code_site& site,
                                           const detail::fatal_mark& mark) const;
  [[nodiscard]] bool needs_screen(const std::string& service) const;
  void update_screens();
  /// Returns the bytes to store, or `nullopt` if the store has them.
  std::optional<std::string> merge_stored(store::sql_connection& connection);

  const std::shared_ptr<detail::service_host> host_;
  const durable_store store_;
  const std::shared_ptr<const published<wall_clock>> clock_;
  const logger log_ = host_->parts().log;
  published<quarantine_table> table_;
  // A lock, because a change must reach the workers before the next call that the links pass to them.
  std::mutex lock_;
  std::map<std::string, std::weak_ptr<std::atomic<bool>>> active_screens_;  // by service
  std::atomic<bool> is_stored_ = false;
  std::atomic<bool> has_failed_ = false;
};

}  // namespace troupe::cluster
