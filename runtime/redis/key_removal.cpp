#include <troupe/cache/key_removal.hpp>
#include <troupe/cache/redis_io.hpp>
#include <troupe/support/awaited_value.hpp>
#include <troupe/support/text.hpp>

namespace troupe::cache {

result<bool> remove_keys(const options& settings, const std::string& prefix) try {
  using kind = store_reply::kind;
  redis_options server = redis_options_of(settings.cache, settings.of<redis_settings>());
  server.key_prefix = prefix;
  const time_point deadline = std::chrono::steady_clock::now() + std::chrono::seconds(10);
  awaited_value<kind> first;
  awaited_value<store_reply> outcome;
  const std::unique_ptr<store_io> connection = make_redis_io(std::move(server));
  connection->start([&](const store_reply& reply) {
    first.set(reply.type);
    if (reply.type != kind::up) outcome.set(reply);
  });
  if (first.wait_until(deadline) == kind::up) connection->submit(1, store_forget{});
  const std::optional<store_reply> reply = outcome.wait_until(deadline);
  connection->stop();
  if (reply && reply->type == kind::done) return true;
  return error{errc::unavailable, concat({"Redis has not removed them: ",
                                          reply ? reply->reason : "no reply in 10 s"})};
} catch (const std::runtime_error& failure) {
  return error{errc::bad_config, failure.what()};
}

}  // namespace troupe::cache
