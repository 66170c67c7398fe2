#pragma once

#include <troupe/module/metric_registry.hpp>
#include <troupe/resilience/token_bucket.hpp>
#include <troupe/worker.hpp>

#include <mutex>

#include "runtime/modules/assessment/chat.hpp"
#include "runtime/modules/assessment/chat_server.hpp"

namespace troupe::assessment {

/// The work of the service "llm": attempts at a request, within its deadline and the budget of tokens. All its
/// workers share one client. The breaker and the cache are those of the service.
class chat_client {
 public:
  chat_client(llm_settings settings, chat_server server, metric_registry& metrics);

  /// Blocks. Thread-safe.
  [[nodiscard]] result<chat_response> complete(const chat_request& request,
                                               const call_context& context);

 private:
  [[nodiscard]] bool reserve(std::uint64_t tokens, const call_context& context);
  void settle(std::uint64_t reserved, const token_usage& usage, bool is_free);
  [[nodiscard]] result<chat_response> response_in(const chat_exchange& exchange,
                                                  const chat_request& request,
                                                  token_usage& usage) const;
  [[nodiscard]] prometheus::Counter& requests(const char* outcome) const;
  [[nodiscard]] prometheus::Counter& tokens_of(const char* kind) const;

  llm_settings settings_;
  chat_server server_;
  metric_registry& metrics_;
  std::mutex budget_lock_;
  resilience::token_bucket budget_;
};

}  // namespace troupe::assessment
