//! The subcommands that describe users, and what they were or would be denied.

use seawall_base::protocol::reply::Reply;
use seawall_base::protocol::request::OwnedRequest;
use seawall_config::acl::Selector;
use seawall_config::acl::log::Entry;
use seawall_engine::access::{Account, SharedUsers};
use seawall_engine::{Call, Failure};

/// The number of entries that ACL LOG returns by default.
const LOG_ENTRIES: usize = 10;

pub(super) fn whoami(call: &mut Call<'_>) -> Result<(), Failure> {
    let user = call.session().shown_user();
    call.reply.bulk(&call.engine.accounts[user].name);
    Ok(())
}

pub(super) fn users(call: &mut Call<'_>) -> Result<(), Failure> {
    write_all(&mut call.reply, call.engine.accounts.all().into_iter().map(|it| &it.name).collect());
    Ok(())
}

pub(super) fn list(call: &mut Call<'_>) -> Result<(), Failure> {
    let lines = call.engine.accounts.all().into_iter().map(|it| it.rules.line(&it.name).join(&b' '));
    write_all(&mut call.reply, lines.collect());
    Ok(())
}

pub(super) fn getuser(call: &mut Call<'_>) -> Result<(), Failure> {
    let (accounts, has_kinds) = (&call.engine.accounts, call.engine.config.shares_users());
    let was_changed = SharedUsers::of(call.engine).was_changed(call.arg(2));
    let of_configuration = if was_changed { "configured" } else { "local" };
    let kind =
        |account: &Account| has_kinds.then(|| if account.is_shared() { "shared" } else { of_configuration });
    match accounts.find(call.arg(2)) {
        Some(user) => write_user(&mut call.reply, &accounts[user].rules, kind(&accounts[user])),
        None => call.reply.null(),
    }
    Ok(())
}

fn write_user(reply: &mut Reply<'_>, user: &seawall_config::acl::User, kind: Option<&str>) {
    reply.map(3 + field_count(&user.root) + usize::from(kind.is_some()));
    reply.bulk(b"flags");
    reply.set(user.flags().len());
    user.flags().iter().for_each(|flag| reply.bulk(flag.as_bytes()));
    reply.bulk(b"passwords");
    write_all(reply, user.passwords().map(|hash| hash.to_string()).collect());
    write_selector(reply, &user.root);
    reply.bulk(b"selectors");
    reply.array(user.further.len());
    for selector in &user.further {
        reply.map(field_count(selector));
        write_selector(reply, selector);
    }
    kind.into_iter().for_each(|kind| reply.text_field("kind", kind));
}

fn field_count(selector: &Selector) -> usize {
    3 + usize::from(selector.databases.is_some())
}

fn write_selector(reply: &mut Reply<'_>, selector: &Selector) {
    reply.text_field("commands", selector.commands.rules().join(&b' '));
    reply.text_field("keys", selector.keys.rules(b'~').join(&b' '));
    reply.text_field("channels", selector.channels.rules(b'&').join(&b' '));
    selector.database_rule().into_iter().for_each(|rule| reply.text_field("databases", rule));
}

pub(super) fn dryrun(call: &mut Call<'_>) -> Result<(), Failure> {
    let missing =
        |what: &[u8], at| Failure::new([b"ERR ", what, b" '", call.arg(at), b"' not found"].concat());
    let user = call.engine.accounts.find(call.arg(2)).ok_or_else(|| missing(b"User", 2))?;
    let words: OwnedRequest = call.request.iter_from(3).collect();
    let id = call.engine.command_of(words.request()).ok_or_else(|| missing(b"Command", 3))?;
    let command = call.engine.table().row(id).command;
    if !command.arity_fits(call.len() - 3) {
        return Err(Failure::arity(command.name));
    }
    match call.engine.denial(user, call.client, id, words.request()) {
        Some(denial) => call.reply.bulk(&denial.explained(call.arg(2))),
        None => call.reply.ok(),
    }
    Ok(())
}

pub(super) fn log(call: &mut Call<'_>) -> Result<(), Failure> {
    match call.len() {
        2 => write_log(call, LOG_ENTRIES),
        3 if call.arg_is(2, "reset") => {
            call.engine.accounts.log.entries.clear();
            call.reply.ok();
        }
        3 => write_log(call, call.integer(2)?.max(0) as usize),
        _ => return Err(Failure::subcommand("acl", call.arg(1))),
    }
    Ok(())
}

fn write_log(call: &mut Call<'_>, count: usize) {
    let entries = call.engine.accounts.log.entries.iter().take(count);
    call.reply.array(entries.len());
    entries.for_each(|entry| write_entry(&mut call.reply, entry, call.now.wall.millis()));
}

fn write_entry(reply: &mut Reply<'_>, entry: &Entry, now_ms: i64) {
    reply.map(10);
    reply.integer_field("count", entry.count as i64);
    reply.text_field("reason", entry.event.reason.name());
    reply.text_field("context", entry.event.context);
    reply.text_field("object", &entry.event.object);
    reply.text_field("username", &entry.event.username);
    reply.bulk(b"age-seconds");
    reply.double((now_ms - entry.updated_ms) as f64 / 1000.0);
    reply.text_field("client-info", &entry.client);
    reply.integer_field("entry-id", entry.id as i64);
    reply.integer_field("timestamp-created", entry.created_ms);
    reply.integer_field("timestamp-last-updated", entry.updated_ms);
}

pub(super) fn write_all(reply: &mut Reply<'_>, all: Vec<impl AsRef<[u8]>>) {
    reply.array(all.len());
    all.iter().for_each(|one| reply.bulk(one.as_ref()));
}
