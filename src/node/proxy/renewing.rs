//! Keeps the proxy registered at the primary of one group, and tells it which replies it may forget.
//!
//! A reply of the primary has passed its output gate. So each one proves that the group works.

use std::io;
use std::rc::Rc;
use std::time::Duration;

use seawall_base::{injected, sometimes};
use seawall_ha::proxy::{NOT_PRIMARY, ONLY_GROUP, Primary, SlotMap, UNKNOWN_PROXY};
use seawall_runtime::{Address, Monotonic, Runtime};
use tracing::{info, warn};

use super::dialling::{Refusal, ask, ask_for_bytes, dial, unreadable};
use super::state::Proxy;
use super::upstream::{Registration, Route, Upstream};
use super::watching::ask_for_report;
use crate::peer::Connection;

/// After a failure it tries again within these times, the later the longer it has failed.
const RETRY_MIN: Duration = Duration::from_millis(2);
const RETRY_MAX: Duration = Duration::from_millis(500);
/// The longest time for a member that has been elected, and still applies its log.
const ELECTED_RETRY_MAX: Duration = Duration::from_millis(20);

/// Starts the task for a group, unless it runs.
pub(super) fn start<R: Runtime>(proxy: &Rc<Proxy<R>>, upstream: &Rc<Upstream>) {
    if !upstream.has_task.replace(true) {
        let (proxy, upstream) = (proxy.clone(), upstream.clone());
        let renewer = Renewer {
            proxy,
            upstream,
            registration: None,
            route: None,
            failing_since: None,
            logged: String::new(),
        };
        R::spawn(renewer.run());
    }
}

/// How long to wait before the next attempt, if attempts have failed for this time.
pub(super) fn retry_delay(failing: Duration, error: &io::Error) -> Duration {
    (failing / 8)
        .clamp(RETRY_MIN, if Refusal::has_code(error, NOT_PRIMARY) { ELECTED_RETRY_MAX } else { RETRY_MAX })
}

/// A server of another group may have taken the primary's address. Only its own group accepts a registration, so this is
/// needed only before one is made or given up.
async fn check_group<R: Runtime>(primary: &Primary, connection: &mut Connection<R>) -> io::Result<()> {
    let report = ask_for_report(connection, &mut true).await?;
    if report.group() == Some(&primary.group) || injected!("proxy-follows-any-group") {
        return Ok(());
    }
    Err(io::Error::other("the server there does not answer for its group"))
}

struct Renewer<R: Runtime> {
    proxy: Rc<Proxy<R>>,
    upstream: Rc<Upstream>,
    registration: Option<Rc<Registration>>,
    /// The route that links may keep.
    route: Option<Rc<Route>>,
    failing_since: Option<Monotonic>,
    /// The last error that the log has got.
    logged: String,
}

impl<R: Runtime> Renewer<R> {
    async fn run(mut self) {
        let upstream = self.upstream.clone();
        while self.is_wanted() {
            tokio::select! {
                biased;
                () = upstream.other_primary.notified() => self.failing_since = None,
                () = self.serve_or_wait() => {}
            }
        }
        self.proxy.upstreams.borrow_mut().remove(&upstream.shard);
    }

    /// A shard that has left its cluster is forgotten, when none of its members is asked any more.
    fn is_wanted(&self) -> bool {
        let Upstream { shard, reports, .. } = &*self.upstream;
        self.proxy.map().is_none_or(|map| map.has(*shard))
            || !reports.borrow().is_empty()
            || self.upstream.has_connections()
    }

    async fn serve_or_wait(&mut self) {
        let Some(primary) = self.upstream.primary() else { return R::sleep(RETRY_MAX).await };
        if let Err(error) = self.serve(&primary).await {
            let failing = self.on_failure(&primary, &error);
            R::sleep(retry_delay(failing, &error)).await;
        }
    }

    async fn serve(&mut self, primary: &Primary) -> io::Result<()> {
        let mut connection =
            dial(&self.proxy.shared, &primary.address, None, 4 * self.upstream.timeout()).await?;
        let period = (self.upstream.timeout() / 2).min(self.proxy.timeout / 4);
        let mut was_redirected = false;
        while self.is_wanted() {
            let registration = self.renew(primary, &mut connection).await?;
            if self.upstream.shard != ONLY_GROUP && (was_redirected || self.proxy.map_age(R::now()) >= period)
            {
                self.ask_for_slots(&mut connection).await?;
            }
            self.confirm(primary, registration, &connection)?;
            was_redirected = R::timeout(period, self.upstream.redirected.notified()).await.is_ok();
        }
        Ok(())
    }

