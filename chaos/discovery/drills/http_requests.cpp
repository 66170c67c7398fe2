#include "chaos/discovery/drills/http_requests.hpp"

#include <troupe/support/text.hpp>

#include <algorithm>

namespace troupe::chaos {

namespace {

const std::string json_type = "Content-Type: application/json\r\n";
const std::string known_trace = "4bf92f3577b34da6a3ce929d0e0e4736";

std::string messages_json(rng& random) {
  // Decimal digits are hexadecimal as well.
  return concat({R"({"messages":[{"hex":"0102"},{"hex":")",
                 std::to_string(1'000'000'000 + random.below(9'000'000'000)), R"("}]})"});
}

std::string with_token(const char* role) {
  return concat({"Authorization: Bearer ", role, "\r\n"});
}

std::string many_headers(int count) {
  std::string out;
  for (int number = 0; number < count; ++number)
    out += concat({"H", std::to_string(number), ": x\r\n"});
  return out;
}

/// A request for liveness whose head has exactly this size.
std::string head_of_size(std::size_t bytes) {
  const auto padded = [](std::size_t size) {
    return http_text("GET /livez", concat({"A: ", std::string(size, 'a'), "\r\n"}));
  };
  return padded(bytes - padded(0).size());
}

/// The same for the request line.
std::string line_of_size(std::size_t bytes) {
  return http_text("GET /livez?" +
                   std::string(bytes - std::string_view("GET /livez? HTTP/1.1").size(), 'a'));
}

std::string chunked(const std::string& body) {
  std::string out;
  for (std::size_t offset = 0; offset < body.size(); offset += 9) {
    const auto chunk = body.substr(offset, 9);
    out += concat({std::to_string(chunk.size()), "\r\n", chunk, "\r\n"});
  }
  return out + "0\r\n\r\n";
}

std::vector<http_case> page_cases() {
  const auto live = http_text("GET /health/live");
  return {
      {"liveness", live, {200}},
      {"a page with HEAD", http_text("HEAD /v1/breakers"), {200}},
      {"the tree, compressed",
       http_text("GET /v1/tree", "Accept-Encoding: br, gzip;q=0.5\r\n"),
       {200}},
      {"the tree, not compressed",
       http_text("GET /v1/tree", "Accept-Encoding: gzip;q=0.0, br\r\n"),
       {200}},
      {"health", http_text("GET /health"), {200}},
      {"ids of the client",
       http_text("GET /livez", concat({"X-Request-Id: 4711\r\ntraceparent: 00-", known_trace,
                                       "-00f067aa0ba902b7-01\r\n"})),
       {200}},
      {"ids that are none",
       http_text("GET /livez", "X-Request-Id: -1\r\ntraceparent: 00-0-0-0\r\n"),
       {200}},
      {"pipelining",
       live + http_text("GET /v1/breakers") + http_text("GET /nowhere") + live,
       {200, 200, 404, 200}},
      {"empty lines between requests", live + "\r\n" + live, {200, 200}},
      {"the last request", http_text("GET /livez", "Connection: close\r\n") + live, {200}, true},
      {"HTTP/1.0", "GET /livez HTTP/1.0\r\n\r\n", {200}, true},
      {"a parameter against caches", http_text("GET /livez?t=%31+2&&u"), {200}},
      {"the wrong method", http_text("POST /health"), {405}},
      {"a body for a page", http_text("GET /livez", "", "x"), {400}, true},
      {"a query with a letter that is no digit", http_text("GET /livez?a=%4g"), {400}, true},
      {"a broken query", http_text("GET /livez?a=%4"), {400}, true},
  };
}

