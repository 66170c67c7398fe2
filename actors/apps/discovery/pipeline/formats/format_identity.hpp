#pragma once

#include <troupe/discovery/format.hpp>
#include <troupe/ids.hpp>

#include <cstdint>
#include <optional>
#include <string_view>

namespace troupe::formats {

/// The newest version of the files in which formats are stored. docs/upgrading.md lists all versions.
inline constexpr std::uint32_t format_file_version = 4;

/// Returns the version in which a format is written: the lowest from 2 on that can express its
/// checksums, so that earlier releases read it too.
[[nodiscard]] std::uint32_t file_version_of(const format& format);

/// Returns a hash of everything that decides how messages are read: how types are selected, each
/// type's elements with width, kind, order and relations, and the values of constants and
/// enumerations. Names, counts, ranges, confidence, evidence and version are not included.
///
/// It is the identity that a file of `file_version` has, and is the same in every release.
[[nodiscard]] content_hash identity_of(const format& format,
                                       std::uint32_t file_version = format_file_version);

/// Files of version 1 have one of eight names in place of the parameters of a checksum.
[[nodiscard]] std::optional<checksum_relation> checksum_of_version_1(std::string_view name);

}  // namespace troupe::formats
