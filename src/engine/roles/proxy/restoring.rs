//! Tells the proxy the state of a session, and gives that state to the session of the next link.
//!
//! Settings are set directly. The login, tracking, subscriptions and the open transaction are restored by requests that
//! pass the usual gates, and whose replies are dropped. If one of them fails, the connection is closed.

use std::time::Duration;

use seawall_base::protocol::client::encode;
use seawall_base::protocol::reply::{Reply, Version};
use seawall_base::text::pattern::{Case, matches};
use seawall_base::{injected, sometimes};
use seawall_ha::proxy::{self, Flags, Message, Resume, SETTINGS_BYTES_MAX, Settings};

use super::channels::has_unlogged_channel;
use super::forwarded::{PROXY_BITS, Stage};
use super::forwarding::{Forwarding, link_of};
use super::framing::Logging;
use crate::access::Accounts;
use crate::clients::client::ReplyMode;
use crate::clients::pubsub::{Space, Subscriptions};
use crate::clients::session::Session;
use crate::clients::tracking::ClientTracking;
use crate::{Engine, Flow};

const REPLY_MODES: [ReplyMode; 4] = [ReplyMode::On, ReplyMode::Off, ReplyMode::SkipNext, ReplyMode::Skip];

/// Appends the encoded settings of a session.
pub(super) fn write_settings(session: &Session, accounts: &Accounts, out: &mut Vec<u8>) {
    let mut tracking = Vec::new();
    session.tracking.iter().for_each(|it| write_tracking(it, &mut tracking));
    let settings = Settings {
        user: &accounts[session.shown_user()].name,
        is_authenticated: accounts.is_open() || session.user.is_some(),
        tracking: &tracking,
        ..settings_of(session)
    };
    let start = out.len();
    settings.write(out);
    if out.len() - start > SETTINGS_BYTES_MAX {
        out.truncate(start);
        Settings {
            user: &[],
            name: &[],
            library_name: &[],
            library_version: &[],
            tracking: &[],
            is_bound: true,
            ..settings
        }
        .write(out);
    }
}

/// It names every field, so a new one does not compile until it is decided what a failover does with it.
fn settings_of(session: &Session) -> Settings<'_> {
    #[rustfmt::skip]
    let Session {
        name, library_name, library_version, db, version, no_evict, no_touch, reply_mode, transaction, watch, tracking,
        fieldsets, forwarded,
        // Requests restore these, and ATTACH those of the second line.
        user: _, subscriptions: _, blocked: _,
        id: _, peer: _, local: _, is_encrypted: _, last_write: _,
        // A forwarded session has none of these, or they mean nothing at a primary.
        monitor: _, role: _, is_lent: _, io_thread: _, share: _, accepts_replica: _, wants_primary: _, asking_for: _,
        local_for: _, last_dot: _,
        // These belong to one request, which runs again.
        restoring: _, probe: _, asking: _, reading: _, uncounted: _, waiting: _, place_in_line: _, waiting_since: _, trace: _,
        traced: _,
        // These describe the link.
        reset_at: _, wrong_passwords: _, descriptor: _, connected: _, active: _, last_command: _, commands: _, reads: _,
        counts: _, inspections: _, closing: _, outbox: _, traffic: _, shared_output: _, accounted_bytes: _, held: _,
    } = session;
    let is_redirected = tracking.as_ref().is_some_and(|it| it.redirect.is_some());
    Settings {
        db: *db as u64,
        reply_mode: REPLY_MODES.iter().position(|mode| mode == reply_mode).unwrap_or_default() as u8,
        name,
        library_name,
        library_version,
        is_resp3: *version == Version::Resp3,
        no_touch: *no_touch,
        no_evict: *no_evict,
        caching: tracking.as_ref().is_some_and(|it| it.caching),
        watches: watch.changed || !watch.is_empty(),
        is_in_transaction: transaction.is_some(),
        is_refused: transaction.as_ref().is_some_and(|it| it.refused),
        is_bound: is_redirected
            || fieldsets.memory_bytes() > 0
            || forwarded.as_ref().is_some_and(|it| it.is_bound),
        ..Settings::default()
    }
}

fn write_tracking(tracking: &ClientTracking, out: &mut Vec<u8>) {
    let options: [(&[u8], bool); 4] = [
        (b"BCAST", tracking.broadcast),
        (b"OPTIN", tracking.opt_in),
        (b"OPTOUT", tracking.opt_out),
        (b"NOLOOP", tracking.no_loop),
    ];
    let mut words: Vec<&[u8]> = vec![b"CLIENT", b"TRACKING", b"ON"];
    words.extend(options.into_iter().filter(|(_, is_set)| *is_set).map(|(word, _)| word));
    words.extend(tracking.prefixes.iter().flat_map(|prefix| [&b"PREFIX"[..], prefix]));
    encode(out, &words);
}

/// While requests restore the session, their errors must show, so the mode of replies is left out.
fn apply(session: &mut Session, settings: &Settings<'_>) {
    session.db = if injected!("select-not-restored") { 0 } else { settings.db as usize };
    session.version = if settings.is_resp3 { Version::Resp3 } else { Version::Resp2 };
    settings.name.clone_into(&mut session.name);
    settings.library_name.clone_into(&mut session.library_name);
    settings.library_version.clone_into(&mut session.library_version);
    (session.no_touch, session.no_evict) = (settings.no_touch, settings.no_evict);
    // Nobody knows what has happened to the watched keys meanwhile.
    session.watch.changed = settings.watches && !injected!("watch-forgotten");
    session.tracking.iter_mut().for_each(|tracking| tracking.caching = settings.caching);
}

