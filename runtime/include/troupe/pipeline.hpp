#pragma once

// A source, stages that are services, and a sink. A slow stage slows the source, and each item is handled at least
// once. A program that includes this header links troupe::pipelines. docs/guides/pipelines.md is the guide.
//
//   troupe::pipeline_inlet<order> orders(1000);
//   troupe::add_pipeline(node, "billing", orders.source(), troupe::stage("price", prices).then("tax", taxes),
//                        troupe::sink_function<invoice>(print), {.ordered = true});

#include <troupe/codec.hpp>
#include <troupe/group.hpp>
#include <troupe/module_definition.hpp>
#include <troupe/pipeline_ends.hpp>

#include <chrono>
#include <optional>
#include <type_traits>

namespace troupe {

/// When a stage or a sink gets an item again. docs/reference/failures.md says which errors make a dead letter at once.
struct pipeline_retries {
  // After so many failures the item is a dead letter; 0 means never. By default that is 5, and an item that gets
  // `internal` is also tried until `give_up_after`, or else for 30 s.
  std::optional<std::uint32_t> attempts = {};
  // Whether `overloaded`, `rate_limited` and `unavailable` count as failures. They say nothing about the item, so
  // by default it waits until the stage is back.
  bool counts_rejections = false;
  duration pause = std::chrono::milliseconds(10);  // It doubles, and is at least `retry_after`.
  duration max_pause = std::chrono::seconds(2);
  // An item that still fails this long after its first error in the stage is a dead letter, also in an outage.
  std::optional<duration> give_up_after = {};
};

struct stage_options {
  // Open calls. By default they adapt, up to 64. A service takes its short path only while no more than 64 wait for it.
  std::optional<std::uint32_t> concurrent = {};
  // Of one call. By default it is 10 s, and a miss counts as a failure only once it is traced to the item.
  std::optional<duration> deadline = {};
  pipeline_retries retries = {};
  // Whether open calls fall from `concurrent` to what the service answers in time. If it is not set, they do unless
  // `concurrent` is. With false, each miss of the default deadline counts, too.
  std::optional<bool> adapts = {};

