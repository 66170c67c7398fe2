#pragma once

#include <troupe/module/supervision.hpp>

namespace troupe::supervision {

/// For the spawn function of a supervisor whose owner keeps the list of its children. It starts those of `plan`,
/// whatever was added to its earlier incarnations or removed from them. While a child `is_optional`, its restarts
/// do not count towards `max_restarts`.
[[nodiscard]] caf::actor spawn_managed_supervisor(
    supervisor_plan plan, spawn_context& context,
    std::function<bool(const std::string& id)> is_optional);

/// A `supervisor_child` whose children come and go. One that ends while it `is_withdrawn` stays ended, which neither
/// counts as a restart nor affects its siblings. The tree forgets the incarnations of removed children, so the
/// supervisor must have no listeners.
[[nodiscard]] supervised_child group_supervisor_child(
    std::string id, supervisor_plan plan, std::function<bool(const std::string& id)> is_withdrawn);

}  // namespace troupe::supervision
