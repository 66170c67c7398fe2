#include "runtime/cluster/transport/secret_handshake.hpp"

#include <troupe/error.hpp>
#include <troupe/support/hex.hpp>
#include <troupe/support/text.hpp>

#include <openssl/evp.h>
#include <openssl/hmac.h>
#include <openssl/rand.h>

#include <array>
#include <cstdint>
#include <optional>
#include <stdexcept>
#include <string>
#include <string_view>
#include <utility>

#include "messages/cluster.pb.h"
#include "runtime/http/http_rules.hpp"

namespace troupe::cluster {
namespace {

using block = std::array<std::uint8_t, 32>;

error require_same_user(const secret_handshake::socket_facts& socket, std::string_view objection) {
  const std::optional<bool> is_same = socket.is_same_user();
  if (!is_same) return {errc::unavailable, "the peer has gone before its user was known"};
  return *is_same ? error() : error{errc::bad_config, std::string(objection)};
}

}  // namespace

std::string random_secret_bytes() {
  block bytes{};
  if (RAND_bytes(bytes.data(), bytes.size()) != 1)
    throw std::runtime_error("OpenSSL has no random numbers for the secret of the cluster");
  return {bytes.begin(), bytes.end()};
}

secret_handshake::secret_handshake(std::string secret, bool is_dialer, std::string challenge)
    : secret_(std::move(secret)), is_dialer_(is_dialer), challenge_(std::move(challenge)) {}

std::string secret_handshake::mac_of(bool is_from_dialer, const std::string& path) const {
  const std::string text = concat({"troupe cluster 1 ", is_from_dialer ? "dialer " : "acceptor ",
                                   to_hex(is_dialer_ ? challenge_ : peer_challenge_), " ",
                                   to_hex(is_dialer_ ? peer_challenge_ : challenge_), " ", path});
  block mac{};
  if (HMAC(EVP_sha256(), secret_.data(), static_cast<int>(secret_.size()), as_bytes(text).data(),
           text.size(), mac.data(), nullptr) == nullptr)
    throw std::runtime_error("OpenSSL cannot compute HMAC-SHA-256");
  return {mac.begin(), mac.end()};
}

void secret_handshake::sign(wire::Frame& frame, const std::string& path) const {
  if (frame.has_hello() && !secret_.empty()) frame.mutable_hello()->set_challenge(challenge_);
  if (!uses_proofs()) return;
  wire::Proof& proof = frame.has_hello() ? *frame.mutable_hello()->mutable_proof()
                                         : *frame.mutable_welcome()->mutable_proof();
  proof.set_path(path);
  proof.set_mac(mac_of(is_dialer_, path));
}

error secret_handshake::check(const wire::Frame& frame, const socket_facts& socket) {
  if (frame.has_hello()) peer_challenge_ = frame.hello().challenge();
  if (!uses_proofs()) {
    return require_same_user(socket,
                             "the nodes run as different users, and one cannot prove a secret; "
                             "upgrade both and give them one cluster.secret_file, or certificates");
  }
  if (is_dialer_ && frame.has_hello()) return {};  // The proof comes with the Welcome.
  const wire::Proof& proof = frame.has_hello() ? frame.hello().proof() : frame.welcome().proof();
  if (!http::constant_time_equal(proof.mac(), mac_of(!is_dialer_, proof.path()))) {
    return {errc::bad_config,
            "the nodes have different secrets; give them one state folder, or name the same "
            "secret in cluster.secret_file"};
  }
  if (proof.path() == socket.path) return {};
  return require_same_user(socket, "a process of another user relays the connection");
}

}  // namespace troupe::cluster
