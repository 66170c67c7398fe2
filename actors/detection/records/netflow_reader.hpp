#pragma once

#include <list>

#include "actors/detection/records/flow_pairing.hpp"
#include "actors/detection/records/netflow_record.hpp"

namespace troupe::detection {

struct netflow_losses {
  std::uint64_t sets_without_template = 0;
  std::uint64_t unusable_records = 0;  // cut, or without addresses
  std::uint64_t evicted_templates = 0;
};

/// Reads the messages of NetFlow 5, NetFlow 9 (RFC 3954) and IPFIX (RFC 7011). Data that comes before its
/// template waits for it. When a table is full, its oldest entry makes room.
class netflow_reader {
 public:
  static constexpr std::size_t max_templates = 4096;
  static constexpr std::size_t max_fields = 512;
  static constexpr std::size_t max_waiting_sets = 1024;

  explicit netflow_reader(record_sink sink) : pairing_(std::move(sink)) {}

  /// Whether the bytes begin with the number of one of these versions.
  [[nodiscard]] static bool has_version(byte_view bytes);
  /// The size of the first of several messages, which may be more than is there.
  [[nodiscard]] static std::size_t message_size(byte_view bytes);

  /// Templates hold for one `exporter`. After an error, what came before the fault has been used.
  [[nodiscard]] error read(byte_view message, const std::string& exporter);
  /// Passes on the flows that wait for their other direction.
  void flush() { pairing_.flush(); }
  /// Flushes, and gives up the data that waits for a template.
  void finish();

  [[nodiscard]] const netflow_losses& losses() const noexcept { return losses_; }
  [[nodiscard]] std::size_t waiting_sets() const noexcept { return waiting_.size(); }

 private:
  struct message_head {
    std::string domain;  // exporter, version and observation domain
    bool is_ipfix = false;
    netflow_clock clock = {};
  };
  struct data_layout {
    std::vector<netflow_field> fields;
    std::size_t min_bytes = 0;
    bool is_options = false;
    std::uint64_t announced = 0;  // counts the templates that came before it
  };
  struct domain_options {
    float sampling = 1;
    std::optional<traffic_time> boot_time = {};
  };
  struct waiting_set {
    message_head head;
    std::uint64_t id;
    std::vector<std::uint8_t> bytes;
  };

  [[nodiscard]] error read_sets(netflow_cursor sets, const message_head& head);
  [[nodiscard]] error read_template(netflow_cursor& cursor, const message_head& head,
                                    bool is_options);
  void add_template(std::uint64_t id, data_layout layout, const message_head& head);
  void read_data_set(std::uint64_t id, byte_view bytes, const message_head& head);
  void read_records(netflow_cursor cursor, const data_layout& layout, const message_head& head,
                    domain_options& options);

  std::map<std::pair<std::string, std::uint64_t>, data_layout> templates_;
  std::map<std::string, domain_options> options_;  // of the domains that have a template
  std::list<waiting_set> waiting_;
  std::uint64_t announcements_ = 0;
  netflow_losses losses_;
  netflow_record record_;
  flow_pairing pairing_;
};

}  // namespace troupe::detection
