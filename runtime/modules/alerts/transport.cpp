#include "runtime/modules/alerts/transport.hpp"

#include <troupe/support/blocking_http.hpp>
#include <troupe/support/mail.hpp>
#include <troupe/support/text.hpp>

#include <algorithm>

#include "runtime/modules/alerts/payloads.hpp"

namespace troupe::alerts {
namespace {

constexpr std::size_t max_kept_bytes = 64;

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

attempt mail_to(const channel& target, const channel_access& access, const payload& content,
                const send_context& context) {
  const mail_outcome sent = send_mail({.url = access.url,
                                       .from = target.from,
                                       .to = target.to,
                                       .message = content.body,
                                       .user = target.user,
                                       .password = access.secret,
                                       .requires_tls = target.requires_tls,
                                       .ca_file = target.ca_file,
                                       .timeout = target.timeout,
                                       .stop = context.stop,
                                       .waits_for_deferred = context.waits_for_deferred});
  const std::string missed = missed_recipients(sent.recipient_replies);
  if (sent.problem.empty()) {
    if (missed.empty()) return {};
    return {.problem = concat({"the mail went to all except ", missed}), .is_partial = true};
  }
  if (sent.is_deferred) return {.problem = concat({"the mail server defers or rejects ", missed})};
  if (sent.status < 400) return {.problem = sent.problem};
  return {.problem = sent.problem, .status = sent.status, .is_about_content = sent.was_transmitted};
}

http::transfer_request request_of(const channel& target, std::string url, const payload& content,
                                  const std::stop_token& stop) {
  if (target.kind == channel_kind::alertmanager && !url.ends_with("/api/v2/alerts"))
    url = concat({url.substr(0, url.find_last_not_of('/') + 1), "/api/v2/alerts"});
  http_fields headers = content.headers;
  headers.emplace_back("Content-Type", "application/json");
  return {.url = std::move(url),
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

const char* advice_on(const channel& target, int status) {
  if (target.kind != channel_kind::alertmanager || status != 401) return "";
  return target.user.empty() ? "; give user, and secret_file with its password"
                             : "; check user and secret_file";
}

attempt post_to(const channel& target, const channel_access& access, const payload& content,
                const send_context& context) {
  const result<http_response> response =
      http::blocking_client().send(request_of(target, access.url, content, context.stop));
  if (!response) return {.problem = response.error().text};
  if (response->status / 100 == 2) return {};
  return {
      .problem = concat({"the receiver answered ", std::to_string(response->status),
                         reason_in(target, response->body), advice_on(target, response->status)}),
      .status = response->status,
      .retry_after = response->retry_after};
}

}  // namespace

attempt send(const channel& target, const notification& message, const send_context& context) {
  const result<channel_access> access = read_access(target);
  if (!access) return {.problem = access.error().text};
  const payload content = payload_of(target, *access, message, context.cluster, context.now);
  if (target.kind == channel_kind::mail) return mail_to(target, *access, content, context);
  if (target.kind != channel_kind::log) return post_to(target, *access, content, context);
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
