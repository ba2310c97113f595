import java.io.*;
import java.time.LocalDate;
import java.util.*;
import java.util.concurrent.ConcurrentHashMap;

/** Writes a serialized object to standard output. The argument says which. */
public class Values {
    enum State { PAID }

    record Line(String item, int count) implements Serializable {}

    static class Entity implements Serializable {
        long id = 9007199254740993L;
    }

    static class Order extends Entity {
        String note = "<img src=x><b>\u00e9\uD83C\uDF0A";
        State state = State.PAID;
        double[] prices = {1.5, 2};
        byte[] raw = {'o', 'k'};
        Integer boxed = 7;
        LocalDate day = LocalDate.of(2024, 2, 29);
        List<Line> lines = new ArrayList<>(List.of(new Line("rope", 2)));
        Map<String, Object> tags = new LinkedHashMap<>(Map.of("gift", true));
        Map<String, Object> concurrent = new ConcurrentHashMap<>(Map.of("a", 1L));
        Map<String, Object> sorted = new TreeMap<>(Map.of("b", 'c'));
        Set<String> seen = new HashSet<>(Set.of("x"));
        Order self = this;
    }

    /** Each level holds the one below twice, so a tree of it would have 2^60 leaves. */
    static Object doubling() {
        Object[] level = {"leaf"};
        for (int depth = 0; depth < 60; depth++) level = new Object[] {level, level};
        return level;
    }

    public static void main(String[] arguments) throws IOException {
        try (var out = new ObjectOutputStream(System.out)) {
            out.writeObject(arguments[0].equals("order") ? new Order() : doubling());
        }
    }
}
