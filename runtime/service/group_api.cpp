// The functions of the public interface (runtime/include/troupe/group.hpp). They only call
// supervised_group.

#include <troupe/group.hpp>

#include <utility>

#include "runtime/service/supervised_group.hpp"

namespace troupe {

std::shared_ptr<detail::service_client> group::add_service(detail::service_definition definition) {
  return implementation_->add_service(std::move(definition));
}

void group::add_service_version(detail::service_definition definition) {
  implementation_->add_version(std::move(definition));
}

void group::remove_version(const std::string& name, const std::string& version) {
  implementation_->remove_version(name, version);
}

void group::every(time_limit period, const std::string& name, std::function<void()> task,
                  const task_options& options) {
  implementation_->every(period.value, name, std::move(task), options);
}

group group::add_group(const std::string& name, const group_options& options) {
  return group(implementation_->add_group(name, options));
}

void group::remove(const std::string& name) { implementation_->remove(name); }

}  // namespace troupe
