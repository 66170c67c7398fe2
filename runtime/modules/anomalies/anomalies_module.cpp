// The module "anomalies": a worker that reads the metrics in each step, and the shards that it feeds. Both are
// in the group "services/anomalies".

#include <troupe/anomalies.hpp>
#include <troupe/keeper.hpp>
#include <troupe/personal_data.hpp>
#include <troupe/support/clean_text.hpp>
#include <troupe/support/enum_named.hpp>
#include <troupe/support/text.hpp>

#include <algorithm>
#include <stdexcept>

#include "runtime/modules/anomalies/incident_forms.hpp"
#include "runtime/modules/anomalies/incident_route.hpp"
#include "runtime/modules/anomalies/past_keeper.hpp"
#include "runtime/modules/anomalies/past_route.hpp"
#include "runtime/modules/anomalies/series_feed.hpp"

namespace troupe::anomalies {

/// The files of the folder page/ by name. CMakeLists.txt generates it.
std::map<std::string_view, std::string_view> page_files();

namespace {

constexpr std::size_t max_watched_metrics = 256;
constexpr std::size_t max_metric_bytes = 200;

void check_metric_name(std::string_view name) {
  const auto is_digit = [](char c) { return c >= '0' && c <= '9'; };
  const auto is_allowed = [&](char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || is_digit(c) || c == '_' || c == ':';
  };
  if (!name.empty() && name.size() <= max_metric_bytes && !is_digit(name.front()) &&
      std::ranges::all_of(name, is_allowed)) {
    return;
  }
  throw std::invalid_argument(
      concat({"cannot watch '", clean_text(name.substr(0, max_metric_bytes)),
              "': name a metric without its labels, in at most 200 letters, digits, _ and :"}));
}

/// The metrics that are watched in addition to the node's own signals.
struct watched_names {
  std::set<std::string> of_program = {};
  std::vector<std::string> of_settings = {};
};

/// The node stops. The reader responds with its feed, and uses it no more.
struct hand_over_feed {};

class anomalies_module final : public node_module, public anomalies_handle {
 public:
  explicit anomalies_module(const module_context& node)
      : node_(node),
        settings_(node.settings<anomalies_settings>()),
        store_(node.find_if_present<durable_store>()),
        tracing_(node.find_if_present<tracing_handle>()),
        book_(std::make_shared<incident_book>(settings_.step, node_.wall_time(), node.parts.log)) {
    configure(settings_);
  }

  [[nodiscard]] std::vector<node_incident> incidents() const override { return book_->incidents(); }

  void watch(const std::string& metric) override {
    check_metric_name(metric);
    names_.update([&](watched_names& names) {
      if (names.of_program.size() == max_watched_metrics && !names.of_program.contains(metric))
        throw std::invalid_argument(
            concat({"cannot watch '", metric, "': 256 are watched already"}));
      names.of_program.insert(metric);
    });
  }

  void reload(const options& settings) override { configure(settings.of<anomalies_settings>()); }

  [[nodiscard]] std::vector<http_route> routes() override {
    has_http_ = true;
    http_route open_incidents = incident_route([this] {
      const auto missing = missing_.get();
      return watch_status{.series = counters_->series,
                          .unwatched_series = counters_->unwatched,
                          .missing_metrics = {missing->begin(), missing->end()},
                          .incidents = incidents()};
    });
    return {std::move(open_incidents), past_route(node_, own_past())};
  }

