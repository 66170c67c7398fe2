#include "runtime/node/worker_process.hpp"

#include <fcntl.h>

#include <cstdlib>
#include <set>

namespace troupe::detail {
namespace {

std::string take_variable(const char* name) {
  const char* const value = ::secure_getenv(name);
  std::string out = value == nullptr ? "" : value;
  ::unsetenv(name);
  return out;
}

// A program that this one starts is no worker, and gets neither the socket nor the status page.
std::optional<worker_order> take_order() {
  if (::secure_getenv(worker_order::service_variable) == nullptr) return std::nullopt;
  for (const int descriptor : {3, 4}) ::fcntl(descriptor, F_SETFD, FD_CLOEXEC);
  return worker_order{.service = take_variable(worker_order::service_variable),
                      .version = take_variable(worker_order::version_variable),
                      .count = take_variable(worker_order::count_variable),
                      .module = take_variable(worker_order::module_variable)};
}

class absent_module final : public node_module {};

std::set<std::string> modules_of_worker(const std::vector<module_factory>& modules) {
  std::set<std::string> names{order_of_this_process().value().module, "cluster"};
  for (std::size_t known = 0; std::exchange(known, names.size()) != names.size();) {
    for (const module_factory& module : modules) {
      if (!module.declaration) continue;
      // The program looks it up in `main`. It opens nothing in a worker.
      if (module.declaration->is_built_in && module.declaration->name == "caf") names.insert("caf");
      if (!names.contains(module.declaration->name)) continue;
      names.insert(module.declaration->needs.begin(), module.declaration->needs.end());
      names.insert(module.declaration->uses.begin(), module.declaration->uses.end());
    }
  }
  return names;
}

[[maybe_unused]] const bool is_taken_before_main = order_of_this_process().has_value();

}  // namespace

const std::optional<worker_order>& order_of_this_process() noexcept {
  static const std::optional<worker_order> order = take_order();
  return order;
}

std::string& module_that_adds_services() {
  thread_local std::string name;
  return name;
}

std::vector<module_factory> confined_in_worker(std::vector<module_factory> modules,
                                               options& settings) {
  if (!order_of_this_process()) return modules;
  settings.http.enabled = false;
  settings.cluster = {};
  settings.node.scheduler_threads = 1;
  settings.log = {.level = "off"};
  const std::set<std::string> needed = modules_of_worker(modules);
  for (module_factory& module : modules) {
    if (!module.declaration || needed.contains(module.declaration->name)) continue;
    module.make = [](const node_context&) { return std::make_unique<absent_module>(); };
    auto declaration = std::make_shared<module_declaration>(*module.declaration);
    declaration->interceptors.clear();
    module.declaration = std::move(declaration);
  }
  return modules;
}

void add_services_of(node_module& module, const module_factory& factory, group& services) {
  std::string name = factory.declaration ? factory.declaration->name : "";
  if (const auto& order = order_of_this_process(); order && order->module != name) return;
  name.swap(module_that_adds_services());
  const std::shared_ptr<void> restore(nullptr,
                                      [&name](void*) { name.swap(module_that_adds_services()); });
  module.add_services(services);
}

}  // namespace troupe::detail
