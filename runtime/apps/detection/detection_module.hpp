#pragma once

#include <troupe/alerts.hpp>
#include <troupe/detection_input.hpp>
#include <troupe/learning.hpp>
#include <troupe/module/kafka_partitions.hpp>

#include <atomic>

#include "runtime/apps/detection/active_classifier.hpp"
#include "runtime/apps/detection/engine_services.hpp"
#include "runtime/apps/detection/followed_logs.hpp"
#include "runtime/apps/detection/host_data.hpp"
#include "runtime/apps/detection/input_checkpoints.hpp"
#include "runtime/apps/detection/live_indicators.hpp"
#include "runtime/apps/detection/live_rules.hpp"
#include "runtime/apps/detection/own_forests.hpp"
#include "runtime/apps/detection/streams/netflow_listener.hpp"

namespace troupe::detection {

/// Joins inputs, engines and alerts in a node. Until it is configured or asked, it has only its routes.
class threats_module final : public node_module,
                             public personal_data_holder,
                             public detection_handle {
 public:
  threats_module(const module_context& node, detection_sources replaced);

  [[nodiscard]] std::vector<http_route> routes() override;
  void add_services(group& services) override;
  void reload(const options& settings) override;
  [[nodiscard]] std::vector<component_health> health_report() const override;
  void prepare_stop(time_point until) override;
  void save(bool /*was_ready*/) override {
    forests_.save();
    if (checkpoints_) checkpoints_->save(drain_end_);
  }
  void release() override { services_.reset(); }

  [[nodiscard]] result<std::vector<personal_record>> export_data(
      const data_subject& subject) override {
    result<std::vector<personal_record>> records = export_host_data(streams_, subject);
    if (records && checkpoints_)
      std::ranges::move(checkpoints_->reports().find(subject, false), std::back_inserter(*records));
    return records;
  }
  [[nodiscard]] error erase_data(const data_subject& subject) override {
    const auto erase = [&] { return erase_host_data(streams_, subject); };
    return checkpoints_ ? checkpoints_->erase(subject, erase) : erase();
  }

  [[nodiscard]] sink_of<traffic_piece> input(const std::string& name) override;

  /// Starts the engines unless they run. Blocks. The next two functions need it.
  [[nodiscard]] error start();
  [[nodiscard]] pipeline_options options_until(const std::stop_token& stop, bool explains,
                                               forest_learner learner = forest_learner());
  [[nodiscard]] const stream_parts& streams() const { return streams_; }

  [[nodiscard]] const own_forests& forests() const { return forests_; }
  [[nodiscard]] learning_handle* learning() const { return learning_; }
  [[nodiscard]] const stream_board& board() const { return *streams_.board; }
  [[nodiscard]] std::vector<std::string> inputs() const { return *inputs_.get(); }
  [[nodiscard]] std::vector<std::string> problems() const;

 private:
  void start_engines();
  void add_netflow(group& services);
  void add_logs(group& services);
  /// `description` is for people. Throws std::invalid_argument if the name is taken.
  void add_input(const std::string& name, const std::string& description);
  void raise(const incident& alert, const std::string& input) const;
  [[nodiscard]] silence_list silences() const { return *silences_.get(); }

  module_parts parts_;
  const detection_settings settings_;
  const detection_sources replaced_;
  // Each is null without its module.
  model_registry* registry_;
  rollouts_handle* rollouts_;
  alerts_handle* alerts_;
  learning_handle* learning_;
  kafka::partition_feeds* kafka_;
  const durable_store* store_;

  std::optional<group> services_;
  // A lock, because the first requests add the services that are needed, so no worker is there yet.
  std::mutex start_lock_;
  error start_problem_;
  std::atomic<bool> has_started_ = false;
  std::stop_source stop_;
  time_point drain_end_;
  published<silence_list> silences_;
  followed_classifier classifier_;  // null without the registry
  std::shared_ptr<live_rules> rules_;
  std::shared_ptr<live_indicators> indicators_;
  std::vector<std::string> indicator_paths_;    // under `start_lock_`
  std::vector<std::string> indicator_columns_;  // likewise
  own_forests forests_;
  std::vector<network> home_;
  std::unique_ptr<input_checkpoints> checkpoints_;  // null without a store
  std::optional<engine_services> engines_;
  stream_parts streams_;
  std::set<std::string> input_names_;  // under `start_lock_`
  published<std::vector<std::string>> inputs_;
  std::optional<followed_logs> logs_;
  std::vector<troupe::pipeline> pipelines_;  // of NetFlow and logs
};

[[nodiscard]] std::vector<config_key> detection_keys();
[[nodiscard]] std::vector<http_route> detection_routes(threats_module& module);

}  // namespace troupe::detection
