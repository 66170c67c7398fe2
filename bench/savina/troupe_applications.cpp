#include "bench/savina/troupe_applications.hpp"

#include <thread>

#include "bench/savina/application_results.hpp"

namespace troupe::bench::savina::applications {
namespace {

using keys::adder;
using keys::arena;

/// No run lasts so long.
constexpr std::chrono::seconds timeout(30);
/// The tick of Pekko's scheduler, which has no shorter period.
constexpr std::chrono::milliseconds flush_period(10);

/// Calls its server `size` times, one call after the other, and adds the digests of the responses.
template <class Server, class Request>
struct client {
  struct next {};

  task<success> operator()(const next& /*message*/, call_context& context) {
    const auto response = co_await server.call(Request::of(index, step));
    if (!response) co_return response.error();
    sum += digest(*response);
    if (++step < size) {
      this_actor<client>(context).send(next{});
    } else {
      total.send(sum);
    }
    co_return success{};
  }

  number index;
  number size;
  actor_ref<Server> server;
  actor_ref<adder> total;
  number step = 0;
  number sum = 0;
};

/// Each client gets a server of its own from `spawn_server`, as a connection would.
template <class Server, class Request>
void start_clients(arena& host, const std::string& name, number size, const auto& spawn_server) {
  using caller = client<Server, Request>;
  const actor_ref<adder> total = host.sum_of(client_count);
  const auto callers = host.spawned<caller>(name);
  for (number index = 0; index < client_count; ++index)
    callers.spawn(index, size, spawn_server(), total).send(typename caller::next{});
}

/// Runs `work(index)` on so many threads outside of the node, and waits for them.
void run_outside(number count, const auto& work) {
  std::vector<std::jthread> threads;
  threads.reserve(count);
  for (number index = 0; index < count; ++index) threads.emplace_back(work, index);
}

// ---- chat

struct session;

struct chat_line {
  number author;
  std::string text;
};

struct room {
  struct join {
    actor_ref<session> member;
    actor_ref<adder> total;
  };
  using requests = one_of<join, chat_line, actor_down>;

  void operator()(const join& message, call_context& context);
  void operator()(const chat_line& line) const;
  void operator()(const actor_down& down, call_context& context) {
    members.erase(down.key);
    if (!members.empty()) return;
    total.send(number{0});
    this_key(context).erase();
  }

  std::map<std::string, actor_ref<session>> members;  // by their keys
  actor_ref<adder> total;
};

/// Its user types a line when the last one has come back.
struct session {
  struct opened {};
  struct idle {};
  using requests = one_of<opened, chat_line, idle>;

  void operator()(const actor_start& /*hook*/, call_context& context) const {
    place.send(room::join{this_actor<session>(context), total});
  }
  void operator()(const opened& /*message*/, call_context& context) { type_line(context); }
  void operator()(const chat_line& line, call_context& context) {
    sum += digest(line.text);
    if (line.author == user && typed < size) type_line(context);
    if (++received < size * members_in_room) return;
    total.send(sum);
    this_key(context).erase();
  }
  void operator()(const idle& /*message*/, call_context& context) const {
    this_key(context).erase();
  }
  void type_line(const call_context& context) {
    place.send(chat_line{user, line_of(user * size + typed++)});
    timers_of<session>(context).set_timer("idle", timeout, idle{});
  }

  number user;
  number size;
  actor_ref<room> place;
  actor_ref<adder> total;
  number typed = 0;
  number received = 0;
  number sum = 0;
};

void room::operator()(const join& message, call_context& context) {
  total = message.total;
  members[message.member.key()] = message.member;
  message.member.monitor(this_actor<room>(context));
  if (members.size() < members_in_room) return;
  for (const auto& [key, member] : members) member.send(session::opened{});
}

void room::operator()(const chat_line& line) const {
  for (const auto& [key, member] : members) member.send(line);
}

void chat(arena& host, number size) {
  const actor_ref<adder> total = host.sum_of(room_count * (members_in_room + 1));
  const auto rooms = host.service_of<room>("rooms");
  const auto sessions = host.spawned<session>("sessions");
  for (number user = 0; user < room_count * members_in_room; ++user)
    sessions.spawn(user, size, rooms.for_key(name_of("room-", user % room_count)), total);
}

// ---- checkout

struct inventory {
  /// Returns the cost of shipping.
  number operator()(const strings& items) {
    for (const std::string& item : items) ++reserved[item];
    return items.size();
  }

