#pragma once

#include "actors/apps/detection/base/feature.hpp"
#include "actors/apps/detection/base/host_table.hpp"
#include "actors/apps/detection/features/count_window.hpp"

namespace troupe::detection {

/// Returns the public suffix of a name and one more label, such as "example.co.uk".
[[nodiscard]] std::string_view registered_domain(std::string_view name);

/// Sets the features of the group `domain`: what a client asked of a registered domain in an hour. Names
/// that a capture has cut, or that a flow log does not show, count for their resolver instead.
class domain_history {
 public:
  explicit domain_history(std::size_t capacity)
      : clients_(capacity), domains_(capacity), names_(capacity) {}

  /// `serial` counts the records, for `past`.
  void measure(const flow_record& record, feature_row& row, std::uint64_t serial);
  /// Passes on a row for each domain of a client that has changed after this serial. Names are only hashes.
  void past(std::uint64_t serial, const std::function<void(const address&, past_row)>& add);
  /// Returns false for a damaged row.
  [[nodiscard]] bool restore(const address& client, const past_row& row, past_facts& facts);
  void keep(const address& client, past_facts& facts);
  /// Keeps the hour of the record that was just measured out of what is usual.
  void mark_suspect();
  [[nodiscard]] std::vector<address> known_hosts() const;
  void forget(const host_filter& hosts);
  [[nodiscard]] float domains_of(const address& host) const { return domains_.count(host); }
  [[nodiscard]] std::uint64_t evicted() const {
    return clients_.evicted() + domains_.evicted() + names_.evicted();
  }

 private:
  struct counts {
    float questions = 0, names = 0, name_bytes = 0, typed_names = 0, data_names = 0, responses = 0,
          failures = 0, lookups = 0;
  };
  struct domain_counts {
    float all = 0, encoded = 0, absent = 0, random = 0;
  };
  struct client_state {
    count_window<domain_counts, 3600> hour;
    float past_hours = 0;
  };
  struct domain_id {
    [[nodiscard]] std::uint64_t key() const {
      return resolver ? table_key(client, *resolver) : table_key(client, domain_hash);
    }

    address client = {};
    std::optional<address> resolver = {};  // in place of a domain that is not known
    std::uint64_t domain_hash = 0;
  };
  struct name_state {
    window_mark mark;
    std::uint64_t domain_key = 0;
    std::uint32_t hash = 0;
  };
  struct domain_state {
    void keep(past_facts& facts, std::vector<std::uint64_t>& name_hashes);

    domain_id id;
    std::uint64_t serial = 0;  // of its latest record
    count_window<counts, 3600> hour;
    usual_count usual_names;
  };

  [[nodiscard]] domain_state& touch(const domain_id& id);
  /// Notes the name, and returns whether it is new in the domain's hour.
  bool note_name(const domain_state& state, std::uint64_t hash);
  // They return null for a record that does not count.
  [[nodiscard]] domain_state* admit(const domain_id& id, traffic_time time);
  [[nodiscard]] domain_state* add_question(const flow_record& record, feature_row& row);
  [[nodiscard]] domain_state* add_unseen_questions(const flow_record& record);
  /// For the first question of an hour below a domain.
  void add_domain(const flow_record& record, std::string_view name, std::string_view domain,
                  feature_row& row);

  host_table<client_state> clients_;
  host_table<domain_state> domains_;
  host_table<name_state> names_;
  domain_state* latest_ = nullptr;
};

}  // namespace troupe::detection
