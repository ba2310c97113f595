//! Code and docs use the words of the field.

use std::path::Path;

use super::require_none;
use super::source::files;

/// Words that the project does not use, and what to write instead. A single word is found as a whole, also in
/// the plural and inside `snake_case` and `CamelCase`. A phrase is found anywhere in a line.
const REPLACED: &[(&str, &str)] = &[
    ("append log", "AOF"),
    ("dump file", "RDB file"),
    ("begin anew", "full resync"),
    ("begins anew", "full resync"),
    ("began anew", "full resync"),
    ("past its deadline", "expired"),
    ("set_deadline", "set_expiry"),
    ("key's deadline", "expiry"),
    ("primary's history", "replication stream"),
    ("planted", "injected"),
    ("rumour", "gossip entry"),
    ("whoever", "the name of the thing"),
    ("see the module", "a sentence that says it"),
    ("take_hello", "on_hello"),
    ("take_info", "on_info"),
    ("take_reply", "on_reply"),
    ("turn_replicas", "reconfigure_replicas"),
    ("lane", "I/O thread"),
    ("seat", "connection"),
    ("bell", "wake-up"),
    ("parcel", "messages"),
    ("vigil", "spin"),
    ("nap", "sleep"),
    ("keeper", "a name that says what it does"),
    ("homecoming", "recall"),
    ("lobby", "handshake queue"),
];

/// Released names that have a replaced word, and the beginnings of the paths where they may stand.
const RELEASED: &[(&str, &[&str])] = &[
    // `Runtime::start_lane` and `Runtime::nap`.
    ("lane", &["src/runtime/lib.rs", "src/runtime/tokio/mod.rs", "sim/core/src/runtime/mod.rs"]),
    ("lane", &["tests/server/threads/growing.rs"]),
    ("nap", &["src/runtime/lib.rs", "src/runtime/tokio/mod.rs"]),
    // `LaneFaults` and `Config::lanes_max`.
    ("lane", &["src/engine/lib.rs", "src/engine/released.rs", "src/config/threads.rs"]),
    // `Lanes` and `Sentinel::take_hello`, with their test and the list of changed names.
    ("lane", &["tests/released/names.rs", "docs/reference/rust.md"]),
    ("take_hello", &["src/ha/sentinel/released.rs", "tests/released/names.rs"]),
    // The field `Faults::lanes`, and the scenario `lanes`.
    ("lane", &["src/node/options.rs", "src/node/start.rs", "sim/core/src/server.rs", "sim/core/src/bugs/"]),
    ("lane", &["sim/src/scenario/io_threads.rs", "sim/tests/", "docs/testing/simulator.md"]),
    ("lane", &["sim/src/explain/promises.rs"]),
    // `Seats` and the fields that say on which machine a client runs.
    ("seat", &["jepsen/", "sim/src/scenario/written/", "sim/core/src/topology/", "sim/core/src/run.rs"]),
    (
        "seat",
        &[
            "sim/serve/src/serve/",
            "sim/core/src/scenario_files/",
            "sim/src/cli/serve.rs",
            "docs/your-code.md",
        ],
    ),
    // `workload::keeper`, the client that asks for saves.
    (
        "keeper",
        &[
            "jepsen/kill/",
            "sim/core/src/workload/",
            "sim/src/scenario/durability/",
            "sim/core/src/crashes.rs",
        ],
    ),
];

/// The words of a line in lower case, with names taken apart.
fn words_of(line: &str) -> Vec<String> {
    let mut spaced = String::new();
    for (before, letter) in std::iter::once(' ').chain(line.chars()).zip(line.chars()) {
        if before.is_lowercase() && letter.is_uppercase() {
            spaced.push(' ');
        }
        spaced.push(if letter.is_alphabetic() { letter.to_ascii_lowercase() } else { ' ' });
    }
    spaced.split_whitespace().map(String::from).collect()
}

/// The rows of [`REPLACED`] that a line of this file breaks.
fn replaced_in(file: &str, line: &str) -> Vec<(&'static str, &'static str)> {
    let (words, text) = (words_of(line), line.to_lowercase());
    let is_found = |old: &str| match old.chars().all(char::is_alphabetic) {
        true => words.iter().any(|word| word == old || word.strip_suffix('s') == Some(old)),
        false => text.contains(old),
    };
    REPLACED.iter().copied().filter(|(old, _)| is_found(old) && !is_released(old, file)).collect()
}

fn is_released(old: &str, file: &str) -> bool {
    RELEASED.iter().any(|(word, places)| *word == old && places.iter().any(|place| file.starts_with(place)))
}

#[test]
fn a_word_is_found_in_names_but_not_in_longer_words() {
    for line in ["Two lanes.", "fn start_lane()", "MyLaneFaults", "LANE_BYTES", "the dump files"] {
        assert_eq!(replaced_in("src/main.rs", line).len(), 1, "{line}");
    }
    assert_eq!(replaced_in("src/main.rs", r"a plane, a Snapshot, labelled, \nappendonly"), []);
    assert_eq!(replaced_in("src/node/start.rs", "faults.lanes, lobby"), [("lobby", "handshake queue")]);
}

#[test]
fn the_words_are_those_of_the_field() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR"));
    let code = ["src", "sim", "jepsen", "tests"].iter().flat_map(|folder| files(&root.join(folder), "rs"));
    let pages = files(&root.join("docs"), "md").into_iter().chain([root.join("README.md")]);
    let mut breaches = Vec::new();
    for path in code.chain(pages).filter(|path| !path.ends_with("purity/words.rs")) {
        let file = path.strip_prefix(root).unwrap_or(&path).display().to_string();
        let text = std::fs::read_to_string(&path).expect("it is text");
        for (number, line) in (1..).zip(text.lines()) {
            let found = replaced_in(&file, line).into_iter();
            breaches
                .extend(found.map(|(word, better)| format!("{file}:{number}: not \"{word}\" but {better}")));
        }
    }
    require_none(breaches);
}
