#pragma once

#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <thread>
#include <vector>

#include "runtime/isolation/child_process.hpp"

namespace troupe::isolation {

/// The one thread of a node that waits for its worker processes, because no actor may: for their descriptors, and
/// for their ends. It reads nothing, and starts with the first process. Thread-safe.
class process_monitor {
 public:
  /// Is called on the monitor's thread with the descriptor that is ready, perhaps without cause. It must not block.
  using listener = std::function<void(int source)>;

  process_monitor() = default;
  ~process_monitor() { stop(); }
  process_monitor(const process_monitor&) = delete;
  process_monitor& operator=(const process_monitor&) = delete;

  /// Arms the three descriptors of the process. Throws std::system_error.
  void watch(const child_process& child, const listener& notify);
  /// Asks for one more notice.
  void arm(int source, bool also_for_writing = false) const;
  /// Closes the socket of the process, kills its group when it has ended or `grace` is over, and reaps it.
  void dispose(std::unique_ptr<child_process> child, duration grace);
  /// Waits until the processes of `dispose` are gone. That function blocks from then on.
  void stop();

 private:
  struct ending_child {
    std::unique_ptr<child_process> process;
    time_point kill_time;
  };

  void start();
  void ring() const;
  void run();
  /// Returns whether the thread is still needed.
  bool reap(int& timeout_ms);

  std::mutex lock_;
  descriptor events_;
  descriptor bell_;
  std::map<int, listener> listeners_;
  std::vector<ending_child> ending_;
  bool is_stopping_ = false;
  std::thread thread_;
};

}  // namespace troupe::isolation
