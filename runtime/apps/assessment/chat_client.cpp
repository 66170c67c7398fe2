#include "runtime/apps/assessment/chat_client.hpp"

#include <prometheus/counter.h>
#include <troupe/resilience/retry_backoff.hpp>
#include <troupe/support/text.hpp>

namespace troupe::assessment {

/// Counts an attempt when it ends, also if the deadline ends its coroutine in the middle. GCC lets the
/// frame of a method hold no class of an anonymous namespace.
class counted_attempt {
 public:
  counted_attempt(std::shared_ptr<metric_registry> metrics, prometheus::Counter& outcome)
      : metrics_(std::move(metrics)), outcome_(&outcome) {}
  counted_attempt(const counted_attempt&) = delete;
  counted_attempt& operator=(const counted_attempt&) = delete;
  ~counted_attempt() { count_as(outcome_); }

  void count_as(prometheus::Counter* outcome) {
    if (std::exchange(outcome_, nullptr) != nullptr) outcome->Increment();
  }

 private:
  std::shared_ptr<metric_registry> metrics_;  // owns the counter
  prometheus::Counter* outcome_;
};

chat_client::chat_client(llm_settings settings, chat_server access, http_client server,
                         std::shared_ptr<metric_registry> metrics)
    : settings_(std::move(settings)),
      access_(std::move(access)),
      server_(std::move(server)),
      metrics_(std::move(metrics)),
      budget_(std::make_shared<published<resilience::token_bucket>>(resilience::token_bucket(
          {settings_.tokens_per_hour, std::chrono::hours(1), settings_.tokens_per_hour}, {}))) {
  for (const char* outcome : {"good", "failed", "over_budget"}) requests(outcome).Increment(0);
  settle(0, {}, true);
}

task<chat_response> chat_client::operator()(const chat_request& request,
                                            call_context& context) const {
  chat_form form = *form_->get();
  const resilience::retry_backoff backoff{.base = std::chrono::milliseconds(250),
                                          .attempts = settings_.attempts};
  const std::uint64_t reserved =
      request.body.size() + settings_.max_tokens;  // A token has a byte at least.
  for (std::uint32_t attempt = 1;;) {
    if (!reserve(reserved, context.now())) {
      requests("over_budget").Increment();
      co_return error{errc::rate_limited, "the budget llm.tokens_per_hour has too little left"};
    }
    counted_attempt counted(metrics_, requests("failed"));
    const http_request sent = chat_post(access_, body_in_form(request, form));
    result<http_response> received = co_await server_.call(sent);
    const chat_exchange exchange = exchange_of(access_, std::move(received));
    token_usage usage;
    result<chat_response> response = response_in(exchange, request, usage);
    settle(reserved, usage, exchange.is_free);
    counted.count_as(&requests(response ? "good" : "failed"));
    if (response) {
      form_->set(form);
      co_return response;
    }
    if (exchange.rejection) {
      form_->set({});  // The server may have been replaced.
      if (const auto other = form_after(form, *exchange.rejection)) {
        context.log().info("llm_form_changed", {{"reason", response.error().text}});
        form = *other;
        continue;
      }
    }
    context.log().warn("llm_request_failed", {{"reason", response.error().text}});
    const auto pause = backoff.pause(attempt++, context.random().uniform(), context.remaining(),
                                     exchange.problem.retry_after);
    if (!exchange.is_transient || !pause) co_return response;
    co_await context.sleep(*pause);
  }
}

result<chat_response> chat_client::response_in(const chat_exchange& exchange,
                                               const chat_request& request,
                                               token_usage& usage) const {
  if (exchange.problem) return exchange.problem;
  result<chat_response> response = read_chat_response(exchange.body, request, usage);
  if (!response) return response;
  const std::string shown =
      concat({response->paragraph, join(response->proposals, " ", &name_proposal::name)});
  if (access_.has_key_in(shown)) return error{errc::unavailable, "the response repeats the key"};
  return response;
}

bool chat_client::reserve(std::uint64_t tokens, time_point now) const {
  bool is_reserved = false;
  budget_->update([&](resilience::token_bucket& budget) {
    budget.refill(now);
    is_reserved = budget.try_take(tokens);
  });
  return is_reserved;
}

// Work of which the server states no usage costs all that was reserved.
void chat_client::settle(std::uint64_t reserved, const token_usage& usage, bool is_free) const {
  tokens_of("prompt").Increment(static_cast<double>(usage.prompt));
  tokens_of("completion").Increment(static_cast<double>(usage.completion));
  const std::uint64_t used = usage.prompt + usage.completion;
  if (used == 0 && !is_free) return;
  budget_->update([&](resilience::token_bucket& budget) {
    budget.put_back(reserved);
    budget.try_take(std::min(used, budget.tokens()));
  });
}

prometheus::Counter& chat_client::requests(const char* outcome) const {
  return metrics_->counter("troupe_llm_requests_total", "Attempts at the language model",
                           {{"outcome", outcome}});
}

prometheus::Counter& chat_client::tokens_of(const char* kind) const {
  return metrics_->counter("troupe_llm_tokens_total", "Tokens as the server counts them",
                           {{"kind", kind}});
}

}  // namespace troupe::assessment
