//! `seawall cli`, and the line editing that it shares with the playground.

mod connections;
mod modes;
mod prompt;
pub mod running;
mod scripts;

use std::io::Write;
use std::process::{Command, Stdio};

use seawall::text::quote::split_args;

use crate::addresses::program;

/// The standard output, the standard error and the exit status.
type Ended = (String, String, i32);

/// The arguments have quotes as at the prompt.
fn client(program: &str, arguments: &str) -> Command {
    let mut command = Command::new(program);
    command
        .args(split_args(arguments.as_bytes()).unwrap().into_iter().map(|it| String::from_utf8(it).unwrap()));
    command.env_clear().env("PATH", std::env::var_os("PATH").unwrap());
    command
}

fn cli(port: u16, arguments: &str) -> Command {
    client(&program(), &format!("cli -p {port} {arguments}"))
}

/// Each byte of the output becomes one character, so that none is lost.
fn run(command: &mut Command, input: impl AsRef<[u8]>) -> Ended {
    let mut child =
        command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap();
    // The program need not read its input.
    let _ = child.stdin.take().unwrap().write_all(input.as_ref());
    let (output, text) =
        (child.wait_with_output().unwrap(), |bytes: Vec<u8>| bytes.into_iter().map(char::from).collect());
    (text(output.stdout), text(output.stderr), output.status.code().unwrap())
}

#[track_caller]
fn succeeds(command: &mut Command, input: impl AsRef<[u8]>, expected: &str) {
    assert_eq!(run(command, input), (expected.into(), String::new(), 0), "{command:?}");
}

#[track_caller]
fn fails(command: &mut Command, input: &str, why: &str) {
    let (_, error, status) = run(command, input);
    assert!(
        status == 1 && error.contains(why) && !error.contains("hunter2"),
        "{command:?}: {status}: {error}"
    );
}
