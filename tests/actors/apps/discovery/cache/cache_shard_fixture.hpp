#pragma once

#include <troupe/module/actor_base.hpp>

#include "actors/apps/discovery/cache/cache_shard_actor.hpp"
#include "tests/actors/apps/discovery/cache/metric_values.hpp"
#include "tests/support/virtual_time.hpp"

namespace troupe::test {

using namespace std::chrono_literals;

/// Script of a shared store that returns the same value for every key. One that hangs responds when
/// it gets a `store_reply`.
struct store_script {
  std::shared_ptr<const std::string> holds;
  duration left{0};
  bool fails = false;
  bool hangs = false;
  std::vector<store_get> gets;
  std::vector<store_put> puts;
};

class scripted_store {
 public:
  using handle = cache_store_actor;
  static constexpr const char* name = "scripted_store";

  scripted_store(handle::pointer self, std::shared_ptr<store_script> script)
      : self_(self), script_(std::move(script)) {}

  handle::behavior_type make_behavior() {
    return {
        [this](const store_get& request) -> caf::result<store_value> {
          script_->gets.push_back(request);
          if (script_->fails) return make_error(errc::unavailable, "down");
          if (script_->hangs) {
            held_.push_back(self_->make_response_promise<store_value>());
            return held_.back();
          }
          return store_value{script_->holds, script_->left};
        },
        [this](const store_put& request) { script_->puts.push_back(request); },
        [](const store_forget&) {},
        [this](const store_reply&) {
          for (auto& promise : held_) promise.deliver(store_value{script_->holds, script_->left});
          held_.clear();
        },
        [](breaker_query) { return breaker_status{}; },
        [](breaker_order) { return breaker_status{}; },
        [](tick_atom) {},
    };
  }

 private:
  handle::pointer self_;
  std::shared_ptr<store_script> script_;
  std::vector<caf::typed_response_promise<store_value>> held_;
};

class cache_shard_test : public virtual_time {
 protected:
  cache_shard_actor start() {
    auto deps = settings_;
    deps.cache = entries_;
    deps.metrics = metrics_;
    return owned(system().spawn<actor_base<cache::cache_shard_state>>(deps));
  }

  cache_shard_actor start_with_store() {
    const auto shard = start();
    store_actor_ = owned(system().spawn<actor_base<scripted_store>>(store_));
    caf::anon_send(shard, store_route{store_actor_});
    settle();
    return shard;
  }

  static std::shared_ptr<const std::string> stored_under(content_hash key) {
    return std::make_shared<const std::string>(cache::encode({}, {key, 0, 60s}));
  }

  // Returns null if the shard has no result.
  discovery_result_ptr look_up(const cache_shard_actor& shard, content_hash key) {
    return request_now<cache_response>(shard, cache_lookup{key})->value->result;
  }

  // Returns the metrics that are not 0, after the shard has had the time to publish them.
  metric_values published(const std::string& prefix = "troupe_cache_") {
    advance(100ms);
    return nonzero_values(*registry_, prefix);
  }

  // Makes the time to live range from 30 s to 90 s.
  void use_jitter() {
    entries_ = std::make_shared<cache::result_cache>(
        cache::result_cache::options{.time_to_live = 1min, .jitter = 0.5});
  }

  cache_lookup waiting_lookup(content_hash key) {
    return {.key = key, .wait_until = now() + 50ms, .deadline = now() + 100ms};
  }
  template <class Message>
  void send_now(const cache_shard_actor& shard, Message message) {
    caf::anon_send(shard, std::move(message));
    settle();
  }

  std::shared_ptr<prometheus::Registry> registry_ = std::make_shared<prometheus::Registry>();
  // The shards outlive the members of the fixture, so their metrics keep the registry alive.
  std::shared_ptr<cache::cache_metrics> metrics_{
      new cache::cache_metrics(*registry_),
      [registry = registry_](const cache::cache_metrics* metrics) { delete metrics; }};
  std::shared_ptr<cache::result_cache> entries_ =
      std::make_shared<cache::result_cache>(cache::result_cache::options{
          .capacity_bytes = 1U << 20U, .time_to_live = 1min, .jitter = 0, .stale_for = 1min});
  reply_ptr<cache_response> want(const cache_shard_actor& shard, content_hash key,
                                 duration wait = 50ms, duration deadline = 100ms) {
    return request_now<cache_response>(shard, cache_lookup{.key = key,
                                                           .accept_stale_up_to = 0s,
                                                           .wait_until = now() + wait,
                                                           .deadline = now() + deadline,
                                                           .model_version = 0});
  }

  cache_insert kept(content_hash key, std::uint64_t model_version = 0) {
    cache_insert out;
    out.key = key;
    out.result = result_;
    out.model_version = model_version;
    out.begun = now();
    return out;
  }
  cache_insert unanswerable(content_hash key) {
    auto out = kept(key);
    out.result = nullptr;
    out.error = {errc::bad_input, "no"};
    return out;
  }

  cache::cache_shard_state::dependencies settings_;
  std::shared_ptr<store_script> store_ = std::make_shared<store_script>();
  cache_store_actor store_actor_;
  discovery_result_ptr result_ = std::make_shared<const discovery_result>();
};

}  // namespace troupe::test
