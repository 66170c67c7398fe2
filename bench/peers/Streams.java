// The stream of README.md in Pekko Streams. The arguments are the variant, the threads, the rounds and the items of a round.

import com.typesafe.config.ConfigFactory;
import java.time.Duration;
import org.apache.pekko.NotUsed;
import org.apache.pekko.actor.AbstractActor;
import org.apache.pekko.actor.ActorSystem;
import org.apache.pekko.actor.Props;
import org.apache.pekko.stream.javadsl.Source;
import org.apache.pekko.util.Timeout;

public final class Streams {
  static final class Adder extends AbstractActor {
    @Override
    public Receive createReceive() {
      return receiveBuilder().match(Long.class, number -> getSender().tell(number + 1, getSelf())).build();
    }
  }

  public static void main(String[] arguments) {
    final String pool = "pekko.actor.default-dispatcher.fork-join-executor.parallelism-";
    final ActorSystem system = ActorSystem.create("streams", ConfigFactory.parseString(
        pool + "min=" + arguments[1] + "\n" + pool + "max=" + arguments[1] + "\npekko.loglevel=OFF"));
    final int items = Integer.parseInt(arguments[3]);
    Source<Long, NotUsed> numbers = Source.range(0, items - 1).map(Integer::longValue);
    for (int stage = 0; stage < 3; ++stage) {
      numbers = arguments[0].equals("ask")
          ? numbers.ask(256, system.actorOf(Props.create(Adder.class, Adder::new)), Long.class, Timeout.create(Duration.ofSeconds(10)))
          : numbers.map(number -> number + 1).async();
    }
    for (int round = 0; round < Integer.parseInt(arguments[2]); ++round) {
      final long start = System.nanoTime();
      final long sum = numbers.runFold(0L, Long::sum, system).toCompletableFuture().join();
      if (sum != (long) items * (items + 5) / 2) System.exit(1);
      System.out.println("round " + (long) (items * 1e9 / (System.nanoTime() - start)));
    }
    System.exit(0);
  }
}
