#include "actors/cluster/transport/frame_stream.hpp"

#include <troupe/support/text.hpp>

#include <algorithm>

namespace troupe::cluster {
namespace {

constexpr std::size_t header_bytes = 5;

std::size_t size_in(std::string_view header) {
  std::size_t size = 0;
  for (const auto byte : as_bytes(header.substr(0, 4))) size = size << 8U | byte;
  return size;
}

error foreign_bytes() { return {errc::bad_input, "it does not speak the protocol of the cluster"}; }

}  // namespace

void frame_stream::write_header(segment kind, std::size_t size) {
  const auto size_byte = [&](unsigned shift) { return static_cast<char>(size >> shift); };
  output_.append(
      {size_byte(24), size_byte(16), size_byte(8), size_byte(0), static_cast<char>(kind)});
}

void frame_stream::write(segment kind, std::string_view content) {
  write_header(kind, content.size());
  output_ += content;
}

char* frame_stream::send_in_place(std::size_t size, bool keeps_order) {
  if (size > piece_bytes || (keeps_order && !waiting_.empty())) return nullptr;
  unconfirmed_bytes_ += size;
  write_header(segment::message, size);
  const std::size_t end = output_.size() + size;
  output_.resize_and_overwrite(end, [end](char* /*bytes*/, std::size_t /*size*/) { return end; });
  return output_.data() + (output_.size() - size);
}

void frame_stream::send(std::string message, bool keeps_order) {
  if (char* const target = send_in_place(message.size(), keeps_order))
    return void(message.copy(target, message.size()));
  send(std::move(message), nullptr);
}

void frame_stream::send(std::string head, shared_body body) {
  waiting_bytes_ += head.size() + (body ? body->size() : 0);
  waiting_.push_back({std::move(head), std::move(body)});
  send_pieces();
}

void frame_stream::send_pieces() {
  while (!waiting_.empty() && pieces_.has_room()) {
    pieces_.record_send(now_);
    const std::string_view head = waiting_.front().head;
    const std::string_view body =
        waiting_.front().body ? *waiting_.front().body : std::string_view();
    const std::size_t in_head = std::min(waiting_offset_, head.size());
    const std::string_view of_head = head.substr(in_head, piece_bytes);
    const std::string_view of_body =
        body.substr(waiting_offset_ - in_head, piece_bytes - of_head.size());
    const std::size_t size = of_head.size() + of_body.size();
    waiting_offset_ += size;
    waiting_bytes_ -= size;
    const bool is_last = waiting_offset_ == head.size() + body.size();
    write_header(is_last ? segment::last_piece : segment::piece, size);
    output_.append(of_head).append(of_body);
    if (!is_last) continue;
    waiting_.pop_front();
    ++dequeued_;
    waiting_offset_ = 0;
  }
}

void frame_stream::receive(std::string_view bytes) {
  keep(std::exchange(borrowed_, {}));
  keep(bytes);
}

void frame_stream::borrow(std::string_view bytes) {
  receive({});
  borrowed_ = bytes;
}

// Returns the bytes that begin with the next segment. Only one that has begun in earlier bytes is copied.
std::string_view& frame_stream::unread_bytes() {
  if (unread_.empty()) return borrowed_;
  const auto fill_to = [this](std::size_t size) {
    if (unread_.size() >= size) return;
    const std::string_view added = borrowed_.substr(0, size - unread_.size());
    borrowed_.remove_prefix(added.size());
    keep(added);
  };
  fill_to(header_bytes);
  if (unread_.size() >= header_bytes) fill_to(header_bytes + size_in(unread_));
  return unread_;
}

void frame_stream::keep(std::string_view bytes) {
  input_.erase(0, input_.size() - unread_.size());
  unread_ = input_ += bytes;
}

result<std::optional<std::string_view>> frame_stream::next(std::size_t max_bytes) {
  if (!last_large_.empty()) {
    std::string().swap(last_large_);
    std::string().swap(last_body_);
  }
  for (;;) {
    std::string_view& unread = unread_bytes();
    if (unread.size() < header_bytes) break;
    const auto size = size_in(unread);
    const auto kind = static_cast<segment>(unread[4]);
    if (unread.starts_with("\x16\x03"))
      return error{errc::bad_input, "it uses TLS, and this node does not"};
    if (std::clamp(kind, segment::message, segment::messages_read) != kind) return foreign_bytes();
    const auto total =
        size + (kind == segment::message ? 0 : assembled_.size() + (body_ ? body_->size() : 0));
    if (size > piece_bytes || total > max_bytes) {
      return error{errc::too_large, concat({"it announces ", std::to_string(total),
                                            " bytes, which is more than it may send"})};
    }
    if (unread.size() < header_bytes + size) break;
    const auto content = unread.substr(header_bytes, size);
    unread.remove_prefix(header_bytes + size);
    if (auto message = handle(kind, content); !message || *message) return message;
  }
  keep(std::exchange(borrowed_, {}));
  return std::nullopt;
}

// The next large message probably has the size of the last.
void frame_stream::assemble(std::string_view piece) {
  if (assembled_.empty()) {
    const std::size_t head_bytes = find_body_ != nullptr ? find_body_(piece) : 0;
    assembled_ = piece.substr(0, head_bytes);
    piece.remove_prefix(head_bytes);
    (head_bytes > 0 ? body_.emplace() : assembled_).reserve(last_large_bytes_);
  }
  (body_ ? *body_ : assembled_) += piece;
}

result<std::optional<std::string_view>> frame_stream::handle(segment kind,
                                                             std::string_view content) {
  switch (kind) {
    case segment::message:
      bytes_to_confirm_ += content.size();
      for (; bytes_to_confirm_ >= piece_bytes; bytes_to_confirm_ -= piece_bytes)
        write(segment::messages_read);
      return content;
    case segment::piece:
    case segment::last_piece:
      assemble(content);
      write(segment::piece_read);
      if (kind == segment::piece) break;
      last_large_bytes_ = body_ ? body_->size() : assembled_.size();
      last_body_ = std::exchange(body_, std::nullopt).value_or(std::string());
      last_large_.swap(assembled_);
      return std::string_view(last_large_);
    case segment::piece_read:
      if (pieces_.open() == 0) return foreign_bytes();
      pieces_.record_confirmation(now_, !waiting_.empty());
      send_pieces();
      break;
    case segment::messages_read:
      if (unconfirmed_bytes_ < piece_bytes) return foreign_bytes();
      unconfirmed_bytes_ -= piece_bytes;
      break;
  }
  return std::nullopt;
}

}  // namespace troupe::cluster
