#include "runtime/apps/detection/detection_module.hpp"

#include <fmt/core.h>
#include <prometheus/counter.h>
#include <troupe/support/blocking_http.hpp>
#include <troupe/support/clean_text.hpp>
#include <troupe/support/text.hpp>

#include "actors/apps/detection/baseline/baseline_monitor.hpp"
#include "actors/apps/detection/network/home_network.hpp"
#include "actors/apps/discovery/pipeline/grammar/registry_version.hpp"
#include "runtime/apps/detection/feedback/alert_finding.hpp"
#include "runtime/apps/detection/feedback/tree_trainer.hpp"
#include "runtime/apps/detection/input/protocol_names.hpp"
#include "runtime/apps/detection/streams/topic_stream.hpp"

namespace troupe::detection {

/// The files of runtime/apps/detection/page by name. CMakeLists.txt generates it.
std::map<std::string_view, std::string_view> page_files();

namespace {

bool is_configured(const detection_settings& settings) {
  return settings.enabled || !settings.indicators.empty() || !settings.rules.empty() ||
         !settings.baseline.empty() || !settings.netflow.empty() || !settings.logs.empty() ||
         !settings.topic.empty();
}

silence_list silence_list_of(const detection_settings& settings) {
  auto out = std::make_shared<std::vector<silence>>();
  for (const std::string& text : settings.silences) {
    const result<silence> entry = silence::parse(text);
    if (!entry) throw std::runtime_error(fmt::format("detection.silences: {}", entry.error().text));
    out->push_back(*entry);
  }
  return out;
}

live_indicators::listener logging_listener(const logger& log) {
  return {[log](const indicator_list& list) {
            log.info("indicators_loaded", {{"list", list.name()},
                                           {"entries", std::to_string(list.size())},
                                           {"exceptions", std::to_string(list.exceptions().size())},
                                           {"columns", list.columns()}});
          },
          [log](const std::string& text) { log.warn("indicators_left_out", {{"reason", text}}); },
          [log](const std::string& text) { log.error("indicators_rejected", {{"reason", text}}); }};
}

result<grammar::grammar_model> configured_grammar(const options& settings) {
  const result<std::string> path = configured_grammar_file(settings);
  if (!path) return path.error();
  auto model = grammar::load_grammar_model(*path);
  if (!model) return error{model.error().code, concat({"models.grammar: ", model.error().text})};
  return model;
}

// A baseline is learned once, so it keeps the version that was active then.
result<grammar::grammar_model> grammar_for_baseline(const module_parts& parts,
                                                    const model_registry* registry) {
  if (registry == nullptr) return configured_grammar(parts.settings);
  const active_model active = registry->active("grammar");
  if (!active) {
    parts.log.error("model_not_loaded",
                    {{"reason", "grammar: " + active.error().text}, {"in_use", "configured"}});
  } else if (const std::optional<model_version>& version = *active) {
    auto model = grammar::grammar_in(version->files);
    if (model) return model;
    return error{model.error().code,
                 concat({"grammar ", version->version, " of the registry: ", model.error().text})};
  }
  return configured_grammar(parts.settings);
}

std::shared_ptr<const baseline> learn_configured_baseline(const module_parts& parts,
                                                          const model_registry* registry) {
  const auto grammar = grammar_for_baseline(parts, registry);
  result<baseline> learned =
      grammar ? baseline::learn(parts.settings.of<detection_settings>().baseline, *grammar)
              : grammar.error();
  if (!learned)
    throw std::runtime_error(fmt::format("detection.baseline: {}", learned.error().text));
  for (const std::string& note : learned->notes)
    parts.log.info("baseline_learned", {{"note", note}});
  return std::make_shared<const baseline>(*std::move(learned));
}

prometheus::Counter& incidents_of(metric_registry& metrics, std::string_view kind) {
  return metrics.counter("troupe_detection_incidents_total", "Incidents that have raised an alert",
                         {{"kind", std::string(kind)}});
}

void add_stream_metrics(metric_registry& metrics, const stream_board& board) {
  const auto value = [&](const std::function<std::uint64_t(stream_counts)>& read) {
    return [&board, read] { return static_cast<double>(read(board.counts())); };
  };
  metrics.observable_counter("troupe_detection_records_total", "Flow records that were evaluated",
                             value(&stream_counts::records));
  metrics.observable_counter("troupe_detection_messages_total",
                             "Messages that were checked against the baseline",
                             value(&stream_counts::messages));
  metrics.observable_gauge("troupe_detection_waiting_sets",
                           "Sets of NetFlow that wait for their template",
                           value(&stream_counts::waiting_sets));
  for (std::size_t index = 0; index < stream_loss_names.size(); ++index) {
    metrics.observable_counter(
        "troupe_detection_dropped_total", "Input and state that was not used, or not fully",
        value([index](const stream_counts& all) { return all.losses[index]; }),
        {{"reason", std::string(stream_loss_names[index])}});
  }
  for (const char* name :
       {"rules", "statistics", "ddos", "malware", "forest", "outside", "indicators"}) {
    metrics.observable_counter(
        "troupe_detection_suspicions_total", "Pieces of evidence, before the vote",
        value([name](stream_counts all) { return all.engines[name].suspicions; }),
        {{"engine", name}});
    metrics.observable_counter(
        "troupe_detection_abstentions_total", "Flows on which an engine abstained",
        value([name](stream_counts all) { return all.engines[name].abstentions; }),
        {{"engine", name}});
  }
  for (const std::string_view kind : threat_names) incidents_of(metrics, kind);
}

}  // namespace

// A request that starts the engines must not change the results of discovery, so only the configuration gives
// the validator rules.
threats_module::threats_module(const module_context& node, detection_sources replaced)
    : parts_(node.parts),
      settings_(node.settings<detection_settings>()),
      replaced_(std::move(replaced)),
      registry_(node.find_if_present<model_registry>()),
      rollouts_(node.find_if_present<rollouts_handle>()),
      alerts_(node.find_if_present<alerts_handle>()),
      learning_(node.find_if_present<learning_handle>()),
      kafka_(node.find_if_present<kafka::partition_feeds>()),
      store_(node.find_if_present<durable_store>()),
      silences_(silence_list_of(settings_)),
      rules_(std::make_shared<live_rules>(
          is_configured(settings_) ? node.find_if_present<validator_hook>() : nullptr, parts_.log)),
      indicators_(std::make_shared<live_indicators>(logging_listener(parts_.log))),
      indicator_paths_(settings_.indicators),
      indicator_columns_(settings_.indicator_columns),
      forests_(node.find_if_present<durable_store>(), parts_.settings.node.name, parts_.log) {
  if (!settings_.topic.empty() && kafka_ == nullptr)
    throw std::runtime_error("detection.topic needs kafka_module() among the modules of the node");

  result<std::vector<network>> home = home_network::parse(settings_.home);
  if (!home) throw std::runtime_error(home.error().text);
  home_ = *std::move(home);
  const result<time_zone> zone = time_zone::load(settings_.time_zone);
  if (!zone) throw std::runtime_error(zone.error().text);
  streams_.zone = *zone;
  if (store_ != nullptr)
    checkpoints_ = std::make_unique<input_checkpoints>(node, *store_, streams_);
  streams_.make_options = [this](const std::string& input) {
    return options_until(stop_.get_token(), settings_.explain, forests_.learner_for(input));
  };
  streams_.on_alert = [this](const incident& alert, const std::string& input) {
    incidents_of(*parts_.node_metrics, name_of(alert.kind)).Increment();
    parts_.log.warn("threat_detected", {{"kind", std::string(name_of(alert.kind))},
                                        {"source", alert.source.text()},
                                        {"target", alert.target.text()},
                                        {"incident", alert.id},
                                        {"detector", alert.reasons.front().detector},
                                        {"summary", clean_text(alert.reasons.front().summary)}});
    raise(alert, input);
    if (checkpoints_ && is_threat(alert)) checkpoints_->reports().add(alert, input);
  };
  streams_.on_growth = std::bind_front(&threats_module::raise, this);
  streams_.silences = std::bind_front(&threats_module::silences, this);
  streams_.log = parts_.log;
  streams_.now = [node] { return node.now(); };
  streams_.wall_time = [node] { return node.wall_time(); };
  streams_.is_simulated = parts_.is_simulated;
  add_tree_trainers(node.find_if_present<retraining_handle>(), parts_.settings,
                    [this] { return start(); });
}

std::vector<http_route> threats_module::routes() { return detection_routes(*this); }

void threats_module::add_services(group& services) {
  services_ = services;
  if (checkpoints_ && !parts_.settings.of<pseudonym_settings>().key_file.empty())
    services.every(std::chrono::seconds(5), "detection_past_migration",
                   [this] { checkpoints_->past().migrate(stop_.get_token()); });
  if (!is_configured(settings_)) return;
  if (const error problem = start()) throw std::runtime_error(problem.text);
  if (!settings_.netflow.empty()) add_netflow(services);
  if (!settings_.topic.empty()) {
    kafka_->add_feed(feed_options_of(settings_), topic_streams(settings_, streams_));
    add_input(settings_.topic + '/', fmt::format("the topic {}", settings_.topic));
  }
  if (!settings_.logs.empty()) add_logs(services);
  if (!inputs().empty()) parts_.log.info("detection_started", {{"inputs", join(inputs(), ", ")}});
}

void threats_module::add_netflow(group& services) {
  if (parts_.is_simulated && !replaced_.netflow.make) return;
  const netflow_listener listener = replaced_.netflow.make
                                        ? netflow_listener{settings_.netflow, replaced_.netflow}
                                        : listen_for_netflow(settings_.netflow, streams_);
  pipelines_.push_back(add_netflow_pipeline(services, listener.source, streams_));
  add_input(netflow_input, fmt::format("NetFlow on {}", listener.endpoint));
}

void threats_module::add_logs(group& services) {
  if (parts_.is_simulated && !replaced_.logs.make) return;
  logs_.emplace(settings_.logs, store_, parts_.settings.node.name, streams_);
  const auto read_lines = [zone = streams_.zone](const traffic_piece& piece) {
    return round_of_lines(zone, piece);
  };
  pipelines_.push_back(
      replaced_.logs.make
          ? add_logs_pipeline(services, replaced_.logs,
                              pipeline_stages<traffic_piece>().map(read_lines), streams_)
          : add_logs_pipeline(services, logs_->source(), pipeline_stages<log_round>(), streams_));
  add_input(logs_input, fmt::format("the logs {}", join(settings_.logs, ", ")));
}

sink_of<traffic_piece> threats_module::input(const std::string& name) {
  if (const error problem = start()) throw std::runtime_error(problem.text);
  add_input(name, fmt::format("the pipeline into {}", name));
  return stream_sink(streams_, name);
}

// The name of a topic ends with '/', and stands for all its partitions.
void threats_module::add_input(const std::string& name, const std::string& description) {
  std::unique_lock hold(start_lock_);
  if (name.empty() || input_names_.contains(name.substr(0, name.find('/') + 1)) ||
      !input_names_.insert(name).second)
    throw std::invalid_argument(
        fmt::format("'{}' is empty or names another input of detection; choose another", name));
  inputs_.update([&](std::vector<std::string>& all) { all.push_back(description); });
  if (input_names_.size() > 1) return;
  hold.unlock();
  group& services = services_.value();
  services.every(std::chrono::seconds(5), "detection_forests", [this] { forests_.save(); });
  if (checkpoints_) checkpoints_->add_tasks(services);
  add_stream_metrics(*parts_.node_metrics, board());
}

error threats_module::start() {
  const std::lock_guard hold(start_lock_);
  if (has_started_ || start_problem_) return start_problem_;
  try {
    start_engines();
    has_started_ = true;
  } catch (const std::exception& problem) {
    start_problem_ = {errc::unavailable, problem.what()};
  }
  return start_problem_;
}

void threats_module::start_engines() {
  if (const error problem = rules_->follow(settings_.rules))
    throw std::runtime_error(fmt::format("detection.rules: {}", problem.text));
  if (const error problem = indicators_->follow(indicator_paths_, indicator_columns_))
    throw std::runtime_error(problem.text);
  const result<classifier_ptr> configured = configured_classifier(parts_.settings);
  if (!configured) parts_.log.warn("flows_stay_unnamed", {{"reason", configured.error().text}});
  const classifier_ptr model = configured ? *configured : nullptr;
  if (registry_ != nullptr) classifier_ = follow_classifier(*registry_, model, parts_.log);
  streams_.name_protocol = classifier_ ? following_namer(classifier_) : classifier_namer(model);
  if (!settings_.baseline.empty()) streams_.learned = learn_configured_baseline(parts_, registry_);
  engines_.emplace(services_.value(), parts_.settings,
                   std::bind_front(&live_rules::current, rules_), registry_, rollouts_,
                   parts_.is_simulated);
  services_->every(std::chrono::seconds(1), "detection_indicator_files",
                   std::bind_front(&live_indicators::refresh, indicators_));
  if (!settings_.rules.empty())
    services_->every(std::chrono::seconds(1), "detection_rule_file",
                     std::bind_front(&live_rules::refresh, rules_));
}

pipeline_options threats_module::options_until(const std::stop_token& stop, bool explains,
                                               forest_learner learner) {
  std::vector<engine> engines = engines_->engines(stop, explains, std::move(learner));
  engines.push_back({"indicators", [lists = indicators_](const batch_ptr& batch) {
                       return lists->evaluate(*batch);
                     }});
  return {.engines = std::move(engines),
          .silences = *silences(),
          .max_tracked = settings_.max_tracked,
          .home = home_};
}

void threats_module::reload(const options& settings) {
  silences_.set(silence_list_of(settings.of<detection_settings>()));
  const std::lock_guard hold(start_lock_);
  indicator_paths_ = settings.of<detection_settings>().indicators;
  indicator_columns_ = settings.of<detection_settings>().indicator_columns;
  if (!has_started_) return;
  if (const error problem = indicators_->follow(indicator_paths_, indicator_columns_))
    throw std::runtime_error(problem.text);
  if (const error problem = rules_->follow(settings_.rules)) throw std::runtime_error(problem.text);
}

void threats_module::raise(const incident& alert, const std::string& input) const {
  if (alerts_ == nullptr || !is_threat(alert)) return;
  constexpr std::array levels{event_level::low, event_level::medium, event_level::high,
                              event_level::critical};
  const error problem = alerts_->raise(
      {.name = "threat",
       .level = levels.at(static_cast<std::size_t>(alert.level)),
       .labels = {{"kind", std::string(name_of(alert.kind))},
                  {"host", (is_about_target(alert.kind) ? alert.target : alert.source).text()}},
       .detail =
           fmt::format("{:.250} (incident {} in {}; to silence it, add '{}' to detection.silences)",
                       clean_text(alert.reasons.front().summary), alert.id, input, alert.silence)});
  // The rule has an alert of its own for more events than it can hold.
  if (problem) parts_.log.debug("threat_not_raised", {{"reason", problem.text}});
}

std::vector<std::string> threats_module::problems() const {
  if (!has_started_) return {};
  std::vector<std::string> out = forests_.problems();
  if (logs_) std::ranges::copy(logs_->problems(), std::back_inserter(out));
  if (checkpoints_) std::ranges::copy(checkpoints_->problems(), std::back_inserter(out));
  if (const error problem = rules_->problem())
    out.push_back(fmt::format("the earlier rules hold: {}", problem.text));
  std::ranges::copy(indicators_->problems(), std::back_inserter(out));
  if (const auto names = classifier_ ? classifier_->get() : nullptr;
      names && !names->problem.empty())
    out.push_back(fmt::format("classifier {} names the flows: {}", names->version, names->problem));
  for (const auto& [name, problem] : engines_->problems())
    out.push_back(fmt::format("{}: {}", name, problem));
  return out;
}

std::vector<component_health> threats_module::health_report() const {
  if (!has_started_) return {};
  const std::string reason = clean_text(join(problems(), "; "));
  return {{"detection", reason.empty() ? health::healthy : health::degraded, reason}};
}

// The other modules still take the alerts of the last flows. A simulation cannot wait here, and drains with its node.
void threats_module::prepare_stop(time_point until) {
  drain_end_ = until;
  stop_.request_stop();
  if (!parts_.is_simulated) drain_inputs(pipelines_, until);
}

}  // namespace troupe::detection

