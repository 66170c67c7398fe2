#include "runtime/interceptors/response_shard.hpp"

#include <openssl/rand.h>
#include <prometheus/counter.h>

#include <algorithm>
#include <array>
#include <string_view>
#include <utility>

#include "runtime/interceptors/chain.hpp"

namespace troupe::interceptors {
namespace {

// No Protobuf message begins with this byte, so a node that shares its responses takes no stamp for one.
constexpr std::string_view stamp_prefix = "\x07stamp";
// The responses of a stamp end with it, so it lasts this many times as long as they do.
constexpr int stamp_lives = 10;

// Empty if the system has no random numbers to give.
std::string new_stamp() {
  std::array<unsigned char, 16> random{};
  if (RAND_bytes(random.data(), random.size()) != 1) return {};
  return std::string(stamp_prefix).append(random.begin(), random.end());
}

}  // namespace

response_shard::response_shard(std::shared_ptr<response_cache> published,
                               response_cache::sender to_self)
    : cache_(std::move(published)),
      to_self_(std::make_shared<const response_cache::sender>(std::move(to_self))) {
  if (deps_.connect) {
    connection_ = deps_.connect();
    redis_.emplace(*connection_, deps_.connection_timeout, deps_.context);
    connection_->start([this](store_reply reply) { (*to_self_)(tier_reply{std::move(reply)}); });
  }
  cache_->attach(to_self_);
}

response_shard::~response_shard() {
  if (!redis_) return;
  connection_->stop();
  if (redis_->is_forgetting()) cache_->remove(std::nullopt);  // The next shard repeats it.
}

void response_shard::receive(const cache_miss& missed, time_point now) {
  const auto& [id, key, deadline, call] = missed;
  if (auto hit = cache_->find(key, now)) return call->resume(cache_->respond(std::move(hit)));
  miss& added = misses_.emplace(id, miss{key, call}).first->second;
  if (key.is_shared()) added.redis_key = key.request;
  if (const auto ticket = flights_.lead(key.entry, deadline, now))
    return call->resume(lead(id, *ticket, now));
  if (deps_.rules.time_to_live == duration{0} || !flights_.follow(key.entry, id, deadline))
    call->resume();
}

interception response_shard::lead(std::uint64_t id, std::uint64_t ticket, time_point now) {
  miss& leading = misses_.at(id);
  leaders_[leading.key] = {id, ticket};
  leading.redis_call = redis_ ? redis_->get(leading.key.request, now) : 0;
  if (leading.redis_call == 0) return interception::pass();
  miss_by_redis_call_[leading.redis_call] = id;
  return interception::delay(redis_->timeout() * (leading.key.is_shared() ? 1 : 2));
}

void response_shard::replace_leader(response_key key, time_point now) {
  const auto former = leaders_.extract(key);
  if (!former) return;
  if (const auto next = flights_.abandon(key.entry, former.mapped().ticket, now)) {
    leaders_[key] = {next->requester, next->ticket};
    misses_.at(next->requester).call->resume();
  }
}

void response_shard::receive(const miss_ended& report, time_point now) {
  const auto found = misses_.extract(report.id);
  if (!found) return;  // It was a hit after all, or a miss of an earlier shard.
  miss& ended = found.mapped();
  miss_by_redis_call_.erase(ended.redis_call);
  if (report.is_from_worker) ended.redis_age.reset();  // Redis has replied too late.
  const auto current = leaders_.find(ended.key);
  if (current == leaders_.end() || current->second.miss_id != report.id) {
    flights_.leave(ended.key.entry, report.id);
  } else if (!report.value) {
    replace_leader(ended.key, now);
  } else {
    leaders_.erase(current);
    keep(ended, report.value, now);
  }
}

void response_shard::keep(const miss& ended, const detail::any_value& value, time_point now) {
  std::optional<std::string> bytes = encode(value);
  const std::size_t size = *deps_.codecs.response.type == typeid(std::string)
                               ? static_cast<const std::string*>(value.get())->size()
                               : (bytes ? bytes->size() : 0);
  cache_->publish(ended.key, value, size, ended.redis_age.value_or(duration{0}), now);
  for (const std::uint64_t follower : flights_.finish(ended.key.entry)) {
    cache_->shared_.Increment();
    misses_.at(follower).call->resume(cache_->respond(value));
  }
  if (redis_ && bytes && ended.redis_key && !ended.redis_age)
    redis_->put(*ended.redis_key, *std::move(bytes), deps_.rules.time_to_live, now);
}

void response_shard::receive(const tier_reply& message, time_point now) {
  const store_reply& reply = message.reply;
  const bool is_in_time = redis_ && redis_->handle(reply, now);
  if (redis_ && !redis_->expects_confirmation()) stop_delay_ = nullptr;
  const auto waiting = miss_by_redis_call_.extract(reply.call);
  if (!waiting) return;
  miss& leading = misses_.at(waiting.mapped());
  if (!leading.redis_key) return take_stamp(waiting.mapped(), reply, now);
  const detail::any_value value = is_in_time ? decode(*reply.bytes) : nullptr;
  if (!value) return leading.call->resume();
  cache_->redis_hits_.Increment();
  leading.redis_age = std::max(duration{0}, deps_.rules.time_to_live - reply.ttl);
  leading.call->resume(cache_->respond(value));
}

// Under a new stamp there is no response yet, so the call goes on to the workers.
void response_shard::take_stamp(std::uint64_t id, const store_reply& reply, time_point now) {
  miss& leading = misses_.at(id);
  if (reply.type != store_reply::kind::value) return leading.call->resume();
  if (reply.bytes && reply.bytes->starts_with(stamp_prefix)) {
    leading.redis_key = strong_hash_of(leading.key.entry, *reply.bytes);
    leading.redis_call = redis_->get(*leading.redis_key, now);
    if (leading.redis_call != 0) {
      miss_by_redis_call_[leading.redis_call] = id;
      return;
    }
  } else if (std::string stamp = new_stamp(); !stamp.empty()) {
    leading.redis_key = strong_hash_of(leading.key.entry, stamp);
    redis_->put(leading.key.request, std::move(stamp), stamp_lives * deps_.rules.time_to_live, now);
  }
  leading.call->resume();
}

void response_shard::receive(const keys_invalidated& message) {
  if (redis_ && redis_->expects_confirmation()) stop_delay_ = message.stop_delay;
}

// Returns `nullopt` if the type has no codec, or if that throws.
std::optional<std::string> response_shard::encode(const detail::any_value& value) const try {
  if (deps_.codecs.response.encode == nullptr) return std::nullopt;
  return deps_.codecs.response.encode(value);
} catch (...) {
  deps_.context.log.error("response_not_encoded", {{"service", deps_.context.target.name},
                                                   {"reason", current_exception_text()}});
  return std::nullopt;
}

// Returns null for bytes that are no response. The workers compute one, which replaces them.
detail::any_value response_shard::decode(const std::string& bytes) const {
  std::string reason = "it is no valid message";
  try {
    if (detail::any_value value = deps_.codecs.response.decode(bytes)) return value;
  } catch (...) {
    reason = current_exception_text();
  }
  deps_.context.log.warn("redis_value_invalid",
                         {{"service", deps_.context.target.name}, {"reason", reason}});
  return nullptr;
}

void response_shard::apply_invalidations(time_point now) {
  for (const auto& key : cache_->take_invalidations()) {
    if (redis_) redis_->forget(key);
    std::vector<response_key> outdated;
    for (auto led = key ? leaders_.lower_bound({*key, {}}) : leaders_.begin();
         led != leaders_.end() && (!key || led->first.request == *key); ++led)
      outdated.push_back(led->first);
    for (const response_key& led : outdated) replace_leader(led, now);
  }
}

}  // namespace troupe::interceptors
