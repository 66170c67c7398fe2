#pragma once

#include <troupe/log.hpp>
#include <troupe/module_definition.hpp>
#include <troupe/options.hpp>
#include <troupe/result.hpp>
#include <troupe/sql.hpp>
#include <troupe/time_limit.hpp>

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

// The durable state of a node or a cluster, in SQLite or PostgreSQL. See docs/guides/store.md.
//
//   troupe::durable_store store({.file = "shop.sqlite"});
//   auto lease = store.acquire("billing", "host-1", 10s);
//   if (lease) report(lease->put("last_invoice", "42"));
//
// All functions that use the database block, for about `store.timeout` at most, so they are for
// `blocking` workers, tasks and the program's own threads; coroutines have <troupe/async_store.hpp>.
// They return `unavailable` if the database
// cannot be used. A write may then have taken effect or not, but never in part. Names and keys are
// text of at most 2,000 bytes together, and values are any bytes.

namespace troupe {

namespace store {
struct shared_state;
}  // namespace store

struct stored_value {
  std::optional<std::string> value = {};  // `nullopt` if there is none
  bool stale = false;  // The database is down, and this is what the process has last seen of it.
  duration age{0};     // of a stale value
};

/// The right to write the values of one name. The database accepts a write only while no later fencing
/// number has been given out for that name. Copies are the same lease. Thread-safe.
class lease {
 public:
  /// Only the store and the cluster create leases.
  lease(std::shared_ptr<store::shared_state> state, std::string name, std::uint64_t fencing,
        std::function<bool()> is_held = {});

  [[nodiscard]] const std::string& name() const noexcept { return name_; }
  /// Grows with each new owner. Pass it to other systems that can reject former owners.
  [[nodiscard]] std::uint64_t fencing() const noexcept { return fencing_; }
  /// Whether the cluster has ended this lease of a singleton. Long work checks it. Does not block.
  [[nodiscard]] bool has_ended() const { return is_held_ && !is_held_(); }

  /// Never returns a stale value, because an owner writes on the basis of what it reads.
  [[nodiscard]] result<std::optional<std::string>> get(const std::string& key) const;
  /// These return `fenced` if the lease has had another owner since, or was released. The cluster renews
  /// and releases the lease of a singleton itself.
  [[nodiscard]] error put(const std::string& key, const std::string& value) const;
  [[nodiscard]] error renew(time_limit time) const;
  [[nodiscard]] error release() const;

 private:
  std::shared_ptr<store::shared_state> state_;
  std::string name_;
  std::uint64_t fencing_;
  std::function<bool()> is_held_;
};

/// What becomes of a write while the database is down or the node is partitioned.
enum class when_down : std::uint8_t {
  reject,
  // It waits in `store.outbox_file`, also over a restart, and is applied exactly once. There is room for
  // 10,000 writes of 64 KiB.
  queue
};

struct audit_entry {
  std::string user;
  std::string action;
  std::string detail = {};
};

struct audit_record {
  std::uint64_t sequence = 0;  // from 1, without gaps
  std::int64_t time_ms = 0;    // since 1970, by the clock of its writer
  std::string id = {};         // random
  audit_entry entry = {};
  std::string previous_hash = {};
  std::string hash = {};  // SHA-256 of all of the above
};

struct audit_verdict {
  std::uint64_t records = 0;  // that are intact
  std::string last_hash = {};
  std::string problem = {};  // empty if the whole log is intact
};

struct store_status {
  std::string problem = {};  // of the last call to the database; empty if it worked
  std::uint64_t failures = 0;
  std::uint64_t fenced_writes = 0;
  std::uint64_t stale_reads = 0;
  std::uint64_t queued_writes = 0;  // that wait now
};

/// Times are in milliseconds since 1970, and 0 means never.
struct store_maintenance {
  std::int64_t last_backup_ms = 0;
  std::int64_t last_check_ms = 0;  // of `store check`
  std::string check_problem = {};  // the first that it found; empty if it passed
  std::int64_t last_spot_check_ms = 0;
  std::string spot_check_problem = {};
};

/// Connects at its first use and again after failures, and creates or upgrades its tables. Copies are the
/// same store. Thread-safe.
class durable_store {
 public:
  /// If the settings name no database, it is the program's own default file.
  /// Throws std::runtime_error if `store.postgresql` is no connection string or contains a password.
  explicit durable_store(const store_section& settings, logger log = {});