troupe::module_definition troupe::detection_module() { return replaced_detection_module({}); }

troupe::module_definition troupe::replaced_detection_module(const detection_sources& sources) {
  auto module = define_module<detection::threats_module>("detection", sources)
                    .built_in()
                    .settings(detection::detection_keys())
                    .keeps({{.name = detection::own_forests::table},
                            {.name = detection::followed_logs::table},
                            detection::stored_past::declaration()})
                    .keeps(detection::host_data_declarations())
                    .uses("store")
                    .uses("rollouts")
                    .uses("models")
                    .uses("discovery")
                    .uses("alerts")
                    .uses("kafka")
                    .uses("learning")
                    .uses("retraining")
                    .tab({"threats", "Threats", detection::page_files()})
                    .alert({"threat_critical",
                            "A critical threat was detected",
                            {{"event", "threat"},
                             {"threshold", "critical"},
                             {"severity", "critical"},
                             {"resolved_by", "person"}}})
                    .alert({"threat",
                            "A threat was detected",
                            {{"event", "threat"},
                             {"threshold", "medium"},
                             {"inhibited_by", "threat_critical"},
                             {"resolved_by", "person"}}});
  // `tables` would make the store a need.
  module.declaration().tables = {detection::own_forests::table, detection::stored_past::table,
                                 detection::followed_logs::table};
  module.declaration().migrations = detection::own_forests::migrations();
  module.declaration().migrations.push_back(detection::stored_past::table_step());
  module.declaration().migrations.push_back(detection::followed_logs::table_step());
  module.declaration().uses_store_on_demand = true;
  return module;
}
