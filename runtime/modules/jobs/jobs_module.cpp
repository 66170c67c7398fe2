#include "runtime/modules/jobs/jobs_module.hpp"

#include <troupe/keeper.hpp>
#include <troupe/personal_data.hpp>
#include <troupe/support/clean_text.hpp>
#include <troupe/support/text.hpp>

#include <set>

#include "runtime/modules/jobs/job_routes.hpp"
#include "runtime/modules/jobs/planner.hpp"

template troupe::jobs_handle& troupe::detail::find_module(const module_list&);

namespace troupe::jobs {
namespace {

error spot_check_store(const durable_store& store, const job_run& run) {
  const auto turn =
      static_cast<std::uint64_t>(run.scheduled_ms() / whole_ms(std::chrono::hours(1)));
  const result<std::vector<std::string>> problems = store.spot_check(turn);
  if (!problems) return problems.error();
  return problems->empty() ? error{} : error{errc::internal, join(*problems, "; ")};
}

/// The message that a runner is free again. The next tick would see that too.
struct attempt_ended {};

/// The workers share it, since a task that hangs outlives the node.
struct job_workers {
  explicit job_workers(int threads) : runners(static_cast<std::size_t>(threads)) {}

  keeper<attempt_ended> leases;
  std::vector<keeper<std::shared_ptr<open_attempt>>> runners;
  published<int> running;  // attempts
};

/// The worker "services/job-runner-N". It responds before it begins, because a job may run for longer than
/// any call.
struct job_runner {
  void operator()(const std::shared_ptr<open_attempt>& attempt) const {
    timers.after(duration{0}, [attempt, shared = workers](call_context&) {
      if (!attempt->begin()) return;
      shared->running.update([](int& count) { ++count; });
      const std::shared_ptr<void> counted(nullptr, [&shared](void* /*null*/) {
        shared->running.update([](int& count) { --count; });
      });
      static_cast<void>(attempt->execute());  // It logs and counts its outcome itself.
      shared->leases.send({});
    });
  }

  std::shared_ptr<job_workers> workers;
  worker_timers timers;
};

/// No task starts before the node is ready.
struct gated_planner {
  void tick() { return node.has_started() ? plans.tick() : plans.tend_attempts(); }
  void operator()(const attempt_ended& /*message*/) { tick(); }

  module_context node;
  planner plans;
};

class scheduling_module final : public node_module, public jobs_handle {
 public:
  explicit scheduling_module(const module_context& node)
      : node_(node),
        surroundings_(
            new job_surroundings{.store = node.find<durable_store>(),
                                 .settings = node.settings<job_settings>(),
                                 .metrics = node.parts.node_metrics,
                                 .log = node.parts.log,
                                 .now = [clock = node.actors.clock()] { return clock->now(); }}) {
    if (const auto times = calendar::parse("@daily", node.settings<job_settings>().time_zone);
        !times)
      throw std::runtime_error(concat({"jobs.time_zone: ", times.error().text}));
    const durable_store& store = node.find<durable_store>();
    jobs_->schedule("41 * * * *", "store-check",
                    [store](const job_run& run) { return spot_check_store(store, run); },
                    {.description = "Spot checks of the store's integrity",
                     .is_needed = [store] { return store.exists(); }});
  }

  void schedule(const std::string& calendar_text, const std::string& name, const job_task& task,
                const job_options& options) override {
    jobs_->schedule(calendar_text, name, task, options);
  }
  [[nodiscard]] result<std::vector<job_status>> list() const override { return jobs_->list(); }
  [[nodiscard]] result<std::vector<job_attempt>> history(const std::string& name) const override {
    return jobs_->history(name);
  }
  [[nodiscard]] result<job_attempt> run(const std::string& name) override {
    return jobs_->run(name);
  }

  void add_services(group& services) override {
    surroundings_->name = clean_text(node_.name());
    for (std::size_t index = 0; index < workers_->runners.size(); ++index) {
      workers_->runners[index].start(node_, services,
                                     concat({"job-runner-", std::to_string(index + 1)}), {},
                                     [workers = workers_](worker_context& context) {
                                       return job_runner{workers, context.timers};
                                     });
    }
    const planner::dispatcher dispatch = [workers = workers_](
                                             int runner, std::shared_ptr<open_attempt> attempt) {
      workers->runners.at(static_cast<std::size_t>(runner)).send(std::move(attempt));
    };
    // NOLINTNEXTLINE(clang-analyzer-cplusplus.NewDeleteLeaks): it loses track of a std::function
    workers_->leases.start(
        node_, services, "job-leases",
        {.period = std::chrono::milliseconds(500), .first_after = std::chrono::milliseconds(250)},
        [node = node_, jobs = jobs_, dispatch](worker_context& context) {
          return gated_planner{node, {jobs, dispatch, context.heir}};
        });
  }