  std::unordered_map<std::string, number> reserved;
};

struct catalog {
  number operator()(const strings& items) const { return price_of(items); }
};

struct ledger {
  struct charge {
    std::string customer;
    number amount;
  };

  std::string operator()(const charge& request) {
    return receipt_of(request.customer, balances[request.customer] += request.amount);
  }

  std::unordered_map<std::string, number> balances;
};

struct cashier {
  task<std::string> operator()(const order& request) const {
    const auto [shipping, price] =
        co_await when_all(stock.call(request.items), prices.call(request.items));
    if (!shipping) co_return shipping.error();
    if (!price) co_return price.error();
    ledger::charge bill{request.customer, *price + *shipping};
    co_return co_await payments.call(std::move(bill));
  }

  actor_ref<inventory> stock;
  actor_ref<catalog> prices;
  actor_ref<ledger> payments;
};

void checkout(arena& host, number size) {
  const auto stock = host.spawned<inventory>("inventories").spawn();
  const auto prices = host.spawned<catalog>("catalogs").spawn();
  const auto payments = host.spawned<ledger>("ledgers").spawn();
  const auto cashiers = host.spawned<cashier>("cashiers");
  start_clients<cashier, order>(host, "customers", size,
                                [&] { return cashiers.spawn(stock, prices, payments); });
}

// ---- gateway

struct authenticator {
  std::string operator()(const std::string& token) const { return user_of(token); }
};

struct database {
  std::string operator()(const std::string& path) const { return article_of(path); }
};

struct article_cache {
  task<std::string> operator()(const std::string& path) {
    if (const auto entry = articles.find(path); entry != articles.end()) co_return entry->second;
    result<std::string> article = co_await source.call(path);
    if (!article) co_return article.error();
    if (articles.size() == max_cached_pages) articles.clear();
    articles.emplace(path, *article);
    co_return std::move(article);
  }

  actor_ref<database> source;
  std::unordered_map<std::string, std::string> articles = {};
};

struct connection {
  task<std::string> operator()(const page_request& request) const {
    const result<std::string> user = co_await users.call(request.token);
    if (!user) co_return user.error();
    const result<std::string> article = co_await articles.call(request.path);
    if (!article) co_return article.error();
    co_return page_of(*user, *article);
  }

  actor_ref<authenticator> users;
  actor_ref<article_cache> articles;
};

void gateway(arena& host, number size) {
  const auto users = host.spawned<authenticator>("authenticators").spawn();
  const auto source = host.spawned<database>("databases").spawn();
  const auto caches = host.spawned<article_cache>("caches");
  const auto connections = host.spawned<connection>("connections");
  start_clients<connection, page_request>(
      host, "browsers", size, [&] { return connections.spawn(users, caches.spawn(source)); });
}

// ---- search

class index_shard {
 public:
  explicit index_shard(number shard) : index_(shard) {}

  numbers operator()(const query& request) const { return index_.find(request); }

 private:
  inverted_index index_;
};

struct search_coordinator {
  task<numbers> operator()(const query& request) const {
    std::vector<task<numbers>> calls;
    calls.reserve(shards.size());
    for (const actor_ref<index_shard>& shard : shards) calls.push_back(shard.call(request));
    const std::vector<result<numbers>> responses = co_await when_all(std::move(calls));
    numbers hits;
    for (const result<numbers>& response : responses) {
      if (!response) co_return response.error();
      hits.append_range(*response);
    }
    co_return best_of(std::move(hits));
  }

  std::vector<actor_ref<index_shard>> shards;
};

void search(arena& host, number size) {
  std::vector<actor_ref<index_shard>> shards(shard_count);
  for (number shard = 0; shard < shard_count; ++shard)
    shards[shard] = host.spawned<index_shard>("shards").spawn(shard);
  const auto coordinators = host.spawned<search_coordinator>("coordinators");
  start_clients<search_coordinator, query>(host, "searchers", size,
                                           [&] { return coordinators.spawn(shards); });
}

// ---- telemetry

struct dashboard {
  struct window {
    std::string device;
    number peak;
    bool is_last;
  };
  using requests = one_of<actor_ref<adder>, window>;

  void operator()(const actor_ref<adder>& target) { total = target; }
  void operator()(const window& report, call_context& context) {
    peaks[report.device] += report.peak;
    if (!report.is_last || ++disconnected < feed_count * devices_in_feed) return;
    number sum = 0;
    for (const auto& [device, peak] : peaks) sum += digest(device) * peak;
    total.send(sum);
    this_key(context).erase();
  }

