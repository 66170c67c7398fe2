import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.function.BiFunction;
import java.util.function.Function;
import java.util.function.IntConsumer;
import java.util.function.Supplier;
import java.util.function.ToLongFunction;
import java.util.stream.IntStream;
import org.apache.pekko.actor.typed.ActorRef;
import org.apache.pekko.actor.typed.Behavior;
import org.apache.pekko.actor.typed.Scheduler;
import org.apache.pekko.actor.typed.javadsl.ActorContext;
import org.apache.pekko.actor.typed.javadsl.AskPattern;
import org.apache.pekko.actor.typed.javadsl.Behaviors;
import org.apache.pekko.util.Timeout;
import scala.reflect.ClassTag;

/** The applications of README.md with the typed actors of Apache Pekko. Savina.java runs them. */
final class Applications extends ApplicationProblems {
  static final Duration TIMEOUT = Duration.ofSeconds(30), FLUSH_PERIOD = Duration.ofMillis(10);
  /** The default deadline of a call in Troupe. */
  static final Timeout ASK_TIMEOUT = Timeout.create(Duration.ofSeconds(1));
  static final ClassTag<Object> ANY_RESPONSE = ClassTag.AnyRef();

  record Call<Request, Response>(Request request, ActorRef<Response> replyTo) {}

  /**
   * This is the `context.ask` of Pekko's Scala API. That of the Java API passes each response through the JVM's common pool,
   * which costs a switch to a thread that the benchmark does not count. A timeout ends the actor.
   */
  @SuppressWarnings("unchecked")
  static <Own, Target, Response> Behavior<Own> ask(ActorContext<Own> context, ActorRef<Target> target,
                                                   Function<ActorRef<Response>, Target> request, Function<Response, Own> adapt) {
    context.asScala().<Target, Response>ask(target, request::apply, response -> adapt.apply(response.get()), ASK_TIMEOUT,
                                            (ClassTag<Response>) ANY_RESPONSE);
    return Behaviors.same();
  }

  static <Own, Target> Behavior<Own> tell(ActorRef<Target> target, Target message) {
    target.tell(message);
    return Behaviors.same();
  }

  static <Own, Target> Behavior<Own> finish(ActorRef<Target> target, Target message) {
    target.tell(message);
    return Behaviors.stopped();
  }

  static <Request, Response> Behavior<Call<Request, Response>> responder(Function<Request, Response> respond) {
    return Behaviors.receiveMessage(call -> tell(call.replyTo, respond.apply(call.request)));
  }

  static Behavior<Long> adder(int parts, CompletableFuture<Long> total) {
    var state = new Object() { int count; long sum; };
    return Behaviors.receiveMessage(part -> {
      state.sum += part;
      if (++state.count == parts) total.complete(state.sum);
      return Behaviors.same();
    });
  }

  /** How the clients of one application make their calls, and what they add up. */
  record Protocol<Request, Target, Response>(BiFunction<Integer, Integer, Request> requestOf,
                                             BiFunction<Request, ActorRef<Response>, Target> messageOf,
                                             ToLongFunction<Response> digestOf) {
    Behavior<Response> client(int index, int size, ActorRef<Target> server, ActorRef<Long> total) {
      return Behaviors.setup(context -> {
        var state = new Object() { int step; long sum; };
        Supplier<Behavior<Response>> call = () -> {
          Request request = requestOf.apply(index, state.step);
          return ask(context, server, (ActorRef<Response> replyTo) -> messageOf.apply(request, replyTo), response -> response);
        };
        call.get();
        return Behaviors.receiveMessage(response -> {
          state.sum += digestOf.applyAsLong(response);
          return ++state.step < size ? call.get() : tell(total, state.sum);
        });
      });
    }

    /** Each client gets a server of its own. So a server has one call at a time, and needs no stash. */
    void startClients(ActorContext<?> context, int size, Supplier<Behavior<Target>> server, ActorRef<Long> total) {
      for (int index = 0; index < CLIENTS; ++index) {
        context.spawnAnonymous(client(index, size, context.spawnAnonymous(server.get()), total));
      }
    }
  }

