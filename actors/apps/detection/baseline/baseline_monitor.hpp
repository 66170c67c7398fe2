#pragma once

#include <map>

#include <troupe/discovery/capture.hpp>

#include "actors/apps/detection/base/engine.hpp"

namespace troupe::grammar {
struct grammar_model;
}  // namespace troupe::grammar
namespace troupe::ingest {
struct raw_packet;
}  // namespace troupe::ingest

namespace troupe::detection {

class learned_protocol;

/// The protocols of a clean recording. It does not change, so threads can share it.
struct baseline {
  /// By the name of their traffic group. That of a log has the empty name.
  std::map<std::string, std::shared_ptr<const learned_protocol>> protocols = {};
  std::vector<std::string> notes = {};  // what was learnt and what was not, for people

  /// It is an error if no service has enough messages.
  [[nodiscard]] static result<baseline> learn(const ingest_result& recording,
                                              const grammar::grammar_model& model);
  [[nodiscard]] static result<baseline> learn(const std::string& path,
                                              const grammar::grammar_model& model,
                                              const log_options& log = {});
};

struct baseline_counts {
  std::uint64_t messages = 0;  // that were checked
  std::uint64_t deviations = 0;
  std::uint64_t cut_packets = 0;    // of learned services; they cannot be checked
  std::uint64_t other_packets = 0;  // of services that the baseline does not have
  std::uint64_t evicted_flows = 0;
};

/// Cuts one stream of packets into messages, and reports those that deviate from a baseline. It keeps
/// at most 16,384 flows and 64 MiB of their bytes, and drops the least recent ones.
class baseline_monitor {
 public:
  using sink = std::function<void(const evidence&, const flow_record&)>;

  baseline_monitor(const baseline& learned, sink on_evidence);
  ~baseline_monitor();

  void add(const ingest::raw_packet& packet);
  /// Checks the messages that still wait for further packets.
  void finish();
  /// Drops the flows of these hosts, unchecked.
  void forget(const host_filter& hosts);
  [[nodiscard]] const baseline_counts& counts() const;

 private:
  class state;
  std::unique_ptr<state> state_;
};

}  // namespace troupe::detection
