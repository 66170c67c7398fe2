#include "runtime/modules/kafka/kafka_module.hpp"

#include <fmt/core.h>
#include <troupe/on_demand.hpp>

#include "runtime/modules/kafka/offered_records.hpp"
#include "runtime/modules/kafka/service_handler.hpp"
#include "runtime/modules/kafka/topic_feed.hpp"
#include "runtime/modules/kafka/topic_outlet.hpp"

namespace troupe::kafka {
namespace {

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

void add_feed_metrics(metric_registry& metrics, const std::shared_ptr<topic_feed>& feed) {
  const metric_registry::label_values labels{{"topic", feed->options().topic},
                                             {"group", feed->options().group}};
  const auto add = [&](const std::string& name, std::uint64_t feed_status::*member,
                       const char* help) {
    const auto value = [&source = *feed, member] {
      return static_cast<double>(source.status().*member);
    };
    if (name.ends_with("_total")) return metrics.observable_counter(name, help, value, labels);
    metrics.observable_gauge(name, help, value, labels);
  };
  add("troupe_kafka_records_total", &feed_status::records, "Records that were processed");
  add("troupe_kafka_outputs_total", &feed_status::outputs, "Outputs that the brokers confirmed");
  add("troupe_kafka_dead_letters_total", &feed_status::dead_letters, "Records that were rejected");
  add("troupe_kafka_repetitions_total", &feed_status::repetitions,
      "Outputs and dead letters that had been published before");
  add("troupe_kafka_expired_total", &feed_status::expired,
      "Offsets that the brokers deleted before the group had read them");
  add("troupe_kafka_failed_commits_total", &feed_status::failed_commits, "Commits that failed");
  add("troupe_kafka_lag", &feed_status::lag, "Unprocessed records in the partitions of this node");
  add("troupe_kafka_partitions", &feed_status::partitions, "Partitions that this node has");
  add("troupe_kafka_paused_partitions", &feed_status::paused, "Partitions whose queue is full");
}

class simulated_outlet final : public detail::topic_writer {
 public:
  void write(const detail::any_sink& /*owner*/, std::string /*value*/, const item_info& /*info*/,
             write_receipt done) override {
    done({errc::bad_config, "a simulation has no brokers: give the pipeline another sink"});
  }
  void withdraw(const detail::any_sink& /*owner*/) override {}
};

}  // namespace

void feeds_module::add_feed(const kafka_feed_options& options, handler_factory make_handler) {
  if (parts_.is_simulated) return;
  std::unique_lock hold(lock_);
  if (is_stopping_) throw std::runtime_error("the node stops, and takes no further feed");
  for (const auto& other : feeds_) {
    if (other->options().topic == options.topic && other->options().group == options.group) {
      throw std::invalid_argument(
          fmt::format("the group '{}' already reads '{}' here; give this feed another",
                      options.group, options.topic));
    }
  }
  feeds_.push_back(std::make_shared<topic_feed>(parts_.settings.of<kafka_settings>(), options,
                                                std::move(make_handler), parts_.log,
                                                node_.actors.clock()));
  const std::shared_ptr<topic_feed> added = feeds_.back();
  const std::string name = fmt::format("kafka_feed_{}", feeds_.size());
  hold.unlock();  // A scrape asks for the readiness while it holds the lock of the metrics.
  add_feed_metrics(*parts_.node_metrics, added);
  start_tasks([added, name](group& parent) { added->start(parent, name); });
}

std::shared_ptr<detail::topic_writer> feeds_module::add_outlet(const topic_sink_options& options) {
  if (parts_.is_simulated) return std::make_shared<simulated_outlet>();
  const auto added = std::make_shared<topic_outlet>(
      parts_.settings.of<kafka_settings>(), options,
      node_.wall_time().time_since_epoch() / std::chrono::milliseconds(1), parts_.log);
  std::unique_lock hold(lock_);
  if (is_stopping_) throw std::runtime_error("the node stops, and takes no further sink");
  outlets_.push_back(added);
  const std::string name = fmt::format("kafka_sink_{}", outlets_.size());
  hold.unlock();
  start_tasks([added, name](group& parent) { added->start(parent, name); });
  return added;
}

void feeds_module::add_services(group& services) {
  if (parts_.is_simulated) return;
  const auto starter =
      add_on_demand(services, "kafka_starter",
                    [this](const task_start& start) {
                      start_tasks(start);
                      return success{};
                    },
                    {.blocking = true, .direct = true, .thread = worker_thread::borrowed});
  std::unique_lock hold(lock_);
  tree_ = {services, starter};
  const std::vector<task_start> starts = std::exchange(early_starts_, {});
  hold.unlock();
  for (const task_start& start : starts) start(services);
}

void feeds_module::start_tasks(const task_start& start) {
  std::unique_lock hold(lock_);
  if (!tree_) return early_starts_.push_back(start);
  running_tree tree = *tree_;
  hold.unlock();
  try {
    start(tree.services);
  } catch (const std::invalid_argument&) {
    throw;
  } catch (const std::logic_error&) {  // The actors share this thread.
    tree.starter.call(start, std::chrono::minutes(1),
                      [log = parts_.log](const result<success>& started) {
                        if (!started)
                          log.error("kafka_not_started", {{"reason", started.error().text}});
                      });
  }
}

void feeds_module::feed_service(detail::kafka_target target, const kafka_feed_options& options) {
  add_feed(options, service_handlers(std::move(target), options, parts_.traces));
}

std::vector<std::shared_ptr<topic_feed>> feeds_module::feeds() const {
  const std::lock_guard hold(lock_);
  return feeds_;
}

std::vector<std::shared_ptr<topic_outlet>> feeds_module::outlets() const {
  const std::lock_guard hold(lock_);
  return outlets_;
}

error feeds_module::check_readiness() const {
  for (const auto& feed : feeds()) {
    const std::uint64_t max_lag = parts_.settings.of<kafka_settings>().max_lag;
    const std::uint64_t lag = feed->status().lag;
    if (max_lag == 0 || lag <= max_lag) continue;
    return {errc::overloaded,
            fmt::format("{} records of the topic {} wait, and kafka.max_lag is {}", lag,
                        feed->options().topic, max_lag)};
  }
  return {};
}

std::vector<component_health> feeds_module::health_report() const {
  std::vector<component_health> out;
  for (const auto& feed : feeds()) {
    const std::string problem = feed->status().problem;
    out.push_back({fmt::format("kafka/{}/{}", feed->options().group, feed->options().topic),
                   problem.empty() ? health::healthy : health::degraded, problem});
  }
  for (const auto& outlet : outlets()) {
    const std::string problem = outlet->problem();
    out.push_back({fmt::format("kafka/{}", outlet->topic()),
                   problem.empty() ? health::healthy : health::degraded, problem});
  }
  return out;
}

void feeds_module::prepare_stop(time_point /*until*/) {
  {
    const std::lock_guard hold(lock_);
    is_stopping_ = true;
  }
  for (const auto& feed : feeds()) feed->begin_stop();
  for (const auto& feed : feeds()) feed->stop();
}

void feeds_module::save(bool /*was_ready*/) {
  for (const auto& outlet : outlets()) outlet->stop();
}

void feeds_module::release() {
  const std::lock_guard hold(lock_);
  tree_.reset();
}

}  // namespace troupe::kafka

std::shared_ptr<troupe::detail::topic_reader> troupe::detail::read_topic(
    kafka_handle& module, const topic_source_options& options,
    std::function<any_value(const kafka_record&)> decode) {
  auto& feeds = dynamic_cast<kafka::feeds_module&>(module);
  const auto records =
      std::make_shared<kafka::offered_records>(std::move(decode), feeds.drain_time());
  feeds.add_feed({.topic = options.topic,
                  .group = options.group,
                  .dead_letter_topic = options.dead_letter_topic},
                 kafka::offering_handlers(records));
  return records;
}

std::shared_ptr<troupe::detail::topic_writer> troupe::detail::write_topic(
    kafka_handle& module, const topic_sink_options& options) {
  return dynamic_cast<kafka::feeds_module&>(module).add_outlet(options);
}

troupe::module_definition troupe::kafka_module() {
  return define_module<kafka::feeds_module>("kafka").settings(kafka::kafka_keys());
}
