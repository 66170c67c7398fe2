#include "chaos/engine/history/sometimes.hpp"

#include <algorithm>
#include <vector>

namespace troupe::chaos {

namespace {

template <class Test>
auto any_request(Test test) {
  return [test](const run_history& history) { return std::ranges::any_of(history.requests, test); };
}

template <class Test>
auto any_event(Test test) {
  return [test](const run_history& history) { return std::ranges::any_of(history.events, test); };
}

bool overloaded(const event_record& event) {
  return event.kind == event_record::event_kind::load && event.text == "overloaded";
}

auto ended_with(errc code) {
  return any_request([code](const request_record& request) { return request.code == code; });
}

}  // namespace

std::span<const sometimes_case> sometimes_cases() {
  using kind = event_record::event_kind;
  static const std::vector<sometimes_case> all{
      {"cached", "a request was answered from a cache",
       any_request([](const request_record& request) { return request.cached; })},
      {"partial", "a request had a partial answer",
       any_request([](const request_record& request) { return request.partial; })},
      {"deadline", "a request ran out of time, or its answer came too late",
       any_request([](const request_record& request) {
         return request.code == errc::deadline_exceeded ||
                (request.answer_count > 0 && request.answered > request.deadline);
       })},
      {"overloaded", "a request was refused for want of room", ended_with(errc::overloaded)},
      {"poisoned", "a request was found poisonous", ended_with(errc::poisoned)},
      {"unavailable", "a request found nobody", ended_with(errc::unavailable)},
      {"stopping", "a request was refused by a stopping node", ended_with(errc::stopping)},
      {"restart", "an actor was started again", any_event([](const event_record& event) {
         return event.kind == kind::started && event.incarnation > 1;
       })},
      {"failed_start", "the start of an actor failed",
       any_event([](const event_record& event) { return event.kind == kind::start_failed; })},
      {"gave_up", "a supervisor gave up",
       any_event([](const event_record& event) { return event.kind == kind::gave_up; })},
      {"breaker_open", "a circuit breaker opened", any_event([](const event_record& event) {
         return event.kind == kind::breaker && event.text == "open";
       })},
      {"breaker_closed", "a circuit breaker closed again", any_event([](const event_record& event) {
         return event.kind == kind::breaker && event.text == "closed";
       })},
      {"probe_lost", "a breaker waited in vain for the outcome of a call that tried its stage",
       [](const run_history& history) { return history.probes_lost > 0; }},
      {"not_ready", "a node found itself overloaded", any_event(overloaded)},
      {"ready_again", "a node that was overloaded found itself at ease",
       [](const run_history& history) {
         const auto first = std::ranges::find_if(history.events, overloaded);
         return std::any_of(first, history.events.end(), [](const event_record& event) {
           return event.kind == kind::load && event.text == "at ease";
         });
       }},
      {"warmed", "a node began with answers of another", any_event([](const event_record& event) {
         return event.kind == kind::warmed && event.incarnation > 0;
       })},
      {"node_restart", "a node was started again", any_event([](const event_record& event) {
         return event.kind == kind::node_up && event.incarnation > 1;
       })},
  };
  return all;
}

const sometimes_case* find_sometimes(std::string_view name) {
  const auto all = sometimes_cases();
  const auto found = std::ranges::find(all, name, &sometimes_case::name);
  return found == all.end() ? nullptr : &*found;
}

}  // namespace troupe::chaos
