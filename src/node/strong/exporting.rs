//! Sends the requests of a move to the primary of its target.

use std::io;
use std::rc::Rc;

use seawall_engine::Engine;
use seawall_engine::strong::ImportTerms;
use seawall_ha::cluster::NodeId;
use seawall_ha::group::{Address, Epoch};
use seawall_ha::shard::{Move, Step};
use seawall_runtime::Runtime;

use super::connecting::{accepted, connect};
use super::copying;
use crate::clock::now;
use crate::peer::Connection;
use crate::shared::Shared;

/// TTLs are points in time, so a move changes them by the difference of the two clocks.
const CLOCK_DIFFERENCE_MS_MAX: i64 = 1000;

/// A step that needs the target, with all that makes it another one.
#[derive(PartialEq)]
struct Due {
    step: Step,
    epoch: Epoch,
    target: Option<Address>,
}

fn due(engine: &Engine) -> Option<Due> {
    let step = engine.shard_step()?;
    let target = match &step {
        Step::Import(moved) | Step::Copy(moved) | Step::Take(moved) => primary_of(engine, moved.target),
        Step::Record(_) => return None,
    };
    Some(Due { step, epoch: engine.strong.epoch()?, target })
}

fn primary_of(engine: &Engine, shard: NodeId) -> Option<Address> {
    engine.strong.members(shard).first().map(|member| member.address.clone())
}

/// Runs until the node ends.
pub(super) async fn run<R: Runtime>(shared: Rc<Shared<R>>) {
    let mut link = Link { shared: &shared, connection: None };
    loop {
        let next = due(&shared.engine.borrow());
        match next {
            Some(next) => link.perform(&next).await,
            None => {
                let has_job = shared.engine.borrow().slot_jobs.exports().next().is_some();
                link.connection.take_if(|_| !has_job);
                shared.slot_job_news.notified().await;
            }
        }
    }
}

/// Tells the target of an aborted move.
pub(super) async fn send_drop<R: Runtime>(shared: Rc<Shared<R>>, moved: Move) {
    let (mut link, target) =
        (Link { shared: &shared, connection: None }, primary_of(&shared.engine.borrow(), moved.target));
    let words = ["SHARD", "DROP", &moved.to_string()];
    let is_same = |engine: &Engine| primary_of(engine, moved.target) == target;
    if let Some(Ok(_)) = as_long_as(&shared, is_same, link.ask(target.as_ref(), &words)).await {
        shared.engine.borrow_mut().on_dropped(moved, now::<R>());
        shared.deliver();
    }
}

/// `None` if the condition ends first. It holds whenever the work goes on.
async fn as_long_as<R: Runtime, T>(
    shared: &Shared<R>,
    holds: impl Fn(&Engine) -> bool,
    work: impl Future<Output = T>,
) -> Option<T> {
    let mut work = Box::pin(work);
    let mut guarded = std::future::poll_fn(|cx| {
        if holds(&shared.engine.borrow()) { work.as_mut().poll(cx).map(Some) } else { None.into() }
    });
    loop {
        tokio::select! {
            biased;
            outcome = &mut guarded => return outcome,
            () = shared.slot_job_news.notified() => {}
        }
    }
}

/// The connection of one move. It is kept only while all its replies have been read.
struct Link<'a, R: Runtime> {
    shared: &'a Rc<Shared<R>>,
    connection: Option<Connection<R>>,
}

impl<R: Runtime> Link<'_, R> {
    async fn perform(&mut self, next: &Due) {
        let shared = self.shared;
        let outcome = as_long_as(shared, |engine| due(engine).as_ref() == Some(next), self.send(next)).await;
        let outcome = outcome.unwrap_or_else(|| Err(io::Error::other("it is no longer the primary")));
        let (has_failed, target) =
            (outcome.is_err(), next.target.as_ref().map_or("the target".into(), Address::to_string));
        if due(&shared.engine.borrow()).is_some_and(|it| (&it.step, it.epoch) == (&next.step, next.epoch)) {
            let outcome = outcome.map_err(|why| format!("Moving slots to {target}: {why}"));
            shared.engine.borrow_mut().on_shard_step(&next.step, outcome, now::<R>());
            shared.deliver();
        }
        if has_failed {
            self.connection = None;
            self.wait_before_retry().await;
        }
    }

    async fn wait_before_retry(&self) {
        let wait = self.shared.engine.borrow().shard_timeout() / 40;
        R::sleep(wait).await;
    }

    async fn send(&mut self, Due { step, target, .. }: &Due) -> io::Result<()> {
        match step {
            Step::Import(moved) => self.begin_import(target.as_ref(), moved).await,
            Step::Copy(moved) => copying::run(self.shared, self.open(target.as_ref()).await?, moved).await,
            Step::Take(moved) => {
                self.ask(target.as_ref(), &["SHARD", "TAKE", &moved.to_string()]).await.map(drop)
            }
            Step::Record(_) => Ok(()),
        }
    }

    /// The target may still have to end its last job. Two shards that wait for each other give up at different times.
    async fn begin_import(&mut self, target: Option<&Address>, moved: &Move) -> io::Result<()> {
        let until = R::now()
            + self.shared.engine.borrow().shard_timeout() / if moved.source < moved.target { 1 } else { 2 };
        self.connection = None;
        loop {
            match self.ask_to_import(target, moved).await {
                Err(e) if e.kind() == io::ErrorKind::ResourceBusy && R::now() < until => {
                    self.wait_before_retry().await
                }
                outcome => return outcome,
            }
        }
    }

    async fn ask_to_import(&mut self, target: Option<&Address>, moved: &Move) -> io::Result<()> {
        let ImportTerms { name, bytes, functions } = self.shared.engine.borrow().import_terms(moved);
        let words = [
            "SHARD",
            "IMPORT",
            &moved.to_string(),
            &name.to_string(),
            &bytes.to_string(),
            &functions.to_string(),
        ];
        let earliest_ms = now::<R>().wall.millis() - CLOCK_DIFFERENCE_MS_MAX;
        let target_ms = self.ask(target, &words).await?.parse().map_err(io::Error::other)?;
        match (earliest_ms..=now::<R>().wall.millis() + CLOCK_DIFFERENCE_MS_MAX).contains(&target_ms) {
            true => Ok(()),
            false => Err(io::Error::other("the clocks of the two primaries differ by more than a second")),
        }
    }

    async fn open(&mut self, target: Option<&Address>) -> io::Result<&mut Connection<R>> {
        let connection = match self.connection.take() {
            Some(connection) => connection,
            None => {
                connect(self.shared, target.ok_or_else(|| io::Error::other("it is not in the cluster"))?)
                    .await?
            }
        };
        Ok(self.connection.insert(connection))
    }

    async fn ask(&mut self, target: Option<&Address>, words: &[&str]) -> io::Result<String> {
        accepted(self.open(target).await?.ask(words).await?)
    }
}
