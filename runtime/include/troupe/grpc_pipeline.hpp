#pragma once

// Binds a streaming method of gRPC to a pipeline. A program that includes this header links troupe::grpc_pipelines.
// docs/guides/grpc-services.md is the guide.
//
//   node.add_route(troupe::grpc_route(node, "shop.Prices/QuoteAll", troupe::stage("price", prices)));

#include <troupe/grpc.hpp>
#include <troupe/pipeline.hpp>

#include <cstdint>
#include <memory>
#include <string>
#include <utility>

namespace troupe {

struct grpc_stream_options {
  // Of the one pipeline that all calls share. The key of an item is the client's routing key, or else its call.
  pipeline_options pipeline = {.ordered = true};
  // A call is not read while it has so many requests in the pipeline and responses that its client has not taken.
  std::uint32_t max_items_of_call = 32;
  // While the requests of all calls in the pipeline are larger, only calls with none in it are read.
  std::uint64_t max_bytes = 64U << 20U;
  duration max_time = std::chrono::hours(1);  // of a call; `duration::max()` means no limit
  // Of a response that `fold_into` makes, encoded. The call fails with `too_large` beyond it. The default is what
  // clients of gRPC accept by default.
  std::uint64_t max_response_bytes = 4U << 20U;
  // Of all those responses together. Beyond it, a call whose response grows and has more than 4 KiB fails with `overloaded`.
  std::uint64_t max_folded_bytes = 64U << 20U;
};

/// Makes the one response of a call from its results, see `fold_into`.
template <class Response, class Function>
struct grpc_fold {
  Function add;
};

/// `add(Response&, const Result&)` gets each item that leaves the last stage exactly once, with the response of its
/// call, which begins empty. It runs on the worker of the pipeline and must not block. If it throws, or the response
/// outgrows the limits of `grpc_stream_options`, the call fails.
template <class Response, class Function>
[[nodiscard]] grpc_fold<Response, Function> fold_into(Function add) {
  return {std::move(add)};
}

namespace detail {

/// The calls of one method, as the source and the sinks of its pipeline see them. Thread-safe.
class grpc_streams : public interface {
 public:
  /// Returns the incarnation of the new source. The last one may not be destroyed yet.
  /// The keys of calls come from `seed`.
  virtual std::uint64_t open(std::function<void()> wake, std::uint64_t seed) = 0;
  virtual void read(read_buffer& buffer) = 0;
  virtual void write(item_origin origin, const google::protobuf::Message& response) = 0;
  /// The only response of the item's call, to be changed until the item is acknowledged. Null if nobody waits for it.
  virtual std::shared_ptr<google::protobuf::Message> summary_of(
      item_origin origin, const google::protobuf::Message& prototype) = 0;
  virtual void reject(item_origin origin, const error& reason) = 0;
  virtual void acknowledge(std::span<const item_origin> items) = 0;
  /// Ends all calls that have items, and those that bring one before the next `open`.
  virtual void close(std::uint64_t incarnation, const error& reason) = 0;
};

struct grpc_stream_binding {
  std::shared_ptr<grpc_streams> streams;
  std::string pipeline_name;
  http_route route;
};

/// `types` has no `response_type` for a method that responds once. That response is empty without a `summary_type`.
[[nodiscard]] grpc_stream_binding bind_grpc_streams(
    const std::string& name, const protobuf_service& types, const grpc_stream_options& options,
    const google::protobuf::Descriptor* summary_type = nullptr);

template <class Request>
class grpc_source final : public pipeline_source<Request> {
 public:
  grpc_source(std::shared_ptr<grpc_streams> streams, const pipeline_context& context)
      : streams_(std::move(streams)),
        incarnation_(streams_->open(context.wake, context.worker.seed)) {}
  ~grpc_source() override {
    streams_->close(incarnation_,
                    {errc::unavailable, "the pipeline of this method has ended; call again"});
  }

