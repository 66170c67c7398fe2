#include "runtime/isolation/node_link.hpp"

#include <troupe/support/text.hpp>

#include <execinfo.h>
#include <poll.h>
#include <pthread.h>
#include <sys/eventfd.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <unistd.h>

#include <csignal>
#include <list>

namespace troupe::isolation {
namespace {

constexpr duration helper_period = std::chrono::milliseconds(2);
constexpr int max_stack_frames = 64;

status_page& map_status_page() {
  void* const page =
      ::mmap(nullptr, sizeof(status_page), PROT_READ | PROT_WRITE, MAP_SHARED, page_descriptor, 0);
  if (page == MAP_FAILED)
    throw std::runtime_error("TROUPE_WORKER is set, but no node has started this process");
  // A copy that a handler forks must not speak for the worker.
  ::madvise(page, sizeof(status_page), MADV_DONTFORK);
  ::pthread_atfork(nullptr, nullptr, [] {
    static constinit bool is_closed = false;  // The numbers may be in use again at a second fork.
    if (std::exchange(is_closed, true)) return;
    ::close(socket_descriptor);
    ::close(page_descriptor);
  });
  return *static_cast<status_page*>(page);
}

void write_stack(int signal) {
  std::array<void*, max_stack_frames> frames{};
  constexpr int own_frames = 2;  // this function, and the return from the signal
  const int count = ::backtrace(frames.data(), max_stack_frames);
  if (count > own_frames)
    ::backtrace_symbols_fd(&frames[own_frames], count - own_frames, page_descriptor);
  static_cast<void>(std::raise(signal));  // The handler was reset, so this ends the process.
}

// A handler of the program or of a sanitizer stays.
void write_stacks_on_fatal_signals() {
  void* first_frame = nullptr;
  ::backtrace(&first_frame, 1);  // It loads a library, which a signal handler must not.
  for (const int signal : {SIGSEGV, SIGBUS, SIGFPE, SIGILL, SIGABRT, SIGTRAP}) {
    struct sigaction action{};
    if (::sigaction(signal, nullptr, &action) != 0 || action.sa_handler != SIG_DFL) continue;
    action.sa_handler = write_stack;
    action.sa_flags = static_cast<int>(SA_ONSTACK | SA_RESETHAND);
    ::sigaction(signal, &action, nullptr);
  }
}

}  // namespace

node_link::node_link()
    : page_(map_status_page()), bell_(::eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK), "eventfd") {
  std::optional<frame> first;
  while (!(first = reader_.next())) {
    const std::optional<std::string_view> bytes = read_some(socket_descriptor);
    if (!bytes) throw std::runtime_error("the node has closed the socket");
    reader_.append(*bytes);
  }
  start_ = read_body<start_message>(*first);
  reader_.set_limit(start_.max_message_bytes);
  write_stacks_on_fatal_signals();
  std::thread([this] { help(); }).detach();
}

// The node always reads, so this blocks only for a moment.
void node_link::flush() {
  const std::lock_guard hold(write_lock_);
  for (std::string_view rest = unsent_; !rest.empty();) {
    const ssize_t count = ::send(socket_descriptor, rest.data(), rest.size(), MSG_NOSIGNAL);
    if (count < 0 && errno != EINTR) break;  // The next read finds the socket closed.
    rest.remove_prefix(static_cast<std::size_t>(std::max<ssize_t>(count, 0)));
  }
  unsent_.clear();
}

void node_link::post(posted_work work) {
  const std::lock_guard hold(lock_);
  work_.emplace_back(std::move(work));
  if (is_waiting_) ::eventfd_write(bell_.get(), 1);
}

std::uint64_t node_link::call(const call_message& message, answer_handler done) {
  std::unique_lock hold(lock_);
  const std::uint64_t id = ++last_call_;
  calls_.emplace(id, std::move(done));
  hold.unlock();
  send(id, message);
  flush();
  return id;
}

bool node_link::send_chunk(std::uint64_t number, std::string_view payload,
                           const std::function<void()>& on_credit) {
  std::unique_lock hold(lock_);
  const auto found = credits_.find(number);
  if (found == credits_.end() || found->second.chunks == 0) return false;
  const bool has_more = --found->second.chunks > 0;
  if (!has_more) found->second.waiter = on_credit;
  hold.unlock();
  send(number, chunk_message{payload});
  flush();
  has_more ? on_credit() : read();
  return true;
}

void node_link::read_briefly() {
  if (wait_for_input(socket_descriptor, std::chrono::milliseconds(1))) read();
}

std::deque<child_work> node_link::take_work(time_point until) {
  flush();
  std::unique_lock hold(lock_);
  is_waiting_ = work_.empty() && !closed_.stop_requested();
  const auto time_left = std::chrono::ceil<std::chrono::milliseconds>(
      std::clamp<duration>(until - std::chrono::steady_clock::now(), {}, std::chrono::hours(1)));
  const int timeout = until == time_point::max() ? -1 : static_cast<int>(time_left.count());
  const bool waits = is_waiting_;
  hold.unlock();
  std::array<pollfd, 2> sources{{{socket_descriptor, POLLIN, 0}, {bell_.get(), POLLIN, 0}}};
  ::poll(sources.data(), sources.size(), waits ? timeout : 0);
  if (eventfd_t rings = 0; sources[1].revents != 0) ::eventfd_read(bell_.get(), &rings);
  hold.lock();
  is_waiting_ = false;
  if (std::exchange(helper_sleeps_, false)) helper_needed_.notify_one();
  hold.unlock();
  if (sources[0].revents != 0) read();
  hold.lock();
  return std::exchange(work_, {});
}

