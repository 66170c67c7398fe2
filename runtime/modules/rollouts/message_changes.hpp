#pragma once

#include <troupe/process.hpp>

namespace troupe::rollouts {

// troupe::rollouts needs no Protobuf, so these two come with troupe::protobuf. Their addresses are null in a
// program that does not link it.

/// For `process_hello::schema`: the files of these two messages of the program, and those that they import.
/// Empty if neither is a message of Protobuf.
[[nodiscard, gnu::weak]] std::string schema_of(const std::string& request_type,
                                               const std::string& response_type);

/// Compares the schemas of another executable and of the service, which name the same types. Returns `bad_input` with the first
/// change by which one side would lose or misread a value of the other. Fields and values of enumerations may be
/// added, or dropped if their numbers are `reserved`.
[[nodiscard, gnu::weak]] error check_fields(const process_hello& service,
                                            const process_hello& version);

}  // namespace troupe::rollouts
