#include <troupe/cache/key_removal.hpp>
#include <troupe/cache/redis_io.hpp>
#include <troupe/module.hpp>
#include <troupe/personal_data.hpp>
#include <troupe/redis.hpp>
#include <troupe/support/token_file.hpp>

#include <stdexcept>
#include <utility>

#include "runtime/redis/redis_security.hpp"
#include "runtime/shared/confinement.hpp"

namespace troupe {

namespace {

class redis_connector final : public node_module {
 public:
  explicit redis_connector(const module_context& node) {
    node.parts.interceptors->connect_cache =
        [is_under_test = is_confined(node.parts),
         server = cache::redis_options_of(node.parts.settings.cache,
                                          node.settings<cache::redis_settings>())](
            const std::string& key_prefix) -> std::unique_ptr<store_io> {
      if (is_under_test) return nullptr;
      cache::redis_options connection = server;
      connection.key_prefix = key_prefix;
      return cache::make_redis_io(std::move(connection));
    };
  }
};

}  // namespace

cache::redis_options cache::redis_options_of(const cache_section& settings,
                                             const redis_settings& login) {
  redis_options connection;
  connection.user = login.user;
  connection.address = settings.redis_address;
  connection.port = settings.redis_port;
  if (!settings.redis_password_file.empty()) {
    auto read = http::read_token(settings.redis_password_file, "cache.redis_password_file");
    if (!read) throw std::runtime_error(read.error().text);
    connection.password = *std::move(read);
  }
  connection.tls = {.enabled = login.tls,
                    .ca_file = login.ca_file,
                    .certificate_file = login.certificate_file,
                    .key_file = login.key_file};
  require_safe_way(connection);
  if (login.tls) {
    if (const auto files = read_tls_files(connection.tls); !files)
      throw std::runtime_error(files.error().text);
  }
  return connection;
}

module_definition redis_module() {
  return define_module<redis_connector>("redis").built_in().keeps(
      {{.name = "responses of services in Redis",
        .medium = data_medium::cache,
        .holds = "whatever the services respond",
        .kept = "for the time to live of each service",
        .clear = [](const options& settings) {
          return cache::remove_keys(settings, "troupe:service:");
        }}});
}

}  // namespace troupe
