#include "runtime/apps/discovery/wire/discover_body.hpp"

#include <troupe/support/clean_text.hpp>
#include <troupe/support/hex.hpp>
#include <troupe/support/json_limits.hpp>
#include <troupe/tables/saved_text.hpp>

#include <google/protobuf/descriptor.h>
#include <google/protobuf/io/zero_copy_stream_impl_lite.h>
#include <google/protobuf/stubs/logging.h>
#include <google/protobuf/util/json_util.h>
#include <google/protobuf/util/type_resolver_util.h>

#include <algorithm>
#include <cctype>
#include <cmath>

#include <troupe/support/protobuf_limits.hpp>
#include "runtime/apps/discovery/wire/body_kind.hpp"
#include "runtime/apps/discovery/wire/timed_body.hpp"
#include "runtime/apps/discovery/wire/to_proto.hpp"

namespace troupe::wire {
namespace {

namespace pb = google::protobuf;

constexpr std::size_t max_name_bytes = 8192;  // as much as fits into the parameter
constexpr std::size_t max_reason_bytes = 300;

error bad_input(std::string text) { return {errc::bad_input, std::move(text)}; }

error too_large(std::string text) { return {errc::too_large, std::move(text)}; }

std::string member_path(int index, std::string_view member) {
  return "messages[" + std::to_string(index) + "]." + std::string(member);
}

// ---- from Protobuf to plain values ------------------------------------------------------------

template <class Plain, class Proto>
std::optional<Plain> enum_value(Proto proto, int last) {
  const int value = static_cast<int>(proto);
  if (value < 1 || value > last) return std::nullopt;
  return static_cast<Plain>(value - 1);
}

error read_payload(request_message& out, InputMessage& proto, int index) {
  if (proto.has_data()) {
    out.bytes = std::move(*proto.mutable_data());
    return {};
  }
  if (!proto.has_hex())
    return bad_input(member_path(index, "hex") + " is missing: give hex or data");
  std::size_t error_offset = 0;
  auto bytes = from_hex(proto.hex(), error_offset);
  if (!bytes) {
    return bad_input(member_path(index, "hex") + ", character " + std::to_string(error_offset + 1) +
                     ": expected two hexadecimal digits a byte");
  }
  out.bytes = std::move(*bytes);
  return {};
}

error read_message(request_message& out, InputMessage& proto, int index,
                   const body_limits& limits) {
  if (auto error = read_payload(out, proto, index)) return error;
  if (out.bytes.size() > limits.message_bytes) {
    return too_large(member_path(index, proto.has_hex() ? "hex" : "data") + " has " +
                     std::to_string(out.bytes.size()) + " bytes, the limit for one message is " +
                     std::to_string(limits.message_bytes) + " (ingest.message_limit_bytes)");
  }
  if (proto.direction() < 0 || proto.direction() > Direction::s2c) {
    return bad_input(member_path(index, "direction") + ": expected c2s or s2c");
  }
  if (proto.direction() == Direction::s2c) out.dir = direction::server_to_client;
  // A century in either direction still fits a duration in nanoseconds.
  if (!std::isfinite(proto.t()) || std::abs(proto.t()) > 3.2e9) {
    return bad_input(member_path(index, "t") + ": expected seconds since the first message");
  }
  out.seconds = proto.t();
  out.flow = proto.flow();
  return {};
}

error read_settings(discover_body& out, DiscoverRequest& proto) {
  if (proto.mode() != Mode::unspecified) {
    out.mode = enum_value<quality_mode>(proto.mode(), Mode::accurate);
    if (!out.mode) return bad_input("mode: expected fast, balanced or accurate");
  }
  if (proto.level() != Level::unspecified) {
    out.level = enum_value<validation_level>(proto.level(), Level::enterprise);
    if (!out.level) return bad_input("level: expected basic, standard, strict or enterprise");
  }
  if (proto.has_deadline_ms()) {
    if (auto error = apply_parameter(out, "deadline_ms", std::to_string(proto.deadline_ms()))) {
      return error;
    }
  }
  if (proto.assess()) out.additions.insert(addition_kind::assessment);
  if (proto.explain()) out.additions.insert(addition_kind::explanation);
  if (proto.summary()) out.additions.insert(addition_kind::summary);
  if (proto.has_seed()) out.seed = proto.seed();
  if (proto.has_use_cache()) out.use_cache = proto.use_cache();
  if (proto.priority() != Priority::unspecified) {
    const auto priority = enum_value<request_priority>(proto.priority(), Priority::urgent);
    if (!priority) return bad_input("priority: expected background, normal or urgent");
    out.priority = *priority;
  }
  if (proto.fallbacks_size() > 0) {
    std::string order;
    for (const auto fallback : proto.fallbacks()) {
      if (!order.empty()) order += ',';
      order += Fallback::Value_Name(static_cast<Fallback::Value>(fallback));
    }
    if (auto error = apply_parameter(out, "fallback", order)) return error;
  }
  if (proto.name().size() > max_name_bytes)
    return too_large("name has more than " + std::to_string(max_name_bytes) +
                     " bytes, the limit of a name");
  out.name = std::move(*proto.mutable_name());
  out.framing = proto.framing();
  out.groups.assign(proto.groups().begin(), proto.groups().end());
  return {};
}

using decoded = result<discover_body>;

decoded from_proto(DiscoverRequest& proto, const body_limits& limits) {
  discover_body out;
  if (auto error = read_settings(out, proto)) return error;
  out.capture = std::move(*proto.mutable_capture());
  const bool has_messages = proto.messages_size() > 0;
  if (out.capture.empty() != has_messages) {
    return bad_input(has_messages ? "the request has both a capture and messages: send one of them"
                                  : "the request has no input: give capture or messages");
  }
  out.messages.resize(static_cast<std::size_t>(proto.messages_size()));
  for (int index = 0; index < proto.messages_size(); ++index) {
    auto& message = out.messages[static_cast<std::size_t>(index)];
    if (auto error = read_message(message, *proto.mutable_messages(index), index, limits)) {
      return error;
    }
  }
  return out;
}

// ---- the two encodings ------------------------------------------------------------------------

std::uint64_t max_fields(const body_limits& limits) { return 8ULL * limits.messages + 64; }

decoded from_binary(std::string_view body, const body_limits& limits) {
  // The only list of numbers is that of the fallbacks.
  const protobuf_limits max{.max_fields = max_fields(limits), .max_packed_numbers = 64};
  if (const auto excess = check_protobuf_limits(body, *DiscoverRequest::descriptor(), max)) {
    if (excess.code != errc::too_large)
      return bad_input("the body is not a DiscoverRequest: " + excess.text);
    return too_large("a request may have " + std::to_string(limits.messages) +
                     " messages (ingest.group_budget_messages), and " + excess.text);
  }
  const google::protobuf::LogSilencer quiet;  // or each client could write to the standard error
  DiscoverRequest request;
  if (!request.ParseFromArray(body.data(), static_cast<int>(body.size()))) {
    return bad_input("the body is not a DiscoverRequest: its Protobuf encoding is broken");
  }
  if (static_cast<std::uint64_t>(request.messages_size()) > limits.messages) {
    return too_large("the request has " + std::to_string(request.messages_size()) +
                     " messages, the limit is " + std::to_string(limits.messages) +
                     " (ingest.group_budget_messages)");
  }
  return from_proto(request, limits);
}

pb::util::TypeResolver& types() {
  static const std::unique_ptr<pb::util::TypeResolver> resolver(
      pb::util::NewTypeResolverForDescriptorPool("t", pb::DescriptorPool::generated_pool()));
  return *resolver;
}

// Protobuf reports "INVALID_ARGUMENT:(messages[1].data): invalid value ...". Users do not need the
// code.
std::string reason_of(const std::string& status) {
  const auto colon = status.find(':');
  return clean_text(status.substr(colon == std::string::npos ? 0 : colon + 1, max_reason_bytes));
}

// Hands a text to the parser in blocks, and ends early when the time is over. The blocks grow, because
// the parser reads a token that a block has cut again from its beginning.
class timed_stream final : public pb::io::ZeroCopyInputStream {
 public:
  timed_stream(std::string_view text, const std::function<bool()>& is_late)
      : text_(text), is_late_(is_late) {}

