// The keys of the section `cluster`.

#include <troupe/settings.hpp>

namespace troupe::detail {

std::vector<config_key> cluster_keys() {
  using namespace keys;
  using o = options;
  std::vector<config_key> all{
      text(
          "cluster.listen", slot_of<&o::cluster, &cluster_section::listen>,
          "address and port for other nodes, such as 127.0.0.1:7000; beyond loopback it needs TLS"),
      text("cluster.join", slot_of<&o::cluster, &cluster_section::join>,
           "hosts and ports of other nodes, with commas; all addresses of a DNS name are used"),
      text("cluster.advertise", slot_of<&o::cluster, &cluster_section::advertise>,
           "host and port by which others reach this node, if they differ from cluster.listen"),
      text("cluster.name", slot_of<&o::cluster, &cluster_section::name>,
           "nodes of clusters with different names reject each other"),
      number("cluster.capacity", slot_of<&o::cluster, &cluster_section::capacity>, 1, 1e6,
             "nodes get keys in proportion to this number"),
      time("cluster.heartbeat_interval", slot_of<&o::cluster, &cluster_section::heartbeat_interval>,
           20 * ms, 60 * second, "a member is suspect after 5 to 7 intervals, and down after 20"),
      time("cluster.lease_time", slot_of<&o::cluster, &cluster_section::lease_time>, second, hour,
           "a singleton whose node has failed runs elsewhere after this time"),
      time("cluster.busy_poll", slot_of<&o::cluster, &cluster_section::busy_poll>, 0 * ms, 10 * ms,
           "how long the links stay awake after an event; 100us speeds up calls and may cost a "
           "core"),
      number("cluster.max_members", slot_of<&o::cluster, &cluster_section::max_members>, 2, 2048,
             "further nodes are rejected"),
      number("cluster.max_calls", slot_of<&o::cluster, &cluster_section::max_calls>, 2, 1e7,
             "in-flight calls to other nodes, and as many from them; more get `overloaded`"),
      size("cluster.message_limit_bytes",
           slot_of<&o::cluster, &cluster_section::message_limit_bytes>, mib, gib,
           "larger requests and responses get `too_large`"),
      text("cluster.certificate_file", slot_of<&o::cluster, &cluster_section::certificate_file>,
           "certificate for the name of this node, in PEM format; it is read again every 10 s"),
      text("cluster.key_file", slot_of<&o::cluster, &cluster_section::key_file>,
           "private key of that certificate"),
      text(
          "cluster.ca_file", slot_of<&o::cluster, &cluster_section::ca_file>,
          "certificates of the authorities that sign for the nodes of this cluster, and no others"),
      text("cluster.secret_file", slot_of<&o::cluster, &cluster_section::secret_file>,
           "secret that members without TLS prove; empty: cluster-secret in the state folder"),
  };
  return keys_of_module("cluster", std::move(all));
}

}  // namespace troupe::detail
