#pragma once

#include <troupe/interface.hpp>
#include <troupe/module_definition.hpp>
#include <troupe/result.hpp>
#include <troupe/store.hpp>

#include <chrono>
#include <concepts>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <type_traits>
#include <utility>
#include <vector>

// Jobs on a calendar. Of all nodes that share a store, one executes each run. See docs/guides/jobs.md.
//
//   troupe::node node(settings, {troupe::store_module(), troupe::jobs_module()});
//   node.schedule("0 0 * * 1", "report", [] { send_report(); }, {.time_zone = "Europe/Berlin"});
//
// A run whose node dies is repeated, so a task must do no harm if it runs twice. Times are in milliseconds
// since 1970, by the clock of the database.

namespace troupe {

/// The section `jobs` of the configuration.
struct job_settings {
  bool enabled = true;  // If false, this node executes only what `jobs_handle::run` asks of it.
  std::string time_zone = "UTC";
  std::vector<std::string> paused = {};  // jobs that this node does not start
  int threads = 2;
  duration lease_time = std::chrono::seconds(30);
  int history = 100;  // attempts that are kept for each job
  // It has no key. The commands `jobs` set it in a node of their own, which has only the modules that jobs rest
  // on, and ends with the command.
  bool is_command = false;
};

/// What becomes of times at which no node could start a job, also because its last run had not ended.
enum class missed_runs : std::uint8_t {
  run_once,  // One run, for the latest of these times, stands for all.
  skip,      // A run begins within `job_options::max_delay` or not at all.
  run_all    // Each of the latest 100 times gets its run, the oldest first.
};

struct job_options {
  std::string description = {};  // at most 200 bytes
  std::string time_zone = {};    // such as "Europe/Berlin"; empty means `jobs.time_zone`
  missed_runs missed = missed_runs::run_once;
  duration max_delay = std::chrono::minutes(1);  // for `missed_runs::skip`; at least 2 s
  std::uint32_t retries = 3;                     // at most 20
  duration backoff = std::chrono::seconds(10);   // doubles with each retry, up to a day
  duration max_time = std::chrono::hours(1);     // Then an attempt loses its lease and has failed.
  // While this returns false, the job is idle: it does not touch the store and has no metrics. It is called
  // about once a second, and must be thread-safe and fast. Empty means always.
  std::function<bool()> is_needed = {};
};

/// One attempt of a run, as its task sees it. It is valid while the task runs, on its thread.
class job_run : public interface {
 public:
  /// The time of the calendar that this run stands for, or the time of an order. Retries have the same,
  /// so it can be the key of what must happen only once.
  [[nodiscard]] virtual std::int64_t scheduled_ms() const = 0;
  [[nodiscard]] virtual std::int64_t started_ms() const = 0;
  /// Counts from 1.
  [[nodiscard]] virtual std::uint32_t attempt() const = 0;
  /// The job's lease, for its fencing number and for values that later runs read. The node renews and
  /// releases it.
  [[nodiscard]] virtual const troupe::lease& lease() const = 0;
  /// Whether the node stops, the lease is lost or `max_time` is over. Long work checks it, and returns an
  /// error so that the run is repeated. Does not block.
  [[nodiscard]] virtual bool should_stop() const = 0;
  /// Like `durable_store::transaction`, but returns `fenced` and changes nothing if the lease is lost.
  [[nodiscard]] virtual error transaction(
      const std::function<void(store::sql_connection&)>& work) const = 0;
  /// Sets a line for the history, such as "12 rows archived". It is cut at 500 bytes. Neither it nor the
  /// text of an error should name a person.
  virtual void note(const std::string& text) const = 0;
};

/// A function that takes a `const job_run&` or nothing, and returns an `error` or nothing. It may block.
/// An error or an exception fails the attempt.
class job_task {
 public:
  template <std::invocable<job_run&> Function>
  // NOLINTNEXTLINE(google-explicit-constructor): callers pass a lambda
  job_task(Function function) {
    if constexpr (std::is_void_v<std::invoke_result_t<Function&, job_run&>>) {
      function_ = [function = std::move(function)](job_run& run) mutable {
        function(run);
        return error{};
      };
    } else {
      function_ = std::move(function);
    }
  }
  template <class Function>
    requires(std::invocable<Function&> && !std::invocable<Function, job_run&>)
  // NOLINTNEXTLINE(google-explicit-constructor): callers pass a lambda
  job_task(Function function)
      : job_task([function = std::move(function)](job_run&) mutable { return function(); }) {}

  [[nodiscard]] error execute(job_run& run) const { return function_(run); }

 private:
  std::function<error(job_run&)> function_;
};

/// A row of the history.
struct job_attempt {
  std::int64_t number = 0;  // counts the rows of one job
  std::int64_t scheduled_ms = 0;
  std::int64_t started_ms = 0;
  std::int64_t ended_ms = 0;  // 0 while it runs
  std::uint32_t attempt = 0;
  std::string node = {};
  std::string outcome = {};  // running, succeeded, failed, lost (with its lease) or missed
  std::string detail = {};   // the note or the error
};

struct job_status {
  std::string name;
  std::string description = {};
  std::string calendar = {};
  std::string time_zone = {};
  std::string state = {};            // idle, paused, waiting, running or retrying
  std::int64_t next_ms = 0;          // of the next run or retry; 0 if there is none
  std::int64_t last_success_ms = 0;  // 0 if there was none
  std::uint32_t failed_runs = 0;     // in a row, each with all its retries
  std::optional<job_attempt> last = {};
};

/// The jobs of a node, by `find_module<jobs_handle>()`, or `find<jobs_handle>()` in a module. Thread-safe.
/// All but `schedule` use the store and block; they return `bad_input` for an unknown job.
class jobs_handle : public interface {
 public:
  /// See `node::schedule`. It may be called at any time, also in the constructor of a module. No task starts
  /// before the node is ready. A name has at most 64 letters, digits, `-`, `_` and `.`.
  virtual void schedule(const std::string& calendar, const std::string& name, const job_task& task,
                        const job_options& options = {}) = 0;

  /// The jobs of this node and those that others have recorded in the store, by name.
  [[nodiscard]] virtual result<std::vector<job_status>> list() const = 0;
  /// The latest attempt comes first.
  [[nodiscard]] virtual result<std::vector<job_attempt>> history(const std::string& name) const = 0;
  /// Executes one attempt now, on the calling thread and under the lease, also of an idle or paused job.
  /// Returns `fenced` while the job runs. A failure of the task is in the `outcome`.
  [[nodiscard]] virtual result<job_attempt> run(const std::string& name) = 0;
};

/// The module "jobs". It needs "store".
[[nodiscard]] module_definition jobs_module();
/// `jobs` for <troupe/program.hpp>, in the target troupe::jobs_commands.
void jobs_commands(cli::command_table& program);

}  // namespace troupe
