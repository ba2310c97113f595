//! What operators do to pods with sentinels. The harness's `nemesis/procedures.rs` takes the same steps.

use std::collections::BTreeSet;
use std::time::Duration;

use seawall_checker::loss::Kept;
use seawall_runtime::Runtime;
use seawall_scenario::Procedure;

use super::{SentinelPods, view};
use crate::deployment::{Number, address};
use crate::file_copies::Files;
use crate::runtime::SimRuntime;
use crate::sentinels::{self, CONFIG_FILE, GROUP};
use crate::topology::Pending;
use crate::topology::pods::{Done, Operated, Pods, RESTART_GAP, await_order, call, name, retry};

/// The pause of writes that the chart's hook for the server asks for, in milliseconds.
const HOOK_PAUSE_MS: &str = "22000";
/// The hooks of server and sentinel run independently. This much later the second asks for the failover.
const HOOK_GAP: Duration = Duration::from_millis(2500);

impl Operated for SentinelPods {
    fn pods(&self) -> &Pods {
        &self.pods
    }

    fn carry_out<'a>(
        &'a self,
        procedure: Procedure,
        nodes: &'a [Number],
        lasting: Duration,
    ) -> Pending<'a, Done> {
        Box::pin(async move {
            match procedure {
                Procedure::ResetSentinel => self.reset_sentinels(nodes, lasting).await,
                Procedure::SwitchOff => self.switch_off_for(nodes, lasting).await,
                _ => self.carry_out_in_turn(procedure, nodes, lasting).await,
            }
        })
    }

    fn leave(&self, node: Number, lasting: Duration) -> Pending<'_, Done> {
        Box::pin(async move {
            self.switch_off(node).await;
            self.pods.sim().erase_disk(self.pods.machine(node));
            for sentinel in self.member_sentinels() {
                // A sentinel that is not reached keeps the entry, until a new one speaks from that address.
                _ = call(sentinels::address(sentinel), &["SENTINEL", "RESET", GROUP]).await;
            }
            SimRuntime::sleep(lasting).await;
            self.add(node).await;
            Ok("was gone, and came back as a new one".into())
        })
    }
}

/// The procedures.
impl SentinelPods {
    /// Kubernetes takes the pods of a StatefulSet from the last to the first.
    async fn carry_out_in_turn(&self, procedure: Procedure, nodes: &[Number], lasting: Duration) -> Done {
        let mut done = String::new();
        for node in nodes.iter().rev() {
            done = self.carry_out_at(procedure, *node, lasting).await?;
        }
        Ok(done)
    }

    async fn carry_out_at(&self, procedure: Procedure, node: Number, lasting: Duration) -> Done {
        let pods = &self.pods;
        match procedure {
            Procedure::ResetServer => {
                pods.reset_server(node, &Files::default()).await;
                Ok("started with the first file".into())
            }
            Procedure::FollowSelf => self.follow_self(node, lasting).await,
            Procedure::Replace => self.replace(node).await,
            Procedure::ScaleUp => self.scale_up().await,
            Procedure::ScaleDown => self.scale_down(node).await,
            Procedure::SwapRoles => self.swap_roles(node).await,
            Procedure::Restore => pods.restore(node, "set:backup", &[], lasting).await,
            Procedure::RollingRestart => self.restart_with_hooks(node).await,
            Procedure::LeftoverFiles => pods.leave_files(node, lasting).await,
            Procedure::ChangeAddress => self.change_address(node, lasting).await,
            Procedure::Flush => pods.flush(node).await,
            Procedure::ResetSentinel | Procedure::SwitchOff | Procedure::RestartInMove => {
                Err("this is not done to a single pod with a sentinel".into())
            }
        }
    }

    /// All stop before the first starts. Otherwise the others would tell it what its file does not.
    async fn reset_sentinels(&self, nodes: &[Number], lasting: Duration) -> Done {
        let all = self.sentinels_of(nodes);
        self.stop_sentinels(&all).await;
        all.iter().for_each(|sentinel| self.start_with_first_file(*sentinel));
        SimRuntime::sleep(lasting).await;
        let more = if self.correct_sentinels(&all).await { ", and had to be told the primary" } else { "" };
        Ok(format!("started with the first file{more}"))
    }

