import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.tikv.common.BytePairWrapper;
import org.tikv.common.ByteWrapper;
import org.tikv.common.TiConfiguration;
import org.tikv.common.TiSession;
import org.tikv.common.exception.TiBatchWriteException;
import org.tikv.common.util.BackOffer;
import org.tikv.common.util.ConcreteBackOffer;
import org.tikv.kvproto.Kvrpcpb.KvPair;
import org.tikv.raw.RawKVClient;
import org.tikv.shade.com.google.protobuf.ByteString;
import org.tikv.txn.KVClient;
import org.tikv.txn.TwoPhaseCommitter;

/**
 * Drives a cluster that speaks TiKV's protocol with TiKV's Java client, as an ordinary program would.
 *
 * <p>Usage: Accept raw|txn PD_ADDR[,PD_ADDR...]. Prints `ok NAME` or `FAIL NAME: why` for each check, then the totals.
 */
public final class Accept {
  private static final int LIMIT_MS = 20000;
  private static final String RUN = Long.toHexString(System.nanoTime());

  private final TiSession session;
  private int passed;
  private int failed;

  private Accept(TiSession session) {
    this.session = session;
  }

  private interface Check {
    void run() throws Exception;
  }

  private void check(String name, Check check) {
    try {
      check.run();
      passed++;
      System.out.println("ok " + name);
    } catch (Exception | AssertionError why) {
      failed++;
      System.out.println("FAIL " + name + ": " + why);
    }
  }

  private static void same(Object got, Object want) {
    if (!got.equals(want)) {
      throw new AssertionError("got " + got + ", want " + want);
    }
  }

  private static void refused(Check read) {
    try {
      read.run();
    } catch (Exception expected) {
      return;
    }
    throw new AssertionError("a refused read returned a result");
  }

  private static ByteString key(String check, int number) {
    return ByteString.copyFromUtf8(String.format("java/%s/%s/%05d", RUN, check, number));
  }

  /** The client sorts the list that it is given. */
  private static List<ByteString> keys(String check, int... numbers) {
    return IntStream.of(numbers).mapToObj(i -> key(check, i)).collect(Collectors.toCollection(ArrayList::new));
  }

  private static ByteString value(Object what) {
    return ByteString.copyFromUtf8(what.toString());
  }

  private static List<ByteString> values(List<KvPair> pairs) {
    return pairs.stream().map(KvPair::getValue).collect(Collectors.toList());
  }

  private static List<ByteString> numbers(int begin, int end) {
    return IntStream.range(begin, end).mapToObj(Accept::value).collect(Collectors.toList());
  }

  private void raw() {
    RawKVClient client = session.createRawClient();
    check("raw_put_get_delete", () -> {
      client.put(key("put", 0), value(1));
      same(client.get(key("put", 0)), Optional.of(value(1)));
      client.delete(key("put", 0));
      same(client.get(key("put", 0)), Optional.empty());
    });
    check("raw_batch_and_scan", () -> {
      Map<ByteString, ByteString> pairs = new HashMap<>();
      IntStream.range(0, 50).forEach(i -> pairs.put(key("batch", i), value(i)));
      client.batchPut(pairs);
      same(client.batchGet(keys("batch", 1, 49, 50)).size(), 2);
      same(values(client.scan(key("batch", 10), key("batch", 20))), numbers(10, 20));
      client.deleteRange(key("batch", 0), key("batch", 50));
      same(client.scan(key("batch", 0), key("batch", 50)).size(), 0);
    });
    check("raw_time_to_live", () -> {
      client.put(key("ttl", 0), value(1), 100);
      long left = client.getKeyTTL(key("ttl", 0)).orElse(0L);
      same(left > 90 && left <= 100, true);
    });
  }

  private static BackOffer patience() {
    return ConcreteBackOffer.newCustomBackOff(LIMIT_MS);
  }

  /** Writes `count` keys of a check in one transaction that began at `start`. */
  private void write(String check, int count, Object what, long start) throws Exception {
    byte[] primary = key(check, 0).toByteArray();
    byte[] bytes = value(what).toByteArray();
    try (TwoPhaseCommitter committer = new TwoPhaseCommitter(session, start)) {
      committer.prewritePrimaryKey(patience(), primary, bytes);
      committer.prewriteSecondaryKeys(primary, IntStream.range(1, count)
          .mapToObj(i -> new BytePairWrapper(key(check, i).toByteArray(), bytes)).iterator(), LIMIT_MS);
      long commit = session.getTimestamp().getVersion();
      committer.commitPrimaryKey(patience(), primary, commit);
      committer.commitSecondaryKeys(IntStream.range(1, count)
          .mapToObj(i -> new ByteWrapper(key(check, i).toByteArray())).iterator(), commit, LIMIT_MS);
    }
  }

  private long now() {
    return session.getTimestamp().getVersion();
  }

  private void transactional() {
    KVClient client = session.createKVClient();
    check("txn_commit_and_read", () -> {
      write("commit", 20, "x", now());
      same(client.get(key("commit", 7), now()), value("x"));
      same(client.scan(key("commit", 0), key("commit", 20), now()).size(), 20);
      same(client.batchGet(patience(), keys("commit", 1, 19), now()).size(), 2);
    });
    check("txn_snapshot_is_stable", () -> {
      write("snapshot", 2, "old", now());
      long before = now();
      write("snapshot", 2, "new", now());
      same(client.get(key("snapshot", 1), before), value("old"));
      same(client.get(key("snapshot", 1), now()), value("new"));
    });
    check("txn_refused_reads_are_errors", () -> {
      long neverIssued = 1L << 62;
      refused(() -> client.batchGet(patience(), keys("commit", 1, 19), neverIssued));
      refused(() -> client.scan(key("commit", 0), key("commit", 20), neverIssued));
    });
    check("txn_write_conflict", () -> {
      long early = now();
      write("conflict", 1, "first", now());
      try {
        write("conflict", 1, "second", early);
      } catch (TiBatchWriteException expected) {
        same(client.get(key("conflict", 0), now()), value("first"));
        return;
      }
      throw new AssertionError("lost update: both transactions committed");
    });
  }

  public static void main(String[] arguments) throws Exception {
    if (arguments.length != 2) {
      System.err.println("usage: Accept raw|txn PD_ADDR[,PD_ADDR...]");
      System.exit(2);
    }
    boolean raw = arguments[0].equals("raw");
    TiConfiguration configuration =
        raw ? TiConfiguration.createRawDefault(arguments[1]) : TiConfiguration.createDefault(arguments[1]);
    Accept accept = new Accept(TiSession.create(configuration));
    if (raw) {
      accept.raw();
    } else {
      accept.transactional();
    }
    System.out.println(accept.passed + " passed, " + accept.failed + " failed");
    System.exit(accept.failed > 0 ? 1 : 0);
  }
}
