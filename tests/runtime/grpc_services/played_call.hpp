#pragma once

#include <troupe/grpc.hpp>

#include <gtest/gtest.h>

#include <stop_token>
#include <utility>

namespace troupe::test {

/// A call whose client is the test.
struct played_call final : grpc_call {
  [[nodiscard]] const http_request& request() const override { return head; }
  [[nodiscard]] time_point deadline() const override { return until; }
  [[nodiscard]] std::vector<std::string> methods() const override { return {"a.B/C", "a.B/D"}; }
  void read(std::move_only_function<void(std::optional<std::string>)> next) override {
    reader = std::move(next);
  }
  void send_metadata(const http_fields& /*metadata*/) override {}
  void write(std::string_view message, std::move_only_function<void()> sent) override {
    written.emplace_back(message);
    unsent.push_back(std::move(sent));
  }
  void finish(grpc_status status, const http_fields& /*trailers*/) override { end = status.code; }
  void reply(std::string_view message) override {
    written.emplace_back(message);
    end = grpc_code::ok;
  }
  void fail(const error& reason) override { end = grpc_code_of(reason.code); }
  void resume(std::move_only_function<void()> work) override { work(); }

  void send(std::optional<std::string> message) { std::exchange(reader, {})(std::move(message)); }
  void take_responses() {
    for (auto& sent : std::exchange(unsent, {})) sent();
  }

  time_point until = time_point::max();
  std::stop_source cancel;
  http_request head{.stop = cancel.get_token()};
  std::move_only_function<void(std::optional<std::string>)> reader;
  std::vector<std::string> written;
  std::vector<std::move_only_function<void()>> unsent;
  std::optional<grpc_code> end;
};

class with_played_calls : public testing::Test {
 protected:
  ~with_played_calls() override {
    for (const auto& call : calls_) {
      call->reader = {};
      call->unsent.clear();
    }
  }
  std::shared_ptr<played_call> new_call() {
    return calls_.emplace_back(std::make_shared<played_call>());
  }

 private:
  std::vector<std::shared_ptr<played_call>> calls_;
};

}  // namespace troupe::test
