#pragma once

#include <troupe/error.hpp>

#include <functional>
#include <mutex>
#include <set>

namespace troupe::detection {

class flow_stream;

/// The streams that exist now, for exports and erasures. Thread-safe.
class stream_list {
 public:
  void add(flow_stream& stream) {
    const std::lock_guard hold(lock_);
    streams_.insert(&stream);
  }
  void remove(flow_stream& stream) {
    const std::lock_guard hold(lock_);
    streams_.erase(&stream);
  }
  /// Stops at the first error. No stream ends meanwhile.
  [[nodiscard]] error for_each(const std::function<error(flow_stream&)>& visit) {
    const std::lock_guard hold(lock_);
    for (flow_stream* stream : streams_)
      if (error problem = visit(*stream)) return problem;
    return {};
  }

 private:
  // A lock, because the threads of NetFlow and Kafka own the streams, and none may end during an erasure.
  std::mutex lock_;
  std::set<flow_stream*> streams_;
};

}  // namespace troupe::detection
