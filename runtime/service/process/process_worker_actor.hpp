#pragma once

#include <troupe/module/alarm.hpp>
#include <troupe/module/held_resources.hpp>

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
};

/// One worker of an isolated service. It owns one process and ends with it.
///
///   pausing --> starting --hello--> serving --> ending --the process is gone, or 100 ms--> crash
///   (after a        |                              ^
///   failed start)   +------------------------------+
///
/// The router learns of it only at the hello, so that no request waits for a start while another worker is free.
/// It runs on the shared threads, and the `process_monitor` wakes it.
class process_worker_state {
 public:
  using handle = caf::typed_actor<caf::reacts_to<wake_atom>, caf::reacts_to<posted_function>,
                                  caf::reacts_to<tick_atom>>;
  static constexpr const char* name = "process_worker";
  static constexpr duration stop_grace =
      std::chrono::seconds(1);  // for a process to exit by itself

  process_worker_state(handle::pointer self, std::shared_ptr<process_heir> heir,
                       const worker_context& context);
  ~process_worker_state();
  process_worker_state(const process_worker_state&) = delete;
  process_worker_state& operator=(const process_worker_state&) = delete;

  handle::behavior_type make_behavior();
  void list_held(held_resources& held) const { held.add("requests", requests_.size()); }

 private:
  enum class phase : std::uint8_t { pausing, starting, serving, ending, ended };

  void start_process();
  void pause_process(duration time);
  /// Runs `step`, and then passes on whatever is ready.
  void take_turn(const std::function<void()>& step);
  void exchange();
  /// Returns whether more could be written at once.
  bool write_socket();
  bool awaits_response(time_point turn_end);
  void notice(int source);
  /// Returns whether anything has come.
  bool read_socket();
  void accept(const isolation::frame& arrived);
  void accept_hello(const isolation::frame& arrived);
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
  time_point next_output_report_;
  bool reads_socket_ = true;
  bool is_socket_armed_ = true;
  bool has_said_hello_ = false;
  bool has_added_spares_ = false;
  bool calls_at_start_ = false;
  bool is_quick_ = false;  // Its last answer came so soon that it pays to wait for the next.
  alarm alarm_;
};

}  // namespace troupe::detail
