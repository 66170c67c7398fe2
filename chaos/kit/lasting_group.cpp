#include "chaos/kit/lasting_group.hpp"

#include <troupe/support/text.hpp>

#include <stdexcept>

namespace troupe::chaos {

lasting_client::lasting_client(const std::shared_ptr<lasting_host>& host, finder find)
    : standalone_client(host, dynamic_cast<const hosted_client&>(*find()).deadline(), {}),
      host_(host),
      find_(std::move(find)),
      key_(find_()->key_name()),
      service_(find_()->address().name) {}

lasting_client::lasting_client(const lasting_client& all, std::string key, finder find)
    : standalone_client(all.host_, all.deadline(), {}),
      host_(all.host_),
      find_(std::move(find)),
      key_(std::move(key)),
      service_(all.service_) {}

void lasting_client::count_rejection() {
  if (host_->exists) find_()->count_rejection();
}

error lasting_client::invalidate(const detail::any_value& request) {
  return host_->exists ? find_()->invalidate(request) : lasting_host::not_running();
}

error lasting_client::post(detail::any_value&& message, const detail::shared_attributes& attributes,
                           detail::send_mode mode) {
  if (!host_->exists) return lasting_host::not_running();
  return find_()->post(std::move(message), attributes, mode);
}

// The first client of a new key knows that it is new, so it serves for as long as its start lasts.
std::shared_ptr<detail::service_client> lasting_client::client_of_key(
    std::optional<std::string>&& key) const {
  std::shared_ptr<service_client> first;
  if (!key) {
    if (host_->exists) first = find_()->client_of_key(std::nullopt);
    if (!first) return nullptr;
    key = first->key_name();
  }
  return std::make_shared<lasting_client>(
      *this, *key, [first, name = *key, host = host_, start = host_->current, all = find_] {
        const auto latest = first && host->current == start ? first : all()->client_of_key(name);
        return latest ? latest : detail::missing_service();
      });
}

error lasting_client::watch_key(const std::shared_ptr<service_client>& watcher,
                                const detail::any_value& notice) {
  return host_->exists ? find_()->watch_key(watcher, notice) : lasting_host::not_running();
}

std::shared_ptr<detail::entity_cell> lasting_client::key_in_memory() {
  return host_->exists ? find_()->key_in_memory() : nullptr;
}

std::shared_ptr<detail::service_client> lasting_client::spawn(detail::spawn_order& order) {
  if (!host_->exists) return detail::missing_service();
  std::shared_ptr<service_client> actor = find_()->spawn(order);
  if (!actor) return nullptr;
  return std::make_shared<lasting_client>(*this, std::string(actor->key_name()),
                                          [actor] { return actor; });
}

error lasting_client::try_send(detail::outgoing_request& request,
                               std::move_only_function<void(detail::any_result)>& done) {
  if (!host_->exists) return lasting_host::not_running();
  find_()->send(std::move(request), std::move(done));
  return {};
}

void lasting_group::repeat_in(std::shared_ptr<supervised_group> target) {
  current_ = std::move(target);
  for (const auto& [name, added] : additions_) added(*current_);
}

std::shared_ptr<detail::supervised_group> lasting_group::running() const {
  if (!host_->is_complete) throw std::runtime_error(lasting_host::not_running().text);
  return current_;
}

void lasting_group::add(const std::string& name, addition added) {
  added(*running());
  additions_.emplace_back(name, std::move(added));
}

std::shared_ptr<detail::service_client> lasting_group::add_service(
    detail::service_definition definition) {
  const auto latest = std::make_shared<std::shared_ptr<detail::service_client>>();
  add(definition.name,
      [latest, definition](supervised_group& target) { *latest = target.add_service(definition); });
  return std::make_shared<lasting_client>(host_, [latest] { return *latest; });
}

void lasting_group::every(duration period, const std::string& name, std::function<void()> task,
                          const task_options& options) {
  add(name, [period, name, task = std::move(task), options](supervised_group& target) {
    target.every(period, name, task, options);
  });
}

std::shared_ptr<detail::supervised_group> lasting_group::add_group(const std::string& name,
                                                                   const group_options& options) {
  const auto inner = std::make_shared<lasting_group>(host_);
  add(name, [inner, name, options](supervised_group& target) {
    inner->repeat_in(target.add_group(name, options));
  });
  return inner;
}

void lasting_group::add_actor(supervision::supervised_child child,
                              const std::shared_ptr<detail::actor_slot>& slot) {
  add(child.spec.id, [child, slot](supervised_group& target) { target.add_actor(child, slot); });
}

void lasting_group::remove(const std::string& name) {
  running()->remove(name);
  std::erase_if(additions_, [&](const auto& entry) {
    return entry.first.substr(0, entry.first.find('@')) == name;
  });
}

void lasting_group::add_version(detail::service_definition definition) {
  add(concat({definition.name, "@", definition.options.version.value_or("")}),
      [definition](supervised_group& target) { target.add_version(definition); });
}

void lasting_group::remove_version(const std::string& name, const std::string& version) {
  running()->remove_version(name, version);
  const std::string entry_name = concat({name, "@", version});
  std::erase_if(additions_, [&](const auto& entry) { return entry.first == entry_name; });
}

}  // namespace troupe::chaos
