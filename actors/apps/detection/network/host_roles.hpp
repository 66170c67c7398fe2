#pragma once

#include "actors/apps/detection/base/feature.hpp"
#include "actors/apps/detection/base/host_table.hpp"
#include "actors/apps/detection/network/network_past.hpp"

namespace troupe::detection {

/// The values are stored, so a new role goes last.
enum class host_role : std::uint8_t { resolver, mail_server, monitor, server };
inline constexpr std::array<std::string_view, 4> role_names{"resolver", "mail_server", "monitor",
                                                            "server"};

/// When a host last showed each role. 0 means never.
using role_times = std::array<traffic_time, role_names.size()>;

/// Learns the roles of hosts from what they do with several peers. A host cannot claim one alone: all but
/// `monitor` need clients that it has served.
class host_roles {
 public:
  static constexpr std::size_t min_peers = 3;
  /// A role that is not shown for so long has lapsed.
  static constexpr traffic_time lifetime = std::chrono::days(7);

  explicit host_roles(std::size_t capacity) : hosts_(capacity) {}

  /// Learns from the flow, whose outcome, direction and rhythm must be measured, and sets the roles of its hosts.
  void measure(const flow_record& record, feature_row& row, bool keeps_rhythm);
  [[nodiscard]] std::vector<std::string_view> names_of(const address& host, traffic_time now);
  [[nodiscard]] role_times times_of(const address& host);
  void keep(const address& host, past_facts& facts);
  void forget(const host_filter& hosts) { hosts_.forget(hosts); }
  [[nodiscard]] std::uint64_t evicted() const { return hosts_.evicted(); }

 private:
  struct role_state {
    role_times shown{};
    // The peers so far of a role that it lacks, as 16 bits that do not tell who they are.
    std::array<std::array<std::uint16_t, min_peers - 1>, role_names.size()> peers{};
  };

  void show(const address& host, host_role role, const address& peer, traffic_time now);

  host_table<role_state> hosts_;
};

}  // namespace troupe::detection
