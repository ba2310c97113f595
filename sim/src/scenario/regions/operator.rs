//! What an operator does to whole regions. Each region is one server, so a region has the number of its node.

use std::time::Duration;

use seawall_base::protocol::client::Value;
use seawall_engine::Engine;

use super::rest::STEP_MAX;
use super::setup::RegionRun;
use crate::bare_engine::stored;
use crate::deployment::{Number, address};
use crate::faults::apply::LinkFault;
use crate::file_copies::{Files, REDIS_CONF};
use crate::regions::{CONFIRMED, vector_of};
use crate::session::{Session, Way, words};
use crate::topology::ask;
use crate::topology::regions::NAMES;
use crate::workload::conflicts::confirm;

/// The number of times that a plain server gets requests for some keys.
const FILLS: usize = 40;
/// Sets the values of those requests apart from the clients'.
const FIRST_FILLER: usize = 100;
/// Links are tried several times within this time.
const DIALING: Duration = Duration::from_secs(3);
const CHAIN_KEY: &str = "chain";

/// Before the clients begin.
impl RegionRun {
    /// The first region brings data. In some runs the second one does too, and is refused until it is emptied.
    pub async fn adopt(&self) -> Result<(), String> {
        let bringing = 0..self.run.pick(&[1, 2]);
        let cut = self.cut(|_, _| true);
        for node in bringing.clone() {
            self.bring_data(node).await?;
        }
        cut.end(&self.run.sim);
        if bringing.len() > 1 {
            self.check_refusal().await?;
        }
        Ok(())
    }

    async fn bring_data(&self, node: Number) -> Result<(), String> {
        let (sim, machine) = (&self.run.sim, self.run.machine(node));
        self.await_start(node).await?;
        let with_region = Files::of(sim, machine).only(&[REDIS_CONF]);
        let plain = with_region.clone().edited(REDIS_CONF, |text| {
            let lines =
                text.split_inclusive(|byte| *byte == b'\n').filter(|line| !line.starts_with(b"region"));
            *text = lines.flatten().copied().collect();
            Some(())
        });
        self.restart(node, || plain.replace_all(sim, machine)).await?;
        self.fill(node).await;
        self.restart(node, || with_region.put(sim, machine)).await?;
        // As the manual says: without persistence, the next start would bring the plain file's keys again.
        if self.run.deployment.inspect(node, |it| !it.config.appendonly && it.config.save.0.is_empty())
            == Some(true)
        {
            tell(node, &["SAVE"]).await?;
        }
        Ok(())
    }

    async fn fill(&self, node: Number) {
        let mut requests = self.requests(FIRST_FILLER + node);
        let mut all = Vec::from_iter((0..FILLS).flat_map(|_| requests.draw(3)));
        all.extend([words(&["SET", "brought", "1"]), words(&["SHUTDOWN", "SAVE"])]);
        Session::new(Way::Fixed(node), STEP_MAX).request(b"", &all).await;
    }

    async fn restart(&self, node: Number, change_files: impl FnOnce()) -> Result<(), String> {
        self.run.sim.crash(self.run.machine(node));
        change_files();
        self.run.revive(node);
        self.await_start(node).await
    }

    /// Other regions may have taken the data of either, so all but the first are emptied.
    async fn check_refusal(&self) -> Result<(), String> {
        self.run.sim.count("second region with data");
        for _ in 0..STEP_MAX.as_secs() / DIALING.as_secs() {
            self.run.pass(DIALING).await?;
            let info = ask(1, &["INFO", "regions"]).await;
            let info = String::from_utf8_lossy(info.as_ref().and_then(Value::as_bytes).unwrap_or_default());
            if info.contains(&format!("name={},state=refused", NAMES[0])) {
                self.others(0).for_each(|node| self.lose_files(node));
                return Ok(());
            }
        }
        Err("a second region with data is not shown as refused".into())
    }
}

/// While the clients write.
impl RegionRun {
    pub async fn operate(&self) -> Result<(), String> {
        for _ in 0..2 {
            self.run.pass(Duration::from_millis(500 + self.run.below(1000))).await?;
            match self.run.below(3) {
                0 => self.lose_region(self.run.any_node()).await?,
                1 => self.forget_region(self.run.any_node()).await?,
                _ => self.link_in_chain().await?,
            }
            self.run.recover().await?;
        }
        Ok(())
    }

