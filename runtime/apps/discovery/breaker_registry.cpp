#include "runtime/apps/discovery/breaker_registry.hpp"

#include <troupe/module/blocking_query.hpp>

#include <utility>

namespace troupe::detail {

breaker_registry::breaker_registry(const running_actors& tree,
                                   std::shared_ptr<const node_directory> directory, logger log)
    : tree_(tree), directory_(std::move(directory)), log_(std::move(log)) {}

std::vector<breaker_registry::breaker> breaker_registry::running_breakers() const {
  std::vector<breaker> out;
  for (const auto& route : directory_->breakers()) {
    if (route.actor) out.push_back({std::string(to_string(route.stage)), route.actor});
  }
  if (const auto store = directory_->store()) out.push_back({"store", store});
  return out;
}

// Sends all messages before it waits for the first response, so that several unresponsive breakers
// cost no more time than one.
template <class Message>
std::vector<breaker_report> breaker_registry::send(const std::vector<breaker>& breakers,
                                                   Message message) const {
  std::vector<breaker_report> out;
  const auto permit = tree_.lifecycle().enter();
  if (!permit) return out;
  const auto until = tree_.clock()->now() + query_timeout;
  std::vector<pending_response<breaker_status>> pending;
  for (const auto& target : breakers) {
    pending.push_back(send_query<breaker_status>(tree_.system(), target.actor, message));
  }
  for (std::size_t i = 0; i < breakers.size(); ++i) {
    const auto& dependency = breakers[i].dependency;
    if (auto status = wait_for(*tree_.clock(), pending[i], until)) {
      out.push_back({dependency, *std::move(status)});
    } else {
      log_.warn("breaker_did_not_answer",
                {{"dependency", dependency}, {"reason", status.error().text}});
    }
  }
  return out;
}

std::vector<breaker_report> breaker_registry::reports() const {
  return send(running_breakers(), breaker_query{});
}

std::optional<error> breaker_registry::order(std::string_view dependency,
                                             breaker_order order) const {
  auto targets = running_breakers();
  std::erase_if(targets, [&](const breaker& target) { return target.dependency != dependency; });
  if (targets.empty()) return std::nullopt;
  if (send(targets, order).empty()) {
    return error{errc::unavailable, "the breaker does not answer"};
  }
  return error{};
}

}  // namespace troupe::detail
