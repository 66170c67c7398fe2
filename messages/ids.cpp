#include <troupe/ids.hpp>

#include <troupe/support/hex.hpp>

namespace troupe {

std::string to_string(const trace_id& id) {
  return hex_number(id.high, 16) + hex_number(id.low, 16);
}

std::string to_string(const content_hash& hash) {
  return hex_number(hash.high, 16) + hex_number(hash.low, 16);
}

}  // namespace troupe
