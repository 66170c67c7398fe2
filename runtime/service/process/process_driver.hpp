#pragma once

#include <troupe/module/alarm.hpp>

#include <memory>
#include <optional>
#include <string>

#include "runtime/service/process/process_requests.hpp"

namespace troupe::detail {

/// What the incarnations of a worker hand on.
struct process_heir {
  std::shared_ptr<process_service> service = {};
  std::uint32_t failed_starts = 0;  // in a row
  std::string last_failure = {};
  failure_streak failures = {};
  bool has_had_process = false;
};

/// Starts one process for a worker's actor, passes its requests on, and watches it. If the process fails, it ends
/// that actor.
///
///   pausing --> starting --ready--> serving --> ending --the process is gone, or 100 ms--> crash
///                   |                              ^
///                   +------------------------------+
///
/// The router learns of it only after the hello and the warm-up, so that no request waits for a start while another worker is free.
/// It runs on the shared threads, and the `process_monitor` wakes it.
class process_driver {
 public:
  using handle = caf::typed_actor<caf::reacts_to<wake_atom>, caf::reacts_to<posted_function>>;
  static constexpr duration stop_grace =
      std::chrono::seconds(1);  // for a process to exit by itself

  /// The process starts after `pause`.
  process_driver(handle::pointer self, std::shared_ptr<process_heir> heir,
                 std::shared_ptr<worker_queue> queue, duration pause);
  ~process_driver();
  process_driver(const process_driver&) = delete;
  process_driver& operator=(const process_driver&) = delete;

  /// Runs `step`, and then passes on whatever is ready.
  void take_turn(const std::function<void()>& step);
  [[nodiscard]] std::size_t open_requests() const noexcept { return requests_.size(); }
  [[nodiscard]] std::uint64_t taken_attempts() const noexcept { return requests_.taken(); }
  [[nodiscard]] bool is_idle() const noexcept {
    return phase_ == phase::serving && open_requests() == 0 && queue_->reports.empty();
  }
  [[nodiscard]] time_point hello_time() const noexcept { return hello_time_; }

 private:
  enum class phase : std::uint8_t { pausing, starting, serving, ending, ended };

  void start_process();
  void pause_process(duration time);
  void post_after(duration delay, std::function<void()> function);
  void exchange();
  /// Returns whether more could be written at once.
  bool write_socket();
  bool awaits_response(time_point turn_end);
  void notice(int source);
  /// Returns whether anything has come.
  bool read_socket();
  void accept(const isolation::frame& arrived);
  void accept_hello(const isolation::frame& arrived);
  void continue_start();
  void begin_serving();
  /// The cause of a failed start should be known before `add` gives up.
  [[nodiscard]] time_point end_of_start() const;
  bool read_output();
  void tick();
  void check(const isolation::child_status& status, time_point now);
  void add_spares();
  void set_alarms();
  /// Gives the process a moment to leave its stack or its status.
  void begin_end(isolation::child_watch::verdict cause);
  void end(const isolation::child_watch::verdict& cause);
  void note_start(const std::string& reason, const std::string& output);

  handle::pointer self_;
  const std::shared_ptr<process_heir> heir_;
  const process_service::setup& service_;
  const std::shared_ptr<worker_queue> queue_;
  const duration pause_;
  // What this driver has posted is dropped once it is gone.
  const std::shared_ptr<void> lifetime_ = std::make_shared<bool>();
  const process_relay::poster post_;
  std::string unsent_;
  std::size_t sent_bytes_ = 0;  // of `unsent_`
  process_requests requests_;
  process_relay relay_;
  isolation::frame_reader reader_;
  isolation::child_watch watch_;
  std::unique_ptr<isolation::child_process> process_;
  phase phase_ = phase::pausing;
  time_point phase_start_;
  std::optional<isolation::child_watch::verdict> cause_;  // of its end, unless that is its own
  std::uint64_t frames_ = 0;
  time_point hello_time_;
  time_point last_write_;
  time_point last_read_;
  time_point next_output_report_;
  bool reads_socket_ = true;
  bool is_socket_armed_ = true;
  bool has_said_hello_ = false;
  bool has_served_ = false;
  bool has_added_spares_ = false;
  bool calls_at_start_ = false;
  bool is_quick_ = false;  // Its last answer came so soon that it pays to wait for the next.
  alarm alarm_;
};

}  // namespace troupe::detail
