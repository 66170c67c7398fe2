#include "runtime/isolation/border_codec.hpp"

#include <troupe/support/private_text.hpp>
#include <troupe/support/text.hpp>

#include <algorithm>
#include <cstring>
#include <exception>
#include <map>

namespace troupe::isolation {
namespace {

using detail::any_result;
using detail::any_value;
using detail::codec;

template <class Plain>
void offer_codec(codec& out, const char* name) {
  if (*out.type != typeid(Plain)) return;
  out.message_name = name;
  out.encode = [](const any_value& value) {
    return detail::key_bytes_of(*static_cast<const Plain*>(value.get()));
  };
  out.decode = [](std::string_view bytes) -> any_value {
    if constexpr (std::is_same_v<Plain, std::string>) {
      return detail::to_any(std::string(bytes));
    } else {
      std::conditional_t<std::is_same_v<Plain, bool>, std::uint8_t, Plain> number = 0;
      if (bytes.size() != sizeof number) return nullptr;
      std::memcpy(&number, bytes.data(), sizeof number);
      return detail::to_any(static_cast<Plain>(number));
    }
  };
}

codec border_codec(codec out) {
  if (out.type == nullptr || out.encode != nullptr) return out;
  offer_codec<std::string>(out, "bytes");
  offer_codec<bool>(out, "bool");
  offer_codec<std::int32_t>(out, "int32");
  offer_codec<std::uint32_t>(out, "uint32");
  offer_codec<std::int64_t>(out, "int64");
  offer_codec<std::uint64_t>(out, "uint64");
  offer_codec<float>(out, "float");
  offer_codec<double>(out, "double");
  return out;
}

/// Encodes and decodes again.
struct round_trip {
  codec type;
  std::size_t max_bytes = 0;

  any_result operator()(const any_result& value) const {
    if (!value) return value;
    const result<std::string> bytes = encode(type, *value, max_bytes);
    return bytes ? decode(type, *bytes) : bytes.error();
  }
};

class simulated_border final : public detail::any_worker {
 public:
  simulated_border(std::unique_ptr<any_worker> worker, round_trip request, round_trip response)
      : worker_(std::move(worker)), request_(std::move(request)), response_(std::move(response)) {}

  [[nodiscard]] std::optional<any_result> handle(const any_value& request, call_context& context,
                                                 const make_late_response& later) override {
    const any_result copy = request_(request);
    if (!copy) return copy.error();
    const auto response = worker_->handle(
        *copy, context, [&] { return std::make_shared<late_trip>(later(), response_, *copy); });
    return response ? std::optional(response_(*response)) : std::nullopt;
  }

  [[nodiscard]] std::optional<any_result> handle_batch(const detail::any_batch& entries,
                                                       call_context& context,
                                                       const make_late_response& later) override {
    detail::any_batch copies;
    std::map<std::size_t, error> rejected;  // A request that cannot cross fails alone.
    for (std::size_t index = 0; index < entries.size(); ++index) {
      if (const any_result copy = request_(entries[index].request)) {
        copies.push_back({*copy, entries[index].context});
      } else {
        rejected.emplace(index, copy.error());
      }
    }
    const auto each = [trip = response_, rejected](const any_result& all) -> any_result {
      if (!all) return all;
      auto results = *static_cast<const detail::any_results*>(all->get());
      for (any_result& element : results) element = trip(element);
      for (const auto& [index, reason] : rejected) {
        const auto position = static_cast<std::ptrdiff_t>(std::min(index, results.size()));
        results.insert(results.begin() + position, reason);
      }
      return detail::to_any(std::move(results));
    };
    if (copies.empty()) return each(detail::to_any(detail::any_results{}));
    const auto response = worker_->handle_batch(
        copies, context, [&] { return std::make_shared<late_trip>(later(), each, nullptr); });
    return response ? std::optional(each(*response)) : std::nullopt;
  }

 private:
  class late_trip final : public detail::late_response {
   public:
    late_trip(std::shared_ptr<late_response> target,
              std::function<any_result(const any_result&)> trip, any_value request)
        : target_(std::move(target)), trip_(std::move(trip)), request_(std::move(request)) {}
    void deliver(any_result response) override { target_->deliver(trip_(response)); }

   private:
    std::shared_ptr<late_response> target_;
    std::function<any_result(const any_result&)> trip_;
    any_value request_;  // Whoever has the `reply` may still read it.
  };

  std::unique_ptr<any_worker> worker_;
  round_trip request_;
  round_trip response_;
};

}  // namespace

detail::service_codecs border_codecs(const detail::service_codecs& codecs) {
  return {border_codec(codecs.request), border_codec(codecs.response)};
}

any_result decode(const codec& type, std::string_view bytes) try {
  if (any_value value = type.decode(bytes)) return value;
  return error{errc::bad_input, concat({"the bytes are no ", type.message_name})};
} catch (const std::exception& thrown) {
  return error{errc::bad_input,
               concat({"a ", type.message_name, " was rejected: ", as_private(thrown.what())})};
}

result<std::string> encode(const codec& type, const any_value& value, std::size_t max_bytes) try {
  std::string bytes = type.encode(value);
  if (bytes.size() <= max_bytes) return bytes;
  return error{errc::too_large,
               concat({"a message of ", std::to_string(bytes.size()),
                       " bytes cannot cross to another process: isolation.max_message_bytes is ",
                       std::to_string(max_bytes)})};
} catch (const std::exception& thrown) {
  return error{errc::bad_input,
               concat({"no ", type.message_name, " was made: ", as_private(thrown.what())})};
}

std::unique_ptr<detail::any_worker> behind_codecs(std::unique_ptr<detail::any_worker> worker,
                                                  const detail::service_codecs& codecs,
                                                  std::size_t max_bytes) {
  return std::make_unique<simulated_border>(std::move(worker),
                                            round_trip{codecs.request, max_bytes},
                                            round_trip{codecs.response, max_bytes});
}

}  // namespace troupe::isolation
