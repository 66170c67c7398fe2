#pragma once

#include <troupe/interface.hpp>

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

namespace troupe::detail {

/// The numbers are those of `wire::Offer::Content::Source`.
enum class content_source : std::uint8_t {
  start_of_node = 0,  // It is the first version.
  deployed = 1,       // as a folder, or to the registry
  copy_of_deployed =
      2  // It is the first version, and has the files that were deployed under its name.
};

/// What decides which member answers under the name of a version.
struct version_files {
  std::string hash = {};  // of its code and data; empty if it does not run
  content_source source = content_source::start_of_node;

  friend bool operator==(const version_files&, const version_files&) = default;
};

/// A version that this node has loaded.
struct loaded_content {
  std::string version;
  std::string id;            // a hash of what it consists of
  bool takes_calls = false;  // also those that name no version
  version_files files = {};

  friend bool operator==(const loaded_content&, const loaded_content&) = default;
};
using content_watcher = std::function<void(const std::vector<loaded_content>&)>;

/// The cluster, in which only one content answers under a name.
class content_publisher : public interface {
 public:
  /// Returns a function that passes the contents of the service on to the other members. It is thread-safe, does
  /// not block, and may be called before the service is added and after the node has ended.
  [[nodiscard]] virtual content_watcher publisher_for(const std::string& service) const = 0;
};

}  // namespace troupe::detail
