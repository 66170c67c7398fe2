#include "runtime/cluster/transport/certificates.hpp"

#include <troupe/support/text.hpp>

#include <openssl/pem.h>
#include <openssl/x509v3.h>

#include <map>
#include <memory>

#include "actors/cluster/membership/member_table.hpp"
#include "runtime/http/http_rules.hpp"

namespace troupe::cluster {
namespace {

template <class T, class Free>
auto owned(T* pointer, Free free) {
  return std::unique_ptr<T, Free>(pointer, free);
}

auto reader_of(const std::string& text) {
  return owned(BIO_new_mem_buf(text.data(), static_cast<int>(text.size())), BIO_free);
}

std::string text_in(BIO* memory) {
  std::string text(BIO_ctrl_pending(memory), '\0');
  BIO_read(memory, text.data(), static_cast<int>(text.size()));
  return text;
}

struct certificate_request {
  std::string common_name;
  std::chrono::seconds lifetime;
  std::map<int, std::string> extensions;
  X509* issuer = nullptr;  // null: the certificate signs itself
  EVP_PKEY* issuer_key = nullptr;
};

result<key_pair> sign(certificate_request request) {
  const error failure{errc::internal, "OpenSSL could not make the certificate"};
  const auto key = owned(EVP_PKEY_Q_keygen(nullptr, nullptr, "EC", "P-256"), EVP_PKEY_free);
  const auto holder = owned(X509_new(), X509_free);
  const auto serial = owned(BN_new(), BN_free);
  if (!key || !holder || !serial ||
      BN_rand(serial.get(), 127, BN_RAND_TOP_ONE, BN_RAND_BOTTOM_ANY) != 1)
    return failure;
  auto* certificate = holder.get();
  auto* issuer = request.issuer == nullptr ? certificate : request.issuer;
  X509_set_version(certificate, X509_VERSION_3);
  BN_to_ASN1_INTEGER(serial.get(), X509_get_serialNumber(certificate));
  X509_gmtime_adj(X509_getm_notBefore(certificate), -3600);
  X509_gmtime_adj(X509_getm_notAfter(certificate), request.lifetime.count());
  X509_NAME_add_entry_by_NID(X509_get_subject_name(certificate), NID_commonName, MBSTRING_ASC,
                             as_bytes(request.common_name).data(), -1, -1, 0);
  X509_set_issuer_name(certificate, X509_get_subject_name(issuer));
  X509_set_pubkey(certificate, key.get());

  X509V3_CTX context{};
  X509V3_set_ctx(&context, issuer, certificate, nullptr, nullptr, 0);
  request.extensions[NID_subject_key_identifier] = "hash";
  for (const auto& [kind, value] : request.extensions) {
    const auto extension =
        owned(X509V3_EXT_conf_nid(nullptr, &context, kind, value.c_str()), X509_EXTENSION_free);
    if (!extension || X509_add_ext(certificate, extension.get(), -1) != 1) return failure;
  }
  const auto certificate_text = owned(BIO_new(BIO_s_mem()), BIO_free);
  const auto key_text = owned(BIO_new(BIO_s_mem()), BIO_free);
  if (X509_sign(certificate, request.issuer == nullptr ? key.get() : request.issuer_key,
                EVP_sha256()) == 0 ||
      PEM_write_bio_X509(certificate_text.get(), certificate) != 1 ||
      PEM_write_bio_PrivateKey(key_text.get(), key.get(), nullptr, nullptr, 0, nullptr, nullptr) !=
          1) {
    return failure;
  }
  return key_pair{text_in(certificate_text.get()), text_in(key_text.get())};
}

}  // namespace

result<key_pair> make_authority() {
  return sign({.common_name = "Troupe cluster CA",
               .lifetime = std::chrono::years(10),
               .extensions = {{NID_basic_constraints, "critical,CA:TRUE,pathlen:0"},
                              {NID_key_usage, "critical,keyCertSign"}}});
}

result<key_pair> issue_certificate(const key_pair& authority, const std::string& name,
                                   std::chrono::seconds lifetime,
                                   std::vector<std::string> other_names) {
  other_names.insert(other_names.begin(), name);
  for (std::string& each : other_names) {
    if (!is_member_name(each))
      return error{
          errc::bad_input,
          concat({"'", each, "' cannot be the name of a node: use letters, digits and -_.:"})};
    each.insert(0, http::kind_of_address(each) != http::address_kind::invalid ? "IP:" : "DNS:");
  }
  const auto issuer =
      owned(PEM_read_bio_X509(reader_of(authority.certificate).get(), nullptr, nullptr, nullptr),
            X509_free);
  const auto key =
      owned(PEM_read_bio_PrivateKey(reader_of(authority.key).get(), nullptr, nullptr, nullptr),
            EVP_PKEY_free);
  if (!issuer || !key || X509_check_private_key(issuer.get(), key.get()) != 1) {
    return error{errc::bad_input,
                 "the certificate and the key of the authority are no pair in PEM format"};
  }
  return sign({.common_name = name.substr(0, ub_common_name),
               .lifetime = lifetime,
               .extensions = {{NID_basic_constraints, "critical,CA:FALSE"},
                              {NID_key_usage, "critical,digitalSignature"},
                              {NID_ext_key_usage, "serverAuth,clientAuth"},
                              {NID_authority_key_identifier, "keyid"},
                              {NID_subject_alt_name, join(other_names, ",")}},
               .issuer = issuer.get(),
               .issuer_key = key.get()});
}

}  // namespace troupe::cluster
