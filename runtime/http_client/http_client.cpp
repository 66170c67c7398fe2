#include <troupe/http_client.hpp>
#include <troupe/support/http_get.hpp>
#include <troupe/support/text.hpp>

#include <fstream>

#include "runtime/http_client/request_text.hpp"
#include "runtime/http_client/transfer_loop.hpp"
#include "runtime/service/supervised_group.hpp"

namespace troupe::http {
namespace {

/// Errors name the client, since a URL or a body may have a secret in it.
struct client_setup {
  std::string name;
  http_client_options options;
  simulated_server outside;  // empty outside of simulations

  [[nodiscard]] error failure(errc code, std::string_view text, duration retry_after = {}) const {
    return {code, concat({name, ": ", text}), retry_after};
  }

  [[nodiscard]] result<http_response> outcome(CURLcode code, http_response response) const {
    if (code == CURLE_OPERATION_TIMEDOUT)
      return failure(errc::deadline_exceeded, "the server did not respond in time");
    if (options.fails_by_status && (response.status == 429 || response.status >= 500)) {
      return failure(response.status == 429 ? errc::rate_limited : errc::unavailable,
                     concat({"the server answered ", std::to_string(response.status)}),
                     response.retry_after);
    }
    if (code == CURLE_WRITE_ERROR || response.body.size() > options.max_response_bytes)
      return failure(errc::too_large, "the response is larger than max_response_bytes");
    if (code != CURLE_OK) return failure(errc::unavailable, curl_easy_strerror(code));
    return response;
  }
};

void add_missing_headers(http_request& request, const http_fields& defaults) {
  for (const auto& [name, value] : defaults) {
    if (!request.header(name)) request.headers.emplace_back(name, value);
  }
}

class client_worker {
 public:
  explicit client_worker(std::shared_ptr<const client_setup> setup)
      : setup_(std::move(setup)),
        loop_(setup_->outside ? nullptr : std::make_unique<transfer_loop>()) {}

  void operator()(const http_request& request, call_context& context,
                  const reply<http_response>& respond) const {
    const result<std::string> path = encoded_path(request);
    if (!path) return respond(path.error());
    const http_client_options& options = setup_->options;
    http_request sent{.method = request.method.empty() ? "GET" : request.method,
                      .path = options.url + *path,
                      .parameters = request.parameters,
                      .headers = request.headers};
    add_missing_headers(sent, options.headers);
    if (options.passes_trace) add_missing_headers(sent, context.trace_headers());
    if (error problem = check_client_request(sent)) return respond(std::move(problem));
    if (!loop_) {
      sent.body = request.body;
      return simulate(sent, context, respond);
    }
    loop_->start(
        {.method = sent.method,
         .url = sent.path + encoded_query(sent.parameters),
         .headers = std::move(sent.headers),
         .body = request.body,
         .timeout = std::max(context.remaining(), duration{1}),
         .max_response_bytes = options.max_response_bytes,
         .ca_file = options.ca_file,
         .certificate_file = options.certificate_file,
         .key_file = options.key_file,
         .should_stop = [cancel = context.attributes().cancel] { return cancel.stop_requested(); }},
        [setup = setup_, respond](CURLcode code, http_response response) {
          respond(setup->outcome(code, std::move(response)));
        });
  }

 private:
  void simulate(const http_request& sent, call_context& context,
                const reply<http_response>& respond) const {
    const auto [response, delay] = setup_->outside(sent, context.random());
    result<http_response> outcome = response
                                        ? setup_->outcome(CURLE_OK, *response)
                                        : setup_->failure(errc::unavailable, response.error().text);
    if (delay >= context.remaining()) outcome = setup_->outcome(CURLE_OPERATION_TIMEDOUT, {});
    context.timers().after(std::min(delay, context.remaining()),
                           [respond, outcome](call_context&) { respond(outcome); });
  }

  std::shared_ptr<const client_setup> setup_;
  std::unique_ptr<transfer_loop> loop_;
};

std::string problem_of(const http_client_options& options, bool is_simulated) {
  const std::string& url = options.url;
  if (!(url.starts_with("http://") || url.starts_with("https://")) || host_in_url(url).empty())
    return "url: expected an address such as https://example.org/v1";
  if (has_credentials(url) || url.find_first_of("?#") != std::string::npos)
    return "url: it must have no user, password or query; use headers or parameters";
  for (const std::string& file : {options.ca_file, options.certificate_file, options.key_file}) {
    if (!is_simulated && !file.empty() && !std::ifstream(file))
      return concat({file, " cannot be read"});
  }
  return check_client_headers(options.headers).text;
}

}  // namespace
}  // namespace troupe::http

troupe::http_client troupe::add_http_client(group& parent, const std::string& name,
                                            http_client_options options) {
  const detail::service_host& host = *parent.implementation()->environment().host;
  const auto permit = host.enter();
  if (!permit) throw std::runtime_error(permit.error().text);
  const detail::tree_parts& parts = host.parts();
  if (parts.is_simulated && !parts.outside)
    throw std::logic_error("this simulation has no servers");
  if (const std::string problem = http::problem_of(options, parts.is_simulated); !problem.empty())
    throw std::invalid_argument(concat({"options of the HTTP client '", name, "': ", problem}));
  options.url.erase(options.url.find_last_not_of('/') + 1);
  options.service.retries.attempts = options.service.max_attempts();  // also for items
  const auto setup = std::make_shared<const http::client_setup>(
      http::client_setup{name, std::move(options), parts.outside});
  return parent.add_workers(
      name, [setup](worker_context&) { return http::client_worker(setup); },
      setup->options.service);
}
