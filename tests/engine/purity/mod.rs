//! Checks the rules of the architecture in the source code: which modules each one may import, where the
//! operating system may be used, where code may await, and which files may contain `unsafe`.
//!
//! Source files are read as tokens, so comments and strings do not count. Clippy forbids some of the same
//! things, but does not know the modules.
#![allow(clippy::disallowed_methods, reason = "a test reads the sources")]

mod circles;
mod engine;
mod layers;
mod source;
mod thresholds;
mod words;

use source::{Named, Source, is_below, sources};

/// Every file or directory with `unsafe` code, and why it is needed.
const UNSAFE: &[(&str, &str)] = &[
    ("src/data/types/listpack/names/", "a shared name is read without a lock, and its slot is used again"),
    ("src/engine/keys/names/mod.rs", "only the engine knows that no hash has a name any more"),
    ("src/loadable/", "implements the C API for modules, forks, and lends the engine to their threads"),
    ("src/glibc.rs", "gives a safe function the name of one in libm"),
    ("src/runtime/tokio/allocator.rs", "implements `GlobalAlloc`"),
    ("src/runtime/tokio/aio.rs", "makes the system calls of asynchronous I/O, and forks to try them"),
    ("src/runtime/tokio/together.rs", "lends the buffers of many sockets to the kernel"),
    ("src/runtime/tokio/crash.rs", "installs a handler of signals"),
    ("src/runtime/tokio/direct/aio.rs", "lends buffers to the kernel for asynchronous reads"),
    ("src/runtime/tokio/portable.rs", "forks to leave the terminal, and asks for the size of the memory"),
    ("src/runtime/tokio/stopwatch.rs", "reads the processor's time stamp counter"),
    ("src/base/protocol/append.rs", "writes replies into the spare capacity of their buffer"),
    ("src/data/types/hash_key/four.rs", "hashes four keys at once with AVX2"),
    (
        "src/engine/command/call/finding.rs",
        "borrows the engine again where a lookup has found an expired key",
    ),
    ("src/engine/scripting/lua/base.rs", "feeds Lua's parser, and reads its stack frames"),
    ("src/engine/scripting/lua/buffer.rs", "collects bytes in a block of Lua"),
    ("src/engine/scripting/lua/call.rs", "reads a reply while Lua may raise an error"),
    ("src/engine/scripting/lua/cjson/mod.rs", "keeps its settings in a block of Lua"),
    ("src/engine/scripting/lua/frame.rs", "makes C functions for Lua"),
    ("src/engine/scripting/lua/heap.rs", "is Lua's allocator"),
    ("src/engine/scripting/lua/progress.rs", "is Lua's hook"),
    ("src/engine/scripting/lua/stack.rs", "passes values on Lua's stack"),
    ("src/engine/scripting/lua/strings/mod.rs", "makes an iterator, and calls back into Lua"),
    ("src/engine/scripting/lua/tables.rs", "moves the elements of a table through Lua's stack"),
    ("src/engine/scripting/lua/vm.rs", "gives a Lua state its allocator"),
    ("src/data/types/shared.rs", "lets snapshots read a value that its owner changes between two looks"),
    ("src/data/types/stream/mod.rs", "reads text that the stream itself has written"),
    ("src/data/types/table/", "stores entries in allocations of their exact size"),
    ("src/modules/vectors/kernels/", "computes dot products with AVX2 and NEON, and prefetches vectors"),
    ("sim/core/src/progress/rest.rs", "reads the allocator's counters of this thread"),
    ("tests/benches/growth.rs", "asks the allocator how much is used"),
    ("jepsen/clock/src/lib.rs", "replaces functions of the C library"),
];

/// Files that may use tokio and the operating system.
const DOORS: &[&str] = &["src/runtime/", "src/main.rs", "src/tools/", "src/loadable/"];
/// Files that may use `await`.
const WAITING: &[&str] = &["src/node/", "src/runtime/", "src/main.rs"];

/// Paths that only files in [`DOORS`] may use, including everything below them. `*` stands for any prefix.
const OUTSIDE: &[&str] = &[
    "tokio::net",
    "tokio::time",
    "tokio::fs",
    "tokio::process",
    "tokio::signal",
    "tokio::runtime",
    "tokio::task",
    "tokio::spawn",
    "std::thread",
    "std::fs",
    "std::process",
    "std::env",
    "std::os",
    "std::time::Instant",
    "std::time::SystemTime",
    "std::net::TcpStream",
    "std::net::TcpListener",
    "std::net::UdpSocket",
    "*::Instant::now",
    "*::SystemTime::now",
    "*::RandomState",
    "*::thread_rng",
    "getrandom",
];

