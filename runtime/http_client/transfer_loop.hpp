#pragma once

#include <list>
#include <mutex>
#include <thread>

#include "runtime/http/transfer.hpp"

namespace troupe::http {

/// Runs any number of transfers on one thread, over connections that it keeps.
class transfer_loop {
 public:
  /// Is called on that thread. Those of transfers that are open when the loop ends are destroyed instead.
  using callback = std::function<void(CURLcode, http_response)>;

  transfer_loop();

  /// Copies the body. Thread-safe, and does not block.
  void start(transfer_request request, callback done);

 private:
  struct open_transfer {
    std::string body;
    transfer exchange;
    callback done;
  };

  void run(const std::stop_token& stop);
  void admit(std::list<open_transfer>& running);
  void finish_ended(std::list<open_transfer>& running);

  socket_set sockets_;  // of `multi_`
  const std::unique_ptr<CURLM, decltype(&curl_multi_cleanup)> multi_;
  std::mutex lock_;  // for `waiting_`
  std::list<open_transfer> waiting_;
  std::jthread thread_;
};

}  // namespace troupe::http
