#include <fmt/core.h>
#include <troupe/module.hpp>
#include <troupe/on_demand.hpp>
#include <troupe/support/clean_text.hpp>
#include <troupe/support/text.hpp>

#include "runtime/modules/kafka/feeds.hpp"
#include "runtime/modules/kafka/group_member.hpp"
#include "runtime/modules/kafka/publisher.hpp"
#include "runtime/shared/confinement.hpp"

namespace troupe::kafka {
namespace {

// Beyond its drain, a feed may wait for a question, for the brokers to confirm its leaving, and for its clients to end.
constexpr duration feed_leave_time = std::chrono::seconds(5);

std::vector<config_key> kafka_keys() {
  using namespace keys;
  return {text("kafka.brokers", &kafka_settings::brokers, "HOST:PORT of some brokers, with commas"),
          text("kafka.security", &kafka_settings::security, "whether connections use TLS and SASL",
               {"plaintext", "ssl", "sasl_plaintext", "sasl_ssl"}),
          text("kafka.ca_file", &kafka_settings::ca_file,
               "the authority of the brokers' certificates, whose names are checked; empty: those "
               "of the system"),
          text("kafka.certificate_file", &kafka_settings::certificate_file,
               "the certificate of this client, in PEM"),
          text("kafka.key_file", &kafka_settings::key_file, "its private key, in PEM"),
          text("kafka.sasl_mechanism", &kafka_settings::sasl_mechanism, "how the user logs in",
               {"PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512"}),
          text("kafka.user", &kafka_settings::user, "the name for SASL"),
          text("kafka.password_file", &kafka_settings::password_file,
               "a file whose first line is the password"),
          number("kafka.max_lag", &kafka_settings::max_lag, 0, 1e15,
                 "unprocessed records of a feed above which the node is not ready; 0: no limit"),
          number("kafka.max_waiting", &kafka_settings::max_waiting, 1, 1e6,
                 "records of a partition that wait in memory before it is paused"),
          text("kafka.properties", &kafka_settings::properties,
               "further properties of librdkafka, such as {auto.offset.reset: latest}; secrets, "
               "and those that commits rest on, are rejected")};
}

// Tells once that the request of a service cannot express a null value.
void report_null_values(detail::kafka_target& target, const std::string& topic, const logger& log) {
  target.decode = [decode = std::move(target.decode), topic, log,
                   has_warned = std::make_shared<std::atomic<bool>>()](const kafka_record& record) {
    try {
      return decode(record);
    } catch (const detail::kafka_deletion&) {
      if (has_warned->exchange(true)) throw;
      log.warn("kafka_null_skipped",
               {{"topic", topic},
                {"partition", std::to_string(record.partition)},
                {"offset", std::to_string(record.offset)},
                {"advice", "to see deletions, take a kafka_record or an optional string"}});
      throw;
    }
  };
}

void check_topic(const std::string& name) {
  const auto is_allowed = [](unsigned char c) {
    return std::isalnum(c) != 0 || c == '.' || c == '_' || c == '-';
  };
  if (!name.empty() && name.size() <= 249 && std::ranges::all_of(name, is_allowed)) return;
  throw std::invalid_argument(
      fmt::format("'{}' is no name of a topic: use 1 to 249 letters, digits, '.', '_' and '-'",
                  clean_text(name)));
}

void check_feed(const kafka_feed_options& options) {
  check_topic(options.topic);
  check_topic(options.dead_letter_topic);
  if (!options.output_topic.empty()) check_topic(options.output_topic);
  if (std::set{options.topic, options.output_topic, options.dead_letter_topic}.size() < 3)
    throw std::invalid_argument("input, output and dead letters need three different topics");
  if (options.group.empty() || options.concurrent == 0 || options.deadline <= duration{0})
    throw std::invalid_argument("a feed needs a group, and `concurrent` and `deadline` above 0");
}

// Only a client finds all faults of properties and files. This one knows no broker.
void check_client(rd_kafka_type_t type, std::vector<properties> layers) {
  layers.push_back({{"bootstrap.servers", ""}});
  static_cast<void>(new_client(type, layers, {}));
}

bool is_sink(const topic_link& link) { return link.options.topic.empty(); }

void define_metrics(topic_link& link) {
  const kafka_feed_options& options = link.options;
  const metric_registry::label_values labels{
      {"topic", is_sink(link) ? options.output_topic : options.topic},
      {"group", is_sink(link) ? "" : options.group}};
  const auto counter = [&](const char* name, const char* help) {
    return &link.metrics->counter(name, help, labels);
  };
  link.outputs = counter("troupe_kafka_outputs_total", "Outputs that the brokers confirmed");
  link.dead_letters = counter("troupe_kafka_dead_letters_total", "Records that were rejected");
  link.repetitions = counter("troupe_kafka_repetitions_total",
                             "Outputs and dead letters that had been published before");
  if (is_sink(link)) return;
  link.records = counter("troupe_kafka_records_total", "Records that were processed");
  link.expired = counter("troupe_kafka_expired_total",
                         "Offsets that the brokers deleted before the group had read them");
  link.failed_commits = counter("troupe_kafka_failed_commits_total", "Commits that failed");
}

// The module keeps the link for as long as the callbacks.
void define_gauges(const topic_link& link) {
  const auto gauge = [&](const char* name, std::uint64_t reading_status::* member,
                         const char* help) {
    link.metrics->observable_gauge(
        name, help, [&link, member] { return static_cast<double>(*link.reading.get().*member); },
        {{"topic", link.options.topic}, {"group", link.options.group}});
  };
  gauge("troupe_kafka_lag", &reading_status::lag,
        "Unprocessed records in the partitions of this node");
  gauge("troupe_kafka_partitions", &reading_status::partitions, "Partitions that this node has");
  gauge("troupe_kafka_paused_partitions", &reading_status::paused,
        "Partitions whose queue is full");
}

/// Starts the feeds of a node as pipelines, and reports them and the topics of other pipelines as metrics, health
/// and readiness.
class feeds_module final : public node_module, public kafka_handle, public partition_feeds {
 public:
  feeds_module(const module_context& node, std::optional<replaced_topics> replaced)
      : node_(node), parts_(node.parts), replaced_(std::move(replaced)) {}

