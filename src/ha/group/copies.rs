//! Keeps a second process with a member's disk ID away from this member.
//!
//! A copy that starts at a new address finds its original by itself. But an old machine that returns after its directory
//! has moved cannot: its own log names it as the member. Several such machines can elect a primary of their own.

use seawall_base::sometimes;
use seawall_base::time::Monotonic;
use tracing::warn;

use super::hello::{Hello, Standing};
use super::links::Link;
use super::state::Group;

const REFUSED: &str = "it is a copy of a member that runs elsewhere, or follows one";

impl Group {
    /// Closes the links of copies, and of servers that take one for a member. Call it for each hello that has arrived.
    pub(super) fn refuse_copies(&mut self, now: Monotonic) {
        let (timeout, mut copies) = (self.settings.timeout, std::mem::take(&mut self.links.copies));
        copies.retain(|(disk, at), seen_at| {
            now - *seen_at < timeout && self.membership().get(*disk).is_some_and(|it| it.address != *at)
        });
        for (disk, at) in self
            .links
            .hellos()
            .filter(|it| self.is_copy(it))
            .filter_map(|it| Some((it.disk, it.address.clone()?)))
        {
            sometimes!("group: copy of a member is refused");
            if copies.insert((disk, at.clone()), now).is_none() {
                warn!(
                    "{at} has a copy of the directory of {}, and is refused. Stop one of them.",
                    self.name_of(disk)
                );
            }
        }
        let names_copy = |hello: &Hello| {
            copies.keys().any(|(disk, at)| hello.members.get(*disk).is_some_and(|it| it.address == *at))
        };
        self.close_links(REFUSED, now, |link: &Link, _| link.hello.as_ref().is_some_and(names_copy));
        self.links.copies = copies;
    }

    /// Whether a server acts as a member while another process with its disk answers at the recorded address.
    fn is_copy(&self, hello: &Hello) -> bool {
        let acts =
            |it: &Hello| it.group == self.id() && it.disk == hello.disk && it.standing == Standing::Member;
        let members = self.membership();
        let recorded =
            members.get(hello.disk).map(|it| &it.address).filter(|it| hello.address.as_ref() != Some(it));
        let there = recorded.and_then(|address| self.links.hello_at(address));
        acts(hello) && there.is_some_and(|it| acts(it) && it.run != hello.run)
    }
}