    /// Gives the address of the primary to sentinels that have not found it, and returns whether there were any.
    /// Between two primaries the operator does not choose.
    async fn correct_sentinels(&self, all: &[Number]) -> bool {
        let any_primary =
            async || Some(self.pods.acting_primaries()).filter(|all| !all.is_empty()).ok_or_else(String::new);
        let [primary] = retry(any_primary).await.unwrap_or_default()[..] else { return false };
        let is_wrong =
            |sentinel: &Number| self.named_by(*sentinel).is_none_or(|named| named.primary != primary);
        let wrong: Vec<Number> = all.iter().copied().filter(is_wrong).collect();
        self.stop_sentinels(&wrong).await;
        for sentinel in &wrong {
            self.sentinels.monitor(*sentinel, primary);
            self.start_with_first_file(*sentinel);
        }
        !wrong.is_empty()
    }

    async fn switch_off_for(&self, nodes: &[Number], lasting: Duration) -> Done {
        for node in nodes.iter().rev() {
            self.switch_off(*node).await;
        }
        SimRuntime::sleep(lasting).await;
        nodes.iter().for_each(|node| self.switch_on(*node, self.pods.kept));
        Ok("was switched off, and on".into())
    }

    async fn follow_self(&self, node: Number, after: Duration) -> Done {
        self.pods.order(node, &["SAVE"]).await?;
        SimRuntime::sleep(after).await;
        self.pods.sim().crash(self.pods.machine(node));
        self.follow(node, node);
        self.pods.start(node);
        Ok("started as its own replica".into())
    }

    async fn replace(&self, node: Number) -> Done {
        let new = self.pods.take_spare()?;
        self.switch_off(node).await;
        self.add(new).await;
        self.adopt_orphans(node).await;
        Ok(format!("{} took its place", name(new)))
    }

    async fn scale_up(&self) -> Done {
        let new = self.pods.take_spare()?;
        self.add(new).await;
        Ok(format!("{} joined", name(new)))
    }

    async fn scale_down(&self, node: Number) -> Done {
        if self.pods.deployment().members().len() == 1 {
            return Err("the last pod stays".into());
        }
        let mut unaware = self.cut_from(node);
        self.switch_off(node).await;
        unaware.extend(self.cut_from(node));
        self.forget(node, &unaware).await;
        self.adopt_orphans(node).await;
        Ok(if unaware.is_empty() { "was switched off" } else { "was switched off, and forgotten" }.into())
    }

    async fn swap_roles(&self, replica: Number) -> Done {
        let primary = self.await_primary().await;
        if primary == replica {
            return Err(format!("{} is the primary already", name(replica)));
        }
        // Sentinels do not find the replica of a replica, and would take it for a primary of another deployment.
        if self
            .pods
            .deployment()
            .look(replica)
            .and_then(|look| look.upstream)
            .is_some_and(|it| it.0 != primary)
        {
            self.pods.order(replica, &["REPLICAOF", &address(primary).ip().to_string(), "6379"]).await?;
            await_order(self).await?;
            return Box::pin(self.swap_roles(replica)).await;
        }
        self.pods.order(replica, &["REPLICAOF", "NO", "ONE"]).await?;
        self.pods.order(primary, &["REPLICAOF", &address(replica).ip().to_string(), "6379"]).await?;
        self.demoted.set(Some((primary, self.pods.shared.now())));
        Ok("took the role of its primary".into())
    }

    /// The chart's pods keep their names and the ids of their sentinels, so here a pod keeps its address.
    async fn restart_with_hooks(&self, node: Number) -> Done {
        await_order(self).await?;
        if self.await_primary().await == node {
            self.pods.order(node, &["CLIENT", "PAUSE", HOOK_PAUSE_MS, "WRITE"]).await?;
            SimRuntime::sleep(HOOK_GAP).await;
            self.fail_over(node).await?;
        }
        self.switch_off(node).await;
        SimRuntime::sleep(RESTART_GAP).await;
        self.follow(node, self.await_primary().await);
        self.switch_on(node, self.pods.kept);
        Ok("restarted in turn".into())
    }

    async fn change_address(&self, node: Number, away: Duration) -> Done {
        if self.sentinels_of(&[node]).len() > 1 {
            return Err("the machine with two sentinels keeps its address".into());
        }
        self.take_out_of_service(node).await;
        let (new, sim, machines) =
            (self.pods.move_to_spare(node).await?, self.pods.sim(), self.sentinels.ids());
        sim.power_loss(machines[node]);
        Files::of(sim, machines[node]).only(&[CONFIG_FILE]).replace_all(sim, machines[new]);
        SimRuntime::sleep(away).await;
        self.switch_on(new, self.pods.kept);
        Ok(format!("came back as {}", name(new)))
    }
}

