#include "runtime/shared/warnings_holder.hpp"

#include <troupe/support/clean_text.hpp>
#include <troupe/support/text.hpp>

#include "runtime/node/node_context.hpp"
#include "runtime/telemetry/recent_warnings.hpp"

namespace troupe::detail {
namespace {

std::string text_of_warning(const telemetry::kept_warning& line) {
  std::string text = line.event;
  for (const auto& [key, value] : line.fields) text += concat({" ", key, "=", value});
  return text;
}

class warnings_holder final : public personal_data_holder {
 public:
  explicit warnings_holder(telemetry::recent_warnings& warnings) : warnings_(warnings) {}

  [[nodiscard]] result<std::vector<personal_record>> export_data(
      const data_subject& subject) override {
    std::vector<personal_record> records;
    for (const telemetry::recent_warnings::line& line : warnings_.lines()) {
      const std::string text = text_of_warning(*line);
      if (subject.occurs_in(text)) records.push_back({latest_warnings_name, clean_text(text)});
    }
    return records;
  }

  [[nodiscard]] error erase_data(const data_subject& subject) override {
    for (const telemetry::recent_warnings::line& line : warnings_.lines()) {
      if (subject.occurs_in(text_of_warning(*line))) warnings_.remove(*line);
    }
    return {};
  }

 private:
  telemetry::recent_warnings& warnings_;
};

}  // namespace

std::unique_ptr<personal_data_holder> make_warnings_holder(const module_context& node) {
  return std::make_unique<warnings_holder>(*node.runtime->warnings);
}

}  // namespace troupe::detail
