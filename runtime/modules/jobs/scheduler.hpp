#pragma once

#include <map>

#include "runtime/modules/jobs/open_attempt.hpp"

namespace troupe::jobs {

/// What the workers and the callers of a node share: its jobs, and the attempts that it has claimed. The store
/// decides who gets an attempt, so nothing here is locked while it is asked. Thread-safe.
class scheduler final : public jobs_handle {
 public:
  using job = std::shared_ptr<const job_definition>;
  using job_map = std::map<std::string, job>;
  using attempt_list = std::vector<std::shared_ptr<open_attempt>>;

  explicit scheduler(std::shared_ptr<const job_surroundings> node)
      : node_(std::move(node)), paused_(node_->settings.paused) {}

  void schedule(const std::string& calendar_text, const std::string& name, const job_task& task,
                const job_options& options) override;
  [[nodiscard]] result<std::vector<job_status>> list() const override;
  [[nodiscard]] result<std::vector<job_attempt>> history(const std::string& name) const override;
  [[nodiscard]] result<job_attempt> run(const std::string& name) override;
  /// Like `run`, but it records `user` in the audit log, and leaves the attempt to the planner.
  [[nodiscard]] result<job_attempt> order(const std::string& name, const std::string& user);
  void reload(const job_settings& settings) { paused_.set(settings.paused); }

  [[nodiscard]] const job_surroundings& node() const noexcept { return *node_; }
  /// None is ever removed.
  [[nodiscard]] std::shared_ptr<const job_map> jobs() const { return jobs_.get(); }
  /// Whether this node is meant to start the job when it is due.
  [[nodiscard]] bool should_start(const job_definition& definition) const;

  /// An attempt is among them until its task has returned and the store has its outcome.
  [[nodiscard]] std::shared_ptr<const attempt_list> attempts() const { return attempts_.get(); }
  /// Whether an attempt of the job keeps this node from starting another.
  [[nodiscard]] bool is_open(const std::string& name) const;
  [[nodiscard]] std::shared_ptr<open_attempt> attempt_of(const job& claimed, const job_claim& claim,
                                                         time_point start) const;
  void add(const std::shared_ptr<open_attempt>& attempt);
  void forget(const std::shared_ptr<open_attempt>& attempt);

 private:
  enum class executor : std::uint8_t { caller, runner };

  [[nodiscard]] result<job> find(const std::string& name) const;
  [[nodiscard]] bool is_paused(const std::string& name) const;
  [[nodiscard]] result<job_attempt> start_by_order(const job& ordered, executor thread);

  const std::shared_ptr<const job_surroundings> node_;
  published<std::vector<std::string>> paused_;
  published<job_map> jobs_;
  published<attempt_list> attempts_;
};

}  // namespace troupe::jobs
