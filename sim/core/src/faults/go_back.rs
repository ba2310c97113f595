//! Some machines get the files that they had at an earlier time, as after the restore of a volume's snapshot.

use seawall_runtime::Runtime;

use super::FaultInjector;
use crate::deployment::Number;
use crate::environment::NodeId;
use crate::file_copies::Files;
use crate::runtime::SimRuntime;
use crate::server;

/// No promise holds with a voter that has forgotten an election. So these go back only within an epoch.
const WITH_VOTES: [&str; 2] = ["/nodes.conf", "/sentinel.conf"];

impl FaultInjector {
    pub(super) async fn go_back(&self, victim: Number) {
        self.give_earlier_files(self.victims_with(victim)).await
    }

    pub(super) async fn give_earlier_files(&self, machines: Vec<NodeId>) {
        let earlier = Vec::from_iter(machines.into_iter().map(|it| (it, Files::of(self.sim(), it))));
        SimRuntime::sleep(self.millis(100, 4000)).await;
        let running = Vec::from_iter(earlier.into_iter().filter(|(machine, _)| self.is_running(*machine)));
        running.iter().for_each(|(machine, files)| self.put_back(*machine, files.clone()));
        SimRuntime::sleep(self.millis(1, 1500)).await;
        running.iter().for_each(|(machine, _)| self.restart(*machine, false));
    }

    /// Servers and sentinels. A group keeps its promise only if nothing else fails meanwhile, so its members go back
    /// in an incident of their own.
    fn victims_with(&self, victim: Number) -> Vec<NodeId> {
        let (deployment, one_in) = (&self.shared.deployment, self.striker().pick(&[1, 3, 9]));
        let all = self.unspared().into_iter().map(|node| deployment.id(node)).chain(self.others.clone());
        all.filter(|machine| *machine == deployment.id(victim) || self.below(one_in) == 0)
            .filter(|machine| server::inspect(*machine, |it| it.config.group.is_enabled()) == Some(false))
            .collect()
    }

    fn put_back(&self, machine: NodeId, earlier: Files) {
        self.sim().crash(machine);
        let present = Files::of(self.sim(), machine).only(&WITH_VOTES);
        earlier.replace_all(self.sim(), machine);
        if epochs(&present) != epochs(&earlier.only(&WITH_VOTES)) {
            present.put(self.sim(), machine);
        }
        self.shared.erased.borrow_mut().extend(self.number_of(machine));
        self.shared.gone_back.borrow_mut().extend(self.number_of(machine));
    }
}

fn epochs(files: &Files) -> Vec<&[u8]> {
    let lines = files.contents().flat_map(|text| text.split(|byte| *byte == b'\n'));
    lines.filter(|line| line.windows(5).any(|word| word.eq_ignore_ascii_case(b"epoch"))).collect()
}
