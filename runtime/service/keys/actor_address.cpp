#include "runtime/service/keys/actor_address.hpp"

#include <troupe/support/text.hpp>

#include <charconv>

#include "runtime/service/keys/local_keys.hpp"
#include "runtime/service/worker/handler_runner.hpp"

namespace troupe::detail {
namespace {

constexpr std::string_view address_prefix = "actor1";
constexpr std::size_t max_address_bytes = 4096;

void append_address_part(std::string& text, std::string_view part) {
  constexpr std::string_view hex_digits = "0123456789ABCDEF";
  text += ':';
  for (const char letter : part) {
    const auto byte = static_cast<unsigned char>(letter);
    const bool is_plain = (byte >= '0' && byte <= '9') || (byte >= 'a' && byte <= 'z') ||
                          (byte >= 'A' && byte <= 'Z') ||
                          std::string_view("-_./!~@").find(letter) != std::string_view::npos;
    is_plain ? text += letter : text += {'%', hex_digits[byte / 16], hex_digits[byte % 16]};
  }
}

/// Moves the first part of `rest` into `part`.
bool take_address_part(std::string_view& rest, std::string& part) {
  if (!rest.starts_with(':')) return false;
  for (rest.remove_prefix(1); !rest.empty() && rest.front() != ':';) {
    auto byte = static_cast<unsigned char>(rest.front());
    const std::size_t size = byte == '%' ? 3 : 1;
    if (size > rest.size() ||
        (size > 1 && std::from_chars(&rest[1], &rest[2] + 1, byte, 16).ptr != &rest[2] + 1))
      return false;
    part += static_cast<char>(byte);
    rest.remove_prefix(size);
  }
  return true;
}

}  // namespace

std::string actor_address::text() const {
  std::string out(address_prefix);
  for (const std::string* part : {&service, &member, &key}) append_address_part(out, *part);
  return out;
}

result<actor_address> actor_address::parse(std::string_view text) {
  if (text.size() > max_address_bytes)
    return error{errc::bad_input, "the address of an actor has at most 4,096 bytes"};
  actor_address out;
  std::string_view rest = text.substr(std::min(text.size(), address_prefix.size()));
  if (text.starts_with(address_prefix) && take_address_part(rest, out.service) &&
      take_address_part(rest, out.member) && take_address_part(rest, out.key) &&
      !out.service.empty() && out.text() == text)
    return out;
  return error{errc::bad_input,
               "the text is no address of an actor: pass what `address()` of a handle returns"};
}

// A spawned actor may be reached by its address alone.
std::string address_of_actor(const std::shared_ptr<service_client>& actor) {
  const std::shared_ptr<service_client> current = actor->current();
  if (current) return address_of_actor(current);
  if (const auto cell = std::dynamic_pointer_cast<entity_cell>(actor); cell && cell->is_spawned) {
    const std::lock_guard hold(cell->lock);
    cell->life->has_address = true;
  }
  const service_address service = actor->address();
  if (service.name.empty()) return {};
  return actor_address{std::string(service.name), std::string(service.member),
                       std::string(actor->key_name())}
      .text();
}

found_client client_at(const service_names& services, std::string_view address,
                       const service_codecs& codecs) {
  const result<actor_address> parsed = actor_address::parse(address);
  if (!parsed) return parsed.error();
  const std::shared_ptr<const actor_network> cluster = services.cluster();
  const bool may_be_own =
      parsed->member.empty() || (cluster && parsed->member == cluster->member());
  const std::shared_ptr<const own_service> found = services.find(parsed->service);
  const auto reject = [&](std::string_view reason) {
    return error{errc::bad_input, concat({"the service '", parsed->service, "' ", reason})};
  };
  if (found && may_be_own && !found->has_types(*codecs.request.type, *codecs.response.type))
    return reject("has other types than this class");
  if (!found || !may_be_own) {
    if (cluster) return cluster->client_of(*parsed, codecs);
    return reject(found ? "of this address runs in a cluster" : "does not run on this node");
  }
  std::shared_ptr<service_client> client = found->client();
  if (!client) return missing_service();
  if (!parsed->key.empty()) client = client->client_of_key(parsed->key);
  if (!client) return reject("has no keys");
  return client;
}

found_client client_at(const call_context& context, std::string_view address,
                       const service_codecs& codecs) {
  const task_scope* const scope = scope_of(context);
  if (scope == nullptr || !scope->self)
    return error{errc::bad_input, "an isolated worker cannot reach the actors of its node"};
  return client_at(scope->self->neighbours(), address, codecs);
}

}  // namespace troupe::detail
