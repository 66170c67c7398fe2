#pragma once

// The request and the response of the models of <troupe/serving.hpp>. Between processes and nodes it is the
// Protobuf message troupe.serving.Payload of serving.proto.

#include <troupe/error.hpp>
#include <troupe/result.hpp>

#include <cstddef>
#include <cstdint>
#include <iosfwd>
#include <map>
#include <string>
#include <string_view>
#include <vector>

namespace troupe {

struct tensor {
  std::string name = {};
  std::string datatype = {};  // BOOL, INT8 to INT64, UINT8 to UINT64, FP16, FP32, FP64 or BYTES
  std::vector<std::int64_t> shape = {};
  std::string data =
      {};  // little-endian, by rows; each element of BYTES follows its length in 4 bytes

  friend bool operator==(const tensor&, const tensor&) = default;
};

/// A text in JSON, some bytes, or named tensors.
struct payload {
  enum class form : std::uint8_t { json, bytes, tensors };

  static constexpr std::size_t max_tensors = 1024;
  static constexpr std::size_t max_dimensions = 32;

  form kind = form::tensors;
  std::string body = {};             // unless the kind is `tensors`
  std::vector<tensor> tensors = {};  // otherwise; none stands for Python's None

  // Being part of the content, these also tell requests apart in a cache. Those of a response are
  // sent by HTTP if it has the header ":status".
  std::map<std::string, std::string> headers = {};  // by their names in lower case
  std::string content_type = {};                    // of bytes that were uploaded

  /// Reads the Protobuf message, which may come from anybody. The result has passed `check`.
  [[nodiscard]] static result<payload> parse(std::string_view message);
  /// Returns `bad_input` if two tensors have one name, or if the data of one does not fit its type and shape.
  [[nodiscard]] error check() const;

  // NOLINTBEGIN(readability-identifier-naming): these make it a `protobuf_message`
  [[nodiscard]] std::string SerializeAsString() const;
  bool ParseFromString(const std::string& message);
  [[nodiscard]] static std::string GetTypeName() { return "troupe.serving.Payload"; }
  // NOLINTEND(readability-identifier-naming)

  friend bool operator==(const payload&, const payload&) = default;
};

/// The bytes of one element. It is 0 for BYTES, and for a text that is no datatype.
[[nodiscard]] std::size_t element_bytes(std::string_view datatype);

/// For people: the JSON, or else sizes, types and shapes.
std::ostream& operator<<(std::ostream& out, const payload& value);

}  // namespace troupe
