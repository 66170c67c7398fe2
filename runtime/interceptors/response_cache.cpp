#include "runtime/interceptors/response_cache.hpp"

#include <troupe/support/hex.hpp>
#include <troupe/support/text.hpp>

#include <openssl/sha.h>
#include <prometheus/counter.h>
#include <prometheus/gauge.h>

#include <algorithm>
#include <array>
#include <utility>

namespace troupe::interceptors {

namespace {

prometheus::Counter& responses_from(const interceptor_context& context, const char* source) {
  return context.metrics->counter("troupe_service_cache_responses_total",
                                  "Successful calls of a service with a cache, by their source",
                                  {{"service", context.target.name}, {"source", source}});
}

}  // namespace

content_hash strong_hash_of(std::string_view bytes) {
  std::array<unsigned char, SHA256_DIGEST_LENGTH> digest{};
  SHA256(static_cast<const unsigned char*>(static_cast<const void*>(bytes.data())), bytes.size(),
         digest.data());
  content_hash key;
  for (std::size_t index = 0; index < sizeof key.high; ++index) {
    key.high = key.high << 8U | digest.at(index);
    key.low = key.low << 8U | digest.at(index + sizeof key.high);
  }
  return key;
}

content_hash strong_hash_of(const content_hash& base, std::string_view bytes) {
  return strong_hash_of(concat({hex_number(base.high, 16), hex_number(base.low, 16), bytes}));
}

response_cache::response_cache(dependencies deps)
    : deps_(std::move(deps)),
      memory_({.max_entries = deps_.rules.max_entries,
               .max_bytes = deps_.rules.max_bytes,
               .time_to_live = deps_.rules.time_to_live,
               .stale_for = deps_.stale_for}),
      memory_hits_(responses_from(deps_.context, "memory")),
      redis_hits_(responses_from(deps_.context, "redis")),
      shared_(responses_from(deps_.context, "equal_call")),
      computed_(responses_from(deps_.context, "worker")),
      entries_(deps_.context.metrics->gauge("troupe_service_cache_entries",
                                            "Responses that the cache of a service has in memory",
                                            {{"service", deps_.context.target.name}})) {}

response_cache::~response_cache() {
  if (!deps_.connect || invalidations_.empty()) return;
  deps_.context.log.warn("redis_invalidation_failed", {{"service", deps_.context.target.name},
                                                       {"reason", "the service has stopped"}});
}

// With the types in it, programs that differ in them share no entries in Redis.
content_hash response_cache::hash_of(const detail::any_value& request) const {
  std::string bytes = deps_.codecs.request.key_bytes(request);
  if (deps_.connect) bytes.insert(0, deps_.codecs.signature().append("\n"));
  return strong_hash_of(bytes);
}

// The length keeps the two texts apart.
response_key response_cache::key_of(const detail::any_value& request,
                                    const call_attributes& attributes) const {
  const content_hash hash = hash_of(request);
  if (deps_.rules.shared) return {hash, hash};
  const std::string& caller = attributes.caller;
  return {hash, strong_hash_of(hash, concat({std::to_string(caller.size()), ":", caller,
                                             attributes.routing_key}))};
}

interception response_cache::respond(detail::any_value value) const {
  return interception::respond_shared(std::move(value), *deps_.context.target.response_type);
}

detail::any_value response_cache::find(const response_key& key, time_point now) {
  if (deps_.rules.time_to_live == duration{0} || is_redis_only()) return nullptr;
  const std::lock_guard hold(lock_);
  detail::any_value hit = memory_.fresh(key, now);
  if (hit) memory_hits_.Increment();
  return hit;
}

interception response_cache::before(intercepted_call& call) {
  if (call.attributes().stream) return interception::pass();  // Its response is only its end.
  const response_key key = key_of(call.shared_request(), call.attributes());
  if (auto hit = find(key, call.now())) return respond(std::move(hit));
  call.set_note(++last_miss_id_);
  send(cache_miss{last_miss_id_, key, call.deadline(),
                  std::make_shared<waiting_call>(call.handle())});
  return interception::hold();
}

interception response_cache::after(const intercepted_call& call, const call_response& response) {
  if (!response.failure() && response.was_accepted()) computed_.Increment();
  if (call.attributes().stream) return interception::pass();
  send(miss_ended{call.note<std::uint64_t>(), response.shared_value(), response.was_accepted()});
  return interception::pass();
}

void response_cache::send(shard_message message) {
  std::unique_lock hold(lock_);
  const auto shard = shard_.lock();
  hold.unlock();
  if (shard) (*shard)(std::move(message));
}

void response_cache::attach(std::weak_ptr<const sender> shard) {
  const std::lock_guard hold(lock_);
  shard_ = std::move(shard);
}

void response_cache::publish(const response_key& key, detail::any_value value, std::uint64_t bytes,
                             duration age, time_point now) {
  if (is_redis_only() && deps_.stale_for == duration{0}) return;
  const std::lock_guard hold(lock_);
  if (std::ranges::any_of(invalidations_,
                          [&](const auto& each) { return !each || *each == key.request; }))
    return;
  memory_.keep(key, std::move(value), bytes, age, now);
  entries_.Set(static_cast<double>(memory_.size()));
}

void response_cache::invalidate(const detail::any_value& request) {
  remove(request ? std::optional(hash_of(request)) : std::nullopt);
}

void response_cache::remove(invalidation key) {
  constexpr std::size_t max_invalidations = 1024;
  std::unique_lock hold(lock_);
  if (key) {
    memory_.remove_request(*key);
  } else {
    memory_.remove_all();
  }
  entries_.Set(static_cast<double>(memory_.size()));
  const bool is_first = invalidations_.empty();
  invalidations_.push_back(key);
  if (invalidations_.size() > max_invalidations) invalidations_.assign(1, std::nullopt);
  hold.unlock();
  if (is_first) send(keys_invalidated{});
}

std::vector<response_cache::invalidation> response_cache::take_invalidations() {
  const std::lock_guard hold(lock_);
  return std::exchange(invalidations_, {});
}

std::vector<std::string> response_cache::encoded_responses() {
  if (deps_.codecs.response.encode == nullptr) return {};
  std::vector<detail::any_value> responses;
  std::unique_lock hold(lock_);
  memory_.visit_results([&](const detail::any_value& each) { responses.push_back(each); });
  hold.unlock();
  std::vector<std::string> out(responses.size());
  std::ranges::transform(responses, out.begin(), deps_.codecs.response.encode);
  return out;
}

detail::any_value response_cache::find_stale(const detail::any_value& request,
                                             const call_attributes& attributes) {
  const response_key key = key_of(request, attributes);
  const std::lock_guard hold(lock_);
  return memory_.fresh_or_stale(key, deps_.now());
}

}  // namespace troupe::interceptors
