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
  void clear(const std::string& key) override { detail::clear_key(*keys_, key); }
  [[nodiscard]] bool exists(const std::string& key) override {
    bool is_found = false;
    detail::inspect_key(*keys_, key, [&](const key_cell& /*cell*/) { is_found = true; });
    return is_found;
  }
  [[nodiscard]] bool has_state(const std::string& key) override {
    bool has_bytes = false;
    detail::inspect_key(*keys_, key, [&](const key_cell& cell) { has_bytes = cell.has_bytes(); });
    return has_bytes;
  }
  [[nodiscard]] std::size_t size() override { return keys_->lifecycle().alive(); }

  void for_each(key_slice slice, const key_visitor& visit) override {
    keys_->directory().for_each(slice.index, slice.count, [&](const key_cell& cell) {
      const std::lock_guard hold(cell.lock);
      if (!cell.exists()) return;
      visit({.name = cell.name,
             .has_state = cell.has_bytes(),
             .waiting = cell.mailbox.waiting(),
             .busy_time = cell.extras ? cell.extras->busy_time : duration{0}});
    });
  }

  void set_ownership(const key_ownership& own, bool is_open, bool notes_begun) override {
    shared_->set_ownership(own);
    const auto admits = [own, notes = notes_begun ? shared_ : nullptr](const key_cell& cell) {
      if (!own.includes(cell.name)) return false;
      if (notes && !cell.has_bytes()) notes->note_begun(cell.name);
      return true;
    };
    detail::set_key_gate(*keys_, is_open ? admits : detail::key_gate::rule());
  }

  void call_at_urgent_news(const std::function<void()>& read) override {
    shared_->call_at_urgent_news(
        [actor = actor_, read] { post_to(actor, {[read](cluster_state&) { read(); }}); });
  }
  [[nodiscard]] std::vector<std::string> take_begun() override { return shared_->take_begun(); }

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
  if (!is_failure_of_key(problem)) return;
  const std::lock_guard hold(lock_);
  key_news& news = news_[key];
  news = {news.failures + 1, problem.code};
}

// The actor reads all news twice in an interval, which is soon enough for a later timer.
void clustered_keys::report_timers(const std::string& key, duration first_delay) {
  std::unique_lock hold(lock_);
  news_.try_emplace(key);
  if (first_delay >= settings_.heartbeat_interval || !wake_ || std::exchange(has_woken_, true))
    return;
  const std::function<void()> wake = wake_;
  hold.unlock();
  wake();
}

std::map<std::string, key_news> clustered_keys::take_news() {
  const std::lock_guard hold(lock_);
  has_woken_ = false;
  return std::exchange(news_, {});
}

void clustered_keys::call_at_urgent_news(std::function<void()> wake) {
  const std::lock_guard hold(lock_);
  wake_.swap(wake);
}

void clustered_keys::note_begun(const std::string& key) {
  const std::lock_guard hold(lock_);
  begun_.push_back(key);
}

std::vector<std::string> clustered_keys::take_begun() {
  const std::lock_guard hold(lock_);
  return std::exchange(begun_, {});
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
