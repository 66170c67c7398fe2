#pragma once

#include <troupe/module_declaration.hpp>
#include <troupe/personal_data.hpp>
#include <troupe/store.hpp>

#include <atomic>
#include <mutex>
#include <set>
#include <stop_token>

#include "runtime/apps/detection/past_cipher.hpp"
#include "runtime/apps/detection/streams/stream_parts.hpp"

namespace troupe::detection {

/// Keeps what each input has learned about hosts in the store, so that a restart or a partition's next owner
/// goes on from it. Each host, path, domain and sign is a row, which `troupe privacy` exports, erases and expires.
/// With a key of pseudonyms the rows show no address.
/// All functions but `problems` block. Thread-safe.
class stored_past {
 public:
  static constexpr const char* table = "detection_past";
  [[nodiscard]] static migration table_step();
  [[nodiscard]] static data_declaration declaration();

  enum class scope : std::uint8_t { all, new_positions };

  /// A stream with a position is written only after `store_reports`, since a restored past may keep a replay from
  /// finding a threat again. Its position is written last.
  stored_past(durable_store store, std::string node, logger log, address_pseudonyms pseudonyms = {},
              std::function<error()> store_reports = {})
      : store_(std::move(store)),
        node_(std::move(node)),
        log_(std::move(log)),
        cipher_(std::move(pseudonyms)),
        store_reports_(std::move(store_reports)) {}

  // These two are for the worker of the stream. It takes no message meanwhile, so an erasure comes after them.
  void begin(flow_stream& stream);
  /// Saves the stream for the last time.
  void end(flow_stream& stream);

  /// Writes what has changed in all streams, whose workers only make the copies. What the store does not take, or an
  /// erasure outdates, waits for the next call.
  void save(scope selected = scope::all);
  /// Encrypts the plain rows of all inputs, unless it has done so. Throws std::runtime_error if the store fails.
  void migrate(const std::stop_token& stop);
  /// Calls `erase`. No copy from before its end is written after the return, and no row from before it is restored.
  [[nodiscard]] error outdating_copies(const std::function<error()>& erase);
  [[nodiscard]] std::vector<std::string> problems() const;
  [[nodiscard]] bool has_streams() const { return !streams_.get()->empty(); }

 private:
  struct stream_state {
    std::shared_ptr<const stream_address> address;
    std::atomic<bool> is_restored = false;
    // Each write and erasure raises it, which outdates the copies that are on their way.
    std::atomic<std::uint64_t> revision = 0;
    std::atomic<std::uint64_t> saved_records = 0;
    std::set<std::string> saved_signs = {};  // the column `service` of their rows
    bool follows_erasure = false;            // One came after the last write. Under `write_lock_`.
    published<stream_position::version> saved_position = {};
    published<std::string> problem = {};
  };
  using stream_states = std::map<const flow_stream*, std::shared_ptr<stream_state>>;
  /// Calls a function with the stream, on its worker.
  using stream_access = std::function<error(const std::function<void(flow_stream&)>&)>;

  [[nodiscard]] result<network_past> read(const std::string& input) const;
  [[nodiscard]] error restore(stream_state& state, const stream_access& access) const;
  [[nodiscard]] error write(stream_state& state, network_past past) const;
  [[nodiscard]] error write_checkpoint(stream_state& state, network_past past,
                                       const stream_position::version& position) const;
  [[nodiscard]] error copy_and_write(stream_state& state, const stream_access& access);
  void transfer(stream_state& state, const stream_access& access);
  void report(stream_state& state, const error& problem) const;
  void outdate_copies();

  durable_store store_;
  std::string node_;
  logger log_;
  past_cipher cipher_;
  std::function<error()> store_reports_;
  std::atomic<bool> is_migrated_ = false;
  published<stream_states> streams_;
  // A lock, because a stream's last write and an erasure must wait for a write of the periodic task, also while the
  // node stops or is simulated, when no worker can be asked. Who holds it waits only for the store.
  std::mutex write_lock_;
};

}  // namespace troupe::detection
