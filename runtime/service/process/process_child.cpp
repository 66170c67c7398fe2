// What a worker process of a C++ program does once `main` has reached the `add` of its service.

#include <troupe/module/actor_base.hpp>
#include <troupe/support/text.hpp>

#include <sys/prctl.h>
#include <unistd.h>

#include <csignal>
#include <cstdio>

#include "runtime/isolation/border_codec.hpp"
#include "runtime/node/fatal_signal.hpp"
#include "runtime/service/calls/batch_job.hpp"
#include "runtime/service/process/process_child.hpp"
#include "runtime/service/worker/chunk_sink.hpp"
#include "runtime/service/worker/timer_table.hpp"
#include "runtime/telemetry/tracer.hpp"

namespace troupe::detail {
namespace {

using isolation::incoming_request;
using isolation::node_link;

constexpr duration max_response_delay = std::chrono::microseconds(50);  // to write several at once
constexpr std::size_t max_crossing_text = 16'384;

class crossing_log final : public log_sink {
 public:
  explicit crossing_log(node_link& link) : link_(link) {}

  [[nodiscard]] bool wants(log_level level) const noexcept override {
    return static_cast<std::uint8_t>(level) >= link_.start().min_log_level;
  }
  // The line leaves at once, because a crash may follow.
  // NOLINTNEXTLINE(bugprone-exception-escape): only the reading of a frame throws protocol_error
  void write(log_level level, std::string_view event, std::span<const log_field> fields,
             const log_context& context) noexcept override {
    isolation::log_message line{.level = level, .event = event.substr(0, 64), .ids = context};
    std::size_t bytes_left = max_crossing_text;
    for (const auto& [key, value] : fields.first(std::min<std::size_t>(fields.size(), 32))) {
      line.fields.emplace_back(key.substr(0, 64), std::string_view(value).substr(0, bytes_left));
      bytes_left -= line.fields.back().second.size();
    }
    link_.send(0, line);
    link_.flush();
  }

 private:
  node_link& link_;
};

std::shared_ptr<tracer> crossing_tracer(node_link& link) {
  auto traces = std::make_shared<tracer>(std::make_shared<thread_clock>(), link.start().seed,
                                         tracing::resource{});
  traces->configure({.kind = tracing::sampler_kind::all}, 0);
  traces->observe([&link](const tracing::span& ended) {
    const tracing::span_details details = ended.details ? *ended.details : tracing::span_details{};
    link.send(0, isolation::span_message{.trace = ended.trace,
                                         .parent = ended.parent,
                                         .start = time_point(ended.start),
                                         .end = time_point(ended.end),
                                         .name = ended.name(),
                                         .code = ended.code,
                                         .attributes = details.attributes,
                                         .events = details.events});
  });
  return traces;
}

// A service manager may signal all processes at once. The node then drains, and ends this one afterwards.
// SIG_IGN would pass on to the programs that a handler starts. A handler of the program stays.
void outlive_sigterm() {
  static const pid_t worker = ::getpid();
  struct sigaction action{};
  if (::sigaction(SIGTERM, nullptr, &action) != 0 || action.sa_handler != SIG_DFL) return;
  action.sa_handler = [](int signal) {
    if (::getpid() == worker) return;
    static_cast<void>(std::signal(signal, SIG_DFL));  // A fork ends as usual.
    static_cast<void>(std::raise(signal));
  };
  action.sa_flags = SA_RESTART;
  ::sigaction(SIGTERM, &action, nullptr);
}

/// Runs the one worker of this process, on the thread that has called `add`.
class child_server final : public worker_scope, public std::enable_shared_from_this<child_server> {
 public:
  child_server(node_link& link, const service_codecs& codecs)
      : worker_scope(link.start().seed, link.closed(),
                     logger(std::make_shared<crossing_log>(link))),
        link_(link),
        codecs_(isolation::border_codecs(codecs)) {
    as_caller = std::make_shared<const call_attributes>(
        call_attributes{concat({"services/", link.start().service})});
    traces = crossing_tracer(link);
  }

  [[nodiscard]] time_point now() const override { return std::chrono::steady_clock::now(); }
  void simulate_cost(duration /*cost*/) override {}
  void post(std::uint64_t open_request_key, std::function<void()> function) override {
    link_.post({open_request_key, std::move(function)});
  }
  std::uint64_t start_timer(timer_order order) override { return timers_.add(std::move(order)); }
  void cancel_timer(std::uint64_t id) override { timers_.remove(id); }
  void cancel_timers() override { timers_.clear(); }

