#include "chaos/discovery/live/attached_world.hpp"

#include <troupe/support/json_limits.hpp>
#include <troupe/support/text.hpp>

#include <sys/syscall.h>
#include <unistd.h>
#include <nlohmann/json.hpp>

#include <csignal>
#include <stdexcept>
#include <utility>

#include "runtime/node/process_identity.hpp"

namespace troupe::chaos {

namespace {

constexpr duration query_timeout = std::chrono::seconds(2);

}  // namespace

attached_node::~attached_node() {
  if (process_handle_ >= 0) close(process_handle_);
}

bool attached_node::attach(pid_t process) {
  process_id_ = process;
  process_handle_ = process > 0 ? static_cast<int>(syscall(SYS_pidfd_open, process, 0)) : -1;
  return process_handle_ >= 0;
}

bool attached_node::pause() {
  if (is_paused()) return false;
  pause_ticket_ = cleanup_.continue_on_exit(process_id_);
  return syscall(SYS_pidfd_send_signal, process_handle_, SIGSTOP, nullptr, 0) == 0;
}

void attached_node::resume() {
  if (!is_paused()) return;
  syscall(SYS_pidfd_send_signal, process_handle_, SIGCONT, nullptr, 0);
  cleanup_.forget(std::exchange(pause_ticket_, 0));
}

void attached_world::start() {
  node_endpoint with_key = endpoint_;
  with_key.headers.emplace_back("X-Chaos-Key", key_);
  const result<http_response> page = get_page(with_key, "/v1/chaos", query_timeout);
  if (!page) throw std::runtime_error(concat({endpoint_.url, ": ", page.error().text}));
  const http_response& response = *page;
  const auto body = check_json_limits(response.body, report_limits)
                        ? nlohmann::json()
                        : nlohmann::json::parse(response.body, nullptr, false);
  const auto reject = [&](std::string_view reason) {
    throw std::runtime_error(concat({endpoint_.url, ": ", reason}));
  };
  const auto text = [](const nlohmann::json& object, const char* name) -> std::string {
    const bool has_text = object.is_object() && object.contains(name) && object[name].is_string();
    return has_text ? object[name].get<std::string>() : std::string();
  };
  if (response.status != 200) {
    const auto reason =
        body.is_object() && body.contains("error") ? text(body["error"], "what") : "";
    reject(reason.empty() ? concat({"HTTP status ", std::to_string(response.status)}) : reason);
  }
  const bool has_number =
      body.is_object() && body.contains("process") && body["process"].is_number_integer();
  const auto process = has_number ? body["process"].get<pid_t>() : 0;
  const auto identity = text(body, "identity");
  if (!node_.attach(process) || identity.empty() || identity != detail::process_identity(process)) {
    reject("its process is not on this machine, or not in this container");
  }
}

open_jobs attached_world::count_jobs() {
  open_jobs out;
  if (!node_.is_paused()) count_jobs_at(endpoint_, query_timeout, out);
  return out;
}

void attached_world::submit(std::uint32_t, discovery_request request,
                            outcome_callback done) {
  post_discovery(client_, loop(), endpoint_, request, std::move(done));
}

}  // namespace troupe::chaos