  static void runOutside(int count, IntConsumer work) {
    IntStream.range(0, count).forEach(index -> Thread.ofPlatform().start(() -> work.accept(index)));
  }

  record Envelope<Message>(String key, Message message) {}

  /** Starts an actor with the first message for its name, as Cluster Sharding would. After `last`, it forgets the name. */
  static <Message> Behavior<Envelope<Message>> entities(Function<String, Behavior<Message>> entity, Class<?> last) {
    var children = new HashMap<String, ActorRef<Message>>();
    return Behaviors.receive((context, envelope) -> {
      var child = children.computeIfAbsent(envelope.key, key -> context.spawnAnonymous(entity.apply(key)));
      if (last.isInstance(envelope.message)) children.remove(envelope.key);
      return tell(child, envelope.message);
    });
  }

  // ---- chat

  sealed interface RoomMessage {}
  sealed interface SessionMessage {}
  record Join(ActorRef<SessionMessage> member) implements RoomMessage {}
  record Left(ActorRef<SessionMessage> member) implements RoomMessage {}
  record ChatLine(int author, String text) implements RoomMessage, SessionMessage {}
  enum SessionSignal implements SessionMessage { OPENED, IDLE }

  static Behavior<RoomMessage> room(ActorRef<Long> total) {
    var members = new ArrayList<ActorRef<SessionMessage>>();
    return Behaviors.receive((context, message) -> {
      switch (message) {
        case Join(var member) -> {
          members.add(member);
          context.watchWith(member, new Left(member));
          if (members.size() == MEMBERS_IN_ROOM) members.forEach(target -> target.tell(SessionSignal.OPENED));
        }
        case ChatLine line -> members.forEach(target -> target.tell(line));
        case Left(var member) -> members.remove(member);
      }
      return members.isEmpty() ? finish(total, 0L) : Behaviors.same();
    });
  }

  static Behavior<SessionMessage> session(int user, int size, ActorRef<RoomMessage> room, ActorRef<Long> total) {
    return Behaviors.setup(context -> Behaviors.withTimers(timers -> {
      room.tell(new Join(context.getSelf()));
      var state = new Object() {
        int typed, received;
        long sum;

        Behavior<SessionMessage> typeLine() {
          timers.startSingleTimer(SessionSignal.IDLE, TIMEOUT);
          return tell(room, new ChatLine(user, lineOf(user * size + typed++)));
        }
      };
      return Behaviors.receiveMessage(message -> switch (message) {
        case SessionSignal.OPENED -> state.typeLine();
        case SessionSignal.IDLE -> Behaviors.stopped();
        case ChatLine(int author, String text) -> {
          state.sum += digest(text);
          if (author == user && state.typed < size) state.typeLine();
          yield ++state.received < size * MEMBERS_IN_ROOM ? Behaviors.same() : finish(total, state.sum);
        }
      });
    }));
  }

  static void chat(ActorContext<?> context, int size, ActorRef<Long> total) {
    var rooms = IntStream.range(0, ROOMS).mapToObj(index -> context.spawn(room(total), "room-" + index)).toList();
    for (int user = 0; user < ROOMS * MEMBERS_IN_ROOM; ++user) {
      context.spawnAnonymous(session(user, size, rooms.get(user % ROOMS), total));
    }
  }

  // ---- checkout

  sealed interface CashierMessage {}
  record Checkout(Order order, ActorRef<String> replyTo) implements CashierMessage {}
  record Cost(long amount) implements CashierMessage {}
  record Paid(String receipt) implements CashierMessage {}
  record Charge(String customer, long amount) {}

