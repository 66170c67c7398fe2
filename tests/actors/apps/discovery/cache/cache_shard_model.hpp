#pragma once

#include <algorithm>
#include <deque>
#include <map>
#include <optional>
#include <vector>

#include "actors/apps/discovery/cache/result_cache.hpp"
#include "messages/discovery/cache.hpp"

namespace troupe::test {

/// Predicts the responses of a shard from plain lists. A `result_cache` holds its entries, because
/// that class has a model of its own. Lookups are known by their index, keys by their upper half,
/// and every ticket is 1.
class cache_shard_model {
 public:
  struct options {
    cache::result_cache::options entries;
    bool has_store = false;
    bool store_first = false;
    duration store_timeout{0};
    std::size_t waiting_limit = 0;
  };
  struct lookup_record {
    cache_lookup request;
    std::size_t caller = 0;
    time_point arrived;
    time_point due = {};
    bool has_asked_store = false;
    std::optional<cache::result_cache::hit> last_resort = {};
    std::optional<cache_response> response = {};
  };

  explicit cache_shard_model(options rules) : entries(rules.entries), rules_(rules) {}

  void look_up(const cache_lookup& request, std::size_t caller) {
    const auto index = lookups.size();
    auto& lookup = lookups.emplace_back(lookup_record{request, caller, now});
    const bool waits = request.wait_until > now;
    const auto found = find(request);
    if (found.error || (found.result && !(rules_.store_first && waits))) {
      lookup.response = found;
      if (!found.stale || !lead(index)) return;
      lookup.response->ticket = 1;
      ++events["revalidated"];
      return;
    }
    if (!waits) return answer_miss(index, 0);
    if (request.last_resort_up_to > duration{0})
      lookup.last_resort = entries.find_stale(request.key, now, request.last_resort_up_to);
    lookup.due = std::min(request.wait_until, request.deadline);
    if (lead(index)) {
      if (!rules_.has_store) return answer_miss(index, 1);
      lookup.has_asked_store = true;
      lookup.due = std::min(lookup.due, now + rules_.store_timeout);
      return;
    }
    if (!flights_.contains(request.key.high) || followers() == rules_.waiting_limit)
      return answer_miss(index, 0);
    flights_.at(request.key.high).followers.push_back(index);
    ++events["followed"];
  }

  /// Returns whether the store must get the result.
  bool insert(const cache_insert& request) {
    const bool is_valid =
        entries.insert(request.key,
                       {.result = request.result,
                        .error = request.error,
                        .bytes = request.result ? cache::weight_of(*request.result)
                                                : cache::weight_of(request.error),
                        .model_version = request.model_version,
                        .begun = request.begun},
                       now);
    end_flight(request.key,
               is_valid ? cache_response{request.result, request.error} : cache_response{});
    return is_valid && request.result && rules_.has_store;
  }

  /// A null result means that the store has no usable value.
  void store_responds(std::size_t index, const discovery_result_ptr& result, duration age) {
    const auto& request = lookups[index].request;
    const bool is_hit =
        result && age < rules_.entries.time_to_live &&
        entries.insert(request.key,
                       cache::make_cached_value(result, request.model_version, now - age, age),
                       now);
    end_fetch(index, is_hit ? cache_response{.result = result, .age = age} : cache_response{});
  }

  void store_fails(std::size_t index) {
    end_fetch(index, rules_.store_first ? find(lookups[index].request) : cache_response{});
  }

  void abandon(std::size_t index) {
    const auto flight = flights_.find(lookups[index].request.key.high);
    if (flight != flights_.end() && flight->second.leader == index) replace_leader(flight->first);
  }

  void kill_caller(std::size_t caller) {
    const auto is_dead = [&](std::size_t index) { return lookups[index].caller == caller; };
    for (const auto& [key, flight] : std::map(flights_)) {
      std::erase_if(flights_.at(key).followers, is_dead);
      if (is_dead(flight.leader)) replace_leader(key);
    }
  }

  void advance(duration step) {
    now += step;
    for (auto index = first_open(); index < lookups.size(); ++index) {
      if (lookups[index].response || lookups[index].due > now) continue;
      for (auto& [key, flight] : flights_) std::erase(flight.followers, index);
      answer_miss(index, lookups[index].has_asked_store ? 1 : 0);
    }
    for (const auto& [key, flight] : std::map(flights_)) {
      if (lookups[flight.leader].request.deadline <= now) replace_leader(key);
    }
  }

  /// All lookups before this index have their response.
  std::size_t first_open() {
    while (first_open_ < lookups.size() && lookups[first_open_].response) ++first_open_;
    return first_open_;
  }
  [[nodiscard]] std::size_t flights() const { return flights_.size(); }
  [[nodiscard]] std::size_t followers() const {
    std::size_t sum = 0;
    for (const auto& [key, flight] : flights_) sum += flight.followers.size();
    return sum;
  }

  time_point now;
  cache::result_cache entries;
  std::vector<lookup_record> lookups;
  std::map<std::string, double> events;  // by their label in troupe_cache_flights_total

 private:
  struct flight_record {
    std::size_t leader = 0;
    std::deque<std::size_t> followers = {};
  };

  cache_response find(const cache_lookup& request) {
    const auto found = entries.find(request.key, now, request.accept_stale_up_to);
    if (!found) return {};
    return {
        .result = found->result, .error = found->error, .age = found->age, .stale = found->stale};
  }

  bool lead(std::size_t index) {
    const auto& request = lookups[index].request;
    return request.deadline > now &&
           flights_.emplace(request.key.high, flight_record{index}).second;
  }

  void answer_miss(std::size_t index, std::uint64_t ticket) {
    auto& lookup = lookups[index];
    lookup.response = cache_response{.ticket = ticket};
    if (!lookup.last_resort) return;
    lookup.response->last_resort = lookup.last_resort->result;
    lookup.response->last_resort_age = lookup.last_resort->age + (now - lookup.arrived);
  }

  void end_fetch(std::size_t index, const cache_response& response) {
    auto& lookup = lookups[index];
    if (response.known()) end_flight(lookup.request.key, response);
    if (lookup.response) return;
    if (!response.known()) return answer_miss(index, 1);
    lookup.response = response;
  }

  void end_flight(const content_hash& key, const cache_response& response) {
    for (const auto index : flights_[key.high].followers) {
      answer_miss(index, 0);
      if (response.known()) lookups[index].response = response;
    }
    flights_.erase(key.high);
  }

  void replace_leader(std::uint64_t key) {
    auto& flight = flights_.at(key);
    while (!flight.followers.empty()) {
      flight.leader = flight.followers.front();
      flight.followers.pop_front();
      if (lookups[flight.leader].request.deadline <= now) continue;
      ++events["took_over"];
      return answer_miss(flight.leader, 1);
    }
    flights_.erase(key);
  }

  options rules_;
  std::map<std::uint64_t, flight_record> flights_;
  std::size_t first_open_ = 0;
};

}  // namespace troupe::test