impl Forwarding<'_> {
    /// Takes the first frame of a link.
    pub(super) fn begin_restoring(&mut self, resume: Resume) {
        let Resume { settings, restoring, messages, blocked_ms, first_proxy } = resume;
        let link = self.link();
        if link.stage != Stage::Attached {
            return;
        }
        (link.settings, link.messages, link.has_blocked_for) =
            (settings, Some(messages), Duration::from_millis(blocked_ms));
        link.first_proxy = first_proxy.map_or(link.name.proxy, |number| number % (1 << PROXY_BITS));
        let mut frames = Vec::new();
        self.go_on_restoring(restoring, &mut frames);
        self.link().frames = frames;
        self.engine.wake(self.client);
    }

    /// Judges a request that restores the session.
    pub(super) fn end_restoring_request(&mut self, reply: &[u8], flow: Flow, out: &mut Vec<u8>) -> Flow {
        let link = self.link();
        link.has_logged_in = false;
        match link.stage {
            Stage::Restoring(left) if flow == Flow::Continue && !reply.starts_with(b"-") => {
                self.go_on_restoring(left - 1, out)
            }
            // The job of a wrong password delays only its error.
            _ => self.give_up("its login, its subscriptions or its transaction are refused"),
        }
    }

    fn go_on_restoring(&mut self, left: u64, out: &mut Vec<u8>) -> Flow {
        let encoded = self.link().settings.clone();
        let databases = self.engine.keyspace.databases.len() as u64;
        let Some(settings) = Settings::parse(&encoded).filter(|settings| settings.db < databases) else {
            return self.give_up("the primary lacks its database");
        };
        let names = [settings.name, settings.library_name, settings.library_version];
        if !names.into_iter().flatten().all(u8::is_ascii_graphic) {
            return self.give_up("its name has spaces, newlines or special characters");
        }
        apply(self.session(), &settings);
        self.link().stage = Stage::Restoring(left);
        if left == 0 { self.end_restoring(&settings, out) } else { Flow::Continue }
    }

    fn end_restoring(&mut self, settings: &Settings<'_>, out: &mut Vec<u8>) -> Flow {
        let (engine, session) = (&*self.engine, &self.engine.sessions[self.client]);
        if !settings.user.is_empty() && *settings.user != *engine.accounts[session.shown_user()].name {
            return self.give_up("it would go on as another user");
        } else if settings.is_authenticated && engine.must_authenticate(session) {
            return self.give_up("the default user has got a password");
        }
        let mut output = match missed_messages(self.engine, &self.engine.sessions[self.client]) {
            Ok(output) => output,
            Err(reason) => return self.give_up(reason),
        };
        let session = self.session();
        session.reply_mode = REPLY_MODES.get(usize::from(settings.reply_mode)).copied().unwrap_or_default();
        session.transaction.iter_mut().for_each(|transaction| transaction.refused = settings.is_refused);
        session.outbox = Vec::new();
        link_of(session).stage = Stage::Serving;
        if session.tracking.is_some() {
            self.engine.send_invalidation(self.client, None);
        }
        self.write_frame(Flags::NONE, &mut output, Logging::None, out);
        Flow::Continue
    }

    /// The proxy learns the reason with its next ATTACH, and logs it.
    fn give_up(&mut self, reason: &'static str) -> Flow {
        sometimes!("proxy: session cannot be restored");
        let name = self.link().name;
        self.engine.proxies.closed.insert(name, reason);
        self.close()
    }
}

/// What a subscriber has not got since its position. The error says why that is not known.
fn missed_messages(engine: &Engine, session: &Session) -> Result<Vec<u8>, &'static str> {
    let (mut output, position) = (Vec::new(), session.forwarded.as_ref().and_then(|link| link.messages));
    let Some((subscriptions, position)) = session.subscriptions.as_deref().zip(position) else {
        return Ok(output);
    };
    if has_unlogged_channel(subscriptions, !engine.config.notify_keyspace_events.is_empty()) {
        return Err("it may have missed keyspace notifications or invalidations");
    }
    // Most messages of a strong cluster come from other shards, and are not in this log.
    if !engine.strong.is_enabled && !injected!("message-gap") {
        let messages = engine
            .proxies
            .table
            .messages_after(position)
            .ok_or("it has missed more messages than are kept")?;
        messages.for_each(|message| {
            write_message(subscriptions, message, &mut Reply::new(&mut output, session.version))
        });
    }
    sometimes!("proxy: missed messages are sent", !output.is_empty());
    Ok(output)
}

/// Writes a message as often as PUBLISH would have sent it to these subscriptions.
fn write_message(
    subscriptions: &Subscriptions,
    Message { space, channel, text }: Message<'_>,
    reply: &mut Reply<'_>,
) {
    let mut write = |parts: &[&[u8]]| {
        reply.push(parts.len());
        parts.iter().for_each(|part| reply.bulk(part));
    };
    let is_sharded = space == proxy::Space::Shards;
    if subscriptions.has(if is_sharded { Space::Shards } else { Space::Channels }, channel) {
        write(&[if is_sharded { b"smessage" } else { b"message" }, channel, text]);
    }
    let patterns =
        subscriptions.names(Space::Patterns).filter(|it| !is_sharded && matches(it, channel, Case::Matters));
    patterns.for_each(|pattern| write(&[b"pmessage", pattern, channel, text]));
}