/// Fails if there are violations, and lists all of them with file and line.
fn require_none(breaches: Vec<String>) {
    assert!(breaches.is_empty(), "\n{}\n", breaches.join("\n"));
}

fn breach(source: &Source, line: usize, what: &str) -> String {
    format!("{}:{line}: {what}", source.file)
}

#[test]
fn only_the_doors_name_time_threads_files_and_sockets() {
    let mut breaches = Vec::new();
    for source in sources("src").iter().filter(|source| !source.is_in(DOORS)) {
        for Named { path, line } in source.paths() {
            if OUTSIDE.iter().any(|place| is_below(&path, place)) {
                breaches.push(breach(source, line, &format!("{} belongs into src/runtime", path.join("::"))));
            }
        }
    }
    require_none(breaches);
}

#[test]
fn only_the_node_waits() {
    let mut breaches = Vec::new();
    for source in sources("src").iter().filter(|source| !source.is_in(WAITING)) {
        let waits = source.lines_with(&[".", "await"]).chain(source.lines_with(&["async"]));
        breaches.extend(waits.map(|line| breach(source, line, "only src/node waits")));
    }
    require_none(breaches);
}

/// Threads that share only queues can differ only in the order of hand-overs, which the simulator draws.
#[test]
fn io_threads_share_no_state_with_the_engine() {
    let is_shared = |name: &str| ["Engine", "Shared", "Mutex", "RwLock", "atomic"].contains(&name);
    let mut breaches = Vec::new();
    for source in sources("src/node/io_thread") {
        let found = source.tokens.iter().filter(|token| is_shared(&token.text));
        breaches.extend(found.map(|token| breach(&source, token.line, "an I/O thread has only its queues")));
    }
    require_none(breaches);
}

#[test]
fn every_select_says_its_order() {
    let mut breaches = Vec::new();
    for source in ["src", "sim/src", "sim/core", "sim/serve"].iter().flat_map(|folder| sources(folder)) {
        for at in 0..source.tokens.len() {
            let is_select = source.text(at) == "select" && source.text(at + 1) == "!";
            if is_select && source.text(at + 3) != "biased" {
                let line = source.tokens[at].line;
                breaches.push(breach(&source, line, "`select!` without `biased;` lets chance decide"));
            }
        }
    }
    require_none(breaches);
}

#[test]
fn unsafe_code_stands_only_where_it_is_listed() {
    let places: Vec<&str> = UNSAFE.iter().map(|(place, _)| *place).collect();
    let (mut breaches, mut found) = (Vec::new(), Vec::new());
    for source in ["src", "sim", "jepsen", "tests"].iter().flat_map(|folder| sources(folder)) {
        let Some(line) = source.lines_with(&["unsafe"]).next() else { continue };
        match places.iter().find(|place| source.is_in(&[**place])) {
            Some(place) => found.push(*place),
            None => breaches.push(breach(&source, line, "`unsafe` in a file that is not listed")),
        }
    }
    let idle = places.iter().filter(|place| !found.contains(*place));
    breaches.extend(idle.map(|place| format!("{place} is listed, but has no `unsafe`")));
    require_none(breaches);
}

/// The threads of modules run the engine, so it must work alike on each.
#[test]
fn the_engine_gains_no_state_of_a_thread() {
    // The first two go with the lock. The third only counts, and the last is a spare buffer.
    const KNOWN: &[&str] = &[
        "src/data/types/block.rs",
        "src/data/types/table/slabs.rs",
        "src/data/types/listpack/names/mod.rs",
        "src/modules/vectors/hnsw/visited.rs",
    ];
    let is_free = |it: &Source| it.is_in(DOORS) || it.is_in(KNOWN) || it.file.contains("tests");
    let mut breaches = Vec::new();
    for source in sources("src").iter().filter(|it| !is_free(it)) {
        breaches.extend(
            source.lines_with(&["thread_local"]).map(|line| breach(source, line, "state of a thread")),
        );
    }
    require_none(breaches);
}