  actor_ref<adder> total;
  std::unordered_map<std::string, number> peaks;
  number disconnected = 0;
};

struct device {
  struct reading {
    numbers samples;
  };
  struct disconnect {};
  using requests = one_of<reading, disconnect>;

  void operator()(const actor_start& /*hook*/, call_context& context) {
    name = this_actor<device>(context).key();
    display = keys_of<dashboard>(context, "dashboards").for_key("plant");
  }
  void operator()(const reading& message) {
    peak = std::max(peak, std::ranges::max(message.samples));
    if (++readings % readings_in_window == 0)
      display.send(dashboard::window{name, std::exchange(peak, 0), false});
  }
  void operator()(const disconnect& /*message*/, call_context& context) const {
    display.send(dashboard::window{name, peak, true});
    this_key(context).erase();
  }

  std::string name;
  actor_ref<dashboard> display;
  number readings = 0;
  number peak = 0;
};

void telemetry(arena& host, number size) {
  host.service_of<dashboard>("dashboards").for_key("plant").send(host.sum_of(1));
  const auto devices = host.service_of<device>("devices");
  run_outside(feed_count, [&](number feed) {
    for (number step = 0; step < size; ++step)
      devices.for_key(device_of(feed, step)).send(device::reading{samples_of(feed, step)});
    for (number step = 0; step < devices_in_feed; ++step)
      devices.for_key(device_of(feed, step)).send(device::disconnect{});
  });
}

// ---- carts

struct cart {
  struct add {
    std::string item;
  };
  struct buy {};
  using requests = one_of<add, buy>;

  number operator()(const add& request) {
    items.push_back(request.item);
    return items.size();
  }
  strings operator()(const buy& /*request*/, call_context& context) {
    this_key(context).erase();
    return std::move(items);
  }

  strings items;
};

/// A call that fails adds nothing, which makes the result of the run wrong.
number shop(const actor_ref<cart>& basket, number visit) {
  number sum = 0;
  for (std::string& item : words_of(visit, items_in_order)) {
    if (const result<number> count = basket.call(cart::add{std::move(item)}, timeout))
      sum += *count;
  }
  if (const result<strings> items = basket.call(cart::buy{}, timeout)) sum += digest(*items);
  return sum;
}

void carts(arena& host, number size) {
  const actor_ref<adder> total = host.sum_of(shopper_count);
  const auto baskets = host.service_of<cart>("carts");
  run_outside(shopper_count, [&](number shopper) {
    number sum = 0;
    for (number visit = shopper * size; visit < (shopper + 1) * size; ++visit)
      sum += shop(baskets.for_key(name_of("cart-", visit)), visit);
    total.send(sum);
  });
}

// ---- word count

struct end_of_input {};

struct word_totals {
  using batch = std::vector<std::pair<std::string, number>>;
  using requests = one_of<batch, end_of_input>;

  void operator()(const batch& entries) {
    for (const auto& [word, count] : entries) counts[word] += count;
  }
  void operator()(const end_of_input& /*message*/, call_context& context) {
    if (++ended < counter_count) return;
    number sum = 0;
    for (const auto& [word, count] : counts) sum += digest(word) * count;
    total.send(sum);
    this_key(context).erase();
  }

  actor_ref<adder> total;
  std::unordered_map<std::string, number> counts = {};
  number ended = 0;
};

struct word_counter {
  struct flush {};
  using requests = one_of<std::string, flush, end_of_input>;

  void operator()(const actor_start& /*hook*/, call_context& context) const {
    timers_of<word_counter>(context).repeat_timer("flush", flush_period, flush{});
  }
  void operator()(const std::string& word) { ++counts[word]; }
  void operator()(const flush& /*message*/) {
    totals.send(word_totals::batch(counts.begin(), counts.end()));
    counts.clear();
  }
  void operator()(const end_of_input& message, call_context& context) {
    if (++ended < file_count) return;
    (*this)(flush{});
    totals.send(message);
    this_key(context).erase();
  }

  actor_ref<word_totals> totals;
  std::unordered_map<std::string, number> counts = {};
  number ended = 0;
};

struct line_splitter {
  using requests = one_of<std::string, end_of_input>;

