//! sentinel.conf: files of real sentinels, errors, and what a rewrite keeps.
//!
//! `../data/sentinel/` has the files of four real sentinels that watched two groups together, after a failover.

use proptest::prelude::*;
use seawall::config::{Config, ConfigError};
use seawall::runtime::Monotonic;
use seawall::sentinel::{Effect, Sentinel};

const OWN_ID: &str = "0123456789012345678901234567890123456789";
const RECORDED: [(&str, &str); 4] = [
    ("redis-7.0.15", include_str!("../../data/sentinel/redis-7.0.15.conf")),
    ("redis-8.0.6", include_str!("../../data/sentinel/redis-8.0.6.conf")),
    ("redis-8.6.3", include_str!("../../data/sentinel/redis-8.6.3.conf")),
    ("valkey-9.1.2", include_str!("../../data/sentinel/valkey-9.1.2.conf")),
];

/// A sentinel and its configuration.
struct Loaded(Config, Sentinel);

impl Loaded {
    fn page(&self, old: &[u8]) -> Vec<u8> {
        self.1.page(&self.0, old)
    }

    /// The whole state as directives.
    fn state(&self) -> Vec<String> {
        sentinel_lines(&self.page(b""))
    }
}

fn try_load(text: &[u8]) -> Result<Loaded, ConfigError> {
    let mut config = Config::of_sentinel();
    let mut read = |path: &str| match path {
        "/data/group.conf" => Ok(vec![(
            path.to_owned(),
            b"sentinel monitor m 127.0.0.1 1 2\nsentinel parallel-syncs m 5".to_vec(),
        )]),
        _ => Err(format!("no {path} here")),
    };
    config.load("sentinel.conf", text, &mut read)?;
    let sentinel = Sentinel::load(&config, OWN_ID.into(), 1, Monotonic(0))?;
    Ok(Loaded(config, sentinel))
}

fn loaded(text: impl AsRef<[u8]>) -> Loaded {
    try_load(text.as_ref()).unwrap_or_else(|error| panic!("{error}"))
}

/// Lines that begin with `sentinel`, sorted.
fn sentinel_lines(text: &[u8]) -> Vec<String> {
    let text = String::from_utf8(text.to_vec()).unwrap();
    let mut lines: Vec<String> =
        text.lines().filter(|line| line.starts_with("sentinel ")).map(str::to_owned).collect();
    lines.sort();
    lines
}

#[test]
fn files_of_real_sentinels_give_their_state() {
    for (server, text) in RECORDED {
        let sentinel = loaded(text);
        // Valkey quotes words that need no quotes. The case of a command's name does not matter.
        let expected = text.replace('"', "").replace("jobs CONFIG", "jobs config");
        let expected = sentinel_lines(expected.as_bytes());
        assert_eq!(sentinel.state(), expected, "{server}");
        let new = sentinel.page(text.as_bytes());
        assert_eq!(sentinel_lines(&new), expected, "{server}");
        assert_eq!(sentinel.page(&new), new, "{server}: a second time changes nothing");
        let comments = |text: &[u8]| {
            String::from_utf8_lossy(text)
                .lines()
                .filter(|line| line.starts_with('#'))
                .map(str::to_owned)
                .collect::<Vec<_>>()
        };
        assert_eq!(comments(&new), comments(text.as_bytes()), "{server}");
    }
}

/// Every directive, with a value that is no default.
const EVERYTHING: &str = "\
sentinel announce-hostnames yes
sentinel announce-ip 10.0.0.1
sentinel announce-port 26380
sentinel auth-pass m \"a b\"
sentinel auth-user m watcher
sentinel client-reconfig-script m /bin/true
sentinel config-epoch m 3
sentinel current-epoch 7
sentinel deny-scripts-reconfig no
sentinel down-after-milliseconds m 1000
sentinel failover-timeout m 2000
sentinel fence m no
sentinel known-replica m replica.example 6380
sentinel known-sentinel m 10.0.0.2 26379 aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa
sentinel leader-epoch m 5
sentinel master-reboot-down-after-period m 4000
sentinel monitor m primary.example 6379 2
sentinel myid bbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbb
sentinel notification-script m /bin/false
sentinel parallel-syncs m 5
sentinel promote-stale m yes
sentinel rename-command m config settings
sentinel resolve-hostnames yes
sentinel sentinel-pass secret
sentinel sentinel-user friend
";

