#include "runtime/cluster/transport/link_thread.hpp"

#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include <array>
#include <system_error>
#include <vector>

#include "runtime/node/scheduler.hpp"

namespace troupe::cluster {
namespace {

// One busy link holds up the others for one such read.
constexpr std::size_t read_bytes = 128U << 10U;

bool control(int epoll, int operation, int descriptor, std::uint32_t events) {
  epoll_event event{.events = events, .data = {.fd = descriptor}};
  return ::epoll_ctl(epoll, operation, descriptor, &event) == 0;
}

[[noreturn]] void throw_errno() {
  throw std::system_error(errno, std::generic_category(), "the links cannot start a thread");
}

time_point end_of_polling(duration poll_time) {
  return poll_time > duration{0} ? std::chrono::steady_clock::now() + poll_time : time_point();
}

}  // namespace

link_thread::descriptor_owner::descriptor_owner(int opened) : number(opened) {
  if (opened < 0) throw_errno();
}

link_thread::descriptor_owner::~descriptor_owner() { ::close(number); }

link_thread::link_thread(caf::actor_system& system, duration poll_time)
    : epoll_(::epoll_create1(EPOLL_CLOEXEC)), stop_(::eventfd(0, EFD_CLOEXEC)) {
  if (!control(epoll_.number, EPOLL_CTL_ADD, stop_.number, EPOLLIN)) throw_errno();
  thread_ = std::thread([this, &system, poll_time] {
    detail::mark_thread_as_links(system);
    run(poll_time);
  });
}

link_thread::~link_thread() {
  ::eventfd_write(stop_.number, 1);
  thread_.join();
  for (const auto& [descriptor, target] : std::exchange(watchers_, {})) target->release();
}

bool link_thread::add(int descriptor, std::uint32_t events, std::shared_ptr<watcher> target) {
  const std::lock_guard hold(lock_);
  if (!control(epoll_.number, EPOLL_CTL_ADD, descriptor, events)) return false;
  watchers_[descriptor] = std::move(target);
  return true;
}

// For a descriptor that was added, neither this nor the next can fail.
void link_thread::change(int descriptor, std::uint32_t events) const {
  control(epoll_.number, EPOLL_CTL_MOD, descriptor, events);
}

void link_thread::remove(int descriptor) {
  control(epoll_.number, EPOLL_CTL_DEL, descriptor, 0);
  const std::lock_guard hold(lock_);
  watchers_.erase(descriptor);
}

std::shared_ptr<link_thread::watcher> link_thread::find(int descriptor) {
  const std::lock_guard hold(lock_);
  const auto found = watchers_.find(descriptor);
  return found == watchers_.end() ? nullptr : found->second;
}

void link_thread::run(duration poll_time) {
  using clock = std::chrono::steady_clock;
  std::vector<char> buffer(read_bytes);
  std::array<epoll_event, 64> events{};
  for (clock::time_point polls_until;;) {
    const bool polls = poll_time > duration{0} && clock::now() < polls_until;
    const int count = ::epoll_wait(epoll_.number, events.data(), events.size(), polls ? 0 : -1);
    if (count <= 0) {
      std::this_thread::yield();  // The threads that it waits for may need this core.
      continue;
    }
    for (const epoll_event& event : std::span(events).first(static_cast<std::size_t>(count))) {
      if (event.data.fd == stop_.number) return;
      if (const auto target = find(event.data.fd)) target->handle(event.events, buffer);
    }
    polls_until = end_of_polling(poll_time);
  }
}

}  // namespace troupe::cluster
