#pragma once

#include <troupe/discovery/findings.hpp>
#include <troupe/discovery/format.hpp>
#include <troupe/discovery/request.hpp>
#include <troupe/discovery/work.hpp>

namespace troupe::cache {

// The last value of each enumeration that is stored. The reader of stored results rejects greater
// numbers. A test fails if a value was added behind one of these.
constexpr auto last_of(quality_mode) { return quality_mode::accurate; }
constexpr auto last_of(stage_id) { return stage_id::validator; }
constexpr auto last_of(verdict::source) { return verdict::source::own_name; }
constexpr auto last_of(stage_report::outcome) { return stage_report::outcome::late; }
constexpr auto last_of(content_kind) { return content_kind::unknown; }
constexpr auto last_of(validation_level) { return validation_level::enterprise; }
constexpr auto last_of(byte_order) { return byte_order::little; }
constexpr auto last_of(field_kind) { return field_kind::padding; }
constexpr auto last_of(size_rule::method) { return size_rule::method::inlined; }
constexpr auto last_of(length_relation::covers) { return length_relation::covers::items; }
constexpr auto last_of(checksum_relation::algorithm) {
  return checksum_relation::algorithm::backward_digest;
}
constexpr auto last_of(checksum_relation::encoding) {
  return checksum_relation::encoding::high_bits;
}
constexpr auto last_of(number_format::digits) { return number_format::digits::decimal; }
constexpr auto last_of(text_lines::style) { return text_lines::style::named; }
constexpr auto last_of(keyword::source) { return keyword::source::length; }

}  // namespace troupe::cache
