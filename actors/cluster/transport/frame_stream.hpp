#pragma once

#include <troupe/result.hpp>

#include <algorithm>
#include <cstdint>
#include <list>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "actors/cluster/transport/piece_window.hpp"

namespace troupe::cluster {

/// Carries messages over one byte stream, so that large ones do not hold up small ones.
///
///   segment = 4 bytes size, big endian | 1 byte kind | at most `piece_bytes` of content
///
/// A small message is one segment and is sent at once. A large one is cut into pieces, of which only
/// a `piece_window` are under way. A small message waits behind no more than these, in this process and in
/// the kernel together. Small messages keep their order, and so do large ones.
///
/// The end of a large message may be a text of its own on either side, its *body*. That spares a copy.
class frame_stream {
 public:
  static constexpr std::size_t piece_bytes = 32U << 10U;
  static constexpr std::size_t window = piece_window::min_pieces;  // at first

  using shared_body = std::shared_ptr<const std::string>;
  /// Gets the first piece of a large message. Returns where its body begins, or 0 if it has none.
  using body_finder = std::size_t (*)(std::string_view first_piece);

  explicit frame_stream(body_finder find_body = nullptr) noexcept : find_body_(find_body) {}

  /// To be called before `send` and `receive`. Without it, the window does not grow.
  void set_time(time_point now) noexcept { now_ = now; }
  /// A message that `keeps_order` overtakes no earlier one.
  void send(std::string message, bool keeps_order = false);
  /// For a large message.
  void send(std::string head, shared_body body);
  /// Returns the place for a message of this size, or null if that must go by `send`. The caller fills it at once.
  [[nodiscard]] char* send_in_place(std::size_t size, bool keeps_order);
  /// The bytes that are ready for the socket. `spare` is a buffer to use next.
  [[nodiscard]] std::string take_output(std::string spare = {}) {
    spare.clear();
    return std::exchange(output_, std::move(spare));
  }
  /// The size of the messages that the peer has not read yet, without the first `window` of open pieces.
  [[nodiscard]] std::size_t backlog_bytes() const noexcept {
    return waiting_bytes_ + unconfirmed_bytes_ +
           (std::max(pieces_.open(), window) - window) * piece_bytes;
  }
  /// The part of that which small messages have.
  [[nodiscard]] std::size_t small_backlog_bytes() const noexcept { return unconfirmed_bytes_; }

  [[nodiscard]] bool has_unsent_pieces() const noexcept { return !waiting_.empty(); }
  /// These count the messages that have had to wait, and those of them that have left.
  [[nodiscard]] std::uint64_t queued() const noexcept { return dequeued_ + waiting_.size(); }
  [[nodiscard]] std::uint64_t dequeued() const noexcept { return dequeued_; }

  void receive(std::string_view bytes);
  /// The same without a copy. The bytes must last until `next` has no message.
  void borrow(std::string_view bytes);
  /// Returns the next message, or `nullopt` if it has not arrived completely. After `bad_input` or
  /// `too_large` the stream is useless. Memory is used only for bytes that have arrived.
  /// The message is valid until the next call of this function or of `receive`.
  [[nodiscard]] result<std::optional<std::string_view>> next(std::size_t max_bytes);
  /// What follows that message, if it has a body. Otherwise it is empty.
  [[nodiscard]] std::string take_body() noexcept { return std::exchange(last_body_, {}); }

 private:
  enum class segment : std::uint8_t {
    message = 1,
    piece,
    last_piece,
    piece_read,    // confirms one piece
    messages_read  // confirms `piece_bytes` of small messages
  };

  struct waiting_message {
    std::string head;
    shared_body body;  // may be null
  };

  void write_header(segment kind, std::size_t size);
  void write(segment kind, std::string_view content = {});
  void send_pieces();
  [[nodiscard]] std::string_view& unread_bytes();
  void keep(std::string_view bytes);
  void assemble(std::string_view piece);
  [[nodiscard]] result<std::optional<std::string_view>> handle(segment kind,
                                                               std::string_view content);

  body_finder find_body_;
  std::string output_;
  std::list<waiting_message> waiting_;  // large messages
  std::uint64_t dequeued_ = 0;
  std::size_t waiting_offset_ = 0;  // in the first of them
  std::size_t waiting_bytes_ = 0;
  piece_window pieces_;
  time_point now_;
  std::size_t unconfirmed_bytes_ = 0;  // of small messages

  std::string input_;
  std::string_view unread_;    // the end of `input_`
  std::string_view borrowed_;  // They follow those.
  std::string assembled_;
  std::optional<std::string> body_;  // It follows those.
  std::string last_large_;           // that `next` has returned
  std::string last_body_;
  std::size_t last_large_bytes_ = 0;
  std::size_t bytes_to_confirm_ = 0;
};

}  // namespace troupe::cluster
