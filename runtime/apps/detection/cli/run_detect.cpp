#include <fmt/core.h>

#include <future>
#include <mutex>
#include <ostream>

#include <troupe/detection.hpp>
#include <troupe/support/clean_text.hpp>
#include "actors/apps/detection/baseline/baseline_monitor.hpp"
#include "actors/apps/detection/models/flow_model.hpp"
#include "actors/apps/detection/models/forest_learner.hpp"
#include "actors/apps/detection/rules/rule_file.hpp"
#include "actors/apps/detection/statistics/statistics.hpp"
#include "actors/trees/stored_model.hpp"
#include "runtime/apps/detection/cli/incident_report.hpp"
#include "runtime/apps/detection/cli/input_session.hpp"
#include "runtime/apps/detection/cli/story_report.hpp"
#include "runtime/apps/detection/cli/watch_streams.hpp"
#include "runtime/apps/detection/feedback/alert_finding.hpp"
#include "runtime/apps/detection/input/incident_json.hpp"
#include "runtime/apps/detection/live_indicators.hpp"
#include "runtime/apps/detection/streams/stream_stories.hpp"
#include "runtime/apps/discovery/cli/report/formatting.hpp"
#include "runtime/apps/discovery/models.hpp"
#include "runtime/cli/kept_findings.hpp"

namespace troupe::detection {
namespace {

/// One run of `troupe detect` or `troupe hunt`. The engines are called directly, without a node.
class detect_run {
 public:
  detect_run(const detect_request& request, cli::console& io)
      : request_(request),
        io_(io),
        session_(request, io),
        style_(cli::style_for(io, request.color)) {}

  cli::exit_code run() {
    for (const auto step : {&detect_run::load_settings, &detect_run::load_engines,
                            &detect_run::load_indicators, &detect_run::load_baseline})
      if (const error problem = (this->*step)()) return fail(problem);
    return cli::with_findings(session_.settings(), io_, [this](const auto& report) {
      report_finding_ = report;
      if (request_.files.empty() && request_.live.interface.empty()) return watch();
      for (const std::vector<std::string>& names : session_.recordings()) detect(names);
      return session_.outcome();
    });
  }

 private:
  static constexpr std::size_t max_shown = 100;

  [[nodiscard]] const detection_settings& keys() const {
    return session_.settings().of<detection_settings>();
  }

  void note(std::string_view text) {
    const std::scoped_lock guard(output_lock_);
    cli::print_error(io_, text);
  }

  cli::exit_code fail(const error& problem) {
    note(problem.text);
    return cli::exit_code::usage;
  }

  error load_settings() {
    if (error problem = session_.load(true)) return problem;
    common_.max_tracked = keys().max_tracked;
    common_.home = session_.home();
    common_.needs_agreement = request_.only_engine.empty();
    for (const auto* texts : {&keys().silences, &request_.silences})
      for (const std::string& text : *texts) {
        const result<silence> entry = silence::parse(text);
        if (!entry) return entry.error();
        common_.silences.push_back(*entry);
      }
    return {};
  }

  error load_engines() {
    const auto on_reload = [this](const error& problem) {
      note(problem ? problem.text + "; the earlier rules stay" : "the rules were loaded again");
    };
    const result<engine> rules =
        rules_engine(keys().rules, on_reload, [this](std::string_view warning) { note(warning); });
    if (!rules) return rules.error();
    common_.engines = {
        {"statistics", [](const batch_ptr& batch) { return evaluate_statistics(*batch); }}, *rules};
    if (error problem = load_model("ddos", keys().ddos_model)) return problem;
    if (error problem = load_model("malware", keys().malware_model)) return problem;
    return load_model("forest", keys().forest_model);
  }

  error load_indicators() {
    std::vector<std::string> paths = keys().indicators;
    paths.insert(paths.end(), request_.indicators.begin(), request_.indicators.end());
    std::vector<std::string> columns = keys().indicator_columns;
    std::ranges::copy(request_.indicator_columns, std::back_inserter(columns));
    if (paths.empty() && columns.empty()) return {};
    const auto on_loaded = [this](const indicator_list& list) {
      if (has_lists_) note(fmt::format("{} was loaded again", list.name()));
      if (!list.columns().empty()) note(fmt::format("{}: {}", list.name(), list.columns()));
      if (const std::size_t count = list.exceptions().size(); count > 0)
        note(fmt::format("{}: exceptions that hold for all lists: {}", list.name(), count));
    };
    const auto say = std::bind_front(&detect_run::note, this);
    const auto lists =
        std::make_shared<live_indicators>(live_indicators::listener{on_loaded, say, say});
    if (error problem = lists->follow(paths, columns)) return problem;
    has_lists_ = true;
    if (!lists->problems().empty()) session_.note_failure();
    // All of a recording is checked against the same entries.
    const bool is_live = request_.files.empty() || request_.files.front() == "-";
    auto evaluate = [lists, is_live, due = time_point()](const batch_ptr& batch) mutable {
      if (const time_point now = std::chrono::steady_clock::now(); is_live && now >= due) {
        due = now + std::chrono::seconds(1);
        lists->refresh();
      }
      return lists->evaluate(*batch);
    };
    common_.engines.push_back({"indicators", std::move(evaluate)});
    return {};
  }

