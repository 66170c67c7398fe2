#include "runtime/cluster/transport/tls.hpp"

#include <troupe/support/number_text.hpp>
#include <troupe/support/text.hpp>

#include <openssl/err.h>
#include <openssl/x509v3.h>

#include <array>
#include <ctime>
#include <utility>

#include "runtime/http/http_rules.hpp"
#include "runtime/http/tokens.hpp"

namespace troupe::cluster {
namespace {

bool is_issued_for(X509* certificate, const std::string& name) {
  const auto matches = [&](const std::string& host) {
    return X509_check_host(certificate, host.data(), host.size(), X509_CHECK_FLAG_NO_WILDCARDS,
                           nullptr) == 1 ||
           X509_check_ip_asc(certificate, host.c_str(), 0) == 1;
  };
  const auto colon = name.rfind(':');
  const bool has_port =
      colon != std::string::npos && parse_number<std::uint16_t>(name.substr(colon + 1));
  return certificate != nullptr && (matches(name) || (has_port && matches(name.substr(0, colon))));
}

// A handshake of the node with itself finds all that a peer would object to.
error try_handshake(const tls_credentials& credentials) {
  std::array sides{tls_session(credentials, true), tls_session(credentials, false)};
  for (std::size_t flight = 0; flight < 3; ++flight) {
    const auto bytes = sides[flight % 2].take_output();
    if (const auto received = sides[1 - flight % 2].receive(bytes); !received)
      return received.error();
  }
  return {};
}

}  // namespace

result<tls_credentials> load_credentials(const cluster_section& settings,
                                         const std::string& node_name) {
  const auto reject = [](std::initializer_list<std::string_view> text) {
    ERR_clear_error();
    return error{errc::bad_config, concat(text)};
  };
  const auto& file = settings.certificate_file;
  if (file.empty() && settings.key_file.empty() && settings.ca_file.empty())
    return tls_credentials{};
  if (file.empty() || settings.key_file.empty() || settings.ca_file.empty()) {
    return reject(
        {"TLS needs all of cluster.certificate_file, cluster.key_file and cluster.ca_file"});
  }
  const auto chain = http::read_small_file(file, "cluster.certificate_file");
  if (!chain) return chain.error();
  const auto authorities = http::read_small_file(settings.ca_file, "cluster.ca_file");
  if (!authorities) return authorities.error();

  const auto named = [](std::string_view key, const std::string& path) {
    return net::tls_file{path, concat({"cluster.", key, ": ", path})};
  };
  const auto loaded = net::make_tls_context({.certificate = named("certificate_file", file),
                                             .key = named("key_file", settings.key_file),
                                             .authorities = named("ca_file", settings.ca_file)});
  if (!loaded) return loaded.error();
  tls_credentials out{*loaded, http::sha256_hex(*chain + *authorities)};
  auto* context = out.context.get();
  SSL_CTX_set_min_proto_version(context, TLS1_3_VERSION);
  SSL_CTX_set_num_tickets(context, 0);  // Each connection shows its certificate anew.
  if (const auto problem = try_handshake(out)) {
    return reject({"cluster.certificate_file: ", file,
                   " is not valid for clients and servers under ", settings.ca_file, ": ",
                   problem.text});
  }
  auto* certificate = SSL_CTX_get0_certificate(context);
  if (!is_issued_for(certificate, node_name)) {
    return reject({"cluster.certificate_file: ", file, " was not issued for ", node_name,
                   "; set node.name to the name in it"});
  }
  std::tm expiry{};
  ASN1_TIME_to_tm(X509_get0_notAfter(certificate), &expiry);
  out.expiry_seconds = timegm(&expiry);
  return out;
}

tls_session::tls_session(const tls_credentials& credentials, bool is_client)
    : session_(credentials.context, is_client) {
  SSL_set_bio(session_.get(), BIO_new(BIO_s_mem()), BIO_new(BIO_s_mem()));
  SSL_do_handshake(session_.get());  // It goes on when bytes are received.
}

result<std::string> tls_session::receive(std::string_view bytes) {
  auto* session = session_.get();
  ERR_clear_error();
  BIO_write(SSL_get_rbio(session), bytes.data(), static_cast<int>(bytes.size()));
  std::string plain;
  std::array<char, SSL3_RT_MAX_PLAIN_LENGTH> record;
  for (std::size_t size = 0; SSL_read_ex(session, record.data(), record.size(), &size) == 1;)
    plain.append(record.data(), size);
  if (SSL_get_error(session, 0) == SSL_ERROR_WANT_READ && !has_failed_) {
    send(std::exchange(waiting_, {}));
    return plain;
  }
  has_failed_ = true;
  const bool is_explained = SSL_get_verify_result(session) != X509_V_OK;
  return error{errc::bad_input,
               concat({session_.take_failure().text,
                       is_explained ? "" : "; do both sides use it, with the same CA?"})};
}

// After a failure the next `receive` ends the connection.
void tls_session::send(std::string_view plain) {
  if (has_failed_ || plain.empty()) return;
  if (SSL_is_init_finished(session_.get()) == 0) {
    waiting_ += plain;
    return;
  }
  std::size_t written = 0;
  has_failed_ = SSL_write_ex(session_.get(), plain.data(), plain.size(), &written) != 1;
}

std::string tls_session::take_output() {
  auto* encrypted = SSL_get_wbio(session_.get());
  std::string output(BIO_ctrl_pending(encrypted), '\0');
  BIO_read(encrypted, output.data(), static_cast<int>(output.size()));
  return output;
}

bool tls_session::has_expired(std::time_t now) const {
  const auto is_over = [&](const X509* certificate) {
    return ASN1_TIME_cmp_time_t(X509_get0_notAfter(certificate), now) < 0;
  };
  const auto* chain = SSL_get0_verified_chain(session_.get());  // null before the handshake
  for (int index = 0; index < sk_X509_num(chain); ++index) {
    if (is_over(sk_X509_value(chain, index))) return true;
  }
  return chain != nullptr && is_over(SSL_get_certificate(session_.get()));
}

bool tls_session::certifies(const std::string& name) const {
  return is_issued_for(SSL_get0_peer_certificate(session_.get()), name);
}

}  // namespace troupe::cluster
