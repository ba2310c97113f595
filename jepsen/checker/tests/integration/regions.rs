//! The model of active-active regions, with conflicts whose outcomes the manual states.

use seawall_checker::regions::{BatchId, Command, Dot, Element, Judged, Key, Kind, Model, Shown, Vector};

const EU: usize = 0;
const US: usize = 1;

/// Two regions with the key `k`.
#[derive(Default)]
struct Regions {
    model: Model,
    vectors: [Vector; 2],
    time: u64,
}

fn key() -> Key {
    (0, b"k".to_vec())
}

/// Reads `string 5`, `hash@100 f=1 g=2@50`, `set a=` or `list a b`. An empty text is an absent key.
fn shown(text: &str) -> Option<Shown> {
    let mut words = text.split(' ').map(|word| word.split_once('@').unwrap_or((word, "")));
    let (kind, expiry) = words.next()?;
    let kinds = [Kind::String, Kind::Json, Kind::Hash, Kind::Set, Kind::SortedSet, Kind::List];
    let kind = kinds.into_iter().find(|it| format!("{it:?}").eq_ignore_ascii_case(kind))?;
    let elements = words.map(|(word, expiry)| {
        let (name, value) = word.split_once('=').unwrap_or(("", word));
        Element {
            name: name.into(),
            value: value.chars().map(|it| it as u8).collect(),
            expiry: expiry.parse().ok(),
        }
    });
    Some(Shown { kind, elements: elements.collect(), expiry: expiry.parse().ok() })
}

impl Regions {
    /// Both regions have the `common` commands. Then each runs its own, and those of `us` are the later ones.
    fn after(common: &str, eu: &str, us: &str) -> Regions {
        let mut regions = Regions::default();
        regions.run(EU, common);
        regions.vectors[US] = regions.vectors[EU].clone();
        regions.run(EU, eu);
        regions.run(US, us);
        regions
    }

    /// Runs commands of the form `request > key afterwards; ...`.
    fn run(&mut self, region: usize, commands: &str) {
        for (request, after) in commands.split("; ").filter_map(|it| it.split_once(" >")) {
            let words = Vec::from_iter(request.split(' ').map(str::as_bytes));
            let name = request.split(' ').next().unwrap();
            let command = Command { name, words: &words, reply: &[b"1".to_vec()], has_changed: true };
            let batch = self.begin(region);
            self.model.run(batch, command, &key(), [None, shown(after.trim_start()).as_ref()]).unwrap();
            self.end(region, batch).unwrap();
        }
    }

    fn begin(&mut self, region: usize) -> BatchId {
        self.model.batches.begin(self.vectors[region].clone())
    }

    fn end(&mut self, region: usize, batch: BatchId) -> Result<(), String> {
        self.time += 1;
        let dot = Dot { time: self.time, writer: region as u64 };
        self.vectors[region].extend([dot]);
        self.model.batches.end(batch, dot)
    }

    fn all(&self) -> Vector {
        self.vectors.iter().flat_map(Vector::dots).collect()
    }

    fn check(&self, text: &str) -> Result<Judged, String> {
        self.model.check(&self.all(), &key(), shown(text).as_ref())
    }

    #[track_caller]
    fn ends_as(&self, right: &str, wrong: &[&str]) {
        assert_eq!(self.check(right), Ok(Judged::Fully));
        wrong.iter().for_each(|it| assert!(self.check(it).is_err(), "'{it}' passes"));
    }
}

#[test]
fn later_set_wins_and_survives_a_concurrent_del() {
    Regions::after("", "set k a > string a", "set k b > string b").ends_as("string b", &["string a", ""]);
    Regions::after("set k a > string a", "set k b > string b", "del k >").ends_as("string b", &[""]);
}

#[test]
fn set_and_del_cancel_only_the_increments_that_they_have_seen() {
    let with = |us| Regions::after("incrby k 5 > string 5", "incr k > string 6", us);
    with("decrby k 2 > string 3").ends_as("string 4", &["string 3", "string 6"]);
    with("del k >").ends_as("string 1", &["string 6", ""]);
    with("set k 10 > string 10").ends_as("string 11", &["string 10", "string 16"]);
    with("set k text > string text").ends_as("string text", &["string 1"]);
}

#[test]
fn sum_beyond_64_bits_is_shown_saturated() {
    let (large, max) = (format!("incrby k {0} > string {0}", i64::MAX), format!("string {}", i64::MAX));
    Regions::after("", &large, &large).ends_as(&max, &["string -2"]);
}

#[test]
fn float_shows_its_reply_only_without_concurrent_writes() {
    let with = |us| Regions::after("set k 0.1 > string 0.1", "incrbyfloat k 0.2 > string 0.3", us);
    with("").ends_as("string 0.3", &["string 0.30000000000000004"]);
    with("del k >").ends_as("string 0.2", &["string 0.3", "string 0.2000001"]);
}

#[test]
fn only_an_infinite_increment_counts_as_a_set() {
    let with = |eu| Regions::after("zadd k inf a > sortedset a=inf", eu, "zadd k 1 a > sortedset a=1");
    with("zincrby k 2 a > sortedset a=inf").ends_as("sortedset a=3", &["sortedset a=1", "sortedset a=inf"]);
    with("zincrby k inf a > sortedset a=inf").ends_as("sortedset a=1", &["sortedset a=inf"]);
}

