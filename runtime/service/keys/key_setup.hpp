#pragma once

#include <troupe/group.hpp>

#include "runtime/service/keys/key_runner.hpp"

namespace troupe::detail {

class entity_cell;
class key_committer;

/// What a cluster adds to the keys in the memory of one node. Thread-safe.
class key_cluster : public interface {
 public:
  /// A handler has succeeded. Returns whether its key may have this state, which for a stored one is decided later.
  [[nodiscard]] virtual error check(const key_state& changed, bool is_stored) = 0;
  /// A first attempt at a message has failed, and the service on this node may be to blame.
  virtual void note_failed_attempt(const std::string& key) = 0;
  /// A message has failed.
  virtual void report(const std::string& key, const error& problem) = 0;
  /// A call for which the request of another key waits has entered the mailbox.
  virtual void report_wait(const entity_cell& cell, const keyed_request& waiter) = 0;
  /// Whether the key belongs on this node. It is true for all keys until the owners are known.
  [[nodiscard]] virtual bool is_own(std::string_view key) const = 0;

  /// Timers are serialized, because they move with their keys. It runs code of the program.
  [[nodiscard]] virtual any_result decode_timer(const std::string& bytes) const = 0;
  [[nodiscard]] virtual duration time_of_timer(duration service_deadline) const = 0;

  // These two are called under the lock of the key.
  /// Sets the next attempt of the timer, which may be never. Returns false if it is to be dropped.
  [[nodiscard]] virtual bool fail_timer(const std::string& key, key_timer& timer,
                                        const error& problem, time_point now) = 0;
  /// A state has ended on this node.
  virtual void note_end(const std::string& key, std::uint64_t version) = 0;
};

/// The envelope of a request from another node, or for a stored key.
class remote_request : public interface {
 public:
  /// Its handler has called `release`.
  virtual void on_release() const {}
  /// Whether it leaves enough to other callers if it waits behind this many calls. It is called under the lock of its key.
  [[nodiscard]] virtual bool may_wait_behind(std::size_t /*calls*/) const { return true; }
  [[nodiscard]] virtual bool is_from_outbox() const { return false; }
  /// It has arrived together with the send that has just ended.
  [[nodiscard]] virtual bool continues_batch() const { return false; }
  /// For a key with `save`. After an error, the request changes nothing.
  [[nodiscard]] virtual error take_response(const any_value& /*response*/) const { return {}; }

  // For a send of a stream, which is a `send` in the mailbox. If it ends without a call of these, it has succeeded.
  /// Whether an earlier send of its stream to this key was returned. It is called under the lock of the key, like the next.
  [[nodiscard]] virtual bool follows_returned() const { return false; }
  /// It will not run, and its sender is to get it back.
  virtual void note_return() const {}
  /// Returns false if its sender does not learn of this end, and so cannot count a failure.
  [[nodiscard]] virtual bool report_end(const error& /*problem*/) const { return false; }

  // For a stored key, which takes only the requests of its present committer.
  [[nodiscard]] virtual const key_committer* committer() const { return nullptr; }
  [[nodiscard]] virtual bool needs_state() const { return false; }
  /// Precedes the response if the key is `committing`. `changed` may be null.
  virtual void take_turn(key_state* /*changed*/) const {}
};

struct key_setup {
  keyed_options options;
  key_runner_setup runners;
  suspension_test suspends = nullptr;
  bool uses_all_threads = false;
  std::shared_ptr<key_cluster> cluster = {};
  // In a cluster, a call of this node is rejected if it finds this many calls at its key.
  std::size_t max_ahead = SIZE_MAX;
  service_codecs codecs = {};

  [[nodiscard]] bool saves() const noexcept { return runners.saves; }
  [[nodiscard]] const keyed_class& worker() const noexcept { return runners.worker; }
  [[nodiscard]] bool stores() const noexcept { return options.recovery == key_recovery::store; }
  [[nodiscard]] std::size_t max_messages() const {
    return (stores() ? std::nullopt : options.max_messages).value_or(250'000);
  }
  /// Whether it may have runs of sends and residents, by which each thread may pass `max_messages` a little.
  [[nodiscard]] bool takes_sends_in_bulk() const {
    return !saves() && !cluster && max_messages() >= 4096;
  }
};

/// Throws std::invalid_argument for options that cannot hold.
[[nodiscard]] service_definition define_keys(const std::string& name, const service_codecs& codecs,
                                             key_setup keys);

/// Sets the options that follow from the keys of a service, after those of the configuration.
void fit_options_to_keys(service_definition& definition, std::uint32_t scheduler_threads);

}  // namespace troupe::detail
