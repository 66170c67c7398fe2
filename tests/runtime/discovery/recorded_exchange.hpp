#pragma once

#include <troupe/http.hpp>

#include <utility>
#include <vector>

namespace troupe::detail {

/// Plays the HTTP server for one request. It runs resumed work at once, and is not thread-safe.
struct recorded_exchange : http_exchange {
  void respond(http_response response) override { responses.push_back(std::move(response)); }
  void resume(std::move_only_function<void()> work) override {
    ++resumptions;
    work();
  }
  void expire_at(time_point time) override { deadline = time; }

  std::vector<http_response> responses;
  int resumptions = 0;
  time_point deadline;
};

}  // namespace troupe::detail
