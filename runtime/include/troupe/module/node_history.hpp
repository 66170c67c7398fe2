#pragma once

// What has happened to a node. `module_context` tells it.

#include <troupe/ids.hpp>

#include <cstdint>
#include <string>

namespace troupe {

/// Something that happened to a node and may explain what its metrics do.
struct node_change {
  enum class kind : std::uint8_t { restart, reload, rollout };

  kind type = kind::restart;
  std::string subject;  // the path of an actor, or a service; empty for the whole node
  std::string text;     // for people
  time_point time;      // as of `module_context::now`
};

/// Whose code a thread runs. Both are plain names, which need no quoting.
struct code_site {
  std::string service = {};
  std::string version = {};
};

/// How an earlier process has ended. What is not known is empty.
struct process_crash {
  std::string signal = {};
  code_site site = {};
  std::string request = {};
  std::string trace = {};

  /// Such as "SIGSEGV in pricing 2.0, request 7, trace 4bf9...".
  [[nodiscard]] std::string text() const;
};

}  // namespace troupe