  void add_feed(const kafka_feed_options& options, handler_factory make_handler) override {
    if (!has_records(options.topic)) return;
    check_feed(options);
    start(
        handler_feed(add_link(options), std::move(make_handler), drain_time(), stop_.get_token()));
  }

  [[nodiscard]] detail::untyped_source source(
      const kafka_feed_options& options,
      std::function<detail::any_value(const kafka_record&)> decode) {
    check_feed(options);
    return record_source(add_link(options), std::move(decode));
  }

  [[nodiscard]] sink_of<std::string> sink(const topic_sink_options& options) {
    check_topic(options.topic);
    check_topic(options.dead_letter_topic);
    if (options.topic == options.dead_letter_topic)
      throw std::invalid_argument("a sink and its dead letters need two different topics");
    if (is_confined(parts_) && !replaced_) {
      return sink_function<std::string>([](const std::string&) {
        return error{errc::bad_config, "a simulation has no brokers: use replaced_kafka_module"};
      });
    }
    return record_sink(add_link({.topic = {},
                                 .output_topic = options.topic,
                                 .dead_letter_topic = options.dead_letter_topic}),
                       [node = node_] { return node.wall_time(); });
  }

  void add_services(group& services) override {
    if (is_confined(parts_) && !replaced_) return;
    const auto starter = add_on_demand(services, "kafka_starter",
                                       [this](const named_feed& feed) {
                                         run(feed);
                                         return success{};
                                       },
                                       {.blocking = true,
                                        .breaker = {.enabled = false},
                                        .hang_time = duration{0},
                                        .thread = worker_thread::borrowed});
    std::vector<named_feed> early;
    state_.update([&](module_state& state) {
      state.tree = {services, starter};
      early.swap(state.early_feeds);
    });
    for (const named_feed& feed : early) run(feed);
  }

