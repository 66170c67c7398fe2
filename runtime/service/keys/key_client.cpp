#include "runtime/service/keys/key_client.hpp"

#include "runtime/http/routing_key_client.hpp"

namespace troupe::detail {
namespace {

[[gnu::noinline]] error unfit_key(const std::string& key) {
  if (key.empty())
    return {errc::bad_input, "the service is keyed: pass for_key a key that is not empty"};
  return {errc::too_large, "a key has at most 512 bytes"};
}

// A client keeps its keys, and they keep the host. All threads would contend for a further count.
std::shared_ptr<service_host> borrowed_host(const local_keys& keys) {
  return {std::shared_ptr<void>(), keys.parts().host.get()};
}

class key_client final : public hosted_client, public http::routing_key_client {
 public:
  enum class target : std::uint8_t {
    named_key,
    new_key,      // until its first message
    routing_key,  // unless the call is nested, since it may have inherited that of a stranger
    any_routing_key
  };

  key_client(std::shared_ptr<local_keys> keys, target kind, std::string&& key = {})
      : hosted_client(borrowed_host(*keys), keys->parts().runners->deadline(), keys->parts().log),
        keys_(std::move(keys)),
        key_(std::move(key)),
        target_(kind) {}

  [[nodiscard, gnu::hot, gnu::flatten]] error post(any_value&& message,
                                                   const shared_attributes& attributes,
                                                   send_mode mode) override {
    const log_context ids = call_of_thread == nullptr ? log_context{} : call_of_thread->ids;
    outgoing_request request{.content = std::move(message),
                             .deadline = {},  // It begins with its turn.
                             .id = ids.request,
                             .trace = ids.trace,
                             .attributes = attributes,
                             .origin = {.source = call_origin::kind::send}};
    const std::string& key = key_for(request);
    if (error problem = admit(key, request)) {
      losses()->count(problem);
      return not_run(std::move(problem));
    }
    return note(keys_->post(key, request, mode));
  }

  [[nodiscard]] std::shared_ptr<service_client> client_of_key(
      std::optional<std::string>&& key) const override {
    if (key) return std::make_shared<key_client>(keys_, target::named_key, *std::move(key));
    return std::make_shared<key_client>(keys_, target::new_key, new_key_name(host()));
  }
  [[nodiscard]] std::shared_ptr<service_client> by_routing_key() const override {
    if (target_ < target::routing_key) return client_of_key(key_);
    return std::make_shared<key_client>(keys_, target::any_routing_key);
  }
  [[nodiscard]] std::string_view key_name() const override { return key_; }

  [[nodiscard]] error watch_key(const std::shared_ptr<service_client>& watcher,
                                const any_value& notice) override {
    if (key_.empty() || key_.size() > max_routing_key_bytes) return unfit_key(key_);
    return keys_->watch(key_, {watcher, notice}, target_ == target::new_key);
  }

  void count_rejection() override { keys_->parts().runners->count_rejection(); }
  [[nodiscard]] std::shared_ptr<lost_messages> losses() const override {
    return keys_->parts().runners->losses();
  }
  [[nodiscard]] const std::shared_ptr<local_keys>& keys() const noexcept { return keys_; }

 private:
  [[nodiscard]] error try_send(outgoing_request& request, key_callback& done) override {
    const std::string& key = key_for(request);
    if (error problem = admit(key, request)) return problem;
    return note(keys_->call(key, request, done));
  }

  [[nodiscard]] const std::string& key_for(const outgoing_request& request) const {
    const target kind = target_.load(std::memory_order_relaxed);
    if (kind < target::routing_key || (kind == target::routing_key && request.origin.is_nested))
      return key_;
    return or_defaults(request.attributes).routing_key;
  }

  // With its ids, a message gets its turn also while the node drains.
  [[nodiscard]] error admit(const std::string& key, outgoing_request& request) const {
    if (key.empty() || key.size() > max_routing_key_bytes) return unfit_key(key);
    if (!request.id) {
      const auto permit = host().enter();
      if (!permit) return permit.error();
      host().assign_ids(request.id, request.trace);
    }
    return request.attributes ? check_attributes(request.attributes) : error();
  }

  [[nodiscard]] error note(std::optional<error>&& outcome) {
    if (!outcome) return {errc::unavailable, "only its cluster can reach this key now"};
    if (*outcome) return *std::move(outcome);
    if (target_.load(std::memory_order_relaxed) == target::new_key) target_ = target::named_key;
    return {};
  }

  const std::shared_ptr<local_keys> keys_;
  const std::string key_;
  std::atomic<target> target_;
};

}  // namespace

std::shared_ptr<service_client> make_key_client(std::shared_ptr<local_keys> keys) {
  return std::make_shared<key_client>(std::move(keys), key_client::target::routing_key);
}

std::shared_ptr<local_keys> keys_of(const service_client& client) {
  const auto* const of_keys = dynamic_cast<const key_client*>(&client);
  return of_keys == nullptr ? nullptr : of_keys->keys();
}

// It has 84 bits of a new trace id, and is short enough to need no allocation.
std::string new_key_name(service_host& host) {
  constexpr std::string_view digits =
      "0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz-_";
  request_id id;
  trace_id trace;
  host.assign_ids(id, trace);
  std::string name(15, '~');
  for (std::size_t index = 0; index < 7; ++index) {
    name[1 + index] = digits[(trace.high >> (6 * index)) % 64];
    name[8 + index] = digits[(trace.low >> (6 * index)) % 64];
  }
  return name;
}

}  // namespace troupe::detail
