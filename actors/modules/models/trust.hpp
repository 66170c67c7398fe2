#pragma once

#include <compare>
#include <map>
#include <optional>
#include <set>
#include <string>

#include "actors/modules/models/manifest.hpp"
#include "actors/modules/models/minisign.hpp"

namespace troupe::models {

/// Orders versions such as 1.9, v1.10, 2.0-rc1 and 2 by their numbers. Returns `nullopt` unless both begin
/// with numbers between dots.
[[nodiscard]] std::optional<std::strong_ordering> compare_versions(std::string_view left,
                                                                   std::string_view right);

/// Decides which versions a node may load.
struct trust {
  bool requires_signatures = false;
  std::uint64_t max_bytes = 0;                  // of all files of a version
  std::map<std::string, public_key> keys = {};  // by id
  std::set<std::string> revoked = {};
  std::map<std::string, std::string> lowest_versions = {};  // by model

  /// Checks all that needs no file: size, version, keys, and what the signatures say.
  [[nodiscard]] error admit(const manifest& described) const;
  /// The same for a version that is being added. One without a signature that is stored already still loads.
  [[nodiscard]] error admit_new(const manifest& described) const;
  /// The first key makes it so. To revoke that key does not undo it.
  [[nodiscard]] bool requires_new_signatures() const {
    return requires_signatures || !keys.empty();
  }
  /// Checks everything. No parser may get bytes that have not come from here.
  [[nodiscard]] result<model_files> verify(const manifest& described,
                                           std::vector<std::string> contents) const;
  [[nodiscard]] bool is_too_low(const manifest& described) const;

  friend bool operator==(const trust&, const trust&) = default;
};

}  // namespace troupe::models
