#include "runtime/http/stream_writer.hpp"

#include <utility>

namespace troupe::http {

/// The owner of a `sent_flag`.
struct stream_writer::report final : interface {
  // About what a piece takes besides its bytes, so that tiny ones are limited too.
  static constexpr std::uint64_t overhead_bytes = 256;

  report(const stream_writer& writer, std::uint64_t size,
         std::move_only_function<void(bool)> callback)
      : target(writer.outlet_),
        unsent_bytes(writer.unsent_bytes_),
        bytes(size + overhead_bytes),
        sent(std::move(callback)) {
    *unsent_bytes += bytes;
  }
  ~report() override {
    *unsent_bytes -= bytes;
    if (sent) target->run_guarded([this] { sent(is_sent); });
  }

  std::shared_ptr<outlet> target;
  std::shared_ptr<counter> unsent_bytes;
  std::uint64_t bytes;
  std::move_only_function<void(bool)> sent;
  bool is_sent = false;
};

response_piece stream_writer::reminder(const std::weak_ptr<outlet>& target,
                                       std::move_only_function<void()> work) {
  const auto is_late = std::make_shared<bool>();
  auto on_release = [target, work = std::move(work), is_late](const bool* /*flag*/) mutable {
    if (const auto open = *is_late ? target.lock() : nullptr) open->run_guarded(std::ref(work));
  };
  return {.kind = response_piece::step::reminder,
          .is_sent = sent_flag(is_late.get(), std::move(on_release))};
}

stream_writer::~stream_writer() {
  if (!is_over_) outlet_->run_guarded([this] { outlet_->post({response_piece::step::abort}); });
}

void stream_writer::write(std::string bytes, std::move_only_function<void(bool)> sent) {
  if (*unsent_bytes_ > max_unsent_bytes && !is_over_.exchange(true))
    outlet_->fail(
        "more than 16 MiB of a stream wait for the client; write the next piece after `sent`");
  auto owner = std::make_shared<report>(*this, bytes.size(), std::move(sent));
  if (is_over_) return;
  sent_flag is_sent(owner, &owner->is_sent);
  owner.reset();  // The event loop has to be its last owner.
  outlet_->post(
      {.content = {.content_type = {}, .body = std::move(bytes)}, .is_sent = std::move(is_sent)});
}

void stream_writer::finish() {
  if (!is_over_.exchange(true)) outlet_->post({response_piece::step::end});
}

}  // namespace troupe::http