  /// Returns when the node has closed the socket. Returns false after an exception.
  bool serve(const service_definition& definition) try {
    worker_context context{.path = concat({"services/", link_.start().service, "/workers/process-",
                                           std::to_string(link_.start().number)}),
                           .incarnation = link_.start().number,
                           .seed = link_.start().seed,
                           .stop = stop,
                           .log = log,
                           .heir = heir_,
                           .timers = worker_timers(shared_from_this())};
    std::unique_ptr<any_worker> created = definition.make_worker(context);
    worker_ = created.get();
    batch_worker_ = unpack_batches(std::move(created));
    isolation::hello_message hello{hello_of(codecs_)};
    hello.takes_batches = definition.takes_batches;
    hello.streams = true;
    link_.send(0, hello);
    while (!stop.stop_requested()) take_turn();
    batch_worker_.reset();
    return true;
  } catch (...) {
    const std::string reason = text_of(std::current_exception()).substr(0, max_crossing_text);
    link_.send(running_, isolation::crash_message{reason});
    return false;
  }

 private:
  /// The requests that one call of the handler answers.
  struct answer_target {
    std::uint64_t first = 0;
    std::vector<std::uint64_t> batch = {};  // empty for a single request
    bool is_cancellable = false;
    std::shared_ptr<chunk_sink> stream = {};
  };

  // The answer waits for its turn, so that the one of a dropped `reply` does not hide an exception.
  class late_answer final : public late_response {
   public:
    late_answer(child_server& server, answer_target target, any_value request)
        : server_(server), target_(std::move(target)), request_(std::move(request)) {}
    ~late_answer() override {
      deliver(error{errc::unavailable, "the worker dropped the request without a response"});
    }
    late_answer(const late_answer&) = delete;
    late_answer& operator=(const late_answer&) = delete;

    void deliver(any_result response) override {
      if (is_delivered_.exchange(true)) return;
      server_.post(target_.first,
                   [&server = server_, target = target_, response = std::move(response)] {
                     server.answer(target, response);
                   });
    }

   private:
    child_server& server_;
    const answer_target target_;
    const any_value request_;  // Whoever has the `reply` may still read it.
    std::atomic<bool> is_delivered_ = false;
  };

  void take_turn() {
    std::deque<isolation::child_work> all = link_.take_work(timers_.next_due());
    last_flush_ = now();
    for (isolation::child_work& work : all) {
      if (stop.stop_requested()) return;
      std::visit([this](auto& each) { run(each); }, work);
      mark(0);
    }
    for (const time_point due = now(); const auto timer = timers_.next(due); mark(0)) {
      mark(timer->open_request_key == 0 ? isolation::child_status::other_work
                                        : timer->open_request_key);
      trace_id trace = traces->new_trace_id();
      trace.position = trace_position::untraced();
      call_context context({trace.low}, trace, now() + link_.start().default_deadline,
                           shared_from_this());
      running_call call = context.as_running();
      const call_scope in_call(call);
      timer->call(context);
    }
  }

  // Returns the time. Finished responses leave before the next work if they have waited long enough.
  time_point begin(std::uint64_t number) {
    const time_point start = now();
    if (link_.start().never_repeats || start - last_flush_ > max_response_delay) {
      link_.flush();
      last_flush_ = start;
    }
    mark(number);
    return start;
  }
  void mark(std::uint64_t number) { link_.mark_running(running_ = number); }

  void run(const isolation::posted_work& work) {
    begin(work.number == 0 ? isolation::child_status::other_work : work.number);
    work.call();
  }

  void run(const incoming_request& request) {
    const time_point start = begin(request.number);
    answer_target target{.first = request.number, .is_cancellable = request.attributes != nullptr};
    std::optional<service_job> job = job_of(request, start);
    if (!job) return;
    if (request.has_reader) {
      target.stream = sink_of(request.number);
      job->attributes =
          merged(std::make_shared<const call_attributes>(call_attributes{.stream = target.stream}),
                 job->attributes);
    }
    call_handler(*worker_, *job, target);
  }

  std::shared_ptr<chunk_sink> sink_of(std::uint64_t number) {
    const auto pass_on = [this, number](const any_value& chunk, const chunk_taken& taken) -> error {
      const result<std::string> bytes =
          isolation::encode(codecs_.response, chunk, link_.start().max_message_bytes);
      if (!bytes) return bytes.error();
      if (link_.send_chunk(number, *bytes, taken)) return {};
      return {errc::internal, "the handler has sent a chunk while an earlier one still waited"};
    };
    return std::make_shared<chunk_sink>(*codecs_.response.type, pass_on,
                                        [this, number](const any_result& response) {
                                          send_answer(number, response, true);
                                          link_.flush();
                                        });
  }

