#pragma once

#include <yaml-cpp/yaml.h>

#include <algorithm>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include <troupe/ids.hpp>
#include <troupe/support/clean_text.hpp>

namespace troupe::chaos {

/// Collects the problems of one file, each with its line.
class problems {
 public:
  explicit problems(std::string file) : file_(std::move(file)) {}

  void add(const YAML::Node& node, const std::string& problem) {
    // yaml-cpp counts lines from 0. If there is no line, it returns -1.
    const auto line = std::max(node.Mark().line, 0) + 1;
    if (!lines_.empty()) lines_ += '\n';
    lines_ += clean_text(file_ + ":" + std::to_string(line) + ": " + problem);
  }
  [[nodiscard]] bool empty() const noexcept { return lines_.empty(); }
  [[nodiscard]] const std::string& text() const noexcept { return lines_; }

 private:
  std::string file_;
  std::string lines_;
};

/// Reads the fields of one YAML map. The caller reads every field that it knows and then calls
/// `finish`, which reports all other fields as mistakes.
class yaml_fields {
 public:
  yaml_fields(YAML::Node map, std::string description, problems& problems);

  /// Control characters are escaped, because such a text is printed.
  void text(std::string_view name, std::string& into);
  void number(std::string_view name, double& into, double min, double max);
  void count(std::string_view name, std::size_t& into, std::size_t min, std::size_t max);
  /// Accepts "5%" or 0.05.
  void fraction(std::string_view name, double& into);
  /// Accepts "20/s" or 20.
  void rate(std::string_view name, double& into);
  void time(std::string_view name, duration& into);
  void bytes(std::string_view name, double& into);
  /// Accepts one of `words`, in any case of letters.
  void word(std::string_view name, std::string& into, const std::vector<std::string_view>& words);
  /// Calls `read` with the field's node if the field exists.
  void section(std::string_view name, const std::function<void(const YAML::Node&)>& read);

  void finish();

 private:
  [[nodiscard]] YAML::Node find(std::string_view name);
  [[nodiscard]] bool scalar(std::string_view name, std::string& text, YAML::Node& node);

  YAML::Node map_;
  std::string description_;
  problems& problems_;
  std::vector<std::string_view> known_fields_;
};

}  // namespace troupe::chaos
