#pragma once

#include <list>
#include <map>

#include "actors/apps/detection/records/netflow_record.hpp"
#include "actors/apps/detection/records/sensed_flow.hpp"

namespace troupe::detection {

struct netflow_losses {
  std::uint64_t sets_without_template = 0;
  std::uint64_t unusable_records = 0;  // cut, or without addresses
  std::uint64_t evicted_templates = 0;
  std::uint64_t bytes = 0;  // of those sets and records
};

/// Reads the messages of NetFlow 5, NetFlow 9 (RFC 3954), IPFIX (RFC 7011) and sFlow 5. Data that comes before
/// its template waits for it. When a table is full, its oldest entry makes room.
class netflow_reader {
 public:
  static constexpr std::size_t max_templates = 4096;
  static constexpr std::size_t max_fields = 512;
  static constexpr std::size_t max_waiting_sets = 1024;

  explicit netflow_reader(sensed_sink sink) : sink_(std::move(sink)) {}

  /// Whether the bytes begin with the number of one of these versions.
  [[nodiscard]] static bool has_version(byte_view bytes);
  /// The size of the first of several messages, which may be more than is there.
  [[nodiscard]] static std::size_t message_size(byte_view bytes);

  /// Whether a datagram of unknown content is exactly one message.
  [[nodiscard]] static bool is_message(byte_view datagram);

  /// sFlow has no date of its own, and gets `arrival`. Templates hold for one `exporter`. After an error, what came before the fault has been used.
  [[nodiscard]] error read(byte_view message, const std::string& exporter,
                           std::optional<traffic_time> arrival = {});
  /// Scales a record that came before the first announcement of its sampler's rate.
  void apply_late_rate(sensed_flow& sensed) const;
  /// Gives up the data that waits for a template.
  void finish();

  [[nodiscard]] const netflow_losses& losses() const noexcept { return losses_; }
  [[nodiscard]] std::size_t waiting_sets() const noexcept { return waiting_.size(); }

 private:
  struct message_head {
    std::string domain;  // exporter, version and observation domain
    bool is_ipfix = false;
    netflow_clock clock = {};
    std::uint64_t sequence = 0;
  };
  struct data_layout {
    std::vector<netflow_field> fields;
    std::size_t min_bytes = 0;
    bool is_options = false;
    std::uint64_t announced = 0;  // counts the templates that came before it
  };
  struct domain_options {
    float sampling = 1;         // the latest rate of any sampler
    bool has_one_rate = false;  // That rate names no sampler.
    std::optional<traffic_time> boot_time = {};
  };
  struct sampler_rates {
    float first;
    float latest;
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
  void read_options(const message_head& head, domain_options& options);
  [[nodiscard]] std::uint64_t sampler_of_record(const message_head& head) const;
  [[nodiscard]] float rate_of_record(std::uint64_t sampler, const domain_options& options) const;

  std::map<std::pair<std::string, std::uint64_t>, data_layout> templates_;
  std::map<std::string, domain_options> options_;  // of the domains that have a template
  std::map<std::uint64_t, sampler_rates> rates_;   // of at most `max_templates` samplers
  std::list<waiting_set> waiting_;
  std::uint64_t announcements_ = 0;
  netflow_losses losses_;
  netflow_record record_;
  sensed_sink sink_;
};

}  // namespace troupe::detection
