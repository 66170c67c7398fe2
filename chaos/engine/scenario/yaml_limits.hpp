#pragma once

#include <yaml-cpp/eventhandler.h>
#include <yaml-cpp/exceptions.h>
#include <yaml-cpp/parser.h>

#include <map>
#include <sstream>
#include <string>
#include <vector>

namespace troupe::chaos {

/// Measures a YAML document before a tree is built of it. An alias counts as much as what it stands for,
/// because a few lines of aliases can stand for more than any memory holds.
class yaml_limits final : private YAML::EventHandler {
 public:
  static constexpr std::size_t max_file_bytes = std::size_t{1} << 20U;
  static constexpr std::size_t max_depth = 32;
  static constexpr std::size_t max_values = 16'384;  // keys, single values, lists and maps

  /// Throws YAML::Exception with the line and the limit, or with what is wrong with the syntax.
  static void check(const std::string& text) {
    std::istringstream stream(text);
    yaml_limits events;
    YAML::Parser(stream).HandleNextDocument(events);
  }

 private:
  struct extent {
    std::size_t values = 0;
    std::size_t bytes = 0;
  };
  struct open_collection {
    YAML::anchor_t anchor = 0;
    extent before;
  };

  void OnDocumentStart(const YAML::Mark& /*mark*/) override {}
  void OnDocumentEnd() override {}
  void OnNull(const YAML::Mark& mark, YAML::anchor_t anchor) override {
    OnScalar(mark, "", anchor, "");
  }
  void OnScalar(const YAML::Mark& mark, const std::string& /*tag*/, YAML::anchor_t anchor,
                const std::string& value) override {
    add(mark, anchors_[anchor] = {1, value.size()});
  }
  void OnAlias(const YAML::Mark& mark, YAML::anchor_t anchor) override {
    if (!anchors_.contains(anchor))
      throw YAML::ParserException(mark, "an alias stands inside of what it stands for");
    add(mark, anchors_[anchor]);
  }
  void OnSequenceStart(const YAML::Mark& mark, const std::string& /*tag*/, YAML::anchor_t anchor,
                       YAML::EmitterStyle::value /*style*/) override {
    open_.push_back({anchor, total_});
    if (open_.size() > max_depth) reject(mark, "it is nested too deep", max_depth, "levels");
    add(mark, {1, 0});
  }
  void OnSequenceEnd() override {
    const auto [anchor, before] = open_.back();
    anchors_[anchor] = {total_.values - before.values, total_.bytes - before.bytes};
    open_.pop_back();
  }
  void OnMapStart(const YAML::Mark& mark, const std::string& tag, YAML::anchor_t anchor,
                  YAML::EmitterStyle::value style) override {
    OnSequenceStart(mark, tag, anchor, style);
  }
  void OnMapEnd() override { OnSequenceEnd(); }

  void add(const YAML::Mark& mark, const extent& more) {
    total_ = {total_.values + more.values, total_.bytes + more.bytes};
    if (total_.values > max_values)
      reject(mark, "with what its aliases stand for, it is too long", max_values, "values");
    if (total_.bytes > max_file_bytes)
      reject(mark, "with what its aliases stand for, it is too large", max_file_bytes, "bytes");
  }

  [[noreturn]] static void reject(const YAML::Mark& mark, std::string reason, std::size_t limit,
                                  const char* unit) {
    reason.append(": the limit of a scenario is ").append(std::to_string(limit)).append(" ");
    throw YAML::ParserException(mark, reason.append(unit));
  }

  extent total_;
  std::vector<open_collection> open_;
  std::map<YAML::anchor_t, extent> anchors_;  // Whatever has no anchor overwrites entry 0.
};

}  // namespace troupe::chaos
