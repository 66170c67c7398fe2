#pragma once

#include <array>

#include "actors/apps/detection/base/flow_record.hpp"

namespace troupe::detection {

/// Which ends of a flow have a private address. A router may translate addresses on one kind of path only, so
/// what it shows on one says nothing about another.
enum class path_kind : std::uint8_t { inner, crossing, outer };

[[nodiscard]] path_kind path_of(const flow_key& key);

/// Whether this direction of TCP has opened a connection and sent data in it, and so must have had a reply.
[[nodiscard]] bool is_conversation(const flow_side& side);

/// What the records of an exporter say about it: whether it samples, what its flags mean, and where a missing
/// reply means that none came.
class exporter_habits {
 public:
  /// Takes one direction as it was exported.
  void learn(const flow_side& side);
  /// Notes that both directions of a flow on this path were found.
  void note_pair(path_kind path) { paths_.at(static_cast<std::size_t>(path)).has_pair = true; }
  void note_handshake() { ++handshakes_; }
  /// Notes whether a flow that must have had a reply has found it.
  void note_conversation(path_kind path, bool has_reply);

  /// It stays true, or a flood of ACKs would pass for sampling.
  [[nodiscard]] bool sees_all() const { return sees_all_; }
  [[nodiscard]] bool seems_to_sample() const;
  /// Whether its flags are those of a flow's first packet, and not the union of all.
  [[nodiscard]] bool has_first_flags() const;
  [[nodiscard]] bool matches_replies(path_kind path) const;
  [[nodiscard]] bool has_any_pair() const;

 private:
  struct path_record {
    bool has_pair = false;
    std::uint64_t answered = 0;  // conversations
    std::uint64_t unmatched = 0;
  };

  std::array<path_record, 3> paths_{};
  bool sees_all_ = false;
  bool sums_flags_ = false;  // It stays so, or a flood of SYNs with data could change the verdict.
  std::uint64_t opening_flags_ = 0;  // conversations with no other flags than those of a handshake
  std::uint64_t whole_connections_ = 0;
  std::uint64_t handshakes_ = 0;    // with the SYNs of both directions
  std::uint64_t lone_packets_ = 0;  // from the middle of a connection
  std::uint64_t lone_pushes_ = 0;   // those of them with data
};

}  // namespace troupe::detection
