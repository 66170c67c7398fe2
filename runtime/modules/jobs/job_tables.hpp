#pragma once

#include <troupe/module_declaration.hpp>
#include <troupe/store_watch.hpp>

#include "actors/modules/jobs/run_state.hpp"

// The jobs of all nodes in the store. Each function is a part of a transaction of its caller.

namespace troupe::jobs {

[[nodiscard]] std::vector<migration> job_migrations();

struct job_definition {
  std::string name;
  std::string calendar_text;
  calendar times;
  job_options rules;  // with a time zone
  job_task task;

  [[nodiscard]] std::string lease_name() const { return std::string(":job:").append(name); }
};

/// An attempt that has the lease.
struct job_claim {
  job_attempt attempt;
  store_leader leader;
};

/// What a transaction has found and done.
struct job_step {
  std::int64_t now_ms = 0;
  run_state state = {};
  std::int64_t busy_until_ms = 0;  // the end of another attempt's lease; 0 if none runs
  std::optional<job_claim> claim = {};
  std::vector<job_attempt> ended = {};  // rows of the history that it has completed

  /// When there may be something to do, for a transaction that began at `start`.
  [[nodiscard]] time_point due(time_point start) const;
};

/// The rows of one job, for one transaction. They are created if they are missing. The state, the history
/// and the lease always change together, so a crash leaves no half of a step.
class job_record {
 public:
  job_record(store::sql_connection& connection, const job_definition& job, const std::string& node,
             std::int64_t max_history, store_leader candidate);

  /// Makes this node's calendar that of all. A changed one begins now.
  void publish_definition();
  /// Both end an attempt whose lease has expired, and begin none while another runs.
  void begin_if_due();
  void begin_by_order();
  /// Takes `outcome` and `detail` from the claim, unless it has lost the lease. Returns how the attempt has ended.
  job_attempt finish(job_claim claim);

  [[nodiscard]] job_step save();

 private:
  [[nodiscard]] bool is_busy();
  void begin(std::int64_t scheduled_ms, std::int64_t attempt);
  [[nodiscard]] job_attempt append(job_attempt row);

  store::sql_connection& connection_;
  const job_definition& job_;
  const std::string& node_;
  const std::int64_t max_history_;
  store_leader candidate_;
  job_status stored_;
  run_state before_;
  job_step step_;
};

[[nodiscard]] std::int64_t store_now_ms(store::sql_connection& connection);
[[nodiscard]] std::vector<job_status> read_jobs(store::sql_connection& connection);
[[nodiscard]] std::vector<job_attempt> read_attempts(store::sql_connection& connection,
                                                     const std::string& name, std::int64_t count);

}  // namespace troupe::jobs
