#include "runtime/service/process/process_driver.hpp"

#include <troupe/module/actor_base.hpp>
#include <troupe/module/external_request.hpp>
#include <troupe/support/private_text.hpp>
#include <troupe/support/text.hpp>

#include <csignal>

namespace troupe::detail {
namespace {

using isolation::child_watch;

constexpr duration max_process_turn = std::chrono::microseconds(200);
// For a quicker answer, a wait within the turn costs less than the monitor's thread and a message.
constexpr duration max_quick_answer = std::chrono::microseconds(100);
constexpr duration busy_check_period = std::chrono::milliseconds(10);
constexpr duration idle_check_period = std::chrono::milliseconds(250);
constexpr duration last_words_time = std::chrono::milliseconds(100);
constexpr duration default_process_start = std::chrono::milliseconds(9900);  // `add` waits 10 s
constexpr duration min_process_life = std::chrono::seconds(1);
constexpr int max_exchanges = 8;
constexpr int max_last_reads = 16;

time_point steady_now() { return std::chrono::steady_clock::now(); }

posted_function while_alive(const std::weak_ptr<void>& lifetime, std::function<void()> function) {
  return {[lifetime, function = std::move(function)] {
    if (!lifetime.expired()) function();
  }};
}

process_relay::poster poster_of(caf::actor_addr worker, const std::weak_ptr<void>& lifetime) {
  return [worker = std::move(worker), lifetime](std::function<void()> function) {
    const auto alive = caf::actor_cast<caf::strong_actor_ptr>(worker);
    if (!alive) return;
    alive->enqueue(caf::make_mailbox_element(nullptr, caf::make_message_id(), {},
                                             while_alive(lifetime, std::move(function))),
                   current_unit(*alive->home_system));
  };
}

}  // namespace

process_driver::process_driver(handle::pointer self, std::shared_ptr<process_heir> heir,
                               std::shared_ptr<worker_queue> queue, duration pause)
    : self_(self),
      heir_(std::move(heir)),
      service_(heir_->service->parts),
      queue_(std::move(queue)),
      pause_(pause),
      post_(poster_of(self->address(), lifetime_)),
      requests_(service_, *queue_, post_, unsent_, heir_->failures),
      relay_(service_, queue_->path, post_, unsent_, requests_),
      reader_(service_.start.max_message_bytes),
      watch_({.max_memory_bytes = service_.options.isolation.max_memory_bytes,
              .max_run_time = service_.options.isolation.max_run_time,
              .hang_time = service_.options.hang_time,
              .default_deadline = service_.start.default_deadline}),
      phase_start_(steady_now()) {
  post_([this] { tick(); });  // An actor cannot quit before it has its behaviour.
}

// A process that is stopped may yet begin any of its requests.
process_driver::~process_driver() {
  requests_.give_back(UINT64_MAX);
  heir_->service->dispose(std::move(process_), stop_grace);
}

void process_driver::start_process() {
  phase_ = phase::starting;
  phase_start_ = steady_now();
  try {
    process_ = heir_->service->take_process(queue_->path);
    if (std::exchange(heir_->has_had_process, true)) service_.metered->meter->count_restart();
    service_.node.processes->monitor.watch(
        *process_, [this, post = post_](int source) { post([this, source] { notice(source); }); });
  } catch (const std::exception& failure) {
    end({concat({"could not be started: ", failure.what()})});
  }
}

void process_driver::pause_process(duration time) {
  ::kill(process_->pid(), SIGSTOP);
  const auto resume = [this] {
    if (process_) ::kill(process_->pid(), SIGCONT);
    requests_.note_resumed();
  };
  post_after(time, resume);
}

void process_driver::post_after(duration delay, std::function<void()> function) {
  self_->delayed_send(self_, delay, while_alive(lifetime_, std::move(function)));
}

void process_driver::take_turn(const std::function<void()>& step) {
  try {
    if (step) step();
    const time_point turn_end = steady_now() + max_process_turn;
    while (phase_ != phase::ended) {
      exchange();
      if (!awaits_response(turn_end)) break;
    }
  } catch (const isolation::protocol_error& violation) {
    // The process has gone on since, so its page says nothing about the cause.
    reads_socket_ = false;
    end({violation.what(), requests_.oldest()});
  }
  if (phase_ != phase::ended) set_alarms();
}

void process_driver::exchange() {
  for (int round = 0;; ++round) {
    queue_->through = requests_.through(phase_ == phase::serving);
    service_.calls->exchange(*queue_, false);
    const bool has_taken = requests_.take();
    const bool can_write_more = write_socket();
    if (!has_taken && !can_write_more && queue_->reports.empty()) return;
    if (round == max_exchanges) return wake(*self_);
  }
}

bool process_driver::write_socket() {
  const bool serves = phase_ == phase::serving;
  if (serves) requests_.write(steady_now());
  if (const duration time = requests_.take_pause(); time > duration{0}) pause_process(time);
  if (process_ && !unsent_.empty()) {
    sent_bytes_ += process_->write(std::string_view(unsent_).substr(sent_bytes_));
    last_write_ = steady_now();
    if (sent_bytes_ >= unsent_.size() / 2) unsent_.erase(0, std::exchange(sent_bytes_, 0));
    if (unsent_.empty()) relay_.note_all_sent();
  }
  return serves && unsent_.empty() && requests_.has_waiting();
}

bool process_driver::awaits_response(time_point turn_end) {
  if (relay_.has_open_calls()) is_quick_ = false;  // Their workers may need this thread.
  if (!is_quick_ || phase_ != phase::serving || requests_.size() == 0) return false;
  if (steady_now() >= turn_end) {
    wake(*self_);
    return false;
  }
  is_quick_ = isolation::wait_for_input(process_->socket(), max_quick_answer);
  return is_quick_ && read_socket();
}

void process_driver::notice(int source) {
  if (source == process_->socket()) {
    is_socket_armed_ = false;
    read_socket();
  } else if (source == process_->output()) {
    if (read_output()) service_.node.processes->monitor.arm(source);
  } else if (const std::optional<std::string> reason = process_->end_reason()) {
    process_->kill_group();
    const isolation::child_status status = process_->status();
    for (int reads = 0; reads < max_last_reads && read_socket();) ++reads;
    end(cause_.value_or(child_watch::verdict{*reason, requests_.sample(status).status.running}));
  } else {
    service_.node.processes->monitor.arm(source);
  }
}

bool process_driver::read_socket() {
  if (!reads_socket_) return false;
  const std::optional<std::string_view> bytes = isolation::read_some(process_->socket());
  if (!bytes) {
    reads_socket_ = false;
    if (phase_ != phase::ending) phase_start_ = steady_now();
    phase_ = phase::ending;
    return false;
  }
  if (bytes->empty()) return false;
  last_read_ = steady_now();
  is_quick_ = last_read_ - last_write_ < max_quick_answer;
  reader_.append(*bytes);
  for (std::optional<isolation::frame> arrived; reads_socket_ && (arrived = reader_.next());)
    accept(*arrived);
  return true;
}

void process_driver::accept(const isolation::frame& arrived) {
  using isolation::frame_kind;
  switch (arrived.kind) {
    case frame_kind::chunk:
    case frame_kind::response:
    case frame_kind::error:
      ++frames_;
      requests_.answer(arrived, last_read_);
      return continue_start();
    case frame_kind::hello: return accept_hello(arrived);
    case frame_kind::crash:
      return end({"failed: " + as_private(reported_text(
                                   isolation::read_body<isolation::crash_message>(arrived).reason)),
                  arrived.id});
    case frame_kind::cancel:
    case frame_kind::log:
    case frame_kind::metric:
    case frame_kind::span: return relay_.accept(arrived);
    case frame_kind::call:
      calls_at_start_ = calls_at_start_ || !has_said_hello_;
      return relay_.accept(arrived);
    case frame_kind::start:
    case frame_kind::request:
    case frame_kind::credit:
    case frame_kind::batch: break;
  }
  throw isolation::protocol_error("has sent a frame that only a node sends");
}

void process_driver::accept_hello(const isolation::frame& arrived) {
  if (has_said_hello_) throw isolation::protocol_error("has sent a second hello");
  const auto hello = isolation::read_body<isolation::hello_message>(arrived);
  const std::string objection = heir_->service->objection_to(hello);
  if (!objection.empty()) throw isolation::protocol_error(objection);
  if (phase_ != phase::starting) return;
  has_said_hello_ = true;
  requests_.note_abilities(hello);
  if (service_.command->on_hello) service_.command->on_hello(hello);
  continue_start();
}

void process_driver::continue_start() {
  if (phase_ == phase::starting && !requests_.warm_up(end_of_start())) begin_serving();
}

time_point process_driver::end_of_start() const {
  const duration time = service_.options.start_time > duration{0} ? service_.options.start_time
                                                                  : default_process_start;
  return deadline_after(phase_start_,
                        time - std::min(last_words_time + 2 * busy_check_period, time / 4));
}

void process_driver::begin_serving() {
  has_served_ = true;
  requests_.note_hello();
  service_.metered->meter->note_ready(process_->pid());
  phase_ = phase::serving;
  hello_time_ = steady_now();
  queue_->is_ejected = false;
  service_.starts->note_success(queue_->path);
  service_.calls->announce(*queue_,
                           service_.options.blocking ? placement::detached : placement::pool);
  service_.calls->exchange(*queue_, true);
  heir_->service->count_hello();
  service_.log.debug("worker_process_ready",
                     {{"worker", queue_->path}, {"pid", std::to_string(process_->pid())}});
}

// Returns whether more may come.
bool process_driver::read_output() {
  const std::optional<std::string_view> bytes = isolation::read_some(process_->output());
  if (bytes) relay_.add_output(*bytes, steady_now());
  return bytes.has_value();
}

void process_driver::tick() {
  const time_point now = steady_now();
  const duration age = now - phase_start_;
  if (phase_ == phase::pausing) return age >= pause_ ? start_process() : void();
  if (phase_ == phase::ending) {
    if (age < last_words_time) return;
    return end(cause_.value_or(child_watch::verdict{
        process_->end_reason().value_or("closed its socket"), process_->status().running}));
  }
  service_.node.processes->meters.sweep(now);
  if (now >= next_output_report_) {
    relay_.report_dropped_output();
    next_output_report_ = now + std::chrono::seconds(1);
  }
  const isolation::child_status status = process_->status();
  read_socket();  // The thread may have been held, and no process is blamed for that.
  if (phase_ == phase::ending || phase_ == phase::ended) return;
  if (reader_.pending_bytes() == 0) requests_.observe(status, now);
  requests_.expire(status, now);
  check(status, now);
}

void process_driver::check(const isolation::child_status& status, time_point now) {
  const bool serves = phase_ == phase::serving;
  child_watch::sample seen = serves ? requests_.sample(status) : child_watch::sample{};
  seen.has_half_frame = serves && reader_.pending_bytes() > 0;
  seen.frames = frames_;
  if (service_.options.isolation.max_memory_bytes > 0)
    seen.resident_bytes = process_->resident_bytes();
  if (auto cause = watch_.check(seen, now)) return begin_end(*std::move(cause));
  if (!serves && now >= end_of_start()) {
    if (!has_said_hello_) return begin_end({"sent no hello within start_time"});
    service_.log.warn("worker_warm_up_failed",
                      {{"worker", queue_->path}, {"reason", "start_time is over"}});
    return begin_serving();
  }
  // A start takes processor time, which the requests that have waited for this worker need first.
  if (serves && (!std::exchange(has_added_spares_, true) || heir_->service->claim_refill()))
    add_spares();
}

void process_driver::add_spares() try {
  // Nobody reads the socket of a spare, so its calls would time out.
  if (calls_at_start_ && service_.options.isolation.spares > 0)
    throw std::runtime_error("its constructor calls a service; set isolation.spares to 0");
  heir_->service->add_spares();
} catch (const std::exception& failure) {
  service_.log.warn("spare_not_started", {{"worker", queue_->path}, {"reason", failure.what()}});
}

// The socket of a quick process stays unarmed between its requests, until the next tick.
void process_driver::set_alarms() {
  const time_point now = steady_now();
  const bool is_busy = phase_ != phase::serving || requests_.size() > 0 || !has_added_spares_ ||
                       now - last_write_ < busy_check_period;
  const bool needs_notice =
      !is_quick_ || phase_ != phase::serving || now - last_write_ >= max_process_turn;
  if (process_ && reads_socket_ && ((needs_notice && !is_socket_armed_) || !unsent_.empty())) {
    service_.node.processes->monitor.arm(process_->socket(), !unsent_.empty());
    is_socket_armed_ = true;
  }
  const time_point due = phase_ == phase::pausing
                             ? phase_start_ + pause_
                             : now + (is_busy ? busy_check_period : idle_check_period);
  if (const auto delay = alarm_.set(due, now, std::chrono::milliseconds(1))) {
    post_after(*delay, [this] {
      static_cast<void>(alarm_.rang(steady_now()));
      tick();
    });
  }
}

void process_driver::begin_end(child_watch::verdict cause) {
  cause_ = std::move(cause);
  phase_ = phase::ending;
  phase_start_ = steady_now();
  process_->abort();
  service_.calls->retire(*queue_);
}

void process_driver::end(const child_watch::verdict& cause) {
  if (std::exchange(phase_, phase::ended) == phase::ended) return;
  reads_socket_ = false;
  if (process_) read_output();
  relay_.report_dropped_output();
  std::string reason = concat({"its process ", cause.reason});
  if (reader_.pending_bytes() > 0 && process_->end_reason()) reason += ", within a frame";
  if (has_said_hello_ && !has_served_) reason += ", so a request to warm it up has failed";
  const std::string output = reported_text(relay_.last_output());
  service_.log.error("worker_process_ended",
                     {{"worker", queue_->path},
                      {"pid", process_ ? std::to_string(process_->pid()) : std::string()},
                      {"reason", reason},
                      {"stack", process_ ? reported_text(process_->stack()) : std::string()},
                      {"output", output}},
                     requests_.ids_of(cause.culprit));
  if (!has_said_hello_ && !service_.command->executable)
    reason += "; it runs main again, which must reach this add (docs/guides/isolation.md)";
  service_.metered->meter->count_crash(requests_.cause_of(cause.culprit));
  note_start(reason, output);
  service_.calls->retire(*queue_);
  self_->quit(requests_.lose(cause.culprit, process_ ? process_->status().begun : 0, reason));
  heir_->service->dispose(std::move(process_), duration{0});
}

// A process that ends soon without a request would otherwise be started again and again without a pause.
void process_driver::note_start(const std::string& reason, const std::string& output) {
  const bool has_failed =
      !has_served_ || (!requests_.has_sent_any() && steady_now() - hello_time_ < min_process_life);
  heir_->failed_starts = has_failed ? heir_->failed_starts + 1 : 0;
  heir_->last_failure = reason;  // Callers get it, and must not see what a process prints.
  if (!has_served_ || heir_->failed_starts > 1) service_.starts->note_failure(queue_->path, reason);
  if (has_served_) return;
  heir_->service->drop_spares();
  service_.started->set(
      {errc::crashed,
       output.empty() ? reason : concat({reason, "; its last output: ", as_private(output)})});
}

}  // namespace troupe::detail
