#include "runtime/cluster/transport/tls.hpp"

#include <gtest/gtest.h>

#include <fstream>

#include "runtime/cluster/membership/node_addresses.hpp"
#include "runtime/cluster/transport/certificates.hpp"
#include "tests/support/contains.hpp"
#include "tests/support/temporary_folder.hpp"

namespace troupe::cluster {
namespace {

using namespace std::chrono_literals;

class cluster_tls : public testing::Test {
 protected:
  result<tls_credentials> load(const key_pair& pair, const std::string& name) const {
    std::ofstream(folder / "ca") << authority.certificate;
    std::ofstream(folder / "certificate") << pair.certificate;
    std::ofstream(folder / "key") << pair.key;
    return load_credentials({.certificate_file = folder / "certificate",
                             .key_file = folder / "key",
                             .ca_file = folder / "ca"},
                            name);
  }
  [[nodiscard]] key_pair issue(const std::string& name, std::chrono::seconds lifetime = 1h) const {
    return *issue_certificate(authority, name, lifetime);
  }

  test::temporary_folder folder;
  key_pair authority = *make_authority();
};

TEST_F(cluster_tls,
       text_that_is_sent_before_the_handshake_arrives_encrypted_and_both_sides_know_the_name) {
  tls_session client(*load(issue("alpha"), "alpha"), true);
  tls_session server(*load(issue("10.0.0.2"), "10.0.0.2:7000"), false);
  EXPECT_FALSE(server.certifies("alpha"));
  server.send("early text");
  std::string received;
  for (int flight = 0; flight < 2; ++flight) {
    ASSERT_TRUE(server.receive(client.take_output()));
    const auto bytes = server.take_output();
    EXPECT_FALSE(contains(bytes, "early text"));
    for (const char byte : bytes) received += *client.receive({&byte, 1});
  }
  EXPECT_EQ(received, "early text");
  for (const auto* name : {"alpha", "alpha:7000"}) EXPECT_TRUE(server.certifies(name)) << name;
  for (const auto* name : {"alph", "alpha.b", "alpha:b", "10.0.0.2"})
    EXPECT_FALSE(server.certifies(name)) << name;
  EXPECT_TRUE(client.certifies("10.0.0.2:1"));
}

TEST_F(cluster_tls, a_session_expires_on_both_sides_with_the_first_of_its_certificates) {
  const auto brief = *load(issue("alpha", 1h), "alpha");
  tls_session client(brief, true);
  tls_session server(*load(issue("beta", 9h), "beta"), false);
  EXPECT_FALSE(server.has_expired(brief.expiry_seconds + 1));
  for (int flight = 0; flight < 2; ++flight) {
    ASSERT_TRUE(server.receive(client.take_output()));
    ASSERT_TRUE(client.receive(server.take_output()));
  }
  for (const auto* side : {&client, &server}) {
    EXPECT_FALSE(side->has_expired(brief.expiry_seconds));
    EXPECT_TRUE(side->has_expired(brief.expiry_seconds + 1));
  }
}

TEST_F(cluster_tls, a_node_rejects_its_own_files_if_others_would) {
  EXPECT_TRUE(contains(load(issue("alpha"), "beta").error().text, "not issued for beta"));
  EXPECT_TRUE(contains(load(issue("alpha", -1s), "alpha").error().text, "expired"));
  EXPECT_TRUE(contains(
      load(*issue_certificate(*make_authority(), "alpha", 1h), "alpha").error().text, "issuer"));
  EXPECT_TRUE(contains(load({issue("alpha").certificate, issue("alpha").key}, "alpha").error().text,
                       "cluster.key_file"));
  EXPECT_TRUE(contains(load({"text", ""}, "alpha").error().text, "cluster.certificate_file"));
  EXPECT_TRUE(
      contains(load_credentials({.certificate_file = "alone"}, "alpha").error().text, "needs all"));
  EXPECT_FALSE(issue_certificate(authority, "alpha,DNS:beta", 1h));
}

TEST(node_addresses, an_endpoint_is_a_host_with_a_port) {
  for (const auto* text : {"host:1", "10.0.0.1:65535", "[::1]:0"})
    EXPECT_EQ(parse_endpoint(text)->text(), text);
  for (const auto* text :
       {"", "host", "7000", ":7000", "host:", "host:65536", "::1:7000", "[::1", "http://host:1"})
    EXPECT_FALSE(parse_endpoint(text)) << text;
}

TEST(node_addresses, beyond_loopback_a_node_needs_a_certificate) {
  for (const auto& section : {cluster_section{.listen = "0.0.0.0:7000"},
                              {.listen = "[::]:7000"},
                              {.join = "127.0.0.1:1, 10.0.0.1:7000"}}) {
    options settings;
    settings.cluster = section;
    EXPECT_TRUE(contains(read_addresses(settings).error().text, "troupe cluster certs"));
    settings.cluster.certificate_file = "node.pem";
    EXPECT_TRUE(read_addresses(settings));
  }
}

TEST(node_addresses, a_node_whose_seeds_are_on_loopback_stays_there) {
  options settings;
  settings.cluster = {.join = "127.0.0.1:7000", .certificate_file = "node.pem"};
  EXPECT_EQ(read_addresses(settings)->listen->text(), "127.0.0.1:0");
  settings.cluster.join += ",alpha.example:7000";
  EXPECT_EQ(read_addresses(settings)->listen->text(), "0.0.0.0:0");
}

TEST(node_addresses, the_default_name_is_the_advertised_host_and_port) {
  options settings;
  EXPECT_EQ(identity_of(settings, endpoint{"127.0.0.1", 7000}).name, "127.0.0.1:7000");
  EXPECT_TRUE(is_member_name(identity_of(settings, endpoint{"::1", 7000}).name));
  settings.cluster.advertise = "alpha.example:0";
  EXPECT_EQ(identity_of(settings, endpoint{"0.0.0.0", 7000}).name, "alpha.example:7000");
  settings.node.name = "alpha";
  EXPECT_EQ(identity_of(settings, endpoint{"0.0.0.0", 7000}).name, "alpha");
}

}  // namespace
}  // namespace troupe::cluster
