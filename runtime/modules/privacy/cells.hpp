#pragma once

#include "actors/modules/privacy/subject.hpp"

// One value of a column, by its declared form.

namespace troupe::privacy {

/// Its strings and keys without their escapes. None if the text is no JSON.
[[nodiscard]] std::vector<std::string> strings_in_json(const std::string& text);

[[nodiscard]] bool names_subject(data_form form, const std::string& value,
                                 const subject_matcher& subject);
/// For a value that names the subject. JSON keeps its layout, and its keys unless they are addresses.
[[nodiscard]] std::string redacted(data_form form, const std::string& value,
                                   const subject_matcher& subject);
[[nodiscard]] bool removes_row(const personal_column& column, const subject_matcher& subject);

}  // namespace troupe::privacy
