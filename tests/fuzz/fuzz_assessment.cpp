// Reads any bytes as a file of controls, as the response of a language model, and as a dialogue to assess.

#include <troupe/support/text.hpp>

#include <algorithm>

#include "actors/apps/assessment/assess.hpp"
#include "actors/apps/assessment/redaction.hpp"
#include "runtime/apps/assessment/chat.hpp"
#include "runtime/apps/assessment/controls.hpp"
#include "tests/fuzz/must.hpp"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size);

int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  namespace assessment = troupe::assessment;
  using troupe::fuzz::must;
  const std::string text(troupe::as_text({data, size}));
  const auto controls = assessment::parse_controls(text);
  must(controls || controls.error().text.starts_with("line "));
  assessment::token_usage usage;
  const auto response = assessment::read_chat_response(text, {.targets = {"types[0]"}}, usage);
  must(!response || (response->proposals.size() <= 1 &&
                     std::ranges::none_of(response->paragraph, troupe::is_control)));

  troupe::traffic_group group;
  group.l4 = troupe::transport::tcp;
  group.flows.resize(1);
  group.bytes.assign(data, data + size);
  for (std::uint32_t begin = 0, end = 0; begin < size; begin = end + 1) {  // "|" changes the side.
    end = static_cast<std::uint32_t>(std::min(text.find('|', begin), size));
    group.messages.push_back({.dir = static_cast<troupe::direction>(group.messages.size() % 2),
                              .offset = begin,
                              .size = end - begin});
  }
  const assessment::group_assessment report = assessment::assess(group, {});
  for (const auto check : assessment::all_checks)
    must(report.has(check) == report.outcome(check).reason.empty());
  must(assessment::redacted(group).bytes.size() == size);
  return 0;
}
