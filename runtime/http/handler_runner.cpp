#include "runtime/http/handler_runner.hpp"

#include <troupe/support/thread_pool.hpp>

#include <atomic>
#include <deque>
#include <map>
#include <mutex>
#include <new>
#include <shared_mutex>
#include <stdexcept>
#include <system_error>
#include <utility>

#include "runtime/grpc/server/grpc_channel.hpp"
#include "runtime/http/responses.hpp"
#include "runtime/http/stream_writer.hpp"

namespace troupe::http {

/// The threads of all executors, as one event loop uses them. Thread-safe.
class handler_runner::executors : public std::enable_shared_from_this<executors> {
 public:
  executors(std::uint32_t work_threads, loop_poster post_to_loop, const executors* sibling)
      : post_elsewhere_([post = std::move(post_to_loop)](http_executor, thread_pool::task work) {
          post(std::move(work));
        }),
        // With two threads, a handler that waits for an unresponsive actor does not hold up the next.
        unstarted_{{http_executor::metrics, 1},
                   {http_executor::status, 2},
                   {http_executor::control, 2},
                   {http_executor::work, work_threads}},
        shared_(sibling != nullptr ? sibling->shared_ : std::make_shared<shared_part>()),
        max_deferred_(64) {
    if (sibling != nullptr) shared_->has_several_loops = true;
  }

  explicit executors(task_poster post) : post_elsewhere_(std::move(post)) {}

  /// Starts the threads of an executor at its first request. Only the event loop calls it. Throws
  /// std::system_error if the system has no threads to give.
  void start(http_executor executor) {
    const auto threads = unstarted_.find(executor);
    if (threads == unstarted_.end()) return;
    const std::unique_lock hold(shared_->lock);
    if (!shared_->has_stopped) shared_->pools.try_emplace(executor, threads->second);
    unstarted_.erase(threads);
  }

  /// Does nothing after `stop`.
  void post(http_executor executor, thread_pool::task&& work,
            std::optional<std::stop_token> stop = {}) {
    std::vector<thread_pool::task> abandoned;  // they end after the lock is released
    const std::shared_lock hold(shared_->lock);
    if (shared_->has_stopped) return;
    const auto pool = shared_->pools.find(executor);
    if (pool == shared_->pools.end()) return post_elsewhere_(executor, std::move(work));
    abandoned = pool->second.post({std::move(work), std::move(stop)});
  }

  /// To wake a thread costs more than a brief handler does. So the requests of one route share a task, which
  /// leaves when the event loop has handled what is ready. Only the event loop calls it.
  void post_in_batch(const http_route& route, thread_pool::task work, std::stop_token stop) {
    std::vector<thread_pool::task> abandoned;  // they end after the lock is released
    std::unique_lock hold(batch_lock_);
    auto& [waiting, carrier] = batches_[&route];
    for (; !waiting.empty() && waiting.front().stop->stop_requested(); waiting.pop_front())
      abandoned.push_back(std::move(waiting.front().work));
    waiting.push_back({std::move(work), std::move(stop)});
    if (!carrier.expired()) return;
    const auto key = std::make_shared<const http_route*>(&route);
    carrier = key;
    hold.unlock();
    post(http_executor::event_loop, [self = shared_from_this(), key, executor = route.executor] {
      self->post(executor, [self, key] { self->run_batch(*key); });
    });
  }

  /// The event loop runs the task at its next `run_deferred`. It is woken only if too many wait.
  void defer(thread_pool::task work) {
    if (shared_->has_stopped) return;
    std::unique_lock hold(deferred_lock_);
    deferred_.push_back(std::move(work));
    if (deferred_.size() <= max_deferred_) return;
    hold.unlock();
    post(http_executor::event_loop, [self = shared_from_this()] { self->run_deferred(); });
  }

  void run_deferred() {
    std::unique_lock hold(deferred_lock_);
    std::vector<thread_pool::task> tasks = std::exchange(deferred_, {});
    hold.unlock();
    for (thread_pool::task& work : tasks) work();
  }

  /// Handlers of `http_executor::event_loop` may rely on running one at a time, however many loops there are.
  [[nodiscard]] std::unique_lock<std::mutex> take_turn(http_executor executor) {
    if (executor != http_executor::event_loop || !shared_->has_several_loops) return {};
    return std::unique_lock(shared_->turn_lock);
  }

  void stop() {
    decltype(batches_) dropped;  // Their tasks own this object.
    // The pools end after the lock is released, because their tasks may call `post`.
    std::map<http_executor, thread_pool> ending;
    const std::unique_lock hold(shared_->lock);
    ending.swap(shared_->pools);
    shared_->has_stopped = true;
    const std::lock_guard hold_batches(batch_lock_);
    dropped.swap(batches_);
  }

