#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace troupe::chaos {

/// The kinds of actors that faults distinguish.
enum class actor_kind : std::uint8_t {
  supervisor,
  router,
  coordinator,
  worker,
  shard,
  breaker,
  monitor,
  ingress,
  program,  // an actor of the program that runs on the node
  link      // not an actor, but the connection from one node to another
};

/// How the process of an isolated worker fails.
enum class process_defect : std::uint8_t { segfault, hang, leak };

/// Something that faults can affect, such as "n2/compute/grammar/workers/pool-1" on node 2.
struct fault_target {
  std::uint32_t node = 0;  // 1, 2, ...
  std::string path;        // relative to the node
  actor_kind kind = actor_kind::supervisor;

  [[nodiscard]] std::string text() const;
};

inline constexpr std::array all_kinds{
    actor_kind::supervisor, actor_kind::router,  actor_kind::coordinator, actor_kind::worker,
    actor_kind::shard,      actor_kind::breaker, actor_kind::monitor,     actor_kind::ingress,
    actor_kind::program,    actor_kind::link};

/// The machine that all nodes share.
inline const fault_target machine_target{0, "machine", actor_kind::supervisor};

[[nodiscard]] std::string_view to_string(actor_kind kind) noexcept;

[[nodiscard]] std::optional<actor_kind> kind_named(std::string_view name) noexcept;

/// The kind of the actor at this path of a node's tree.
[[nodiscard]] actor_kind kind_of(std::string_view path) noexcept;

/// The connection that messages from one node to another use.
[[nodiscard]] fault_target link_target(std::uint32_t from, std::uint32_t to);

/// The node to which a link leads.
[[nodiscard]] std::uint32_t link_destination(const fault_target& link);

}  // namespace troupe::chaos
