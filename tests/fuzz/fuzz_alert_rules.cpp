// Reads any text as the value of `alerts.rules`, and as a text that a notification carries.

#include <algorithm>

#include "runtime/config/reader.hpp"
#include "runtime/modules/alerts/payloads.hpp"
#include "runtime/modules/alerts/rule_settings.hpp"
#include "tests/fuzz/must.hpp"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size);

int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  namespace alerts = troupe::alerts;
  using troupe::fuzz::must;
  const std::string_view text(reinterpret_cast<const char*>(data), size);
  const alerts::notification message{.group = alerts::bounded_label(text),
                                     .alerts = {{.detail = alerts::bounded_text(text)}}};
  const auto body_for = [&](alerts::channel_kind kind) {
    return payload_of({.kind = kind, .from = "a@b"}, {}, message, "shop", {}).body;
  };
  must(body_for(alerts::channel_kind::slack).find('<') == std::string::npos);
  must(body_for(alerts::channel_kind::mail).find("\nBcc:") == std::string::npos);

  const auto written = troupe::read_collection(text);
  if (!written) return 0;
  const auto rules =
      alerts::rules_in({.rules = {written->values.begin(), written->values.end()}}, {});
  const auto has_text = [](const alerts::rule& each) { return !condition_text(each).empty(); };
  must(rules ? std::ranges::all_of(*rules, has_text)
             : rules.error().text.starts_with("alerts.rules"));
  return 0;
}
