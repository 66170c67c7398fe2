#include "actors/modules/rollouts/answer_reader.hpp"

#include <troupe/rng.hpp>
#include <troupe/support/clean_text.hpp>
#include <troupe/support/json_limits.hpp>
#include <troupe/support/text.hpp>

#include <nlohmann/json.hpp>

#include <algorithm>
#include <array>
#include <cmath>
#include <cstring>
#include <optional>

#include "actors/modules/rollouts/buckets.hpp"

namespace troupe::rollouts {
namespace {

using answer_json = nlohmann::json;

constexpr std::size_t max_paths_of_answer = 256;
constexpr std::size_t max_path_bytes = 200;
constexpr std::size_t max_named_members = 32;  // A larger object is a table, whose keys are data.
constexpr std::uint64_t text_groups = 64;

template <class Number>
double element_as(const char* bytes) {
  Number value{};
  std::memcpy(&value, bytes, sizeof value);
  return static_cast<double>(value);
}

// IEEE 754 binary16.
double half_element(const char* bytes) {
  const auto bits = static_cast<unsigned>(element_as<std::uint16_t>(bytes));
  const auto exponent = static_cast<int>((bits >> 10U) & 31U);
  const double fraction = bits & 1023U;
  double magnitude =
      exponent == 0 ? std::ldexp(fraction, -24) : std::ldexp(1024 + fraction, exponent - 25);
  if (exponent == 31) magnitude = fraction == 0 ? HUGE_VAL : std::nan("");
  return (bits >> 15U) != 0 ? -magnitude : magnitude;
}

struct numeric_datatype {
  std::string_view name;
  std::size_t bytes;
  double (*read)(const char*);
};

const numeric_datatype* numeric_datatype_of(const tensor& values) {
  static constexpr auto all =
      std::to_array<numeric_datatype>({{"FP32", 4, element_as<float>},
                                       {"FP64", 8, element_as<double>},
                                       {"FP16", 2, half_element},
                                       {"BOOL", 1, element_as<std::uint8_t>},
                                       {"INT8", 1, element_as<std::int8_t>},
                                       {"INT16", 2, element_as<std::int16_t>},
                                       {"INT32", 4, element_as<std::int32_t>},
                                       {"INT64", 8, element_as<std::int64_t>},
                                       {"UINT8", 1, element_as<std::uint8_t>},
                                       {"UINT16", 2, element_as<std::uint16_t>},
                                       {"UINT32", 4, element_as<std::uint32_t>},
                                       {"UINT64", 8, element_as<std::uint64_t>}});
  const auto* found = std::ranges::find(all, values.datatype, &numeric_datatype::name);
  return found != all.end() ? found : nullptr;
}

std::optional<answer_json> json_in_answer(const payload& answer, std::size_t max_bytes) {
  if (answer.kind != payload::form::json || answer.body.size() > max_bytes ||
      check_json_limits(answer.body, {.max_depth = 32}))
    return std::nullopt;
  answer_json document = answer_json::parse(answer.body, nullptr, false);
  if (document.is_discarded()) return std::nullopt;
  return std::make_optional(std::move(document));
}

std::string member_path(const std::string& parent, std::string_view name) {
  return concat(
      {parent, parent.empty() ? "" : ".", name.empty() ? "''" : clean_text(name.substr(0, 64))});
}

/// It refers to what it has read, until `profile` has returned.
class answer_profiler {
 public:
  explicit answer_profiler(std::uint64_t seed) : random_(seed) {}

  void read_json(const std::string& path, const answer_json& value) {
    field_sample* field = sample_at(path);
    if (field == nullptr) return;
    add(field, value_of(value));
    if (value.is_object() && value.size() <= max_named_members) {
      for (auto member = value.begin(); member != value.end(); ++member)
        read_json(member_path(path, member.key()), *member);
    } else if (value.is_structured()) {
      const std::string inner = value.is_array() ? path + "[]" : member_path(path, "*");
      for (const answer_json& item : value) read_json(inner, item);
    }
  }

  void read_tensors(const std::vector<tensor>& tensors) {
    if (tensors.size() == 1 && tensors[0].name.empty()) return read_tensor({}, tensors[0]);
    add(sample_at({}), {tensors.empty() ? "" : "tensors"});
    for (const tensor& each : tensors) read_tensor(member_path({}, each.name), each);
  }