  static Behavior<CashierMessage> cashier(ActorRef<Call<List<String>, Long>> stock, ActorRef<Call<List<String>, Long>> prices,
                                          ActorRef<Call<Charge, String>> payments) {
    var state = new Object() { Checkout current; int missing; long amount; };
    return Behaviors.receive((context, message) -> switch (message) {
      case Checkout checkout -> {
        state.current = checkout;
        state.missing = 2;
        state.amount = 0;
        ask(context, stock, (ActorRef<Long> replyTo) -> new Call<>(checkout.order.items(), replyTo), Cost::new);
        yield ask(context, prices, (ActorRef<Long> replyTo) -> new Call<>(checkout.order.items(), replyTo), Cost::new);
      }
      case Cost(long amount) -> {
        state.amount += amount;
        if (--state.missing > 0) yield Behaviors.same();
        var bill = new Charge(state.current.order.customer(), state.amount);
        yield ask(context, payments, (ActorRef<String> replyTo) -> new Call<>(bill, replyTo), Paid::new);
      }
      case Paid(String receipt) -> tell(state.current.replyTo, receipt);
    });
  }

  static Behavior<Call<List<String>, Long>> inventory() {
    var reserved = new HashMap<String, Long>();
    return responder(items -> {
      for (var item : items) reserved.merge(item, 1L, Long::sum);
      return (long) items.size();
    });
  }

  static Behavior<Call<Charge, String>> ledger() {
    var balances = new HashMap<String, Long>();
    return responder(bill -> receiptOf(bill.customer, balances.merge(bill.customer, bill.amount, Long::sum)));
  }

  static void checkout(ActorContext<?> context, int size, ActorRef<Long> total) {
    var stock = context.spawnAnonymous(inventory());
    var prices = context.spawnAnonymous(Applications.<List<String>, Long>responder(Applications::priceOf));
    var payments = context.spawnAnonymous(ledger());
    new Protocol<Order, CashierMessage, String>(Order::of, Checkout::new, Applications::digest)
        .startClients(context, size, () -> cashier(stock, prices, payments), total);
  }

  // ---- gateway

  sealed interface CacheMessage {}
  sealed interface ConnectionMessage {}
  record Lookup(String path, ActorRef<String> replyTo) implements CacheMessage {}
  record Loaded(Lookup lookup, String article) implements CacheMessage {}
  record Get(PageRequest request, ActorRef<String> replyTo) implements ConnectionMessage {}
  record Authenticated(Get get, String user) implements ConnectionMessage {}
  record Found(Get get, String user, String article) implements ConnectionMessage {}

  static Behavior<CacheMessage> articleCache(ActorRef<Call<String, String>> source) {
    var articles = new HashMap<String, String>();
    return Behaviors.receive((context, message) -> switch (message) {
      case Lookup lookup -> articles.get(lookup.path) instanceof String article
          ? tell(lookup.replyTo, article)
          : ask(context, source, (ActorRef<String> replyTo) -> new Call<>(lookup.path, replyTo), text -> new Loaded(lookup, text));
      case Loaded(Lookup lookup, String article) -> {
        if (articles.size() == MAX_CACHED_PAGES) articles.clear();
        articles.put(lookup.path, article);
        yield tell(lookup.replyTo, article);
      }
    });
  }

  static Behavior<ConnectionMessage> connection(ActorRef<Call<String, String>> users, ActorRef<CacheMessage> articles) {
    return Behaviors.receive((context, message) -> switch (message) {
      case Get get -> ask(context, users, (ActorRef<String> replyTo) -> new Call<>(get.request.token(), replyTo),
                          user -> new Authenticated(get, user));
      case Authenticated(Get get, String user) ->
          ask(context, articles, (ActorRef<String> replyTo) -> new Lookup(get.request.path(), replyTo),
              article -> new Found(get, user, article));
      case Found(Get get, String user, String article) -> tell(get.replyTo, pageOf(user, article));
    });
  }

  static void gateway(ActorContext<?> context, int size, ActorRef<Long> total) {
    var users = context.spawnAnonymous(Applications.<String, String>responder(Applications::userOf));
    var source = context.spawnAnonymous(Applications.<String, String>responder(Applications::articleOf));
    new Protocol<PageRequest, ConnectionMessage, String>(PageRequest::of, Get::new, Applications::digest)
        .startClients(context, size, () -> connection(users, context.spawnAnonymous(articleCache(source))), total);
  }

  // ---- search

