//! Asks all members who their primary is. A task for each member does that, so a silent one delays no other.

use std::collections::BTreeSet;
use std::io;
use std::rc::Rc;
use std::time::Duration;

use seawall_ha::group::Address;
use seawall_ha::proxy::{Answer, Report, SUPERSEDED};
use seawall_runtime::Runtime;
use tracing::warn;

use super::dialling::{Refusal, ask, dial, unreadable};
use super::renewing;
use super::state::Proxy;
use super::upstream::Upstream;
use crate::peer::Connection;

/// How often the proxy looks for new members, and at the time limits of its clients.
const TICK: Duration = Duration::from_millis(100);
/// The log tells of a missing primary when an ordinary election would be over.
const WARNING_DELAY: Duration = Duration::from_secs(5);
/// How often a member is asked while an election may be under way. It adds to the pause of a failover.
const DOUBTING_PERIOD: Duration = Duration::from_millis(15);
/// The period for a member that has never answered, and the limit on each wait for it.
const UNKNOWN_PERIOD: Duration = Duration::from_millis(200);
const UNKNOWN_TIMEOUT: Duration = Duration::from_secs(3);

/// Keeps a task for each member and each group, until the node ends.
pub(super) async fn supervise<R: Runtime>(proxy: Rc<Proxy<R>>) {
    let mut was_late = false;
    loop {
        start_tasks(&proxy);
        let now = R::now();
        proxy.on_tick(now);
        proxy.wake_idle_clients(now);
        let upstreams = Vec::from_iter(proxy.upstreams.borrow().values().cloned());
        let has_primary =
            upstreams.iter().any(|it| it.route().is_some() && it.silence(now) < 2 * it.timeout());
        proxy.count(|figures| figures.has_primary = has_primary);
        let is_late = !has_primary && proxy.silence(now) > WARNING_DELAY;
        if !std::mem::replace(&mut was_late, is_late) && is_late {
            warn!("The proxy has no primary, so its clients wait. {}", advice(&proxy));
        }
        if upstreams.iter().any(|it| it.has_connections() && it.silence(now) > proxy.timeout) {
            proxy.wake_clients();
        }
        R::sleep(TICK).await;
    }
}

fn advice<R: Runtime>(proxy: &Proxy<R>) -> String {
    let tie = proxy.tie.borrow();
    let advice = match tie.conflict() {
        Some(conflict) => conflict,
        None if tie.reports().is_empty() => "No member answers.",
        None if !tie.reports().values().any(|report| tie.admits(report)) => {
            "The servers that answer may not be of its group. See 'proxy-to' and 'proxy-group'."
        }
        None => {
            "See GROUP INFO at a member. A group with 'cluster-enabled yes' also needs 'seawall cluster create'."
        }
    };
    advice.to_owned()
}

fn start_tasks<R: Runtime>(proxy: &Rc<Proxy<R>>) {
    let wanted = members(proxy);
    for member in wanted.difference(&proxy.watched.replace(wanted.clone())) {
        R::spawn(
            Watcher { proxy: proxy.clone(), member: member.clone(), upstream: None, logged: String::new() }
                .run(),
        );
    }
    proxy.upstreams.borrow().values().for_each(|upstream| renewing::start(proxy, upstream));
}

/// The members that the configuration, this node's own group, their reports or the map of slots name.
fn members<R: Runtime>(proxy: &Proxy<R>) -> BTreeSet<Address> {
    let (mut all, map) = (BTreeSet::from_iter(proxy.seeds.iter().cloned()), proxy.map());
    let engine = proxy.shared.engine.borrow();
    all.extend(engine.directory.iter().flat_map(|it| &it.members).map(|member| member.address.clone()));
    all.extend(map.iter().flat_map(|map| map.members()).cloned());
    for upstream in
        proxy.upstreams.borrow().values().filter(|it| map.as_ref().is_none_or(|map| map.has(it.shard)))
    {
        all.extend(upstream.reports.borrow().members().into_iter().cloned());
    }
    all
}

struct Watcher<R: Runtime> {
    proxy: Rc<Proxy<R>>,
    member: Address,
    /// The group of the proxy's deployment for which the member has last answered.
    upstream: Option<Rc<Upstream>>,
    /// The last error that the log has got.
    logged: String,
}

impl<R: Runtime> Watcher<R> {
    async fn run(mut self) {
        while self.is_wanted() {
            let ended = self.ask_while_wanted().await;
            let is_refused = ended.as_ref().err().and_then(Refusal::of).is_some_and(Refusal::is_of_login);
            self.proxy.on_answer(
                &self.member,
                if is_refused { Answer::Refused } else { Answer::Silent },
                R::now(),
            );
            if ended.as_ref().is_err_and(|error| Refusal::has_code(error, SUPERSEDED)) {
                self.proxy
                    .upstreams
                    .borrow()
                    .values()
                    .for_each(|upstream| upstream.on_superseded(&self.member));
            }
            ended.err().into_iter().for_each(|error| self.log(&error));
            // A member that is down does not say who has been elected, so it is not asked often.
            R::sleep(self.upstream.as_ref().map_or(UNKNOWN_PERIOD, |it| it.timeout() / 10)).await;
        }
    }

    fn is_wanted(&self) -> bool {
        self.proxy.watched.borrow().contains(&self.member)
    }

    async fn ask_while_wanted(&mut self) -> io::Result<()> {
        let timeout = self.upstream.as_ref().map_or(UNKNOWN_TIMEOUT, |it| 2 * it.timeout());
        let mut connection = dial(&self.proxy.shared, &self.member, None, timeout).await?;
        let mut tells_identity = true;
        while self.is_wanted() {
            let report = ask_for_report(&mut connection, &mut tells_identity).await?;
            self.logged.clear();
            self.upstream = self.proxy.on_answer(&self.member, Answer::Report(Box::new(report)), R::now());
            let Some(upstream) = &self.upstream else {
                R::sleep(UNKNOWN_PERIOD).await;
                continue;
            };
            renewing::start(&self.proxy, upstream);
            let period = if upstream.is_in_doubt(R::now()) { DOUBTING_PERIOD } else { Duration::MAX };
            let _ = R::timeout(period.min(upstream.timeout() / 6), upstream.doubt.notified()).await;
        }
        Ok(())
    }

    /// A member that has answered before is only down, which its group reports.
    fn log(&mut self, error: &io::Error) {
        let is_refusal = Refusal::of(error).is_some_and(|it| it.code() != "LOADING");
        let text = error.to_string();
        if (is_refusal || self.upstream.is_none() && !self.proxy.seeds.is_empty()) && text != self.logged {
            warn!("The proxy cannot ask {} for the primary: {text}", self.member);
            self.logged = text;
        }
    }
}

/// An older version refuses the request for its identity, and is not asked for it again on this connection.
pub(super) async fn ask_for_report<R: Runtime>(
    connection: &mut Connection<R>,
    tells_identity: &mut bool,
) -> io::Result<Report> {
    loop {
        let words: [&[u8]; 3] = [b"PROXY", b"WATCH", b"IDENTITY"];
        match ask(connection, &words[..if *tells_identity { 3 } else { 2 }]).await {
            Err(error) if *tells_identity && Refusal::has_code(&error, "ERR") => *tells_identity = false,
            reply => return Report::parse(&reply?).ok_or_else(unreadable),
        }
    }
}
