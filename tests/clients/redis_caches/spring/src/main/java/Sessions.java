package orrery;

import java.time.Duration;
import java.util.Scanner;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.BooleanSupplier;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.SpringBootApplication;
import org.springframework.context.event.EventListener;
import org.springframework.dao.DataAccessException;
import org.springframework.session.FindByIndexNameSessionRepository;
import org.springframework.session.Session;
import org.springframework.session.data.redis.RedisIndexedSessionRepository;
import org.springframework.session.data.redis.config.annotation.web.http.EnableRedisIndexedHttpSession;
import org.springframework.session.events.SessionExpiredEvent;

/** Spring Session's indexed repository: a session expires, and leaves its user's index. The protocol is in redis_caches_test.py. */
@SpringBootApplication
@EnableRedisIndexedHttpSession
public class Sessions {
  private final Set<String> expired = ConcurrentHashMap.newKeySet();

  @EventListener
  void onExpiry(SessionExpiredEvent event) {
    expired.add(event.getSessionId());
  }

  private static void await(BooleanSupplier condition) throws InterruptedException {
    while (true) {
      try {
        if (condition.getAsBoolean()) return;
      } catch (DataAccessException unavailable) {
        System.err.println(unavailable);
      }
      Thread.sleep(50);
    }
  }

  private <S extends Session> void expireSession(FindByIndexNameSessionRepository<S> sessions, String user) throws InterruptedException {
    S session = sessions.createSession();
    session.setAttribute(FindByIndexNameSessionRepository.PRINCIPAL_NAME_INDEX_NAME, user);
    await(() -> {
      sessions.save(session);
      return sessions.findByPrincipalName(user).containsKey(session.getId());
    });
    session.setMaxInactiveInterval(Duration.ofSeconds(3));
    session.setLastAccessedTime(java.time.Instant.now());
    sessions.save(session);
    await(() -> expired.contains(session.getId()) && sessions.findByPrincipalName(user).isEmpty());
  }

  public static void main(String[] addresses) throws InterruptedException {
    var context = SpringApplication.run(Sessions.class, "--spring.data.redis.url=redis://" + addresses[0], "--server.port=-1",
        "--spring.main.banner-mode=off", "--logging.level.root=off");
    for (Scanner lines = new Scanner(System.in); lines.hasNextLine(); ) {
      String user = lines.nextLine();
      context.getBean(Sessions.class).expireSession(context.getBean(RedisIndexedSessionRepository.class), user);
      System.out.println(user);
    }
    System.exit(0);
  }
}