std::vector<http_case> access_cases() {
  const std::string order = "POST /v1/cache/invalidate?model=99";
  const std::string proxy = "X-Forwarded-For: 192.0.2.1\r\n";
  const auto with_host = [](const char* path, const char* host) {
    return concat({"GET ", path, " HTTP/1.1\r\nHost: ", host, "\r\n\r\n"});
  };
  return {
      {"an order without a token", http_text(order), {401}},
      {"an unknown token", http_text(order, with_token("admim")), {401}},
      {"an order of a viewer", http_text(order, with_token("viewer")), {403}},
      {.name = "an order of an operator",
       .bytes = http_text(order, with_token("operator")),
       .statuses = {200},
       .uses_shared_cache = true},
      {"the cache for an operator",
       http_text("GET /v1/cache/entries", with_token("operator")),
       {403}},
      {"a page through a proxy", http_text("GET /v1/breakers", proxy), {401}},
      {"a page through another proxy",
       http_text("GET /v1/breakers", "Forwarded: for=a\r\n"),
       {401}},
      {"a viewer through a proxy",
       http_text("GET /v1/breakers", proxy + with_token("viewer")),
       {200}},
      {"liveness through a proxy", http_text("GET /livez", proxy), {200}},
      {"a missing path through a proxy", http_text("GET /nowhere", proxy), {401}},
      {"a foreign host name", with_host("/livez", "example.org"), {403}},
      {"an address that is not loopback", with_host("/v1/breakers", "192.0.2.7:8080"), {401}},
      {"loopback in IPv6", with_host("/v1/breakers", "[::1]:8080"), {200}},
      {"loopback in IPv4", with_host("/v1/breakers", "127.0.0.2:8080"), {200}},
      {"a foreign origin", http_text("GET /livez", "Origin: http://example.org\r\n"), {403}},
      {"its own origin", http_text("GET /livez", "Origin: http://localhost\r\n"), {200}},
      {"its own origin behind TLS",
       http_text("GET /livez", "Origin: https://localhost\r\n"),
       {200}},
      {"an image in a foreign page",
       http_text("GET /livez", "Sec-Fetch-Site: same-site\r\n"),
       {403}},
      {"a link in a foreign page",
       http_text("GET /livez", "Sec-Fetch-Site: cross-site\r\nSec-Fetch-Dest: document\r\n"),
       {200}},
      {"a missing parameter",
       http_text("POST /v1/breakers/order?order=reset", with_token("admin")),
       {400}},
      {"an unknown order",
       http_text("POST /v1/breakers/order?dependency=grammar&order=x", with_token("admin")),
       {400}},
      {"an unknown parameter", http_text(order + "&x=1", with_token("admin")), {400}},
      {"a model that is no number", http_text(order + "x", with_token("admin")), {400}},
      {"a page of the cache that is no number",
       http_text("GET /v1/cache/entries?from=x", with_token("admin")),
       {400}},
  };
}

std::vector<http_case> malformed_cases() {
  const std::string post = "POST /v1/discover";
  const std::string in_chunks = "Transfer-Encoding: chunked\r\n";
  return {
      {"no HTTP", "\x16\x03\x01 hello\r\n\r\n", {400}, true},
      {"no host", "GET /livez HTTP/1.1\r\n\r\n", {400}, true},
      {"two hosts", http_text("GET /livez", "Host: localhost\r\n"), {400}, true},
      {"the longest request line", line_of_size(8192), {200}},
      {"too long a request line", line_of_size(8193), {414}, true},
      {"the largest head", head_of_size(16384), {200}},
      {"too large a head", head_of_size(16385), {431}, true},
      {"as many headers as allowed", http_text("GET /livez", many_headers(99)), {200}},
      {"too many headers", http_text("GET /livez", many_headers(100)), {431}, true},
      {"too large a body",
       http_text(post, json_type + "Content-Length: 67108865\r\n"),
       {413},
       true},
      {"two lengths", http_text(post, in_chunks, "0\r\n\r\n"), {400}, true},
      {"chunks in HTTP/1.0", post + " HTTP/1.0\r\n" + in_chunks + "\r\n0\r\n\r\n", {400}, true},
      {"an unknown encoding", http_text(post, "Transfer-Encoding: gzip\r\n"), {501}, true},
      {"broken chunks", http_text(post, json_type + in_chunks) + "xyz\r\nabc\r\n", {400}, true},
      {"chunks for no path", http_text("POST /nowhere", in_chunks) + chunked("{}"), {404}, true},
      {"a body for no path", http_text("POST /nowhere", "", "{}"), {404}, true},
      {"chunks for a page", http_text("GET /livez", in_chunks) + chunked("{}"), {400}, true},
      {"an error before a good request",
       http_text(post, json_type, "{") + http_text("GET /livez"),
       {400, 200}},
      {"a request behind one that is none", "GET\r\n\r\n" + http_text("GET /livez"), {400}, true},
      {"an unknown expectation", http_text("GET /livez", "Expect: more\r\n"), {417}, true},
      {"an unknown type", http_text(post, "Content-Type: text/html\r\n", "x"), {415}},
      {"broken JSON", http_text(post, json_type, "{"), {400}},
      {"a capture that is none",
       http_text(post, "Content-Type: application/vnd.tcpdump.pcap\r\n", "\xd4\xc3\xb2\xa1"),
       {400}},
  };
}

