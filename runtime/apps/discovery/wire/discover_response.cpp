#include "runtime/apps/discovery/wire/discover_response.hpp"

#include <troupe/support/text.hpp>

#include <google/protobuf/util/json_util.h>

#include "runtime/apps/discovery/wire/to_proto.hpp"

namespace troupe::wire {
namespace {

// Creates the members for the additions, and visits them in the order in which JSON has them.
template <class Visit>
void for_each_addition(DiscoverResponse& proto, const discover_response& response, Visit visit) {
  using enum addition_kind;
  for (int index = 0; const group_result& group : response.groups) {
    GroupResult& out = *proto.mutable_results(index++);
    for (const auto& [kind, member] : {std::pair(explanation, &GroupResult::mutable_explanation),
                                       {assessment, &GroupResult::mutable_assessment},
                                       {summary, &GroupResult::mutable_summary}}) {
      if (const auto found = group.additions.find(kind); found != group.additions.end())
        visit(addition_members[static_cast<std::size_t>(kind)], found->second, *(out.*member)());
    }
  }
}

}  // namespace

std::string to_protobuf(const discover_response& response) {
  DiscoverResponse proto;
  fill(proto, response);
  for_each_addition(proto, response, [](auto name, const addition& added, auto& member) {
    if (!google::protobuf::util::JsonStringToMessage(added.json, &member).ok())
      throw std::logic_error(concat({"the ", name, " is no JSON object"}));
  });
  return proto.SerializeAsString();
}

std::string to_json(const discover_response& response, bool pretty) {
  DiscoverResponse proto;
  fill(proto, response);
  // A Struct prints its members in any order. So it stays empty, and the text takes its place.
  for_each_addition(proto, response, [](const auto&...) {});
  google::protobuf::util::JsonPrintOptions print_options;
  print_options.preserve_proto_field_names = true;
  print_options.add_whitespace = pretty;
  std::string out;
  const auto status = google::protobuf::util::MessageToJsonString(proto, &out, print_options);
  if (!status.ok()) throw std::logic_error("a response has no JSON: " + status.ToString());
  std::string completed;
  std::size_t copied = 0;
  for_each_addition(proto, response, [&](auto name, const addition& added, auto&) {
    const std::size_t slot = out.find("{}", out.find(concat({"\"", name, "\":"}), copied));
    completed.append(out, copied, slot - copied).append(added.json);
    copied = slot + 2;
  });
  out.replace(0, copied, completed);
  return out;
}

}  // namespace troupe::wire
