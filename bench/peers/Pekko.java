import com.typesafe.config.ConfigFactory;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;
import java.util.stream.LongStream;
import java.util.stream.Stream;
import org.apache.pekko.actor.typed.ActorRef;
import org.apache.pekko.actor.typed.ActorSystem;
import org.apache.pekko.actor.typed.Behavior;
import org.apache.pekko.actor.typed.SupervisorStrategy;
import org.apache.pekko.actor.typed.javadsl.AbstractBehavior;
import org.apache.pekko.actor.typed.javadsl.ActorContext;
import org.apache.pekko.actor.typed.javadsl.Behaviors;
import org.apache.pekko.actor.typed.javadsl.Receive;

/** The workloads of README.md with the typed actors of Apache Pekko. */
public final class Pekko {
  static final int CLIENTS = 8;
  static final int FAN_WIDTH = 8;
  static final int CHAIN_LENGTH = 5;
  static final int KEYS = 100_000;
  static final int KEYS_PER_CLIENT = KEYS / CLIENTS;
  static final int KEY_STRIDE = 7919;
  static final int CRASH_PERIOD = 100;
  static final Duration TIMEOUT = Duration.ofSeconds(1);
  static final boolean TELLS = Boolean.getBoolean("tell");

  enum Workload { REQUEST, FAN_OUT, CHAIN, KEYS, CRASH }

  sealed interface Message {}
  record Request(long number, ActorRef<Message> replyTo) implements Message {}
  record Response(long value) implements Message {}
  record Failure(Throwable reason) implements Message {}
  record Round(long end, CompletableFuture<LongStream> latencies) implements Message {}

  abstract static class Actor<T> extends AbstractBehavior<T> {
    Actor(ActorContext<T> context) { super(context); }

    abstract Behavior<T> onMessage(T message);

    @Override
    public Receive<T> createReceive() { return newReceiveBuilder().onAnyMessage(this::onMessage).build(); }
  }

  static void ask(ActorContext<Message> context, ActorRef<Request> target, long number) {
    if (TELLS) {
      target.tell(new Request(number, context.getSelf()));
      return;
    }
    context.ask(Message.class, target, TIMEOUT, replyTo -> new Request(number, replyTo),
        (response, reason) -> reason == null ? response : new Failure(reason));
  }

  static void fail(Object reason) {
    System.err.println(reason);
    Runtime.getRuntime().halt(1);
  }

  static Behavior<Request> server() {
    return Behaviors.receiveMessage(request -> {
      request.replyTo().tell(new Response(request.number() + 1));
      return Behaviors.same();
    });
  }

  static final class Counter extends Actor<Request> {
    private long count;

    Counter(ActorContext<Request> context) { super(context); }

    @Override
    public Behavior<Request> onMessage(Request request) {
      request.replyTo().tell(new Response(++count));
      return this;
    }
  }

  static final class CrashingServer extends Actor<Request> {
    private int requests;

    CrashingServer(ActorContext<Request> context) { super(context); }

    @Override
    public Behavior<Request> onMessage(Request request) {
      if (++requests == CRASH_PERIOD) {
        var reason = new IllegalStateException("planned crash");
        // A restart drops the request, so its client would otherwise wait for the whole timeout.
        request.replyTo().tell(new Failure(reason));
        throw reason;
      }
      request.replyTo().tell(new Response(request.number() + 1));
      return this;
    }
  }

  /** An aggregator or a stage: it adds `offset` to the responses of its targets. It serves only one client. */
  static final class Relay extends Actor<Message> {
    private final List<ActorRef<Request>> targets;
    private final long offset;
    private ActorRef<Message> replyTo;
    private long sum;
    private int missing;

    Relay(ActorContext<Message> context, List<ActorRef<Request>> targets, long offset) {
      super(context);
      this.targets = targets;
      this.offset = offset;
    }

    @Override
    public Behavior<Message> onMessage(Message message) {
      if (message instanceof Request request) {
        replyTo = request.replyTo();
        sum = offset;
        missing = targets.size();
        for (var target : targets) ask(getContext(), target, request.number());
      } else if (message instanceof Response response) {
        sum += response.value();
        if (--missing == 0) replyTo.tell(new Response(sum));
      } else {
        fail(message);
      }
      return this;
    }
  }

  interface Route {
    ActorRef<Request> target(long number);
  }

  static final class Client extends Actor<Message> {
    private final Workload workload;
    private final Route route;
    private Round round;
    private LongStream.Builder latencies;
    private long number;
    private long sent;

    Client(ActorContext<Message> context, Workload workload, Route route) {
      super(context);
      this.workload = workload;
      this.route = route;
    }

