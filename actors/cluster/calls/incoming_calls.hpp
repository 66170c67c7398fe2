#pragma once

#include <map>
#include <string>

#include "actors/cluster/calls/incoming_sends.hpp"
#include "actors/cluster/entities/key_janitor.hpp"
#include "actors/cluster/entities/memory_keys.hpp"
#include "actors/cluster/entities/singleton.hpp"
#include "actors/cluster/entities/stored_keys.hpp"

namespace troupe::cluster {

/// Offers the services of this node to the cluster, and brings calls to them.
class incoming_calls final : private incoming_sends::receivers {
 public:
  static constexpr std::size_t max_key_bytes = 512;

  incoming_calls(cluster_parts parts, outgoing_calls::sender send)
      : parts_(parts), slots_(*parts.context.served_slots), absences_(parts, std::move(send)) {}

  void offer(wire::Offer added, const key_limits& limits = {});
  void withdraw(const std::string& service);
  /// See `Offer.ejected`.
  void set_ejected(const std::string& service, bool is_ejected);
  /// Puts the id of the store into the record of this node, so that a wrong store is noticed.
  void announce_store();

  /// May call `done` before it returns.
  void serve(wire::Call&& call, const std::stop_token& cancel, reply_callback done,
             chunk_callback on_chunk = {});
  /// Of calls that links have served, for the budget of retries.
  void count_first_attempts(std::uint64_t count) {
    for (; count > 0; --count) budget_.first_attempt(parts_.context.now);
  }
  /// For an erasure. The keys in memory drop the chosen timers.
  void forget_work(const work_filter& is_chosen, std::function<void()> done);
  /// To be called after records have changed.
  void apply_placement();
  void tick();
  /// To be called at `cluster_context::keys_due`.
  void wake();
  void receive(const std::string& member, const wire::AbsenceQuery& query);
  void receive(const std::string& member, const wire::AbsenceReport& report);
  /// See these two of `stored_keys`.
  void forget_stored_keys();
  void apply_clock();

  [[nodiscard]] std::size_t size() const { return slots_.size(); }
  [[nodiscard]] std::size_t keys() const;
  using key_reports = std::map<std::string, std::vector<key_report>>;  // by service
  /// May call `done` before it returns.
  void find_worst_keys(std::size_t count, const std::function<void(const key_reports&)>& done);
  /// Null unless this node runs the service with keys in memory.
  [[nodiscard]] memory_keys* keys_in_memory(const std::string& service);
  /// Null unless it runs the service with stored keys.
  [[nodiscard]] stored_keys* keys_in_store(const std::string& service) {
    return is_stored(service) ? &keyed_.at(service).stored : nullptr;
  }
  /// Those of keys in memory that have failed, or are dead letters.
  [[nodiscard]] std::vector<pending_entry> troubled_timers(std::size_t limit);
  /// Whether the node has no lease and no key that another node can take.
  [[nodiscard]] bool has_handed_over() const;

  /// Executes CHECK_LIVES and ADOPT_WATCHES.
  std::function<wire::Reply(const wire::Call&)> on_watch_order;

 private:
  /// The offer says which of the two gets the calls.
  struct keyed_service {
    keyed_service(cluster_parts parts, const std::string& name, const call_slots& slots,
                  absences& witnesses)
        : in_memory(parts, name, witnesses), stored(parts, name, slots, in_memory) {}

    memory_keys in_memory;
    stored_keys stored;
  };

  [[nodiscard]] bool is_stored(const std::string& service) const;
  [[nodiscard]] std::optional<wire::Reply> check(const wire::Call& call);
  void execute(arriving_call&& arriving, reply_callback done, chunk_callback on_chunk);
  void submit_to_key(arriving_call&& arriving, reply_callback done);
  [[nodiscard]] bool run_sends(send_series series, series_callback done) override;
  void serve_alone(arriving_call&& arriving, reply_callback done) override {
    execute(std::move(arriving), std::move(done), {});
  }
  void identify_store();

  cluster_parts parts_;
  call_slots& slots_;
  call_retry_budget budget_;
  absences absences_;
  incoming_sends sends_{parts_, *this};
  // These stay when their service is withdrawn, because callbacks may still refer to them.
  std::map<std::string, keyed_service> keyed_;
  std::map<std::string, singleton> singletons_;
  key_janitor janitor_{parts_};
  std::uint64_t evictions_ = 0;
  std::uint64_t incarnation_ = 0;                  // as of the last placement
  std::optional<time_point> next_identification_;  // `nullopt` until the store is needed
};

}  // namespace troupe::cluster
