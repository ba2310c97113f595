//! A primary dials each address of each peer, and reads from every server there that is a primary.

use std::collections::BTreeMap;
use std::io;
use std::rc::{Rc, Weak};
use std::time::Duration;

use seawall_base::protocol::client::Greeting;
use seawall_engine::Engine;
use seawall_engine::regions::{self, Ended, Incoming};
use seawall_runtime::Runtime;

use super::link;
use crate::clock::now;
use crate::peer::{Connection, Peer};
use crate::shared::Shared;

const RETRY: Duration = Duration::from_secs(1);
/// How often a wait looks whether it can end early.
const RECHECK: Duration = Duration::from_millis(50);
const REPLY_BYTES_MAX: usize = 300;

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
struct Target {
    region: String,
    host: String,
    port: u16,
}

impl Target {
    fn address(&self) -> String {
        format!("{}:{}", self.host, self.port)
    }
}

/// A task ends when its entry is removed.
#[derive(Default)]
pub(super) struct Diallers(BTreeMap<Target, Rc<()>>);

impl Diallers {
    pub fn update<R: Runtime>(&mut self, shared: &Rc<Shared<R>>) {
        let wanted = targets(&shared.engine.borrow());
        self.0.retain(|target, _| wanted.contains(target));
        for target in wanted {
            self.0.entry(target).or_insert_with_key(|target| {
                let entry = Rc::new(());
                R::spawn(dial(shared.clone(), target.clone(), Rc::downgrade(&entry)));
                entry
            });
        }
    }
}

fn targets(engine: &Engine) -> Vec<Target> {
    let peers = engine.config.region.peers.iter().filter(|_| regions::may_link(engine));
    peers
        .flat_map(|peer| {
            peer.addresses.iter().cloned().map(|(host, port)| Target {
                region: peer.name.clone(),
                host,
                port,
            })
        })
        .collect()
}

async fn dial<R: Runtime>(shared: Rc<Shared<R>>, target: Target, entry: Weak<()>) {
    let (is_wanted, limit) = (|| entry.strong_count() > 0, || shared.engine.borrow().config.maxmemory_bytes);
    let calls = || regions::Figures::of(&shared.engine.borrow()).calls_of(&target.region);
    while is_wanted() {
        let calls_before = calls();
        let (ended, wait) = read(&shared, &target, is_wanted).await.unwrap_or_else(|ended| (ended, RETRY));
        // A peer that was not there and dials this server has started. One that refuses would dial back without end.
        let may_be_early = !ended.is_refused && wait == RETRY;
        regions::note_failure(
            &mut shared.engine.borrow_mut(),
            &target.region,
            &target.address(),
            Some(ended),
        );
        let (until, limit_before) = (R::now() + wait, limit());
        while R::now() < until && limit() == limit_before && is_wanted() {
            R::sleep(RECHECK).await;
            if may_be_early && calls() != calls_before {
                break;
            }
        }
    }
    regions::note_failure(&mut shared.engine.borrow_mut(), &target.region, &target.address(), None);
}

/// Runs one link to its end. Returns why it has ended, and how long the next has to wait.
async fn read<R: Runtime>(
    shared: &Rc<Shared<R>>,
    target: &Target,
    is_wanted: impl Fn() -> bool,
) -> Result<(Ended, Duration), Ended> {
    let mut connection = peer(shared, target).connect::<R>().await.map_err(failed)?;
    let (greeting, mut hello) = (greeting(&shared.engine.borrow(), target), Vec::new());
    let is_extended = introduce(&mut connection, &greeting).await?;
    let mut link = Incoming::new(
        &mut shared.engine.borrow_mut(),
        (&target.region, &target.address()),
        is_extended,
        &mut hello,
        now::<R>(),
    )?;
    let ended = link::run(shared, &mut link, connection, hello, is_wanted).await;
    Ok((ended, link.retry_after().unwrap_or(RETRY)))
}

fn failed(error: io::Error) -> Ended {
    match error.kind() {
        io::ErrorKind::UnexpectedEof => {
            "it has closed the connection. If its port has TLS set tls-replication".into()
        }
        _ => error.to_string().into(),
    }
}

fn peer<R: Runtime>(shared: &Shared<R>, target: &Target) -> Peer {
    let config = &shared.engine.borrow().config;
    let (source, dialler) = (config.bind_source_addr.clone(), shared.tls.dialler(config.tls.replication));
    Peer {
        host: target.host.clone(),
        port: target.port,
        source,
        known: None,
        timeout: link::timeout(shared, false),
        dialler,
    }
}

fn greeting(engine: &Engine, target: &Target) -> Greeting {
    let mut greeting = Greeting::default();
    greeting.authenticate(&engine.config.masteruser, &engine.config.masterauth.0);
    greeting
        .add("SYNC", &regions::sync_request(&engine.config, &target.region).each_ref().map(String::as_bytes));
    greeting
}

/// Returns whether the link is extended.
async fn introduce<R: Runtime>(connection: &mut Connection<R>, greeting: &Greeting) -> Result<bool, Ended> {
    connection.send(greeting.bytes()).await.map_err(failed)?;
    for request in greeting.names() {
        let reply = connection.line().await.map_err(failed)?;
        if *request == "SYNC" && reply.strip_prefix(b"+") == Some(regions::EXTENDED.as_bytes()) {
            return Ok(true);
        }
        // A server without a password answers AUTH with ERR, and serves all the same.
        if reply != b"+OK"
            && !(*request == "AUTH" && reply.starts_with(b"-ERR") && !reply.starts_with(b"-ERR max"))
        {
            return Err(refusal(&reply[..reply.len().min(REPLY_BYTES_MAX)]));
        }
    }
    Ok(false)
}

fn refusal(reply: &[u8]) -> Ended {
    let text =
        String::from_utf8_lossy(reply.strip_prefix(b"-").unwrap_or(reply)).replace(char::is_control, " ");
    match text.split(' ').next().unwrap_or_default() {
        "READONLY" | "LOADING" | "TRYAGAIN" | "BUSY" | "CLUSTERDOWN" | "MASTERDOWN" => text.into(),
        "NOAUTH" | "NOPERM" | "WRONGPASS" => {
            Ended::refused(format!("{text} (links log in with masteruser and masterauth)"))
        }
        _ => Ended::refused(text),
    }
}
