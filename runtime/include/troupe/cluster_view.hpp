#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace troupe {

enum class member_state : std::uint8_t {
  joining,  // It has not reached a majority of the members yet.
  up,
  suspect,  // This node does not hear it. Others may.
  down,     // A majority did not hear it for some seconds. It may return.
  left
};

[[nodiscard]] std::string_view to_string(member_state state) noexcept;

struct cluster_member {
  std::string name;
  member_state state = member_state::joining;
  std::string address = {};
  std::string version = {};
  std::uint64_t incarnation = 0;
  std::uint32_t capacity = 0;
  std::uint32_t load = 0;  // open requests
  bool draining = false;
  std::vector<std::string> services = {};  // A singleton is listed only where it is active.
  // The rest is about the current link between this node and the member.
  bool linked = false;
  std::uint64_t sent_bytes = 0;
  std::uint64_t received_bytes = 0;
  std::uint64_t backlog_bytes = 0;
};

/// What one node knows of its cluster.
struct cluster_view {
  std::string self = {};
  std::string address = {};  // where others join this node; empty if it does not listen
  member_state state = member_state::joining;
  // The node does not hear a majority. It serves no entity, and writes nothing shared.
  bool partitioned = false;
  bool draining = false;
  bool drained = false;      // It drains, has handed over its keys and leases, and serves no call.
  std::string problem = {};  // why it writes nothing shared; empty if it does
  std::uint64_t connections = 0;
  std::uint64_t open_calls = 0;
  std::uint64_t keys = 0;                    // of keyed services, on this node
  std::vector<cluster_member> members = {};  // by name, this node included
};

}  // namespace troupe
