#pragma once

#include <troupe/assessment.hpp>
#include <troupe/result.hpp>

#include <stop_token>

namespace troupe::assessment {

struct chat_server {
  std::string url = {};
  std::string key = {};
  bool is_loopback = false;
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

/// Makes one attempt, and blocks for `timeout` at most. It follows no redirect, and reads up to 1 MiB.
[[nodiscard]] chat_exchange post_chat(const chat_server& server, const std::string& content,
                                      duration timeout, std::stop_token stop);

}  // namespace troupe::assessment