  [[nodiscard]] std::vector<http_route> routes() override { return job_routes(*jobs_); }
  void reload(const options& settings) override { jobs_->reload(settings.of<job_settings>()); }
  void prepare_stop(time_point /*until*/) override { surroundings_->is_stopping = true; }
  void close(time_point until) override {
    const auto is_idle = [this] { return *workers_->running.get() == 0; };
    workers_->running.wait_until(node_.actors.clock()->prepare_wait(is_idle, until),
                                 [](int count) { return count == 0; });
  }

 private:
  const module_context node_;
  const std::shared_ptr<job_surroundings> surroundings_;
  const std::shared_ptr<scheduler> jobs_ = std::make_shared<scheduler>(surroundings_);
  const std::shared_ptr<job_workers> workers_ =
      std::make_shared<job_workers>(surroundings_->settings.threads);
};

std::vector<config_key> job_keys() {
  using namespace keys;
  return {
      flag("jobs.enabled", &job_settings::enabled,
           "whether this node starts jobs that are due; if not, it runs jobs only on command"),
      text("jobs.time_zone", &job_settings::time_zone, "the time zone of calendars that name none"),
      text("jobs.paused", &job_settings::paused, "jobs that this node does not start").reloadable(),
      number("jobs.threads", &job_settings::threads, 1, 32, "jobs that run at a time on this node"),
      time("jobs.lease_time", &job_settings::lease_time, 3 * second, hour,
           "after this time without a sign of its node, an attempt counts as lost; the lease is "
           "renewed after a quarter"),
      number("jobs.history", &job_settings::history, 10, 1000,
             "attempts that are kept for each job; none is deleted during a legal hold")};
}

std::set<std::string> names_for_jobs(const std::vector<const module_declaration*>& modules) {
  std::set<std::string> names{"jobs"};
  for (const module_declaration* module : modules) {
    if (std::ranges::count(module->needs, "jobs") + std::ranges::count(module->uses, "jobs") > 0)
      names.insert(module->name);
  }
  for (std::size_t known = 0; std::exchange(known, names.size()) != names.size();) {
    for (const module_declaration* module : modules) {
      if (!names.contains(module->name)) continue;
      names.insert(module->needs.begin(), module->needs.end());
      names.insert(module->uses.begin(), module->uses.end());
    }
  }
  return names;
}

}  // namespace

std::vector<module_definition> modules_for_jobs(std::vector<module_definition> modules) {
  const std::set<std::string> names = names_for_jobs(declarations_of(modules));
  for (module_definition& module : modules) {
    if (!module.declaration || names.contains(module.declaration->name)) continue;
    auto declaration = std::make_shared<module_declaration>(*module.declaration);
    declaration->interceptors.clear();
    std::erase_if(declaration->data, [](const auto& data) { return data->holder != nullptr; });
    declaration->extend_system = {};
    module.declaration = std::move(declaration);
    module.make = [](const module_context&) { return std::make_unique<node_module>(); };
  }
  return modules;
}

void ask_jobs_to_stop(jobs_handle& module) { dynamic_cast<node_module&>(module).prepare_stop({}); }

}  // namespace troupe::jobs

troupe::module_definition troupe::jobs_module() {
  auto module =
      define_module<jobs::scheduling_module>("jobs")
          .built_in()
          .settings(jobs::job_keys())
          .uses("cluster")
          .tables({"job_states", "job_history"}, jobs::job_migrations())
          .keeps({{.name = "job_states"},
                  {.name = "job_history",
                   .holds = "what the notes and errors of jobs name",
                   .kept = "the latest attempts of each job, see jobs.history",
                   .key = {"name", "number"},
                   .columns = {{"detail"}}}})
          .alert({"job_failing",
                  "A job has failed with all its retries; see `jobs history`",
                  {{"metric", "troupe_job_failed_runs"},
                   {"by", "name"},
                   {"threshold", "0"},
                   {"severity", "error"}}})
          .alert({"job_overdue",
                  "A job cannot start: the store is down, a task hangs, or jobs.threads is too low",
                  {{"metric", "troupe_job_overdue_seconds"}, {"by", "name"}, {"threshold", "900"}}})
          .alert({"store_check_failed",
                  "A check of the store's integrity has failed; run `store check`",
                  {{"metric", R"(troupe_job_failed_runs{name="store-check"})"},
                   {"threshold", "0"},
                   {"severity", "critical"}}});
  module.declaration().uses_store_on_demand = true;
  return module;
}
