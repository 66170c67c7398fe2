#include <troupe/discovery/findings.hpp>

namespace troupe {

std::string_view to_string(content_kind kind) noexcept {
  switch (kind) {
    case content_kind::plain: return "plain";
    case content_kind::text: return "text";
    case content_kind::compressed: return "compressed";
    case content_kind::encrypted: return "encrypted";
    case content_kind::unknown: return "unknown";
  }
  return "unknown";
}

std::string_view to_string(verdict::source source) noexcept {
  switch (source) {
    case verdict::source::payload: return "payload";
    case verdict::source::payload_and_port: return "payload and port";
    case verdict::source::header: return "header";
    case verdict::source::own_name: return "own name";
  }
  return "";
}

std::string_view to_string(validation_level level) noexcept {
  switch (level) {
    case validation_level::basic: return "basic";
    case validation_level::standard: return "standard";
    case validation_level::strict: return "strict";
    case validation_level::enterprise: return "enterprise";
  }
  return "unknown";
}

std::string_view to_string(stage_id stage) noexcept {
  switch (stage) {
    case stage_id::statistics: return "statistics";
    case stage_id::grammar: return "grammar";
    case stage_id::parser: return "parser";
    case stage_id::classifier: return "classifier";
    case stage_id::validator: return "validator";
  }
  return "unknown";
}

}  // namespace troupe
