#pragma once

#include "actors/apps/discovery/ingest/layered_flow.hpp"

namespace troupe::ingest {

/// Builds the groups within TCP streams. It sees the streams before they are cut and sampled, so it does not depend
/// on the framing of the outer groups, and changes none of their messages.
class layer_builder {
 public:
  /// `options` must outlive it.
  explicit layer_builder(const ingest_options& options);

  void add_keys(std::string_view key_log) { traffic_.shared.keys.add(key_log); }
  /// `flow` must live until `finish`.
  void add_piece(conversation& flow, const stream_piece& piece, bool from_a);
  /// Ends the carriers, which may deliver further messages. Call it before the outer groups are finished.
  void end_streams();
  /// Takes the finished outer groups. Returns them with their `layers`, and then the groups within them.
  [[nodiscard]] std::vector<traffic_group_ptr> finish(const group_list& outer_groups,
                                                      const service_census& census);
  /// Adds what the last `finish` left unopened, and why.
  void describe(ingest_report& report) const;

 private:
  struct group_facts {
    carrier_facts found;
    std::string layer;  // These are empty for an outermost group.
    std::string outer_name;
  };

  void release_held(const packet_origin& origin);
  [[nodiscard]] std::map<std::string, group_facts> end_flows();
  void describe_carrier(traffic_group& group, const carrier_facts& facts);

  inner_traffic traffic_;
  std::vector<std::unique_ptr<layered_flow>> flows_;  // by their ids; null for other transports
  std::uint64_t held_bytes_ = 0;
  std::vector<std::string> notes_;
  std::vector<std::string> warnings_;
  bool has_decrypted_ = false;
};

/// Makes `inner` the group of a layer within `outer`. Its ports are removed, because they belong to the carrier
/// and would mislead the classifier and the exports.
void place_within(traffic_group& inner, const traffic_group_ptr& outer, const std::string& layer);

}  // namespace troupe::ingest
