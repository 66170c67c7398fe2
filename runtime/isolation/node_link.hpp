#pragma once

#include <condition_variable>
#include <deque>
#include <functional>
#include <map>
#include <mutex>
#include <stop_token>
#include <string>
#include <thread>
#include <variant>
#include <vector>

#include "runtime/isolation/child_process.hpp"
#include "runtime/isolation/frames.hpp"

namespace troupe::isolation {

struct incoming_request {
  std::uint64_t number = 0;  // the id of its frame
  time_point deadline = {};
  log_context ids = {};
  detail::shared_attributes attributes = {};
  process_fault fault = process_fault::none;
  bool has_reader = false;  // of a stream
  std::string payload = {};
};

struct posted_work {
  std::uint64_t number = 0;  // of the request that it belongs to, or 0
  std::function<void()> call = {};
};

using child_work = std::variant<incoming_request, std::vector<incoming_request>, posted_work>;

/// The side of a worker process that faces its node. The thread that makes it *serves*: it reads and writes between
/// two requests. While a handler runs, a second thread does that every 2 ms, so that cancellations arrive and
/// finished responses leave. It lives as long as the process. Thread-safe.
class node_link {
 public:
  using answer_handler = std::move_only_function<void(result<std::string>)>;

  /// Waits for `start`, and makes fatal signals write a stack. Throws std::runtime_error.
  node_link();

  [[nodiscard]] const start_message& start() const noexcept { return start_; }
  /// Is signalled when the node has closed the socket.
  [[nodiscard]] std::stop_token closed() const noexcept { return closed_.get_token(); }

  /// The frame leaves with the next `flush`.
  template <class Message>
  void send(std::uint64_t id, const Message& message) {
    const std::lock_guard hold(write_lock_);
    append_frame(unsent_, id, message);
  }
  void flush();
  void post(posted_work work);
  /// `done` runs on whichever thread reads the answer. Returns the id of the call.
  std::uint64_t call(const call_message& message, answer_handler done);
  /// `on_credit` is called as soon as the request may send a further chunk. Returns false if it may send none now.
  [[nodiscard]] bool send_chunk(std::uint64_t number, std::string_view payload,
                                const std::function<void()>& on_credit);
  /// Reads for a millisecond at most, for a thread that waits for an answer.
  void read_briefly();

  // For the serving thread.
  /// Waits until there is work, the socket is closed, or `until` has come.
  [[nodiscard]] std::deque<child_work> take_work(time_point until);
  void forget_request(std::uint64_t number);
  void mark_running(std::uint64_t number);
  void mark_begun(std::uint64_t number);

 private:
  struct stream_credit {
    std::uint32_t chunks = 0;
    std::function<void()> waiter = {};
  };

  void read();
  void accept(const frame& arrived, std::vector<std::move_only_function<void()>>& notices);
  void accept_request(const frame& arrived);
  void accept_credit(const frame& arrived, std::vector<std::move_only_function<void()>>& notices);
  void help();

  status_page& page_;
  const descriptor bell_;
  start_message start_;
  std::stop_source closed_;

  std::mutex write_lock_;
  std::string unsent_;

  std::mutex lock_;  // of all that follows
  frame_reader reader_{0};
  std::deque<child_work> work_;
  std::vector<incoming_request> batch_;  // until it has `batch_size_` requests
  std::size_t batch_size_ = 0;
  std::map<std::uint64_t, std::stop_source> cancellations_;
  std::map<std::uint64_t, stream_credit> credits_;
  std::map<std::uint64_t, answer_handler> calls_;
  std::uint64_t last_call_ = 0;
  bool is_waiting_ = false;  // The serving thread reads.
  bool helper_sleeps_ = false;
  std::condition_variable helper_needed_;
};

/// Does to this process what `fault` says.
void suffer(process_fault fault);

}  // namespace troupe::isolation
