import com.typesafe.config.Config;
import com.typesafe.config.ConfigFactory;
import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.IntSupplier;
import java.util.stream.IntStream;
import java.util.stream.LongStream;
import java.util.stream.Stream;
import org.apache.pekko.actor.ActorRef;
import org.apache.pekko.actor.ActorSystem;
import org.apache.pekko.actor.Props;
import org.apache.pekko.actor.UntypedAbstractActor;
import org.apache.pekko.pattern.Patterns;

/** The server and the client of README.md with the classic actors of Apache Pekko, over Artery TCP. */
public final class Remote {
  static final int KEYS = 10_000;
  static final int KEY_STRIDE = 7919;
  static final int LARGE_SERVICE = 1;
  static final int FIRST_KEY = 2;
  static final Duration TIMEOUT = Duration.ofSeconds(30);
  static final Tally TALLY = new Tally();
  /** The client's references to the two services, and to the parent of the keys. */
  static final List<ActorRef> HANDLES = new ArrayList<>();

  /** Counts what all receivers of the server have handled in the current round. */
  static final class Tally {
    final AtomicLong messages = new AtomicLong();
    final AtomicLong bytes = new AtomicLong();
    final AtomicLong receivers = new AtomicLong();
    volatile int round = 1;
    volatile long awaited;

    void add(int size) {
      bytes.addAndGet(size);
      if (messages.incrementAndGet() != awaited) return;
      synchronized (this) { notify(); }
    }

    void beginRound() {
      ++round;
      Stream.of(messages, bytes, receivers).forEach(count -> count.set(0));
    }

    synchronized String await(long count) throws InterruptedException {
      awaited = count;
      while (messages.get() < count) wait();
      return messages + " " + bytes + " " + receivers;
    }
  }

  static final class Counter extends UntypedAbstractActor {
    private long count;
    private int lastRound;

    @Override
    public void onReceive(Object payload) {
      if (lastRound != TALLY.round) {
        lastRound = TALLY.round;
        TALLY.receivers.incrementAndGet();
      }
      TALLY.add(((byte[]) payload).length);
      ++count;
      if (getSender() != getContext().getSystem().deadLetters()) getSender().tell(count, ActorRef.noSender());
    }
  }

  /** Forwards to the key that a payload names. Artery caches and compresses too few paths for a reference to each key. */
  static final class Keys extends UntypedAbstractActor {
    private final List<ActorRef> keys = Stream.generate(() -> getContext().actorOf(counter())).limit(KEYS).toList();

    @Override
    public void onReceive(Object payload) {
      keys.get(ByteBuffer.wrap((byte[]) payload).getInt() - FIRST_KEY).forward(payload, getContext());
    }
  }

  record Traffic(int firstReceiver, int receivers, int bytes) {
    ActorRef handle() { return HANDLES.get(Math.min(firstReceiver, FIRST_KEY)); }

    byte[] payload(long number) {
      return ByteBuffer.allocate(bytes).putInt(firstReceiver + (int) (number * KEY_STRIDE % receivers)).array();
    }
  }

  /** A closed loop with one call in flight. */
  record Caller(Traffic traffic, IntSupplier nextNumber, int count, LongStream.Builder latencies,
      CompletableFuture<Void> end) {
    static Caller start(Traffic traffic, IntSupplier nextNumber, int count) {
      var caller = new Caller(traffic, nextNumber, count, LongStream.builder(), new CompletableFuture<>());
      caller.callNext();
      return caller;
    }

    void callNext() {
      int number = nextNumber.getAsInt();
      if (number >= count) {
        end.complete(null);
        return;
      }
      long sent = System.nanoTime();
      Patterns.ask(traffic.handle(), traffic.payload(number), TIMEOUT).whenComplete((response, reason) -> {
        latencies.add(System.nanoTime() - sent);
        if (!(response instanceof Long total && total >= 1)) fail(reason == null ? response : reason);
        callNext();
      });
    }

    LongStream awaitLatencies() {
      end.join();
      return latencies.build();
    }
  }

