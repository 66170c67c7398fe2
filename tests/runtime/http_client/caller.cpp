// http_test_caller service|blocking|mail URL CA_FILE
// For each line "COUNT METHOD PATH [BODY]" of its input, it makes COUNT calls at once and prints their outcomes in a line.
#include <troupe/http_client.hpp>
#include <troupe/node.hpp>
#include <troupe/support/blocking_http.hpp>
#include <troupe/support/mail.hpp>

#include <future>
#include <iostream>
#include <sstream>

namespace troupe {
namespace {

constexpr std::chrono::minutes call_timeout{1};

std::string text_of(const result<http_response>& response) {
  return response ? std::to_string(response->status)
                  : std::string(to_string(response.error().code)) + ": " + response.error().text;
}

void execute_lines(const std::function<std::string(const http_request&)>& send) {
  for (std::string line; std::getline(std::cin, line);) {
    std::size_t count = 0;
    http_request request;
    std::istringstream(line) >> count >> request.method >> request.path >> request.body;
    std::vector<std::future<std::string>> calls(count);
    for (auto& call : calls) call = std::async(std::launch::async, send, request);
    for (auto& call : calls) std::cout << call.get() << ' ';
    std::cout << '\n' << std::flush;
  }
}

void run_caller(const std::string& kind, const std::string& url, const std::string& ca_file) {
  if (kind == "service") {
    options settings;
    settings.log.level = "off";
    node host(settings);
    const http_client client = add_http_client(
        host, "bank", {.url = url, .ca_file = ca_file, .service = {.breaker = {.enabled = false}}});
    execute_lines(
        [&](const http_request& request) { return text_of(client.call(request, call_timeout)); });
  } else if (kind == "blocking") {
    http::blocking_client client;
    execute_lines([&](const http_request& request) {
      return text_of(client.send({.method = request.method,
                                  .url = url + request.path,
                                  .body = request.body,
                                  .timeout = call_timeout,
                                  .ca_file = ca_file}));
    });
  } else {
    execute_lines([&](const http_request& request) {
      const mail_request mail{.url = url,
                              .from = "a@example.org",
                              .to = {"b@example.org"},
                              .message = request.body,
                              .ca_file = ca_file,
                              .timeout = call_timeout};
      return send_mail(mail).problem;
    });
  }
}

}  // namespace
}  // namespace troupe

int main(int count, char** arguments) {
  if (count != 4) return 2;
  troupe::run_caller(arguments[1], arguments[2], arguments[3]);
}
