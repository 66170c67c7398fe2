// The functions of the public interface (runtime/include/troupe/http_streaming.hpp).

#include <troupe/http_streaming.hpp>
#include <troupe/support/text.hpp>

#include <algorithm>
#include <cctype>
#include <deque>
#include <mutex>

namespace troupe::detail {
namespace {

constexpr const char* event_stream_type = "text/event-stream";
// The error's own text may quote an exception.
constexpr const char* crashed_stream_json =
    R"({"error":{"code":"crashed","what":"the worker ended within its stream; the log says why"}})";

bool accepts_event_stream(const http_request& request) {
  std::string types(request.header("Accept").value_or(""));
  for (char& letter : types)
    letter = static_cast<char>(std::tolower(static_cast<unsigned char>(letter)));
  return types.find(event_stream_type) != std::string::npos;
}

bool leaves_format_open(const http_response& head) {
  return head.content_type.empty() && head.status < 300 && head.status != 204;
}

/// Gives the server one piece at a time, since the large chunks of a process could exceed what it keeps. It lives
/// until the last one has left. The lock is between a worker and an event loop.
class paced_http_body : public std::enable_shared_from_this<paced_http_body> {
 public:
  struct piece {
    std::string bytes;
    chunk_taken taken = {};
    bool is_last = false;
  };

  paced_http_body(std::shared_ptr<http_stream> body, std::stop_source client_gone)
      : body_(std::move(body)), client_gone_(std::move(client_gone)) {}

  void add(piece added) {
    std::unique_lock hold(lock_);
    waiting_.push_back(std::move(added));
    if (std::exchange(is_writing_, true)) return;
    hold.unlock();
    write_next();
  }

 private:
  void write_next() {
    std::unique_lock hold(lock_);
    is_writing_ = !waiting_.empty();
    if (!is_writing_) return;
    piece next = std::move(waiting_.front());
    waiting_.pop_front();
    hold.unlock();
    if (next.is_last) {
      if (!next.bytes.empty()) body_->write(std::move(next.bytes), {});
      return body_->finish();
    }
    body_->write(std::move(next.bytes),
                 [self = shared_from_this(), taken = std::move(next.taken)](bool is_sent) {
                   if (!is_sent) return static_cast<void>(self->client_gone_.request_stop());
                   if (taken) taken();
                   self->write_next();
                 });
  }

  const std::shared_ptr<http_stream> body_;
  std::stop_source client_gone_;
  std::mutex lock_;
  std::deque<piece> waiting_;
  bool is_writing_ = false;
};

/// Writes one streamed call to its client. The head waits for the first chunk, so that an earlier error has its
/// status. The `chunk_sink` calls it one at a time.
class chunk_bridge {
 public:
  chunk_bridge(const http_request& request, http_responder respond, chunk_format format,
               std::shared_ptr<call_receipt> receipt)
      : respond_(std::move(respond)),
        format_(std::move(format)),
        receipt_(std::move(receipt)),
        on_disconnect_(request.stop, linked_attributes::forward{client_gone_}),
        sends_events_(accepts_event_stream(request)) {}

  [[nodiscard]] std::stop_token client_gone() const { return client_gone_.get_token(); }

  /// Sends the head of events now, unless the call has answered. Any thread may call it, so it leaves the receipt alone.
  void open_early() {
    std::call_once(early_head_, [this] { send_head({.content_type = event_stream_type}); });
  }

  [[nodiscard]] error send(const any_value& chunk, const chunk_taken& taken) {
    if (const error problem = has_chunks_ ? error{} : begin(chunk)) return problem;
    result<std::string> text = is_raw_ ? format_.to_bytes(chunk) : format_.to_json(chunk);
    if (!text) return text.error();
    if (text->empty()) {
      taken();
      return {};
    }
    body().add({is_raw_ ? *std::move(text) : framed("", *std::move(text)), taken});
    return {};
  }

  void finish(const any_result& response) {
    end_silence();
    if (is_raw_) return finish_bytes(response);
    const std::optional<http_response> head = response ? own_head(*response) : std::nullopt;
    if (const error problem = check_after_early_head(head)) return fail(problem);
    const result<std::string> json = response ? format_.to_json(*response) : response.error();
    const bool is_stream = json && json->empty() && (!head || leaves_format_open(*head));
    if (!body_ && format_.whole && !is_stream) return respond_(format_.whole(response));
    if (!body_ && head) open(*head);
    finish_frames(json);
  }

 private:
  // An early head has left without the version, so a comment names it.
  void end_silence() {
    std::call_once(early_head_, [] {});
    if (body_ && !has_chunks_ && receipt_ && !receipt_->version.empty())
      body_->add({concat({": Troupe-Version: ", receipt_->version, "\n\n"})});
  }