  static Props counter() { return Props.create(Counter.class, Counter::new); }

  static void fail(Object reason) {
    System.err.println(reason);
    Runtime.getRuntime().halt(1);
  }

  static String call(Traffic traffic, int count, int inFlight, int backgroundBytes) {
    var begun = new AtomicInteger();
    var background = Caller.start(new Traffic(LARGE_SERVICE, 1, backgroundBytes), begun::get, backgroundBytes > 0 ? count : 0);
    var callers = Stream.generate(() -> Caller.start(traffic, begun::getAndIncrement, count)).limit(inFlight).toList();
    long[] sorted = callers.stream().flatMapToLong(Caller::awaitLatencies).sorted().toArray();
    return sorted[count / 2] / 1e3 + " " + sorted[(int) (count * 99L / 100)] / 1e3 + " " + background.awaitLatencies().count();
  }

  static String execute(String command, int[] numbers) throws InterruptedException {
    switch (command) {
      case "begin" -> TALLY.beginRound();
      case "await" -> { return TALLY.await(numbers[0]); }
      case "call" -> { return call(new Traffic(numbers[0], numbers[1], numbers[2]), numbers[4], numbers[5], numbers[6]); }
      case "send" -> {
        var traffic = new Traffic(numbers[0], numbers[1], numbers[2]);
        IntStream.range(numbers[3], numbers[3] + numbers[4])
            .forEach(number -> traffic.handle().tell(traffic.payload(number), ActorRef.noSender()));
      }
      default -> fail("there is no command " + command);
    }
    return "done";
  }

  static Config configOf(String[] arguments) {
    String tls = arguments.length < 5 ? "" : """
        pekko.remote.artery.transport = tls-tcp
        pekko.remote.artery.ssl.config-ssl-engine {
          key-store = "%1$s/node.p12", trust-store = "%1$s/ca.p12"
          key-store-password = benchmark, key-password = benchmark, trust-store-password = benchmark
          protocol = TLSv1.3, enabled-algorithms = [TLS_AES_128_GCM_SHA256]
        }
        """.formatted(arguments[4]);
    return ConfigFactory.parseString("""
        pekko.loglevel = OFF
        pekko.stdout-loglevel = OFF
        pekko.actor.provider = remote
        pekko.actor.default-dispatcher { throughput = 100, fork-join-executor { parallelism-min = 1, parallelism-max = 1 } }
        pekko.remote.artery {
          bind { hostname = "127.0.0.1", port = %s }
          canonical { hostname = "127.0.0.1", port = %s }
          large-message-destinations = ["/user/large"]
          advanced { inbound-lanes = 1, outbound-lanes = 1, outbound-message-queue-size = 16384 }
        }
        """.formatted(arguments[1], arguments[2]) + tls).withFallback(ConfigFactory.load());
  }

  public static void main(String[] arguments) throws Exception {
    Thread.setDefaultUncaughtExceptionHandler((thread, reason) -> fail(reason));
    var system = ActorSystem.create("remote", configOf(arguments));
    for (String name : List.of("small", "large", "keys")) {
      if (arguments[0].equals("server")) {
        system.actorOf(name.equals("keys") ? Props.create(Keys.class, Keys::new) : counter(), name);
      } else {
        var selection = system.actorSelection("pekko://remote@127.0.0.1:" + arguments[3] + "/user/" + name);
        HANDLES.add(selection.resolveOne(TIMEOUT).toCompletableFuture().join());
      }
    }
    System.out.println("ready");
    var input = new BufferedReader(new InputStreamReader(System.in));
    for (String line = input.readLine(); line != null; line = input.readLine()) {
      String[] words = line.split(" ");
      System.out.println(execute(words[0], Arrays.stream(words).skip(1).mapToInt(Integer::parseInt).toArray()));
    }
    Runtime.getRuntime().halt(0);
  }
}
