#pragma once

#include <troupe/command.hpp>

// A short way to write the parameters of a command:
//
//   option("--days", "N", "how long they are valid").between(1, 3650).or_else("365")

namespace troupe::cli {

using name_list = std::vector<std::string>;
using parameter_list = std::vector<command_parameter>;

struct parameter : command_parameter {
  parameter& required() { return set(form, kind::required); }
  parameter& optional() { return set(form, kind::optional); }
  parameter& repeated(std::size_t min = 0, std::size_t max = 0) {
    return set(form, kind::repeated).set(min_count, min).set(max_count, max);
  }
  parameter& or_else(const std::string& text) { return optional().set(default_value, text); }
  parameter& among(const name_list& texts) { return set(choices, texts); }
  parameter& checked_by(const decltype(check)& function) { return set(check, function); }
  template <class Number>
  parameter& between(Number min, Number max = std::numeric_limits<Number>::max()) {
    return checked_by(number_between(min, max));
  }
  parameter& needing(const name_list& names) { return set(needs, names); }
  parameter& excluding(const name_list& names) { return set(excludes, names); }
  parameter& overriding(const decltype(overrides)& function) { return set(overrides, function); }
  /// Its text becomes the value of this key of the configuration.
  parameter& setting(const std::string& key) {
    return overriding([key](const std::string& text) { return name_list{key + '=' + text}; });
  }
  parameter& under(const std::string& title) { return set(heading, title); }

 private:
  template <class Value>
  parameter& set(Value& member, const Value& value) {
    member = value;
    return *this;
  }
};

/// It is given by its position, and required.
[[nodiscard]] inline parameter argument(const std::string& name, const std::string& type,
                                        const std::string& description) {
  return {{name, description, parameter::kind::required, type}};
}
[[nodiscard]] inline parameter option(const std::string& name, const std::string& type,
                                      const std::string& description) {
  return argument(name, type, description).optional();
}
[[nodiscard]] inline parameter flag(const std::string& name, const std::string& description) {
  return {{name, description, parameter::kind::flag}};
}

/// Whether `name` is "-o,--output", "-o" or "--output" for a parameter that is named "-o,--output".
[[nodiscard]] bool is_named(const command_parameter& candidate, std::string_view name);
/// All lists as one. Of two parameters of one name, the first stays.
[[nodiscard]] parameter_list joined(std::initializer_list<parameter_list> lists);

/// --config, --set, --config-dir and --environment.
[[nodiscard]] parameter_list settings_options();
[[nodiscard]] parameter reason_option();

}  // namespace troupe::cli
