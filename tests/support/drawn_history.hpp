#pragma once

#include <troupe/linearizability.hpp>
#include <troupe/rng.hpp>

#include <array>
#include <map>
#include <utility>

namespace troupe::test {

struct drawn_model {
  const char* operation;
  sequential_model (*make)();
};

inline constexpr std::array drawn_models{drawn_model{"write", [] { return register_model(); }},
                                         drawn_model{"add", counter_model},
                                         drawn_model{"append", list_model}};

struct history_plan {
  std::size_t calls = 0;
  std::size_t clients = 4;
  std::size_t values = 3;
  double timeouts =
      0;               // Of these calls, half are lost. The others take effect, perhaps much later.
  double defects = 0;  // These calls have no effect, or two, or see the previous state.
};

/// Clients that call one key of a server. Each call is sent, executed and answered in three random turns.
class drawn_history {
 public:
  drawn_history(const drawn_model& kind, const history_plan& plan, rng& random)
      : model_(kind.make()), plan_(plan), random_(random) {
    while (calls.size() < plan.calls || !open_.empty()) {
      const std::size_t client = random.below(plan.clients);
      if (open_.contains(client)) {
        advance(client);
      } else if (calls.size() < plan.calls) {
        open_[client] = calls.size();
        const bool reads = random.chance(0.5);
        calls.push_back({.key = "",
                         .operation = reads ? "read" : kind.operation,
                         .argument = reads ? "" : std::to_string(1 + random.below(plan.values)),
                         .begun = ++events_});
      }
      if (late_ && random.chance(0.1)) execute(calls[*std::exchange(late_, {})]);
    }
  }

  void record(call_history& history, const std::string& key = "key") const {
    std::map<std::uint64_t, std::size_t> events;
    for (std::size_t index = 0; index < calls.size(); ++index)
      events[calls[index].begun] = events[calls[index].ended] = index;
    std::vector<std::size_t> numbers;
    for (const auto& [event, index] : events) {
      const recorded_call& call = calls[index];
      if (event == call.begun) {
        numbers.push_back(history.begin(key, call.operation, call.argument));
      } else if (event != 0) {
        history.complete(numbers[index], call.response);
      }
    }
  }

  std::vector<recorded_call> calls;

 private:
  void advance(std::size_t client) {
    recorded_call& call = calls[open_[client]];
    if (call.response) {
      call.ended = ++events_;
    } else if (!random_.chance(plan_.timeouts)) {
      call.response = execute(call);
      return;
    } else if (random_.chance(0.5)) {
      late_ = open_[client];
    }
    open_.erase(client);
  }

  std::string execute(const recorded_call& call) {
    const bool is_wrong = random_.chance(plan_.defects);
    if (call.operation == "read") return is_wrong ? previous_ : state_;
    previous_ = state_;
    std::string response = model_.apply(state_, call.operation, call.argument);
    if (is_wrong) model_.apply(state_, call.operation, call.argument);
    if (is_wrong && random_.chance(0.5)) state_ = previous_;
    return response;
  }

  sequential_model model_;
  history_plan plan_;
  rng& random_;
  std::string state_ = model_.initial_state;
  std::string previous_ = state_;
  std::map<std::size_t, std::size_t> open_;  // the call of each client
  std::optional<std::size_t> late_;
  std::uint64_t events_ = 0;
};

}  // namespace troupe::test
