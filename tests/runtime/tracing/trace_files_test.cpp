#include <gtest/gtest.h>
#include <troupe/support/blocking_http.hpp>
#include <troupe/support/text.hpp>

#include <lzma.h>
#include <zstd.h>

#include "actors/modules/tracing/trace_tree.hpp"
#include "runtime/modules/tracing/files/json_cursor.hpp"
#include "runtime/modules/tracing/files/trace_file.hpp"
#include "tests/support/contains.hpp"

namespace troupe::tracing {
namespace {

// One request in each format: the shop calls the stock, which fails.

const std::string otlp_processes = R"([
{"resource":{"attributes":[{"key":"service.name","value":{"stringValue":"shop"}}]},"scopeSpans":[{"spans":[
 {"traceId":"000000000000000000000000000000ab","spanId":"0000000000000001","name":"buy","kind":3.0,
  "startTimeUnixNano":"1000000000","endTimeUnixNano":1.009e9}]}]},
{"instrumentationLibrarySpans":[{"spans":[
 {"trace_id":"AAAAAAAAAAAAAAAAAAAAqw==","span_id":"AAAAAAAAAAI=","parentSpanId":"0000000000000001","name":"take",
  "kind":"SPAN_KIND_SERVER","startTimeUnixNano":1001000000,"endTimeUnixNano":"1005000000",
  "status":{"code":"STATUS_CODE_ERROR","message":"empty"}}]}],
 "resource":{"attributes":[{"value":{"stringValue":"stock"},"key":"service.name"},
  {"key":"host.name","value":{"stringValue":"10.0.0.2"}}]}}])";
const std::string otlp_document = concat({R"({"resourceSpans":)", otlp_processes, "}"});

const std::string jaeger_trace = R"({"traceID":"ab","spans":[
{"traceID":"ab","spanID":"1","operationName":"buy","references":[],"startTime":1000000,"duration":9000,
 "tags":[{"key":"span.kind","type":"string","value":"client"},{"key":"error","value":false}],"processID":"p1"},
{"traceID":"ab","spanID":"2","operationName":"take","startTime":1001000,"duration":4000,"processID":"p2",
 "references":[{"refType":"CHILD_OF","traceID":"cd","spanID":"7"},{"refType":"FOLLOWS_FROM","traceID":"ab","spanID":"8"},
  {"refType":"CHILD_OF","traceID":"ab","spanID":"1"}],
 "tags":[{"key":"span.kind","value":"server"},{"key":"error","type":"bool","value":true}],"warnings":null,
 "logs":[{"timestamp":1002000,"fields":[{"key":"event","value":"exception"},{"key":"exception.type","value":"empty"}]}]}],
"processes":{"p1":{"serviceName":"shop","tags":null},"p2":{"serviceName":"stock","tags":[{"key":"ip","value":"10.0.0.2"}]}}})";

const std::string zipkin_records = R"(
{"traceId":"00000000000000ab","id":"1","kind":"SERVER","shared":true,"name":"take","timestamp":1001000,"duration":4000,
 "localEndpoint":{"serviceName":"stock","ipv4":"10.0.0.2"},"remoteEndpoint":{"serviceName":"shop"},"tags":{"error":"empty"}},
{"traceId":"00000000000000ab","id":"1","kind":"CLIENT","name":"buy","timestamp":1000000,"duration":9000,
 "localEndpoint":{"serviceName":"shop"}})";

constexpr std::string_view the_request = "0 shop/ buy 3 9ms|1 stock/10.0.0.2 take 2 4ms empty";

/// The spans in the order of their trees and then the warnings, or else the error.
std::string outline_of(std::string_view bytes) {
  const result<trace_file> read = read_trace_bytes(bytes);
  if (!read) return read.error().text;
  std::vector<std::string> rows;
  for (const trace_tree& tree : assemble(read->content.spans)) {
    for (const tree_span& each : tree.spans) {
      const span& data = each.data;
      EXPECT_EQ(data.trace, (trace_id{0, 0xab}));
      rows.push_back(concat({std::to_string(each.depth), " ", each.service, "/", each.node, " ",
                             data.name(), " ", std::to_string(static_cast<int>(data.source->kind)),
                             " ", std::to_string(data.elapsed().count() / 1'000'000), "ms",
                             data.has_failed() ? concat({" ", data.error_type()}) : ""}));
    }
  }
  rows.insert(rows.end(), read->warnings.begin(), read->warnings.end());
  return join(rows, "|");
}

