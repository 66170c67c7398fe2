#pragma once

#include <troupe/process.hpp>

namespace troupe::rollouts {

/// For `process_hello::schema`: the files of these two messages of the program, and those that they import.
/// Empty if neither is a message of Protobuf.
[[nodiscard]] std::string schema_of(const std::string& request_type,
                                    const std::string& response_type);

/// Compares the messages of another executable with those of the service. Returns `bad_input` with the first
/// change by which one side would lose or misread a value of the other. Fields and values of enumerations may be
/// added, or dropped if their numbers are `reserved`. If a side has no schema, only the names of the types are compared.
[[nodiscard]] error check_messages(const process_hello& service, const process_hello& version);

}  // namespace troupe::rollouts
