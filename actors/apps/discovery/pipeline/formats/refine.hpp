#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include <troupe/discovery/format.hpp>
#include <troupe/discovery/traffic.hpp>
#include <troupe/discovery/work.hpp>
#include "actors/apps/discovery/pipeline/grammar/grammar_model.hpp"

namespace troupe::formats {

/// A format after it was refined, and how the new messages fitted the stored one.
struct refinement {
  format updated;
  std::uint64_t fitting = 0;      // new messages that fit the stored format
  std::uint64_t not_fitting = 0;  // new messages that do not fit it
  /// One for each type that is new, was inferred again, or has messages that do not fit.
  std::vector<std::string> remarks;

  friend bool operator==(const refinement&, const refinement&) = default;
};

/// Updates a stored format with new messages. The old messages are not needed, because the format
/// contains all that is known about them.
///
/// - Messages that fit add to the counts, sizes, ranges, ends and known values. A constant with a
///   second value becomes an enumeration. An enumeration with more than 16 values becomes a number
///   or opaque.
/// - Messages with new keyword values form a new type, which is inferred from them. It gets the
///   header, the checksum and the end mark of the stored types, as far as they fit its messages.
/// - Messages of a known type that do not fit are counted. If they outnumber all messages that fit,
///   old and new, the body of the type is inferred again from them.
///
/// The version increases by one exactly if `identity_of` changes. Messages that are given twice
/// count twice. The keywords stay as they are: if they select types wrongly, refining does not
/// correct it. `stored` must pass `check`. `model` divides the bodies of inferred types into fields.
[[nodiscard]] refinement refine(const format& stored, const traffic_group& group,
                                const work_context& work, const grammar::grammar_model& model);

}  // namespace troupe::formats