  void read_bytes(std::string_view bytes) { add(sample_at({}), text_value("bytes", bytes)); }

  [[nodiscard]] answer_profile profile() const {
    answer_profile out;
    for (const auto& [path, field] : fields_) {
      if (field.values > 0 || field.has_null) out.emplace(path, counts_of(field));
      // A random value would not show that the classes of a list of probabilities are swapped.
      if (field.first_number && path.find("[]") != std::string::npos)
        out[path].measures[first_number_measure].add(*field.first_number);
    }
    return out;
  }

 private:
  struct field_value {
    std::string_view type = {};  // empty for null
    std::string_view measure = {};
    double number = 0;
    std::string_view text = {};  // also of true and false
  };
  struct field_sample {
    field_value chosen = {};
    std::optional<double> first_number = {};
    std::size_t values = 0;
    bool has_null = false;
  };

  static field_value text_value(std::string_view type, std::string_view text) {
    return {.type = type,
            .measure = bytes_measure,
            .number = static_cast<double>(text.size()),
            .text = text.substr(0, max_profiled_json_bytes)};
  }

  static field_value value_of(const answer_json& value) {
    if (value.is_number()) return {"a number", number_measure, value.get<double>()};
    if (value.is_string()) return text_value("a text", value.get_ref<const std::string&>());
    if (value.is_boolean())
      return {.type = "a boolean", .text = value.get<bool>() ? "true" : "false"};
    if (value.is_array()) return {"a list", items_measure, static_cast<double>(value.size())};
    return {value.is_object() ? "an object" : ""};
  }

  static field_counts counts_of(const field_sample& field) {
    field_counts out{.present = 1,
                     .with_nulls = field.has_null ? 1U : 0U,
                     .only_nulls = field.values == 0 ? 1U : 0U};
    const field_value& value = field.chosen;
    if (!value.type.empty()) out.types.emplace(value.type, 1);
    if (!value.measure.empty()) out.measures[std::string(value.measure)].add(value.number);
    if (value.measure == bytes_measure) {
      out.classes.emplace(
          concat({"a text with hash ", std::to_string(mix(unit_of(value.text, 0)) % text_groups)}),
          1);
    } else if (!value.text.empty()) {
      out.classes.emplace(value.text, 1);
    }
    return out;
  }

  field_sample* sample_at(const std::string& path) {
    const bool has_room = fields_.size() < max_paths_of_answer && path.size() <= max_path_bytes;
    return has_room || fields_.contains(path) ? &fields_[path] : nullptr;
  }

  void add(field_sample* field, const field_value& value) {
    if (field == nullptr) return;
    if (value.type.empty() || !std::isfinite(value.number)) {
      field->has_null = true;
      return;
    }
    if (field->values == 0 && value.measure == number_measure) field->first_number = value.number;
    if (random_.below(++field->values) == 0) field->chosen = value;
  }

  void read_tensor(std::string path, const tensor& values) {
    for (const std::int64_t size : values.shape) {
      add(sample_at(path), {"a list", items_measure, static_cast<double>(size)});
      path += "[]";
    }
    field_sample* field = sample_at(path);
    if (field == nullptr) return;
    const numeric_datatype* type = numeric_datatype_of(values);
    const std::size_t width = type != nullptr ? type->bytes : sizeof(std::uint32_t);
    std::string_view rest = values.data;
    for (std::size_t count = 0; count < max_profiled_elements && rest.size() >= width; ++count) {
      if (type != nullptr) {
        add(field, {type->name, number_measure, type->read(rest.data())});
      } else {
        const std::string_view text =
            rest.substr(width, static_cast<std::size_t>(element_as<std::uint32_t>(rest.data())));
        add(field, text_value("BYTES", text));
        rest.remove_prefix(text.size());
      }
      rest.remove_prefix(width);
    }
  }