 private:
  /// What all event loops of a server have in common.
  struct shared_part {
    std::shared_mutex lock;
    std::atomic<bool> has_stopped = false;
    std::map<http_executor, thread_pool> pools;
    bool has_several_loops = false;  // is set before any loop runs
    std::mutex turn_lock;
  };

  struct batch {
    std::deque<thread_pool::queued_task> waiting;
    std::weak_ptr<const void> carrier;  // It expires if the task is lost for lack of memory.
  };

  void run_batch(const http_route* route) {
    std::unique_lock hold(batch_lock_);
    const auto taken = batches_.extract(route);
    hold.unlock();
    if (!taken) return;
    for (thread_pool::queued_task& next : taken.mapped().waiting) std::exchange(next.work, {})();
  }

  std::mutex batch_lock_;  // because the event loop fills a batch that a handler's thread takes
  std::map<const http_route*, batch> batches_;        // that have not begun
  task_poster post_elsewhere_;                        // for executors without a pool
  std::map<http_executor, std::uint32_t> unstarted_;  // the numbers of their threads
  const std::shared_ptr<shared_part> shared_ = std::make_shared<shared_part>();
  std::mutex deferred_lock_;  // because any thread adds the tasks that the event loop takes
  std::vector<thread_pool::task> deferred_;
  const std::size_t max_deferred_ = 0;
};

/// One request on its way through its handler.
class handler_runner::exchange final : public detail::http_exchange,
                                       public stream_writer::outlet,
                                       public std::enable_shared_from_this<exchange> {
 public:
  exchange(const handler_runner& runner, route_ptr route, http_request&& request,
           callbacks&& report, bool is_grpc)
      : executors_(runner.executors_),
        log_(runner.log_),
        route_(std::move(route)),
        ids_{request.id, request.trace},
        stop_(request.stop),
        is_grpc_(is_grpc),
        is_for_operator_(request.is_from_operator()),
        compresses_(route_->executor != http_executor::event_loop &&
                    accepts_gzip(request.header("Accept-Encoding").value_or(""))),
        request_(std::move(request)),
        report_(std::move(report)) {}

  ~exchange() override {
    if (is_delivered_) return;
    unless_memory_is_out([this] {
      if (!has_begun_ && route_->on_overload) route_->on_overload();
      if (stop_.stop_requested()) {
        deliver(error_response({errc::cancelled, "nobody waits for the response"}));
      } else {
        fail("the handler has dropped its responder");
      }
    });
  }
  exchange(const exchange&) = delete;
  exchange& operator=(const exchange&) = delete;

  void begin() {
    if (stop_.stop_requested()) return;
    has_begun_ = true;
    guard([&] { route_->handler(std::move(request_), http_responder(shared_from_this())); },
          route_->executor);
  }

  void reject_without_thread(const std::system_error& reason) {
    log_.error("http_no_thread", {{"path", route_->path}, {"reason", reason.what()}}, ids_);
    if (route_->on_overload) route_->on_overload();
    deliver(error_response({errc::overloaded, "the node cannot start a thread for this request"}));
  }

  void respond(http_response response) override {
    if (has_response_.exchange(true)) return;
    if (const auto defect = check_response(response)) return fail(defect.text);
    if (const std::string& reason = response.hidden_reason; !reason.empty())
      log_.warn("http_call_failed", {{"path", route_->path}, {"reason", reason}}, ids_);
    // Each response of each route passes here. What a service has answered is its data, and stays as it is.
    if (!route_->cancels_calls || response.status >= 400)
      filter_private_texts(response, is_for_operator_ && !route_->cancels_calls);
    if (!compresses_ || !is_compressible(response)) return deliver(std::move(response));
    resume([this, response = std::move(response)]() mutable {
      compress(response);
      deliver(std::move(response));
    });
  }

  std::shared_ptr<http_stream> stream(const http_response& head) override {
    if (is_grpc_ || !report_.streamed || has_response_.exchange(true)) return nullptr;
    if (const auto defect = check_response(head)) fail(defect.text);
    if (head.status == 204 || head.status == 304) fail("a stream needs a status that has a body");
    if (is_delivered_.exchange(true)) return nullptr;
    auto body = std::make_shared<stream_writer>(shared_from_this());
    post({response_piece::step::head, head});
    if (!head.body.empty()) body->write(head.body, {});
    return body;
  }

  void resume(std::move_only_function<void()> work) override {
    if (!work) throw std::invalid_argument("the work to resume is empty");
    executors_->post(route_->executor,
                     [self = shared_from_this(), work = std::move(work)]() mutable {
                       self->guard(work, self->route_->executor);
                     });
  }

  void when_quiet(std::move_only_function<void()> work) override {
    if (work && !is_grpc_ && report_.streamed)
      post(stream_writer::reminder(weak_from_this(), std::move(work)));
  }

  void expire_at(time_point deadline) override {
    thread_pool::task report = [weak = weak_from_this(), deadline] {
      const auto self = weak.lock();
      if (self && !self->is_complete_) self->report_.expire_at(deadline);
    };
    // A gRPC call announces its orders in this way, and those cannot wait.
    if (is_grpc_) return executors_->post(http_executor::event_loop, std::move(report));
    executors_->defer(std::move(report));
  }

 private:
  void post(response_piece&& piece) override {
    std::shared_ptr<exchange> owner = weak_from_this().lock();
    if (!owner) return;  // A stream would own it, so there is none.
    executors_->post(http_executor::event_loop,
                     [self = std::move(owner), piece = std::move(piece)]() mutable {
                       self->report_piece(std::move(piece));
                     });
  }

  // After the last piece, the id of the request may be that of the next one.
  void report_piece(response_piece&& piece) {
    is_streaming_ = is_streaming_ || piece.kind == response_piece::step::head;
    const bool is_reminder = piece.kind == response_piece::step::reminder;
    if (is_reminder && !is_delivered_) return report_.streamed(std::move(piece));
    if (is_reminder || !is_streaming_ || is_complete_) return;
    is_complete_ = piece.kind >= response_piece::step::end;
    report_.streamed(std::move(piece));
  }

  // It takes no turn, because it may run within the handler.
  void run_guarded(const std::function<void()>& work) override { guard(work, http_executor::work); }

  template <class Work>
  void guard(Work&& work, http_executor executor) {
    unless_memory_is_out([&] {
      try {
        const auto turn = executors_->take_turn(executor);
        work();
      } catch (const std::bad_alloc&) {
        log_.error("http_out_of_memory", {{"path", route_->path}}, ids_);
        deliver(error_response(out_of_memory()));
      } catch (const std::exception& thrown) {
        fail(thrown.what());
      } catch (...) {
        fail("an exception that is no std::exception");
      }
    });
  }

  // If not even an error can be made, the connection responds when its time for the handler is over.
  template <class Work>
  void unless_memory_is_out(const Work& work) {
    try {
      work();
    } catch (const std::bad_alloc&) {
      log_.error("http_out_of_memory", {}, ids_);
    }
  }

  // The reason may reveal internals, so only the log gets it.
  void fail(const std::string& reason) override {
    log_.error("http_handler_failed", {{"path", route_->path}, {"reason", reason}}, ids_);
    deliver(error_response({errc::internal, "this request met a defect; it is in the log"}));
  }

  void deliver(http_response&& response) {
    if (is_delivered_.exchange(true)) {
      if (!is_complete_) post({response_piece::step::abort});
      return;
    }
    is_complete_.store(true, std::memory_order_release);
    executors_->post(
        http_executor::event_loop,
        [done = std::move(report_.responded), response = std::move(response)] { done(response); });
  }

  const std::shared_ptr<executors> executors_;
  const logger log_;
  const route_ptr route_;
  const log_context ids_;
  const std::stop_token stop_;
  const bool is_grpc_;
  const bool is_for_operator_;
  const bool compresses_;
  http_request request_;  // until it goes to the handler
  callbacks report_;
  bool has_begun_ = false;
  std::atomic<bool> has_response_ = false;  // of the handler; it may still wait for compression
  std::atomic<bool> is_delivered_ = false;  // the response, or the head of a stream
  std::atomic<bool> is_complete_ = false;
  bool is_streaming_ = false;  // Only the event loop uses it.
};

handler_runner::handler_runner(std::uint32_t work_threads, loop_poster post_to_loop, logger log,
                               const handler_runner* sibling)
    : executors_(
          std::make_shared<executors>(work_threads, std::move(post_to_loop),
                                      sibling != nullptr ? sibling->executors_.get() : nullptr)),
      log_(std::move(log)) {}

handler_runner::handler_runner(task_poster post, logger log)
    : executors_(std::make_shared<executors>(std::move(post))), log_(std::move(log)) {}

handler_runner::~handler_runner() { executors_->stop(); }

void handler_runner::report_deadlines() { executors_->run_deferred(); }

void handler_runner::run(const route_ptr& route, http_request&& request, callbacks report) {
  auto stop = request.stop;
  const auto channel = grpc_channel::of(request);
  const bool is_inline = request.body.size() < route->inline_below_bytes && !channel;
  auto call = std::make_shared<exchange>(*this, route, std::move(request), std::move(report),
                                         channel != nullptr);
  if (route->executor == http_executor::event_loop) return call->begin();
  try {
    executors_->start(route->executor);
  } catch (const std::system_error& reason) {
    return call->reject_without_thread(reason);
  }
  if (is_inline) return call->begin();
  thread_pool::task work = [call = std::move(call)] { call->begin(); };
  if (channel && channel->call_terms().is_brief)
    return executors_->post_in_batch(*route, std::move(work), std::move(stop));
  executors_->post(route->executor, std::move(work), std::move(stop));
}

}  // namespace troupe::http
