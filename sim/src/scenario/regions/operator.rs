//! What an operator does to whole regions. Each region is one server, so a region has the number of its node.

use std::time::Duration;

use seawall_base::protocol::client::Value;
use seawall_checker::regions::Vector;
use seawall_engine::Engine;
use seawall_engine::regions::Figures;

use super::rest::STEP_MAX;
use super::setup::RegionRun;
use crate::bare_engine::stored;
use crate::deployment::{Number, address};
use crate::faults::apply::LinkFault;
use crate::file_copies::{Files, REDIS_CONF};
use crate::regions::{CONFIRMED, vector_of};
use crate::session::{Session, Way, Words, words};
use crate::topology::ask;
use crate::topology::regions::NAMES;
use crate::workload::conflicts::confirm;

/// The number of times that a plain server gets requests for some keys.
const FILLS: usize = 40;
/// Sets the values of those requests apart from the clients'.
const FIRST_FILLER: usize = 100;
/// Links are tried several times within this time.
pub(super) const DIALING: Duration = Duration::from_secs(3);
const EXPIRING_KEY: &str = "expiring";
/// The number of operations in a run.
const STEPS: u8 = 3;

/// Before the clients begin.
impl RegionRun {
    /// In most runs the first region brings data. In some the second one does too, and is refused until it is emptied.
    pub async fn adopt(&self) -> Result<(), String> {
        let bringing = 0..self.run.pick(&[0, 0, 1, 1, 2]);
        let cut = self.cut(|_, _| true);
        for node in bringing.clone() {
            let mut requests = self.requests(FIRST_FILLER + node);
            self.bring_data(node, NAMES[node], (0..FILLS).flat_map(|_| requests.draw(3)).collect()).await?;
        }
        cut.end(&self.run.sim);
        if bringing.len() > 1 {
            self.run.sim.count("second region with data");
            self.await_refusal(1, 0).await?;
            // Other regions may have taken the data of either.
            self.others(0).for_each(|node| self.lose_files(node));
        }
        Ok(())
    }

    /// A server starts as an empty, plain one, gets these requests, and becomes the region with this name.
    pub async fn bring_data(&self, node: Number, name: &str, mut requests: Vec<Words>) -> Result<(), String> {
        let (sim, machine) = (&self.run.sim, self.run.machine(node));
        self.await_start(node).await?;
        let plain = self.config_without(node, |line| line.starts_with("region"));
        let with_region = self.config_without(node, |line| line.starts_with("region "));
        self.restart(node, || plain.replace_all(sim, machine)).await?;
        requests.extend([words(&["SET", "brought", "1"]), words(&["SHUTDOWN", "SAVE"])]);
        Session::new(Way::Fixed(node), STEP_MAX).request(b"", &requests).await;
        self.restart(node, || with_region.with_line(REDIS_CONF, &format!("region {name}")).put(sim, machine))
            .await?;
        // As the manual says: without persistence, the next start would bring the plain file's keys again.
        if self.run.deployment.inspect(node, |it| !it.config.appendonly && it.config.save.0.is_empty())
            == Some(true)
        {
            tell(node, &["SAVE"]).await?;
        }
        Ok(())
    }

    fn config_without(&self, node: Number, is_left_out: impl Fn(&str) -> bool) -> Files {
        Files::of(&self.run.sim, self.run.machine(node)).only(&[REDIS_CONF]).edited(REDIS_CONF, |text| {
            let lines = text.split_inclusive(|byte| *byte == b'\n');
            *text = lines
                .filter(|line| !is_left_out(&String::from_utf8_lossy(line)))
                .flatten()
                .copied()
                .collect();
            Some(())
        })
    }

    async fn restart(&self, node: Number, change_files: impl FnOnce()) -> Result<(), String> {
        self.run.sim.crash(self.run.machine(node));
        change_files();
        self.run.revive(node);
        self.await_start(node).await
    }

    /// Waits until a server that has brought data shows that a peer is refused.
    pub async fn await_refusal(&self, node: Number, peer: Number) -> Result<(), String> {
        for _ in 0..STEP_MAX.as_secs() / DIALING.as_secs() {
            self.run.pass(DIALING).await?;
            let info = ask(node, &["INFO", "regions"]).await;
            let info = String::from_utf8_lossy(info.as_ref().and_then(Value::as_bytes).unwrap_or_default());
            if info.contains(&format!("name={},state=refused", NAMES[peer])) {
                return Ok(());
            }
        }
        Err("a second region with data is not shown as refused".into())
    }
}

/// While the clients write.
impl RegionRun {
    pub async fn operate(&self) -> Result<(), String> {
        for step in 0..STEPS {
            self.await_members().await?;
            self.run.pass(Duration::from_millis(500 + self.run.below(1000))).await?;
            let node = self.run.any_node();
            match self.run.below(8) {
                0 => self.lose_region(node).await?,
                1 => self.forget_region(node).await?,
                2 => self.cut_to_chain().await?,
                3 => self.configure_chain().await?,
                4 => self.start_from_backup(node).await?,
                5 => self.restart_behind(node).await?,
                6 => self.start_second_server(node, step).await?,
                _ => self.heal_full_caches(node).await?,
            }
            self.run.recover().await?;
        }
        Ok(())
    }

