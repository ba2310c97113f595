//! What an operator does to the members of a deployment while the clients write. Each region is one server.

use std::time::Duration;

use seawall_config::Config;
use seawall_engine::Engine;
use seawall_engine::regions::Figures;

use super::operator::{DIALING, tell};
use super::rest::{MEMBERS, STEP_MAX};
use super::setup::RegionRun;
use crate::bare_engine::{apart, restoring, stored};
use crate::cluster::pass;
use crate::deployment::{Number, address, config_of};
use crate::environment::NodeId;
use crate::regions::vector_of;
use crate::server::Process;
use crate::session::{Session, Way, Words};
use crate::topology::ask;
use crate::topology::regions::NAMES;
use crate::workload::conflicts::confirm;

/// The name of a region that has never been a member.
const NEW_NAME: &str = "new";
const PROBE_KEY: &str = "probe";
/// REGION WAIT waits this long for a peer that is down.
const WAIT_MS: u64 = 1000;

/// Starts.
impl RegionRun {
    /// A region starts from a backup of the deployment, under its own name or a new one. It is refused, and emptied.
    pub async fn start_from_backup(&self, node: Number) -> Result<(), String> {
        let (peer, name) = (self.any_other(node), self.run.pick(&[NAMES[node], NEW_NAME]));
        self.run.sim.count(if name == NEW_NAME {
            "backup under a new name"
        } else {
            "backup under a used name"
        });
        let backup = self.run.deployment.inspect(peer, backup).unwrap_or_default();
        self.checker.expect_import(node);
        self.bring_data(node, name, backup).await?;
        if name == NEW_NAME {
            self.tell_others(node, &["REGION", "PEER", name, &address(node).to_string()]).await?;
        }
        self.await_refusal(node, peer).await?;
        self.lose_files(node);
        if name == NEW_NAME { self.tell_others(node, &["REGION", "FORGET", name]).await } else { Ok(()) }
    }

    /// A region is down for a while, and returns with its files or without. It must catch up before it answers.
    pub async fn restart_behind(&self, node: Number) -> Result<(), String> {
        let (run, is_empty) = (&self.run, self.run.below(3) > 0);
        run.sim.count(if is_empty { "empty restart" } else { "restart with own files" });
        run.sim.crash(run.machine(node));
        run.pass(Duration::from_millis(1 + run.below(1000))).await?;
        self.checker.expect_catching_up(node, self.others(node).map(|peer| self.vector(peer)).collect());
        if is_empty {
            self.lose_files(node)
        } else {
            run.revive(node)
        }
        let deadline = run.now() + STEP_MAX;
        while run.now() < deadline {
            match ask(node, &["EXISTS", PROBE_KEY]).await {
                Some(reply) if reply.as_error().is_none() => return Ok(()),
                _ => pass(1).await,
            }
        }
        Err(format!("node {node} does not serve after a restart, although its peers do"))
    }

    /// A region is down, and a server that no member dials has its lines. REGION WAIT must not count that server.
    pub async fn start_second_server(&self, node: Number, step: u8) -> Result<(), String> {
        let (run, peer) = (&self.run, self.any_other(node));
        run.sim.count("second server with a region's name");
        let second = self.add_server(run.deployment.lines(node), step);
        run.sim.crash(run.machine(node));
        run.pass(DIALING / 2).await?;
        tell(peer, &["SET", PROBE_KEY, "1"]).await?;
        let (mut session, peers) = (Session::new(Way::Fixed(peer), STEP_MAX), self.others(peer).count());
        confirm(&run.shared, &self.checker, &mut session, peer, [peers as u64, WAIT_MS]).await;
        run.sim.crash(second);
        run.revive(node);
        Ok(())
    }

    /// Starts a server that is no part of the deployment.
    fn add_server(&self, lines: &str, number: u8) -> NodeId {
        let (lines, bug) = (lines.to_owned(), self.bug);
        self.run.sim.add_node(&format!("second server {number}"), [10, 2, 0, 1 + number], move || {
            let config = config_of(Config::default(), lines.as_bytes());
            async move { _ = Process::default().run(bug, config, |_| ()).await }
        })
    }
}

/// Removing and joining.
impl RegionRun {
    /// One command removes a region, whether it runs or not. It returns with its data, or empty.
    pub async fn forget_region(&self, node: Number) -> Result<(), String> {
        let (run, peer, is_down) = (&self.run, self.any_other(node), self.run.below(2) == 0);
        run.sim.count("forgotten region");
        self.checker.set_forgotten(node, true);
        self.remove(node, peer, is_down).await?;
        if !is_down {
            self.check_unheard(node).await?;
        }
        if run.below(2) == 0 {
            self.join_empty(node).await?
        } else {
            run.revive(node)
        }
        tell(peer, &["REGION", "PEER", NAMES[node], &address(node).to_string()]).await?;
        self.await_members().await?;
        run.recover().await?;
        self.checker.set_forgotten(node, false);
        Ok(())
    }

    /// No other region may wait for the removed one any longer, so a key that it knows must expire.
    async fn remove(&self, node: Number, at: Number, is_down: bool) -> Result<(), String> {
        let others = Vec::from_iter(self.others(node));
        self.write_expiring_key(&others).await?;
        if is_down {
            self.run.sim.crash(self.run.machine(node));
        }
        tell(at, &["REGION", "FORGET", NAMES[node]]).await?;
        let removed = self.await_all("keeps a removed member", &others, |it| !has_member(it, node)).await;
        removed.map_err(|why| MEMBERS.broken(why))?;
        self.await_expiry("keeps an expired key for a removed member", &others).await
    }

    async fn check_unheard(&self, node: Number) -> Result<(), String> {
        // It refuses the write if it has heard of its removal already.
        let reply = ask(node, &["SET", PROBE_KEY, "1"]).await;
        match reply.as_ref().map(|it| it.as_error()) {
            Some(None) => {}
            Some(Some(error)) if error.starts_with(b"MISCONF The peers") => return Ok(()),
            _ => return Err(format!("a removed region answers a write with {reply:?}")),
        }
        let written = self.vector(node);
        self.run.pass(DIALING).await?;
        let has_write = |it: &Engine| vector_of(it).is_some_and(|it| it.lacks(&written).is_none());
        let reader =
            self.others(node).find(|peer| self.run.deployment.inspect(*peer, has_write) == Some(true));
        reader.map_or(Ok(()), |peer| {
            Err(MEMBERS.broken(format!("node {peer} reads from a removed region")).into())
        })
    }

    /// It becomes a member by itself if a member still lists it. The one that has removed it does not.
    async fn join_empty(&self, node: Number) -> Result<(), String> {
        self.lose_files(node);
        if self.others(node).count() > 1 { self.await_members().await } else { Ok(()) }
    }
}

fn has_member(engine: &Engine, node: Number) -> bool {
    Figures::of(engine).members().iter().any(|name| name == NAMES[node])
}

/// The commands that give a plain server the keys of the first database.
fn backup(engine: &Engine) -> Vec<Words> {
    let names = engine.keyspace.fingerprints().into_keys().filter(|(db, _)| *db == 0);
    let command = |(db, name): (usize, Vec<u8>)| {
        let request = restoring(engine, stored(engine, db, &name)?.entry());
        Some(request.request().iter().map(<[u8]>::to_vec).collect())
    };
    apart(|| names.filter_map(command).collect())
}
