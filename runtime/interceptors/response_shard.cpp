#include "runtime/interceptors/response_shard.hpp"

#include <prometheus/counter.h>

#include <algorithm>
#include <utility>

#include "runtime/interceptors/chain.hpp"

namespace troupe::interceptors {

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
  misses_.emplace(id, miss{key, call});
  if (const auto ticket = flights_.lead(key, deadline, now))
    return call->resume(lead(id, *ticket, now));
  if (deps_.rules.time_to_live == duration{0} || !flights_.follow(key, id, deadline))
    call->resume();
}

interception response_shard::lead(std::uint64_t id, std::uint64_t ticket, time_point now) {
  miss& leading = misses_.at(id);
  leaders_[leading.key] = {id, ticket};
  leading.redis_call = redis_ ? redis_->get(leading.key, now) : 0;
  if (leading.redis_call == 0) return interception::pass();
  miss_by_redis_call_[leading.redis_call] = id;
  return interception::delay(redis_->timeout());
}

void response_shard::replace_leader(content_hash key, time_point now) {
  const auto former = leaders_.extract(key);
  if (!former) return;
  if (const auto next = flights_.abandon(key, former.mapped().ticket, now)) {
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
    flights_.leave(ended.key, report.id);
  } else if (!report.value) {
    replace_leader(ended.key, now);
  } else {
    leaders_.erase(current);
    keep(ended, report.value, now);
  }
}

void response_shard::keep(const miss& ended, const detail::any_value& value, time_point now) {
  cache_->publish(ended.key, value, ended.redis_age.value_or(duration{0}), now);
  for (const std::uint64_t follower : flights_.finish(ended.key)) {
    cache_->shared_.Increment();
    misses_.at(follower).call->resume(cache_->respond(value));
  }
  if (!redis_ || ended.redis_age) return;
  try {
    redis_->put(ended.key, deps_.codecs.response.encode(value), deps_.rules.time_to_live, now);
  } catch (...) {
    deps_.context.log.error("response_not_encoded", {{"service", deps_.context.target.name},
                                                     {"reason", current_exception_text()}});
  }
}

void response_shard::receive(const tier_reply& message, time_point now) {
  const store_reply& reply = message.reply;
  const detail::any_value value = reply.bytes ? decode(*reply.bytes) : nullptr;
  const bool is_hit = redis_ && redis_->handle(reply, now) && value;
  if (redis_ && !redis_->expects_confirmation()) stop_delay_ = nullptr;
  const auto waiting = miss_by_redis_call_.extract(reply.call);
  if (!waiting) return;
  miss& leading = misses_.at(waiting.mapped());
  if (!is_hit) return leading.call->resume();
  cache_->redis_hits_.Increment();
  leading.redis_age = std::max(duration{0}, deps_.rules.time_to_live - reply.ttl);
  leading.call->resume(cache_->respond(value));
}

void response_shard::receive(const keys_invalidated& message) {
  if (redis_ && redis_->expects_confirmation()) stop_delay_ = message.stop_delay;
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
    if (key) {
      replace_leader(*key, now);
    } else {
      for (const auto& [led, former] : std::map(leaders_)) replace_leader(led, now);
    }
  }
}

}  // namespace troupe::interceptors
