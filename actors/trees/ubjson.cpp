#include "actors/trees/ubjson.hpp"

#include <fmt/core.h>
#include <troupe/support/json_limits.hpp>

#include <stdexcept>

namespace troupe::trees {
namespace {

/// Passes a document before it is built. The parser recurses without a limit, and a few bytes can
/// announce any number of nulls.
class ubjson_limits final : public nlohmann::json_sax<nlohmann::json> {
 public:
  explicit ubjson_limits(std::size_t bytes)
      : max_values_(std::min<std::uint64_t>(bytes, report_limits.max_values)) {}

  bool null() override { return count(); }
  bool boolean(bool /*value*/) override { return count(); }
  bool number_integer(number_integer_t /*value*/) override { return count(); }
  bool number_unsigned(number_unsigned_t /*value*/) override { return count(); }
  bool number_float(number_float_t /*value*/, const string_t& /*text*/) override { return count(); }
  bool string(string_t& /*value*/) override { return count(); }
  bool binary(binary_t& /*value*/) override { return count(); }
  bool key(string_t& /*name*/) override { return true; }
  bool start_object(std::size_t /*size*/) override { return descend(); }
  bool start_array(std::size_t /*size*/) override { return descend(); }
  bool end_object() override { return ascend(); }
  bool end_array() override { return ascend(); }
  bool parse_error(std::size_t offset, const std::string& /*token*/,
                   const nlohmann::json::exception& /*defect*/) override {
    throw std::invalid_argument(fmt::format("the UBJSON is cut or damaged at byte {}", offset));
  }

 private:
  bool count() {
    if (++values_ <= max_values_) return true;
    throw std::invalid_argument("the UBJSON has more values than bytes, or than 16,777,216");
  }
  bool descend() {
    if (++depth_ <= report_limits.max_depth) return count();
    throw std::invalid_argument("the UBJSON is deeper than 200 levels");
  }
  bool ascend() {
    --depth_;
    return true;
  }

  std::uint64_t max_values_;
  std::uint64_t values_ = 0;
  std::size_t depth_ = 0;
};

}  // namespace

// The first key begins with the type of its length.
bool is_ubjson(std::string_view bytes) {
  return bytes.starts_with('{') && bytes.find_first_of("LlIiU#$") == 1;
}

nlohmann::json read_ubjson(std::string_view bytes) {
  ubjson_limits limits(bytes.size());
  if (!nlohmann::json::sax_parse(bytes, &limits, nlohmann::json::input_format_t::ubjson))
    throw std::invalid_argument("the UBJSON is damaged");
  return nlohmann::json::from_ubjson(bytes);
}

}  // namespace troupe::trees