  [[nodiscard]] error check_readiness() const override {
    const std::uint64_t max_lag = parts_.settings.of<kafka_settings>().max_lag;
    const auto state = state_.get();
    for (const link_ptr& link : state->links) {
      const std::uint64_t lag = link->reading.get()->lag;
      if (max_lag == 0 || lag <= max_lag) continue;
      return {errc::overloaded,
              fmt::format("{} records of the topic {} wait, and kafka.max_lag is {}", lag,
                          link->options.topic, max_lag)};
    }
    return {};
  }

  [[nodiscard]] std::vector<component_health> health_report() const override {
    std::vector<component_health> out;
    const auto state = state_.get();
    for (const link_ptr& link : state->links) {
      const kafka_feed_options& options = link->options;
      std::vector<std::string> problems{link->reading.get()->problem, *link->writing_problem.get()};
      std::erase(problems, "");
      out.push_back({is_sink(*link) ? fmt::format("kafka/{}", options.output_topic)
                                    : fmt::format("kafka/{}/{}", options.group, options.topic),
                     problems.empty() ? health::healthy : health::degraded, join(problems, "; ")});
    }
    return out;
  }

  // Most feeds end while all modules still take their calls. The others go on during the drain.
  void prepare_stop(time_point until) override {
    stop_.request_stop();
    std::vector<pipeline> feeds;
    state_.update([&](module_state& state) { feeds.swap(state.running_feeds); });
    draining_feeds_->set(feeds.size());
    for (const pipeline& feed : feeds)
      feed.drain([open = draining_feeds_] { open->update([](std::size_t& count) { --count; }); });
    const time_point now = node_.now();
    std::ignore = await_feeds(now + std::min<duration>((until - now) / 2, std::chrono::seconds(2)));
  }

  void close(time_point until) override {
    if (await_feeds(std::max(until, node_.now() + feed_leave_time))) return;
    parts_.log.warn("kafka_feeds_still_run", {{"feeds", std::to_string(*draining_feeds_->get())}});
  }

  void release() override {
    state_.update([](module_state& state) {
      state.tree.reset();
      state.early_feeds.clear();
      state.running_feeds.clear();
    });
  }

 private:
  struct named_feed {
    std::string name;
    feed_start start;
  };
  struct running_tree {
    group services;
    service<named_feed, success> starter;  // for threads that must not wait for a supervisor
  };
  struct module_state {
    std::vector<link_ptr> links = {};
    std::size_t feeds = 0;
    std::vector<named_feed> early_feeds = {};  // until there is a tree
    std::vector<pipeline> running_feeds = {};
    std::optional<running_tree> tree = {};
  };

  void feed_service(detail::kafka_target target, const kafka_feed_options& options) override {
    if (!options.output_topic.empty() && !target.encode)
      throw std::invalid_argument(
          "pass `feed` a function that encodes the responses of this service");
    if (!has_records(options.topic)) return;
    check_feed(options);
    report_null_values(target, options.topic, parts_.log);
    start(service_feed(add_link(options), std::move(target), drain_time(), parts_.traces));
  }

  [[nodiscard]] bool has_records(const std::string& topic) const {
    return replaced_ ? replaced_->sources.contains(topic) : !is_confined(parts_);
  }
  [[nodiscard]] duration drain_time() const { return parts_.settings.node.drain_time; }
  [[nodiscard]] bool await_feeds(time_point until) const {
    const auto is_done = [this] { return *draining_feeds_->get() == 0; };
    return draining_feeds_->wait_until(node_.actors.clock()->prepare_wait(is_done, until),
                                       [](std::size_t count) { return count == 0; });
  }

