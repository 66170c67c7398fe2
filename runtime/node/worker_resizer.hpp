#pragma once

#include <troupe/interface.hpp>
#include <troupe/options.hpp>

namespace troupe::detail {

/// The module whose services change their numbers of workers at a reload.
class worker_resizer : public interface {
 public:
  /// Begins the changes, and adds them to `report`. The settings have passed `plan_reload`. Does not block.
  virtual void resize(const std::vector<service_setting>& wanted, reload_report& report) = 0;
};

}  // namespace troupe::detail
