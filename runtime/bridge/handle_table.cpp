#include "runtime/bridge/handle_table.hpp"

#include <troupe/actor_ref.hpp>

#include "runtime/service/keys/key_names.hpp"

namespace troupe::bridge {
namespace {

caf::error exit_reason_of(const actor_down& down) {
  switch (down.reason) {
    case end_reason::finished: return caf::exit_reason::normal;
    case end_reason::failed: return to_caf_error(down.problem);
    case end_reason::node_gone: return caf::exit_reason::remote_link_unreachable;
    case end_reason::absent: return caf::exit_reason::unknown;
    case end_reason::stopped:
    case end_reason::expired:
    case end_reason::parent_ended:
    case end_reason::link_ended: break;
  }
  return caf::exit_reason::user_shutdown;
}

bool is_offered(const std::optional<cluster_view>& view, const std::string& service) {
  return view && std::ranges::any_of(view->members, [&](const cluster_member& member) {
           return member.state != member_state::down && member.state != member_state::left &&
                  std::ranges::count(member.services, service) > 0;
         });
}

}  // namespace

/// Gets the notice of a spawned actor in place of a watching actor.
class handle_table::end_watcher final : public detail::service_client {
 public:
  explicit end_watcher(std::function<void(caf::error)> notify) : notify_(std::move(notify)) {}

  [[nodiscard]] error post(detail::any_value&& notice, const detail::shared_attributes& /*unused*/,
                           detail::send_mode /*mode*/) override {
    notify_(exit_reason_of(*static_cast<const actor_down*>(notice.get())));
    return {};
  }

  [[nodiscard]] time_point now() const override { return detail::missing_service()->now(); }
  void send(detail::outgoing_request request,
            std::move_only_function<void(detail::any_result)> done) override {
    detail::missing_service()->send(std::move(request), std::move(done));
  }
  [[nodiscard]] detail::any_result call(detail::outgoing_request request) override {
    return detail::missing_service()->call(std::move(request));
  }
  void count_rejection() override {}

 private:
  const std::function<void(caf::error)> notify_;
};

void handle_table::set_services(std::shared_ptr<const detail::service_names> names,
                                const void* node) {
  const std::lock_guard hold(lock_);
  names_ = std::move(names);
  node_ = node;
}

caf::strong_actor_ptr handle_table::handle_of(detail::caf_target target) {
  const std::shared_ptr<detail::service_client> client = target.client;
  const detail::service_address address = client->address();
  const std::string_view key = client->key_name();
  const handle_key handle{.key = std::string(key),
                          .member = std::string(address.member),
                          .client = key.empty() ? client.get() : nullptr,
                          .attributes = target.attributes.get(),
                          .types = target.types,
                          .takes_key = target.takes_key};
  service_key service{nullptr, std::string(address.name), address.node};

  std::unique_lock hold(lock_);
  if (is_closed_) return nullptr;
  std::shared_ptr<const detail::own_service> local;
  if (names_ && (address.node == nullptr || address.node == node_))
    local = names_->find(address.name);
  if (address.node != nullptr) service.local = local;
  if (local) services_[service].local = local;
  handles& known = services_[service].all;
  if (const auto found = known.find(handle); found != known.end()) return found->second->address();
  if (size_ == max_handles) {
    throw std::length_error(
        "a node has at most 1,000,000 CAF handles: for many named keys, take that of their "
        "keyed_service");
  }
  const auto added =
      publication::make(basp_, inbox_, std::move(target),
                        {.deadline = deadline_, .responds_to_sends = true, .paces_sends = true});
  known.emplace(handle, added);
  ++size_;
  caf::strong_actor_ptr out = added->address();
  hold.unlock();

  if (!detail::has_mark(key, detail::spawned_mark)) return out;
  const auto notify = [basp = basp_, table = weak_from_this(), service, handle](caf::error reason) {
    basp->post([table, service, handle, reason = std::move(reason)] {
      if (const auto alive = table.lock()) alive->end(service, handle, reason);
    });
  };
  const auto notice = [](const actor_down& down) { return detail::to_any(down); };
  const error problem = client->watch_key(std::make_shared<end_watcher>(notify),
                                          detail::notice_with_reason(notice, true));
  if (problem) notify(to_caf_error(problem));
  return out;
}

void handle_table::end(const service_key& service, const handle_key& handle,
                       const caf::error& reason) {
  std::unique_lock hold(lock_);
  const auto known = services_.find(service);
  if (known == services_.end()) return;
  auto ended = known->second.all.extract(handle);
  if (!ended) return;
  --size_;
  hold.unlock();
  end(std::move(ended.mapped()), reason);
}

void handle_table::end(std::shared_ptr<publication> ended, caf::error reason) {
  ended->end(std::move(reason));
  if (ended->address()) ending_.push_back(std::move(ended));
}

void handle_table::end_removed(const std::function<std::optional<cluster_view>()>& read_view) {
  std::erase_if(ending_, [](const auto& ended) { return !ended->address(); });
  std::vector<handles> removed;
  std::unique_lock hold(lock_);
  for (auto next = services_.begin(); next != services_.end();) {
    const service_key& service = next->first;
    // A handle of a cluster may be older than the service on this node.
    auto& local = next->second.local;
    if (!local && service.node == nullptr && names_) local = names_->find(service.name);
    const bool is_gone = local && local->is_removed() &&
                         (service.node != nullptr || !is_offered(read_view(), service.name));
    if (is_gone) size_ -= removed.emplace_back(std::move(next->second.all)).size();
    next = is_gone ? services_.erase(next) : std::next(next);
  }
  hold.unlock();
  for (handles& of_service : removed) {
    for (auto& [key, ended] : of_service) end(std::move(ended), caf::exit_reason::user_shutdown);
  }
}

void handle_table::close() {
  std::unique_lock hold(lock_);
  is_closed_ = true;
  names_ = nullptr;
  const std::map<service_key, service_handles> all = std::exchange(services_, {});
  hold.unlock();
  for (const auto& [service, of_service] : all) {
    for (const auto& [key, open] : of_service.all) open->close();
  }
  for (const auto& ended : std::exchange(ending_, {})) ended->close();
}

}  // namespace troupe::bridge
