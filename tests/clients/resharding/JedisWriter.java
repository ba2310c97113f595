import java.util.Arrays;
import java.util.stream.Collectors;
import redis.clients.jedis.HostAndPort;
import redis.clients.jedis.JedisCluster;
import redis.clients.jedis.exceptions.JedisException;

/** JedisCluster with its default settings: `JedisWriter PREFIX PORT...`. See ci/lib/cluster_clients/clients.py. */
public class JedisWriter {
    private static long last = -1;

    public static void main(String[] arguments) throws InterruptedException {
        var nodes = Arrays.stream(arguments).skip(1).map(port -> HostAndPort.from("127.0.0.1:" + port));
        try (var cluster = new JedisCluster(nodes.collect(Collectors.toSet()))) {
            for (long number = 0; !System.out.checkError(); number++) {
                System.out.println(number + " " + readAndWrite(cluster, arguments[0], number));
                Thread.sleep(20);
            }
        }
    }

    private static String readAndWrite(JedisCluster cluster, String prefix, long number) {
        try {
            if (last >= 0 && !cluster.sismember(prefix + ":" + last % 32, Long.toString(last))) {
                return "stale";
            }
            cluster.sadd(prefix + ":" + number % 32, Long.toString(number));
            last = number;
            return "ok";
        } catch (JedisException error) {
            return String.valueOf(error.getMessage()).replace('\n', ' ');
        }
    }
}