    async fn renew(
        &mut self,
        primary: &Primary,
        connection: &mut Connection<R>,
    ) -> io::Result<Rc<Registration>> {
        let registration = match self.registration.clone() {
            Some(registration) => registration,
            None => self.register(primary, connection).await?,
        };
        let (renewal, Registration { number, token, .. }) = (self.upstream.renewal(), &*registration);
        let reply =
            ask(connection, &[b"PROXY", b"RENEW", number.as_bytes(), token.as_bytes(), &renewal.list]).await;
        if reply.as_ref().is_err_and(|error| Refusal::has_code(error, UNKNOWN_PROXY)) {
            check_group(primary, connection).await?;
        }
        if reply? == "1" {
            self.upstream.on_renewed(renewal);
        }
        Ok(registration)
    }

    async fn register(
        &mut self,
        primary: &Primary,
        connection: &mut Connection<R>,
    ) -> io::Result<Rc<Registration>> {
        check_group(primary, connection).await?;
        let timeout_ms = self.proxy.timeout.as_millis().to_string();
        let reply = ask(connection, &[b"PROXY", b"REGISTER", timeout_ms.as_bytes()]).await?;
        let (number, token) = reply.split_once(' ').ok_or_else(unreadable)?;
        let registration =
            Registration { number: number.into(), token: token.into(), group: primary.group.clone() };
        Ok(self.registration.insert(Rc::new(registration)).clone())
    }

    async fn ask_for_slots(&self, connection: &mut Connection<R>) -> io::Result<()> {
        let text = ask_for_bytes(connection, &[b"PROXY", b"SLOTS"]).await?;
        let map = SlotMap::parse(&String::from_utf8_lossy(&text)).ok_or_else(unreadable)?;
        // A shard that has been removed knows the cluster only as it was.
        if self.proxy.map().is_none_or(|known| known.has(self.upstream.shard))
            || self.proxy.map_age(R::now()) > self.proxy.timeout
        {
            self.proxy.set_map(map);
        }
        Ok(())
    }

    fn confirm(
        &mut self,
        primary: &Primary,
        registration: Rc<Registration>,
        connection: &Connection<R>,
    ) -> io::Result<()> {
        let (Address::Ip(address), _) = connection.addresses()? else { return Err(unreadable()) };
        self.route.take_if(|it| {
            it.primary != *primary || it.address != address || !Rc::ptr_eq(&it.registration, &registration)
        });
        let route = self.route.get_or_insert_with(|| {
            info!(
                "The proxy sends its clients to {}, the primary of epoch {}.",
                primary.address, primary.epoch
            );
            self.proxy.wake_clients();
            Rc::new(Route { primary: primary.clone(), address, registration })
        });
        self.upstream.confirm(route, R::now());
        self.proxy.confirmed_at.set(R::now());
        self.proxy.count(|figures| figures.has_primary = true);
        (self.failing_since, self.logged) = (None, String::new());
        Ok(())
    }

    /// Returns for how long attempts have failed.
    fn on_failure(&mut self, primary: &Primary, error: &io::Error) -> Duration {
        let (now, text) = (R::now(), error.to_string());
        let failing = now - *self.failing_since.get_or_insert(now);
        self.upstream.on_failure(now);
        if Refusal::has_code(error, UNKNOWN_PROXY) {
            sometimes!("proxy: registers again");
            warn!(
                "The group no longer knows this proxy. It registers again, and closes the clients that may have missed something."
            );
            self.registration = None;
        } else if failing > 2 * self.upstream.timeout() && text != self.logged {
            warn!("The proxy does not reach the primary {}: {text}", primary.address);
            self.logged = text;
        }
        // After a partition, new links work sooner than old ones, which repeat their packets ever more rarely.
        self.route.take_if(|_| error.kind() == io::ErrorKind::TimedOut);
        failing
    }
}
