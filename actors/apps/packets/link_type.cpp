#include "actors/apps/packets/link_type.hpp"

#include <pcap/pcap.h>

namespace troupe::ingest {

std::string link_type_name(std::uint32_t link_type) {
  // Raw IP is 101 in files, but libpcap's own number for it depends on the system (pcap/dlt.h).
  const int number = link_type == link_raw ? DLT_RAW : static_cast<int>(link_type);
  const char* name = ::pcap_datalink_val_to_name(number);
  return name != nullptr ? std::string(name) : "link type " + std::to_string(link_type);
}

}  // namespace troupe::ingest
