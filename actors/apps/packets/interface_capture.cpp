// Captures on a network interface with libpcap.
#include <troupe/support/text.hpp>

#include <pcap/pcap.h>
#include <poll.h>

#include <algorithm>
#include <array>

#include "actors/apps/packets/capture_file.hpp"
#include "actors/apps/packets/link_type.hpp"

namespace troupe::ingest {
namespace {

constexpr int delivery_interval_ms = 50;
constexpr int kernel_buffer_bytes = 32 << 20;

using pcap_handle = std::unique_ptr<pcap_t, decltype(&::pcap_close)>;

class interface_capture final : public capture_file {
 public:
  interface_capture(pcap_handle handle, std::stop_token stop, std::function<void()> on_idle)
      : handle_(std::move(handle)), stop_(std::move(stop)), on_idle_(std::move(on_idle)) {
    const int type = ::pcap_datalink(handle_.get());
    link_types_.insert(type == DLT_RAW ? std::uint32_t{link_raw}
                                       : static_cast<std::uint32_t>(type));
  }

  void describe(ingest_report& report) const override {
    report.format = "live capture";
    if (pcap_stat counts{}; ::pcap_stats(handle_.get(), &counts) == 0 && counts.ps_drop > 0)
      report.rejected.push_back({.reason = "dropped by the kernel; capture less with a filter",
                                 .messages = counts.ps_drop,
                                 .bytes = 0,
                                 .first_place = {}});
  }

  std::optional<raw_packet> next() override {
    while (!stop_.stop_requested() && problem_.empty()) {
      pcap_pkthdr* header = nullptr;
      const std::uint8_t* bytes = nullptr;
      const int status = ::pcap_next_ex(handle_.get(), &header, &bytes);
      if (status == 1) {
        return raw_packet{.number = ++number_,
                          .time = std::chrono::seconds(header->ts.tv_sec) +
                                  std::chrono::microseconds(header->ts.tv_usec),
                          .link_type = *link_types_.begin(),
                          .bytes = {bytes, header->caplen},
                          .wire_bytes = std::max(header->len, header->caplen)};
      }
      if (status < 0) problem_ = concat({"capturing failed: ", ::pcap_geterr(handle_.get())});
      if (on_idle_) on_idle_();
      pollfd descriptor{::pcap_get_selectable_fd(handle_.get()), POLLIN, 0};
      ::poll(&descriptor, 1, delivery_interval_ms);
    }
    return std::nullopt;
  }

 private:
  pcap_handle handle_;
  std::stop_token stop_;
  std::function<void()> on_idle_;
  std::uint64_t number_ = 0;
};

bool set_filter(pcap_t* handle, const std::string& filter) {
  bpf_program program{};
  if (::pcap_compile(handle, &program, filter.c_str(), 1, PCAP_NETMASK_UNKNOWN) != 0) return false;
  const bool is_set = ::pcap_setfilter(handle, &program) == 0;
  ::pcap_freecode(&program);
  return is_set;
}

}  // namespace

result<std::unique_ptr<capture_file>> open_interface(const std::string& name,
                                                     const std::string& filter,
                                                     const std::stop_token& stop) {
  return open_interface(name, filter, stop, {});
}

result<std::unique_ptr<capture_file>> open_interface(const std::string& name,
                                                     const std::string& filter,
                                                     const std::stop_token& stop,
                                                     std::function<void()> on_idle) {
  const auto reject = [&](std::string_view reason, std::string_view advice) {
    return error{errc::bad_input, concat({"interface ", name, ": ", reason, "; ", advice})};
  };
  const auto use_tcpdump = concat({"try `sudo tcpdump -U -w - -i ", name, " | troupe classify -`"});
  std::array<char, PCAP_ERRBUF_SIZE> reason{};
  pcap_handle handle(::pcap_create(name.c_str(), reason.data()), &::pcap_close);
  if (!handle) return reject(reason.data(), use_tcpdump);
  ::pcap_set_promisc(handle.get(), 1);
  ::pcap_set_timeout(handle.get(), delivery_interval_ms);
  ::pcap_set_buffer_size(handle.get(), kernel_buffer_bytes);
  if (const int status = ::pcap_activate(handle.get()); status < 0)
    return reject(::pcap_statustostr(status), status == PCAP_ERROR_NO_SUCH_DEVICE
                                                  ? "`ip link` lists the interfaces"
                                                  : use_tcpdump);
  if (::pcap_setnonblock(handle.get(), 1, reason.data()) != 0)
    return reject(reason.data(), use_tcpdump);
  if (!filter.empty() && !set_filter(handle.get(), filter))
    return reject(::pcap_geterr(handle.get()), "`man pcap-filter` explains filters");
  return std::make_unique<interface_capture>(std::move(handle), stop, std::move(on_idle));
}

}  // namespace troupe::ingest
