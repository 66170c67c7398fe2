#pragma once

#include <string>
#include <string_view>

#include "actors/apps/discovery/pipeline/parser/lua_export.hpp"

namespace troupe::parser {

/// The Lua source that parses messages in every exported dissector. It must read messages exactly
/// as `message_reader` does. It uses the tables `format`, `fields` and `protocol`, which
/// lua_export.cpp writes.
[[nodiscard]] std::string_view lua_runtime() noexcept;

/// The Lua source of the dissector function, which splits its input into messages, and of its
/// registration for `binding`.
[[nodiscard]] std::string lua_registration(const protocol_binding& binding);

/// The bytes as a Lua string literal.
[[nodiscard]] std::string lua_string(std::string_view bytes);

/// The Lua code for checksums, scaled values and escapes. It stands before `lua_runtime`.
[[nodiscard]] std::string_view lua_values() noexcept;

}  // namespace troupe::parser
