#pragma once

#include <troupe/group.hpp>

#include "runtime/service/keys/key_runner.hpp"

namespace troupe::detail {

/// What a cluster adds to the keys in the memory of one node. It runs their timers itself. Thread-safe.
class key_cluster : public interface {
 public:
  /// Whether a key may have this state.
  [[nodiscard]] virtual error check(const key_state& changed) = 0;
  /// A message has failed.
  virtual void report(const std::string& key, const error& problem) = 0;
  /// A message has changed the timers. Without any, the delay is `duration::max()`.
  virtual void report_timers(const std::string& key, duration first_delay) = 0;
  /// Whether the key belongs on this node. It is true for all keys until the owners are known.
  [[nodiscard]] virtual bool is_own(std::string_view key) const = 0;
};

/// The envelope of a request from another node.
class remote_request : public interface {
 public:
  /// Its handler has called `release`.
  virtual void on_release() const {}
  /// For a key with `save`. After an error, the request changes nothing.
  [[nodiscard]] virtual error take_response(const any_value& /*response*/) const { return {}; }
};

struct key_setup {
  keyed_options options;  // With `recovery = store`, the service has only runners.
  key_runner_setup runners;
  suspension_test suspends = nullptr;
  bool uses_all_threads = false;
  std::shared_ptr<key_cluster> cluster = {};
  // A call that finds this many messages at its key is left to the cluster.
  std::size_t max_ahead = SIZE_MAX;

  [[nodiscard]] bool saves() const noexcept { return runners.saves; }
  [[nodiscard]] const keyed_class& worker() const noexcept { return runners.worker; }
  [[nodiscard]] std::size_t max_messages() const { return options.max_messages.value_or(250'000); }
};

/// Throws std::invalid_argument for options that cannot hold.
[[nodiscard]] service_definition define_keys(const std::string& name, const service_codecs& codecs,
                                             key_setup keys);

/// Sets the options that follow from the keys of a service, after those of the configuration.
void fit_options_to_keys(service_definition& definition, std::uint32_t scheduler_threads);

}  // namespace troupe::detail
