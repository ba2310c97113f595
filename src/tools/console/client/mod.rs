//! One user's client of the deployment. It finds the node for a request, and follows redirects and failovers.

mod discovery;
pub mod link;
mod login;
pub mod policy;
mod pool;
pub mod problem;
pub mod rights;
pub mod subscriptions;
pub mod view;

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use crate::connection::Connection;
use crate::deployment::{Kept, Node, Role, Search, Session};
use crate::replies::{Fields, host_of, join_address};
use crate::storage::terminal::note;
use discovery::Discovery;
use link::{Link, words};
use pool::{Place, Pool};
use problem::{Kind, Problem};
use rights::KnownRights;
use subscriptions::Subscriptions;
use view::{Route, Target, View};

/// How old the view for a read may be.
pub const VIEW_AGE_MAX: Duration = Duration::from_secs(5);
/// The view for a write must be newer, since a primary that has been replaced could accept it and lose it.
const WRITE_VIEW_AGE_MAX: Duration = Duration::from_millis(500);
const REDIRECTS_MAX: usize = 4;
/// The timeout of a command, as a multiple of that for a node.
const COMMAND_TIMEOUTS: u32 = 5;
/// The timeout of a command that walks through all keys.
const WALK_TIMEOUT: Duration = Duration::from_secs(300);

#[derive(Clone)]
pub struct Settings {
    pub address: String,
    pub search: Search,
    pub allows_writes: bool,
    pub first_db: u32,
    pub node_timeout: Duration,
}

impl Settings {
    /// Both are always set, so that neither the console's environment nor its certificate stands in for the visitor.
    pub fn as_user(&self, user: String, password: String) -> Settings {
        let mut settings = self.clone();
        settings.search.login.user = Some(if user.is_empty() { "default".into() } else { user });
        settings.search.login.password = Some(password);
        settings
    }
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Purpose {
    /// A read of a page. Only this gets a connection that is kept.
    Read,
    /// A read that was typed at the prompt.
    Line,
    /// A read that may take minutes.
    Walk,
    Write,
}

pub struct Client {
    pub settings: Settings,
    pub rights: Mutex<KnownRights>,
    pub subscriptions: Subscriptions,
    discovery: Mutex<Discovery>,
    /// The connections of `discovery`.
    kept: Arc<Kept>,
    pool: Mutex<Pool>,
    /// Whether CLIENT NO-TOUCH has been refused. It is not sent again, since each refusal shows in the server's statistics.
    touches_keys: AtomicBool,
}

impl Client {
    pub fn new(settings: Settings) -> Client {
        let kept = Arc::new(Kept::default());
        let search = Search { kept: Some(kept.clone()), ..settings.search.clone() };
        Client {
            discovery: Mutex::new(Discovery::new(settings.address.clone(), search, settings.node_timeout)),
            settings,
            rights: Mutex::default(),
            subscriptions: Subscriptions::default(),
            kept,
            pool: Mutex::default(),
            touches_keys: AtomicBool::new(false),
        }
    }

    /// Closes the connections that are too old to be used again, and the subscriptions of tabs that have gone.
    pub fn expire(&self, now: Instant) {
        self.kept.expire(now);
        lock(&self.pool).expire(now);
        self.subscriptions.expire(now);
    }

    pub fn user(&self) -> &str {
        self.settings.search.login.user.as_deref().unwrap_or("default")
    }

    pub fn view(&self, age_max: Duration) -> Arc<View> {
        let asked_at = Instant::now();
        lock(&self.discovery).view(asked_at, age_max)
    }

    /// Runs `work` at the node for this route, and again elsewhere while its problem says that nothing has changed.
    pub fn at<T>(
        &self,
        route: Route,
        db: u32,
        purpose: Purpose,
        work: impl Fn(&mut Link) -> Result<T, Problem>,
    ) -> Result<T, Problem> {
        let is_write = purpose == Purpose::Write;
        if is_write && !self.settings.allows_writes {
            return Err(Kind::Refused.because(policy::ONLY_READS));
        }
        let attempt = |age_max| {
            let view = self.view(age_max);
            let link = self.open(view.target(route, is_write)?, db, purpose)?;
            self.follow_redirects(&view, link, |target| self.open(target, db, purpose), &work)
        };
        let begun = Instant::now();
        match attempt(if is_write { WRITE_VIEW_AGE_MAX } else { VIEW_AGE_MAX }) {
            // A command that has timed out may be the reason why the server is busy, and is not repeated.
            Err(it) if it.kind == Kind::Unavailable && begun.elapsed() < self.timeout(purpose) => {
                attempt(Duration::ZERO)
            }
            ended => ended,
        }
    }

    fn follow_redirects<T>(
        &self,
        view: &View,
        mut link: Link,
        open: impl Fn(Target) -> Result<Link, Problem>,
        work: impl Fn(&mut Link) -> Result<T, Problem>,
    ) -> Result<T, Problem> {
        for _ in 0..REDIRECTS_MAX {
            let (result, asked) = (work(&mut link), link.address.clone());
            self.release(link);
            let redirect = match result {
                Err(Problem { kind: Kind::Redirected, text }) => text,
                ended => return ended,
            };
            let address = redirect_address(&redirect, &asked);
            link = open(view.at(&address).ok_or_else(|| Kind::Unavailable.because(&redirect))?)?;
            link.is_asking = redirect.starts_with("ASK");
            lock(&self.discovery).on_redirect(&address);
        }
        Err(Kind::Unavailable.because("The nodes disagree on which of them has this key."))
    }

