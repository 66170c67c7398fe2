#pragma once

#include <deque>
#include <map>

#include "actors/apps/discovery/ingest/carriers/stream_opener.hpp"
#include "actors/apps/discovery/ingest/group_store.hpp"
#include "actors/apps/discovery/ingest/topic_table.hpp"

namespace troupe::ingest {

/// Keeps the flows and messages within all connections. The key of such a flow is that of the outermost one, with
/// the layers as its channel.
struct inner_traffic {
  explicit inner_traffic(const ingest_options& limits) : options(limits), store(limits, flows) {}

  const ingest_options& options;
  carriers::context shared;
  std::deque<conversation> flows;
  group_store store;
  std::map<service_key, topic_table> topics;
};

/// What was found in the streams of one flow, or of all flows of a group.
struct carrier_facts {
  std::map<std::string_view, std::uint64_t> carried_bytes = {};  // by carrier
  std::uint64_t other_bytes = 0;
  std::map<carriers::decryption, std::uint64_t> tls_connections = {};
  tally problems = {};

  void add(const carrier_facts& other);
};

/// One flow, and the flows within it. What its carrier has inside becomes an inner flow, which is opened in turn.
class layered_flow final : public carriers::output {
 public:
  /// `traffic` and `flow` must outlive it. `layers` are those around an inner flow.
  layered_flow(inner_traffic& traffic, conversation& flow, std::vector<std::string> layers = {})
      : traffic_(traffic),
        flow_(flow),
        layers_(std::move(layers)),
        opener_(traffic.shared, *this) {}

  void feed(const carriers::piece& next);
  /// Ends the carriers of all layers, and frees their memory.
  void finish();
  [[nodiscard]] std::size_t held_bytes() const;

  /// Joins the inner flows whose topics turned out to differ only in the ids of their messages.
  void merge_topics();
  /// Calls `visit(outer, inner)` for the flows within this one, at any depth, from the outside in.
  void for_each_inner(const std::function<void(layered_flow&, layered_flow&)>& visit);
  [[nodiscard]] conversation& flow() const { return flow_; }
  [[nodiscard]] const std::vector<std::string>& layers() const { return layers_; }
  [[nodiscard]] const carrier_facts& facts() const { return facts_; }

  void add_plaintext(const carriers::piece& plaintext) override;
  void add_message(std::string_view layer, const carriers::piece& message,
                   std::uint64_t full_size) override;
  void add_problem(std::string_view reason, const packet_origin& origin) override;
  void add_decryption(carriers::decryption outcome) override { ++facts_.tls_connections[outcome]; }

 private:
  /// Returns null if a limit is reached.
  [[nodiscard]] layered_flow* inner_flow(std::string_view layer, const packet_origin& origin);

  inner_traffic& traffic_;
  conversation& flow_;
  std::vector<std::string> layers_;
  carriers::stream_opener opener_;
  carrier_facts facts_;
  topic_table* topics_ = nullptr;  // of its group, from its first topic on
  std::map<std::string, std::unique_ptr<layered_flow>, std::less<>> inner_;
  std::vector<layered_flow*> inner_streams_;  // those of them that are opened in turn
  std::array<bool, 2> has_lost_{};            // for each side, since its last message
  std::size_t fed_side_ = 0;
};

}  // namespace troupe::ingest