  [[nodiscard]] result<engine> tree_engine(const std::string& name, result<flow_model> model) {
    for (const std::string& warning : model ? model->warnings() : std::vector<std::string>{})
      note(fmt::format("the model {}: {}", name, warning));
    return model_engine(name, std::move(model), request_.explains);
  }

  [[nodiscard]] result<engine> read_version(const model_version& active) {
    const std::string& bytes = active.files.at(0).bytes;
    if (active.name != "forest")
      return tree_engine(active.name,
                         flow_model::read(active.name, trees::migrate_stored_model(bytes)));
    const result<forest_ptr> forest = flow_forest::read(bytes);
    if (!forest) return forest.error();
    return forest_engine(*forest, request_.explains);
  }

  [[nodiscard]] result<engine> read_model(const std::string& name, const std::string& path) {
    if (name != "forest") return tree_engine(name, flow_model::load(name, path));
    const result<forest_ptr> forest = flow_forest::load(path);
    if (!forest) return forest.error();
    return forest_engine(*forest, request_.explains);
  }

  // The command goes on without a configured file that is broken, but not without an active version.
  error load_model(const std::string& name, const std::string& file) {
    if (const model_version* active = detail::active_version(session_.settings(), name)) {
      const result<engine> version = read_version(*active);
      if (!version)
        return {errc::bad_config, fmt::format("{} {} of the registry: {}", name, active->version,
                                              version.error().text)};
      common_.engines.push_back(*version);
    } else if (!file.empty()) {
      const result<engine> model = read_model(
          name, std::filesystem::path(session_.settings().config_folder) / "models" / file);
      if (model) common_.engines.push_back(*model);
      if (!model) {
        note(fmt::format(
            "going on without the model {}: {} (--config-dir names the folder that has models/)",
            name, model.error().text));
      }
    } else if (name == "forest") {
      common_.engines.push_back(forest_engine({}, request_.explains));
    }
    return {};
  }

  error load_baseline() {
    if (keys().baseline.empty()) return {};
    const auto grammar = detail::configured_grammar_model(session_.settings());
    if (!grammar) return grammar.error();
    result<baseline> learned = baseline::learn(keys().baseline, **grammar, request_.log);
    if (!learned) return learned.error();
    for (const std::string& line : learned->notes) note("baseline: " + line);
    baseline_ = std::make_shared<const baseline>(*std::move(learned));
    return {};
  }

  [[nodiscard]] pipeline_options fresh_options() const {
    pipeline_options fresh = common_;
    fresh.keeps_all_signs = request_.keeps_all_signs;
    if (!fresh.needs_agreement)
      std::erase_if(fresh.engines,
                    [&](const engine& each) { return each.name != request_.only_engine; });
    return fresh;
  }

  void print(const incident& alert, const std::string& input) {
    if (request_.hunt) return;
    const std::scoped_lock guard(output_lock_);
    if (request_.format == "text") io_.out << incident_text(alert, style_, request_.explains);
    if (request_.format != "text")
      io_.out << incident_line(alert, input, {request_.format == "eve", request_.explains}) << '\n';
    io_.out.flush();
  }

  // What one engine suspects without the vote is no alert.
  void keep_finding(const incident& alert, const std::string& input) const {
    if (report_finding_ && common_.needs_agreement && is_threat(alert))
      report_finding_(finding_of(alert, input));
  }

  void announce(const incident& alert, const std::string& input) {
    print(alert, input);
    keep_finding(alert, input);
  }

  void keep_for_report(const incident& alert) {
    ++incident_count_;
    shown_.insert(std::ranges::upper_bound(shown_, alert.level, std::greater{}, &incident::level),
                  alert);
    if (shown_.size() > max_shown) shown_.pop_back();
  }

  void print_hunt(const std::string& input, const std::string& title, const hunt_result& found,
                  std::uint64_t records) {
    if (request_.format != "text") {
      io_.out << hunt_line(found, input) << '\n';
      return;
    }
    io_.out << paint(style_, cli::ink::heading, clean_text(title)) << '\n'
            << hunt_text(found, request_.hunt.value_or(hunt_query{}), records, style_) << '\n';
  }

  void print_report(const std::string& title, const pipeline_counts& counts, bool has_details,
                    const story_book* stories = nullptr) {
    if (request_.format != "text") return;
    std::ranges::stable_sort(shown_, {}, &incident::first_seen);
    io_.out << paint(style_, cli::ink::heading, clean_text(title)) << '\n'
            << cli::counted(incident_count_, "incident") << " in "
            << cli::counted(counts.records, "flow record");
    if (counts.silenced > 0)
      io_.out << ", " << cli::counted(counts.silenced, "suspicion") << " silenced";
    if (incident_count_ > shown_.size())
      io_.out << "\nThe most severe follow; --format jsonl prints all.";
    io_.out << '\n' << time_line_text(shown_, counts, style_);
    for (const incident& alert : shown_)
      if (has_details) io_.out << incident_text(alert, style_, request_.explains);
    if (stories != nullptr) io_.out << alerted_stories_text(*stories, style_);
    io_.out << engines_text(counts, style_) << '\n';
  }