  rng random_;
  std::map<std::string, field_sample> fields_;
};

bool are_numbers_close(double first, double second, double tolerance) {
  if (!std::isfinite(first) || !std::isfinite(second))
    return first == second || (std::isnan(first) && std::isnan(second));
  return std::abs(first - second) <= tolerance * std::max({1.0, std::abs(first), std::abs(second)});
}

bool are_values_close(const std::string& path, const answer_json& first, const answer_json& second,
                      const answer_tolerance& rules);

bool are_members_close(const std::string& path, const answer_json& first, const answer_json& second,
                       const answer_tolerance& rules) {
  const auto is_ignored = [&](const std::string& name) {
    return is_within_fields(member_path(path, name), rules.ignored_fields);
  };
  for (auto member = second.begin(); member != second.end(); ++member) {
    if (!first.contains(member.key()) && !is_ignored(member.key())) return false;
  }
  for (auto member = first.begin(); member != first.end(); ++member) {
    const auto other = second.find(member.key());
    const bool is_close = other == second.end() ? is_ignored(member.key())
                                                : are_values_close(member_path(path, member.key()),
                                                                   *member, *other, rules);
    if (!is_close) return false;
  }
  return true;
}

bool are_values_close(const std::string& path, const answer_json& first, const answer_json& second,
                      const answer_tolerance& rules) {
  if (is_within_fields(path, rules.ignored_fields)) return true;
  if (first.is_number() && second.is_number() &&
      (first.is_number_float() || second.is_number_float()))
    return are_numbers_close(first.get<double>(), second.get<double>(), rules.tolerance);
  if (first.is_object() && second.is_object()) return are_members_close(path, first, second, rules);
  if (!first.is_array() || !second.is_array()) return first == second;
  const std::string inner = path + "[]";
  return std::equal(first.begin(), first.end(), second.begin(), second.end(),
                    [&](const answer_json& left, const answer_json& right) {
                      return are_values_close(inner, left, right, rules);
                    });
}

bool are_tensors_close(const tensor& first, const tensor& second, double tolerance) {
  const numeric_datatype* type = numeric_datatype_of(first);
  if (type == nullptr || !type->name.starts_with("FP")) return first == second;
  if (first.name != second.name || first.datatype != second.datatype ||
      first.shape != second.shape || first.data.size() != second.data.size())
    return false;
  for (std::size_t offset = 0; offset + type->bytes <= first.data.size(); offset += type->bytes) {
    if (!are_numbers_close(type->read(&first.data[offset]), type->read(&second.data[offset]),
                           tolerance))
      return false;
  }
  return true;
}

std::vector<const tensor*> compared_tensors(const payload& answer, const answer_tolerance& rules) {
  std::vector<const tensor*> out;
  for (const tensor& each : answer.tensors) {
    std::string path = each.name;
    for (std::size_t left = each.shape.size(); left > 0; --left) path += "[]";
    if (!is_within_fields(path, rules.ignored_fields)) out.push_back(&each);
  }
  std::ranges::sort(out, {}, &tensor::name);
  return out;
}

}  // namespace

answer_profile profile_of(const payload& answer, std::uint64_t seed, std::uint64_t chunks) {
  const std::optional<answer_json> document = json_in_answer(answer, max_profiled_json_bytes);
  answer_profiler reader(seed);
  if (document) {
    reader.read_json({}, *document);
  } else if (answer.kind == payload::form::tensors) {
    reader.read_tensors(answer.tensors);
  } else {
    reader.read_bytes(answer.body);
  }
  answer_profile out = reader.profile();
  if (chunks == 0) return out;
  field_counts& stream = out["(stream)"] = {.present = 1};
  stream.measures[items_measure].add(static_cast<double>(chunks));
  return out;
}

bool are_answers_close(const payload& first, const payload& second, const answer_tolerance& rules) {
  const auto status_of = [](const payload& answer) {
    const auto found = answer.headers.find(":status");
    return found == answer.headers.end() ? std::string("200") : found->second;
  };
  if (first.kind != second.kind || first.content_type != second.content_type ||
      status_of(first) != status_of(second))
    return false;
  if (first.kind == payload::form::tensors) {
    return std::ranges::equal(compared_tensors(first, rules), compared_tensors(second, rules),
                              [&](const tensor* left, const tensor* right) {
                                return are_tensors_close(*left, *right, rules.tolerance);
                              });
  }
  const std::optional<answer_json> left = json_in_answer(first, max_compared_json_bytes);
  const std::optional<answer_json> right = json_in_answer(second, max_compared_json_bytes);
  return left && right ? are_values_close({}, *left, *right, rules) : first.body == second.body;
}

}  // namespace troupe::rollouts