  sealed interface CoordinatorMessage {}
  record Search(Query query, ActorRef<long[]> replyTo) implements CoordinatorMessage {}
  record Hits(long[] documents) implements CoordinatorMessage {}
  enum CoordinatorSignal implements CoordinatorMessage { GIVE_UP }

  /** Pekko's pattern for many responses is an aggregator: one adapter and one timer, and not an `ask` for each shard. */
  static Behavior<CoordinatorMessage> coordinator(List<ActorRef<Call<Query, long[]>>> shards) {
    return Behaviors.setup(context -> Behaviors.withTimers(timers -> {
      var adapter = context.messageAdapter(long[].class, Hits::new);
      var state = new Object() { ActorRef<long[]> replyTo; int missing; long[] hits; };
      return Behaviors.receiveMessage(message -> switch (message) {
        case Search(Query query, var replyTo) -> {
          state.replyTo = replyTo;
          state.missing = shards.size();
          state.hits = NO_HITS;
          for (var shard : shards) shard.tell(new Call<>(query, adapter));
          timers.startSingleTimer(CoordinatorSignal.GIVE_UP, TIMEOUT);
          yield Behaviors.same();
        }
        case Hits(long[] documents) -> {
          state.hits = concatenated(state.hits, documents);
          if (--state.missing > 0) yield Behaviors.same();
          timers.cancel(CoordinatorSignal.GIVE_UP);
          yield tell(state.replyTo, bestOf(state.hits));
        }
        case CoordinatorSignal.GIVE_UP -> Behaviors.stopped();
      });
    }));
  }

  static void search(ActorContext<?> context, int size, ActorRef<Long> total) {
    var shards = IntStream.range(0, SHARDS)
        .mapToObj(shard -> context.spawnAnonymous(Applications.<Query, long[]>responder(new InvertedIndex(shard)::find)))
        .toList();
    new Protocol<Query, CoordinatorMessage, long[]>(Query::of, Search::new, Applications::checksum)
        .startClients(context, size, () -> coordinator(shards), total);
  }

  // ---- telemetry

  sealed interface DeviceMessage {}
  record Reading(long[] samples) implements DeviceMessage {}
  record Disconnect() implements DeviceMessage {}
  record Window(String device, long peak, boolean isLast) {}

  static Behavior<Window> dashboard(ActorRef<Long> total) {
    var peaks = new HashMap<String, Long>();
    var state = new Object() { int disconnected; };
    return Behaviors.receiveMessage(report -> {
      peaks.merge(report.device, report.peak, Long::sum);
      if (!report.isLast || ++state.disconnected < FEEDS * DEVICES_IN_FEED) return Behaviors.same();
      return finish(total, weightedSum(peaks));
    });
  }

  static Behavior<DeviceMessage> device(String name, ActorRef<Window> display) {
    var state = new Object() { int readings; long peak; };
    return Behaviors.receiveMessage(message -> switch (message) {
      case Reading(long[] samples) -> {
        for (long sample : samples) state.peak = Math.max(state.peak, sample);
        if (++state.readings % READINGS_IN_WINDOW == 0) {
          display.tell(new Window(name, state.peak, false));
          state.peak = 0;
        }
        yield Behaviors.same();
      }
      case Disconnect _ -> finish(display, new Window(name, state.peak, true));
    });
  }

  static void telemetry(ActorContext<?> context, int size, ActorRef<Long> total) {
    var display = context.spawnAnonymous(dashboard(total));
    var devices = context.spawnAnonymous(entities(name -> device(name, display), Disconnect.class));
    runOutside(FEEDS, feed -> {
      for (int step = 0; step < size; ++step) devices.tell(new Envelope<>(deviceOf(feed, step), new Reading(samplesOf(feed, step))));
      for (int step = 0; step < DEVICES_IN_FEED; ++step) devices.tell(new Envelope<>(deviceOf(feed, step), new Disconnect()));
    });
  }

  // ---- carts

  sealed interface CartMessage {}
  record Add(String item, ActorRef<Integer> replyTo) implements CartMessage {}
  record Buy(ActorRef<List<String>> replyTo) implements CartMessage {}

