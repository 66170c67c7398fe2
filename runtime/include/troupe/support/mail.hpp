#pragma once

// Mail by SMTP. Link troupe::http_client. docs/guides/http-client.md is the guide.

#include <troupe/ids.hpp>

#include <chrono>
#include <stop_token>
#include <string>
#include <string_view>
#include <vector>

namespace troupe {

struct mail_request {
  // smtp://HOST:PORT or smtps://HOST:PORT. The name in EHLO is the domain of `from`, unless /NAME follows.
  std::string url;
  std::string from;
  std::vector<std::string> to;
  std::string_view message;  // as in RFC 5322, with its headers
  std::string user = {};     // empty: no login
  std::string password = {};
  bool requires_tls = true;  // A login beyond loopback requires it in any case.
  std::string ca_file = {};  // in PEM; it takes the place of the system's CAs
  duration timeout = std::chrono::seconds(10);
  std::stop_token stop = {};
  // The mail goes to nobody while the server says "later" (4xx) to one of the recipients.
  bool waits_for_deferred = false;
};

struct mail_outcome {
  // Empty if the server has taken the mail for anybody. It may quote the server, but no address or password.
  std::string problem = {};
  int status = 0;                           // of the server's last reply; 0 if there was none
  std::vector<int> recipient_replies = {};  // in the order of `to`, as far as the dialogue got
  bool is_deferred = false;                 // see `waits_for_deferred`
  bool was_transmitted = false;             // The server has got the whole message.
};

/// Makes one attempt, and blocks for about `timeout` at most. Thread-safe.
[[nodiscard]] mail_outcome send_mail(const mail_request& mail);

}  // namespace troupe