  void operator()(const std::string& line) const {
    for (const auto letters : std::views::split(line, ' ')) {
      std::string word(letters.begin(), letters.end());
      const actor_ref<word_counter>& counter = counters[digest(word) % counter_count];
      counter.send(std::move(word));
    }
  }
  void operator()(const end_of_input& message, call_context& context) const {
    for (const actor_ref<word_counter>& counter : counters) counter.send(message);
    this_key(context).erase();
  }

  std::vector<actor_ref<word_counter>> counters;
};

struct file_reader {
  struct read {
    number file;
    number lines;
  };

  void operator()(const read& request, call_context& context) const {
    for (number line = 0; line < request.lines; ++line)
      splitter.send(line_of(request.file * request.lines + line));
    splitter.send(end_of_input{});
    this_key(context).erase();
  }

  actor_ref<line_splitter> splitter;
};

void word_count(arena& host, number size) {
  const auto totals = host.spawned<word_totals>("word_totals").spawn(host.sum_of(1));
  std::vector<actor_ref<word_counter>> counters(counter_count);
  for (actor_ref<word_counter>& counter : counters)
    counter = host.spawned<word_counter>("word_counters").spawn(totals);
  for (number file = 0; file < file_count; ++file) {
    const auto splitter = host.spawned<line_splitter>("splitters").spawn(counters);
    host.spawned<file_reader>("file_readers").spawn(splitter).send(file_reader::read{file, size});
  }
}

// ---- downloads

struct download;

struct chunk {
  number position;
  numbers values;
};

struct part_fetcher {
  struct fetch {
    number file;
    number position;
  };

  void operator()(const fetch& request, call_context& context) const;

  actor_ref<download> parent;
};

/// Downloads its files one after the other.
struct download_queue {
  using requests = one_of<numbers>;

  void operator()(const actor_start& /*hook*/, call_context& context) const { start(context); }
  void operator()(const numbers& content, call_context& context) {
    sum += digest(content);
    if (++file < end_file) {
      start(context);
    } else {
      total.send(sum);
    }
  }
  void start(const call_context& context) const;

  number file;
  number end_file;
  actor_ref<adder> total;
  number sum = 0;
};

struct download {
  struct give_up {};
  using requests = one_of<chunk, actor_down, give_up>;

  void operator()(const actor_start& /*hook*/, call_context& context) const {
    timers_of<download>(context).set_timer("limit", timeout, give_up{});
    const auto self = this_actor<download>(context);
    const auto fetchers = keys_of<part_fetcher>(context, "fetchers");
    for (number position = 0; position < parts_in_download; ++position) {
      const auto child = fetchers.spawn(context, self);
      child.monitor(self);
      child.send(part_fetcher::fetch{file, position});
    }
  }
  void operator()(const chunk& part) {
    std::ranges::copy(part.values, &content[part.position * values_in_part]);
  }
  void operator()(const actor_down& /*down*/, call_context& context) {
    if (++ended < parts_in_download) return;
    queue.send(std::move(content));
    this_key(context).erase();
  }
  void operator()(const give_up& /*message*/, call_context& context) const {
    this_key(context).erase();
  }

  number file;
  actor_ref<download_queue> queue;
  numbers content = numbers(parts_in_download * values_in_part);
  number ended = 0;
};

void part_fetcher::operator()(const fetch& request, call_context& context) const {
  const number seed = request.file * parts_in_download + request.position;
  parent.send(chunk{request.position, values_of(seed, values_in_part)});
  this_key(context).erase();
}

void download_queue::start(const call_context& context) const {
  keys_of<download>(context, "downloads").spawn(context, file, this_actor<download_queue>(context));
}

void downloads(arena& host, number size) {
  const actor_ref<adder> total = host.sum_of(client_count);
  host.spawned<part_fetcher>("fetchers");
  host.spawned<download>("downloads");
  const auto queues = host.spawned<download_queue>("download_queues");
  for (number index = 0; index < client_count; ++index)
    queues.spawn(index * size, (index + 1) * size, total);
}

constexpr auto all_applications = std::to_array<application>({
    {"chat", chat, expected::chat},
    {"checkout", checkout, expected::checkout},
    {"gateway", gateway, expected::gateway},
    {"search", search, expected::search},
    {"telemetry", telemetry, expected::telemetry},
    {"carts", carts, expected::carts},
    {"word_count", word_count, expected::word_count},
    {"downloads", downloads, expected::downloads},
});

}  // namespace

const application* find_application(std::string_view name) {
  const auto* const entry = std::ranges::find(all_applications, name, &application::name);
  return entry == all_applications.end() ? nullptr : entry;
}

}  // namespace troupe::bench::savina::applications
