#include "runtime/service/keys/key_runner.hpp"

#include <map>
#include <utility>

#include "runtime/service/keys/key_request.hpp"
#include "runtime/service/keys/turn.hpp"

namespace troupe::detail {
namespace {

using open_turns = std::map<std::uint64_t, std::shared_ptr<turn>>;  // by `open_request_key`

/// A turn that the router has given to a worker. The scope of that worker runs it.
class routed_turn final : public turn {
 public:
  routed_turn(const key_runner_setup& setup, open_turns& open, call_context& of_worker,
              const any_worker::make_late_response& later)
      : turn(setup, false),
        open_(&open),
        worker_scope_(of_worker.scope()),
        first_context_(&of_worker),
        later_(&later) {
    scope = worker_scope_.get();
  }

  [[nodiscard]] std::optional<any_result> start(std::shared_ptr<key_request>&& taken) {
    context_.emplace(*first_context_).set_key(shared_from_this());
    std::optional<any_result> at_once = begin(std::move(taken));
    if (!is_open) detach();
    return at_once;
  }

 private:
  void on_suspension() override {
    if (open_request_key_ != 0) return;  // Its start hook has suspended before.
    response_ = (*later_)();
    open_request_key_ = first_context_->open_request_key();
    context().set_open_request_key(open_request_key_);
    open_->emplace(open_request_key_, shared_from_this());
  }
  void respond(any_result&& returned) override {
    if (const auto target = std::exchange(response_, {})) target->deliver(std::move(returned));
  }
  void on_end() override {
    detach();
    open_->erase(open_request_key_);
  }

  open_turns* open_;
  const std::shared_ptr<worker_scope> worker_scope_;
  // These two are valid during `start`.
  call_context* first_context_;
  const any_worker::make_late_response* later_;
  std::uint64_t open_request_key_ = 0;
  std::shared_ptr<late_response> response_;
};

class key_runner final : public isolating_worker {
 public:
  explicit key_runner(key_runner_setup setup) : setup_(std::move(setup)) {}
  // NOLINTNEXTLINE(bugprone-exception-escape): it reads the error of a result only after a check
  ~key_runner() override {
    while (!open_.empty()) discard(open_.begin()->first);
  }
  key_runner(const key_runner&) = delete;
  key_runner& operator=(const key_runner&) = delete;

  [[nodiscard]] std::optional<any_result> handle(const any_value& content, call_context& context,
                                                 const make_late_response& later) override {
    return make_transient<routed_turn>(setup_, open_, context, later)
        ->start({content, &request_of(job_in(content))});
  }

  void discard(std::uint64_t open_request_key) override {
    if (const auto found = open_.find(open_request_key); found != open_.end())
      found->second->end(false);
  }

  [[nodiscard]] std::shared_ptr<turn_output> output_of(
      std::uint64_t open_request_key) const override {
    const auto found = open_.find(open_request_key);
    turn_output* const output = found == open_.end() ? nullptr : found->second->output();
    return output == nullptr ? nullptr : std::shared_ptr<turn_output>(found->second, output);
  }

 private:
  const key_runner_setup setup_;
  open_turns open_;
};

}  // namespace

error check_keyed_response(const keyed_response* response, const void* request) {
  if (response != nullptr && response->request.get() == request) return {};
  return {errc::crashed, "an interceptor cannot respond for a keyed service"};
}

const std::shared_ptr<const keyed_request>& request_of_session(const key_lifetime* session) {
  static constinit const std::shared_ptr<const keyed_request> none;
  auto* const running = static_cast<awaiting_session*>(const_cast<key_lifetime*>(session));
  if (running == nullptr || !running->is_open) return none;
  if (!running->request) running->make_record();
  return running->request;
}

std::unique_ptr<any_worker> make_key_runner(key_runner_setup setup) {
  return std::make_unique<key_runner>(std::move(setup));
}

}  // namespace troupe::detail
