//! SENTINEL CONFIG and DEBUG: settings of the whole sentinel, and its periods.

use seawall_base::text::pattern::{Case, matches};
use seawall_config::{Apply, Changes};
use seawall_engine::command::Command;
use seawall_engine::{Call, Failure, Flow, Job};
use seawall_ha::sentinel::Refusal;

use super::asked::sentinel;
use super::changed::confirm;
use super::shared::SUBCOMMAND;

pub(super) const CONFIG: Command = Command {
    name: "sentinel|config",
    arity: -4,
    since: "6.2.0",
    summary: "Reads or sets options of the sentinel as a whole.",
    complexity: "O(N) when N is the number of configuration parameters provided",
    syntax: "<SET parameter value [parameter value ...] | GET parameter [parameter ...]>",
    handler: config,
    ..SUBCOMMAND
};

pub(super) const DEBUG: Command = Command {
    name: "sentinel|debug",
    arity: -2,
    since: "7.0.0",
    summary: "Reads or sets the sentinel's internal periods and timeouts, for tests.",
    complexity: "O(N) where N is the number of configurable parameters",
    syntax: "[parameter value [parameter value ...]]",
    handler: debug,
    ..SUBCOMMAND
};

const USAGE: Failure = Failure::fixed(
    "ERR Only SENTINEL CONFIG GET <param> [<param> <param> ...] / SET <param> <value> [<param> <value> ...] are supported.",
);

fn refused(refusal: Refusal) -> Failure {
    Failure::new(format!("ERR {refusal}"))
}

fn config(call: &mut Call<'_>) -> Result<(), Failure> {
    if call.arg_is(2, "get") {
        get(call)
    } else if call.arg_is(2, "set") && call.len() > 4 {
        set(call)
    } else {
        Err(USAGE)
    }
}

fn get(call: &mut Call<'_>) -> Result<(), Failure> {
    let patterns: Vec<&[u8]> = call.request.iter_from(3).collect();
    let level = call.engine.config.get(&[b"loglevel"]).into_iter().map(|(_, value)| ("loglevel", value));
    let all: Vec<_> = sentinel(call)?.settings().all().into_iter().chain(level).collect();
    let mut found: Vec<&(&str, Vec<u8>)> = Vec::new();
    for pattern in patterns {
        let is_wanted = |name: &str| matches(pattern, name.as_bytes(), Case::Ignored);
        let new = all.iter().filter(|(name, _)| is_wanted(name) && !found.iter().any(|(old, _)| old == name));
        found.extend(new.collect::<Vec<_>>());
    }
    call.reply.map(found.len());
    for (name, value) in found {
        call.reply.bulk(name.as_bytes());
        call.reply.bulk(value);
    }
    Ok(())
}

fn set(call: &mut Call<'_>) -> Result<(), Failure> {
    let words: Vec<&[u8]> = call.request.iter_from(3).collect();
    let (pairs, rest) = words.as_chunks();
    if let [name] = rest {
        let name = String::from_utf8_lossy(name);
        return Err(Failure::new(format!("ERR Missing argument '{name}' value")));
    }
    let pairs: Vec<(&[u8], &[u8])> = pairs.iter().map(|&[name, value]| (name, value)).collect();
    for (at, (name, _)) in pairs.iter().enumerate() {
        if pairs[..at].iter().any(|(before, _)| before.eq_ignore_ascii_case(name)) {
            let name = String::from_utf8_lossy(name);
            return Err(Failure::new(format!("ERR Duplicate argument '{name}' to SENTINEL CONFIG SET")));
        }
    }
    let (level, settings): (Vec<_>, Vec<_>) =
        pairs.into_iter().partition(|(name, _)| name.eq_ignore_ascii_case(b"loglevel"));
    let at = call.now.mono;
    let changes = set_level(call, &level)?;
    let result = sentinel(call)?.configure(&settings, at);
    match (result, changes) {
        (Ok(change), None) => confirm(call, change),
        (Ok(change), Some(changes)) => {
            // The level takes effect outside of the engine, and that job replies.
            let save = Job::SentinelSaved(change, [Vec::new(), Vec::new()]);
            let jobs = vec![(save, Vec::new()), (Job::Configure(changes), Vec::new())];
            call.then(Flow::Job(Job::Several(jobs)));
        }
        (Err(refusal), changes) => {
            changes.into_iter().for_each(|changes| call.engine.config.undo(changes));
            return Err(refused(refusal));
        }
    }
    Ok(())
}

/// Sets `loglevel`, which is a parameter of every server.
fn set_level(call: &mut Call<'_>, level: &[(&[u8], &[u8])]) -> Result<Option<Changes>, Failure> {
    let Some((name, value)) = level.first() else { return Ok(None) };
    let changes = call.engine.config.set(level, true).map_err(|_| {
        let [name, value] = [name, value].map(|word| String::from_utf8_lossy(word));
        refused(format!("Invalid value '{value}' to SENTINEL CONFIG SET '{name}'"))
    })?;
    Ok(changes.ask_for(Apply::Logging).then_some(changes))
}

fn debug(call: &mut Call<'_>) -> Result<(), Failure> {
    let words: Vec<&[u8]> = call.request.iter_from(2).collect();
    let sentinel = sentinel(call)?;
    if !words.is_empty() {
        sentinel.adjust_periods(&words).map_err(refused)?;
        call.reply.ok();
        return Ok(());
    }
    let periods = sentinel.periods().all();
    call.reply.map(periods.len());
    for (name, period) in periods {
        call.reply.bulk(name.to_ascii_uppercase().as_bytes());
        call.reply.bulk(period.as_millis().to_string().as_bytes());
    }
    Ok(())
}
