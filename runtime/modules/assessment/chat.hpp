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

/// Checks the body of a response against the schema of the request. Sets `usage` if the body states it, also
/// with an error. No error quotes the body.
[[nodiscard]] result<chat_response> read_chat_response(std::string_view text,
                                                       const chat_request& request,
                                                       token_usage& usage);

}  // namespace troupe::assessment