  static Behavior<CartMessage> cart() {
    var items = new ArrayList<String>();
    return Behaviors.receiveMessage(message -> switch (message) {
      case Add(String item, var replyTo) -> {
        items.add(item);
        yield tell(replyTo, items.size());
      }
      case Buy(var replyTo) -> finish(replyTo, items);
    });
  }

  static long shop(ActorRef<Envelope<CartMessage>> carts, int visit, Scheduler scheduler) {
    String key = "cart-" + visit;
    long sum = 0;
    for (var item : wordsOf(visit, ITEMS_IN_ORDER)) {
      sum += AskPattern.ask(carts, (ActorRef<Integer> replyTo) -> new Envelope<CartMessage>(key, new Add(item, replyTo)),
                            TIMEOUT, scheduler).toCompletableFuture().join();
    }
    var items = AskPattern.ask(carts, (ActorRef<List<String>> replyTo) -> new Envelope<CartMessage>(key, new Buy(replyTo)),
                               TIMEOUT, scheduler);
    return sum + digest(items.toCompletableFuture().join());
  }

  static void carts(ActorContext<?> context, int size, ActorRef<Long> total) {
    var carts = context.spawnAnonymous(entities(_ -> cart(), Buy.class));
    var scheduler = context.getSystem().scheduler();
    runOutside(SHOPPERS, shopper -> {
      long sum = 0;
      for (int visit = shopper * size; visit < (shopper + 1) * size; ++visit) sum += shop(carts, visit, scheduler);
      total.tell(sum);
    });
  }

  // ---- word count

  sealed interface SplitterMessage {}
  sealed interface CounterMessage {}
  sealed interface TotalsMessage {}
  record Line(String text) implements SplitterMessage {}
  record Word(String text) implements CounterMessage {}
  record Flush() implements CounterMessage {}
  record Batch(Map<String, Long> counts) implements TotalsMessage {}
  record EndOfInput() implements SplitterMessage, CounterMessage, TotalsMessage {}

  static Behavior<TotalsMessage> wordTotals(ActorRef<Long> total) {
    var counts = new HashMap<String, Long>();
    var state = new Object() { int ended; };
    return Behaviors.receiveMessage(message -> switch (message) {
      case Batch(var entries) -> {
        entries.forEach((word, count) -> counts.merge(word, count, Long::sum));
        yield Behaviors.same();
      }
      case EndOfInput _ -> ++state.ended < COUNTERS ? Behaviors.same() : finish(total, weightedSum(counts));
    });
  }

  static Behavior<CounterMessage> wordCounter(ActorRef<TotalsMessage> totals) {
    return Behaviors.withTimers(timers -> {
      timers.startTimerWithFixedDelay(new Flush(), FLUSH_PERIOD);
      var state = new Object() {
        Map<String, Long> counts = new HashMap<>();
        int ended;

        void flush() {
          totals.tell(new Batch(counts));
          counts = new HashMap<>();
        }
      };
      return Behaviors.receiveMessage(message -> {
        switch (message) {
          case Word(String text) -> state.counts.merge(text, 1L, Long::sum);
          case Flush _ -> state.flush();
          case EndOfInput end -> {
            if (++state.ended < FILES) break;
            state.flush();
            return finish(totals, end);
          }
        }
        return Behaviors.same();
      });
    });
  }

  static Behavior<SplitterMessage> splitter(List<ActorRef<CounterMessage>> counters) {
    return Behaviors.receiveMessage(message -> switch (message) {
      case Line(String text) -> {
        for (var word : text.split(" ")) counters.get((int) (digest(word) % COUNTERS)).tell(new Word(word));
        yield Behaviors.same();
      }
      case EndOfInput end -> {
        counters.forEach(counter -> counter.tell(end));
        yield Behaviors.stopped();
      }
    });
  }

  static Behavior<Void> fileReader(int file, int lines, ActorRef<SplitterMessage> splitter) {
    return Behaviors.setup(_ -> {
      for (int line = 0; line < lines; ++line) splitter.tell(new Line(lineOf(file * lines + line)));
      return finish(splitter, new EndOfInput());
    });
  }

