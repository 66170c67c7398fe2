#include <troupe/keeper.hpp>
#include <troupe/personal_data.hpp>
#include <troupe/support/awaited_value.hpp>
#include <troupe/support/text.hpp>
#include <troupe/tracing_grpc.hpp>

#include <cstdlib>

#include "actors/modules/tracing/root_cause.hpp"
#include "actors/modules/tracing/trace_index.hpp"
#include "actors/modules/tracing/waterfall.hpp"
#include "runtime/modules/tracing/baseline_tables.hpp"
#include "runtime/modules/tracing/cluster_events.hpp"
#include "runtime/modules/tracing/trace_keepers.hpp"
#include "runtime/modules/tracing/trace_routes.hpp"
#include "runtime/shared/confinement.hpp"

namespace troupe::tracing {

/// The files of runtime/modules/tracing/page by name. CMakeLists.txt generates it.
std::map<std::string_view, std::string_view> page_files();

namespace {

using namespace std::chrono_literals;
using member_service = service<otlp::TraceQuery, encoded_traces>;
using response_map = std::map<std::string, std::shared_ptr<awaited_value<result<encoded_traces>>>>;

constexpr duration default_last = 15min;
constexpr duration member_time = 3s;
constexpr std::size_t max_spans_of_members = 200'000;  // in one answer, all together
constexpr std::size_t large_answer_bytes = 256U << 10U;

/// Returns null if the span does not name the subject.
std::shared_ptr<const span_details> details_without(const data_subject& subject,
                                                    const span& ended) {
  span_details details = ended.details ? *ended.details : span_details{};
  bool is_named = false;
  const auto redact = [&](std::string& text) {
    if (!subject.occurs_in(text)) return;
    is_named = true;
    text = subject.redact(text);
  };
  const auto redact_values = [&](attribute_list& attributes) {
    for (attribute& each : attributes) {
      if (auto* text = std::get_if<std::string>(&each.value)) redact(*text);
    }
  };
  if (!subject.is_everyone() && subject.occurs_in(ended.name())) details.name = ended.name();
  for (std::string* text : {&details.name, &details.error, &details.trace_state}) redact(*text);
  redact_values(details.attributes);
  for (span_event& event : details.events) {
    redact(event.name);
    redact_values(event.attributes);
  }
  return is_named ? std::make_shared<const span_details>(std::move(details)) : nullptr;
}

/// In a simulation it has no actors, so that a seed gives the same run with and without it. It then knows only the
/// spans of its own node.
class tracing_module final : public node_module,
                             public tracing_handle,
                             public personal_data_holder {
 public:
  tracing_module(const module_context& node, detail::grpc_connector connect)
      : node_(node),
        parts_(node.parts),
        connect_by_grpc_(connect),
        setup_(setup_of(node.settings<tracing_settings>())),
        collector_(make_collector(node, setup_.exporter,
                                  node.settings<tracing_settings>().memory_bytes,
                                  std::bind_front(&tracing_module::learn_in_simulation, this))) {
    for (const std::string& problem : setup_.problems)
      parts_.log.warn("tracing_setting_ignored", {{"reason", problem}});
    for (const std::string& note : setup_.notes)
      parts_.log.warn("tracing_setting_ignored", {{"reason", note}});
    collector_->configure(node.settings<tracing_settings>(), setup_.sampling);
  }

  void add_services(group& services) override {
    if (parts_.is_simulated) return;
    resource process = setup_.process;
    if (process.program.empty()) process.program = parts_.settings.node.name;
    if (process.node.empty()) process.node = node_.name();
    collector_->describe(std::move(process));
    const keeper_options ticks{.period = trace_collector::period};
    collection_.start(node_, services, "tracing", ticks,
                      [this](worker_context&) { return collection_keeper(*collector_); });
    if (collector_->exports()) {
      export_.start(node_, services, "trace-export", ticks, [this](worker_context& context) {
        return export_keeper(
            *collector_, setup_.exporter, [this] { return node_.now() >= give_up_at_.load(); },
            context);
      });
    }
    if (const duration period = node_.settings<tracing_settings>().baseline_every; period > 0s) {
      learning_.start(node_, services, "trace-baseline", {.period = period},
                      [this](worker_context&) {
                        return trace_baseline_keeper{
                            baseline_, [this](duration last) { return search({.last = last}); }};
                      });
    }
    if (!node_.cluster()) return;
    const auto answer = [this](const otlp::TraceQuery& query) { return answer_member(query); };
    services.add_function(traces_service, answer,
                          {.blocking = true,
                           .waiting_limit = 16,
                           .breaker = {.enabled = false},
                           .idempotent = true,
                           .thread = worker_thread::borrowed});
  }

  [[nodiscard]] std::vector<http_route> routes() override {
    return trace_routes([this](const trace_query& query) { return search(query); },
                        [this](std::size_t bytes) { note_answer(bytes); });
  }

  void reload(const options& settings) override {
    const auto& wanted = settings.of<tracing_settings>();
    collector_->configure(wanted, setup_of(wanted).sampling);
    baseline_.configure(wanted);
  }

  [[nodiscard]] std::vector<component_health> health_report() const override {
    if (!collector_->exports() && setup_.problems.empty() && setup_.notes.empty()) return {};
    std::vector<std::string> problems = setup_.problems;
    if (std::string problem = collector_->export_problem(); !problem.empty())
      problems.push_back(std::move(problem));
    const health state = problems.empty() ? health::healthy : health::degraded;
    problems.insert(problems.end(), setup_.notes.begin(), setup_.notes.end());
    return {{"tracing", state, join(problems, "; ")}};
  }

  void save(bool /*was_ready*/) override {
    if (!collector_->exports()) return;
    give_up_at_ = node_.now() + 2s;
    collector_->collect();
    static_cast<void>(export_.call({}, 4s));  // What is left counts as lost.
    collector_->abandon_export();
  }

  [[nodiscard]] root_cause find_cause(duration last) override {
    span_set found = search({.last = last, .wants_events = true});
    return explain_traces(trace_index(std::move(found.kept), std::move(found.spans)), found, {});
  }

  [[nodiscard]] result<std::string> show(const trace_id& trace) override {
    span_set found = trace == trace_id{} ? span_set{} : search({.trace = trace});
    const trace_index traces(std::move(found.kept), std::move(found.spans));
    if (traces.size() == 0)
      return error{errc::bad_input, concat({"the trace ", to_string(trace), " is not kept"})};
    return waterfall_text(traces.at(0));
  }

  [[nodiscard]] std::string export_json(duration last) override {
    return to_json(search({.last = last}));
  }

  [[nodiscard]] result<std::vector<personal_record>> export_data(
      const data_subject& subject) override {
    std::map<std::pair<trace_id, std::uint64_t>, span> found;
    collector_->rewrite([&](const span& each) {
      if (details_without(subject, each)) found.try_emplace({each.trace, each.id()}, each);
    });
    std::vector<personal_record> records = baseline_.records_of(subject);
    records.reserve(records.size() + found.size());
    for (const auto& [id, each] : found)
      records.push_back({"traces", to_json(to_otlp({&each, 1}, failure_texts::include))});
    return records;
  }

  [[nodiscard]] error erase_data(const data_subject& subject) override {
    collector_->rewrite([&](span& each) {
      if (auto details = details_without(subject, each)) each.details = std::move(details);
    });
    baseline_.erase(subject);
    return {};
  }

 private:
  void learn_in_simulation(trace_collector& collector) {
    baseline_.learn_if_due(
        [&](duration last) { return span_set{.kept = collector.find({}, last)}; });
  }

  [[nodiscard]] tracing_setup setup_of(tracing_settings settings) const {
    if (is_confined(parts_)) settings.endpoint.clear();
    const auto variable = [this](const std::string& name) -> std::string {
      const char* const value = is_confined(parts_) ? nullptr : secure_getenv(name.c_str());
      return value != nullptr ? value : "";
    };
    return make_setup(settings, variable, connect_by_grpc_);
  }

  [[nodiscard]] span_set search(const trace_query& query) {
    const duration last =
        std::min<duration>(query.last.value_or(default_last), std::chrono::years(1));
    span_set out{.kept = collector_->find(query.trace, last)};
    const std::optional<cluster_view> view = node_.cluster();
    changes_by_member changes{{node_.name(), changes_of(node_, started_)}};
    if (view && !query.is_local && !parts_.is_simulated)
      ask_members(*view, query, last, out, changes);
    if (!query.wants_events) return out;
    out.events = cluster_events_of(node_, last, changes, out.missing_members);
    // The baseline has whole traces, which the spans of one member cannot be compared with.
    if (query.is_local && view && view->members.size() > 1) return out;
    // Without the store, the answer says that it has no baseline.
    if (!baseline_.is_restored()) static_cast<void>(learning_.call({}, 1s));
    baseline_.attach_to(out);
    return out;
  }

  void note_answer(std::size_t bytes) const {
    if (bytes >= large_answer_bytes) collection_.send({});
  }

  /// The latest traces that fit into a message.
  [[nodiscard]] encoded_traces answer_member(const otlp::TraceQuery& query) const {
    if (query.wants_changes()) return {changes_of(node_, started_).SerializeAsString()};
    const duration last =
        std::clamp<duration>(duration(query.last_ns()), 0s, std::chrono::years(1));
    encoded_traces answer = encode_traces(
        collector_->find({query.trace_high(), query.trace_low()}, last), query.max_spans(),
        std::size_t{parts_.settings.cluster.message_limit_bytes} / 4 * 3,
        query.wants_failure_texts() ? failure_texts::include : failure_texts::omit);
    note_answer(answer.bytes.size());
    return answer;
  }

  /// The responses by member. Those that cannot be asked have an error.
  [[nodiscard]] response_map ask_each(const cluster_view& view, const otlp::TraceQuery& query,
                                      time_point deadline) const {
    rng ids(node_.seed() + ++queries_);
    const trace_id untraced{ids(), ids(), trace_position::untraced()};
    response_map responses;
    for (const cluster_member& member : view.members) {
      if (member.name == view.self || member.state == member_state::left) continue;
      const auto response = responses[member.name] =
          std::make_shared<awaited_value<result<encoded_traces>>>();
      if (member.state == member_state::down ||
          std::ranges::count(member.services, traces_service) == 0) {
        response->set(error{errc::unavailable, {}});
        continue;
      }
      node_.service_on<member_service>(member.name, traces_service)
          .call(query, deadline, {{}, untraced},
                [response](result<encoded_traces> traces) { response->set(std::move(traces)); });
    }
    return responses;
  }

  void ask_members(const cluster_view& view, const trace_query& wanted, duration last,
                   span_set& out, changes_by_member& changes) const {
    const time_point deadline = node_.now() + member_time;
    otlp::TraceQuery for_changes;
    for_changes.set_wants_changes(true);
    const response_map reports =
        wanted.wants_events ? ask_each(view, for_changes, deadline) : response_map();
    otlp::TraceQuery query;
    query.set_last_ns(last.count());
    query.set_trace_high(wanted.trace.high);
    query.set_trace_low(wanted.trace.low);
    query.set_wants_failure_texts(wanted.texts == failure_texts::include);
    query.set_max_spans(static_cast<std::uint32_t>(
        max_spans_of_members / std::max<std::size_t>(1, view.members.size() - 1)));
    for (const auto& [name, response] : ask_each(view, query, deadline)) {
      const auto traces = response->wait_until(deadline);
      if (!traces || !*traces || read_otlp(**traces, out)) out.missing_members.push_back(name);
      if (traces && *traces) note_answer((*traces)->bytes.size());
    }
    for (const auto& [name, response] : reports) {
      const auto report = response->wait_until(deadline);
      if (report && *report && !changes[name].ParseFromString((*report)->bytes))
        changes.erase(name);
    }
  }

  const module_context node_;
  const module_parts& parts_;
  const detail::grpc_connector connect_by_grpc_;
  const time_point started_ = node_.now();
  const tracing_setup setup_;
  node_baseline baseline_{node_};
  const std::shared_ptr<trace_collector> collector_;
  keeper<restore_baseline> learning_;
  keeper<large_answer> collection_;
  keeper<last_export> export_;
  mutable std::atomic<std::uint64_t> queries_ = 0;
  std::atomic<time_point> give_up_at_ = time_point::max();
};

std::vector<config_key> tracing_keys() {
  using keys::mib;
  using keys::number;
  using keys::text;
  using settings = tracing_settings;
  return {
      text("tracing.sampler", &settings::sampler,
           "which traces are kept; auto is OTEL_TRACES_SAMPLER, or else errors",
           {"auto", "all", "none", "random", "errors", "adaptive"})
          .reloadable(),
      number("tracing.ratio", &settings::ratio, 0, 1, "the part of the traces that random keeps")
          .reloadable(),
      number("tracing.rate", &settings::rate, 0, 1e6,
             "ordinary traces in a second that adaptive and errors keep")
          .reloadable(),
      number("tracing.error_rate", &settings::error_rate, 1, 1e6,
             "failed traces in a second that errors keeps, and as many slow ones; above it they "
             "are sampled")
          .reloadable(),
      keys::time("tracing.slow", &settings::slow, 1ms, 1h,
                 "a request that takes longer is slow in any case")
          .reloadable(),
      keys::time("tracing.wait", &settings::wait, 1s, 1h,
                 "how long spans wait for the end of their trace")
          .reloadable(),
      keys::time("tracing.baseline_every", &settings::baseline_every, 0s, 1h,
                 "how often the node learns what is normal for the root cause; 0s: never"),
      keys::time("tracing.accept_after", &settings::accept_after, 1s, 336h,
                 "a slowdown that has lasted this long becomes normal")
          .reloadable(),
      keys::size("tracing.memory_bytes", &settings::memory_bytes, mib, 4096 * mib,
                 "memory of all spans on this node"),
      text("tracing.endpoint", &settings::endpoint,
           "the collector, such as http://127.0.0.1:4318; empty: the variables decide"),
      text("tracing.protocol", &settings::protocol, "the encoding of OTLP",
           {"auto", "http/protobuf", "http/json", "grpc"}),
      text("tracing.service_name", &settings::service_name,
           "service.name of the spans; empty: OTEL_SERVICE_NAME, or else node.name")};
}

}  // namespace
}  // namespace troupe::tracing