  void add_services(group& services) override {
    if (!settings_.enabled) return;
    // That module is constructed later, because it uses the alerts, which use this one.
    learning_ = node_.find_if_present<learning_handle>();
    series_feed::dependencies deps{.settings = settings_,
                                   .shards = {},
                                   .book = book_,
                                   .counters = counters_,
                                   .table = {},
                                   .log = node_.parts.log};
    if (store_ != nullptr) deps.table.emplace(*store_, node_.name());
    // The restart of the whole group would lose what all shards have learned since their last save.
    group own = services.add_group("anomalies", {.max_restarts = 1000});
    const detector_options detection{.rule = enum_named(settings_.vote, all_votes).value(),
                                     .voters = enum_named(settings_.mode, all_modes).value(),
                                     .sensitivity = settings_.sensitivity};
    for (int number = 1; number <= settings_.shards; ++number) {
      deps.shards.emplace_back(own.add_service(detail::bare_worker(
          concat({"shard-", std::to_string(number)}),
          [detection](worker_context& context) { return shard(context, detection); },
          {.waiting_limit = 100'000})));
    }
    const std::optional<cluster_view> cluster = node_.cluster();
    const bool is_member = cluster && !cluster->address.empty();
    if (is_member) offer_past(own, own_past());
    keeps_past_ = has_http_ || is_member;
    define_metrics();
    node_.note_change({.type = node_change::kind::restart,
                       .subject = {},
                       .text = "start of the node",
                       .time = node_.now()});
    reader_.start(node_, own, "reader", {.period = settings_.step},
                  [this, deps](worker_context& context) {
                    return reader{*this, context.heir.get<reading_state>(deps)};
                  });
    has_reader_ = true;
  }

  // The requests of the node get at least half of the time.
  void prepare_stop(time_point until) override {
    is_stopping_ = true;
    if (!has_reader_ || store_ == nullptr) return;
    const duration max_time = (until - node_.now()) / 2;
    const time_point deadline = node_.now() + max_time;
    const result<std::shared_ptr<reading_state>> state = reader_.call({}, max_time);
    if (!state)
      return node_.parts.log.warn("anomalies_not_saved", {{"reason", state.error().text}});
    last_state_ = *state;
    last_state_->feed.collect_all(deadline);
  }

  void save(bool /*was_ready*/) override {
    if (last_state_) last_state_->feed.write();
  }

 private:
  /// The heir of the reader.
  struct reading_state {
    explicit reading_state(series_feed::dependencies deps) : feed(std::move(deps)) {}

    series_feed feed;
    std::map<std::string, std::string> reported;  // severities by the id of the incident
  };
  struct reader {
    void tick() {
      if (!module.is_stopping_) module.step(*state);
    }
    std::shared_ptr<reading_state> operator()(const hand_over_feed& /*order*/) const {
      return state;
    }

    anomalies_module& module;
    std::shared_ptr<reading_state> state;
  };

  void configure(const anomalies_settings& settings) {
    for (const std::string& metric : settings.watch) check_metric_name(metric);
    names_.update([&](watched_names& names) { names.of_settings = settings.watch; });
  }

  [[nodiscard]] past_reader own_past() const {
    return [node = node_, past = past_, book = book_](const std::string& service) {
      return past->text(service, node.wall_time(), book->incidents());
    };
  }

  void define_metrics() const {
    metric_registry& metrics = *node_.parts.node_metrics;
    const auto reader = [this](std::atomic<std::uint64_t> feed_counters::* figure) {
      return [counters = counters_, figure] { return static_cast<double>((*counters).*figure); };
    };
    for (const severity level :
         {severity::low, severity::medium, severity::high, severity::critical}) {
      metrics.observable_gauge(
          "troupe_anomaly_incidents_open", "Incidents that are open",
          [book = book_, level] { return static_cast<double>(book->open_count(level)); },
          {{"severity", std::string(to_string(level))}});
    }
    metrics.observable_counter("troupe_anomaly_incidents_total", "Incidents that were opened",
                               [book = book_] { return static_cast<double>(book->total_count()); });
    metrics.observable_gauge("troupe_anomaly_series", "Series that are watched",
                             reader(&feed_counters::series));
    metrics.observable_gauge("troupe_anomaly_unwatched_series", "Series for which there is no room",
                             reader(&feed_counters::unwatched));
    metrics.observable_counter("troupe_anomaly_lost_batches_total",
                               "Requests that a shard has not answered",
                               reader(&feed_counters::lost_batches));
    metrics.observable_counter("troupe_anomaly_store_failures_total",
                               "Failures to save or restore what was learned",
                               reader(&feed_counters::store_failures));
  }

  void step(reading_state& state) {
    const std::vector<prometheus::MetricFamily> metrics = node_.parts.node_metrics->collect();
    const time_point clock = node_.now();
    const moment time = node_.wall_time();
    if (keeps_past_)
      past_->add(clock, time, read_totals(metrics), node_.changes_since(time_point::min()));
    load_sample load =
        state.feed.step(clock, time, [&](const reading_visitor& visit) { read(metrics, visit); });
    book_->advance(std::move(load), node_.changes_since(time_point::min()), clock);
    if (learning_ != nullptr && learning_->is_enabled()) report_findings(state.reported);
    if (tracing_ == nullptr) return;
    if (const auto last = book_->wanted_traces(time))
      book_->explain(tracing_->find_cause(std::chrono::duration_cast<duration>(*last)));
  }

  // An incident is a finding once for each severity. Most begin as low, so that one waits for their end.
  void report_findings(std::map<std::string, std::string>& earlier) const {
    std::map<std::string, std::string> reported;
    for (const node_incident& each : incidents()) {
      if (each.is_open && each.severity == "low") continue;
      reported[each.id] = each.severity;
      // The module counts what it drops.
      if (earlier[each.id] != each.severity) (void)learning_->report(finding_of(each));
    }
    earlier = std::move(reported);
  }

  void read(const std::vector<prometheus::MetricFamily>& metrics, const reading_visitor& visit) {
    const std::optional<cluster_view> cluster = node_.cluster();
    // Members ask each other for spans through "traces". A look at the page must not raise an alert.
    const bool shares_traces = tracing_ != nullptr && cluster;
    const reading_visitor visit_own = [&](series_identity series, const reading& found) {
      if (!shares_traces || series.service != "traces") visit(std::move(series), found);
    };
    read_own_signals(metrics, visit_own);
    if (cluster) read_cluster_signals(*cluster, visit_own);
    const auto names = names_.get();
    std::set<std::string> wanted = names->of_program;
    wanted.insert(names->of_settings.begin(), names->of_settings.end());
    for (const prometheus::MetricFamily& metric : metrics) {
      if (wanted.erase(metric.name) > 0) read_watched(metric, visit);
    }
    missing_.set(std::move(wanted));
  }

  const module_context node_;
  const anomalies_settings settings_;
  const durable_store* const store_;  // these two may be null
  tracing_handle* const tracing_;
  const std::shared_ptr<incident_book> book_;
  const std::shared_ptr<feed_counters> counters_ = std::make_shared<feed_counters>();

  published<watched_names> names_;
  published<std::set<std::string>> missing_;
  const std::shared_ptr<past_keeper> past_ = std::make_shared<past_keeper>(settings_.step);
  bool has_http_ = false;
  bool keeps_past_ = false;  // Without HTTP and other members, nobody could read it.
  learning_handle* learning_ = nullptr;
  keeper<hand_over_feed, std::shared_ptr<reading_state>> reader_;
  std::atomic<bool> is_stopping_ = false;
  bool has_reader_ = false;
  std::shared_ptr<reading_state> last_state_;
};

std::vector<config_key> anomalies_keys() {
  using namespace keys;
  using settings = anomalies_settings;
  return {flag("anomalies.enabled", &settings::enabled, "whether the node looks for anomalies"),
          time("anomalies.step", &settings::step, 10 * ms, hour,
               "time between two readings of the metrics"),
          number("anomalies.max_series", &settings::max_series, 1, 100'000,
                 "series that are watched, of up to 52 KB each; those of anomalies.watch get three "
                 "quarters; further series, and names over 512 bytes, are only counted"),
          number("anomalies.shards", &settings::shards, 1, 64, "actors that share the series"),
          time("anomalies.save_every", &settings::save_every, second, 24 * hour,
               "how often what was learned is written to the store, besides at a stop; it is kept "
               "for 30 days under the name of the node"),
          text("anomalies.vote", &settings::vote, "how the members of the detector vote",
               {"weighted", "majority", "consensus"}),
          text("anomalies.mode", &settings::mode, "which members may raise an alarm",
               {"statistics", "ensemble", "either", "both"}),
          number("anomalies.sensitivity", &settings::sensitivity, min_sensitivity, max_sensitivity,
                 "2 alarms on half of the evidence"),
          text("anomalies.watch", &settings::watch,
               "metrics that are watched in addition to those of services and of the process")
              .reloadable()};
}

}  // namespace
}  // namespace troupe::anomalies

troupe::module_definition troupe::anomalies_module() {
  auto module =
      define_module<anomalies::anomalies_module>("anomalies")
          .built_in()
          .settings(anomalies::anomalies_keys())
          .tab({"past", "Services", anomalies::page_files()})
          .alert({"anomaly_critical",
                  "A metric is far from what is expected",
                  {{"anomaly", "*"}, {"threshold", "critical"}, {"severity", "critical"}}})
          .alert(
              {"anomaly",
               "A metric behaves unusually",
               {{"anomaly", "*"}, {"threshold", "medium"}, {"inhibited_by", "anomaly_critical"}}})
          .keeps({{.name = anomalies::learned_table::name,
                   .holds = "the labels of watched metrics",
                   .kept = "30 days after the series has ended",
                   .key = {"node", "series"},
                   .columns = {{"series", data_form::text, on_erasure::remove_row}}},
                  {.name = "watched metrics",
                   .medium = data_medium::unreachable,
                   .holds = "the labels that a program gives its own metrics, also in incidents",
                   .kept = "until the node restarts; a series that goes on is saved again"}})
          .uses("store")
          .uses("cluster")
          .uses("tracing");
  // `tables` would make the store a need.
  module.declaration().tables = {anomalies::learned_table::name};
  module.declaration().migrations = anomalies::learned_table::migrations();
  module.declaration().uses_store_on_demand = true;
  return module;
}
