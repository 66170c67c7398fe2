#include "runtime/cluster/keys/clustered_keys.hpp"

#include "runtime/service/keys/key_checkout.hpp"

namespace troupe::cluster {
namespace {

using detail::key_cell;
using detail::key_contents;

// The cluster's decisions do not know the runtime, so each has its own type.
template <class To, class From>
To converted_loan(From from) {
  return {.state = std::move(from.state),
          .version = from.version,
          .busy_time = from.busy_time,
          .turn_time = from.turn_time};
}

class local_lender final : public key_lender {
 public:
  local_lender(const local_service& service, caf::actor_addr actor)
      : keys_(service.keys), shared_(service.keys_in_cluster), actor_(std::move(actor)) {}

  [[nodiscard]] result<std::optional<lent_key>> borrow(
      const std::string& key, bool ignores_limit, std::function<void(lent_key)> later) override {
    auto on_actor = [actor = actor_, later = std::move(later)](key_contents contents) mutable {
      const auto kept = std::make_shared<lent_key>(converted_loan<lent_key>(std::move(contents)));
      post_to(actor,
              {[later = std::move(later), kept](cluster_state&) { later(std::move(*kept)); }});
    };
    auto lent = detail::check_out_key(*keys_, key, ignores_limit, std::move(on_actor));
    if (!lent) return lent.error();
    std::optional<key_contents>& at_once = *lent;
    return at_once ? std::optional(converted_loan<lent_key>(*std::move(at_once))) : std::nullopt;
  }
  void give_back(const std::string& key, lent_key lent, bool was_used) override {
    detail::check_in_key(*keys_, key, converted_loan<key_contents>(std::move(lent)), was_used);
  }
  void clear() override { detail::clear_keys(*keys_); }
  [[nodiscard]] bool has_state(const std::string& key) override {
    bool has_bytes = false;
    detail::inspect_key(*keys_, key, [&](const key_cell& cell) { has_bytes = cell.has_bytes(); });
    return has_bytes;
  }
  [[nodiscard]] std::size_t size() override { return keys_->lifecycle().alive(); }

  void for_each(const key_visitor& visit) override {
    keys_->inspect([&](const key_cell& cell) {
      visit({.name = cell.name,
             .has_state = cell.has_bytes(),
             .waiting = cell.mailbox.waiting(),
             .busy_time = cell.extras ? cell.extras->busy_time : duration{0}});
    });
  }

  void set_ownership(const key_ownership& own, bool is_open) override {
    shared_->set_ownership(own);
    detail::set_key_gate(*keys_, is_open ? std::bind_front(&key_ownership::includes, own)
                                         : detail::key_gate::rule());
  }

  [[nodiscard]] key_holder holder_of(const std::string& key) override {
    key_holder holder;
    std::weak_ptr<const detail::keyed_request> awaiting;
    detail::inspect_key(*keys_, key, [&](const key_cell& cell) {
      if (cell.holder == nullptr) return;
      holder.hold = cell.holder->hold;
      awaiting = cell.holder->awaiting;
    });
    if (const auto request = awaiting.lock()) holder.awaited_by = key_hold_of(*request);
    return holder;
  }

  [[nodiscard]] std::map<std::string, key_news> take_news() override {
    std::map<std::string, key_news> news = shared_->take_news();
    for (auto& named : news) {
      detail::inspect_key(*keys_, named.first, [&](const key_cell& cell) {
        if (cell.has_timers()) named.second.timers = cell.extras->timers;
      });
    }
    return news;
  }

 private:
  const std::shared_ptr<detail::local_keys> keys_;
  const std::shared_ptr<clustered_keys> shared_;
  const caf::actor_addr actor_;
};

}  // namespace

error clustered_keys::check(const key_state& changed) {
  if (!changed.sends.empty()) return missing_outbox();
  return changed.bytes ? check_state_size(changed, 0, settings_) : error{};
}

void clustered_keys::report(const std::string& key, const error& problem) {
  if (problem && !is_failure_of_key(problem)) return;
  const std::lock_guard hold(lock_);
  key_news& news = news_[key];
  if (problem) news = {news.failures + 1, problem.code};
}

std::map<std::string, key_news> clustered_keys::take_news() {
  const std::lock_guard hold(lock_);
  return std::exchange(news_, {});
}

void clustered_keys::set_ownership(const key_ownership& own) {
  const std::lock_guard hold(lock_);
  own_ = own;
}

bool clustered_keys::is_own(std::string_view key) const {
  const std::lock_guard hold(lock_);
  return !own_ || own_->includes(key);
}

std::unique_ptr<key_lender> make_key_lender(const local_service& service, caf::actor_addr actor) {
  return std::make_unique<local_lender>(service, std::move(actor));
}

std::unique_ptr<wire::KeyHold> key_hold_of(const detail::keyed_request& request) {
  if (request.is_released || request.service.empty()) return nullptr;
  auto held = std::make_unique<wire::KeyHold>();
  held->set_service(request.service);
  held->set_key(request.key);
  held->set_serial(request.hold);
  return held;
}

}  // namespace troupe::cluster