  std::optional<input_report> read(const std::vector<std::string>& names, pipeline& flows) {
    if (!baseline_) return session_.read(names, flows);
    baseline_monitor monitor(*baseline_, std::bind_front(&pipeline::add_evidence, &flows));
    std::optional<input_report> report =
        session_.read(names, flows, std::bind_front(&baseline_monitor::add, &monitor));
    monitor.finish();
    const baseline_counts& counts = monitor.counts();
    note(
        fmt::format("baseline: {} of {} messages deviate; not checked: {} packets of other "
                    "services, {} cut packets, {} dropped flows",
                    counts.deviations, counts.messages, counts.other_packets, counts.cut_packets,
                    counts.evicted_flows));
    return report;
  }

  // An incident of a file is printed with its final counts, and one of a live input as soon as it opens.
  void detect(const std::vector<std::string>& names) {
    const std::string& name = names.front();
    const bool is_live = request_.files.empty() || name == "-";
    shown_.clear();
    incident_count_ = 0;
    pipeline_options setup = fresh_options();
    if (is_live) setup.on_opened = [&](const incident& alert) { announce(alert, name); };
    setup.on_closed = [&](const incident& alert) {
      if (!is_live) keep_finding(alert, name);
      if (request_.format == "text") return keep_for_report(alert);
      if (!is_live) print(alert, name);
    };
    pipeline flows(std::move(setup));
    const std::optional<input_report> report = read(names, flows);
    flows.finish();
    if (!report) return;
    const pipeline_counts counts = flows.counts();
    if (counts.evicted > 0)
      note(fmt::format("{}: full tables dropped {} entries; detection.max_tracked sets their size",
                       name, counts.evicted));
    if (counts.late_records > 0)
      note(fmt::format("{}: too late for their windows: {}", name,
                       cli::counted(counts.late_records, "record")));
    if (request_.format == "text") io_.out << shortfall_text(*report);
    const std::string title =
        fmt::format("{}{} ({})", name, names.size() > 1 ? " and others" : "", report->format);
    if (request_.hunt)
      return print_hunt(name, title, flows.stories().hunt(*request_.hunt), counts.records);
    print_report(title, counts, !is_live, &flows.stories());
  }

  cli::exit_code watch() {
    if (keys().topic.empty() && keys().netflow.empty())
      return fail(
          {errc::bad_config,
           "name files, -i INTERFACE, --netflow PORT, or --kafka BROKERS with --topic NAME"});
    const stream_parts parts{.make_options = [this](const std::string&) { return fresh_options(); },
                             .on_alert = std::bind_front(&detect_run::announce, this),
                             .name_protocol = session_.namer(),
                             .learned = baseline_,
                             .zone = session_.zone()};
    std::stop_source stop;
    std::future<error> ended = std::async(std::launch::async, [&] {
      return watch_streams(session_.settings(), parts, std::bind_front(&detect_run::note, this),
                           stop.get_token());
    });
    result<hunt_result> hunted = hunt_result{};
    while (ended.wait_for(std::chrono::milliseconds(50)) != std::future_status::ready) {
      if (!io_.poll_signal() || stop.stop_requested()) continue;
      // The stories end with their streams.
      if (request_.hunt) hunted = hunt_in(*parts.running, *request_.hunt);
      stop.request_stop();
    }
    if (!hunted) return fail(hunted.error());
    if (const error problem = ended.get()) return fail(problem);
    const stream_counts counts = parts.board->counts();
    for (std::size_t i = 0; i < counts.losses.size(); ++i)
      if (counts.losses[i] > 0)
        note(fmt::format("not used: {} x {}", counts.losses[i], stream_loss_names[i]));
    if (request_.hunt) {
      print_hunt("", "since the start", *hunted, counts.records);
      return cli::exit_code::done;
    }
    for (const auto& entry : parts.board->incidents()) keep_for_report(entry->content);
    print_report("since the start", {.records = counts.records, .engines = counts.engines}, false);
    return cli::exit_code::done;
  }

  const detect_request& request_;
  cli::console& io_;
  input_session session_;
  cli::style style_;
  pipeline_options common_;
  std::shared_ptr<const baseline> baseline_;
  std::vector<incident> shown_;  // the most severe
  std::uint64_t incident_count_ = 0;
  bool has_lists_ = false;                       // of indicators, after their first loading
  std::function<void(finding)> report_finding_;  // empty unless findings are kept
  // A lock, because the workers of two inputs and the command's own threads print to one console.
  std::mutex output_lock_;
};

}  // namespace

cli::exit_code run_detect(const detect_request& request, cli::console& io) {
  return detect_run(request, io).run();
}

}  // namespace troupe::detection
