#pragma once

#include <troupe/assessment.hpp>
#include <troupe/http_client.hpp>
#include <troupe/result.hpp>

#include "runtime/apps/assessment/chat.hpp"

namespace troupe::assessment {

struct chat_server {
  std::string url = {};  // without /chat/completions
  std::string key = {};
  std::string ca_file = {};
  http_fields query = {};

  /// A key of under 8 characters is a placeholder such as "none", which any text may contain.
  [[nodiscard]] bool has_key_in(std::string_view text) const {
    return key.size() >= 8 && text.find(key) != std::string_view::npos;
  }
};

/// Checks `llm.url`, and reads the key.
[[nodiscard]] result<chat_server> chat_server_of(const llm_settings& settings);

struct chat_exchange {
  std::string body = {};
  error problem = {};         // It quotes no message of the server, since that may contain the key.
  bool is_transient = false;  // Another attempt may succeed.
  bool is_free = false;       // The server did no work.
  std::optional<chat_rejection> rejection = {};  // if the server dislikes the request itself
};

/// Adds the service "llm_server", of which each call is one attempt. It follows no redirect, and reads up to 1 MiB.
[[nodiscard]] http_client add_chat_server(group& services, const chat_server& server);
[[nodiscard]] http_request chat_post(const chat_server& server, std::string content);
[[nodiscard]] chat_exchange exchange_of(const chat_server& server, result<http_response> response);

}  // namespace troupe::assessment