  [[nodiscard]] std::uint32_t max_concurrent() const noexcept { return concurrent.value_or(64); }
  [[nodiscard]] duration call_time() const noexcept {
    return deadline.value_or(std::chrono::seconds(10));
  }
};

struct pipeline_options {
  std::uint32_t max_items = 1024;  // that the source has given and that are not acknowledged
  // Items with the same key pass each stage and the sink one by one, in the order of the source.
  bool ordered = false;
  std::uint32_t max_outputs =
      1024;  // that one call may make of an item; with more it is a dead letter
  pipeline_retries sink_retries = {};
  // So many items of keys that wait for another attempt do not count for `max_items`. The default is that of the
  // source: the capacity of an inlet, and else 0.
  std::optional<std::uint32_t> max_parked = {};
  // Each call has an `idempotency_key`, and each write an `identity`. Otherwise only the calls of a cluster's services do.
  bool idempotency_keys = false;
};

struct stage_status {
  std::string name;           // The last two are "sink" and "dead_letters".
  std::uint64_t waiting = 0;  // items, also those that wait for another attempt
  std::uint64_t open = 0;     // calls or writes
  std::uint64_t completed = 0;
  std::uint64_t retries = 0;
  std::uint64_t failed = 0;  // items that it has made dead letters
  double held_seconds = 0;   // the sum of the times for which it has held items up
};

/// Counts since `add_pipeline`, at most 100 ms old.
struct pipeline_status {
  std::string name;
  std::uint64_t read = 0;
  std::uint64_t acknowledged = 0;
  std::uint64_t dropped = 0;  // by the source, or cancelled
  std::uint64_t under_way = 0;
  std::uint64_t max_items = 0;
  bool has_drained = false;
  std::string bottleneck = {};  // the stage that holds the others up; empty if none does
  std::vector<stage_status> stages = {};
};

/// How failed items are stored. The functions run on the worker of the pipeline.
template <class T>
struct dead_letter_codec {
  std::string type;  // A letter that was stored with another one is not replayed.
  std::function<std::string(const T&)> encode;
  std::function<std::optional<T>(const std::string&)> decode;
  std::function<std::string(const T&)> text;  // for people
};

namespace detail {

template <class T>
concept has_letter_codec = std::same_as<T, std::string> || requires(const T& value) {
  requires protobuf_message<T>;
  value.Utf8DebugString();
} || requires(const T& value) {
  requires protobuf_convertible<T>;
  value.to_proto().Utf8DebugString();
};

template <class T>
[[nodiscard]] dead_letter_codec<T> default_letter_codec() {
  static_assert(has_letter_codec<T>, "items of this type need a dead_letter_codec");
  if constexpr (std::same_as<T, std::string>) {
    return {"string", std::identity(), std::identity(), std::identity()};
  } else {
    return {codec_of<T>().message_name, serialize<T>, deserialize<T>, [](const T& value) {
              if constexpr (protobuf_message<T>) {
                return value.Utf8DebugString();
              } else {
                return value.to_proto().Utf8DebugString();
              }
            }};
  }
}

template <class T>
[[nodiscard]] dead_letter_codec<any_value> untyped_letter_codec(const dead_letter_codec<T>& codec) {
  const auto untyped = [](const auto& function) {
    return [function](const any_value& value) {
      return function(*static_cast<const T*>(value.get()));
    };
  };
  const auto decode = [function = codec.decode](const std::string& bytes) {
    std::optional<T> value = function(bytes);
    return value ? std::optional(to_any(*std::move(value))) : std::nullopt;
  };
  return {codec.type, untyped(codec.encode), decode, untyped(codec.text)};
}

/// `nullopt` if items of this type cannot be stored without a codec of the program.
template <class T>
[[nodiscard]] std::optional<dead_letter_codec<any_value>> letter_codec_if_any() {
  if constexpr (has_letter_codec<T>) {
    return untyped_letter_codec(default_letter_codec<T>());
  } else {
    return std::nullopt;
  }
}

/// Appends what it makes of a value.
using item_transform = std::function<void(const any_value&, std::vector<any_value>&)>;

struct stage_definition {
  std::string name;
  std::shared_ptr<service_client> client;  // null: `transform` is all that it does
  shared_attributes attributes = {};
  stage_options options = {};
  std::function<std::string(const any_value&)> routing_key = {};
  std::function<std::shared_ptr<service_client>(std::string key)> client_for_key = {};
  item_transform transform = {};  // of each response
  // The rest is for `then_grouped`.
  std::uint32_t max_group = 1;
  std::function<any_value(std::span<const any_value>)> join = {};
  item_transform split = {};
  // With it the calls have idempotency keys, in which it stands for the path of the pipeline.
  std::string identity_scope = {};
};

struct sink_definition {
  std::function<std::unique_ptr<any_sink>(pipeline_context&)> make;
  duration poll_period{0};
  bool keeps_order = false;
  duration flush_period{0};
  duration write_deadline{0};
};

struct pipeline_definition {
  std::string name;
  pipeline_options options;
  bool blocks = false;
  std::function<std::unique_ptr<any_source>(pipeline_context&)> make_source;
  duration poll_period{0};
  std::vector<stage_definition> stages;
  sink_definition sink;
  sink_definition dead_letters;
  std::function<any_value(failed_item<void>)> to_failed_item;
  std::uint32_t max_parked = 0;
  std::optional<dead_letter_codec<any_value>> letter_codec = {};
};

class running_pipeline : public interface {
 public:
  [[nodiscard]] virtual pipeline_status status() const = 0;
  virtual void drain(std::move_only_function<void()> done) = 0;
};

[[nodiscard]] std::shared_ptr<running_pipeline> start_pipeline(group& parent,
                                                               pipeline_definition definition);
/// A client that calls the key in the `routing_key` if the service is keyed. Null unless it is that of a cluster.
[[nodiscard]] std::shared_ptr<service_client> cluster_client_by_routing_key(
    const service_client* client);
/// Applies `next` to all that the last stage makes.
void append_transform(std::vector<stage_definition>& stages, item_transform next);

}  // namespace detail

/// The stages from items of the type `In` to items of the type `Out`. `pipeline_stages<T>()` has none.
///
/// The functions that it takes run on the worker of the pipeline and must not block. If one throws, the item is a
/// dead letter.
template <class In, class Out = In>
class pipeline_stages {
 public:
  pipeline_stages()
    requires std::same_as<In, Out>
  = default;
  explicit pipeline_stages(std::vector<detail::stage_definition> stages)
      : stages_(std::move(stages)) {}

