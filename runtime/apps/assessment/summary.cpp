#include "runtime/apps/assessment/summary.hpp"

#include <troupe/support/text.hpp>

#include "actors/apps/assessment/paragraph.hpp"

namespace troupe::assessment {

std::string summary::text() const {
  return of_model ? concat({"Written by a language model, and not verified: ", of_model->paragraph})
                  : paragraph;
}

void summary_writer::write(const traffic_group& group, const findings& found,
                           const group_assessment& report, time_point deadline,
                           const std::function<void(const summary&)>& done) const {
  summary written{.paragraph = paragraph_of(group, found, report)};
  if (group.messages.empty() || (!send && !shows_prompt)) return done(written);
  chat_request request = chat_request_for(group, found, written.paragraph, settings);
  if (shows_prompt) {
    written.prompt = request.body;
    return done(written);
  }
  send(std::move(request), deadline,
       [written, done](const result<chat_response>& response) mutable {
         if (response) {
           written.of_model = *response;
         } else if (response.error().code == errc::deadline_exceeded) {
           written.fallback_reason = "there was no response within llm.timeout and the deadline";
         } else {
           written.fallback_reason = response.error().text;
         }
         done(written);
       });
}

}  // namespace troupe::assessment