  void finish_frames(const result<std::string>& json) {
    if (!json) return body_ ? fail(json.error()) : respond_(call_error_response(json.error()));
    if (!sends_events_ && json->empty()) return body().add({"", {}, true});
    body().add({framed("event: end\n", json->empty() ? "null" : *json), {}, true});
  }

  // Bytes have no way to name an error, so the body is then cut off.
  void finish_bytes(const any_result& response) {
    if (response) body_->add({format_.to_bytes(*response), {}, true});
    body_.reset();
  }

  // A line could be taken for a chunk, so there the body is also cut off.
  void fail(const error& reason) {
    const std::string json =
        reason.code == errc::crashed ? crashed_stream_json : error_response(reason).body;
    body_->add({framed("event: error\n", json), {}, sends_events_});
  }

  [[nodiscard]] std::optional<http_response> own_head(const any_value& value) const {
    return format_.own_head ? format_.own_head(value) : std::nullopt;
  }

  [[nodiscard]] error begin(const any_value& chunk) {
    end_silence();
    has_chunks_ = true;
    std::optional<http_response> head = own_head(chunk);
    if (!head) return {};
    if (const error problem = check_after_early_head(head)) return problem;
    is_raw_ = !head->content_type.empty();
    if (!body_) open(*std::move(head));
    return {};
  }

  // Status 200 and the type of events have left by then, and a refusal must not pass for a result.
  [[nodiscard]] error check_after_early_head(const std::optional<http_response>& head) const {
    if (!body_ || !head) return {};
    const std::string& type = head->content_type;
    if (head->status < 300 && (type.empty() || type.starts_with(event_stream_type))) return {};
    return {head->status == 429 ? errc::rate_limited : errc::bad_input,
            concat({"the client accepts only events, but the handler has answered with the status ",
                    std::to_string(head->status), type.empty() ? "" : " and ", type})};
  }

  paced_http_body& body() {
    if (!body_) open({.content_type = {}});
    return *body_;
  }

  void open(http_response head) {
    if (head.content_type.empty())
      head.content_type = sends_events_ ? event_stream_type : "application/x-ndjson";
    if (receipt_ && !receipt_->version.empty())
      head.headers.emplace_back("Troupe-Version", receipt_->version);
    send_head(std::move(head));
  }

  void send_head(http_response head) {
    head.headers.emplace_back("X-Accel-Buffering", "no");  // for nginx
    body_ = std::make_shared<paced_http_body>(respond_.stream(head), client_gone_);
  }

  // JSON has line breaks only where they mean nothing.
  [[nodiscard]] std::string framed(std::string_view event, std::string json) const {
    std::erase_if(json, [](char letter) { return letter == '\n' || letter == '\r'; });
    return sends_events_ ? concat({event, "data: ", json, "\n\n"}) : concat({json, "\n"});
  }

  const http_responder respond_;
  const chunk_format format_;
  const std::shared_ptr<call_receipt> receipt_;
  std::shared_ptr<paced_http_body> body_;
  std::stop_source client_gone_;
  const std::stop_callback<linked_attributes::forward> on_disconnect_;
  const bool sends_events_;
  std::once_flag early_head_;  // The first chunk or response uses it up, or waits for that head.
  bool has_chunks_ = false;
  bool is_raw_ = false;
};

}  // namespace

void respond_with_chunks(service_client& client, outgoing_request call, const http_request& request,
                         const http_responder& respond, chunk_format format) {
  // The service responds by its deadline. The server steps in only if the node is stuck.
  respond.expire_at(call.deadline + std::chrono::milliseconds(500));
  const std::type_info& type = *format.type;
  const auto bridge = std::make_shared<chunk_bridge>(request, respond, std::move(format),
                                                     or_defaults(call.attributes).receipt);
  // An early head forfeits the status and the type, so it is only for a client that takes nothing but events.
  if (equal_ignoring_case(request.header("Accept").value_or(""), event_stream_type)) {
    respond.when_quiet([weak = std::weak_ptr(bridge)] {
      if (const auto alive = weak.lock()) alive->open_early();
    });
  }
  call.attributes = merged(
      std::make_shared<const call_attributes>(call_attributes{.cancel = bridge->client_gone()}),
      call.attributes);
  send_streamed(
      client, std::move(call), type,
      [bridge](const any_value& chunk, const chunk_taken& taken) {
        return bridge->send(chunk, taken);
      },
      [bridge](const any_result& response) { bridge->finish(response); });
}

}  // namespace troupe::detail
