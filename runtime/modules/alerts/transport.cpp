#include "runtime/modules/alerts/transport.hpp"

#include <troupe/support/number_text.hpp>
#include <troupe/support/text.hpp>

#include <fcntl.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <condition_variable>
#include <functional>
#include <memory>
#include <thread>

#include "runtime/http/transfer.hpp"
#include "runtime/modules/alerts/payloads.hpp"

namespace troupe::alerts {
namespace {

constexpr std::size_t max_kept_bytes = 64;

/// What the callbacks of libcurl work on.
struct transfer_state {
  std::string_view unsent = {};
  bool waits_for_deferred = false;
  std::vector<int> recipient_replies = {};  // in the order of `to`; 0 until the reply has come
  bool is_deferred = false;
};

/// Cuts the connections of a mail at its timeout or at the stop of the node. At the end of a mail, libcurl
/// waits for the server without regard to either.
class connection_cutter {
 public:
  connection_cutter(duration timeout, const std::stop_token& stop)
      : thread_([this, timeout](const std::stop_token& ended) { cut_after(timeout, ended); }),
        on_stop_(stop, [source = thread_.get_stop_source()]() mutable { source.request_stop(); }) {}

  // It keeps a duplicate, because libcurl may close its descriptor at any time.
  static int on_socket(void* cutter, curl_socket_t opened, curlsocktype /*purpose*/) {
    auto& self = *static_cast<connection_cutter*>(cutter);
    const std::lock_guard hold(self.lock_);
    const int duplicate = self.has_cut_ ? -1 : ::fcntl(opened, F_DUPFD_CLOEXEC, 0);
    if (duplicate < 0) return CURL_SOCKOPT_ERROR;
    self.sockets_.push_back(duplicate);
    return CURL_SOCKOPT_OK;
  }

 private:
  void cut_after(duration timeout, const std::stop_token& ended) {
    std::unique_lock hold(lock_);
    std::condition_variable_any().wait_for(hold, ended, timeout, [] { return false; });
    has_cut_ = true;
    for (const int each : sockets_) {
      ::shutdown(each, SHUT_RD);
      ::close(each);
    }
  }

