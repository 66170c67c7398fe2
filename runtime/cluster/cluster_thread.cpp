#include "runtime/cluster/cluster_thread.hpp"

#include <caf/detail/set_thread_name.hpp>

#include <future>

namespace troupe::cluster {

void cluster_thread::start() {
  supervisor_ = loop_.make_supervisor();
  std::promise<void> started;
  const std::future<void> has_started = started.get_future();
  thread_ = std::thread([this, started = std::move(started)]() mutable {
    caf::detail::set_thread_name("troupe.cluster");
    system_.thread_started();
    loop_.thread_id(std::this_thread::get_id());
    started.set_value();
    loop_.run();
    system_.thread_terminates();
  });
  has_started.wait();
}

void cluster_thread::stop() {
  supervisor_.reset();
  thread_.join();
}

}  // namespace troupe::cluster
