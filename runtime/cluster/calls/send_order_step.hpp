#pragma once

#include <algorithm>
#include <cstddef>
#include <memory>
#include <mutex>
#include <utility>
#include <vector>

#include "runtime/cluster/calls/send_order.hpp"

namespace troupe::cluster {

class send_order::step {
 public:
  enum class thread : bool { any, of_actor };

  /// The actor looks for work at the end of each run.
  step(send_order& order, thread caller)
      : order_(&order),
        hold_(order.lock_),
        had_sends_(order.sends_ > 0),
        may_wake_(caller == thread::any) {}
  // NOLINTNEXTLINE(bugprone-exception-escape): only if memory runs out
  ~step() {
    send_order& order = *order_;
    const bool has_sends = order.sends_ > 0;
    if (has_sends && !had_sends_) order.node_->begin_sending();
    const bool ends_sending = had_sends_ && !has_sends;
    const bool wakes =
        has_listed && may_wake_ && order.node_ && !std::exchange(order.has_woken_, true);
    const std::shared_ptr<sending_node> node =
        ends_sending || wakes || drops_node || !losses_.empty() ? order.node_ : nullptr;
    if (drops_node) order.node_.reset();
    order.receiver_count_.store(order.receivers_.size(), std::memory_order_release);
    order.has_work_.store(order.has_woken_ || order.listed_ > 0, std::memory_order_release);
    hold_.unlock();
    for (const loss& each : losses_) node->count_losses(each.service, each.reason, each.count);
    for (const flush& each : flushes_) each.way->flush_soon(each.is_alone, each.bytes);
    if (wakes) node->wake_actor();
    if (ends_sending) node->end_sending();
  }
  step(const step&) = delete;
  step& operator=(const step&) = delete;

  void note_loss(const std::string& service, const error& reason) {
    const bool is_like_last = !losses_.empty() && losses_.back().service == service &&
                              losses_.back().reason.code == reason.code &&
                              losses_.back().reason.cause == reason.cause;
    if (!is_like_last) losses_.push_back({service, reason});
    ++losses_.back().count;
  }
  void note_streamed(const stream& way, std::size_t bytes) {
    const auto known = std::ranges::find(flushes_, way.way, &flush::way);
    if (known == flushes_.end()) return flushes_.push_back({way.way, way.open.size() == 1, bytes});
    known->is_alone = false;
  }

  list<entry> ended;  // Their kinds may have objects of the program.
  bool has_listed = false;
  bool drops_node = false;

 private:
  struct loss {
    std::string service;
    error reason;
    std::size_t count = 0;
  };
  struct flush {
    std::shared_ptr<send_link> way;
    bool is_alone = false;
    std::size_t bytes = 0;
  };

  send_order* order_;
  std::unique_lock<std::mutex> hold_;
  bool had_sends_;
  bool may_wake_;
  std::vector<loss> losses_;
  list<flush> flushes_;
};

}  // namespace troupe::cluster
