#pragma once

#include <functional>

#include "actors/apps/detection/base/flow_record.hpp"
#include "actors/apps/detection/base/recent_table.hpp"

namespace troupe::detection {

/// The host name by which a record calls its target in HTTP or TLS. It is empty if that is none, or an address.
[[nodiscard]] std::string_view target_name_in(const flow_record& record);

/// Remembers by which name each client has last known each address, from HTTP, TLS and the answers of DNS.
/// One client's name is never lent to another, since many sites share an address. The least recent give way.
class peer_names {
 public:
  static constexpr std::size_t max_names = 50'000;
  static constexpr std::size_t max_name_bytes = 253;

  struct entry {
    address client;
    address peer;
    std::string name;
  };

  void learn(const flow_record& record);
  /// The record's own name for its target, or else the remembered one. It is valid until the next change.
  [[nodiscard]] std::string_view of_target(const flow_record& record);
  /// `is_unwanted` may change the name.
  void erase_if(const std::function<bool(entry&)>& is_unwanted) { names_.erase_if(is_unwanted); }
  /// Begins with the least recent.
  void for_each(const std::function<void(const entry&)>& visit) const {
    names_.for_each([&](std::uint64_t /*key*/, const entry& each) { visit(each); });
  }

 private:
  void keep(const address& client, const address& peer, std::string_view name);

  recent_table<entry> names_{max_names};
};

}  // namespace troupe::detection
