#include "runtime/cluster/calls/known_messages.hpp"

#include <troupe/codec.hpp>
#include <troupe/error.hpp>
#include <troupe/requests.hpp>
#include <troupe/service.hpp>
#include <troupe/support/text.hpp>

#include <set>
#include <string>
#include <string_view>
#include <utility>

#include "actors/cluster/calls/replies.hpp"
#include "actors/cluster/membership/member_table.hpp"
#include "messages/cluster.pb.h"
#include "runtime/cluster/calls/local_service.hpp"

namespace troupe::cluster {

void known_messages::update(member_table& members) {
  if (std::exchange(version_, members.version()) == members.version()) return;
  std::set<std::pair<std::string, std::string>> names;
  for (const auto& [name, node] : members.all()) {
    if (node.is_gone()) continue;
    for (const wire::Offer& offer : node.record.offers()) {
      for (const std::string& message : offer.messages()) names.emplace(offer.service(), message);
    }
  }
  names_.set(std::move(names));
}

detail::any_result known_messages::decode_request(const std::string& service,
                                                  const detail::codec& type,
                                                  std::string_view bytes) const {
  detail::any_result request = decode(type, bytes);
  if (request || type.has_message == nullptr) return request;
  const std::string name(detail::named_message::parse(bytes).value_or({}).type);
  if (type.has_message(name) || !names_.get()->contains({service, name})) return request;
  return on_the_way({errc::unavailable, concat({"the service '", service, "' takes ", name,
                                                " only on other members; finish the deploy"})});
}

wire::Reply reply_to_unreadable(const error& problem) {
  return problem.code == errc::unavailable ? misrouted(problem.text) : rejected(problem);
}

}  // namespace troupe::cluster