  bool Next(const void** data, int* size) override {
    const std::string_view block =
        text_.substr(offset_, std::max<std::size_t>(65'536, offset_ / 4));
    was_cut = offset_ > 0 && !block.empty() && is_late_();
    *data = block.data();
    *size = static_cast<int>(block.size());
    offset_ += block.size();
    return !block.empty() && !was_cut;
  }
  void BackUp(int count) override { offset_ -= static_cast<std::size_t>(count); }
  bool Skip(int count) override {
    offset_ = std::min(text_.size(), offset_ + static_cast<std::size_t>(count));
    return offset_ < text_.size();
  }
  [[nodiscard]] std::int64_t ByteCount() const override {
    return static_cast<std::int64_t>(offset_);
  }

  bool was_cut = false;

 private:
  std::string_view text_;
  std::size_t offset_ = 0;
  const std::function<bool()>& is_late_;
};

decoded from_json(std::string_view body, const body_limits& limits,
                  const std::function<bool()>& is_late) {
  body = tables::without_mark(body);  // RFC 8259, section 8.1
  if (auto error = check_json_limits(body, {.max_depth = 16, .max_values = max_fields(limits)}))
    return error;
  timed_stream in(body, is_late);
  std::string binary;
  pb::io::StringOutputStream out(&binary);
  const auto status =
      pb::util::JsonToBinaryStream(&types(), "t/troupe.wire.DiscoverRequest", &in, &out);
  if (in.was_cut)
    return error{
        errc::deadline_exceeded,
        "the deadline passed while the JSON was read; raise deadline_ms, or send Protobuf"};
  if (!status.ok())
    return bad_input("the JSON body does not hold: " + reason_of(status.ToString()));
  return from_binary(binary, limits);
}

decoded from_capture(std::string_view body) {
  if (body.empty()) return bad_input("the body is empty: send a pcap or pcapng file");
  discover_body out;
  out.capture = body;
  return out;
}

}  // namespace

decoded decode_body(std::string_view content_type, std::string_view body,
                    const body_limits& limits) {
  return decode_body_in_time(content_type, body, limits, [] { return false; });
}

decoded decode_body_in_time(std::string_view content_type, std::string_view body,
                            const body_limits& limits, const std::function<bool()>& is_late) {
  if (body.size() > limits.bytes || body.size() > INT32_MAX) {
    return too_large("the body has " + std::to_string(body.size()) + " bytes, the limit is " +
                     std::to_string(limits.bytes));
  }
  const auto kind = body_kind_of(content_type);
  if (kind == body_kind::json) return from_json(body, limits, is_late);
  if (kind == body_kind::protobuf) return from_binary(body, limits);
  if (kind == body_kind::capture) return from_capture(body);
  return bad_input("content type \"" + clean_text(media_type(content_type).substr(0, 80)) +
                   "\" is not known: send application/json, application/x-protobuf or "
                   "application/vnd.tcpdump.pcap");
}

}  // namespace troupe::wire