#[test]
fn every_directive_is_read_in_any_order_and_written_back() {
    let state = loaded(EVERYTHING).state();
    assert_eq!(state, EVERYTHING.lines().collect::<Vec<_>>());
    let reversed: Vec<&str> = EVERYTHING.lines().rev().collect();
    assert_eq!(loaded(reversed.join("\n")).state(), state);
}

#[test]
fn older_and_other_spellings_are_read() {
    let text = "SENTINEL Monitor \"m\" '127.0.0.1' 1 2\nsentinel known-slave m 127.0.0.1 2\n\
        sentinel known-sentinel m 127.0.0.1 3\nsentinel primary-reboot-down-after-period m 9\n\
        sentinel known-replica m 127.0.0.1 2\nsentinel known-replica m 127.0.0.1 1\nsentinel leader-epoch m 4\n\
        sentinel known-sentinel m 127.0.0.1 4 0123456789012345678901234567890123456789\n";
    let mut expected = vec![
        "sentinel config-epoch m 0",
        // Somebody has edited the file: a vote is never newer than the sentinel's own epoch.
        "sentinel current-epoch 4",
        "sentinel known-replica m 127.0.0.1 2",
        "sentinel leader-epoch m 4",
        "sentinel master-reboot-down-after-period m 9",
        "sentinel monitor m 127.0.0.1 1 2",
    ];
    let own = format!("sentinel myid {OWN_ID}");
    expected.push(&own);
    assert_eq!(loaded(text).state(), expected);
}

/// Directives behind `sentinel monitor m 127.0.0.1 1 2`, and the errors of real sentinels. For the last ones
/// there are none: the real ones read the number as 0.
const REASONS: [(&str, &str); 30] = [
    ("foo", "Unrecognized sentinel configuration statement."),
    ("monitor n", "Unrecognized sentinel configuration statement."),
    (
        "monitor n 127.0.0.1 1 2 # cache",
        "Unrecognized sentinel configuration statement. Put comments on a line of their own",
    ),
    ("monitor n 127.0.0.1 1 0", "Quorum must be 1 or greater."),
    ("monitor n 127.0.0.1 1 x", "Quorum must be 1 or greater."),
    (
        "monitor n 127.0.0.1 1 $QUORUM",
        "Quorum must be 1 or greater. Variables are not replaced: write the value",
    ),
    (
        "can-failover m yes",
        "Unrecognized sentinel configuration statement. Remove the line: it has had no meaning since Redis 2.8",
    ),
    ("monitor n 127.0.0.1 70000 1", "Invalid port number."),
    ("monitor m 127.0.0.1 1 2", "Duplicate master name."),
    (
        "monitor n host 1 2",
        "Can't resolve instance hostname. Use an IP address, or set 'sentinel resolve-hostnames yes'",
    ),
    ("down-after-milliseconds n 1", "No such master with specified name."),
    ("down-after-milliseconds m", "Unrecognized sentinel configuration statement."),
    ("down-after-milliseconds m 0", "negative or zero time parameter."),
    ("failover-timeout m 3s", "negative or zero time parameter. Write it in milliseconds, as a plain number"),
    (
        "monitor\u{a0}n 127.0.0.1 1 2",
        "Unrecognized sentinel configuration statement. The line contains non-ASCII characters that look like spaces or quotes. Type it again",
    ),
    (
        "monitor n 127.0.0.1:1 2",
        "Unrecognized sentinel configuration statement. Separate the address and the port with a space",
    ),
    ("master-reboot-down-after-period m -1", "negative time parameter."),
    ("myid abc", "Malformed Sentinel id in myid option."),
    ("resolve-hostnames maybe", "Please specify yes or no for the resolve-hostnames option."),
    ("announce-hostnames maybe", "Please specify yes or no for the announce-hostnames option."),
    ("deny-scripts-reconfig maybe", "Please specify yes or no for the deny-scripts-reconfig options."),
    ("rename-command m PING", "Unrecognized sentinel configuration statement."),
    (
        "rename-command m info b\nsentinel rename-command m INFO c",
        "Same command renamed multiple times with rename-command.",
    ),
    ("auth-pass m a b", "Unrecognized sentinel configuration statement."),
    ("auth-pass n a", "No such master with specified name."),
    ("current-epoch 1 2", "Unrecognized sentinel configuration statement."),
    ("current-epoch -1", "Invalid epoch"),
    ("config-epoch m x", "Invalid epoch"),
    ("announce-port x", "Invalid port number."),
    ("parallel-syncs m x", "argument couldn't be parsed into an integer"),
];

