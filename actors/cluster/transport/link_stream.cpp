#include "actors/cluster/transport/link_stream.hpp"

#include <troupe/support/text.hpp>

#include <google/protobuf/io/coded_stream.h>
#include <google/protobuf/io/zero_copy_stream_impl_lite.h>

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

// The message has its cached size.
void serialize_to(char* target, const google::protobuf::MessageLite& message, int field,
                  std::size_t size) {
  // NOLINTNEXTLINE(cppcoreguidelines-pro-type-reinterpret-cast): Protobuf takes unsigned bytes
  auto* next = reinterpret_cast<std::uint8_t*>(target);
  if (field != 0) {
    next = CodedOutputStream::WriteTagToArray(tag_of(field), next);
    next = CodedOutputStream::WriteVarint64ToArray(size, next);
  }
  message.SerializeWithCachedSizesToArray(next);
}

// The same for a large one, whose memory is not cleared first.
void append_to(std::string& target, const google::protobuf::MessageLite& message, int field,
               std::size_t size) {
  struct appender final : google::protobuf::io::CopyingOutputStream {
    explicit appender(std::string& its_text) : text(its_text) {}
    bool Write(const void* bytes, int count) override {
      text.append(static_cast<const char*>(bytes), static_cast<std::size_t>(count));
      return true;
    }
    std::string& text;
  } sink(target);
  google::protobuf::io::CopyingOutputStreamAdaptor adaptor(&sink);
  CodedOutputStream output(&adaptor);
  output.EnableAliasing(true);
  if (field != 0) {
    output.WriteTag(tag_of(field));
    output.WriteVarint64(size);
  }
  message.SerializeWithCachedSizes(&output);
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
                .is_call = frame.has_call(),
                .keeps_order = frame.has_chunk() || frame.reply().follows_chunks()},
               now);
}

error link_stream::send(const wire::Call& call, time_point now) {
  return write({.message = call, .field = wire::Frame::kCallFieldNumber, .is_call = true}, now);
}

error link_stream::send(const wire::Reply& reply, time_point now) {
  return write({.message = reply,
                .field = wire::Frame::kReplyFieldNumber,
                .keeps_order = reply.follows_chunks()},
               now);
}

error link_stream::send(const wire::SendBundle& bundle, time_point now) {
  return write({.message = bundle, .field = wire::Frame::kBundleFieldNumber, .is_admitted = true},
               now);
}

error link_stream::send(const wire::BundleOutcomes& outcomes, time_point now) {
  return write(
      {.message = outcomes, .field = wire::Frame::kOutcomesFieldNumber, .is_admitted = true}, now);
}

error link_stream::write(const content& sent, time_point now) {
  const std::size_t own_size = sent.message.ByteSizeLong();
  const std::size_t size =
      own_size + (sent.field == 0 ? 0
                                  : CodedOutputStream::VarintSize32(tag_of(sent.field)) +
                                        CodedOutputStream::VarintSize64(own_size));
  if (size > shared_limit_) {
    return {errc::too_large, concat({"the message for ", peer_, " has ", std::to_string(size),
                                     " bytes, and cluster.message_limit_bytes allows ",
                                     std::to_string(shared_limit_)})};
  }
  const bool may_wait = size > frame_stream::piece_bytes ||
                        (sent.is_call && stream_.small_backlog_bytes() > shared_limit_);
  if (may_wait && !sent.is_admitted && is_full())
    return {errc::overloaded, concat({"too much waits for the link to ", peer_})};
  if (char* const target = stream_.send_in_place(size, sent.keeps_order)) {
    serialize_to(target, sent.message, sent.field, own_size);
    return {};
  }
  std::string bytes;
  bytes.reserve(size);
  append_to(bytes, sent.message, sent.field, own_size);
  stream_.set_time(now);
  stream_.send(std::move(bytes), sent.keeps_order);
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

result<std::optional<std::string_view>> link_stream::next() {
  stream_.set_time(traffic_.last_input);
  return stream_.next(has_greeted_ ? own_limit_ : max_hello_bytes);
}

bool link_stream::has_field(std::string_view bytes, int field) {
  return !bytes.empty() && static_cast<std::uint8_t>(bytes.front()) == tag_of(field);
}

error link_stream::parse(std::string_view bytes, wire::Frame& frame) {
  if (!frame.ParseFrom<wire::Frame::kMergePartial>(parsed_bytes(bytes.data(), bytes.size())))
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
