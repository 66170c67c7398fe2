#include "actors/cluster/transport/link_stream.hpp"

#include <troupe/support/text.hpp>

#include <google/protobuf/io/coded_stream.h>
#include <google/protobuf/io/zero_copy_stream_impl_lite.h>
#include <google/protobuf/wire_format_lite.h>

namespace troupe::cluster {
namespace {

using google::protobuf::io::CodedOutputStream;
#if GOOGLE_PROTOBUF_VERSION < 4'022'000
using parsed_bytes = google::protobuf::StringPiece;
#else
using parsed_bytes = absl::string_view;
#endif

constexpr std::size_t max_hello_bytes = max_record_bytes + 1024;
constexpr std::size_t max_backlog_messages = 4;  // of the largest size

std::uint32_t tag_of(int field) {
  constexpr std::uint32_t length_delimited = 2;
  return static_cast<std::uint32_t>(field) << 3U | length_delimited;
}

int payload_field_of(int field) {
  return field == wire::Frame::kCallFieldNumber ? int{wire::Call::kPayloadFieldNumber}
                                                : int{wire::Reply::kPayloadFieldNumber};
}

std::size_t bytes_of_prefix(int field, std::size_t size) {
  return CodedOutputStream::VarintSize32(tag_of(field)) + CodedOutputStream::VarintSize64(size);
}

std::uint8_t* write_prefix(int field, std::size_t size, std::uint8_t* target) {
  return CodedOutputStream::WriteVarint64ToArray(
      size, CodedOutputStream::WriteTagToArray(tag_of(field), target));
}

// The message has its cached size, and `size` includes the payload. That itself is left out.
void serialize_to(char* target, const google::protobuf::MessageLite& message, int field,
                  std::size_t size, const std::string* payload) {
  // NOLINTNEXTLINE(cppcoreguidelines-pro-type-reinterpret-cast): Protobuf takes unsigned bytes
  auto* next = reinterpret_cast<std::uint8_t*>(target);
  if (field != 0) next = write_prefix(field, size, next);
  next = message.SerializeWithCachedSizesToArray(next);
  if (payload != nullptr) write_prefix(payload_field_of(field), payload->size(), next);
}

/// The beginning of a frame with only a call or a reply, whose payload is its last field.
struct frame_head {
  bool is_call = false;
  std::string_view other_fields;
  std::size_t size = 0;
  std::size_t payload_size = 0;
};

std::optional<frame_head> head_of(std::string_view bytes) {
  using google::protobuf::internal::WireFormatLite;
  const bool is_call = link_stream::has_field(bytes, wire::Frame::kCallFieldNumber);
  const int field = is_call ? wire::Frame::kCallFieldNumber : wire::Frame::kReplyFieldNumber;
  if (!link_stream::has_field(bytes, field)) return {};
  const std::uint32_t payload_tag = tag_of(payload_field_of(field));
  google::protobuf::io::CodedInputStream input(as_bytes(bytes).data(),
                                               static_cast<int>(bytes.size()));
  const auto position = [&] { return static_cast<std::size_t>(input.CurrentPosition()); };
  std::uint32_t own_size = 0;
  if (!input.Skip(1) || !input.ReadVarint32(&own_size)) return {};
  const std::size_t start = position();
  std::size_t end = start;
  for (std::uint32_t tag = input.ReadTag(); tag != payload_tag; tag = input.ReadTag()) {
    if (tag == 0 || !WireFormatLite::SkipField(&input, tag)) return {};
    end = position();
  }
  std::uint32_t payload_size = 0;
  if (!input.ReadVarint32(&payload_size) || position() + payload_size != start + own_size)
    return {};
  return frame_head{is_call, bytes.substr(start, end - start), position(), payload_size};
}

bool merge_into(google::protobuf::MessageLite& message, std::string_view bytes) {
  return message.ParseFrom<wire::Frame::kMergePartial>(parsed_bytes(bytes.data(), bytes.size()));
}

bool parse_with_payload(link_stream::frame_bytes& bytes, wire::Frame& frame) {
  const std::optional<frame_head> head = head_of(bytes.head);
  if (!head || head->payload_size != bytes.payload.size()) return false;
  const auto fill = [&](auto& message) {
    message.set_payload(std::move(bytes.payload));
    return merge_into(message, head->other_fields);
  };
  return head->is_call ? fill(*frame.mutable_call()) : fill(*frame.mutable_reply());
}

}  // namespace

objection objection_to(const error& problem) {
  return {problem.code == errc::too_large ? rejection::too_large : rejection::malformed,
          problem.text};
}

void link_stream::establish(const wire::Hello& hello) {
  peer_ = hello.member().name();
  shared_limit_ = std::min<std::size_t>(own_limit_, hello.message_limit_bytes());
}

error link_stream::send(const wire::Frame& frame, time_point now) {
  if (frame.has_heartbeat()) return write({clock_.stamp_heartbeat(frame, now)}, now);
  return write({.message = frame,
                .inner_bytes = frame.call().payload().size() + frame.reply().payload().size() +
                               frame.chunk().payload().size(),
                .is_call = frame.has_call(),
                .keeps_order = frame.has_chunk() || frame.reply().follows_chunks()},
               now);
}

error link_stream::send(const wire::Call& call, time_point now,
                        const frame_stream::shared_body& payload) {
  return write({.message = call,
                .inner_bytes = call.payload().size(),
                .field = wire::Frame::kCallFieldNumber,
                .is_call = true,
                .payload = &payload},
               now);
}

error link_stream::send(const wire::Reply& reply, time_point now,
                        const frame_stream::shared_body& payload) {
  return write({.message = reply,
                .inner_bytes = reply.payload().size(),
                .field = wire::Frame::kReplyFieldNumber,
                .keeps_order = reply.follows_chunks(),
                .payload = &payload},
               now);
}

error link_stream::send(const wire::Sends& sends, time_point now) {
  const std::uint64_t queued = stream_.queued();
  error problem = write({.message = sends,
                         .field = wire::Frame::kSendsFieldNumber,
                         .keeps_order = stream_.dequeued() < last_queued_sends_,
                         .ignores_backlog = true},
                        now);
  if (stream_.queued() > queued) last_queued_sends_ = stream_.queued();
  return problem;
}

error link_stream::send(const wire::SendOutcomes& outcomes, time_point now) {
  return write(
      {.message = outcomes, .field = wire::Frame::kOutcomesFieldNumber, .ignores_backlog = true},
      now);
}

error link_stream::write(const content& sent, time_point now) {
  const std::string* const payload = sent.payload != nullptr ? sent.payload->get() : nullptr;
  const std::size_t payload_size = payload != nullptr ? payload->size() : 0;
  std::size_t own_size = sent.message.ByteSizeLong();
  if (payload != nullptr)
    own_size += bytes_of_prefix(payload_field_of(sent.field), payload_size) + payload_size;
  const std::size_t size = own_size + (sent.field == 0 ? 0 : bytes_of_prefix(sent.field, own_size));
  const auto too_large = [this](std::size_t bytes, std::string_view unit, std::size_t limit) {
    return error{errc::too_large,
                 concat({"the message for ", peer_, " has ", std::to_string(bytes), unit,
                         ", and cluster.message_limit_bytes allows ", std::to_string(limit)})};
  };
  if (const std::size_t inner = sent.inner_bytes + payload_size;
      inner + max_envelope_bytes > own_limit_)
    return too_large(inner, " bytes", own_limit_ - max_envelope_bytes);
  if (size > shared_limit_) return too_large(size, " bytes with its envelope", shared_limit_);
  const bool may_wait = size > frame_stream::piece_bytes ||
                        (sent.is_call && stream_.small_backlog_bytes() > shared_limit_);
  if (may_wait && !sent.ignores_backlog && is_full())
    return {errc::overloaded, concat({"too much waits for the link to ", peer_})};
  if (char* const target = stream_.send_in_place(size, sent.keeps_order)) {
    serialize_to(target, sent.message, sent.field, own_size, nullptr);
    return {};
  }
  std::string head;
  head.resize_and_overwrite(size - payload_size, [&](char* target, std::size_t /*size*/) {
    serialize_to(target, sent.message, sent.field, own_size, payload);
    return size - payload_size;
  });
  stream_.set_time(now);
  stream_.send(std::move(head), payload != nullptr ? *sent.payload : nullptr);
  return {};
}

std::string link_stream::take_output(std::string spare) {
  std::string bytes = stream_.take_output(std::move(spare));
  traffic_.sent_bytes += bytes.size();
  return bytes;
}

bool link_stream::is_full() const noexcept {
  return stream_.backlog_bytes() > max_backlog_messages * shared_limit_;
}

void link_stream::receive(std::string_view bytes, time_point now) {
  traffic_.received_bytes += bytes.size();
  traffic_.last_input = now;
  stream_.borrow(bytes);
}

std::size_t link_stream::find_payload(std::string_view first_piece) {
  const std::optional<frame_head> head = head_of(first_piece);
  return head && head->payload_size > frame_stream::piece_bytes ? head->size : 0;
}

result<std::optional<link_stream::frame_bytes>> link_stream::next() {
  stream_.set_time(traffic_.last_input);
  const auto head = stream_.next(has_greeted_ ? own_limit_ : max_hello_bytes);
  if (!head) return head.error();
  if (!*head) return std::nullopt;
  return std::optional(frame_bytes{**head, stream_.take_body()});
}

bool link_stream::has_field(std::string_view bytes, int field) {
  return !bytes.empty() && static_cast<std::uint8_t>(bytes.front()) == tag_of(field);
}

error link_stream::parse(frame_bytes&& bytes, wire::Frame& frame) {
  if (!(bytes.payload.empty() ? merge_into(frame, bytes.head) : parse_with_payload(bytes, frame)))
    return {errc::bad_input, "it sent a frame that is no Protobuf"};
  return {};
}

void link_stream::accept(wire::Frame& frame) {
  has_greeted_ |= is_outgoing_ ? frame.has_welcome() : frame.has_hello();
  clock_.receive(frame, traffic_.last_input);
}

link_traffic link_stream::traffic() const {
  link_traffic out = traffic_;
  out.backlog_bytes = stream_.backlog_bytes();
  out.has_unsent_pieces = stream_.has_unsent_pieces();
  return out;
}

}  // namespace troupe::cluster
