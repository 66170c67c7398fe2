#include "runtime/apps/discovery/encoded_response.hpp"

#include <troupe/support/number_text.hpp>

#include <google/protobuf/io/coded_stream.h>

#include <algorithm>
#include <array>
#include <memory>
#include <stdexcept>
#include <string_view>
#include <tuple>
#include <utility>

#include "runtime/apps/discovery/wire/to_proto.hpp"

namespace troupe::detail {

namespace {

// ---- JSON: the parts are what stands between the values of a request ---------------------------

// These follow the beginning of each result in this order, and end where their values begin. No string
// can contain one of them, because its quotes would be escaped.
constexpr std::array<std::string_view, 5> own_members{R"("result":{"request_id":")",
                                                      R"("trace_id":")", R"("took_ms":)",
                                                      R"("budget_ms":)", R"("age_ms":)"};

std::vector<std::string> json_parts(const wire::discover_response& response) {
  const std::string text = wire::to_json(response, false);
  std::vector<std::string> parts;
  std::size_t begin = 0;
  for (std::size_t index = 0; index < response.groups.size() * own_members.size(); ++index) {
    const std::string_view member = own_members.at(index % own_members.size());
    const std::size_t found = text.find(member, begin);
    if (found == text.npos) throw std::logic_error("a result lacks " + std::string(member));
    const std::size_t value = found + member.size();
    parts.push_back(text.substr(begin, value - begin));
    begin = text.find_first_of("\",}", value);
  }
  parts.push_back(text.substr(begin));
  return parts;
}

void append_json(std::string& out, const std::vector<std::string>& parts,
                 const wire::discover_response& response) {
  auto part = parts.begin();
  for (const wire::group_result& group : response.groups) {
    const discovery_result& own = **group.outcome;
    for (const std::string& value :
         {std::to_string(own.id.value), to_string(own.trace),
          exact_number(in_milliseconds(own.elapsed)), exact_number(in_milliseconds(own.budget)),
          exact_number(in_milliseconds(own.age))}) {
      out.append(*part++).append(value);
    }
  }
  out.append(*part);
}

// ---- Protobuf: each group has two parts, its result and its other fields; the last is the rest --

std::vector<std::string> binary_parts(const wire::discover_response& response) {
  wire::DiscoverResponse proto;
  wire::fill(proto, response);
  std::vector<std::string> parts;
  for (wire::GroupResult& group : *proto.mutable_results()) {
    wire::Result& shared = *group.mutable_result();
    shared.clear_request_id();
    shared.clear_trace_id();
    shared.clear_took_ms();
    shared.clear_budget_ms();
    shared.clear_age_ms();
    parts.push_back(shared.SerializeAsString());
    group.clear_result();
    parts.push_back(group.SerializeAsString());
  }
  proto.clear_results();
  parts.push_back(proto.SerializeAsString());
  return parts;
}

// The tag and the length of a field with a message.
std::string field_head(int number, std::size_t size) {
  using google::protobuf::io::CodedOutputStream;
  constexpr std::uint32_t length_delimited = 2;
  std::array<std::uint8_t, 15> bytes{};
  std::uint8_t* end = CodedOutputStream::WriteTagToArray(
      static_cast<std::uint32_t>(number) << 3U | length_delimited, bytes.data());
  return {bytes.data(), CodedOutputStream::WriteVarint64ToArray(size, end)};
}

// The fields of a message may come in any order.
void append_binary(std::string& out, const std::vector<std::string>& parts,
                   const wire::discover_response& response) {
  auto part = parts.begin();
  for (const wire::group_result& group : response.groups) {
    const discovery_result& own = **group.outcome;
    wire::Result fields;
    fields.set_request_id(std::to_string(own.id.value));
    fields.set_trace_id(to_string(own.trace));
    fields.set_took_ms(in_milliseconds(own.elapsed));
    fields.set_budget_ms(in_milliseconds(own.budget));
    fields.set_age_ms(in_milliseconds(own.age));
    const std::string& shared = *part++;
    const std::string& others = *part++;
    std::string head =
        field_head(wire::GroupResult::kResultFieldNumber, fields.ByteSizeLong() + shared.size());
    fields.AppendToString(&head);
    out.append(field_head(wire::DiscoverResponse::kResultsFieldNumber,
                          others.size() + head.size() + shared.size()));
    out.append(others).append(head).append(shared);
  }
  out.append(*part);
}

bool has_reusable_result(const wire::group_result& group) {
  if (!group.outcome || !*group.outcome) return false;
  const discovery_result& held = **group.outcome;
  return held.from_cache && held.in_time && !held.partial && held.fallback_used == fallback::none;
}

// `findings` compare their pointers.
bool has_same_result(const wire::group_result& a, const wire::group_result& b) {
  const auto shared_members = [](const discovery_result& held) {
    return std::tie(held.found, held.stages, held.input, held.mode, held.confidence);
  };
  return a.input == b.input && shared_members(**a.outcome) == shared_members(**b.outcome);
}

}  // namespace

bool encoded_response::is_reusable(const wire::discover_response& response) {
  return !response.error && std::ranges::all_of(response.groups, has_reusable_result);
}

encoded_response::encoded_response(wire::discover_response response, bool is_binary)
    : original_(std::move(response)),
      is_binary_(is_binary),
      parts_(is_binary ? binary_parts(original_) : json_parts(original_)) {}

bool encoded_response::fits(const wire::discover_response& other) const {
  return is_reusable(other) && std::ranges::equal(original_.groups, other.groups, has_same_result);
}

std::string encoded_response::body_for(const wire::discover_response& other) const {
  constexpr std::size_t own_bytes = 160;  // of one result, at most
  std::string out;
  out.reserve(bytes() + own_bytes * other.groups.size());
  (is_binary_ ? append_binary : append_json)(out, parts_, other);
  return out;
}

std::uint64_t encoded_response::bytes() const {
  std::uint64_t sum = 0;
  for (const std::string& part : parts_) sum += part.size();
  return sum;
}

}  // namespace troupe::detail