#[test]
fn errors_are_those_of_redis_and_name_the_line() {
    for (directive, reason) in REASONS {
        let text = format!("# mine\nsentinel monitor m 127.0.0.1 1 2\nsentinel {directive}");
        let error = try_load(text.as_bytes()).err().unwrap_or_else(|| panic!("{directive} is accepted"));
        assert_eq!(error.reason, reason, "{directive}");
        assert_eq!(error.place.line, text.lines().count(), "{directive}");
    }
}

/// A sentinel in a container knows its primary by a name whose address changes.
#[test]
fn a_host_name_stays_in_the_file() {
    let old = b"sentinel resolve-hostnames yes\nsentinel monitor m primary.example 6379 2\n";
    let mut sentinel = loaded(old);
    let ip = "10.0.0.1".parse().unwrap();
    sentinel.1.tick(Monotonic(0));
    for effect in sentinel.1.take_effects() {
        if let Effect::Open { connection, .. } = effect {
            sentinel.1.opened(connection, ip, ip, Monotonic(0));
        }
    }
    assert_eq!(sentinel.1.group("m").unwrap().primary().address().ip, Some(ip));
    assert!(sentinel.page(old).starts_with(old));
}

#[test]
fn passwords_stay_out_of_errors() {
    for line in
        ["auth-pass n secret", "\"auth-pass\" n secret", "sentinel-pass secret more", "auth-pass n 'secret"]
    {
        let error = try_load(format!("sentinel {line}").as_bytes()).err().unwrap().to_string();
        assert!(!error.contains("secret"), "{error}");
    }
}

#[test]
fn a_line_is_replaced_where_it_stands() {
    let old = "# the shop\nport 26380\n# its cache\nsentinel monitor cache 127.0.0.1 1 2\nsentinel down-after-milliseconds cache 5000\n\
        sentinel parallel-syncs cache 1\n\n# jobs\nsentinel monitor jobs 127.0.0.1 2 2\nsentinel auth-pass jobs old\n\
        sentinel known-replica jobs 127.0.0.1 3\nloglevel notice\n";
    let mut sentinel = loaded(old);
    // The state after a failover of `jobs`.
    let switched = old
        .replace("jobs 127.0.0.1 3\n", "jobs 127.0.0.1 2\n")
        .replace("jobs 127.0.0.1 2 2", "jobs 127.0.0.1 3 2");
    sentinel.1 = loaded(switched).1;
    let options: [&[u8]; 4] = [b"auth-pass", b"", b"down-after-milliseconds", b"1000"];
    sentinel.1.set("jobs", &options, Monotonic(0)).unwrap().unwrap();
    assert_eq!(
        String::from_utf8(sentinel.page(old.as_bytes())).unwrap(),
        "# the shop\nport 26380\n# its cache\nsentinel monitor cache 127.0.0.1 1 2\nsentinel down-after-milliseconds cache 5000\n\
         sentinel parallel-syncs cache 1\n\n# jobs\nsentinel monitor jobs 127.0.0.1 3 2\n\n\
         sentinel known-replica jobs 127.0.0.1 2\nloglevel notice\n\n\
         # Generated by CONFIG REWRITE\nprotected-mode no\nsentinel myid 0123456789012345678901234567890123456789\n\
         sentinel config-epoch cache 0\nsentinel leader-epoch cache 0\nsentinel down-after-milliseconds jobs 1000\n\
         sentinel config-epoch jobs 0\nsentinel leader-epoch jobs 0\nsentinel current-epoch 0\n"
    );
}