    @Override
    public Behavior<Message> onMessage(Message message) {
      if (message instanceof Response response) {
        latencies.add(System.nanoTime() - sent);
        if (response.value() != expected()) fail("wrong response to request " + number);
        ++number;
        nextRequest();
      } else if (message instanceof Round next) {
        round = next;
        latencies = LongStream.builder();
        nextRequest();
      } else if (workload == Workload.CRASH && System.nanoTime() - sent < TIMEOUT.toNanos()) {
        ask(getContext(), route.target(number), number);
      } else {
        fail(message);
      }
      return this;
    }

    private void nextRequest() {
      sent = System.nanoTime();
      if (sent < round.end() || (workload == Workload.KEYS && number < KEYS_PER_CLIENT)) {
        ask(getContext(), route.target(number), number);
      } else {
        round.latencies().complete(latencies.build());
      }
    }

    private long expected() {
      return switch (workload) {
        case FAN_OUT -> (number + 1) * FAN_WIDTH;
        case CHAIN -> number + CHAIN_LENGTH;
        case KEYS -> number / KEYS_PER_CLIENT + 1;
        case REQUEST, CRASH -> number + 1;
      };
    }
  }

  static ActorRef<Request> relay(ActorContext<Void> root, List<ActorRef<Request>> targets, long offset) {
    return root.spawnAnonymous(Behaviors.<Message>setup(context -> new Relay(context, targets, offset))).narrow();
  }

  static ActorRef<Request> chain(ActorContext<Void> root, int length) {
    return length == 1 ? root.spawnAnonymous(server()) : relay(root, List.of(chain(root, length - 1)), 1);
  }

  /** The route of each client. */
  static Stream<Route> routes(ActorContext<Void> root, Workload workload) {
    if (workload == Workload.KEYS) {
      Map<String, ActorRef<Request>> counters = new HashMap<>();
      for (int key = 0; key < KEYS; ++key) {
        counters.put(Integer.toString(key), root.spawnAnonymous(Behaviors.setup(Counter::new)));
      }
      return IntStream.range(0, CLIENTS).mapToObj(
          index -> number -> counters.get(Long.toString(number * KEY_STRIDE % KEYS_PER_CLIENT * CLIENTS + index)));
    }
    var supervised = Behaviors.supervise(Behaviors.setup(CrashingServer::new))
        .onFailure(SupervisorStrategy.restart().withLoggingEnabled(false));
    ActorRef<Request> common = root.spawnAnonymous(workload == Workload.CRASH ? supervised : server());
    return Stream.generate(() -> switch (workload) {
      case FAN_OUT -> relay(root, Stream.generate(() -> root.spawnAnonymous(server())).limit(FAN_WIDTH).toList(), 0);
      case CHAIN -> chain(root, CHAIN_LENGTH);
      default -> common;
    }).limit(CLIENTS).map(target -> number -> target);
  }

  static void runRound(List<ActorRef<Message>> clients, long milliseconds) {
    long start = System.nanoTime();
    List<Round> rounds = clients.stream().map(client -> {
      var round = new Round(start + milliseconds * 1_000_000, new CompletableFuture<>());
      client.tell(round);
      return round;
    }).toList();
    List<LongStream> parts = rounds.stream().map(round -> round.latencies().join()).toList();
    double seconds = (System.nanoTime() - start) / 1e9;
    long[] latencies = parts.stream().flatMapToLong(part -> part).sorted().toArray();
    System.out.println("round " + latencies.length / seconds + " " + latencies[(int) (latencies.length * 0.99)] / 1e3);
  }

  public static void main(String[] arguments) {
    Thread.setDefaultUncaughtExceptionHandler((thread, reason) -> fail(reason));
    var workload = Workload.valueOf(arguments[0].toUpperCase(Locale.ROOT));
    var config = ConfigFactory.parseString("""
        pekko.loglevel = OFF
        pekko.actor.default-dispatcher.fork-join-executor { parallelism-min = %1$s, parallelism-max = %1$s }
        """.formatted(arguments[1]));
    var clients = new CompletableFuture<List<ActorRef<Message>>>();
    ActorSystem.create(Behaviors.<Void>setup(root -> {
      clients.complete(routes(root, workload)
          .map(route -> root.spawnAnonymous(Behaviors.<Message>setup(context -> new Client(context, workload, route))))
          .toList());
      return Behaviors.empty();
    }), "peers", config);
    for (int round = 0; round < Integer.parseInt(arguments[2]); ++round) {
      runRound(clients.join(), Long.parseLong(arguments[3]));
    }
    Runtime.getRuntime().halt(0);
  }
}
