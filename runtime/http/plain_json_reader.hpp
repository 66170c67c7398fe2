#pragma once

#include <google/protobuf/message.h>

#include <string_view>

namespace troupe::http {

/// Gives `message` the content that Protobuf's `JsonStringToMessage` would give it, if the text has
/// only the usual forms. `false` does not mean that the text is wrong: the caller then asks the
/// converter, which replaces whatever `message` holds or describes the error.
[[nodiscard]] bool read_plain_json(std::string_view text, google::protobuf::Message& message);

}  // namespace troupe::http