  /// Calls a service with each item. The `routing_key` of the call is what `key_of` returns, or else the item's key.
  /// A `cluster_service` is called `for_key` with it.
  template <class Service, class Response = typename Service::response_type>
    requires std::same_as<typename Service::request_type, Out>
  [[nodiscard]] pipeline_stages<In, Response> then(
      std::string name, const Service& target, const stage_options& options = {},
      std::function<std::string(const Out&)> key_of = {}) const {
    std::vector<detail::stage_definition> stages = stages_;
    stages.push_back({std::move(name), target.client(), target.attributes(), options});
    if constexpr (requires { target.for_key(std::string()); }) {
      stages.back().client_for_key = [target](std::string key) {
        return target.for_key(std::move(key)).client();
      };
    }
    if (key_of) {
      stages.back().routing_key = [key_of = std::move(key_of)](const detail::any_value& value) {
        return key_of(value_of(value));
      };
    }
    return pipeline_stages<In, Response>(std::move(stages));
  }

  /// For small items: one call takes up to `max_group` that wait, and responds with one element for each, in their
  /// order. No item waits for others. If the call fails, but for a rejection, each of its items is tried alone. A call
  /// for several has nothing of their `item_info`. `options.concurrent` counts items.
  template <class Service, class Next = typename Service::response_type::value_type>
    requires std::same_as<typename Service::request_type, std::vector<Out>> &&
             std::same_as<typename Service::response_type, std::vector<Next>>
  [[nodiscard]] pipeline_stages<In, Next> then_grouped(
      std::string name, const Service& target, std::uint32_t max_group,
      const stage_options& options = {.concurrent = 256, .adapts = true}) const {
    std::vector<detail::stage_definition> stages = stages_;
    stages.push_back({std::move(name), target.client(), target.attributes(), options});
    stages.back().max_group = max_group;
    stages.back().join = [](std::span<const detail::any_value> values) {
      std::vector<Out> request;
      request.reserve(values.size());
      for (const detail::any_value& value : values) request.push_back(value_of(value));
      return detail::to_any(std::move(request));
    };
    stages.back().split = [](const detail::any_value& response, auto& parts) {
      for (const Next& part : *static_cast<const std::vector<Next>*>(response.get())) {
        if constexpr (std::same_as<Next, bool>) {
          parts.push_back(detail::to_any(part));  // Its elements have no address.
        } else {
          parts.emplace_back(response, &part);
        }
      }
    };
    return pipeline_stages<In, Next>(std::move(stages));
  }

  /// Replaces each item by what `function` returns.
  template <class Function, class Next = std::decay_t<std::invoke_result_t<Function, const Out&>>>
  [[nodiscard]] pipeline_stages<In, Next> map(Function function) const {
    return transformed<Next>([function = std::move(function)](const auto& value, auto& outputs) {
      outputs.push_back(detail::to_any<Next>(function(value_of(value))));
    });
  }

  /// Drops the items for which `keeps` returns false.
  [[nodiscard]] pipeline_stages filter(std::function<bool(const Out&)> keeps) const {
    return transformed<Out>([keeps = std::move(keeps)](const auto& value, auto& outputs) {
      if (keeps(value_of(value))) outputs.push_back(value);
    });
  }

  /// For a stage that responds with a std::optional or a container: each element is an item.
  [[nodiscard]] auto flatten() const {
    using element = typename Out::value_type;
    return transformed<element>([](const detail::any_value& value, auto& outputs) {
      if constexpr (std::same_as<Out, std::optional<element>>) {
        if (value_of(value)) outputs.emplace_back(value, &*value_of(value));
      } else {
        for (const element& part : value_of(value)) outputs.push_back(detail::to_any(part));
      }
    });
  }

  [[nodiscard]] const std::vector<detail::stage_definition>& definitions() const noexcept {
    return stages_;
  }

 private:
  static const Out& value_of(const detail::any_value& value) {
    return *static_cast<const Out*>(value.get());
  }
  template <class Next>
  [[nodiscard]] pipeline_stages<In, Next> transformed(detail::item_transform transform) const {
    std::vector<detail::stage_definition> stages = stages_;
    detail::append_transform(stages, std::move(transform));
    return pipeline_stages<In, Next>(std::move(stages));
  }

  std::vector<detail::stage_definition> stages_;
};

/// The first stage, see `pipeline_stages::then`.
template <class Service, class Request = typename Service::request_type>
[[nodiscard]] pipeline_stages<Request, typename Service::response_type> stage(
    std::string name, const Service& target, const stage_options& options = {},
    std::type_identity_t<std::function<std::string(const Request&)>> key_of = {}) {
  return pipeline_stages<Request>().then(std::move(name), target, options, std::move(key_of));
}

/// A pipeline that runs. Thread-safe. It runs without this handle, which may outlive the node.
class pipeline {
 public:
  explicit pipeline(std::shared_ptr<detail::running_pipeline> running)
      : running_(std::move(running)) {}

