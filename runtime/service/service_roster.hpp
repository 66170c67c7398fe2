#pragma once

#include <troupe/node.hpp>

#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <stop_token>
#include <string>
#include <vector>

#include "runtime/service/calls/service_client.hpp"
#include "runtime/shared/lazy_pruner.hpp"

namespace troupe::detail {

class local_keys;

/// How the latest start of each worker of one branch has ended. Thread-safe: probes cannot wait for a message.
class worker_starts {
 public:
  struct failure {
    std::string reason;
    bool is_total = false;  // No other worker is left.
  };

  /// The worker counts as able to serve until `stop` is signalled, or a later start fails.
  void note_success(const std::string& worker, std::stop_token stop = {});
  void note_failure(const std::string& worker, std::string reason);
  void forget(const std::string& worker);
  /// Whether its latest start has succeeded.
  [[nodiscard]] bool has_started(const std::string& worker) const;
  /// It is empty before the first success, since whoever adds a service learns of those failures.
  [[nodiscard]] std::optional<failure> current_failure() const;

 private:
  mutable std::mutex lock_;
  std::map<std::string, std::stop_token> started_;
  std::map<std::string, std::string> failed_;
};

/// Makes the definition report each construction of a worker, and keep `starts` alive.
void report_starts(service_definition& definition, std::shared_ptr<worker_starts> starts);

/// The branches of all services and versions of a node, for its health, its readiness and its stop. Thread-safe, for
/// the same reason.
class service_roster {
 public:
  struct branch {
    std::string path;
    std::weak_ptr<worker_starts> starts;  // The branch is listed while this lives.
    std::weak_ptr<dispatcher> calls;
    std::weak_ptr<routed_service_client> client;
    bool serves_program = true;  // It is no shadow, and belongs to no built-in module.
    std::weak_ptr<const service_metrics> metrics =
        {};  // null if its calls say nothing about health
    std::weak_ptr<const local_keys> keys = {};
  };

  void add(branch added);
  /// Throws std::logic_error unless a listed branch has this dispatcher.
  [[nodiscard]] std::shared_ptr<worker_starts> starts_of(const dispatcher& calls) const;
  /// The member at `path`, with all below it, belongs to a built-in module.
  void mark_built_in(const std::string& path);
  /// Such a member yields its name to one of the program, which may be listed already.
  void release_name(const std::string& path, const service_client* yielding);
  [[nodiscard]] bool is_built_in(std::string path) const;

  /// One degraded component for each branch with a worker that cannot start or is ejected, and one for each
  /// that fails most of its calls. The latter names the node.
  [[nodiscard]] std::vector<component_health> health_report(const std::string& node) const;
  /// Returns an error if the program has services, and none has a worker that can start.
  [[nodiscard]] error check_readiness() const;
  [[nodiscard]] std::vector<branch> branches() const;

 private:
  mutable std::mutex lock_;
  std::vector<branch> branches_;
  lazy_pruner pruner_;
  std::set<std::string> built_in_;
};

}  // namespace troupe::detail
