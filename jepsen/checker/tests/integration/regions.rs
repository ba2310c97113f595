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
    is_format_1: bool,
    /// What each region has shown last.
    shown: [Option<Shown>; 2],
}

fn key() -> Key {
    (0, b"k".to_vec())
}

/// Reads `string 5`, `hash@100 f=1 g=2@50`, `set a=` `list a b` or `stream last=1-0 entry_1-0=a`. An empty text
/// is an absent key.
fn shown(text: &str) -> Option<Shown> {
    let mut words = text.split(' ').map(|word| word.split_once('@').unwrap_or((word, "")));
    let (kind, expiry) = words.next()?;
    let kinds = [Kind::String, Kind::Json, Kind::Hash, Kind::Set, Kind::SortedSet, Kind::List, Kind::Stream];
    let kind = kinds.into_iter().find(|it| format!("{it:?}").eq_ignore_ascii_case(kind))?;
    let elements = words.map(|(word, expiry)| {
        let (name, value) = word.split_once('=').unwrap_or(("", word));
        Element {
            name: name.replace('_', " ").into(),
            value: value.chars().map(|it| it as u8).collect(),
            expiry: expiry.parse().ok(),
        }
    });
    Some(Shown { kind, elements: elements.collect(), expiry: expiry.parse().ok() })
}

impl Regions {
    /// Both regions have the `common` commands. Then each runs its own, and those of `us` are the later ones.
    fn after(common: &str, eu: &str, us: &str) -> Regions {
        Regions::default().play(common, eu, us)
    }

    fn in_format_1(common: &str, eu: &str, us: &str) -> Regions {
        Regions { is_format_1: true, ..Regions::default() }.play(common, eu, us)
    }

    fn play(mut self, common: &str, eu: &str, us: &str) -> Regions {
        self.run(EU, common);
        (self.vectors[US], self.shown[US]) = (self.vectors[EU].clone(), self.shown[EU].clone());
        self.run(EU, eu);
        self.run(US, us);
        self
    }

    /// Runs commands of the form `request > key afterwards; ...`.
    fn run(&mut self, region: usize, commands: &str) {
        for (request, after) in commands.split("; ").filter_map(|it| it.split_once(" >")) {
            self.try_run(region, request, "1", after.trim_start()).unwrap();
        }
    }

    fn try_run(&mut self, region: usize, request: &str, reply: &str, after: &str) -> Result<(), String> {
        let (name, is_format_2) = (request.split(' ').next().unwrap(), !self.is_format_1);
        let words = Vec::from_iter(request.split([' ', '|']).map(str::as_bytes));
        let reply = Vec::from_iter(reply.split(' ').map(Vec::from));
        let command = Command {
            name,
            words: &words,
            reply: &reply,
            has_changed: true,
            is_format_2,
            is_format_3: false,
        };
        let (batch, after) = (self.begin(region), shown(after));
        let before = self.shown[region].as_ref().filter(|it| it.kind == Kind::Stream);
        self.model.run(batch, command, &key(), [before, after.as_ref()])?;
        self.shown[region] = after;
        self.end(region, batch)
    }

