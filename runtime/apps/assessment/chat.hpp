#pragma once

#include <troupe/assessment.hpp>
#include <troupe/discovery/findings.hpp>
#include <troupe/result.hpp>

// What is sent to a language model, and what is accepted from it.

namespace troupe::assessment {

struct chat_request {
  std::string body = {};                  // for POST /chat/completions
  std::vector<std::string> targets = {};  // what may get a name: "types[0]", "types[0].length_1"
};

[[nodiscard]] inline std::string cache_key(const chat_request& request) { return request.body; }

/// How a server wants a request. The default is the form of `chat_request::body`.
struct chat_form {
  enum class output : std::uint8_t { json_schema, json_object, text };

  output format = output::json_schema;
  bool has_max_completion_tokens = false;  // in place of max_tokens
};

/// What a server says about a request that it rejects.
struct chat_rejection {
  std::string code = {};  // These two are empty unless they look like names.
  std::string parameter = {};
  bool wants_max_completion_tokens = false;
};

struct name_proposal {
  std::string target;
  std::string name;
};

struct chat_response {
  std::string paragraph = {};  // without control characters
  std::vector<name_proposal> proposals = {};
  std::size_t rejected_proposals = 0;
};

struct token_usage {
  std::uint64_t prompt = 0;
  std::uint64_t completion = 0;
};

/// `paragraph` is that of the templates. Types go by their index, because their names are made of payload.
[[nodiscard]] chat_request chat_request_for(const traffic_group& group, const findings& found,
                                            const std::string& paragraph,
                                            const llm_settings& settings);

[[nodiscard]] std::string body_in_form(const chat_request& request, chat_form form);
[[nodiscard]] chat_rejection read_chat_rejection(std::string_view text);
/// The form to try after a rejection, if one is left that may help. No form comes twice.
[[nodiscard]] std::optional<chat_form> form_after(chat_form form, const chat_rejection& rejection);

/// Checks the body of a response against the schema of the request. Sets `usage` if the body states it, also
/// with an error. No error quotes the body.
[[nodiscard]] result<chat_response> read_chat_response(std::string_view text,
                                                       const chat_request& request,
                                                       token_usage& usage);

}  // namespace troupe::assessment
