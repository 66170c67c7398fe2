#pragma once

#include <troupe/http.hpp>
#include <troupe/interface.hpp>

#include <cstdint>
#include <exception>
#include <memory>
#include <span>
#include <string>
#include <string_view>

struct nghttp2_session;

namespace troupe::http {

using stream_id = std::int32_t;

/// The server's side of HTTP/2 (RFC 9113) as bytes in and bytes out. It wraps nghttp2, which checks frames,
/// headers and windows. It has no socket and no clock.
class http2_session {
 public:
  static constexpr std::uint32_t max_streams = 128;
  static constexpr std::uint32_t stream_window_bytes = 256U << 10U;

  /// Is called only within `receive` and `take_output`, which pass its exceptions on. It may give orders.
  class listener : public interface {
   public:
    virtual void stream_opened(stream_id stream) = 0;
    virtual void header_received(stream_id stream, std::string_view name,
                                 std::string_view value) = 0;
    virtual void headers_ended(stream_id stream) = 0;
    /// The stream's window stays smaller by these bytes until they are `consume`d.
    virtual void data_received(stream_id stream, std::string_view bytes) = 0;
    virtual void request_ended(stream_id stream) = 0;
    virtual void stream_closed(stream_id stream, bool has_error) = 0;

    struct produced {
      std::size_t bytes = 0;
      const http_fields* trailers = nullptr;  // set after the last byte
    };
    /// Fills the buffer with the body of a response. After it had nothing, it is not asked until `resume`.
    virtual produced produce(stream_id stream, std::span<char> buffer) = 0;
  };

  explicit http2_session(listener& events);
  http2_session(const http2_session&) = delete;
  http2_session& operator=(const http2_session&) = delete;
  ~http2_session() = default;

  /// Bytes that break the protocol end the session.
  void receive(std::string_view bytes);
  /// Returns what is to be sent, up to one frame more than `max_bytes`.
  [[nodiscard]] std::string take_output(std::size_t max_bytes);

  void respond(stream_id stream, const http_fields& headers, bool has_body);
  void resume(stream_id stream);
  void consume(stream_id stream, std::size_t bytes);
  void cancel(stream_id stream);
  /// Accepts no further stream, and ends after the open ones.
  void go_away();
  /// Ends at once, and tells the client that it has caused too much load.
  void end_for_load();

  [[nodiscard]] bool has_ended() const;
  /// The frames that wait for `take_output`.
  [[nodiscard]] std::size_t queued_frames() const;

 private:
  struct callbacks;

  void check(long outcome);

  listener& events_;
  std::unique_ptr<nghttp2_session, void (*)(nghttp2_session*)> session_;
  std::exception_ptr thrown_;  // by the listener; it must not pass through C
  bool has_failed_ = false;    // nghttp2 must not be used any more
};

}  // namespace troupe::http
