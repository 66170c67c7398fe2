#include "runtime/service/keys/key_client.hpp"

namespace troupe::detail {
namespace {

bool is_fit_key(const std::string& key) noexcept {
  return !key.empty() && key.size() <= max_routing_key_bytes;
}

[[gnu::noinline]] error unfit_key(const std::string& key) {
  if (key.empty())
    return {errc::bad_input, "the service is keyed: pass for_key a key that is not empty"};
  return {errc::too_large, "a key has at most 512 bytes"};
}

class key_client final : public hosted_client, public std::enable_shared_from_this<key_client> {
 public:
  enum class target : std::uint8_t {
    unfit_key,    // Each of its messages gets the error.
    routing_key,  // unless the call is nested, since it may have inherited that of a stranger
    any_routing_key
  };

  key_client(std::shared_ptr<local_keys> keys, target kind, std::string key = {})
      : hosted_client(keys.get()), keys_(std::move(keys)), key_(std::move(key)), target_(kind) {}

  [[nodiscard]] error post(any_value&& message, const shared_attributes& attributes,
                           send_mode mode) override {
    const std::string& key = key_for(attributes, false);
    if (is_fit_key(key))
      return keys_->directory()
          .find_or_add(std::string(key))
          ->post(std::move(message), attributes, mode);
    const error problem = unfit_key(key);
    losses()->count(problem);
    return not_run(problem);
  }

  [[nodiscard]] std::shared_ptr<service_client> client_of_key(
      std::optional<std::string>&& key) const override {
    return find_key_client(*keys_, std::move(key));
  }
  [[nodiscard]] std::shared_ptr<service_client> by_routing_key() const override {
    if (target_ == target::unfit_key) return client_of_key(key_);
    return std::make_shared<key_client>(keys_, target::any_routing_key);
  }
  [[nodiscard]] std::string_view key_name() const override { return key_; }
  [[nodiscard]] error watch_key(const std::shared_ptr<service_client>& /*watcher*/,
                                const any_value& /*notice*/) override {
    return unfit_key(key_);
  }

  [[nodiscard]] std::shared_ptr<service_client> spawn(spawn_order& order) override {
    return keys_->spawn(order);
  }
  [[nodiscard]] service_address address() const override { return keys_->address(); }

  [[nodiscard]] std::shared_ptr<service_client> shared_self() override {
    return shared_from_this();
  }
  void count_rejection() override { keys_->parts().runners->count_rejection(); }
  [[nodiscard]] std::shared_ptr<lost_messages> losses() const override {
    return keys_->parts().runners->losses();
  }
  [[nodiscard]] const std::shared_ptr<local_keys>& keys() const noexcept { return keys_; }

 private:
  [[nodiscard]] error try_send(outgoing_request& request, key_callback& done) override {
    const std::string& key = key_for(request.attributes, request.origin.is_nested);
    if (!is_fit_key(key)) return unfit_key(key);
    if (error problem = prepare_message(host(), request.id, request.trace, request.attributes))
      return problem;
    std::optional<error> outcome = keys_->call(key, request, done);
    return outcome ? *std::move(outcome) : only_for_cluster();
  }

  [[nodiscard]] const std::string& key_for(const shared_attributes& attributes,
                                           bool is_nested) const {
    if (target_ == target::unfit_key || (target_ == target::routing_key && is_nested)) return key_;
    return or_defaults(attributes).routing_key;
  }

  const std::shared_ptr<local_keys> keys_;
  const std::string key_;
  const target target_;
};

}  // namespace

std::shared_ptr<service_client> make_key_client(std::shared_ptr<local_keys> keys) {
  return std::make_shared<key_client>(std::move(keys), key_client::target::routing_key);
}

std::shared_ptr<service_client> find_key_client(local_keys& keys,
                                                std::optional<std::string>&& key) {
  if (!key) return keys.directory().add_new(new_key_name(*keys.host));
  if (is_fit_key(*key)) return keys.directory().find_or_add(*std::move(key));
  return std::make_shared<key_client>(keys.shared_from_this(), key_client::target::unfit_key,
                                      *std::move(key));
}

std::shared_ptr<local_keys> keys_of(const service_client& client) {
  const auto* const of_keys = dynamic_cast<const key_client*>(&client);
  return of_keys == nullptr ? nullptr : of_keys->keys();
}

[[gnu::noinline]] error prepare_message(service_host& host, request_id& id, trace_id& trace,
                                        const shared_attributes& attributes) {
  if (!id) {
    const auto permit = host.enter();
    if (!permit) return permit.error();
    host.assign_ids(id, trace);
  }
  return attributes ? check_attributes(attributes) : error();
}

[[gnu::noinline]] error only_for_cluster() {
  return {errc::unavailable, "only its cluster can reach this key now"};
}

// A thread of a pool serves one node, and counts on from one random id of that.
std::string new_key_name(service_host& host, char mark) {
  static constinit thread_local trace_id latest;
  if (latest.high == 0 || this_pool_thread.system == nullptr) {
    request_id id;
    latest = {};
    host.assign_ids(id, latest);
  } else {
    ++latest.low;
  }
  return make_key_name(latest.high, latest.low, mark);
}

}  // namespace troupe::detail