std::vector<http_case> discovery_cases(rng& random) {
  const std::string line = "POST /v1/discover?deadline_ms=500";
  std::vector<http_case> out{
      {"discovery",
       discovery_text(random, "?deadline_ms=500&mode=fast&priority=background"),
       {200}},
      {"discovery in chunks",
       http_text(line, json_type + "Transfer-Encoding: chunked\r\n") +
           chunked(messages_json(random)),
       {200}},
      {"discovery before a page",
       discovery_text(random, "?deadline_ms=500") + http_text("GET /livez"),
       {200, 200}},
      {"discovery as the last request",
       discovery_text(random, "?deadline_ms=500",
                      "Connection: close\r\nAccept: application/x-protobuf\r\n"),
       {200},
       true}};
  for (auto& entry : out) entry.discovers = true;
  out.push_back({"too long a deadline", discovery_text(random, "?deadline_ms=60001"), {400}});
  out.push_back({"a deadline that is no number", discovery_text(random, "?deadline_ms=x"), {400}});
  out.push_back({"a group that is not there", discovery_text(random, "?group=x"), {400}});
  return out;
}

}  // namespace

http_reply::http_reply(std::string_view bytes) {
  const auto head_end = std::min(bytes.find("\r\n\r\n"), bytes.size());
  head = concat({bytes.substr(0, head_end), "\r\n"});
  body = bytes.substr(std::min(head_end + 4, bytes.size()));
  status = std::stoi(head.substr(head.find(' ')));
}

std::string http_reply::header(const std::string& name) const {
  const auto found = head.find(concat({"\r\n", name, ": "}));
  if (found == std::string::npos) return {};
  const auto begin = found + name.size() + 4;
  return head.substr(begin, head.find('\r', begin) - begin);
}

std::string http_text(const std::string& line, const std::string& headers,
                      const std::string& body) {
  const auto length =
      body.empty() ? "" : concat({"Content-Length: ", std::to_string(body.size()), "\r\n"});
  return concat({line, " HTTP/1.1\r\nHost: localhost\r\n", headers, length, "\r\n", body});
}

traffic_group_ptr random_input(rng& random, std::uint32_t messages) {
  auto group = std::make_shared<traffic_group>();
  group->name = "drill";
  group->flows.resize(1);
  for (std::uint32_t number = 0; number < messages; ++number) {
    auto& added = group->messages.emplace_back();
    added.offset = number;
    added.size = 1;
    group->bytes.push_back(static_cast<std::uint8_t>(random()));
  }
  group->messages_seen = group->bytes_seen = messages;
  return group;
}

std::string discovery_text(rng& random, const std::string& query, const std::string& headers) {
  return http_text("POST /v1/discover" + query, json_type + headers, messages_json(random));
}

std::vector<http_case> http_cases(rng& random) {
  auto out = page_cases();
  for (auto&& more : {access_cases(), malformed_cases(), discovery_cases(random)})
    out.insert(out.end(), more.begin(), more.end());
  return out;
}

std::string find_defect(const http_reply& reply, std::string_view request) {
  const auto has = [&](std::string_view text) { return request.find(text) != request.npos; };
  const bool is_head = request.starts_with("HEAD");
  if (is_head ? !reply.body.empty()
              : reply.header("Content-Length") != std::to_string(reply.body.size()))
    return "its body has the wrong size";
  if (reply.header("Content-Type").empty()) return "it has no Content-Type";
  const auto id = reply.header("X-Request-Id");
  if (id.empty() || id == "0" || has("X-Request-Id: 4711") != (id == "4711"))
    return "it has the wrong request id";
  const auto trace = reply.header("traceparent");
  if (trace.size() != 55 || has(known_trace) != (trace.substr(3, 32) == known_trace))
    return "it has the wrong trace id";
  if ((reply.status == 429 || reply.status == 503) == reply.header("Retry-After").empty())
    return "Retry-After is not sent exactly with 429 and 503";
  if ((reply.status == 401) == reply.header("WWW-Authenticate").empty())
    return "WWW-Authenticate is not sent exactly with 401";
  if (reply.status == 405 && reply.header("Allow") != "GET, HEAD")
    return "it does not say which methods are allowed";
  const bool is_compressed = reply.body.starts_with("\x1f\x8b");
  if (is_compressed != (reply.header("Content-Encoding") == "gzip"))
    return "it names the wrong encoding";
  if (is_compressed ? !has("gzip;q=0.5") : has("gzip;q=0.5") && reply.body.size() >= 1024)
    return "it is not compressed as its client has asked";
  const bool is_binary = has("Accept: application/x-protobuf");
  if (reply.status == 200 &&
      is_binary != (reply.header("Content-Type") == "application/x-protobuf"))
    return "it is not in the form that its client has asked for";
  if (reply.status >= 400 && !is_head && !is_binary && !is_compressed &&
      reply.body.find("\"error\"") == std::string::npos)
    return "it does not say what the error is";
  return {};
}

}  // namespace troupe::chaos
