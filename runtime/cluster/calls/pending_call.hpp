#pragma once

#include <caf/actor_addr.hpp>

#include "actors/cluster/calls/open_call.hpp"
#include "runtime/cluster/calls/ordered_jobs.hpp"
#include "runtime/cluster/transport/recycled.hpp"
#include "runtime/service/calls/open_request_count.hpp"

namespace troupe::cluster {

/// While it exists, the replies that this thread gives to calls share jobs of the pool, as those of one read of a link do.
class reply_jobs {
 public:
  reply_jobs() noexcept : outer_(std::exchange(of_thread, this)) {}
  ~reply_jobs();
  reply_jobs(const reply_jobs&) = delete;
  reply_jobs& operator=(const reply_jobs&) = delete;

  /// Like `run_off_links`.
  static void run(std::function<void()> reply);

 private:
  void flush();

  static inline constinit thread_local reply_jobs* of_thread = nullptr;
  reply_jobs* const outer_;
  std::vector<std::function<void()>> replies_;
};

/// Gives a call of this node its reply, even if its link or the cluster's actor ends with it. One thread has it at a time.
class pending_call : public std::enable_shared_from_this<pending_call> {
 public:
  pending_call(recycled<call_request> started, std::shared_ptr<detail::open_request_count> open);
  ~pending_call();
  pending_call(const pending_call&) = delete;
  pending_call& operator=(const pending_call&) = delete;

  /// It runs code of the program.
  void complete(wire::Reply&& reply);
  /// To be called on the cluster's actor. The request then uses its token, its chunks and its reply only there.
  [[nodiscard]] call_request take_for(const caf::actor_addr& actor);

  call_request& request;  // until the actor takes it

 private:
  void complete_off_links(wire::Reply&& reply);
  void forward_cancellation(const caf::actor_addr& actor);
  void forward_chunks(const caf::actor_addr& actor);

  const recycled<call_request> owned_;
  reply_callback done_;
  std::shared_ptr<ordered_jobs> chunks_;  // null without a reader
  std::shared_ptr<detail::open_request_count> open_;
  std::unique_ptr<std::stop_callback<std::function<void()>>> on_cancel_;
};

}  // namespace troupe::cluster
