//! Options of earlier versions are still accepted. `--help` ends the program once all others are known.
#![allow(clippy::disallowed_methods, clippy::disallowed_types, reason = "it runs the program")]

use std::process::Command;

const COMMAND_LINES: &[&str] = &[
    "run --scenario single-node --seed 1 --plant lost-increment --check-determinism --log --history file",
    "sweep --scenario single-node --seeds 0..5 --plant lost-increment --check-determinism",
    "play replicated --seed 1 --runs 2",
    "play --topology replicated --nodes 3 --primaries 3 --replicas 1 --set maxmemory=1gb --persistence always --down-after-ms 1 --quorum 2 --node-timeout-ms 1 --operator furthest --own-node --workload set --clients 5 --clients-sit outside --operations 1 --rate 5.5 --keys 8 --wait 2,1000 --waitaof 1,1,1500 --nemesis partition,kill --every 5",
    "list",
];

#[test]
fn options_of_4f239d8_are_accepted() {
    for line in COMMAND_LINES {
        let mut command = Command::new(env!("CARGO_BIN_EXE_seawall-sim"));
        let output = command.args(line.split(' ')).arg("--help").output().unwrap();
        assert!(output.status.success(), "{line}: {}", String::from_utf8_lossy(&output.stderr));
    }
}