    /// Only one peer hears the region before it loses everything. All regions must get what that peer has confirmed.
    async fn lose_region(&self, node: Number) -> Result<(), String> {
        self.run.sim.count("lost region");
        let peer = self.any_other(node);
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

    /// Each region reaches only its neighbours.
    async fn cut_to_chain(&self) -> Result<(), String> {
        self.run.sim.count("regions in a chain");
        let cut = self.cut(|from, to| from.abs_diff(to) > 1);
        self.check_chain().await?;
        cut.end(&self.run.sim);
        Ok(())
    }

    /// Each region lists only its neighbours. The others stay members.
    async fn configure_chain(&self) -> Result<(), String> {
        self.run.sim.count("regions that list only their neighbours");
        let distant = |node: Number| self.others(node).filter(move |other| node.abs_diff(*other) > 1);
        for node in self.run.deployment.members() {
            self.restart_without(node, &Vec::from_iter(distant(node))).await?;
        }
        self.check_chain().await?;
        for (node, peer) in
            self.run.deployment.members().into_iter().flat_map(|node| distant(node).map(move |it| (node, it)))
        {
            tell(node, &["REGION", "PEER", NAMES[peer], &address(peer).to_string()]).await?;
        }
        Ok(())
    }

    /// Only the next process of this server lacks the lines of these peers.
    async fn restart_without(&self, node: Number, peers: &[Number]) -> Result<(), String> {
        let (sim, machine) = (&self.run.sim, self.run.machine(node));
        let is_left_out =
            |line: &str| peers.iter().any(|it| line.starts_with(&format!("region-peer {} ", NAMES[*it])));
        let (whole, part) = (self.config_without(node, |_| false), self.config_without(node, is_left_out));
        self.restart(node, || part.put(sim, machine)).await?;
        whole.put(sim, machine);
        self.await_all("does not catch up", &[node], |engine| !Figures::of(engine).is_catching_up()).await
    }

    /// A key must get to all regions, and then expire.
    async fn check_chain(&self) -> Result<(), String> {
        let all = self.run.deployment.members();
        self.write_expiring_key(&all).await?;
        self.await_expiry("keeps an expired key in a chain", &all).await?;
        self.extend_unheard(all.len() - 1).await
    }

    /// It is written at the one of these servers whose clock is slowest, since no region deletes it before it has
    /// expired there. Returns when all regions have had it.
    pub async fn write_expiring_key(&self, among: &[Number]) -> Result<(), String> {
        let clock = |node: &Number| self.run.sim.wall_clock_of(self.run.machine(*node));
        let slowest = among.iter().copied().min_by_key(clock).unwrap_or(0);
        tell(slowest, &["SET", EXPIRING_KEY, "1", "PX", "1000"]).await?;
        self.await_writes_of(slowest).await
    }

    pub async fn await_expiry(&self, otherwise: &str, nodes: &[Number]) -> Result<(), String> {
        self.await_all(otherwise, nodes, |engine| stored(engine, 0, EXPIRING_KEY.as_bytes()).is_none()).await
    }

    /// The last region of a chain gets a key of the first, is cut off, and removes the TTL. The key must not expire.
    async fn extend_unheard(&self, last: Number) -> Result<(), String> {
        tell(0, &["SET", EXPIRING_KEY, "2", "PX", "1000"]).await?;
        self.run.pass(Duration::from_millis(300)).await?;
        let cut = self.cut(|from, to| from == last && to + 1 == last);
        tell(last, &["PERSIST", EXPIRING_KEY]).await?;
        self.run.pass(Duration::from_millis(1500)).await?;
        cut.end(&self.run.sim);
        // A PERSIST that is still under way would rightly win over the TTL of the next chain.
        self.await_writes_of(last).await
    }

    pub async fn await_writes_of(&self, node: Number) -> Result<(), String> {
        let written = self.vector(node);
        let has_them = |engine: &Engine| vector_of(engine).is_some_and(|it| it.lacks(&written).is_none());
        self.await_all("does not get the writes of a peer", &self.run.deployment.members(), has_them).await
    }

    pub fn vector(&self, node: Number) -> Vector {
        self.run.deployment.inspect(node, vector_of).flatten().unwrap_or_default()
    }

    pub fn any_other(&self, node: Number) -> Number {
        self.run.pick(&Vec::from_iter(self.others(node)))
    }

    pub fn others(&self, node: Number) -> impl Iterator<Item = Number> + use<> {
        (0..self.run.deployment.len()).filter(move |other| *other != node)
    }

    pub async fn tell_others(&self, node: Number, command: &[&str]) -> Result<(), String> {
        for other in self.others(node) {
            tell(other, command).await?;
        }
        Ok(())
    }

    pub fn cut(&self, is_cut: impl Fn(Number, Number) -> bool) -> LinkFault {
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

pub(super) async fn tell(node: Number, command: &[&str]) -> Result<(), String> {
    match ask(node, command).await {
        Some(reply) if reply.as_error().is_none() => Ok(()),
        reply => Err(format!("node {node} answers {} with {reply:?}", command.join(" "))),
    }
}