/// Their steps.
impl SentinelPods {
    /// The member that the sentinels name. If they go on naming a server that is gone, it is that one.
    async fn await_primary(&self) -> Number {
        retry(async || self.named().ok_or_else(String::new)).await.unwrap_or(self.pods.shared.primary.get())
    }

    /// Names a primary in the file of a server that does not run.
    fn follow(&self, node: Number, primary: Number) {
        self.pods.add_line(node, &format!("replicaof {} 6379", address(primary).ip()));
    }

    /// Gives the primary to replicas of a server that is gone, if no sentinel knows them. As in Redis, sentinels do not
    /// find a replica that has connected in the last seconds before a failover.
    async fn adopt_orphans(&self, gone: Number) {
        let deployment = self.pods.deployment();
        let follows_it = |node: Number| {
            deployment.look(node).and_then(|look| look.upstream).is_some_and(|it| it.0 == gone)
        };
        let knows = |sentinel, node| {
            self.sentinels.inspect(sentinel, |it| view::knows_server(it, node)) == Some(true)
        };
        for node in deployment.members() {
            if follows_it(node) && !self.member_sentinels().into_iter().any(|sentinel| knows(sentinel, node))
            {
                let primary = address(self.await_primary().await).ip().to_string();
                _ = self.pods.order(node, &["REPLICAOF", &primary, "6379"]).await;
                _ = self.pods.order(node, &["CONFIG", "REWRITE"]).await;
            }
        }
    }

    /// The sentinels of other pods that do not hear from this one.
    fn cut_from(&self, node: Number) -> BTreeSet<Number> {
        let (sim, machines) = (self.pods.sim(), self.sentinels.ids());
        let is_cut = |sentinel: &Number| sim.is_cut(machines[node], machines[*sentinel]);
        self.member_sentinels().into_iter().filter(is_cut).collect()
    }

    /// Tells sentinels that a pod is gone. To one that has not seen it shut down, it is still behind a partition.
    async fn forget(&self, gone: Number, unaware: &BTreeSet<Number>) {
        let own = self.sentinels_of(&[gone]).into_iter().map(sentinels::address);
        for at in own.chain([address(gone)]) {
            let words = ["SENTINEL", "FORGET", GROUP, &at.ip().to_string(), &at.port().to_string()];
            for sentinel in unaware {
                _ = call(sentinels::address(*sentinel), &words).await;
            }
        }
    }

    /// Starts a new pod, which asks the sentinels for the primary, as the start scripts of charts do.
    async fn add(&self, node: Number) {
        let primary = self.await_primary().await;
        self.pods.deployment().told(node, Some(primary));
        for sentinel in self.sentinels_of(&[node]) {
            self.sentinels.monitor(sentinel, primary);
            self.pods.sim().erase_disk(self.sentinels.ids()[sentinel]);
        }
        self.switch_on(node, Kept::Nothing);
    }

    async fn switch_off(&self, node: Number) {
        self.take_out_of_service(node).await;
        self.pods.switch_off(node).await;
        self.sentinels_of(&[node])
            .into_iter()
            .for_each(|it| self.pods.sim().power_loss(self.sentinels.ids()[it]));
    }

    /// Stops a pod's sentinels. Clients ask them no more.
    async fn take_out_of_service(&self, node: Number) {
        let own = self.sentinels_of(&[node]);
        self.service.borrow_mut().retain(|address| own.iter().all(|it| sentinels::address(*it) != *address));
        self.stop_sentinels(&own).await;
    }

    fn switch_on(&self, node: Number, kept: Kept) {
        self.pods.switch_on(node, kept);
        for sentinel in self.sentinels_of(&[node]) {
            self.pods.sim().restart(self.sentinels.ids()[sentinel]);
            self.service.borrow_mut().push(sentinels::address(sentinel));
        }
    }

    async fn stop_sentinels(&self, all: &[Number]) {
        all.iter().for_each(|sentinel| self.sentinels.terminate(*sentinel));
        let have_ended =
            async || all.iter().all(|it| !self.sentinels.is_up(*it)).then_some(()).ok_or_else(String::new);
        if retry(have_ended).await.is_err() {
            all.iter().for_each(|sentinel| self.pods.sim().crash(self.sentinels.ids()[*sentinel]));
        }
    }

    /// A sentinel without a file gets the first one.
    fn start_with_first_file(&self, sentinel: Number) {
        self.named.borrow_mut().remove(&sentinel);
        self.pods.sim().erase_disk(self.sentinels.ids()[sentinel]);
        self.pods.sim().restart(self.sentinels.ids()[sentinel]);
    }
}
