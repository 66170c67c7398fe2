#pragma once

#include "runtime/service/keys/key_runner.hpp"

// What the two kinds of runners of keys share.

namespace troupe::detail {

[[nodiscard]] inline const keyed_request& job_in(const any_value& content) {
  return static_cast<const keyed_request&>(*envelope_of<key_envelope>(content));
}

struct running_session : key_session {
  running_session(const key_runner_setup& setup, const any_value& request, const keyed_request& job,
                  const any_keyed_worker& worker)
      : content(request) {
    key.append(job.key);
    make_request = worker.maker_of_requests();
    encode = setup.encode;
    max_timers = setup.max_timers;
  }

  std::weak_ptr<const void> content;  // The program may keep the session for any time.
};

[[nodiscard]] inline error check_no_outbox(const std::vector<key_send>& sends) {
  if (sends.empty()) return {};
  return {errc::bad_config, "only a stored key has an outbox: use `send` of the receiver's handle"};
}

/// Brings a response from any thread to a function on the runner, where the state can be saved.
class posted_response final : public late_response {
 public:
  /// `drop_hint` ends the text of the error that `receive` gets if this is destroyed without a response.
  posted_response(const call_context& context, std::function<void(any_result)> receive,
                  const char* drop_hint = "")
      : scope_(context.scope()),
        key_(context.open_request_key()),
        receive_(std::move(receive)),
        drop_hint_(drop_hint) {}
  ~posted_response() override {
    if (delivered_) return;
    deliver(error{errc::unavailable,
                  std::string("the worker dropped the request without a response") + drop_hint_});
  }

  void deliver(any_result response) override {
    if (!delivered_.exchange(true))
      scope_->post(key_, std::bind_front(std::move(receive_), std::move(response)));
  }

 private:
  const std::shared_ptr<worker_scope> scope_;
  const std::uint64_t key_;
  std::function<void(any_result)> receive_;
  const char* const drop_hint_;
  std::atomic<bool> delivered_ = false;
};

}  // namespace troupe::detail