  void connect(topic_link& link) const {
    if (!replaced_ && !is_confined(parts_)) {
      link.connection = properties_of(parts_.settings.of<kafka_settings>());
      check_client(RD_KAFKA_PRODUCER, publisher::layers_of(link));
      if (!is_sink(link)) check_client(RD_KAFKA_CONSUMER, group_member::layers_of(link));
      return;
    }
    link.replacement = source_of<kafka_record>{};
    if (replaced_ && has_records(link.options.topic))
      link.replacement = replaced_->sources.at(link.options.topic);
    link.on_write = [](const std::string&, const kafka_record&) {};
    if (replaced_ && replaced_->on_write) link.on_write = replaced_->on_write;
  }

  [[nodiscard]] link_ptr add_link(const kafka_feed_options& options) {
    if (stop_.stop_requested())
      throw std::runtime_error("the node stops, and takes no further feed or sink");
    auto link = std::make_shared<topic_link>();
    link->options = options;
    link->max_waiting = parts_.settings.of<kafka_settings>().max_waiting;
    link->metrics = parts_.node_metrics;
    connect(*link);
    state_.update([&](module_state& state) {
      for (const link_ptr& other : state.links) {
        if (is_sink(*link) || other->options.topic != options.topic ||
            other->options.group != options.group)
          continue;
        throw std::invalid_argument(
            fmt::format("the group '{}' already reads '{}' here; give this feed another",
                        options.group, options.topic));
      }
      state.links.push_back(link);
    });
    define_metrics(*link);
    if (!is_sink(*link)) define_gauges(*link);
    return link;
  }

  void start(feed_start add_to) {
    named_feed feed{{}, std::move(add_to)};
    std::optional<running_tree> tree;
    state_.update([&](module_state& state) {
      feed.name = fmt::format("kafka_feed_{}", ++state.feeds);
      tree = state.tree;
      if (!tree) state.early_feeds.push_back(feed);
    });
    if (!tree) return;
    try {
      run(feed);
    } catch (const std::invalid_argument&) {
      throw;
    } catch (const std::logic_error&) {  // The actors share this thread.
      tree->starter.call(feed, std::chrono::minutes(1),
                         [log = parts_.log](const result<success>& started) {
                           if (!started)
                             log.error("kafka_not_started", {{"reason", started.error().text}});
                         });
    }
  }

  void run(const named_feed& feed) {
    std::optional<running_tree> tree = state_.get()->tree;
    if (!tree) return;
    const pipeline running = feed.start(tree->services, feed.name);
    state_.update([&](module_state& state) { state.running_feeds.push_back(running); });
    if (stop_.stop_requested()) running.drain();
  }

  module_context node_;
  module_parts parts_;
  std::optional<replaced_topics> replaced_;
  std::stop_source stop_;
  const std::shared_ptr<published<std::size_t>> draining_feeds_ =
      std::make_shared<published<std::size_t>>();
  published<module_state> state_;
};

module_definition kafka_module_on(const std::optional<replaced_topics>& replaced) {
  return define_module<feeds_module>("kafka", replaced).built_in().settings(kafka_keys());
}

}  // namespace
}  // namespace troupe::kafka

troupe::detail::untyped_source troupe::detail::read_topic(
    kafka_handle& module, const topic_source_options& options,
    std::function<any_value(const kafka_record&)> decode) {
  return dynamic_cast<kafka::feeds_module&>(module).source(
      {.topic = options.topic,
       .group = options.group,
       .dead_letter_topic = options.dead_letter_topic},
      std::move(decode));
}

troupe::sink_of<std::string> troupe::detail::write_topic(kafka_handle& module,
                                                         const topic_sink_options& options) {
  return dynamic_cast<kafka::feeds_module&>(module).sink(options);
}

troupe::module_definition troupe::kafka_module() { return kafka::kafka_module_on(std::nullopt); }

troupe::module_definition troupe::replaced_kafka_module(replaced_topics topics) {
  return kafka::kafka_module_on(std::move(topics));
}