  void run(const std::vector<incoming_request>& requests) {
    const time_point start = begin(requests.front().number);
    answer_target target{.first = requests.front().number, .is_cancellable = true};
    batch_job contents;
    service_job whole{};
    for (const incoming_request& request : requests) {
      std::optional<service_job> job = job_of(request, start);
      if (!job) continue;
      if (job->deadline >= whole.deadline) whole = *job;
      target.batch.push_back(request.number);
      contents.members.push_back(std::make_shared<const service_job>(*std::move(job)));
    }
    if (target.batch.empty()) return;
    if (target.batch.size() > 1)
      whole.attributes = nullptr;  // One caller must not cancel the others.
    whole.request = to_any(std::move(contents));
    call_handler(*batch_worker_, whole, target);
  }

  /// Answers the request itself if it must not run.
  std::optional<service_job> job_of(const incoming_request& request, time_point start) {
    link_.mark_begun(request.number);
    isolation::suffer(request.fault);
    any_result content = isolation::decode(codecs_.request, request.payload);
    if (or_defaults(request.attributes).cancel.stop_requested())
      content = error{errc::cancelled, "the call was cancelled"};
    if (start >= request.deadline)
      content = error{errc::deadline_exceeded, "the deadline had passed when the worker was free"};
    if (!content) {
      answer({.first = request.number, .is_cancellable = true}, content);
      return std::nullopt;
    }
    trace_id trace = request.ids.trace;
    trace.position.is_decided = true;  // Only the node samples.
    return service_job{.id = request.ids.request,
                       .trace = trace,
                       .deadline = request.deadline,
                       .request = *std::move(content),
                       .attributes = request.attributes};
  }

  void call_handler(any_worker& worker, const service_job& job, const answer_target& target) {
    call_context context(job.id, job.trace, job.deadline, shared_from_this(), job.attributes);
    context.set_open_request_key(target.first);
    running_call call{{job.id, job.trace}, traces.get()};
    const call_scope in_call(call);
    const auto later = [&] { return std::make_shared<late_answer>(*this, target, job.request); };
    if (const auto response = worker.handle(job.request, context, std::cref(later)))
      answer(target, *response);
  }

  void answer(const answer_target& target, const any_result& response) {
    if (target.stream) return target.stream->finish(response);
    if (target.batch.empty()) return send_answer(target.first, response, target.is_cancellable);
    for (std::size_t index = 0; index < target.batch.size(); ++index) {
      send_answer(target.batch[index],
                  response ? static_cast<const any_results*>(response->get())->at(index) : response,
                  target.is_cancellable);
    }
  }

  void send_answer(std::uint64_t number, const any_result& response, bool is_cancellable) {
    if (is_cancellable) link_.forget_request(number);
    const result<std::string> bytes =
        response ? isolation::encode(codecs_.response, *response, link_.start().max_message_bytes)
                 : response.error();
    if (bytes) return link_.send(number, isolation::response_message{*bytes});
    error failure = bytes.error();
    if (!failure) failure = {errc::internal, "the worker responded with an error without a code"};
    failure.text.resize(std::min(failure.text.size(), max_crossing_text));
    link_.send(number, isolation::error_message{std::move(failure)});
  }

  node_link& link_;
  const service_codecs codecs_;
  heir_slot heir_;
  timer_table timers_;
  std::unique_ptr<any_worker> batch_worker_;  // It owns `worker_`.
  any_worker* worker_ = nullptr;
  std::uint64_t running_ = 0;
  time_point last_flush_;
};

}  // namespace

std::atomic<node_link*>& link_of_this_process() noexcept {
  static std::atomic<node_link*> link = nullptr;
  return link;
}

// The process must not return into `main`, nor run the destructors of what `main` has made.
void serve_in_this_process(const service_definition& definition) {
  static_cast<void>(std::fflush(stdout));
  static_cast<void>(std::setvbuf(stdout, nullptr, _IOLBF, 0));
  ::prctl(PR_SET_NAME, definition.name.c_str());
  reserve_signal_stack();
  outlive_sigterm();
  node_link link;
  link_of_this_process() = &link;
  const auto server = std::make_shared<child_server>(link, definition.codecs);
  const bool has_stopped = server->serve(definition);
  static_cast<void>(std::fflush(nullptr));
  link.flush();
  ::_exit(has_stopped ? 0 : 1);
}

}  // namespace troupe::detail