/// In Redis such a file does not load again: the rewritten one introduces the group twice.
#[test]
fn a_group_in_an_included_file_is_not_repeated() {
    let old = b"include /data/group.conf\n";
    let mut sentinel = loaded(old);
    let new = String::from_utf8(sentinel.page(old)).unwrap();
    assert!(!new.contains("monitor m") && !new.contains("parallel-syncs"), "{new}");
    sentinel.1.set("m", &[b"parallel-syncs", b"1"], Monotonic(0)).unwrap().unwrap();
    let new = sentinel.page(old);
    assert_eq!(loaded(&new).1.group("m").unwrap().options().parallel_syncs, 1);
    assert_eq!(loaded(&new).page(&new), new);
}

#[test]
fn a_sentinel_keeps_no_data_and_follows_no_primary() {
    let old = "save 900 1\nappendonly yes\nreplicaof 127.0.0.1 1\n";
    let sentinel = loaded(old);
    assert!(sentinel.0.save.0.is_empty() && !sentinel.0.appendonly && sentinel.0.replicaof.is_empty());
    let new = String::from_utf8(sentinel.page(old.as_bytes())).unwrap();
    assert!(new.starts_with(old), "{new}");
    assert_eq!((sentinel.0.port, sentinel.0.protected_mode), (26379, false));
}

fn word() -> impl Strategy<Value = Vec<u8>> {
    prop_oneof![
        "[a-z]{1,3}".prop_map(String::into_bytes),
        "[ -~]{1,4}".prop_map(String::into_bytes),
        "\\PC{1,3}".prop_map(String::into_bytes)
    ]
}

fn quoted(word: &[u8]) -> String {
    let mut text = Vec::new();
    seawall::text::quote::write_quoted(&mut text, word);
    String::from_utf8(text).unwrap()
}

/// Directives of a group with this name, as the user or a sentinel may have written them.
fn group(name: Vec<u8>) -> impl Strategy<Value = String> {
    let name = quoted(&name);
    let option = prop_oneof![
        (
            prop::sample::select(vec![
                "down-after-milliseconds",
                "failover-timeout",
                "parallel-syncs",
                "config-epoch",
                "leader-epoch"
            ]),
            1..40_000u32
        )
            .prop_map(|(option, value)| (option, value.to_string())),
        (prop::sample::select(vec!["auth-pass", "auth-user", "notification-script"]), word())
            .prop_map(|(option, value)| (option, quoted(&value))),
        (1..9u16).prop_map(|port| ("known-replica", format!("127.0.0.1 {port}"))),
        ("[a-c]{40}", 1..9u16).prop_map(|(id, port)| ("known-sentinel", format!("127.0.0.1 {port} {id}"))),
        prop::bool::ANY.prop_map(|fence| ("fence", if fence { "yes".into() } else { "no".into() })),
    ];
    (1..9u16, 1..5u32, prop::collection::vec(option, 0..8)).prop_map(move |(port, quorum, options)| {
        let options =
            options.into_iter().map(|(option, value)| format!("sentinel {option} {name} {value}\n"));
        format!("sentinel monitor {name} 127.0.0.1 {port} {quorum}\n{}", options.collect::<String>())
    })
}

