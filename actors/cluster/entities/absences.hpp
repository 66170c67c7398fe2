#pragma once

#include <map>
#include <set>
#include <string>

#include "actors/cluster/cluster_parts.hpp"

namespace troupe::cluster {

/// Notes what happens to the keys in memory of members that were declared down, so that one which returns can keep the
/// rest (see `return_check`). For each of its services, that is who has owned keys meanwhile, and which keys have begun on
/// this node. A key that was changed or erased elsewhere has begun there.
class absences {
 public:
  /// Of all names together. Beyond it, the member that returns drops all keys of the service.
  static constexpr std::size_t max_bytes = 64U << 20U;
  static constexpr int max_keys_in_report = 1000;

  absences(cluster_parts parts, outgoing_calls::sender send);
  absences(const absences&) = delete;
  absences& operator=(const absences&) = delete;

  /// To be called after records have changed, and before a key begins under them.
  void note_owners();
  [[nodiscard]] bool wants_keys_of(const std::string& service) const;
  void note_begun(const std::string& service, const std::string& key);

  void ask(const std::string& member, const wire::AbsenceQuery& query) const;
  /// All keys that have begun must have been noted. It stays silent until it has heard that the member is back.
  void answer(const std::string& member, const wire::AbsenceQuery& query) const;

 private:
  struct service_record {
    std::set<std::uint64_t> owners;
    std::set<std::string> begun;
    std::size_t bytes = 0;
  };
  struct absence {
    std::uint64_t node_id = 0;
    time_point expiry;
    std::map<std::string, service_record> services = {};  // those of which all is known
  };

  void note_phase(const wire::Member& before, const wire::Member& next);
  void add(const wire::Member& absent);
  /// Returns false if one of them does not note the keys that it begins.
  [[nodiscard]] bool add_owners(const std::string& service, service_record& record) const;

  cluster_parts parts_;
  outgoing_calls::sender send_;
  std::map<std::pair<std::string, std::uint64_t>, absence> all_;  // by name and incarnation
};

}  // namespace troupe::cluster