std::string protobuf_request() {
  return to_otlp(read_trace_bytes(otlp_document)->content.spans).SerializeAsString();
}

std::string in_zstd(std::string_view bytes) {
  std::string out(ZSTD_compressBound(bytes.size()), '\0');
  out.resize(ZSTD_compress(out.data(), out.size(), bytes.data(), bytes.size(), 1));
  return out;
}

std::string in_xz(std::string_view bytes) {
  std::vector<std::uint8_t> out(lzma_stream_buffer_bound(bytes.size()));
  std::size_t size = 0;
  EXPECT_EQ(lzma_easy_buffer_encode(0, LZMA_CHECK_CRC32, nullptr, as_bytes(bytes).data(),
                                    bytes.size(), out.data(), &size, out.size()),
            LZMA_OK);
  return std::string(as_text(out).substr(0, size));
}

std::string in_frame(const std::string& bytes) {
  return std::string{'\0', '\0', static_cast<char>(bytes.size() >> 8U),
                     static_cast<char>(bytes.size())}
      .append(bytes);
}

TEST(trace_files, give_the_same_request_in_each_format_and_packing) {
  const std::string protobuf = protobuf_request();
  const std::string of_tempo = std::string{'\n', static_cast<char>(protobuf.size() | 0x80U),
                                           static_cast<char>(protobuf.size() >> 7U)}
                                   .append(protobuf);
  for (const std::string& form :
       {otlp_document, concat({"\n{\"resourceLogs\":[]}\r\n\xef\xbb\xbf", otlp_document, "{}"}),
        concat({"[", otlp_document, ",", otlp_document, "]"}),
        concat({R"({"batches":)", otlp_processes, "}"}),
        concat({R"({"trace":)", otlp_document, R"(,"metrics":{"inspectedBytes":"1"}})"}),
        concat({R"({"result":)", otlp_document, "}"}), jaeger_trace,
        concat({R"({"data":[)", jaeger_trace, R"(],"total":0,"errors":null})"}),
        concat({"[", zipkin_records, "]"}), concat({"[[", zipkin_records, "]]"}), protobuf,
        of_tempo, in_frame(protobuf).append(in_frame(protobuf)), in_frame(in_zstd(protobuf)),
        in_frame(in_zstd(otlp_document))}) {
    for (const std::string& bytes : {form, http::gzip(form), in_zstd(form), in_xz(form)})
      EXPECT_EQ(outline_of(bytes), the_request) << form;
  }
}

TEST(trace_files, put_children_below_the_server_of_a_shared_id_and_join_the_records_of_a_span) {
  const auto record = [](std::string_view service, std::string_view members) {
    return concat(
        {R"(,{"traceId":"ab","localEndpoint":{"serviceName":")", service, "\"},", members, "}"});
  };
  EXPECT_EQ(
      outline_of(concat(
          {"[", zipkin_records,
           record("audit", R"("id":"1","kind":"SERVER","name":"note","timestamp":1006000)"),
           record("audit",
                  R"("id":"1","kind":"SERVER","name":"note","timestamp":1006000,"duration":2000)"),
           record("audit", R"("id":"1","tags":{"error":""})"), record("audit", R"("id":"9")"),
           record("audit",
                  R"("id":"2","parentId":"1","name":"ask","timestamp":1006000,"duration":1000,
             "kind":"CLIENT","remoteEndpoint":{"serviceName":"disk"},"tags":{"error":"false"})"),
           record("shop",
                  R"("id":"3","parentId":"1","name":"dial","timestamp":1000000,"duration":1000)"),
           "]"})),
      "0 shop/ buy 3 9ms|1 shop/ dial 1 1ms|1 stock/10.0.0.2 take 2 4ms empty|1 audit/ note 2 2ms "
      "error|2 disk/ ask 3 1ms|spans without a timestamp are left out (1)");
}

