#include "messages/idempotency_scope.hpp"

#include <arpa/inet.h>
#include <netinet/in.h>
#include <sys/socket.h>

#include <string>
#include <string_view>

namespace troupe {

bool has_shared_scope(std::string_view caller) {
  const std::string text(caller);
  const std::string without_zone = text.substr(0, text.find('%'));
  in6_addr address{};
  return inet_pton(AF_INET, text.c_str(), &address) == 1 ||
         inet_pton(AF_INET6, without_zone.c_str(), &address) == 1;
}

// Stores have hashes of this text.
std::string_view idempotency_scope(std::string_view caller) {
  return has_shared_scope(caller) ? "::" : caller;
}

}  // namespace troupe
