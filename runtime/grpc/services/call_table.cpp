#include "runtime/grpc/services/call_table.hpp"

#include <troupe/support/text.hpp>

#include <google/protobuf/descriptor.h>
#include <google/protobuf/message.h>

#include <algorithm>
#include <stdexcept>

#include "messages/idempotency_scope.hpp"

namespace troupe::grpc_services {

call_table::call_table(detail::protobuf_service types, const grpc_stream_options& options,
                       bool streams_requests)
    : types_(std::move(types)), options_(options), streams_requests_(streams_requests) {}

void call_table::stream::fail_from(std::uint64_t offset, const error& reason) {
  if (failure && failed_offset <= offset) return;
  failure = reason;
  failed_offset = offset;
}

bool call_table::stream::wants(std::uint64_t offset) const {
  return (!failure || offset < failed_offset) && !call->request().stop.stop_requested();
}

void call_table::stream::check_summary(const grpc_stream_options& limits) {
  const error problem = summary ? summary->check(limits) : error{};
  if (!problem) return;
  fail_from(0, problem);
  summary = nullptr;
}

void call_table::stream::reply(const grpc_stream_options& limits) {
  const std::shared_ptr<folded_response> whole = std::exchange(summary, nullptr);
  if (!whole) return call->reply("");
  const result<std::string> bytes = whole->serialize(limits);
  if (!bytes) return call->fail(bytes.error());
  call->reply(*bytes);
}

void call_table::accept(const grpc_call_ptr& call) {
  const http_request& request = call->request();
  const auto attributes = std::make_shared<call_attributes>(request.attributes);
  attributes->version.clear();  // A version belongs to one service, and not to all stages.
  std::unique_lock hold(lock_);
  drop_cancelled_requests();
  const std::uint64_t number = ++last_stream_;
  const auto target = std::make_shared<stream>(stream{call,
                                                      {.key = attributes->routing_key,
                                                       .origin = {number, 0},
                                                       .trace = request.trace,
                                                       .attributes = attributes,
                                                       .cancel = request.stop}});
  if (const std::string key = request.idempotent_attributes().idempotency_key; !key.empty())
    target->next.identity = concat(
        {std::to_string(key.size()), "/", key, "/", idempotency_scope(attributes->caller), "/"});
  if (call->deadline() != time_point::max()) target->next.deadline = call->deadline();
  if (streams_requests_) return advance(target);
  hold.unlock();
  receive(target, request.body);
}

result<detail::any_value> call_table::parse(const std::string& message) const {
  const std::unique_ptr<google::protobuf::Message> request(types_.request_prototype->New());
  if (error problem = parse_message(message, *request)) return problem;
  return types_.take_request(*request);
}

void call_table::receive(const stream_ptr& target, const std::optional<std::string>& message) {
  const result<detail::any_value> request = message ? parse(*message) : detail::any_value();
  const std::lock_guard hold(lock_);
  if (target->state == phase::finished) return;
  target->state = message && streams_requests_ ? phase::paused : phase::has_all_requests;
  item_origin& origin = target->next.origin;
  if (!request) {
    target->fail_from(origin.offset, request.error());
  } else if (message && closed_by_) {
    target->fail_from(origin.offset, closed_by_);
  } else if (message) {
    // A call may be older than the pipeline's worker, and so than the seed.
    if (target->next.key.empty()) target->next.key = key_prefix_ + std::to_string(origin.stream);
    waiting_.push_back({*request, target->next});
    if (!target->next.identity.empty())
      waiting_.back().info.identity += std::to_string(origin.offset);
    target->open_bytes[origin.offset++] = message->size();
    bytes_ += message->size();
    busy_[origin.stream] = target;
    if (waiting_.size() == 1) wake_();
  }
  advance(target);
}

void call_table::advance(const stream_ptr& target) {
  if (target->state == phase::finished) return;
  const bool is_idle = target->open_bytes.empty();
  if (target->failure || target->state == phase::has_all_requests) {
    if (!is_idle) return;
    target->state = phase::finished;
    if (target->failure) return target->call->fail(target->failure);
    if (types_.response_type != nullptr) return target->call->finish();
    return target->reply(options_);
  }
  const bool has_room = target->open_bytes.size() + target->unsent < options_.max_items_of_call &&
                        (is_idle || bytes_ <= options_.max_bytes);
  if (target->state == phase::reading || !has_room) return;
  target->state = phase::reading;
  target->call->read(
      [self = shared_from_this(), target](const std::optional<std::string>& message) {
        self->receive(target, message);
      });
}

call_table::stream_ptr call_table::find(item_origin origin) const {
  const auto found = busy_.find(origin.stream);
  return found == busy_.end() ? nullptr : found->second;
}

void call_table::release(item_origin origin) {
  const stream_ptr target = find(origin);
  if (!target) return;
  bytes_ -= target->open_bytes.at(origin.offset);
  target->open_bytes.erase(origin.offset);
  if (target->open_bytes.empty()) busy_.erase(origin.stream);
  advance(target);
}

// Without credit nobody reads them, so clients that give up and call again would fill the memory.
void call_table::drop_cancelled_requests() {
  const auto is_cancelled = [](const auto& entry) {
    return entry.second->next.cancel.stop_requested();
  };
  if (waiting_.empty() || std::ranges::none_of(busy_, is_cancelled)) return;
  for (detail::source_item& item : std::exchange(waiting_, {})) {
    if (item.info.cancel.stop_requested()) {
      release(item.info.origin);
    } else {
      waiting_.push_back(std::move(item));
    }
  }
}

std::uint64_t call_table::open(std::function<void()> wake, std::uint64_t seed) {
  const std::lock_guard hold(lock_);
  wake_ = std::move(wake);
  key_prefix_ = concat({"call-", std::to_string(seed), "-"});
  closed_by_ = {};
  fail_busy_calls({errc::unavailable, "the pipeline of this method was restarted; call again"});
  return ++incarnation_;
}

void call_table::read(detail::read_buffer& buffer) {
  const std::lock_guard hold(lock_);
  for (; !waiting_.empty() && buffer.items.size() < buffer.credit; waiting_.pop_front()) {
    const item_origin origin = waiting_.front().info.origin;
    if (find(origin)->wants(origin.offset)) {
      buffer.items.push_back(std::move(waiting_.front()));
    } else {
      release(origin);
    }
  }
}

void call_table::write(item_origin origin, const google::protobuf::Message& response) {
  const std::string message = response.SerializeAsString();
  const std::lock_guard hold(lock_);
  const stream_ptr target = find(origin);
  if (!target || !target->wants(origin.offset)) return;
  ++target->unsent;
  target->call->write(message, [self = shared_from_this(), target] {
    const std::lock_guard hold_again(self->lock_);
    --target->unsent;
    self->advance(target);
  });
}

std::shared_ptr<google::protobuf::Message> call_table::summary_of(
    item_origin origin, const google::protobuf::Message& prototype) {
  const std::lock_guard hold(lock_);
  const stream_ptr target = find(origin);
  if (target) target->check_summary(options_);  // An item may have many results.
  if (!target || !target->wants(origin.offset)) return nullptr;
  if (!target->summary)
    target->summary = std::make_shared<folded_response>(prototype, folded_bytes_);
  target->summary->count_result();
  return target->summary->message();
}

void call_table::reject(item_origin origin, const error& reason) {
  const std::lock_guard hold(lock_);
  if (const stream_ptr target = find(origin)) target->fail_from(origin.offset, reason);
}

void call_table::acknowledge(std::span<const item_origin> items) {
  const std::lock_guard hold(lock_);
  for (const item_origin origin : items) {
    if (const stream_ptr target = find(origin); target && target->summary) {
      target->summary->count_request(target->open_bytes.at(origin.offset));
      target->check_summary(options_);
    }
    release(origin);
  }
}

void call_table::close(std::uint64_t incarnation, const error& reason) {
  const std::lock_guard hold(lock_);
  if (closed_by_ || incarnation != incarnation_) return;
  closed_by_ = reason;
  wake_ = {};
  fail_busy_calls(reason);
}

void call_table::fail_busy_calls(const error& reason) {
  waiting_.clear();
  bytes_ = 0;
  for (const auto& [number, target] : std::exchange(busy_, {})) {
    target->open_bytes.clear();
    target->fail_from(target->next.origin.offset, reason);
    advance(target);
  }
}

namespace {

// Returns whether the method streams its requests. One without a .proto does.
bool check_against_proto(const std::string& name, const detail::protobuf_service& types,
                         const google::protobuf::Descriptor* summary_type) {
  const std::size_t slash = name.find('/');
  const auto* service =
      google::protobuf::DescriptorPool::generated_pool()->FindServiceByName(name.substr(0, slash));
  if (service == nullptr) return true;
  const auto* method = service->FindMethodByName(name.substr(slash + 1));
  const bool streams_responses = types.response_type != nullptr;
  const auto* output = streams_responses ? types.response_type : summary_type;
  if (method != nullptr && method->input_type() == types.request_prototype->GetDescriptor() &&
      method->server_streaming() == streams_responses &&
      (output == nullptr || method->output_type() == output))
    return method->client_streaming();
  throw std::invalid_argument(concat({service->file()->name(), " has no method ", name,
                                      " that takes ", types.request_prototype->GetTypeName(),
                                      " and returns ", streams_responses ? "a stream of " : "one ",
                                      output != nullptr ? output->full_name() : "message"}));
}

}  // namespace
}  // namespace troupe::grpc_services

troupe::detail::grpc_stream_binding troupe::detail::bind_grpc_streams(
    const std::string& name, const protobuf_service& types, const grpc_stream_options& options,
    const google::protobuf::Descriptor* summary_type) {
  if (options.max_items_of_call == 0)
    throw std::invalid_argument(name + ": max_items_of_call must be at least 1");
  if (options.max_response_bytes > std::min<std::uint64_t>(options.max_folded_bytes, INT32_MAX)) {
    throw std::invalid_argument(
        name + ": max_response_bytes must be below 2 GiB, and at most max_folded_bytes");
  }
  const bool streams_requests = grpc_services::check_against_proto(name, types, summary_type);
  const auto table = std::make_shared<grpc_services::call_table>(types, options, streams_requests);
  http_route route =
      grpc_route({.name = name,
                  .description = "Passes a stream through a pipeline.",
                  .streams_requests = streams_requests,
                  .max_time = options.max_time,
                  .handler = [table](const grpc_call_ptr& call) { table->accept(call); }});
  std::string pipeline_name = name;
  std::ranges::replace_if(
      pipeline_name, [](char letter) { return letter == '.' || letter == '/'; }, '_');
  return {table, std::move(pipeline_name), std::move(route)};
}