  std::mutex lock_;  // because the worker that opens the sockets is blocked in libcurl
  std::vector<int> sockets_;
  bool has_cut_ = false;
  std::jthread thread_;
  std::stop_callback<std::function<void()>> on_stop_;
};

using text_list = std::unique_ptr<curl_slist, decltype(&curl_slist_free_all)>;

text_list list_of(const std::vector<std::string>& texts) {
  curl_slist* list = nullptr;
  for (const std::string& text : texts) list = curl_slist_append(list, text.c_str());
  return {list, &curl_slist_free_all};
}

std::size_t on_upload(char* data, std::size_t size, std::size_t count, void* state) {
  if (static_cast<transfer_state*>(state)->is_deferred) return CURL_READFUNC_ABORT;
  std::string_view& unsent = static_cast<transfer_state*>(state)->unsent;
  const std::size_t copied = unsent.copy(data, size * count);
  unsent.remove_prefix(copied);
  return copied;
}

// Only the dialogue shows which recipients the server has taken. It has the password too, so no text is kept.
int on_dialogue(CURL* /*request*/, curl_infotype kind, char* data, std::size_t size, void* state) {
  auto& transfer = *static_cast<transfer_state*>(state);
  std::vector<int>& replies = transfer.recipient_replies;
  const std::string_view line(data, size);
  if (kind == CURLINFO_HEADER_OUT && line.starts_with("RCPT TO:")) replies.push_back(0);
  if (kind == CURLINFO_HEADER_IN && !replies.empty() && replies.back() == 0) {
    replies.back() = parse_number<int>(line.substr(0, 3)).value_or(0);
    transfer.is_deferred |= transfer.waits_for_deferred && replies.back() / 100 == 4;
  }
  return 0;
}

// By position, so that the history holds no address. It is empty if the server has taken all.
std::string missed_recipients(const std::vector<int>& replies) {
  std::string missed;
  for (std::size_t i = 0; i < replies.size(); ++i) {
    if (replies[i] / 100 == 2) continue;
    missed += concat({missed.empty() ? "recipient " : ", ", std::to_string(i + 1), " (",
                      std::to_string(replies[i]), ")"});
  }
  return missed.empty() ? missed : concat({missed, " of `to`"});
}

text_list prepare_mail(CURL* request, const channel& target, const channel_access& access,
                       transfer_state& state) {
  text_list recipients = list_of(target.to);
  curl_easy_setopt(request, CURLOPT_PROTOCOLS_STR, "smtp,smtps");
  if (target.requires_tls) curl_easy_setopt(request, CURLOPT_USE_SSL, long{CURLUSESSL_ALL});
  if (!target.user.empty()) {
    curl_easy_setopt(request, CURLOPT_USERNAME, target.user.c_str());
    curl_easy_setopt(request, CURLOPT_PASSWORD, access.secret.c_str());
  }
  curl_easy_setopt(request, CURLOPT_MAIL_FROM, target.from.c_str());
  curl_easy_setopt(request, CURLOPT_MAIL_RCPT, recipients.get());
  // Before 8.2, libcurl has only this spelling.
  curl_easy_setopt(request, CURLOPT_MAIL_RCPT_ALLLOWFAILS, 1L);
  curl_easy_setopt(request, CURLOPT_DEBUGFUNCTION, &on_dialogue);
  curl_easy_setopt(request, CURLOPT_DEBUGDATA, &state);
  curl_easy_setopt(request, CURLOPT_VERBOSE, 1L);
  curl_easy_setopt(request, CURLOPT_UPLOAD, 1L);
  curl_easy_setopt(request, CURLOPT_READFUNCTION, &on_upload);
  curl_easy_setopt(request, CURLOPT_READDATA, &state);
  return recipients;
}

http::transfer_request request_of(const channel& target, std::string url, const payload& content,
                                  const std::stop_token& stop) {
  if (target.kind == channel_kind::alertmanager && !url.ends_with("/api/v2/alerts"))
    url = concat({url.substr(0, url.find_last_not_of('/') + 1), "/api/v2/alerts"});
  http_fields headers = content.headers;
  headers.emplace_back("Content-Type", "application/json");
  return {.method = target.kind == channel_kind::mail ? "" : "POST",
          .url = std::move(url),
          .headers = std::move(headers),
          .body = content.body,
          .timeout = target.timeout,
          .max_response_bytes = max_kept_bytes,
          .cuts_response = true,
          .ca_file = target.ca_file,
          .should_stop = [stop] { return stop.stop_requested(); }};
}

// A response may repeat the address or the key, so only a word like Slack's "no_service" is shown.
std::string reason_in(const channel& target, const std::string& response) {
  const auto fits = [](char c) { return (c >= 'a' && c <= 'z') || c == '_'; };
  const bool is_word = target.kind == channel_kind::slack && !response.empty() &&
                       response.size() < max_kept_bytes && std::ranges::all_of(response, fits);
  return is_word ? concat({": ", response}) : "";
}

attempt outcome_of(const http_response& response, CURLcode code, const channel& target,
                   const transfer_state& state) {
  const int status = response.status;
  const std::string missed = missed_recipients(state.recipient_replies);
  if (code == CURLE_OK && status >= 200 && status < 300) {
    if (missed.empty()) return {};
    return {.problem = concat({"the mail went to all except ", missed}), .is_partial = true};
  }
  if (state.is_deferred) return {.problem = concat({"the mail server defers or rejects ", missed})};
  if (code == CURLE_USE_SSL_FAILED) return {.problem = "the mail server offers no STARTTLS"};
  if (code != CURLE_OK && status < 400) return {.problem = curl_easy_strerror(code)};
  return {.problem = concat(
              {"the receiver answered ", std::to_string(status), reason_in(target, response.body)}),
          .status = status,
          .retry_after = response.retry_after,
          .is_about_content = state.unsent.empty()};
}

attempt transfer_to(const channel& target, const channel_access& access, const payload& content,
                    const send_context& context) {
  transfer_state state{.unsent = content.body, .waits_for_deferred = context.waits_for_deferred};
  std::optional<connection_cutter> cutter;
  text_list recipients = list_of({});
  http::transfer request;
  request.prepare(request_of(target, access.url, content, context.stop));
  if (target.kind == channel_kind::mail) {
    recipients = prepare_mail(request.handle(), target, access, state);
    // A little later than the timeout of libcurl, whose error says more.
    cutter.emplace(target.timeout + std::chrono::milliseconds(500), context.stop);
    curl_easy_setopt(request.handle(), CURLOPT_SOCKOPTFUNCTION, &connection_cutter::on_socket);
    curl_easy_setopt(request.handle(), CURLOPT_SOCKOPTDATA, &*cutter);
  }
  const CURLcode code = request.perform();
  return outcome_of(request.take_response(), code, target, state);
}

}  // namespace

attempt send(const channel& target, const notification& message, const send_context& context) {
  const result<channel_access> access = read_access(target);
  if (!access) return {.problem = access.error().text};
  const payload content = payload_of(target, *access, message, context.cluster, context.now);
  if (target.kind != channel_kind::log) return transfer_to(target, *access, content, context);
  const bool is_resolved = message.is_resolved();
  const std::array<log_field, 4> fields{{{"group", message.group},
                                         {"severity", std::string(to_string(message.severity()))},
                                         {"notification", message.id},
                                         {"alerts", content.body}}};
  const bool is_grave = !is_resolved && message.severity() >= alert_severity::error;
  context.log.write(is_grave ? log_level::error : log_level::warn,
                    is_resolved ? "alert_resolved" : "alert_firing", fields, {});
  return {};
}

}  // namespace troupe::alerts
