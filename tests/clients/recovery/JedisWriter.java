import java.util.Arrays;
import java.util.stream.Collectors;
import redis.clients.jedis.Jedis;
import redis.clients.jedis.JedisSentinelPool;
import redis.clients.jedis.exceptions.JedisException;

/** Jedis with its default settings: `JedisWriter KEY PORT...`. See ci/lib/group_clients/writers.py. */
public class JedisWriter {
    public static void main(String[] arguments) throws InterruptedException {
        var sentinels = Arrays.stream(arguments).skip(1).map(port -> "127.0.0.1:" + port);
        try (var pool = new JedisSentinelPool("main", sentinels.collect(Collectors.toSet()))) {
            for (long number = 0; !System.out.checkError(); number++) {
                System.out.println(number + " " + write(pool, arguments[0], number));
                Thread.sleep(20);
            }
        }
    }

    private static String write(JedisSentinelPool pool, String key, long number) {
        try (Jedis primary = pool.getResource()) {
            primary.sadd(key, Long.toString(number));
            return "ok";
        } catch (JedisException error) {
            return String.valueOf(error.getMessage()).replace('\n', ' ');
        }
    }
}