  /// Returns `fenced` while another owner has the lease. `time` is measured by the database's clock.
  [[nodiscard]] result<lease> acquire(const std::string& name, const std::string& owner,
                                      time_limit time) const;
  /// Reads what the owners of a lease have written.
  [[nodiscard]] result<stored_value> get(const std::string& lease_name,
                                         const std::string& key) const;

  /// Settings have no owner: the write that is applied last counts. Each is recorded in the audit log,
  /// without its value.
  [[nodiscard]] result<stored_value> setting(const std::string& name) const;
  [[nodiscard]] error set_setting(const std::string& name, const std::string& value,
                                  const std::string& user,
                                  when_down policy = when_down::reject) const;

  [[nodiscard]] error audit(audit_entry entry, when_down policy = when_down::reject) const;
  /// Returns up to 1,000 records after the one with this sequence number.
  [[nodiscard]] result<std::vector<audit_record>> audit_records(std::uint64_t after) const;
  /// Finds each edit, deletion and reordering. Whoever also adjusts the later hashes and the row that
  /// marks the end is found only with `known_hash`,
  /// a `last_hash` of an earlier day that was kept outside of the database.
  [[nodiscard]] result<audit_verdict> verify_audit(const std::string& known_hash = {}) const;

  /// For the tables of modules: calls `work` once, in a transaction that no other runs beside. It may use
  /// only the connection that it gets. If it throws, nothing is changed. Returns `bad_input` if the database rejects a statement, and `bad_config`
  /// if the tables cannot be brought to the version of this program.
  [[nodiscard]] error transaction(const std::function<void(store::sql_connection&)>& work) const;
  /// The same for one statement that only reads. It takes no lock, and also works while the
  /// node is partitioned. Texts of users belong in `values`, which stand for $1, $2 and so on.
  [[nodiscard]] result<store::sql_rows> query(
      const std::string& statement, std::initializer_list<store::sql_value> values = {}) const;
  /// The same with typed rows. `Row` is a number, `bool`, a duration, a `std::optional` of these, or a string;
  /// a tuple of such; or a struct with `columns`, see <troupe/sql_row.hpp>. Returns `bad_input` if a row does not fit.
  template <class Row>
  [[nodiscard]] result<std::vector<Row>> select(
      const std::string& statement, std::initializer_list<store::sql_value> values = {}) const {
    result<store::sql_rows> rows = query(statement, values);
    if (!rows) return rows.error();
    return detail::typed_rows<Row>(*std::move(rows));
  }
  /// For several statements that only read: all of them see the same moment.
  [[nodiscard]] error read(const std::function<void(store::sql_connection&)>& work) const;
  /// The same database through connections of its own, for calls that take longer than `store.timeout`.
  /// Its reads hold up nobody, but a long `transaction` still holds up all others.
  [[nodiscard]] durable_store with_timeout(time_limit time) const;
  /// False while its SQLite file is not there. It creates nothing and does not use the database.
  [[nodiscard]] bool exists() const;
  /// With the default names of its files filled in.
  [[nodiscard]] const store_section& settings() const noexcept;

  /// When it was last backed up and checked.
  [[nodiscard]] result<store_maintenance> maintenance() const;
  /// Checks the leases, the end of the audit log, and the tables whose `turn` it is; 24 turns in a row cover
  /// all. Returns what is wrong. The module "jobs" calls it once an hour.
  [[nodiscard]] result<std::vector<std::string>> spot_check(std::uint64_t turn) const;

  /// Applies queued writes, and tries a database that was down. A `cluster_node` does so once a second.
  [[nodiscard]] error recover() const;
  /// Upgrades or downgrades the tables; `nullopt` is the latest version, and 0 removes them all. A
  /// downgrade deletes what the later versions held. Returns the version.
  [[nodiscard]] result<std::uint32_t> migrate(std::optional<std::uint32_t> version = {}) const;
  /// Creates and upgrades nothing. It is 0 if there are no tables.
  [[nodiscard]] result<std::uint32_t> schema_version() const;
  /// Does not block.
  [[nodiscard]] store_status status() const;

  [[nodiscard]] const std::shared_ptr<store::shared_state>& implementation() const noexcept {
    return state_;
  }

 private:
  std::shared_ptr<store::shared_state> state_;
};

/// The module "store": one `durable_store` with `options::store` for all modules of a node, which reach it by
/// `find<durable_store>()`. It migrates their tables at the start, or at their first use if the database is
/// down then. The node does not start if a migration fails, or if a newer release has changed the tables.
[[nodiscard]] module_definition store_module();
/// `store` and `audit` for <troupe/program.hpp>, in the target troupe::store_commands.
void store_commands(cli::command_table& program);

}  // namespace troupe
