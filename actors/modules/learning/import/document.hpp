#pragma once

#include "actors/modules/learning/import/json_record.hpp"

namespace troupe::learning {

/// Gets a member that is ignored, and the known one that it resembles and that the record lacks.
using member_visitor = std::function<void(std::string_view name, std::string_view known)>;

/// Recognizes the form of a JSON value, and visits its records. docs/guides/ranking.md lists the forms.
void read_document(const json_record& document, const record_visitor& visit,
                   const member_visitor& note);
/// The same for one item of a document that is an array.
void read_array_item(const json_record& item, std::uint64_t number, const record_visitor& visit,
                     const member_visitor& note);

}  // namespace troupe::learning
