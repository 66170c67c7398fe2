#pragma once

#include <re2/re2.h>

#include <string_view>

namespace troupe::logs {

/// Newer versions of RE2 take a string view of Abseil, to which std::string_view need not convert.
inline re2::StringPiece re2_text(std::string_view text) { return {text.data(), text.size()}; }

}  // namespace troupe::logs