#[test]
fn cancelled_increments_count_again_only_after_their_writer_was_given_up() {
    let mut regions = Regions::after("incrby k 5 > string 5", "incr k > string 6", "del k >");
    let batch = regions.begin(US);
    regions.model.batches.give_up(batch, EU as u64);
    regions.ends_as("string 1", &["string 6"]);
    regions.end(US, batch).unwrap();
    regions.ends_as("string 6", &["string 5"]);
}

#[test]
fn repeated_add_wins_over_a_remove_unless_an_option_prevents_it() {
    Regions::after("sadd k a b > set a= b=", "sadd k a > set a= b=", "del k >")
        .ends_as("set a=", &["", "set a= b="]);
    let with = |eu| Regions::after("zadd k 1 a > sortedset a=1", eu, "zrem k a >");
    with("zadd k 1 a > sortedset a=1").ends_as("sortedset a=1", &[""]);
    with("zadd k gt 1 a > sortedset a=1").ends_as("", &["sortedset a=1"]);
}

#[test]
fn ttl_of_a_field_travels_with_its_value() {
    Regions::after(
        "hset k f 1 > hash f=1",
        "hset k f 2 g 3 > hash f=2 g=3",
        "hpexpireat k 50 fields 1 f > hash f=1@50",
    )
    .ends_as("hash f=1@50 g=3", &["hash f=2@50 g=3", "hash f=1 g=3", "hash f=1@50"]);
}

#[test]
fn longest_ttl_wins_and_what_survives_a_del_still_expires() {
    let with = |eu, us| Regions::after("sadd k a > set a=; pexpireat k 50 > set@50 a=", eu, us);
    with("pexpireat k 90 > set@90 a=", "pexpireat k 70 > set@70 a=").ends_as("set@90 a=", &["set@70 a="]);
    with("persist k > set a=", "pexpireat k 70 > set@70 a=").ends_as("set a=", &["set@70 a="]);
    with("sadd k b > set@50 a= b=", "del k >").ends_as("set@50 b=", &["set b="]);
    with("pexpireat k 90 > set@90 a=", "del k >").ends_as("", &["set@90 a="]);
}

#[test]
fn only_a_longer_ttl_of_the_same_value_is_an_extension() {
    for (us, count) in
        [("persist k > string a", 1), ("pexpireat k 40 > string@40 a", 0), ("set k b > string b", 0)]
    {
        let mut regions = Regions::after("set k a pxat 50 > string@50 a", "", us);
        let batch = regions.begin(EU);
        assert_eq!(regions.model.extensions(batch, &key()).len(), count, "{us}");
    }
}

#[test]
fn hidden_type_returns_unless_a_write_has_seen_it() {
    for (has_seen, right, wrong) in [(false, "set a=", ""), (true, "", "set a=")] {
        let mut regions = Regions::after("", "sadd k a > set a=", "hset k f 1 > hash f=1");
        regions.ends_as("hash f=1", &["set a="]);
        if has_seen {
            regions.vectors[EU] = regions.all();
            regions.run(EU, "pexpireat k 50 > hash@50 f=1");
        }
        regions.run(US, "del k >");
        regions.ends_as(right, &[wrong]);
    }
}

#[test]
fn stored_result_replaces_only_what_its_server_has_seen() {
    Regions::after("sadd k a > set a=", "sadd k b > set a= b=", "sunionstore k other > set c=")
        .ends_as("set b= c=", &["set c=", "set a= b= c="]);
}

#[test]
fn list_keeps_all_pushes_in_the_order_of_each_writer() {
    let regions = Regions::after("rpush k a > list a", "rpush k b c > list a b c", "rpush k d > list a d");
    regions.ends_as("list a b d c", &["list a c b d", "list d a b c", "list a b c"]);
    regions.ends_as("list a d b c", &[]);
}

#[test]
fn pops_name_items_and_not_values() {
    let with = |us| Regions::after("rpush k a a > list a a", "lpop k > list a", us);
    with("lrem k 1 a > list a").ends_as("list a", &[""]);
    with("lrem k -1 a > list a").ends_as("", &["list a"]);
    with("lset k 0 b > list b a").ends_as("list b a", &["list a", "list a b"]);
}

#[test]
fn list_with_equal_concurrent_items_is_judged_again_after_a_del() {
    let mut regions = Regions::after("", "rpush k a > list a", "rpush k a > list a");
    assert!(regions.check("list a").is_err());
    regions.vectors[EU] = regions.all();
    regions.run(EU, "lpop k > list a");
    assert!(matches!(regions.check("list a"), Ok(Judged::Declined(_))));
    regions.run(EU, "del k >");
    regions.ends_as("", &["list a"]);
}

#[test]
fn concurrent_hyperloglogs_show_as_their_union() {
    let sparse = |two: &str| format!("string HYLL\x01{}{two}\x7f\u{fd}", "\0".repeat(11));
    let dense = format!("string HYLL{}\u{81}{}", "\0".repeat(12), "\0".repeat(12287));
    let [eu, us] = [sparse("\u{80}\0"), sparse("\0\u{84}")];
    Regions::after("", &format!("pfadd k a > {eu}"), &format!("pfadd k b > {us}"))
        .ends_as(&dense, &[&eu, &us]);
}

#[test]
fn vector_with_a_gap_and_writer_with_a_lost_tail_are_refused() {
    let mut regions = Regions::after("set k a > string a", "set k b > string b", "del k >");
    assert_eq!(regions.model.batches.check_closed(&regions.all()), Ok(()));
    assert!(regions.model.batches.check_closed(&regions.all().dots().skip(1).collect()).is_err());
    let batch = regions.begin(US);
    assert!(regions.end(EU, batch).is_err());
}
