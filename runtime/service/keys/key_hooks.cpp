#include "runtime/service/keys/key_hooks.hpp"

#include <troupe/module/external_request.hpp>

#include "runtime/service/keys/local_keys.hpp"
#include "runtime/service/keys/running_session.hpp"

namespace troupe::detail {
namespace {

any_keyed_worker& object_of(const entity_cell& cell) {
  return *static_cast<any_keyed_worker*>(cell.worker.get());
}

/// The program may keep it for any time.
struct hook_session final : running_session {
  hook_session(const entity_cell& cell, std::shared_ptr<worker_scope> its_scope)
      : running_session(cell.keys().setup().runners),
        name(cell.name),
        kept_scope(std::move(its_scope)) {
    key = &name;
    scope = kept_scope.get();
    make_request = object_of(cell).maker_of_requests();
  }

  const std::string name;
  const std::shared_ptr<worker_scope> kept_scope;
};

/// The context of one hook. It may run within a handler of another key, if its own service has ended.
class hook_run {
 public:
  hook_run(entity_cell& cell, const std::shared_ptr<task_scope>& scope)
      : client_(cell.shared_from_this()),
        session_(std::make_shared<hook_session>(cell, scope)),
        call_{ids_for_hook(cell.host()), scope->traces.get()},
        context_(call_.ids.request, call_.ids.trace, cell.now() + cell.send_time(), scope, {},
                 {.source = call_origin::kind::send}),
        outer_(std::exchange(key_of_thread, {session_.get(), client_.get()})) {
    context_.set_key(session_);
  }
  ~hook_run() { key_of_thread = outer_; }
  hook_run(const hook_run&) = delete;
  hook_run& operator=(const hook_run&) = delete;

  [[nodiscard]] call_context& context() noexcept { return context_; }
  /// Throws if the hook has used an outbox.
  void check_outbox() const {
    if (const error problem = check_no_outbox(session_->sends))
      throw std::logic_error(problem.text);
  }

 private:
  const std::shared_ptr<service_client> client_;
  const std::shared_ptr<running_session> session_;
  running_call call_;
  const call_scope in_call_{call_};
  call_context context_;
  const running_key outer_;
};

}  // namespace

log_context ids_for_hook(service_host& host) {
  if (call_of_thread != nullptr && call_of_thread->ids.request) return call_of_thread->ids;
  log_context ids;
  if (const auto permit = host.enter_nested()) host.assign_ids(ids.request, ids.trace);
  return ids;
}

key_end key_end::by_exception() {
  const std::exception_ptr thrown = std::current_exception();
  return by(end_reason::failed,
            {errc::crashed, thrown ? text_of(thrown) : "its worker has ended during a handler"});
}

void log_exception(const local_keys& keys, const char* source) {
  if (!keys.may_log_failure()) return;
  keys.log.error(
      "actor_threw",
      {{"service", keys.name()}, {"in", source}, {"reason", text_of(std::current_exception())}});
}

std::optional<key_end> make_object(entity_cell& cell) try {
  if (!cell.worker)
    cell.worker = cell.is_spawned ? cell.life->make() : cell.keys().setup().runners.make(cell.name);
  return std::nullopt;
} catch (...) {
  log_exception(cell.keys(), "constructor");
  return key_end::by_exception();
}

void run_end_hook(entity_cell& cell, const std::optional<std::string>& bytes,
                  const actor_end& event, const std::shared_ptr<task_scope>& scope) try {
  if (!cell.worker && bytes) {
    cell.worker = cell.keys().setup().runners.make(cell.name);
    object_of(cell).restore(*bytes);
  }
  if (!cell.worker) return;
  hook_run run(cell, scope);
  object_of(cell).end(event, run.context());
  run.check_outbox();
} catch (...) {
  log_exception(cell.keys(), "end hook");
}

}  // namespace troupe::detail
