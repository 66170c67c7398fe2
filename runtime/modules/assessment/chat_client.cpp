#include "runtime/modules/assessment/chat_client.hpp"

#include <prometheus/counter.h>
#include <troupe/resilience/retry_backoff.hpp>
#include <troupe/support/text.hpp>

#include <condition_variable>

namespace troupe::assessment {

chat_client::chat_client(llm_settings settings, chat_server server, metric_registry& metrics)
    : settings_(std::move(settings)),
      server_(std::move(server)),
      metrics_(metrics),
      budget_({settings_.tokens_per_hour, std::chrono::hours(1), settings_.tokens_per_hour}, {}) {
  for (const char* outcome : {"good", "failed", "over_budget"}) requests(outcome).Increment(0);
  settle(0, {}, true);
}

result<chat_response> chat_client::complete(const chat_request& request,
                                            const call_context& context) {
  const resilience::retry_backoff backoff{.base = std::chrono::milliseconds(250),
                                          .attempts = settings_.attempts};
  const std::uint64_t reserved =
      request.body.size() + settings_.max_tokens;  // A token has a byte at least.
  for (std::uint32_t attempt = 1;; ++attempt) {
    if (!reserve(reserved, context)) {
      requests("over_budget").Increment();
      return error{errc::rate_limited, "the budget llm.tokens_per_hour has too little left"};
    }
    const chat_exchange exchange =
        post_chat(server_, request.body, context.remaining(), context.stop());
    token_usage usage;
    result<chat_response> response = response_in(exchange, request, usage);
    settle(reserved, usage, exchange.is_free);
    requests(response ? "good" : "failed").Increment();
    if (response) return response;
    context.log().warn("llm_request_failed", {{"reason", response.error().text}});
    const auto pause = backoff.pause(attempt, context.random().uniform(), context.remaining(),
                                     exchange.problem.retry_after);
    if (!exchange.is_transient || !pause) return response;
    std::mutex unshared;
    std::unique_lock hold(unshared);
    std::condition_variable_any().wait_for(hold, context.stop(), *pause, [] { return false; });
    if (context.stop().stop_requested()) return response;
  }
}

result<chat_response> chat_client::response_in(const chat_exchange& exchange,
                                               const chat_request& request,
                                               token_usage& usage) const {
  if (exchange.problem) return exchange.problem;
  result<chat_response> response = read_chat_response(exchange.body, request, usage);
  if (!response || server_.key.empty()) return response;
  const std::string shown =
      concat({response->paragraph, join(response->proposals, " ", &name_proposal::name)});
  if (shown.find(server_.key) != std::string::npos)
    return error{errc::unavailable, "the response repeats the key"};
  return response;
}

bool chat_client::reserve(std::uint64_t tokens, const call_context& context) {
  const std::lock_guard hold(budget_lock_);
  budget_.refill(context.now());
  return budget_.try_take(tokens);
}

// Work of which the server states no usage costs all that was reserved.
void chat_client::settle(std::uint64_t reserved, const token_usage& usage, bool is_free) {
  tokens_of("prompt").Increment(static_cast<double>(usage.prompt));
  tokens_of("completion").Increment(static_cast<double>(usage.completion));
  const std::uint64_t used = usage.prompt + usage.completion;
  if (used == 0 && !is_free) return;
  const std::lock_guard hold(budget_lock_);
  budget_.put_back(reserved);
  budget_.try_take(std::min(used, budget_.tokens()));
}

prometheus::Counter& chat_client::requests(const char* outcome) const {
  return metrics_.counter("troupe_llm_requests_total", "Attempts at the language model",
                          {{"outcome", outcome}});
}

prometheus::Counter& chat_client::tokens_of(const char* kind) const {
  return metrics_.counter("troupe_llm_tokens_total", "Tokens as the server counts them",
                          {{"kind", kind}});
}

}  // namespace troupe::assessment