  static void wordCount(ActorContext<?> context, int size, ActorRef<Long> total) {
    var totals = context.spawnAnonymous(wordTotals(total));
    var counters = IntStream.range(0, COUNTERS).mapToObj(_ -> context.spawnAnonymous(wordCounter(totals))).toList();
    for (int file = 0; file < FILES; ++file) {
      context.spawnAnonymous(fileReader(file, size, context.spawnAnonymous(splitter(counters))));
    }
  }

  // ---- downloads

  sealed interface DownloadMessage {}
  record Chunk(int position, long[] values) implements DownloadMessage {}
  enum DownloadSignal implements DownloadMessage { PART_ENDED, GIVE_UP }
  record Fetch(int file, int position) {}

  static Behavior<Fetch> partFetcher(ActorRef<DownloadMessage> parent) {
    return Behaviors.receiveMessage(request ->
        finish(parent, new Chunk(request.position, valuesOf(request.file * PARTS_IN_DOWNLOAD + request.position, VALUES_IN_PART))));
  }

  static Behavior<DownloadMessage> download(int file, ActorRef<long[]> queue) {
    return Behaviors.setup(context -> Behaviors.withTimers(timers -> {
      timers.startSingleTimer(DownloadSignal.GIVE_UP, TIMEOUT);
      for (int position = 0; position < PARTS_IN_DOWNLOAD; ++position) {
        var child = context.spawnAnonymous(partFetcher(context.getSelf()));
        context.watchWith(child, DownloadSignal.PART_ENDED);
        child.tell(new Fetch(file, position));
      }
      var content = new long[PARTS_IN_DOWNLOAD * VALUES_IN_PART];
      var state = new Object() { int ended; };
      return Behaviors.receiveMessage(message -> switch (message) {
        case Chunk(int position, long[] values) -> {
          System.arraycopy(values, 0, content, position * VALUES_IN_PART, values.length);
          yield Behaviors.same();
        }
        case DownloadSignal.PART_ENDED -> ++state.ended < PARTS_IN_DOWNLOAD ? Behaviors.same() : finish(queue, content);
        case DownloadSignal.GIVE_UP -> Behaviors.stopped();
      });
    }));
  }

  static Behavior<long[]> downloadQueue(int firstFile, int endFile, ActorRef<Long> total) {
    return Behaviors.setup(context -> {
      var state = new Object() { int file = firstFile; long sum; };
      context.spawnAnonymous(download(firstFile, context.getSelf()));
      return Behaviors.receiveMessage(content -> {
        state.sum += checksum(content);
        if (++state.file == endFile) return tell(total, state.sum);
        context.spawnAnonymous(download(state.file, context.getSelf()));
        return Behaviors.same();
      });
    });
  }

  static void downloads(ActorContext<?> context, int size, ActorRef<Long> total) {
    for (int index = 0; index < CLIENTS; ++index) context.spawnAnonymous(downloadQueue(index * size, (index + 1) * size, total));
  }

  /** Starts the actors of an application as children of `context`. */
  static void start(ActorContext<?> context, String name, int size, CompletableFuture<Long> result) {
    Function<Integer, ActorRef<Long>> sumOf = parts -> context.spawnAnonymous(adder(parts, result));
    switch (name) {
      case "chat" -> chat(context, size, sumOf.apply(ROOMS * (MEMBERS_IN_ROOM + 1)));
      case "checkout" -> checkout(context, size, sumOf.apply(CLIENTS));
      case "gateway" -> gateway(context, size, sumOf.apply(CLIENTS));
      case "search" -> search(context, size, sumOf.apply(CLIENTS));
      case "telemetry" -> telemetry(context, size, sumOf.apply(1));
      case "carts" -> carts(context, size, sumOf.apply(SHOPPERS));
      case "word_count" -> wordCount(context, size, sumOf.apply(1));
      case "downloads" -> downloads(context, size, sumOf.apply(CLIENTS));
      default -> throw new IllegalArgumentException(name);
    }
  }
}
