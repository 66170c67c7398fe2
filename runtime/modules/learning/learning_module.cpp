#include "runtime/modules/learning/learning_module.hpp"

#include <troupe/rollouts.hpp>
#include <troupe/support/blocking_http.hpp>

#include "runtime/modules/learning/changes.hpp"
#include "runtime/modules/learning/learning_metrics.hpp"
#include "runtime/modules/learning/schema.hpp"
#include "runtime/shared/last_write.hpp"

namespace troupe::learning {

/// The files of runtime/modules/learning/page by name. CMakeLists.txt generates it.
std::map<std::string_view, std::string_view> page_files();

namespace {

workspace workspace_of_node(const module_context& node) {
  const result<address_pseudonyms> pseudonyms =
      address_pseudonyms::load(node.parts.settings, key_warning_in(node.parts.log));
  if (!pseudonyms) throw std::runtime_error(pseudonyms.error().text);
  workspace team{node.find<durable_store>(), node.settings<learning_settings>(), *pseudonyms};
  team.wall_time = [node] { return node.wall_time(); };
  if (const error problem = check_project_name(team.settings.project)) {
    throw std::runtime_error(fmt::format("learning.project: {}", problem.text));
  }
  if (auto* rollouts = node.find_if_present<rollouts_handle>()) {
    std::map<std::string_view, std::shared_ptr<const feature_gate>> gates;
    gates[main_gate] = rollouts->gate(main_gate, true);
    for (const char* name : part_gates) gates[name] = rollouts->gate(name, true);
    team.is_gate_open = [gates](std::string_view gate, std::string_view project) {
      return gates.at(gate)->is_open(project);
    };
  }
  return team;
}

std::vector<config_key> learning_keys() {
  using keys::number;
  using settings = learning_settings;
  return {
      keys::flag("learning.enabled", &settings::enabled,
                 "whether the findings of modules are kept"),
      keys::text("learning.project", &settings::project, "the project of findings that name none"),
      number("learning.max_backlog", &settings::max_backlog, 1, 1e6,
             "findings that may wait for the store, with 64 MiB of training examples"),
      number("learning.max_findings", &settings::max_findings, 1, 5e6, "findings of one project"),
      number("learning.max_guest_projects", &settings::max_guest_projects, 0, 1000,
             "projects with findings of viewers and of callers without a token"),
      number("learning.max_guest_findings", &settings::max_guest_findings, 0, 5e6,
             "findings of these callers in all projects"),
      number("learning.archive_days", &settings::archive_days, 1, 36500,
             "days without a repeat or a judgement until a finding is archived"),
      number("learning.minutes_per_finding", &settings::minutes_per_finding, 0, 10000,
             "assumed time to look into a finding"),
      number("learning.minutes_per_repeat", &settings::minutes_per_repeat, 0, 10000,
             "assumed time to recognize a repeat"),
      number("learning.minutes_per_fix", &settings::minutes_per_fix, 0, 10000,
             "assumed time to act on a finding that is right"),
      number("learning.max_repeats", &settings::max_repeats, 0, 1e6,
             "repeats of a kind in a week that somebody is assumed to read"),
      keys::text("learning.reading", &settings::reading,
                 "what to read, by rule or category, such as {port_scan: wiki/scans}")};
}

std::vector<alert_declaration> learning_alerts() {
  return {
      {"learning_backlog",
       "Findings wait for the store",
       {{"metric", "troupe_learning_backlog"}, {"threshold", "1000"}, {"for", "5m"}}},
      {"findings_dropped",
       "Findings are lost, because the backlog or a project is full",
       {{"metric", R"(troupe_learning_findings_total{outcome="dropped"})"},
        {"aggregation", "increase"},
        {"threshold", "0"},
        {"severity", "error"}}},
      {"findings_unjudged",
       "Many findings wait for a judgement",
       {{"metric", "troupe_learning_open_findings"},
        {"threshold", "10000"},
        {"for", "1h"},
        {"severity", "info"}}},
      {"thresholds_stale",
       "Thresholds were not reviewed for eight days",
       {{"metric", "troupe_learning_thresholds_age_seconds"},
        {"threshold", "691200"},
        {"for", "10m"}}},
      {"learning_slow",
       "Computing the figures of a project takes long",
       {{"metric", R"(troupe_learning_seconds{operation="learning"})"},
        {"aggregation", "mean"},
        {"window", "3h"},
        {"threshold", "60"}}},
      {"insights_slow",
       "Computing insights takes long",
       {{"metric", R"(troupe_learning_seconds{operation="insights"})"},
        {"aggregation", "mean"},
        {"window", "3h"},
        {"threshold", "2"}}},
      {"learning_check_failed",
       "Stored figures differed from the feedback",
       {{"metric", "troupe_learning_failed_checks"}, {"threshold", "0"}, {"severity", "error"}}},
      {"learning_report",
       "The weekly report on findings is ready",
       {{"event", "learning_report"}, {"severity", "info"}}}};
}

page_tab learning_tab(const char* id, const char* title) {
  page_tab tab{id, title, page_files()};
  std::erase_if(tab.files, [id](const auto& file) { return !file.first.starts_with(id); });
  return tab;
}

}  // namespace

/// The worker "services/learning". It writes the backlog, and publishes the figures for health and metrics. While
/// the module is idle, it only waits for the message that the number of projects has changed.
class learning_module::upkeep_worker {
 public:
  static constexpr std::chrono::seconds refresh_period{10};

