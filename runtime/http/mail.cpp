#include <troupe/support/clean_text.hpp>
#include <troupe/support/http_get.hpp>
#include <troupe/support/mail.hpp>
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
#include <utility>

#include "runtime/http/transfer.hpp"
#include "runtime/shared/secret_rule.hpp"

namespace troupe {
namespace {

constexpr std::size_t max_reason_bytes = 200;
constexpr std::size_t max_kept_reply_bytes = 4096;

/// What the callbacks of libcurl work on.
struct transfer_state {
  std::string_view unsent = {};
  bool waits_for_deferred = false;
  std::vector<int> recipient_replies = {};  // in the order of `to`; 0 until the reply has come
  bool is_deferred = false;
  bool is_logging_in = false;
  bool is_new_reply = true;
  std::string rejection = {};  // the text of the last reply of 4xx or 5xx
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

// A reply to a login may repeat the password in any encoding, so only a code like 5.7.8 is kept of it.
void keep_rejection(transfer_state& transfer, std::string_view line) {
  if (line.size() < 4 || (line[0] != '4' && line[0] != '5')) return;
  if (std::exchange(transfer.is_new_reply, false)) transfer.rejection.clear();
  const std::string_view text = trimmed(line.substr(4));
  if (transfer.is_logging_in) {
    const std::string_view code = text.substr(0, text.find(' '));
    const bool is_code = code.size() <= 9 && code.starts_with(concat({line.substr(0, 1), "."})) &&
                         code.find_first_not_of("0123456789.") == std::string_view::npos;
    transfer.rejection = concat({is_code ? code : "", " for the login"});
  } else if (transfer.rejection.size() < max_kept_reply_bytes) {
    transfer.rejection += concat({" ", text});
  }
}

std::string shown_reason(std::string_view reply, const std::string& password) {
  if (!password.empty() && reply.find(password) != std::string_view::npos) return {};
  std::string shown;
  while (!(reply = trimmed(reply)).empty()) {
    const std::string_view word = reply.substr(0, reply.find(' '));
    reply.remove_prefix(word.size());
    const std::string text =
        word.find('@') == std::string_view::npos ? clean_text(word) : "ADDRESS";
    if (shown.size() + text.size() >= max_reason_bytes) return concat({":", shown, " ..."});
    shown += concat({" ", text});
  }
  return shown.empty() ? shown : concat({":", shown});
}

// In EHLO, libcurl sends the path of the URL, or else the short name of this host. RFC 5321 (2.3.5) allows only
// a full name, and strict servers insist on one.
std::string url_with_own_name(const mail_request& mail) {
  const std::size_t scheme_end = mail.url.find("://");
  const std::size_t path = mail.url.find('/', scheme_end == std::string::npos ? 0 : scheme_end + 3);
  const std::size_t sign = mail.from.rfind('@');
  if (sign == std::string::npos || (path != std::string::npos && path + 1 < mail.url.size()))
    return mail.url;
  const std::string domain = mail.from.substr(sign + 1, mail.from.find('>', sign) - sign - 1);
  const auto fits = [](unsigned char c) { return std::isalnum(c) != 0 || c == '.' || c == '-'; };
  if (!std::ranges::all_of(domain, fits)) return mail.url;
  return concat({mail.url.substr(0, path), "/", domain});
}

// Only the dialogue shows which recipients the server has taken, and why it rejects.
int on_dialogue(CURL* /*request*/, curl_infotype kind, char* data, std::size_t size, void* state) {
  auto& transfer = *static_cast<transfer_state*>(state);
  std::vector<int>& replies = transfer.recipient_replies;
  const std::string_view line(data, size);
  if (kind == CURLINFO_HEADER_OUT) {
    transfer.is_new_reply = true;
    if (line.starts_with("AUTH ")) transfer.is_logging_in = true;
    if (line.starts_with("MAIL FROM:")) transfer.is_logging_in = false;
    if (line.starts_with("RCPT TO:")) replies.push_back(0);
  }
  if (kind == CURLINFO_HEADER_IN) keep_rejection(transfer, line);
  if (kind == CURLINFO_HEADER_IN && !replies.empty() && replies.back() == 0) {
    replies.back() = parse_number<int>(line.substr(0, 3)).value_or(0);
    transfer.is_deferred |= transfer.waits_for_deferred && replies.back() / 100 == 4;
  }
  return 0;
}

text_list prepare_mail(CURL* request, const mail_request& mail, transfer_state& state) {
  text_list recipients = list_of(mail.to);
  curl_easy_setopt(request, CURLOPT_PROTOCOLS_STR, "smtp,smtps");
  const bool has_scheme = mail.url.contains("://");
  const std::string host = http::host_in_url(has_scheme ? mail.url : "smtp://" + mail.url);
  const bool has_login = !mail.user.empty() || http::has_credentials(mail.url);
  if (mail.requires_tls || (has_login && !http::may_send_secret(host, false)))
    curl_easy_setopt(request, CURLOPT_USE_SSL, long{CURLUSESSL_ALL});
  if (!mail.user.empty()) {
    curl_easy_setopt(request, CURLOPT_USERNAME, mail.user.c_str());
    curl_easy_setopt(request, CURLOPT_PASSWORD, mail.password.c_str());
  }
  curl_easy_setopt(request, CURLOPT_MAIL_FROM, mail.from.c_str());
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

}  // namespace

mail_outcome send_mail(const mail_request& mail) {
  transfer_state state{.unsent = mail.message, .waits_for_deferred = mail.waits_for_deferred};
  // A little later than the timeout of libcurl, whose error says more.
  connection_cutter cutter(mail.timeout + std::chrono::milliseconds(500), mail.stop);
  text_list recipients = list_of({});  // It outlives the transfer.
  http::transfer request;
  request.prepare({.method = "",
                   .url = url_with_own_name(mail),
                   .timeout = mail.timeout,
                   .cuts_response = true,
                   .ca_file = mail.ca_file,
                   .should_stop = [&] { return mail.stop.stop_requested(); }});
  recipients = prepare_mail(request.handle(), mail, state);
  curl_easy_setopt(request.handle(), CURLOPT_SOCKOPTFUNCTION, &connection_cutter::on_socket);
  curl_easy_setopt(request.handle(), CURLOPT_SOCKOPTDATA, &cutter);
  const CURLcode code = request.perform();
  mail_outcome out{.status = request.take_response().status,
                   .recipient_replies = state.recipient_replies,
                   .is_deferred = state.is_deferred,
                   .was_transmitted = state.unsent.empty()};
  if (code == CURLE_USE_SSL_FAILED) {
    out.problem = "the mail server offers no STARTTLS";
  } else if (out.status >= 400) {
    out.problem = concat({"the receiver answered ", std::to_string(out.status),
                          shown_reason(state.rejection, mail.password)});
  } else if (code != CURLE_OK) {
    out.problem = curl_easy_strerror(code);
  }
  return out;
}

}  // namespace troupe
