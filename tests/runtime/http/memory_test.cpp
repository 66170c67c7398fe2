// The server with sockets and threads, while allocations of its event loop fail.

#include "runtime/http/http_server.hpp"

#include <gtest/gtest.h>

#include <atomic>
#include <cstdlib>
#include <new>

#include "tests/runtime/http/raw_client.hpp"
#include "tests/support/contains.hpp"

namespace {

// Of the allocations of the event loop, `skipped` succeed and then `failing` fail. So do all above `max_bytes`.
struct shortage {
  std::atomic<int> skipped = 0;
  std::atomic<int> failing = 0;
  std::atomic<std::size_t> max_bytes = SIZE_MAX;
};
shortage memory;
thread_local bool is_event_loop = false;

void* allocate(std::size_t size) {
  const bool is_due = is_event_loop && memory.failing > 0 && --memory.skipped < 0;
  if (is_due) --memory.failing;
  return is_due || (is_event_loop && size > memory.max_bytes) ? nullptr : std::malloc(size + 1);
}

}  // namespace

void* operator new(std::size_t size) {
  void* block = allocate(size);
  return block != nullptr ? block : throw std::bad_alloc();
}
void* operator new(std::size_t size, const std::nothrow_t&) noexcept { return allocate(size); }
void operator delete(void* block) noexcept { std::free(block); }
void operator delete(void* block, std::size_t) noexcept { std::free(block); }

namespace troupe::http {
namespace {

class short_of_memory : public testing::Test {
 protected:
  void SetUp() override {
    for (const auto executor : {http_executor::work, http_executor::event_loop}) {
      const std::string name = executor == http_executor::work ? "work" : "loop";
      ASSERT_FALSE(routes_.add({.method = "POST",
                                .path = "/" + name,
                                .name = name,
                                .description = "",
                                .access = http_access::local,
                                .executor = executor,
                                .request_body = {{}},
                                .max_time = std::chrono::milliseconds(200),
                                .handler = [](const auto& request, const auto& respond) {
                                  const bool is_large = request.body == "large";
                                  respond({.body = std::string(is_large ? 1U << 20U : 9, 'x')});
                                }}));
    }
    http_section settings;
    settings.port = 0;
    settings.client_requests = 2;  // so that a slot which is lost shows soon
    auto started = http_server::start(
        *load_server_config(settings),
        {.routes = routes_, .metrics = metrics_, .log = {}, .assign_ids = [](auto&, auto&) {
           is_event_loop = true;
         }});
    ASSERT_TRUE(started) << started.error().text;
    server_ = *std::move(started);
    ASSERT_EQ(post("/work").status, 200);
  }

  void TearDown() override {
    memory.failing = 0;
    memory.max_bytes = SIZE_MAX;
  }

  raw_response post(const std::string& path, const std::string& body = "small") {
    return send_request(server_->port(), "POST", path, "", body);
  }

  route_table routes_;
  telemetry::metrics registry_;
  http_metrics metrics_{registry_};
  std::unique_ptr<http_server> server_;
};

TEST_F(short_of_memory, a_large_body_or_response_gets_503_and_other_connections_stay) {
  raw_client other(server_->port());
  other.send("POST /work HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n");
  memory.max_bytes = 100'000;
  for (const std::string& body : {std::string(200'000, 'x'), std::string("large")}) {
    const raw_response response = post("/work", body);
    EXPECT_EQ(response.status, 503);
    EXPECT_TRUE(contains(response.body, "no memory left")) << response.body;
  }
  other.send("\r\n");
  EXPECT_EQ(parse_response(other.receive()).status, 200);
}

TEST_F(short_of_memory, the_server_serves_again_whichever_allocation_has_failed) {
  for (const auto& [path, failing] : {std::pair("/work", 1), {"/work", 3}, {"/loop", 1}}) {
    int skipped = 0;
    for (bool has_failed = true; has_failed; ++skipped) {
      memory.skipped = skipped;
      memory.failing = failing;
      post(path);
      has_failed = memory.failing.exchange(0) < failing;
      // The loop may still be about to drop its connections.
      const int status = post("/work").status;
      ASSERT_EQ(status == 0 ? post("/work").status : status, 200) << path << ' ' << skipped;
    }
    EXPECT_GT(skipped, 10);
  }
}

}  // namespace
}  // namespace troupe::http
