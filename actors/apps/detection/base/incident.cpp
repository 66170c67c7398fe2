#include "actors/apps/detection/base/incident.hpp"

#include <algorithm>
#include <charconv>

namespace troupe::detection {
namespace {

std::optional<std::uint16_t> silenced_port(std::string_view text) {
  std::uint16_t port = 0;
  const auto parsed = std::from_chars(text.begin(), text.end(), port);
  if (parsed.ec != std::errc{} || parsed.ptr != text.end()) return std::nullopt;
  return port;
}

bool add_silence_condition(silence& entry, std::string_view word) {
  const std::size_t equals = word.find('=');
  if (equals == std::string_view::npos) return false;
  const std::string_view key = word.substr(0, equals);
  const std::string_view value = word.substr(equals + 1);
  const auto set_once = [](auto& condition, const auto& parsed) {
    return !std::exchange(condition, parsed).has_value() && parsed.has_value();
  };
  if (key == "kind") return set_once(entry.kind, find_named<threat>(threat_names, value));
  if (key == "source") return set_once(entry.source, network::parse(value));
  if (key == "target") return set_once(entry.target, network::parse(value));
  if (key == "port") return set_once(entry.port, silenced_port(value));
  return key == "detector" && !value.empty() && std::exchange(entry.detector, value).empty();
}

}  // namespace

result<silence> silence::parse(std::string_view text) {
  silence entry;
  std::size_t begin = std::min(text.find_first_not_of(' '), text.size());
  while (begin != std::string_view::npos) {
    const std::size_t end = text.find(' ', begin);
    const std::string_view word = text.substr(begin, end - begin);
    if (!add_silence_condition(entry, word))
      return error{
          errc::bad_input,
          std::string("the silence '").append(text).append("' is wrong at '").append(word) +
              "'; write some of kind=scan source=10.0.0.0/8 target=10.0.0.1 port=22 "
              "detector=NAME, each at most once"};
    begin = text.find_first_not_of(' ', end);
  }
  return entry;
}

bool silence::covers(const evidence& reason, const flow_key& flow) const {
  // Beacons and malware share their incidents.
  const auto family = [](threat each) { return each == threat::malware ? threat::beacon : each; };
  return (!kind || family(*kind) == family(reason.kind)) &&
         (!source || source->contains(flow.source)) && (!target || target->contains(flow.target)) &&
         (!port || *port == flow.target_port) && (detector.empty() || detector == reason.detector);
}

}  // namespace troupe::detection