    /// `eu` gets all writes, and then shows this.
    fn heal(&mut self, text: &str) {
        self.ends_as(text, &[]);
        (self.vectors[EU], self.shown[EU]) = (self.all(), shown(text));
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
fn ttl_of_a_field_travels_with_its_value_in_format_1() {
    Regions::in_format_1(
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
    for in_format in [Regions::in_format_1, Regions::after] {
        in_format("", &format!("pfadd k a > {eu}"), &format!("pfadd k b > {us}"))
            .ends_as(&dense, &[&eu, &us]);
    }
}

#[test]
fn vector_with_a_gap_and_writer_with_a_lost_tail_are_refused() {
    let mut regions = Regions::after("set k a > string a", "set k b > string b", "del k >");
    assert_eq!(regions.model.batches.check_closed(&regions.all()), Ok(()));
    assert!(regions.model.batches.check_closed(&regions.all().dots().skip(1).collect()).is_err());
    let batch = regions.begin(US);
    assert!(regions.end(EU, batch).is_err());
}

#[test]
fn extreme_score_wins_over_an_earlier_one_only_if_it_is_better() {
    let (high, low) = ("sortedset a=9", "sortedset a=2");
    let (eu, us) = ("zadd k gt 9 a > sortedset a=9", "zadd k gt 2 a > sortedset a=2");
    Regions::after("", eu, us).ends_as(high, &[low]);
    Regions::in_format_1("", eu, us).ends_as(low, &[high]);
    Regions::after("", eu, "zadd k 2 a > sortedset a=2").ends_as(low, &[high]);
    Regions::after("", "zadd k 2 a > sortedset a=2", "zadd k lt 9 a > sortedset a=9").ends_as(low, &[high]);
}

#[test]
fn ttl_of_a_field_merges_apart_from_its_value() {
    let with = |eu| Regions::after("hset k f 1 > hash f=1", eu, "hpexpireat k 50 fields 1 f > hash f=1@50");
    with("").ends_as("hash f=1@50", &["hash f=1"]);
    with("hset k f 2 > hash f=2").ends_as("hash f=2", &["hash f=1@50", "hash f=2@50"]);
    with("hsetex k pxat 20 fields 1 f 2 > hash f=2@20").ends_as("hash f=2@50", &["hash f=2@20"]);
    with("hpexpireat k 90 fields 1 f > hash f=1@90").ends_as("hash f=1@90", &["hash f=1@50"]);
    with("hdel k f >").ends_as("hash f=1@50", &[""]);
}

#[test]
fn increments_of_a_field_with_a_ttl_add_up() {
    let (common, increment) = ("hsetex k pxat 50 fields 1 f 1 > hash f=1@50", "hincrby k f 2 > hash f=3@50");
    Regions::after(common, increment, increment).ends_as("hash f=5@50", &["hash f=3@50"]);
    Regions::after(common, increment, "hdel k f >").ends_as("hash f=2@50", &["hash f=2", "hash f=3@50"]);
    let mut regions = Regions::after(common, "hpersist k fields 1 f > hash f=1", "hdel k f >");
    regions.heal("hash f=1");
    regions.run(EU, "hincrby k f 2 > hash f=3");
    regions.ends_as("hash f=3", &["hash f=2"]);
}

#[test]
fn bits_merge_by_their_generations() {
    let with = |eu| Regions::after("setbit k 7 1 > string \x01", eu, "setbit k 6 1 > string \x03");
    with("setbit k 5 1 > string \x05").ends_as("string \x07", &["string \x03"]);
    with("bitfield k set u1 7 0 > string \0").ends_as("string \x02", &["string \x03"]);
    with("setbit k 15 1 > string \x01\x01").ends_as("string \x03\x01", &["string \x03"]);
    with("bitfield k set u2 4 3 > string \x0d").ends_as("string \x03", &["string \x0f"]);
}

#[test]
fn each_clearing_of_a_bit_counts() {
    let mut regions = Regions::after("setbit k 6 1 > string \x02", "", "setbit k 7 1 > string \x03");
    regions.try_run(EU, "bitfield k set u1 7 1 set u1 7 0", "0 1", "string \x02").unwrap();
    regions.ends_as("string \x02", &["string \x03"]);
}

#[test]
fn only_the_chunk_that_was_written_survives_a_del() {
    let bitmap = |first: char, last: char| format!("string {first}{}{last}", "\0".repeat(63));
    let common = format!("setbit k 7 1 > string \x01; setbit k 519 1 > {}", bitmap('\x01', '\x01'));
    Regions::after(&common, &format!("setbit k 518 1 > {}", bitmap('\x01', '\x03')), "del k >")
        .ends_as(&bitmap('\0', '\x03'), &[&bitmap('\x01', '\x03'), ""]);
}

const WITH_GROUP: &str = "xgroup|create k g 0 mkstream > stream last=0-0 group_g=0-0";

#[test]
fn stream_keeps_the_entries_that_no_removal_has_seen() {
    let with = |us| {
        let eu = "xadd k 2-0 f b > stream last=2-0 entry_1-0=a entry_2-0=b";
        Regions::after("xadd k 1-0 f a > stream last=1-0 entry_1-0=a", eu, us)
    };
    let wrong = ["stream last=2-0 entry_1-0=a entry_2-0=b", "stream last=2-0", "stream last=1-0 entry_2-0=b"];
    with("xtrim k maxlen 0 > stream last=1-0").ends_as("stream last=2-0 entry_2-0=b", &wrong);
    with("del k >").ends_as("stream last=2-0 entry_2-0=b", &wrong);
    with("xadd k 2-0 f c > stream last=2-0 entry_1-0=a entry_2-0=c")
        .ends_as("stream last=2-0 entry_1-0=a entry_2-0=c", &wrong);
}

#[test]
fn furthest_position_of_a_group_wins() {
    let at = |position| format!("stream last=0-0 group_g={position}");
    let set = |position| format!("xgroup|setid k g {position} > {}", at(position));
    Regions::after(WITH_GROUP, &set("9-0"), &set("2-0")).ends_as(&at("9-0"), &[&at("2-0")]);
    Regions::after(WITH_GROUP, &set("9-0"), "xgroup|destroy k g > stream last=0-0")
        .ends_as(&at("9-0"), &["stream last=0-0"]);
}

#[test]
fn group_delivers_a_late_entry_and_repeats_none() {
    let (read, late) = ("xreadgroup group g c noack streams k >", "stream last=1-0 entry_1-0=a group_g=0-0");
    let eu = "xadd k 2-0 f b > stream last=2-0 entry_2-0=b group_g=0-0";
    let mut regions = Regions::after(WITH_GROUP, eu, &format!("xadd k 1-0 f a > {late}"));
    regions.try_run(EU, read, "k 2-0 f b", "stream last=2-0 entry_2-0=b group_g=2-0").unwrap();
    let both = "stream last=2-0 entry_1-0=a entry_2-0=b group_g=2-0";
    regions.heal(both);
    assert!(regions.try_run(EU, read, "", both).unwrap_err().contains("skipped the entry 1-0"));
    assert!(regions.try_run(EU, read, "k 1-0 f a 2-0 f b", both).unwrap_err().contains("entry 2-0 again"));
    assert_eq!(regions.try_run(EU, read, "k 1-0 f a", both), Ok(()));
    assert_eq!(regions.try_run(EU, read, "", both), Ok(()));
}