troupe::module_definition troupe::tracing_module() { return detail::tracing_module_with(nullptr); }

troupe::module_definition troupe::detail::tracing_module_with(grpc_connector connect) {
  auto module =
      define_module<troupe::tracing::tracing_module>("tracing", connect)
          .built_in()
          .settings(tracing::tracing_keys())
          .uses("store")
          .uses("cluster")
          .keeps(
              {{.name = "traces",
                .medium = data_medium::memory,
                .holds = "what programs and callers put into spans, and the texts of exceptions",
                .kept =
                    "until tracing.memory_bytes are full; their names in the baseline for 30 days"},
               {.name = "tracing_baseline",
                .holds = "the names of spans, and the addresses that they have called",
                .kept = "30 days at most",
                .key = {"node", "trace"},
                .columns = {{"names", data_form::bytes}}},
               {.name = "tracing_incidents",
                .holds = "the addresses of callees that were slow or have failed",
                .kept = "30 days at most",
                .key = {"node", "service"},
                .columns = {{"service", data_form::bytes}}},
               {.name = "exported traces",
                .medium = data_medium::unreachable,
                .holds = "spans that went to a collector or into a file",
                .kept = "erase them there"}})
          .tab({"traces", "Traces", tracing::page_files()});
  tracing::declare_baseline_tables(module.declaration());
  module.declaration().is_foundation = true;
  return module;
}
