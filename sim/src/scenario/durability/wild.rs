//! The wild client of the durability scenarios. If a restart has to keep all acknowledged writes, and the client had
//! no request under way, its keys must be as they were after its last round.

use std::cell::{Cell, RefCell};
use std::rc::Rc;
use std::time::Duration;

use seawall_checker::durability::Promise;
use seawall_runtime::Runtime;

use super::Run;
use crate::features::Clients;
use crate::runtime::SimRuntime;
use crate::session::Way;
use crate::workload::wild::{Contents, Options, WildClient};

const PAUSE_MAX: Duration = Duration::from_millis(500);

/// What is known about the wild client's keys.
#[derive(Default)]
pub(super) struct Known {
    /// The keys after the last round, unless another round has begun.
    contents: RefCell<Option<Contents>>,
    /// A request to this process may take effect at any time.
    is_in_doubt: Cell<bool>,
}

impl Run {
    pub(super) fn add_wild_client(self: &Rc<Self>) {
        let run = self.clone();
        self.sim.add_node("wild", [10, 0, 2, 2], move || run.clone().work_wildly());
    }

    pub(super) fn add_feature_clients(&self) {
        let (sim, gate) = (self.sim.clone(), self.gate.clone());
        let may_send = Rc::new(move || gate.get());
        Clients { sim, servers: [self.node].into(), way: Way::Fixed(0), tags: &["w"], may_send }.start();
    }

    async fn work_wildly(self: Rc<Self>) {
        let options = Options { value_bytes_max: self.padding_max as usize, ..Options::pausing(PAUSE_MAX) };
        let mut client = WildClient::new(&self.sim, &Way::Fixed(0), options);
        while !self.stop.get() {
            if self.gate.get() && self.process.inspect(|_| ()).is_some() && crate::variation::keeps_round() {
                self.play_round(&mut client).await;
            }
            SimRuntime::sleep(client.next_pause()).await;
        }
    }

    async fn play_round(&self, client: &mut WildClient) {
        let Known { contents, is_in_doubt } = &self.wild;
        contents.take();
        let is_answered = client.round().await.is_some();
        is_in_doubt.set(client.take_doubt() || is_in_doubt.get());
        // The last reply may arrive when the next process is loading already.
        if is_answered && !is_in_doubt.get() && self.gate.get() {
            contents.replace(self.process.inspect(Contents::of));
        }
    }

    /// Checks the keys after a restart with this promise.
    pub(super) fn check_wild_keys(&self, promise: Promise) -> Result<(), String> {
        self.wild.is_in_doubt.set(false);
        let before = self.wild.contents.take().filter(|_| matches!(promise, Promise::Always));
        let Some((before, after)) = before.zip(self.process.inspect(Contents::of)) else { return Ok(()) };
        self.sim.count("data compared across a restart");
        let change = before.change(&after, "its restart", self.sim.wall_clock_of(self.node).millis(), 0);
        change.map_or(Ok(()), |change| Err(change.machine("node").into()))
    }
}
