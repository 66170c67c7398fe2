#include "runtime/bridge/remote_link.hpp"

#include <troupe/support/clean_text.hpp>
#include <troupe/support/text.hpp>

#include <system_error>

#include "runtime/http/http_rules.hpp"

namespace troupe::bridge {

void remote_link::call(caf::message request, time_point deadline, detail::bridge_callback done) {
  const time_point now = std::chrono::steady_clock::now();
  open_.sweep(now);
  if (now < next_attempt_) {
    return done(error{last_failure_.code, last_failure_.text, next_attempt_ - now});
  }
  const std::uint64_t key = open_.add({std::move(done)}, deadline);
  if (peer_) return send(key, std::move(request));
  std::erase_if(unsent_, [this](const auto& entry) { return !open_.contains(entry.first); });
  unsent_.emplace_back(key, std::move(request));
  if (!std::exchange(is_connecting_, true)) connect();
}

void remote_link::close() {
  connector_.request_stop();
  disconnect({errc::stopping, "the bridge is stopping"});
  self_ = nullptr;
}

void remote_link::join() {
  if (connector_.joinable()) connector_.join();
}

void remote_link::connect() {
  try {
    connector_ = std::jthread([this](const std::stop_token& stop) {
      basp_.post([this, found = basp_.connect(address_, stop)] { connected(found); });
    });
  } catch (const std::system_error& problem) {
    connected(error{errc::unavailable, problem.what()});
  }
}

void remote_link::connected(const result<caf::actor>& found) {
  is_connecting_ = false;
  if (!found) {
    next_attempt_ = std::chrono::steady_clock::now() + pause_;
    last_failure_ = described(errc::unavailable, concat({"cannot connect: ", found.error().text}));
    last_failure_.retry_after = pause_;
    return disconnect(last_failure_);
  }
  if (!self_) self_ = basp_.make_address([this](caf::mailbox_element& next) { receive(next); });
  peer_ = *found;
  peer_->attach_functor([this] {
    basp_.post([this] {
      disconnect(described(errc::unavailable,
                           "the actor or the connection has ended; the request may have run"));
    });
  });
  open_.sweep(std::chrono::steady_clock::now());
  for (auto& [key, request] : std::exchange(unsent_, {})) {
    if (open_.contains(key)) send(key, std::move(request));
  }
}

void remote_link::send(std::uint64_t key, caf::message request) {
  peer_->enqueue(self_, caf::make_message_id(key), std::move(request), nullptr);
}

void remote_link::receive(caf::mailbox_element& response) {
  if (!response.mid.is_response()) return;
  const std::uint64_t key = response.mid.request_id().integer_value();
  caf::message content = response.move_content_to_message();
  open_.answer(key, content.match_elements<caf::error>()
                        ? result<caf::message>(translated(content.get_as<caf::error>(0)))
                        : result<caf::message>(std::move(content)));
}

void remote_link::disconnect(const error& reason) {
  peer_ = nullptr;
  unsent_.clear();
  while (const auto key = open_.first_due(time_point::max())) {
    open_.answer(*key, result<caf::message>(reason));
  }
}

error remote_link::described(errc code, std::string_view text) const {
  constexpr std::size_t max_text_bytes = 1024;
  return {code, concat({"the CAF node ", http::format_address(address_.host, address_.port), ": ",
                        clean_text(text.substr(0, max_text_bytes))})};
}

// The code decides whether the breaker counts a failure. An error of the actor's own category is a
// response of a node that works.
error remote_link::translated(const caf::error& reason) const {
  if (!reason) return described(errc::unavailable, "an error without a code");
  if (reason.category() == errc_category && code_of(reason) <= errc::internal) {
    const error original = to_error(reason);
    return {original.code, described(original.code, original.text).text, original.retry_after};
  }
  const bool is_of_caf =
      reason.category() == caf::atom("system") || reason.category() == caf::atom("exit");
  const bool has_failed =
      is_of_caf && reason != caf::sec::unexpected_message && reason != caf::sec::invalid_argument;
  return described(has_failed ? errc::unavailable : errc::bad_input, basp_.system().render(reason));
}

}  // namespace troupe::bridge
