#pragma once

#include <functional>

#include "actors/apps/assessment/checks.hpp"
#include "runtime/apps/assessment/chat.hpp"

namespace troupe::assessment {

struct summary {
  std::string paragraph = {};  // of the templates
  std::optional<chat_response> of_model = {};
  std::string fallback_reason = {};  // why a model that is configured did not write it
  std::string prompt = {};           // only on request

  /// The paragraph to show. That of a model begins with a label, so that no copy of it lacks one.
  [[nodiscard]] std::string text() const;
};

using chat_callback = std::function<void(result<chat_response>)>;
/// Calls back exactly once, by the deadline.
using chat_sender = std::function<void(chat_request, time_point deadline, chat_callback)>;

struct summary_writer {
  llm_settings settings = {};
  chat_sender send = {};      // empty without a language model
  bool shows_prompt = false;  // and sends nothing

  /// Calls `done` exactly once. The other arguments need to live only until it returns.
  void write(const traffic_group& group, const findings& found, const group_assessment& report,
             time_point deadline, const std::function<void(const summary&)>& done) const;
};

}  // namespace troupe::assessment
