#pragma once

#include <unordered_map>

#include "runtime/bridge/basp_system.hpp"

namespace troupe::bridge {

/// Passes the requests of other nodes to a service. It keeps their senders, because the service may
/// respond after the bridge has ended. To be used on the I/O thread.
class publication {
 public:
  publication(std::shared_ptr<basp_system> basp, detail::bridge_call call, duration deadline)
      : basp_(std::move(basp)), call_(std::move(call)), deadline_(deadline) {}

  void receive(caf::mailbox_element& request) {
    const std::uint64_t key = ++last_key_;
    open_.emplace(key, detail::waiting_sender{request.sender, request.mid});
    if (is_closed_) return close();
    call_(request.move_content_to_message(), deadline_,
          [this, basp = basp_, key](result<caf::message> response) {
            basp->post([this, key, response = std::move(response)] { respond(key, response); });
          });
  }

  void close() {
    is_closed_ = true;
    while (!open_.empty()) {
      respond(open_.begin()->first, error{errc::stopping, "the bridge is stopping"});
    }
  }

 private:
  void respond(std::uint64_t key, const result<caf::message>& response) {
    const auto entry = open_.extract(key);
    if (!entry) return;
    entry.mapped().respond(response ? *response
                                    : caf::make_message(to_caf_error(response.error())));
  }

  const std::shared_ptr<basp_system> basp_;
  const detail::bridge_call call_;
  const duration deadline_;
  std::unordered_map<std::uint64_t, detail::waiting_sender> open_;
  std::uint64_t last_key_ = 0;
  bool is_closed_ = false;
};

}  // namespace troupe::bridge