    /// Only one peer hears the region before it loses everything. All regions must get what that peer has confirmed.
    async fn lose_region(&self, node: Number) -> Result<(), String> {
        self.run.sim.count("lost region");
        let peer = self.run.pick(&Vec::from_iter(self.others(node)));
        let cut = self.cut(|from, to| from == node && to != peer);
        let (mut session, wait) =
            (Session::new(Way::Fixed(node), STEP_MAX), [1, STEP_MAX.as_millis() as u64]);
        let confirmed = confirm(&self.run.shared, &self.checker, &mut session, node, wait).await;
        let confirmed = confirmed.ok_or("REGION WAIT gets no confirmation from a peer that is linked")?;
        self.lose_files(node);
        cut.end(&self.run.sim);
        let has_all = |engine: &Engine| vector_of(engine).is_some_and(|it| it.lacks(&confirmed).is_none());
        let survived =
            self.await_all("lacks confirmed writes", &self.run.deployment.members(), has_all).await;
        survived.map_err(|why| CONFIRMED.broken(why).into())
    }

    /// The others forget a region for a while. It returns with its data, or empty.
    async fn forget_region(&self, node: Number) -> Result<(), String> {
        self.run.sim.count("forgotten region");
        self.checker.set_forgotten(node, true);
        self.tell_others(node, &["REGION", "FORGET", NAMES[node]]).await?;
        self.run.pass(DIALING).await?;
        if self.run.below(2) == 0 {
            self.lose_files(node);
        }
        self.tell_others(node, &["REGION", "PEER", NAMES[node], &address(node).to_string()]).await?;
        self.run.recover().await?;
        self.checker.set_forgotten(node, false);
        Ok(())
    }

    /// Each region reaches only its neighbours. A key must get to all of them, and then expire. It is written where the
    /// clock is slowest, since no region deletes it before it has expired there.
    async fn link_in_chain(&self) -> Result<(), String> {
        self.run.sim.count("regions in a chain");
        let (cut, all) = (self.cut(|from, to| from.abs_diff(to) > 1), self.run.deployment.members());
        let slowest = all
            .iter()
            .copied()
            .min_by_key(|node| self.run.sim.wall_clock_of(self.run.machine(*node)))
            .unwrap_or(0);
        tell(slowest, &["SET", CHAIN_KEY, "1", "PX", "1000"]).await?;
        self.await_writes_of(slowest).await?;
        self.await_all("keeps an expired key in a chain", &all, |it| {
            stored(it, 0, CHAIN_KEY.as_bytes()).is_none()
        })
        .await?;
        self.extend_unheard(all.len() - 1).await?;
        cut.end(&self.run.sim);
        Ok(())
    }

    /// The last region of a chain gets a key of the first, is cut off, and removes the TTL. The key must not expire.
    async fn extend_unheard(&self, last: Number) -> Result<(), String> {
        tell(0, &["SET", CHAIN_KEY, "2", "PX", "1000"]).await?;
        self.run.pass(Duration::from_millis(300)).await?;
        let cut = self.cut(|from, to| from == last && to + 1 == last);
        tell(last, &["PERSIST", CHAIN_KEY]).await?;
        self.run.pass(Duration::from_millis(1500)).await?;
        cut.end(&self.run.sim);
        // A PERSIST that is still under way would rightly win over the TTL of the next chain.
        self.await_writes_of(last).await
    }

    async fn await_writes_of(&self, node: Number) -> Result<(), String> {
        let written = self.run.deployment.inspect(node, vector_of).flatten().unwrap_or_default();
        let has_them = |engine: &Engine| vector_of(engine).is_some_and(|it| it.lacks(&written).is_none());
        self.await_all("gets no writes through a chain", &self.run.deployment.members(), has_them).await
    }

    fn others(&self, node: Number) -> impl Iterator<Item = Number> + use<> {
        (0..self.run.deployment.len()).filter(move |other| *other != node)
    }

    async fn tell_others(&self, node: Number, command: &[&str]) -> Result<(), String> {
        for other in self.others(node) {
            tell(other, command).await?;
        }
        Ok(())
    }

    fn cut(&self, is_cut: impl Fn(Number, Number) -> bool) -> LinkFault {
        let pairs =
            (0..self.run.deployment.len()).flat_map(|from| self.others(from).map(move |to| (from, to)));
        let links = pairs
            .filter(|(from, to)| is_cut(*from, *to))
            .map(|(from, to)| (self.run.machine(from), self.run.machine(to)));
        let cut = LinkFault::cut(links.collect());
        cut.begin(&self.run.sim);
        cut
    }
}

async fn tell(node: Number, command: &[&str]) -> Result<(), String> {
    match ask(node, command).await {
        Some(reply) if reply.as_error().is_none() => Ok(()),
        reply => Err(format!("node {node} answers {} with {reply:?}", command.join(" "))),
    }
}
