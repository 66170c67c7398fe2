#pragma once

#include <troupe/assessment.hpp>
#include <troupe/http_client.hpp>
#include <troupe/result.hpp>

namespace troupe::assessment {

struct chat_server {
  std::string url = {};  // without /chat/completions
  std::string key = {};
  std::string ca_file = {};
};

/// Checks `llm.url`, and reads the key.
[[nodiscard]] result<chat_server> chat_server_of(const llm_settings& settings);

struct chat_exchange {
  std::string body = {};
  error problem = {};  // It quotes nothing that the server sent, since that may contain the key.
  bool is_transient = false;  // Another attempt may succeed.
  bool is_free = false;       // The server did no work.
};

/// Adds the service "llm_server", of which each call is one attempt. It follows no redirect, and reads up to 1 MiB.
[[nodiscard]] http_client add_chat_server(group& services, const chat_server& server);
[[nodiscard]] http_request chat_post(const std::string& content);
[[nodiscard]] chat_exchange exchange_of(result<http_response> response);

}  // namespace troupe::assessment