  void read(source_output<Request>& output) override {
    read_buffer buffer{.credit = output.credit()};
    streams_->read(buffer);
    for (source_item& item : buffer.items)
      output.push_shared(std::static_pointer_cast<const Request>(item.value), std::move(item.info));
  }
  void acknowledge(std::span<const item_origin> items) override { streams_->acknowledge(items); }
  bool reject(const item_info& info, const error& reason, const write_receipt& done) override {
    streams_->reject(info.origin, reason);
    done();
    return true;
  }
  [[nodiscard]] bool has_waiting_clients() const override { return true; }
  void close() override { streams_->close(incarnation_, {errc::stopping, "the node is stopping"}); }

 private:
  std::shared_ptr<grpc_streams> streams_;
  std::uint64_t incarnation_;
};

template <class Request>
[[nodiscard]] protobuf_service grpc_types_of(const google::protobuf::Descriptor* response_type) {
  using google::protobuf::Message;
  return {.client = nullptr,
          .request_prototype = &Request::default_instance(),
          .response_type = response_type,
          .take_request = [](Message& request) { return to_any(static_cast<Request&&>(request)); }};
}

template <class Request, class Out>
[[nodiscard]] http_route add_grpc_pipeline(group& parent, const grpc_stream_binding& binding,
                                           const pipeline_stages<Request, Out>& stages,
                                           const sink_of<Out>& sink,
                                           const pipeline_options& options) {
  const source_of<Request> source{[streams = binding.streams](pipeline_context& context) {
    return std::make_unique<grpc_source<Request>>(streams, context);
  }};
  add_pipeline(parent, binding.pipeline_name, source, stages, sink, options);
  return binding.route;
}

}  // namespace detail

/// Adds a pipeline to `parent`, and returns the route of a method that streams its responses. Each request is an
/// item, and each item that leaves the last stage is a response. An item that becomes a dead letter ends its call
/// with that error. The route needs the token of an operator; change its `access` to let others call.
///
/// The pipeline has the name of the method, with _ for its dots and its slash. Throws like `add_pipeline`, and
/// std::invalid_argument if the program contains the .proto of that gRPC service, and this has no such method.
template <class Request, class Response>
[[nodiscard]] http_route grpc_route(group& parent, const std::string& name,
                                    const pipeline_stages<Request, Response>& stages,
                                    const grpc_stream_options& options = {}) {
  const detail::grpc_stream_binding binding = detail::bind_grpc_streams(
      name, detail::grpc_types_of<Request>(Response::descriptor()), options);
  const auto write = [streams = binding.streams](const Response& response, const item_info& info) {
    streams->write(info.origin, response);
  };
  return detail::add_grpc_pipeline(parent, binding, stages, sink_function<Response>(write),
                                   options.pipeline);
}

/// The same for a method that takes a stream and responds once, with what `fold` has made of all its results.
template <class Request, class Out, class Response, class Function>
[[nodiscard]] http_route grpc_route(group& parent, const std::string& name,
                                    const pipeline_stages<Request, Out>& stages,
                                    const grpc_fold<Response, Function>& fold,
                                    const grpc_stream_options& options = {}) {
  const detail::grpc_stream_binding binding = detail::bind_grpc_streams(
      name, detail::grpc_types_of<Request>(nullptr), options, Response::descriptor());
  const auto add = [streams = binding.streams, fold](const Out& value, const item_info& info) {
    if (const auto summary = streams->summary_of(info.origin, Response::default_instance()))
      fold.add(static_cast<Response&>(*summary), value);
  };
  // A function that has thrown may have changed the response, so another attempt could count the item twice.
  pipeline_options once = options.pipeline;
  once.sink_retries.attempts = 1;
  return detail::add_grpc_pipeline(parent, binding, stages, sink_function<Out>(add), once);
}

/// The same with a sink. The response is an empty message of any type, and says that `sink` has all items.
template <class Request, class Out>
[[nodiscard]] http_route grpc_route(group& parent, const std::string& name,
                                    const pipeline_stages<Request, Out>& stages,
                                    const sink_of<Out>& sink,
                                    const grpc_stream_options& options = {}) {
  return detail::add_grpc_pipeline(
      parent, detail::bind_grpc_streams(name, detail::grpc_types_of<Request>(nullptr), options),
      stages, sink, options.pipeline);
}

}  // namespace troupe
