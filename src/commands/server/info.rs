//! INFO: the server's state and statistics. It writes the table of [`seawall_engine::figures`] as text.

use std::collections::BTreeSet;
use std::fmt::{Result as Written, Write};

use seawall_engine::command::{Category, Command, DataUse, Flag, Group};
use seawall_engine::figures::{Family, Member, Row, SECTIONS, SENTINEL_SECTIONS, Section, Value, View};
use seawall_engine::state::ModuleState;
use seawall_engine::{Call, Failure};

pub(super) const INFO: Command = Command {
    name: "info",
    arity: -1,
    data_use: DataUse::ByFlags,
    flags: &[Flag::Loading, Flag::Stale],
    categories: &[Category::Dangerous],
    group: Group::Server,
    summary: "Returns the server's statistics and state, in sections.",
    syntax: "[section [section ...]]",
    tips: &["nondeterministic_output", "request_policy:all_shards", "response_policy:special"],
    handler: info,
    ..Command::DEFAULT
};

fn info(call: &mut Call<'_>) -> Result<(), Failure> {
    let words: BTreeSet<Vec<u8>> = call.request.iter_from(1).map(<[u8]>::to_ascii_lowercase).collect();
    let sections = if call.engine.config.sentinel.is_some() { SENTINEL_SECTIONS } else { SECTIONS };
    let (view, mut text) = (View::new(call.engine, call.now).for_client(call.client), String::new());
    let exists = |section: &&Section| match section.name {
        "flex" => call.engine.flex.is_some(),
        // The estimate of a server without compression takes time, so exporters that ask for everything do not get it.
        "compression" => {
            call.engine.config.value_compression.enabled
                || call.engine.background.compression.has_values()
                || words.contains(section.name.as_bytes())
        }
        "regions" => call.engine.config.region.is_enabled(),
        _ => true,
    };
    for section in sections.iter().filter(exists).filter(|section| is_wanted(section, &words)) {
        // Writing to a string cannot fail.
        let _ = write_section(&mut text, section, &view);
    }
    call.states().modules().for_each(|state| _ = write_state(&mut text, state, &words));
    call.engine.hosting.host().into_iter().for_each(|host| host.write_info(call.engine, &words, &mut text));
    call.reply.verbatim("txt", text.as_bytes());
    Ok(())
}

fn is_wanted(section: &Section, words: &BTreeSet<Vec<u8>>) -> bool {
    let has = |word: &str| words.contains(word.as_bytes());
    has("all")
        || has("everything")
        || has(section.name)
        || section.by_default && (words.is_empty() || has("default"))
}

fn write_section(text: &mut String, section: &Section, view: &View<'_>) -> Written {
    if !text.is_empty() {
        text.push_str("\r\n");
    }
    write!(text, "# {}\r\n", section.title)?;
    for row in section.rows {
        match row {
            Row::One(figure) => write_line(text, figure.field.name, &(figure.read)(view))?,
            Row::Each(family) => write_family(text, family, view)?,
        }
    }
    Ok(())
}

/// As in Redis, the section of a module is not among `all`.
fn write_state(text: &mut String, state: &dyn ModuleState, words: &BTreeSet<Vec<u8>>) -> Written {
    let name = state.name();
    if name.is_empty() || !["everything", "modules", name].iter().any(|it| words.contains(it.as_bytes())) {
        return Ok(());
    }
    write!(text, "{}# {name}\r\n", if text.is_empty() { "" } else { "\r\n" })?;
    state.figures().iter().try_for_each(|figure| write_line(text, figure.name, &figure.value.into()))
}

fn write_line(text: &mut String, name: &str, value: &Value<'_>) -> Written {
    match value {
        Value::Absent => Ok(()),
        value => write!(text, "{name}:{value}\r\n"),
    }
}

fn write_family(text: &mut String, family: &Family, view: &View<'_>) -> Written {
    for Member { label, values } in (family.read)(view) {
        // The command of a module may have a colon in its name.
        write!(
            text,
            "{}{}",
            family.prefix,
            if family.label == "command" { label.replace([':', '#'], "_").into() } else { label }
        )?;
        let present = family.fields.iter().zip(&values).filter(|(_, value)| **value != Value::Absent);
        for (at, (field, value)) in present.enumerate() {
            text.push(if at == 0 { ':' } else { ',' });
            match field.name {
                "" => write!(text, "{value}")?,
                name => write!(text, "{name}={value}")?,
            }
        }
        text.push_str("\r\n");
    }
    Ok(())
}
