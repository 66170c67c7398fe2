#include <troupe/support/protobuf_limits.hpp>

#include <troupe/support/text.hpp>

#include <google/protobuf/descriptor.h>
#include <google/protobuf/io/coded_stream.h>
#include <google/protobuf/wire_format_lite.h>

#include <algorithm>
#include <cstdint>
#include <string>

namespace troupe {
namespace {

using wire_format = google::protobuf::internal::WireFormatLite;
using field_descriptor = google::protobuf::FieldDescriptor;

error broken() { return {errc::bad_input, "its Protobuf encoding is broken"}; }

error excess(errc code, std::uint64_t limit, std::string_view unit) {
  return {code, concat({"its Protobuf has more than ", std::to_string(limit), " ", unit})};
}

class field_counter {
 public:
  explicit field_counter(const protobuf_limits& limits) : limits_(limits) {}

  error check_message(std::string_view bytes, const google::protobuf::Descriptor& type,
                      std::uint32_t depth) {
    google::protobuf::io::CodedInputStream in(as_bytes(bytes).data(),
                                              static_cast<int>(bytes.size()));
    if (auto error = check_fields(in, bytes, &type, depth)) return error;
    return in.ConsumedEntireMessage() ? error{} : broken();
  }

 private:
  // Reads up to the end of the message or group. `type` is null in a group that the message does not know.
  error check_fields(google::protobuf::io::CodedInputStream& in, std::string_view bytes,
                     const google::protobuf::Descriptor* type, std::uint32_t depth) {
    if (depth > limits_.max_depth)
      return excess(errc::bad_input, limits_.max_depth, "levels, the limit of depth: nest less");
    for (std::uint32_t tag = in.ReadTag();
         tag != 0 && wire_format::GetTagWireType(tag) != wire_format::WIRETYPE_END_GROUP;
         tag = in.ReadTag()) {
      if (++fields_ > limits_.max_fields)
        return excess(errc::too_large, limits_.max_fields,
                      "fields, the limit of fields: use fewer");
      const field_descriptor* known =
          type == nullptr ? nullptr : type->FindFieldByNumber(wire_format::GetTagFieldNumber(tag));
      if (auto error = check_value(in, bytes, tag, known, depth)) return error;
    }
    return {};
  }

  error check_value(google::protobuf::io::CodedInputStream& in, std::string_view bytes,
                    std::uint32_t tag, const field_descriptor* known, std::uint32_t depth) {
    const google::protobuf::Descriptor* inner = known == nullptr ? nullptr : known->message_type();
    if (wire_format::GetTagWireType(tag) == wire_format::WIRETYPE_START_GROUP)
      return check_fields(in, bytes, inner, depth + 1);
    if (wire_format::GetTagWireType(tag) != wire_format::WIRETYPE_LENGTH_DELIMITED ||
        known == nullptr)
      return wire_format::SkipField(&in, tag) ? error{} : broken();
    int size = 0;
    if (!in.ReadVarintSizeAsInt(&size) || !in.Skip(size)) return broken();
    const std::string_view content = bytes.substr(
        static_cast<std::size_t>(in.CurrentPosition() - size), static_cast<std::size_t>(size));
    if (known->type() == field_descriptor::TYPE_MESSAGE)
      return check_message(content, *inner, depth + 1);
    const auto form =
        wire_format::WireTypeForFieldType(static_cast<wire_format::FieldType>(known->type()));
    if (form != wire_format::WIRETYPE_VARINT) return {};
    packed_numbers_ += static_cast<std::uint64_t>(
        std::ranges::count_if(as_bytes(content), [](std::uint8_t byte) { return byte < 0x80; }));
    if (packed_numbers_ <= limits_.max_packed_numbers) return {};
    return excess(errc::too_large, limits_.max_packed_numbers,
                  "numbers in lists, the limit of packed numbers: use fewer");
  }

  protobuf_limits limits_;
  std::uint64_t fields_ = 0;
  std::uint64_t packed_numbers_ = 0;
};

}  // namespace

error check_protobuf_limits(std::string_view bytes, const google::protobuf::Descriptor& type,
                            const protobuf_limits& limits) {
  return field_counter(limits).check_message(bytes, type, 0);
}

}  // namespace troupe
