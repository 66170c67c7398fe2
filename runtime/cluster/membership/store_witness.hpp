#pragma once

#include <troupe/log.hpp>
#include <troupe/published.hpp>

#include <atomic>
#include <map>
#include <mutex>
#include <optional>

#include "runtime/cluster/membership/loss_reports.hpp"
#include "runtime/store/database.hpp"

namespace troupe::cluster {

/// Notices that the database has gone back in time, or that another cluster keeps the same keys in it. Thread-safe.
///
/// A node has lost commits if it finds an older `member_mark` than it has written, or if the server has recovered none
/// as late as its last one. It looks before it first uses a new generation, and with each mark. One that sees a stranger
/// renew a mark shares its store. Keys do not rest on this class: `store_watch` fences them in each new generation.
class store_witness final : public store::use_watcher {
 public:
  /// Between two marks of a node that writes no keys, and between two looks at the marks of others.
  static constexpr duration idle_period = std::chrono::seconds(5);

  struct observer {
    std::string name;
    std::set<std::string> services;         // with stored keys
    std::set<std::string> peers;            // the other members that are not gone
    std::set<std::string> singletons = {};  // They lose their leases with commits.
  };

  /// `id` differs for each start of a node.
  store_witness(std::string id, logger log) : id_(std::move(id)), log_(std::move(log)) {}

  void begin_use(store::sql_connection& connection, const store::server_run& run) override;
  void note_commit(const store::server_run& run, time_point start) override;

  // These three throw like the connection.
  /// Returns the time of the database.
  std::int64_t renew_mark(store::sql_connection& connection, const observer& self);
  void find_strangers(store::sql_connection& connection, const observer& self);
  /// Returns whether there is a new report for which the node must forget its keys.
  [[nodiscard]] bool read_reports(store::sql_connection& connection);

  /// That of the last use.
  [[nodiscard]] std::uint64_t generation() const noexcept { return generation_; }
  // These two do not wait for the database.
  [[nodiscard]] std::size_t losses() const { return findings_.get()->losses.size(); }
  /// What is wrong, and what to do.
  [[nodiscard]] std::vector<std::string> problems() const;

 private:
  struct findings {
    std::vector<loss_report> losses;
    std::string second_cluster;
  };

  /// Returns the time of the database. `run` is missing within a generation.
  std::int64_t check_for_loss(store::sql_connection& connection,
                              const std::optional<store::server_run>& run);
  [[nodiscard]] std::int64_t last_commit_ms() const;

  const std::string id_;
  const logger log_;
  std::atomic<std::uint64_t> generation_ = 0;
  std::atomic<time_point> last_commit_ = time_point{};  // its start, in that generation
  published<findings> findings_;

  // A lock, because no thread may use a new generation before a loss in it is recorded. It guards all that follows.
  std::mutex lock_;
  observer self_;
  std::int64_t confirmed_ms_ = 0;  // the time in the last mark
  std::pair<time_point, std::int64_t>
      clock_reading_;  // The database's clock was past the second at the first.
  std::optional<loss_report> unrecorded_;
  std::set<std::string> known_reports_;
  std::map<std::string, std::int64_t> stranger_since_ms_;  // by their ids
};

}  // namespace troupe::cluster