TEST(trace_files, know_failures_and_kinds_in_each_spelling) {
  const auto with_tags = [](std::string_view tags) {
    return outline_of(concat({R"({"traceId":"ab","id":"1","timestamp":1,"tags":{)", tags, "}}"}));
  };
  for (const char* tags : {R"("error":"False")", R"("error":null)", R"("otel.status_code":"OK")"})
    EXPECT_EQ(with_tags(tags), "0 unknown_service/  1 0ms") << tags;
  for (const char* tags : {R"("error":"True")", R"("otel.status_code":"STATUS_CODE_ERROR")"})
    EXPECT_EQ(with_tags(tags), "0 unknown_service/  1 0ms error") << tags;
  std::string without_kind = zipkin_records;
  without_kind.replace(without_kind.find(R"("kind")"), 6, R"("none")");
  EXPECT_EQ(outline_of(concat({"[", without_kind, "]"})), the_request);
  EXPECT_EQ(outline_of(R"({"resourceSpans":[{"scopeSpans":[{"spans":[{"traceId":"ab","spanId":"1",
    "kind":"SpanKind.SERVER","status":{"code":"StatusCode.ERROR"},"startTimeUnixNano":1}]}]}]})"),
            "0 unknown_service/  2 0ms error");
}

TEST(trace_files, that_are_cut_anywhere_give_what_is_whole_and_say_so) {
  for (const std::string& whole :
       {otlp_document, jaeger_trace, protobuf_request(), in_frame(protobuf_request())}) {
    const std::size_t between_processes = whole.find('\n', 100);  // There, Protobuf is whole.
    for (std::size_t size = 1; size < whole.size(); ++size) {
      const std::string text = outline_of(concat({whole, whole.substr(0, size)}));
      EXPECT_TRUE(text.starts_with(the_request)) << text;
      if (whole[0] == '\n' && size >= between_processes && whole[size] == '\n') continue;
      EXPECT_TRUE(contains(text, "|it is cut off at ")) << size << text;
    }
  }
  const std::string two_lines = concat({"{}\n[", zipkin_records, R"(,{"traceId":"a)"});
  EXPECT_EQ(
      outline_of(concat({two_lines, std::string_view("\n\0\0", 3)})),
      concat({the_request, "|it is cut off at line 6; the whole spans before that are used (2)"}));
  const std::string packed = http::gzip(otlp_document);
  EXPECT_TRUE(contains(outline_of(packed.substr(0, packed.size() - 1)), "empty|it is cut off"));
  EXPECT_TRUE(contains(outline_of(concat({R"({"status":"PARTIAL","trace":)", otlp_document, "}"})),
                       "empty|the server that has written it says that it is incomplete"));
}

TEST(trace_files, that_are_wrong_are_rejected_with_the_place_and_the_reason) {
  std::string damaged = http::gzip(otlp_document);
  damaged[damaged.size() - 6] ^= 1;
  const std::vector<std::pair<std::string, std::string_view>> cases{
      {"", "it has no span"},
      {R"({"resourceSpans":[)", "cut off at line 1, and no span before that is whole"},
      {"{}\n{\"name\":\"cu\n{}", "line 2: the JSON cannot be read, since a string is not closed"},
      {R"({"a":})", "a value is missing"},
      {"{\"a\":1\n\"b\":2}", "line 2: the JSON cannot be read, since a comma or } is missing"},
      {R"({"name":[]})", "should have a string or a number"},
      {R"({"batches":7})", "should have an array"},
      {"{}\n{\"resourceLogs\":\"\xe4\"}", "line 2 is not UTF-8; convert the file with `iconv"},
      {std::string("\xff\xfe[\0{\0}\0]\0", 10), "iconv -f UTF-16"},
      {"trace,span\n1,2", "line 1: no JSON object or array begins here: save the traces as"},
      {R"({"traces":[{"traceID":"ab"}]})", "has no member resourceSpans"},
      {R"([{"traceId":"ab","id":"1","binaryAnnotations":[]}])", "version 1 of Zipkin"},
      {R"({"traceId":"ab","id":"1","timestamp":1,"attributes":{},"status":{"code":2}})",
       "export it with OTLP"},
      {R"({"data":null,"errors":[{"msg":"gone"}]})", R"(with an error: [{"msg":"gone"}])"},
      {R"({"error":{"message":"gone"}})", R"(with an error: {"message":"gone"})"},
      {R"([{"traceId":"xy","id":"1","timestamp":1}])", "needs a traceId"},
      {R"([{"traceId":"ab","id":"1","timestamp":1790000000000000000}])", "between 1970 and 2116"},
      {R"({"spans":[{"traceID":"ab","spanID":"1","startTime":1,"processID":"p1"}]})",
       "the processID 'p1'"},
      {std::string(201, '[').append("1"), "depth of more than 200"},
      {protobuf_request().append("\n\x02\x12\x7f"), "that is no OTLP"},
      {in_frame(otlp_document).append(in_frame("{\"a\":")), "the message there is incomplete"},
      {damaged, "the gzip data is damaged"}};
  for (const auto& [bytes, reason] : cases)
    EXPECT_TRUE(contains(outline_of(bytes), reason)) << outline_of(bytes);
}

TEST(trace_files, keep_of_other_traces_only_what_names_a_callee_or_a_failure_and_share_that) {
  std::string tags;
  for (int count = 0; count < 40; ++count) tags += concat({"\"", std::to_string(count), "\":1,"});
  std::string text;
  for (const char* trace : {"1", "2", "3"}) {
    text += concat({R"({"traceId":")", trace, R"(","id":"1","timestamp":1,"duration":1,"tags":{)",
                    tags, R"("http.url":"http://stock/a?b=)", trace, R"("}})"});
  }
  const result<trace_file> read = read_trace_bytes(text, trace_id{0, 1});
  const std::vector<span>& spans = read->content.spans;
  EXPECT_EQ(spans.at(0).details->attributes.at(31), (attribute{"http.url", "http://stock/a?b=1"}));
  EXPECT_EQ(spans.at(1).details->attributes, (attribute_list{{"http.url", "http://stock/a"}}));
  EXPECT_EQ(spans.at(2).details, spans[1].details);
  EXPECT_EQ(read->content.operations->size(), 1U);
  EXPECT_EQ(*parse_trace_id("00000000000000ab"), (trace_id{0, 0xab}));
}

TEST(trace_files, pass_over_a_string_of_any_size_and_the_zeros_of_a_crash) {
  EXPECT_EQ(outline_of(concat({R"({"resourceLogs":")", std::string(5U << 20U, 'a'), "\"}",
                               std::string(100'000, '\0'), otlp_document})),
            the_request);
}

TEST(json_cursors, read_the_same_wherever_their_buffer_ends) {
  struct slow_source : ingest::byte_source {
    std::size_t read(std::span<std::uint8_t> buffer) override {
      const std::size_t size = rest.copy(reinterpret_cast<char*>(buffer.data()), step);
      rest.remove_prefix(size);
      return size;
    }
    std::size_t step = 1;
    std::string_view rest =
        "{\"na\\u006de\" :[-1.5e3, "
        "null,{},\"\\ud83d\\ude00\\u00e4\\u20ac\\/\"],\"b\":\"\xc3\xa4\xf0\x9f\x98\x80\"}";
  };
  for (std::size_t step = 1; step < 80; ++step) {
    auto source = std::make_unique<slow_source>();
    source->step = step;
    ingest::byte_reader reader(std::move(source));
    json_cursor in(reader);
    std::string copy;
    in.skip(&copy);
    EXPECT_EQ(copy,
              "{\"name\":[-1.5e3,null,{},\"\U0001f600\u00e4\u20ac/\"],\"b\":\"\u00e4\U0001f600\"}");
    EXPECT_TRUE(in.is_at_end(""));
  }
}

}  // namespace
}  // namespace troupe::tracing
