#pragma once

#include <troupe/module/metric_registry.hpp>
#include <troupe/published.hpp>
#include <troupe/resilience/token_bucket.hpp>
#include <troupe/task.hpp>

#include "runtime/apps/assessment/chat.hpp"
#include "runtime/apps/assessment/chat_server.hpp"

namespace troupe::assessment {

/// The worker of the service "llm": attempts at a request, within its deadline and the budget of tokens. Copies
/// share that budget, so a restart does not fill it, and the form that the server took last.
/// The breaker and the cache are those of the service.
class chat_client {
 public:
  chat_client(llm_settings settings, chat_server access, http_client server,
              std::shared_ptr<metric_registry> metrics);

  task<chat_response> operator()(const chat_request& request, call_context& context) const;

 private:
  [[nodiscard]] bool reserve(std::uint64_t tokens, time_point now) const;
  void settle(std::uint64_t reserved, const token_usage& usage, bool is_free) const;
  [[nodiscard]] result<chat_response> response_in(const chat_exchange& exchange,
                                                  const chat_request& request,
                                                  token_usage& usage) const;
  [[nodiscard]] prometheus::Counter& requests(const char* outcome) const;
  [[nodiscard]] prometheus::Counter& tokens_of(const char* kind) const;

  llm_settings settings_;
  chat_server access_;
  http_client server_;
  std::shared_ptr<metric_registry> metrics_;
  std::shared_ptr<published<resilience::token_bucket>> budget_;
  std::shared_ptr<published<chat_form>> form_ = std::make_shared<published<chat_form>>();
};

}  // namespace troupe::assessment