    /// The link should come back by [`Client::release`].
    pub fn open(&self, target: Target, db: u32, purpose: Purpose) -> Result<Link, Problem> {
        let (node_id, opened_at) = (target.id(), Instant::now());
        let idle =
            (purpose == Purpose::Read).then(|| lock(&self.pool).take(&node_id, db, opened_at)).flatten();
        match idle.map(|link| resumed(link, target)) {
            Some(Ok(link)) => return Ok(link),
            // A new connection to a node that hangs would double the wait.
            Some(Err(problem)) if opened_at.elapsed() >= self.timeout(purpose) => return Err(problem),
            _ => {}
        }
        let mut link = self.open_new(target, db, purpose)?;
        link.place = (purpose == Purpose::Read).then_some(Place { node_id, db, opened_at });
        Ok(link)
    }

    pub fn release(&self, link: Link) {
        lock(&self.pool).keep(link);
    }

    fn open_new(&self, target: Target, db: u32, purpose: Purpose) -> Result<Link, Problem> {
        let mut link = Link::new(self.connect(target, self.timeout(purpose))?, target.address(), db)?;
        let has_keys =
            !matches!(target, Target::Node(node) if matches!(node.role(), Role::Sentinel | Role::Log));
        if has_keys && !self.touches_keys.load(Ordering::Relaxed) {
            let reply = link.ask(&words(&[b"CLIENT", b"NO-TOUCH", b"ON"]))?;
            let is_refused =
                reply.as_error().is_some_and(|it| it.starts_with(b"ERR") || it.starts_with(b"NOPERM"));
            self.touches_keys.fetch_or(is_refused, Ordering::Relaxed);
        }
        Ok(link)
    }

    fn timeout(&self, purpose: Purpose) -> Duration {
        if purpose == Purpose::Walk { WALK_TIMEOUT } else { self.settings.node_timeout * COMMAND_TIMEOUTS }
    }

    /// A search settles for any login with which INFO works. So AUTH is sent here and must succeed, unless it is certain
    /// that the session has logged in as the user.
    fn connect(&self, target: Target, timeout: Duration) -> Result<Connection, Problem> {
        let Search { login, sentinel_password, .. } = &self.settings.search;
        let (mut connection, needs_login) = match target {
            Target::Node(node) => {
                let session = self.reach(node, timeout)?;
                let is_doubtful = session.login_error.is_some() || sentinel_password.is_some();
                (session.connection, is_doubtful && (!node.is_open || login.user.is_some()))
            }
            Target::Address(address) => {
                (Connection::anonymous(address, login, timeout).map_err(|e| unreached(address, e))?, true)
            }
        };
        if needs_login {
            connection.log_in(login).map_err(|e| unreached(target.address(), e))?;
        }
        Ok(connection)
    }

    /// Fails unless the very process of the view answers, in the same role.
    fn reach(&self, node: &Node, timeout: Duration) -> Result<Session, Problem> {
        let session =
            node.open(&self.settings.search, timeout).map_err(|why| unreached(&node.address, why))?;
        check_role(node, &session.node).map(|()| session)
    }
}

fn check_role(seen: &Node, now: &Node) -> Result<(), Problem> {
    match seen.role() == Role::Primary && now.role() != Role::Primary {
        true => Err(unreached(&seen.address, "it is no longer the primary")),
        false => Ok(()),
    }
}

/// Fails unless an idle connection still works, and its node has the same role. Each user may send HELLO.
fn resumed(mut link: Link, target: Target) -> Result<Link, Problem> {
    link.begin_call();
    let question: &[u8] = if matches!(target, Target::Node(_)) { b"INFO" } else { b"HELLO" };
    let reply = link.ask_unless_denied(&[words(&[question])])?.pop().filter(|it| it.as_error().is_none());
    if let (Target::Node(node), Some(info)) = (target, reply) {
        check_role(node, &Node { info: Fields::of_lines(&info), ..Node::default() })?;
    }
    Ok(link)
}

fn unreached(address: &str, why: impl ToString) -> Problem {
    match why.to_string() {
        why if why.starts_with("WRONGPASS") => Kind::Login.because(why),
        why => Kind::Unavailable.because(format!("{address}: {why}")),
    }
}

/// From `MOVED SLOT HOST:PORT`. An empty host is that of the node that was asked.
fn redirect_address(redirect: &str, asked: &str) -> String {
    let (host, port) = redirect.rsplit(' ').next().and_then(|it| it.rsplit_once(':')).unwrap_or_default();
    join_address(if host.is_empty() { host_of(asked) } else { host }, port)
}

pub fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

/// No line of the console's log may have a password, a token or a value.
pub fn log(line: &str) {
    note(&format!("{} {line}", chrono::Utc::now().format("%Y-%m-%dT%H:%M:%SZ")));
}
