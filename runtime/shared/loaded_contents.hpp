#pragma once

#include <troupe/interface.hpp>

#include <functional>
#include <string>
#include <vector>

namespace troupe::detail {

/// A version that this node has loaded.
struct loaded_content {
  std::string version;
  std::string id;            // a hash of what it consists of
  bool takes_calls = false;  // also those that name no version

  friend bool operator==(const loaded_content&, const loaded_content&) = default;
};
using content_watcher = std::function<void(const std::vector<loaded_content>&)>;

/// The cluster, which lets no call cross between two contents of one name.
class content_publisher : public interface {
 public:
  /// Returns a function that passes the contents of the service on to the other members. It is thread-safe, does
  /// not block, and may be called before the service is added and after the node has ended.
  [[nodiscard]] virtual content_watcher publisher_for(const std::string& service) const = 0;
};

}  // namespace troupe::detail
