// The functions of the public interface (runtime/include/troupe/group.hpp). They only call
// supervised_group.

#include <troupe/group.hpp>

#include <utility>

#include "runtime/service/supervised_group.hpp"


namespace troupe {
namespace {

void add_named(const group& parent, const std::string& name,
               const std::function<void(const std::string&)>& add) {
  if (parent.is_for_built_in_modules()) return parent.implementation()->add_yielding(name, add);
  add(name);
}

}  // namespace

std::shared_ptr<detail::service_client> group::add_service(detail::service_definition definition) {
  std::shared_ptr<detail::service_client> client;
  add_named(*this, std::string(definition.name), [&](const std::string& chosen) {
    definition.name = chosen;
    client = implementation_->add_service(std::move(definition));
  });
  return client;
}

void group::add_service_version(detail::service_definition definition) {
  implementation_->add_version(std::move(definition));
}

void group::remove_version(const std::string& name, const std::string& version) {
  implementation_->remove_version(name, version);
}

void group::every(time_limit period, const std::string& name, std::function<void()> task,
                  const task_options& options) {
  add_named(*this, name, [&](const std::string& chosen) {
    implementation_->every(period.value, chosen, std::move(task), options);
  });
}

group group::add_group(const std::string& name, const group_options& options) {
  std::shared_ptr<detail::supervised_group> added;
  add_named(*this, name, [&](const std::string& chosen) {
    added = implementation_->add_group(chosen, options);
  });
  return group(std::move(added));
}

void group::remove(const std::string& name) { implementation_->remove(name); }

}  // namespace troupe