  [[nodiscard]] pipeline_status status() const { return running_->status(); }
  /// Reads no further item, for good. Does not block. `done` is called on the worker when all items are
  /// acknowledged and the source is closed, or at once if that has happened. If failed items that nothing keeps are left,
  /// it is called all the same, and `has_drained` stays false.
  void drain(std::move_only_function<void()> done = {}) const { running_->drain(std::move(done)); }

 private:
  std::shared_ptr<detail::running_pipeline> running_;
};

/// Adds a pipeline as the member `name` of a group. The stop of the node drains it within `node.drain_time`.
/// A failed item is acknowledged only when it is somewhere. Without `dead_letters`, it goes to the source if that has dead
/// letters, or else to the store of a node with `dead_letters_module()`, if it is a string or a Protobuf message or has
/// `to_proto`. Otherwise it stays unacknowledged, and the pipeline is degraded. `discarding_sink` gives it up.
/// Throws like `group::add`.
template <class In, class Out>
pipeline add_pipeline(group& parent, const std::string& name, const source_of<In>& source,
                      const pipeline_stages<In, Out>& stages, const sink_of<Out>& sink,
                      const pipeline_options& options = {},
                      const std::type_identity_t<sink_of<failed_item<In>>>& dead_letters = {}) {
  const auto untyped = [](const auto& end) {
    detail::sink_definition out{
        {}, end.poll_period, end.keeps_order, end.flush_period, end.write_deadline};
    if (end.make) out.make = end.make;
    return out;
  };
  return pipeline(detail::start_pipeline(
      parent, {.name = name,
               .options = options,
               .blocks = source.blocks || sink.blocks || dead_letters.blocks,
               .make_source = source.make,
               .poll_period = source.poll_period,
               .stages = stages.definitions(),
               .sink = untyped(sink),
               .dead_letters = untyped(dead_letters),
               .to_failed_item =
                   [](failed_item<void> item) {
                     return detail::to_any(failed_item<In>{
                         std::static_pointer_cast<const In>(item.value), std::move(item.stage),
                         std::move(item.reason), item.attempts});
                   },
               .max_parked = options.max_parked.value_or(source.max_parked),
               .letter_codec = detail::letter_codec_if_any<In>()}));
}

/// A sink that has an item when `function(value)` or `function(value, info)` has returned nothing or no `error`.
/// An exception counts as `crashed`. It runs on the worker of the pipeline; set `blocks` if it does.
template <class T, class Function>
[[nodiscard]] sink_of<T> sink_function(Function function) {
  struct sink final : pipeline_sink<T> {
    explicit sink(Function copy) : call(std::move(copy)) {}
    auto invoke(const T& value, [[maybe_unused]] const item_info& info) {
      if constexpr (std::invocable<Function&, const T&>) {
        return call(value);
      } else {
        return call(value, info);
      }
    }
    void write(const T& value, const item_info& info, write_receipt done) override {
      if constexpr (std::is_void_v<decltype(invoke(value, info))>) {
        invoke(value, info);
        done();
      } else {
        done(invoke(value, info));
      }
    }
    Function call;
  };
  return {.make = [function = std::move(function)](pipeline_context&) {
    return std::make_unique<sink>(function);
  }};
}

/// For the parameter `dead_letters` of `add_pipeline`: a failed item is acknowledged and gone. The log has the warning
/// `pipeline_item_discarded`, without its value.
template <class T>
[[nodiscard]] sink_of<failed_item<T>> discarding_sink() {
  return {.make = [](pipeline_context& context) {
    const auto report = [log = context.worker.log, path = context.worker.path](
                            const failed_item<T>& item, const item_info& info) {
      log.warn("pipeline_item_discarded",
               {{"pipeline", path.substr(path.find('/') + 1)},
                {"stage", item.stage},
                {"stream", std::to_string(info.origin.stream)},
                {"offset", std::to_string(info.origin.offset)},
                {"code", std::string(to_string(item.reason.code))},
                {"reason", item.reason.text}},
               {{}, info.trace});
    };
    return sink_function<failed_item<T>>(report).make(context);
  }};
}

/// The module "pipelines" shows the pipelines of its node at /v1/pipelines and on the page. They also run without it.
[[nodiscard]] module_definition pipelines_module();

}  // namespace troupe
