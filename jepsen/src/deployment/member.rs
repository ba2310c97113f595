//! What a member of a group reports in GROUP INFO.

use super::nodes::{Nodes, PORT};
use crate::client::Fields;
use crate::network::{MachineId, at};

/// A member's view of itself and of its group.
#[derive(Clone, Debug)]
pub(super) struct Member {
    pub node: MachineId,
    info: Fields,
}

impl Member {
    /// Asks a node. `None` if it does not answer.
    pub fn ask(nodes: &Nodes, node: MachineId) -> Option<Member> {
        let info = nodes.look(node, PORT, |connection| connection.fields(&["GROUP", "INFO"])).ok()?;
        Some(Member { node, info })
    }

    pub fn state(&self) -> &str {
        self.info.get("group_state")
    }

    pub fn epoch(&self) -> u64 {
        self.info.number("group_epoch")
    }

    pub fn disk(&self) -> &str {
        self.info.get("group_disk")
    }

    /// Whether a member with this node's address is in its list.
    pub fn lists(&self, node: MachineId) -> bool {
        self.info.0.contains(&format!("address={},", at(node, PORT)))
    }

    /// Checks that it has a vote with its present disk, and all that `primary` had committed when it was asked.
    pub fn check_votes(&self, primary: &Member) -> Result<(), String> {
        let committed = |member: &Member| member.info.number("group_commit_offset");
        let voter = format!("address={},disk={},voter=yes", at(self.node, PORT), self.disk());
        let why = match self.state() {
            "primary" | "follower" if !primary.info.0.contains(&voter) => "has no vote".into(),
            "primary" | "follower" if self.epoch() != primary.epoch() => "is in another epoch".into(),
            "primary" | "follower" if committed(self) < committed(primary) => "has not caught up".into(),
            "primary" | "follower" => return Ok(()),
            state => format!("is {state}. {}", self.info.get("group_problem")),
        };
        Err(format!("node {} {}", self.node + 1, why.trim_end()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn member(node: MachineId, state: &str, disk: &str, epoch: u64, committed: u64) -> Member {
        let info = format!(
            "group_state:{state}\r\ngroup_disk:{disk}\r\ngroup_epoch:{epoch}\r\ngroup_commit_offset:{committed}\r\n\
             member0:address=10.77.0.1:6379,disk=a,voter=yes,link=up\r\n\
             member1:address=10.77.0.2:6379,disk=b,voter=yes,link=up\r\n\
             member2:address=10.77.0.3:6379,disk=c,voter=no,link=up\r\n"
        );
        Member { node, info: Fields(info) }
    }

    #[test]
    fn a_member_votes_only_with_the_listed_disk_and_the_committed_log() {
        let primary = member(0, "primary", "a", 2, 100);
        let check = |member: Member| member.check_votes(&primary).err().unwrap_or_default();
        assert_eq!(check(member(1, "follower", "b", 2, 100)), "");
        assert_eq!(check(member(1, "follower", "new", 2, 100)), "node 2 has no vote");
        assert_eq!(check(member(2, "follower", "c", 2, 100)), "node 3 has no vote");
        assert_eq!(check(member(1, "follower", "b", 2, 99)), "node 2 has not caught up");
        assert_eq!(check(member(1, "follower", "b", 3, 100)), "node 2 is in another epoch");
        assert_eq!(check(member(1, "damaged", "b", 2, 100)), "node 2 is damaged.");
        assert!(primary.lists(2) && !primary.lists(3));
    }
}
