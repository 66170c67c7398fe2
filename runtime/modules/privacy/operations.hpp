#pragma once

#include <troupe/module/thread_clock.hpp>
#include <troupe/store.hpp>

#include "runtime/modules/privacy/catalog.hpp"

// What `troupe privacy` does, in a node or on the store alone. docs/guides/privacy.md describes the results.

namespace troupe::privacy {

/// Searching a large store takes longer than `store.timeout`.
inline constexpr std::chrono::minutes search_timeout(10);

struct privacy_request {
  const durable_store& database;
  const catalog& data;
  std::string argument = {};  // the subject, or the id of a hold
  std::string user = {};
  std::string reason = {};
  std::function<bool()> should_stop = [] { return false; };
  std::function<void(std::string_view)> progress = [](std::string_view) {};
  std::shared_ptr<const thread_clock> clock = std::make_shared<thread_clock>();
  bool is_in_node = false;  // Its store is the right one, even if it is not there yet.
};

struct privacy_operation {
  const char* name;
  const char* description;
  const char* argument;  // its description; null if there is none
  json (*function)(const privacy_request&);

  [[nodiscard]] result<json> execute(const privacy_request& request) const;
  [[nodiscard]] bool is_audited() const {
    return argument != nullptr && std::string_view(name) != "pseudonym";
  }
};

/// Each is a command and a route.
[[nodiscard]] std::span<const privacy_operation> privacy_operations();

}  // namespace troupe::privacy
