#include "runtime/http/server_config.hpp"

#include <troupe/support/text.hpp>

#include <sys/resource.h>
#include <boost/asio/ssl/context.hpp>

#include <algorithm>

#include "runtime/grpc/server/http2_session.hpp"
#include "runtime/http/access_policy.hpp"
#include "runtime/http/http_rules.hpp"
#include "runtime/telemetry/control_group.hpp"

namespace troupe::http {
namespace {

// A proxy such as Traefik offers both protocols, and sends gRPC by the one that it gets. No answer means HTTP/1.1.
template <bool PrefersHttp2>
int choose_protocol(SSL* /*connection*/, const unsigned char** chosen, unsigned char* size,
                    const unsigned char* offered, unsigned offered_size, void* /*data*/) {
  const unsigned char* http2 = nullptr;
  // OpenSSL has checked that each name has its length before it.
  for (unsigned offset = 0; offset < offered_size; offset += 1U + offered[offset]) {
    const std::string_view name = as_text({offered + offset + 1, offered[offset]});
    if (!PrefersHttp2 && name == "http/1.1") return SSL_TLSEXT_ERR_NOACK;
    if (name == "h2") http2 = offered + offset + 1;
  }
  if (http2 == nullptr || http2_factory.load() == nullptr) return SSL_TLSEXT_ERR_NOACK;
  *chosen = http2;
  *size = 2;
  return SSL_TLSEXT_ERR_OK;
}

error load_tls(server_config& config) {
  using boost::asio::ssl::context;
  const auto& settings = config.settings;
  if (settings.certificate_file.empty() && settings.key_file.empty()) return {};
  if (settings.certificate_file.empty() || settings.key_file.empty()) {
    return {errc::bad_config, "http: TLS needs both http.certificate_file and http.key_file"};
  }
  const auto certificate = read_small_file(settings.certificate_file, "http.certificate_file");
  if (!certificate) return certificate.error();
  const auto key = read_small_file(settings.key_file, "http.key_file");
  if (!key) return key.error();

  auto tls = std::make_shared<context>(context::tls_server);
  // This is Mozilla's "intermediate" configuration: TLS 1.2 and later, forward secrecy, AEAD.
  tls->set_options(context::no_tlsv1 | context::no_tlsv1_1 | context::no_compression);
  SSL_CTX_set_cipher_list(tls->native_handle(), "ECDHE+AESGCM:ECDHE+CHACHA20");
  SSL_CTX_set_alpn_select_cb(tls->native_handle(),
                             settings.prefer_http2 ? choose_protocol<true> : choose_protocol<false>,
                             nullptr);
  // Otherwise OpenSSL would ask at the terminal for the password of an encrypted key.
  tls->set_password_callback([](std::size_t, context::password_purpose) { return std::string(); });
  boost::system::error_code failure;
  tls->use_certificate_chain(boost::asio::buffer(*certificate), failure);
  if (failure) {
    return {errc::bad_config,
            concat({"http.certificate_file: ", settings.certificate_file,
                    " has no usable certificate in PEM format: ", failure.message()})};
  }
  tls->use_private_key(boost::asio::buffer(*key), context::pem, failure);
  if (failure || SSL_CTX_check_private_key(tls->native_handle()) != 1) {
    return {errc::bad_config,
            concat({"http.key_file: ", settings.key_file, " must be the key of ",
                    settings.certificate_file, ", in PEM format without a password"})};
  }
  config.tls = std::move(tls);
  config.certificate_hash = sha256_hex(*certificate);
  return {};
}

std::uint64_t max_open_files() {
  rlimit limit{};
  return getrlimit(RLIMIT_NOFILE, &limit) == 0 ? limit.rlim_cur : UINT64_MAX;
}

}  // namespace

http_section fit_limits(http_section settings, std::uint64_t max_files) {
  const auto lower = [](std::uint32_t& limit, std::uint64_t max) {
    limit = static_cast<std::uint32_t>(std::clamp<std::uint64_t>(max, 1, std::max(limit, 1U)));
  };
  lower(settings.max_connections, max_files - std::min<std::uint64_t>(max_files / 4, 1024));
  // Asio and OpenSSL keep about six buffers of 17 KiB for each connection.
  constexpr std::uint64_t tls_connection_bytes = 128U << 10U;
  if (!settings.certificate_file.empty())
    lower(settings.max_connections, settings.buffer_bytes / tls_connection_bytes);
  lower(settings.client_connections, settings.max_connections);
  // Four executors have these limits, so a fifth of the connections is left.
  lower(settings.max_requests, settings.max_connections / 5);
  lower(settings.client_requests, settings.client_connections / 5);
  return settings;
}

std::uint32_t event_loop_count(const http_section& settings, std::uint32_t scheduler_threads) {
  if (settings.event_loops > 0) return settings.event_loops;
  if (scheduler_threads == 0) scheduler_threads = telemetry::usable_cores();
  return std::clamp(scheduler_threads / 4, 1U, 16U);
}

result<server_config> load_server_config(const http_section& settings) {
  const auto kind = kind_of_address(settings.address);
  if (kind == address_kind::invalid) {
    return error{errc::bad_config, concat({"http.address: '", settings.address,
                                           "' is not an IPv4 or IPv6 address in digits"})};
  }
  if (kind == address_kind::other && settings.token_file.empty()) {
    return error{
        errc::bad_config,
        concat({"http: does not listen on ", format_address(settings.address, settings.port),
                " without authentication: set http.token_file, or use 127.0.0.1"})};
  }
  if (settings.threads == 0) return error{errc::bad_config, "http.threads: at least 1"};
  if (settings.event_loops > 64) return error{errc::bad_config, "http.event_loops: at most 64"};
  if (settings.buffer_bytes / 2 < settings.body_limit_bytes) {
    return error{errc::bad_config,
                 "http.buffer_bytes must be at least twice http.body_limit_bytes"};
  }
  if (auto problem = check_origins("http.ofrep_origins", settings.ofrep_origins)) return problem;
  if (auto problem = check_origins("http.allowed_origins", settings.allowed_origins)) return problem;
  auto tokens = load_tokens(settings.token_file);
  if (!tokens) return tokens.error();
  server_config config{fit_limits(settings, max_open_files()), *std::move(tokens)};
  if (auto problem = load_tls(config)) return problem;
  return config;
}

}  // namespace troupe::http
