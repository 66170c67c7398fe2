#pragma once

#include <troupe/request_batch.hpp>
#include <troupe/stream.hpp>

#include "chaos/programs/interpreter.hpp"

// The forms of a handler. They differ only in how they wait.

namespace troupe::chaos::programs {

struct drawn_worker {
  const interpreter* node = nullptr;
  std::size_t own_service = 0;
  bool keeps_state = false;
  Applied state = {};

  [[nodiscard]] Applied save() const { return state; }
  void restore(const Applied& saved) { state = saved; }

  /// The response to a read, to the event of another subscriber, or to a request that fails at once.
  [[nodiscard]] std::optional<result<Applied>> early_response(const Work& work) const {
    if (work.id().empty()) return state;
    if (node->operation_of(work).service != own_service) return Applied();
    if (error problem = node->begin(work)) return problem;
    return std::nullopt;
  }

  [[nodiscard]] result<Applied> finish(const Work& work, const call_context& context,
                                       std::size_t batch_size = 1) {
    if (error problem = node->finish(work, context, batch_size)) return problem;
    if (keeps_state) state.add_ids(hash_of(work));
    return Applied();
  }
};

struct returning_worker : drawn_worker {
  result<Applied> operator()(const Work& work, call_context& context) {
    if (auto response = early_response(work)) return *std::move(response);
    return finish(work, context);
  }
};

struct batch_worker : drawn_worker {
  std::vector<result<Applied>> operator()(const request_batch<Work>& batch, call_context& context) {
    std::vector<result<Applied>> responses;
    for (const Work& work : batch) {
      auto response = early_response(work);
      responses.push_back(response ? *std::move(response) : finish(work, context, batch.size()));
    }
    return responses;
  }
};

struct coroutine_worker : drawn_worker {
  task<Applied> operator()(const Work& work, call_context& context) {
    if (auto response = early_response(work)) co_return *std::move(response);
    if (const duration time = node->operation_of(work).sleep; time > duration{0})
      co_await context.sleep(time);
    if (context.attributes().stream) {
      const response_stream<Applied> chunks(context);
      const auto sent = co_await chunks.send(state);
      if (!sent) co_return sent.error();
    }
    std::vector<task<Applied>> calls;
    for (const auto& [target, child] : node->calls_of(work)) calls.push_back(target.call(child));
    std::vector<result<Applied>> responses;
    if (calls.size() == 1) responses.push_back(co_await std::move(calls.front()));
    if (calls.size() > 1) responses = co_await when_all(std::move(calls));
    for (const result<Applied>& response : responses) {
      if (!response) co_return response.error();
    }
    co_return finish(work, context);
  }
};

struct replying_worker : drawn_worker {
  void operator()(const Work& work, call_context& context, const reply<Applied>& respond) {
    if (auto response = early_response(work)) return respond(*std::move(response));
    const duration time = node->operation_of(work).sleep;
    if (time == duration{0}) return call_children(work, context, respond);
    context.timers().after(time, [this, work, context, respond](call_context& /*of_timer*/) {
      call_children(work, context, respond);
    });
  }

  void call_children(const Work& work, const call_context& context, const reply<Applied>& respond) {
    const auto calls = node->calls_of(work);
    if (calls.empty()) return respond(finish(work, context));
    const auto open = std::make_shared<std::size_t>(calls.size());
    for (const auto& [target, child] : calls) {
      target.call(child, context,
                  [this, work, context, respond, open](const result<Applied>& response) {
                    if (!response) return respond(response);
                    if (--*open == 0) respond(finish(work, context));
                  });
    }
  }
};

}  // namespace troupe::chaos::programs
