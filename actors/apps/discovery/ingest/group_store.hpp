#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include <troupe/discovery/capture.hpp>
#include "actors/apps/discovery/ingest/conversation.hpp"
#include "actors/apps/discovery/ingest/group_build.hpp"
#include "actors/apps/discovery/ingest/message_pool.hpp"
#include "actors/apps/discovery/ingest/tcp_framing.hpp"
#include "actors/apps/packets/tally.hpp"

namespace troupe::ingest {

/// Collects the traffic groups while the input is read. Holds TCP streams until the framing rule of
/// their group is learnt, then cuts them into messages. Keeps all messages within the budgets.
///
/// States of a TCP group:
///
///   hold streams ---[ 4 MiB held, budget exceeded, or end of input ]---> learn rule ---> cut
class group_store {
 public:
  group_store(const ingest_options& options, std::deque<conversation>& flows)
      : options_(options), flows_(flows) {}

  /// Adds a new flow. Its key must be set.
  void add_flow(conversation& flow);
  /// Adds a message that is a packet or datagram of its own.
  void add_message(conversation& flow, byte_view bytes, bool from_a, const packet_origin& origin);
  /// Adds a message that a carrier has delimited.
  void add_cut_message(conversation& flow, const cut_message& message) {
    pool_message(services_[flow.key], flow, message);
  }
  /// Keeps the beginning of a packet for the classifier, if it is among the first of its flow.
  void add_opening(conversation& flow, const stream_piece& piece, bool from_a);
  /// Adds bytes of a TCP stream.
  void add_piece(conversation& flow, const stream_piece& piece, bool from_a);
  /// Counts bytes of a flow that cannot become a message.
  void add_unused(conversation& flow, std::string_view reason, std::uint64_t bytes,
                  const packet_origin& origin);

  /// Builds the groups after the end of the input. Flows whose server turned out to be the other
  /// endpoint change groups first, and streams that still wait are cut. Input that belongs to no
  /// group is added to `rejected`.
  [[nodiscard]] group_list finish(const service_census& census, tally& rejected);
  /// Adds how the streams of the last `finish` were cut into frames, and the doubts about that.
  void describe(ingest_report& report) const;

 private:
  struct service_traffic {
    message_pool pool;
    std::optional<tcp_framing> cutting;  // TCP only; set when streams are being cut
    std::uint64_t held_bytes = 0;
    std::vector<std::uint32_t> flow_ids;
    tally unused;
  };
  using service_map = std::map<service_key, service_traffic>;

  void pool_message(service_traffic& service, conversation& flow, const cut_message& message);
  void fit_budgets(service_traffic& service);
  void learn_rule(service_traffic& service, bool is_input_over = false);
  void cut(service_traffic& service, conversation& flow, const stream_piece& piece, bool from_a);
  void cut_held(service_traffic& service, conversation& flow);
  void finish_cutting(service_traffic& service);
  void settle_rule(const service_key& key, service_traffic& service);
  void release_held();
  void release_pending();
  void regroup(const service_census& census);
  void move_messages(service_map::value_type& entry);
  [[nodiscard]] std::vector<group_parts> select_groups(tally& rejected);

  const ingest_options& options_;
  std::deque<conversation>& flows_;
  service_map services_;
  std::vector<std::string> notes_;
  std::vector<std::string> warnings_;
  std::uint64_t pooled_bytes_ = 0;
  std::uint64_t held_bytes_ = 0;
  std::uint64_t pending_bytes_ = 0;
  std::uint64_t opening_bytes_ = 0;
  std::uint64_t serial_ = 0;
};

}  // namespace troupe::ingest
