#pragma once

#include <troupe/ids.hpp>
#include <troupe/interface.hpp>

#include <caf/fwd.hpp>

#include <memory>
#include <mutex>
#include <span>
#include <thread>
#include <unordered_map>

namespace troupe::cluster {

/// A thread that waits for some sockets of a cluster. It runs no code of the program, so no load on the pool delays a heartbeat.
/// Thread-safe. It has a mutex because it cannot wait for messages.
class link_thread {
 public:
  class watcher : public interface {
   public:
    /// `events` are those of epoll, and may be spurious. `buffer` is for reading. It must not throw.
    virtual void handle(std::uint32_t events, std::span<char> buffer) = 0;
    /// The thread has ended.
    virtual void release() = 0;
  };

  /// It stays awake for `poll_time` after an event. Throws std::system_error.
  link_thread(caf::actor_system& system, duration poll_time);
  ~link_thread();
  link_thread(const link_thread&) = delete;
  link_thread& operator=(const link_thread&) = delete;

  /// Returns false, and sets `errno`, if the kernel has no room.
  [[nodiscard]] bool add(int descriptor, std::uint32_t events, std::shared_ptr<watcher> target);
  void change(int descriptor, std::uint32_t events) const;
  /// To be called by its watcher, before that closes it.
  void remove(int descriptor);

 private:
  struct descriptor_owner {
    explicit descriptor_owner(int opened);
    ~descriptor_owner();
    descriptor_owner(const descriptor_owner&) = delete;
    descriptor_owner& operator=(const descriptor_owner&) = delete;

    const int number;
  };

  void run(duration poll_time);
  [[nodiscard]] std::shared_ptr<watcher> find(int descriptor);

  const descriptor_owner epoll_;
  const descriptor_owner stop_;  // an eventfd
  std::mutex lock_;
  std::unordered_map<int, std::shared_ptr<watcher>> watchers_;
  std::thread thread_;
};

}  // namespace troupe::cluster
