//! Holds the decision about a request against a plain model of the rules that Redis and Valkey document.

use std::collections::{BTreeMap, BTreeSet};

use proptest::collection::vec;
use proptest::prelude::*;
use proptest::sample::select;
use seawall::config::Config;

use crate::test_engine::TestEngine;

/// Requests, each with all the names by which a rule reaches it. A word in angle brackets is replaced by a name: a key that
/// is read, written, both or neither, or a channel.
const REQUESTS: [(&str, &str); 14] = [
    ("GET <R>", "get @read @string"),
    ("STRLEN <>", "strlen @read @string"),
    ("SET <W> 1", "set @write @string"),
    ("SET <RW> 1 GET", "set @write @string"),
    ("MGET <R> <R>", "mget @read @string"),
    ("LPOP <RW>", "lpop @write"),
    ("COPY <R> <W>", "copy @write"),
    ("ZUNIONSTORE <W> 1 <R>", "zunionstore @write"),
    ("OBJECT ENCODING <>", "object object|encoding @read"),
    ("PUBLISH <&> x", "publish @pubsub"),
    ("CLIENT ID", "client client|id @connection"),
    ("CLIENT UNPAUSE", "client client|unpause @connection @admin"),
    ("ECHO one", "echo echo|one @connection"),
    ("ECHO two", "echo @connection"),
];
const NAMES: [&str; 4] = ["a", "ab", "b", "bb"];
/// Patterns, each with the names that it matches.
const PATTERNS: [(&str, &str); 5] =
    [("a*", "a ab"), ("*b", "ab b bb"), ("?", "a b"), ("[b]*", "b bb"), ("ab", "ab")];

/// A selector as sets.
#[derive(Default)]
struct Model {
    requests: BTreeSet<&'static str>,
    /// For each pattern, the letters of what it allows.
    keys: BTreeMap<String, String>,
    channels: Vec<String>,
    lacks_database: bool,
}

impl Model {
    fn of(rules: &[String]) -> Model {
        let mut model = Model::default();
        rules.iter().flat_map(|rule| rule.split(' ')).for_each(|rule| model.apply(rule));
        model
    }

    fn apply(&mut self, rule: &str) {
        let is_reached =
            |(_, names): &&(_, &str)| names.split(' ').chain(["@all"]).any(|name| name == &rule[1..]);
        let reached = REQUESTS.iter().filter(is_reached).map(|(request, _)| *request);
        match (&rule[..1], rule.split_once('~')) {
            ("+", _) => self.requests.extend(reached),
            ("-", _) => reached.for_each(|request| _ = self.requests.remove(request)),
            ("&", _) => self.channels.push(rule[1..].into()),
            (_, Some(("", pattern))) => self.keys.entry(pattern.into()).or_default().push_str("RW"),
            (_, Some((letters, pattern))) => self.keys.entry(pattern.into()).or_default().push_str(letters),
            _ if rule == "resetkeys" => self.keys.clear(),
            _ if rule == "resetchannels" => self.channels.clear(),
            _ => self.lacks_database = matches!(rule, "db=1" | "resetdbs"),
        }
    }

    fn allows(&self, request: &str, names: &[&str]) -> bool {
        let mut needs = request.split(' ').zip(names).filter_map(|(word, name)| Some((need(word)?, *name)));
        self.requests.contains(request) && needs.all(|(need, name)| self.grants(need, name))
    }

    fn grants(&self, need: &str, name: &str) -> bool {
        let fits = |pattern: &String| {
            pattern == "*"
                || PATTERNS
                    .iter()
                    .any(|(known, names)| known == pattern && names.split(' ').any(|n| n == name))
        };
        let has_key =
            self.keys.iter().any(|(pattern, has)| fits(pattern) && need.chars().all(|c| has.contains(c)));
        if need == "&" { self.channels.iter().any(fits) } else { has_key && !self.lacks_database }
    }
}

fn need(word: &str) -> Option<&str> {
    word.strip_prefix('<')?.strip_suffix('>')
}

fn selector() -> impl Strategy<Value = Vec<String>> {
    let names: Vec<_> = REQUESTS.iter().flat_map(|(_, names)| names.split(' ')).chain(["@all"; 6]).collect();
    let of_commands =
        (select(&["+", "+", "-"]), select(names)).prop_map(|(sign, name)| format!("{sign}{name}"));
    let rule = prop_oneof![
        5 => of_commands.prop_filter("a first argument cannot be taken away", |rule| rule != "-echo|one"),
        5 => (select(&["~", "%R~", "%W~", "%RW~", "&"]), select(&PATTERNS)).prop_map(|(sign, of)| format!("{sign}{}", of.0)),
        1 => select(&["resetkeys", "resetchannels", "%R~*", "%W~*", "db=0,2", "db=1", "alldbs", "resetdbs"]).prop_map(Into::into),
    ];
    // No pattern may follow these.
    let last = select(&["alldbs", "~*", "&*", "~* &*", "+@all ~* &*"]);
    (vec(rule, 1..14), proptest::option::weighted(0.3, last.prop_map(String::from)))
        .prop_map(|(rules, last)| rules.into_iter().chain(last).collect())
}

/// A server with the file that CONFIG REWRITE would leave.
fn restarted(server: &TestEngine) -> TestEngine {
    let mut config = Config::default();
    let file = server.engine.config.rewrite(b"");
    config.load("redis.conf", &file, &mut |_| Ok(Vec::new())).expect("its own file");
    TestEngine::new(config)
}

proptest! {
    #[test]
    #[ignore = "slow: ci/test tests"]
    fn a_request_runs_if_one_selector_allows_all_of_it(selectors in vec(selector(), 1..4), names in vec(select(&NAMES), 4)) {
        let further: String = selectors[1..].iter().map(|rules| format!(" ({})", rules.join(" "))).collect();
        let mut server = TestEngine::new(Config::default());
        prop_assert_eq!(server.ask(&format!("ACL SETUSER u on nopass {}{further}", selectors[0].join(" "))), "+OK\r\n");
        let mut restarted = restarted(&server);
        server.ask("AUTH u any");
        for (request, _) in REQUESTS {
            let words: Vec<_> = request.split(' ').zip(&names).map(|(word, name)| need(word).map_or(word, |_| name)).collect();
            let (line, expected) = (words.join(" "), selectors.iter().any(|rules| Model::of(rules).allows(request, &names)));
            prop_assert_eq!(!server.ask(&line).starts_with("-NOPERM"), expected, "{}", line);
            prop_assert_eq!(restarted.ask(&format!("ACL DRYRUN u {line}")) == "+OK\r\n", expected, "DRYRUN {}", line);
        }
    }
}
