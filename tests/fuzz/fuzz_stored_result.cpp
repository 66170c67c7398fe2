// The input is the part of a stored result that follows the checksum and the key. A valid checksum
// is generated, because otherwise nothing after it would ever be read.

#include <xxhash.h>

#include <cstdlib>
#include <string>
#include <variant>

#include "actors/apps/discovery/cache/result_codec.hpp"

namespace {

void append(std::string& out, std::uint64_t value, std::size_t bytes) {
  for (; bytes > 0; --bytes, value >>= 8U) out.push_back(static_cast<char>(value & 0xffU));
}

const troupe::content_hash key{1, 2};
constexpr std::uint64_t model = 3;

std::string with_valid_checksum(std::string_view content) {
  std::string checksummed;
  append(checksummed, key.high, 8);
  append(checksummed, key.low, 8);
  append(checksummed, model, 8);
  append(checksummed, 0, 8);  // hold time
  checksummed += content;
  std::string out = "TRPE";
  append(out, troupe::cache::stored_format, 4);
  append(out, XXH3_64bits(checksummed.data(), checksummed.size()), 8);
  return out + checksummed;
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const std::string_view input(reinterpret_cast<const char*>(data), size);
  static_cast<void>(troupe::cache::decode(input, key, model));
  const auto decoded = troupe::cache::decode(with_valid_checksum(input), key, model);
  const auto* read = std::get_if<troupe::cache::stored_result>(&decoded);
  if (read == nullptr) return 0;
  const auto again = troupe::cache::encode(*read->result, read->header);
  const auto decoded_again = troupe::cache::decode(again, key, model);
  const auto* same = std::get_if<troupe::cache::stored_result>(&decoded_again);
  if (same == nullptr || troupe::cache::encode(*same->result, same->header) != again) std::abort();
  return 0;
}