fn file() -> impl Strategy<Value = String> {
    let names = prop::collection::btree_set(word(), 0..4);
    let groups = names.prop_flat_map(|names| names.into_iter().map(group).collect::<Vec<_>>());
    (groups, 0..9u32, "(# note\n|\n|port 5\n|loglevel notice\n){0,4}").prop_map(|(groups, epoch, others)| {
        format!("{others}{}sentinel current-epoch {epoch}\n{others}", groups.concat())
    })
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(100))]

    #[test]
    fn any_state_is_the_same_after_a_restart(now in file(), old in file()) {
        let sentinel = loaded(&now);
        for old in [&now, &old] {
            let new = sentinel.page(old.as_bytes());
            let again = try_load(&new).map_err(|error| TestCaseError::fail(error.to_string()))?;
            prop_assert_eq!(again.state(), sentinel.state());
            prop_assert_eq!(String::from_utf8(again.page(&new)), String::from_utf8(new));
        }
    }

    #[test]
    fn no_file_makes_it_panic(text in prop::collection::vec(any::<u8>(), 0..60), line in "[a-z-]{0,12}( [a-z0-9.\"]{0,9}){0,5}") {
        let _ = try_load(&[b"sentinel monitor m 127.0.0.1 1 2\nsentinel ", line.as_bytes(), b"\n", &text].concat());
    }
}

/// A sentinel with this file of the user's, and this state.
fn with_state(given: &str, state: &[u8]) -> Loaded {
    let (mut config, mut read) = (Config::of_sentinel(), |_: &str| Ok(Vec::new()));
    let given = format!("sentinel state-config-file state.conf\n{given}");
    config.load("sentinel.conf", given.as_bytes(), &mut read).unwrap();
    config.part_from_state();
    config
        .load_state("state.conf", state, &mut read, |host| host.replace("first", "10.0.0.1").parse().ok())
        .unwrap();
    let sentinel = Sentinel::load(&config, OWN_ID.into(), 1, Monotonic(0)).unwrap();
    Loaded(config, sentinel)
}

#[test]
fn edits_of_the_users_file_win_over_the_state() {
    let given = "sentinel monitor m 10.0.0.1 6379 2\nsentinel parallel-syncs m 3";
    let learnt = "sentinel monitor m 10.0.0.2 6379 1\nsentinel parallel-syncs m 4\nsentinel config-epoch m 7\n\
        sentinel leader-epoch m 8\nsentinel known-replica m 10.0.0.1 6379\nsentinel known-replica m 10.0.0.3 6379\n\
        sentinel monitor added 10.0.1.1 6379 1\n";
    let state = with_state(given, learnt.as_bytes()).page(b"");
    let cases = [
        ("", "", Some("10.0.0.2 quorum 1 syncs 4 servers 3 vote 8")),
        ("6379 2", "6379 3", Some("10.0.0.2 quorum 3 syncs 4 servers 3 vote 8")),
        ("m 3", "m 5", Some("10.0.0.2 quorum 1 syncs 5 servers 3 vote 8")),
        ("10.0.0.1", "10.0.0.3", Some("10.0.0.2 quorum 1 syncs 4 servers 3 vote 8")),
        (
            "sentinel monitor m 10.0.0.1",
            "sentinel resolve-hostnames yes\nsentinel monitor m first",
            Some("10.0.0.2 quorum 1 syncs 4 servers 3 vote 8"),
        ),
        ("10.0.0.1", "10.0.0.9", Some("10.0.0.9 quorum 2 syncs 4 servers 1 vote 8")),
        (given, "", None),
    ];
    for (old, new, expected) in cases {
        let edited = given.replace(old, new);
        let first = with_state(&edited, &state);
        for Loaded(_, sentinel) in [with_state(&edited, &first.page(&state)), first] {
            let found = sentinel.group("m").map(|group| {
                let (host, options) = (&group.primary().address().host, group.options());
                let (servers, vote) = (group.servers().count(), group.vote().epoch);
                format!(
                    "{host} quorum {} syncs {} servers {servers} vote {vote}",
                    options.quorum, options.parallel_syncs
                )
            });
            assert_eq!(found.as_deref(), expected, "{edited}");
            assert!(sentinel.group("added").is_some());
        }
    }
    assert_eq!(with_state("", b"sentinel leader-epoch m 8\n").1.groups().len(), 0);
}