  explicit upkeep_worker(learning_module& module) : module_(module) {}

  void tick() {
    const bool refreshes = module_.is_active_ && module_.node_.now() >= next_refresh_;
    if (!refreshes && module_.backlog_.size() == 0) return;
    error problem = module_.flush();
    if (refreshes) {
      // The ticks are not exact, and one that is a little early must count.
      next_refresh_ = module_.node_.now() + refresh_period - std::chrono::milliseconds(500);
      if (const result<upkeep_status> status = module_.refresh_status(); !status)
        problem = status.error();
    }
    module_.store_problem_.set(problem.text);
  }

  // After an error, a tick reads the figures and reports the problem.
  void operator()(const store_change& projects) {
    if (projects.number == 0) return;
    module_.activate();
    static_cast<void>(module_.refresh_status());
  }

 private:
  learning_module& module_;
  time_point next_refresh_ = time_point::min();
};

learning_module::learning_module(const module_context& node)
    : node_(node),
      jobs_(node.find<jobs_handle>()),
      team_(workspace_of_node(node)),
      views_(team_),
      backlog_(team_, node.seed()) {
  team_.measure = [this](const char* operation, const std::function<error()>& work) {
    const time_point start = node_.now();
    error problem = work();
    if (is_active_)
      computation_times(node_, operation).Observe(in_milliseconds(node_.now() - start) / 1000);
    return problem;
  };
  team_.on_read = [this](const char* source) {
    if (is_active_) read_counter(node_, source).Increment();
  };
  team_.on_ranked = [this](const page_figures& page) {
    if (is_active_) observe_first_page(node_, page);
  };
  const auto count_step = [this](const threshold_step& step) {
    threshold_counter(node_, step.to_percent > step.from_percent).Increment();
  };
  // The node of `jobs list` is asked before its worker has looked at the store.
  const bool is_command = node.settings<job_settings>().is_command;
  schedule_upkeep(jobs_, {team_, views_, node.find_if_present<alerts_handle>(), count_step},
                  [this, is_command] {
                    if (is_active_ || !is_command) return is_active_.load();
                    const result<upkeep_status> status = refresh_status();
                    return is_enabled() || !status || status->projects > 0;
                  });
}

void learning_module::add_services(group& services) {
  if (is_enabled()) activate();
  const duration period = is_enabled() ? std::chrono::seconds(1) : upkeep_worker::refresh_period;
  upkeep_.start(node_, services, "learning", {.period = period},
                [this](worker_context&) { return upkeep_worker(*this); });
  node_.find<store_watcher>().watch("SELECT count(*) FROM learning_projects", upkeep_);
}

void learning_module::activate() {
  if (is_active_.exchange(true)) return;
  define_learning_metrics(node_, backlog_, status_);
}

result<upkeep_status> learning_module::refresh_status() {
  result<upkeep_status> status = read_upkeep_status(team_);
  if (!status) return status;
  if (status->projects > 0) activate();
  status_.set(*status);
  return status;
}

std::vector<component_health> learning_module::health_report() const {
  const auto problem = store_problem_.get();
  if (problem->empty()) return {};
  return {{"learning", health::degraded, *problem}};
}

learning_health learning_module::check_health() {
  const result<upkeep_status> status = refresh_status();
  return evaluate_health({.settings = team_.settings,
                          .backlog = backlog_.size(),
                          .store_problem = *store_problem_.get(),
                          .stored = status,
                          .jobs = status ? jobs_.list() : status.error()});
}

void learning_module::save(bool /*was_ready*/) {
  const error problem =
      detail::write_within_drain(*node_.actors.clock(), drain_end_, [this] { return flush(); });
  if (problem) node_.parts.log.error("findings_lost", {{"reason", problem.text}});
}

bool learning_module::is_open(learning_part part, std::string_view project) const {
  return team_.is_open(part, project.empty() ? team_.settings.project : project);
}

error learning_module::report(troupe::finding found) {
  if (!is_enabled() || !is_open(learning_part::findings, found.project)) return {};
  result<incoming_finding> next = prepare_finding(team_, std::move(found));
  error problem = next ? backlog_.add(std::move(*next)) : next.error();
  if (problem) count_findings(node_, problem.code == errc::overloaded ? "dropped" : "invalid", 1);
  return problem;
}

error learning_module::flush() {
  if (!is_enabled()) return {};
  intake_counts counts;
  const error problem = backlog_.flush(counts);
  count_findings(node_, "new", counts.added);
  count_findings(node_, "repeat", counts.repeats);
  count_findings(node_, "dropped", counts.dropped);
  // If that fails, `check_guest_quota` lags until the next refresh. The store keeps the quota anyway.
  if (counts.of_guests > 0) static_cast<void>(refresh_status());
  return problem || counts.dropped == 0 ? problem : project_is_full();
}

result<std::vector<listed_finding>> learning_module::queue(const std::string& project,
                                                           std::size_t limit) {
  const result<finding_page> page =
      views_.page({.project = project, .state = "open", .limit = limit});
  if (!page) return page.error();
  std::vector<listed_finding> out;
  for (const shown_finding& shown : page->findings) {
    const finding& item = shown.row.record.item;
    out.push_back({.id = shown.row.id,
                   .content = {.project = shown.row.project,
                               .origin = item.origin,
                               .rule = item.rule,
                               .category = item.category,
                               .severity = static_cast<finding_severity>(item.level),
                               .confidence = item.confidence,
                               .summary = item.summary,
                               .source = item.source,
                               .target = item.target,
                               .port = item.port,
                               .location = item.location,
                               .help = item.help,
                               .details = shown.row.details,
                               .time_ms = item.last_seen * 1000,
                               .count = item.count},
                   .score = shown.score,
                   .reason = shown.reason});
  }
  return out;
}

error learning_module::give_feedback(const finding_feedback& feedback) {
  if (error problem = store_feedback(team_, feedback)) return problem;
  feedback_counter(node_, to_string(static_cast<verdict>(feedback.verdict))).Increment();
  return {};
}

error learning_module::retract_feedback(std::int64_t finding_id, const std::string& user) {
  const result<bool> removed = remove_feedback(team_, finding_id, user);
  if (!removed) return removed.error();
  if (*removed) feedback_counter(node_, "undo").Increment();
  return {};
}

error learning_module::check_guest_quota(std::string_view project) const {
  const learning_settings& settings = team_.settings;
  if (status_.get()->guests.room_in(project.empty() ? settings.project : project, settings) > 0)
    return {};
  return {errc::too_large,
          fmt::format("viewers and callers without a token may have {} findings in {} projects "
                      "(learning.max_guest_*), and that is used up; send the token of an operator",
                      settings.max_guest_findings, settings.max_guest_projects)};
}

// The caches hold only what the tables have.
result<std::vector<personal_record>> learning_module::export_data(const data_subject& subject) {
  return backlog_.find(subject, false);
}

error learning_module::erase_data(const data_subject& subject) {
  backlog_.find(subject, true);
  views_.clear();
  return {};
}

}  // namespace troupe::learning

troupe::module_definition troupe::learning_module() {
  auto module = define_module<learning::learning_module>("learning")
                    .built_in()
                    .settings(learning::learning_keys())
                    .needs("jobs")
                    .uses("rollouts")
                    .uses("alerts")
                    .tables({}, learning::migrations())
                    .keeps(learning::table_declarations())
                    .keeps({{.name = learning::backlog::data_name,
                             .medium = data_medium::memory,
                             .holds = "findings that wait for the store, and cached pages",
                             .kept = "until they are stored or replaced"}})
                    .tab(learning::learning_tab("findings", "Findings"))
                    .tab(learning::learning_tab("insights", "Insights"));
  for (const data_declaration& table : learning::table_declarations()) {
    module.declaration().tables.push_back(table.name);
  }
  module.declaration().alerts = learning::learning_alerts();
  module.declaration().uses_store_on_demand = true;
  return module;
}
