//! Commands as lines: from the prompt, or from a standard input that is no terminal.

use std::io::{self, BufRead, IsTerminal, Read};
use std::path::PathBuf;
use std::time::{Duration, Instant};

use seawall_base::text::parse_i64;
use seawall_base::text::quote::split_args;

use super::client::{Client, Source};
use super::format::Format;
use super::outcome::{Outcome, Stop, failed, print, unreadable};
use super::state::name_of;
use crate::address;
use crate::prompt::Editor;
use crate::prompt::vocabulary::Vocabulary;
use crate::replies::printable;

const LINE_BYTES_MAX: u64 = 512 << 20;
/// From this duration on, a command's time is shown.
const SLOW: Duration = Duration::from_millis(500);
const OWN_COMMANDS: [&str; 5] = ["clear", "connect", "exit", "help", "quit"];
const HELP: &str = "\
help COMMAND       its arguments, as in `help set`
help @GROUP        the commands of a group, such as @string, @hash, @list or @server
COUNT COMMAND      sends it several times, as in `3 INCR visits`
connect HOST PORT  changes the server
clear, quit        as Ctrl-L and Ctrl-D

Tab completes a word. The arrows and Ctrl-R find earlier lines.
";

pub fn run(client: &mut Client) -> Outcome {
    if io::stdin().is_terminal() { run_prompt(client) } else { run_script(client) }
}

/// A script ends when a command cannot be sent, or gets no reply. Its later lines may depend on that command.
fn run_script(client: &mut Client) -> Outcome {
    client.source = Source::Script;
    client.link()?;
    while let Some(line) = read_line()?
        && !is_quit(&line)
    {
        run_line(client, line.strip_prefix("\u{feff}".as_bytes()).unwrap_or(&line))?;
    }
    Ok(())
}

fn read_line() -> Outcome<Option<Vec<u8>>> {
    let mut line = Vec::new();
    match io::stdin().lock().take(LINE_BYTES_MAX + 1).read_until(b'\n', &mut line).map_err(unreadable)? as u64
    {
        0 => Ok(None),
        _ if line.starts_with(b"\xff\xfe") || line.starts_with(b"\xfe\xff") => {
            failed("The input is UTF-16. Save it as UTF-8.")
        }
        1..=LINE_BYTES_MAX => Ok(Some(line)),
        _ => failed("A line has at most 512 MB. Send a larger value with -x."),
    }
}

fn run_prompt(client: &mut Client) -> Outcome {
    client.source = Source::Prompt;
    client.interrupt.catch().map_err(unreadable)?;
    let _ = client.link().inspect_err(Stop::report);
    let mut editor = Editor::new(vocabulary(), history_file()).map_err(unreadable)?;
    while let Some(line) = editor.read(&client.prompt()).map_err(unreadable)?
        && !is_quit(line.as_bytes())
    {
        client.interrupt.take();
        run_typed(client, line.as_bytes())?;
    }
    Ok(())
}

fn run_typed(client: &mut Client, line: &[u8]) -> Outcome {
    let began = Instant::now();
    match run_line(client, line) {
        Ok(()) if began.elapsed() >= SLOW && client.style.format == Format::Terminal => {
            print(format!("({:.2}s)\n", began.elapsed().as_secs_f64()))?;
        }
        Ok(()) => {}
        Err(Stop::Interrupted) => {
            client.interrupt.take();
            print("\n")?;
            let _ = client.link().inspect_err(Stop::report);
        }
        Err(Stop::OutputClosed) => return Err(Stop::OutputClosed),
        Err(stop) => stop.report(),
    }
    Ok(())
}

fn is_quit(line: &[u8]) -> bool {
    [b"quit", b"exit"].iter().any(|word| line.trim_ascii().eq_ignore_ascii_case(*word))
}

fn run_line(client: &mut Client, line: &[u8]) -> Outcome {
    let Ok(words) = split_args(line) else { return refuse(client, "Invalid argument(s)\n") };
    let Some((first, rest)) = words.split_first() else { return Ok(()) };
    match (&*name_of(&words), rest, parse_i64(first)) {
        ("clear", [], _) => print("\x1b[H\x1b[2J"),
        ("connect", [host, port], _) => {
            let named = address::of_options(None, Some(&printable(host)), Some(&printable(port)), None);
            client.connect_to(named.or_else(|_| failed("Write: connect HOST PORT"))?.address)
        }
        (_, [_, ..], Some(count @ 1..)) => run_command(client, rest, count),
        (_, [_, ..], Some(_)) => refuse(client, "Invalid redis-cli repeat command option value.\n"),
        _ => run_command(client, &words, 1),
    }
}

fn refuse(client: &mut Client, why: &str) -> Outcome {
    client.has_error = true;
    print(why)
}

/// Sends a command, unless it asks for help.
pub fn run_command(client: &mut Client, words: &[Vec<u8>], count: i64) -> Outcome {
    match (&*name_of(words), words) {
        ("help" | "?", [_]) => print(HELP),
        ("help" | "?", [_, topic @ ..]) => match vocabulary().help(&printable(&topic.join(&b' '))) {
            text if text.is_empty() => print("Seawall has no such command or group.\n"),
            text => print(text + "\n"),
        },
        _ => client.repeat(words, count),
    }
}

fn vocabulary() -> Vocabulary {
    Vocabulary::new(&OWN_COMMANDS, Vec::new())
}

fn history_file() -> Option<PathBuf> {
    let path = |variable: &str| std::env::var_os(variable).filter(|it| !it.is_empty()).map(PathBuf::from);
    let named = ["REDISCLI_HISTFILE", "VALKEYCLI_HISTFILE"].into_iter().find_map(path);
    named.or_else(|| Some(path("HOME")?.join(".seawall_history")))
}
