//! Which parts of the recorded transcripts the proxy port of a group must pass. Pure.
//!
//! It must pass all of them, apart from what [`LEFT_OUT`] and [`PARAGRAPHS`] name with a reason. An operator sends the
//! requests that the proxy port refuses to the data port.

use seawall_transcript::{Script, Step};

/// The proxy port.
pub(super) const PORT: u16 = 6390;
/// The client that uses the data port.
pub(super) const OPERATOR: &str = "operator of the proxy";

/// The beginnings of the requests that the proxy port refuses, with commas between them.
const REFUSED: &str = "acl deluser,acl load,acl save,acl setuser,bgrewriteaof,bgsave,client pause,client unpause,\
    commandlog reset,config resetstat,config rewrite,config set,debug,ft.config,hotkeys reset,hotkeys start,hotkeys stop,\
    latency reset,memory bigkeys,pfdebug,save,slowlog reset";

/// The beginnings of paths below `tests/transcripts/`.
const LEFT_OUT: &[&str] = &[
    // A member is no sentinel, and no node of a cluster. The proxy port refuses replication.
    "cluster/",
    "replication/",
    "sentinel/",
];

/// The paragraphs that are left out: a transcript, and a text in one of their requests.
const PARAGRAPHS: &[(&str, &str)] = &[];

/// The configuration of the group's only member.
pub(super) fn lines(port: u16, own: &[String]) -> String {
    let password = own.iter().filter_map(|line| line.strip_prefix("requirepass "));
    let login = String::from_iter(password.map(|password| format!("masterauth {password}\n")));
    let group = format!("group main 127.0.0.1:{port}\nappendonly yes\n");
    format!("{group}proxy-port {PORT}\n{login}{}", own.join("\n"))
}

/// The script without what a proxy port cannot pass. `None` if nothing is left.
pub(super) fn permitted(path: &str, script: &Script) -> Option<Script> {
    let name = path.strip_prefix("tests/transcripts/").unwrap_or(path);
    if script.topology.is_some() || LEFT_OUT.iter().any(|start| name.starts_with(start)) {
        return None;
    }
    let paragraph = |step: &Step| script.lines[..step.line].iter().rposition(String::is_empty);
    let is_named = |step: &&Step| {
        PARAGRAPHS.iter().any(|(file, text)| *file == name && script.lines[step.line].contains(text))
    };
    let left_out = Vec::from_iter(script.steps.iter().filter(is_named).map(paragraph));
    let mut rest = Script::parse(&script.lines.join("\n")).ok()?;
    rest.steps.retain(|step| !left_out.contains(&paragraph(step)));
    rest.steps
        .iter_mut()
        .filter(|step| is_refused(step, script))
        .for_each(|step| step.client = OPERATOR.into());
    (!rest.steps.is_empty()).then_some(rest)
}

/// The clients of other servers keep their requests.
fn is_refused(step: &Step, script: &Script) -> bool {
    let Some((_, request)) = script.lines[step.line].split_once("> ") else { return false };
    let is_of_main = script.others.iter().all(|(name, _)| *name != step.client);
    is_of_main && REFUSED.split(',').any(|start| request.to_lowercase().starts_with(start))
}