void node_link::forget_request(std::uint64_t number) {
  std::unique_lock hold(lock_);
  cancellations_.erase(number);
  const auto credit = credits_.extract(number);
  hold.unlock();  // A waiter may post when it is destroyed.
}

// The fence keeps the compiler from moving the handler's work before the mark.
void node_link::mark_running(std::uint64_t number) {
  page_.running.store(number, std::memory_order_relaxed);
  page_.turns.store(page_.turns.load(std::memory_order_relaxed) + 1, std::memory_order_relaxed);
  std::atomic_signal_fence(std::memory_order_seq_cst);
}

void node_link::mark_begun(std::uint64_t number) {
  page_.begun.store(number, std::memory_order_relaxed);
}

// Callbacks of the program run after the lock is released.
void node_link::read() {
  thread_local std::vector<char> buffer(std::size_t{64} << 10U);
  std::vector<std::move_only_function<void()>> notices;
  std::unique_lock hold(lock_);
  const ssize_t count = ::recv(socket_descriptor, buffer.data(), buffer.size(), MSG_DONTWAIT);
  if (count > 0) {
    reader_.append({buffer.data(), static_cast<std::size_t>(count)});
    while (const std::optional<frame> arrived = reader_.next()) accept(*arrived, notices);
  } else if (count == 0 || (errno != EAGAIN && errno != EINTR)) {
    notices.emplace_back([this] { closed_.request_stop(); });
    for (auto& open : std::exchange(calls_, {})) {
      notices.emplace_back([done = std::move(open.second)]() mutable {
        done(error{errc::stopping, "the worker is stopping"});
      });
    }
  }
  if (is_waiting_ && !work_.empty()) ::eventfd_write(bell_.get(), 1);
  hold.unlock();
  for (auto& notice : notices) notice();
}

void node_link::accept(const frame& arrived,
                       std::vector<std::move_only_function<void()>>& notices) {
  if (arrived.kind == frame_kind::request) return accept_request(arrived);
  if (arrived.kind == frame_kind::credit) return accept_credit(arrived, notices);
  if (arrived.kind == frame_kind::batch) {
    batch_size_ = read_body<batch_message>(arrived).count;
  } else if (arrived.kind == frame_kind::cancel) {
    if (auto found = cancellations_.extract(arrived.id))
      notices.emplace_back([source = found.mapped()]() mutable { source.request_stop(); });
  } else if (auto found = calls_.extract(arrived.id)) {
    result<std::string> answer = std::string();
    if (arrived.kind == frame_kind::error) {
      answer = error(read_body<error_message>(arrived));
    } else {
      *answer = read_body<response_message>(arrived).payload;
    }
    notices.emplace_back([done = std::move(found.mapped()), answer = std::move(answer)]() mutable {
      done(std::move(answer));
    });
  }
}

void node_link::accept_credit(const frame& arrived,
                              std::vector<std::move_only_function<void()>>& notices) {
  const auto found = credits_.find(arrived.id);
  if (found == credits_.end()) return;
  found->second.chunks += read_body<credit_message>(arrived).chunks;
  if (found->second.waiter) notices.emplace_back(std::exchange(found->second.waiter, {}));
}

void node_link::accept_request(const frame& arrived) {
  const auto message = read_body<request_message>(arrived);
  const wire_context& context = message.context;
  incoming_request request{
      .number = arrived.id,
      .deadline = context.deadline,
      .ids = {context.id, context.trace},
      .attributes =
          attributes_of(context, message.is_cancellable ? cancellations_[arrived.id].get_token()
                                                        : std::stop_token()),
      .fault = message.fault,
      .has_reader = message.credit > 0,
      .payload = std::string(message.payload)};
  if (request.has_reader) credits_[arrived.id].chunks = message.credit;
  if (batch_size_ == 0) return void(work_.emplace_back(std::move(request)));
  batch_.push_back(std::move(request));
  if (batch_.size() < batch_size_) return;
  work_.emplace_back(std::exchange(batch_, {}));
  batch_size_ = 0;
}

void node_link::help() {
  for (std::uint64_t last_turns = 0; !closed_.stop_requested();) {
    std::unique_lock hold(lock_);
    helper_needed_.wait_for(hold, helper_period, [] { return false; });
    const std::uint64_t turns = page_.turns.load(std::memory_order_relaxed);
    helper_sleeps_ = std::exchange(last_turns, turns) == turns && is_waiting_;
    helper_needed_.wait(hold, [this] { return !helper_sleeps_; });
    if (is_waiting_) continue;
    hold.unlock();
    flush();
    read();
  }
}

void suffer(process_fault fault) {
  if (fault == process_fault::segfault) static_cast<void>(std::raise(SIGSEGV));
  if (fault == process_fault::none) return;
  for (std::list<std::string> leaked;;) {
    // About a gigabyte in a second, so that a node without a limit of memory ends it by its time.
    if (fault == process_fault::leak) leaked.emplace_back(std::size_t{1} << 20U, 'x');
    ::poll(nullptr, 0, 1);
  }
}

}  // namespace troupe::isolation
