#pragma once

#include <troupe/ids.hpp>

#include <cstdint>
#include <string>

namespace troupe {

/// A message whose handler died, kept so that people can inspect it.
struct dead_letter {
  std::string path;  // path of the actor that died last
  request_id id;
  std::string reason;
  std::uint32_t kills = 0;  // number of handlers that died

  friend bool operator==(const dead_letter&, const dead_letter&) = default;
};

}  // namespace troupe
