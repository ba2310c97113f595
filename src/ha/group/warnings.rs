//! What does not keep a group from serving, but should be changed.

use super::clocks::WARNED_MS;
use super::fields::joined;
use super::hello::{Hello, Wish};
use super::membership::{Member, Membership};
use super::obstacles::Obstacle;
use super::parameters::{MODULES, USERS};
use super::state::Group;

/// The obstacles that have no warning or state of their own.
const NAMED: [Obstacle; 6] = [
    Obstacle::NoRoom,
    Obstacle::FullDisk,
    Obstacle::SlowDisk,
    Obstacle::Memory,
    Obstacle::Script,
    Obstacle::OtherData,
];

impl Group {
    /// One or two sentences for each.
    pub(super) fn warnings(&self) -> Vec<String> {
        let members = self.known_members();
        let mut all: Vec<String> =
            [self.about_voters(&members), self.about_list(&members)].into_iter().flatten().collect();
        all.extend(if self.timers.seen.primary.is_some() { self.absent() } else { Vec::new() });
        all.extend(
            (self.space.lacks_room_for_base() || self.space.has_no_room()).then(|| NO_ROOM.to_owned()),
        );
        all.extend((self.wish == Some(Wish::Leave)).then(|| LEAVES.to_owned()));
        all.extend(
            self.about_rival().into_iter().chain(self.obstacle_sentences()).chain(self.about_logins()),
        );
        all.extend(self.about_feed());
        for member in members.iter().filter(|member| member.disk != self.disk()) {
            all.extend(
                [
                    self.about_parameters(member),
                    self.about_modules(member),
                    self.about_clock(member),
                    self.about_data(member),
                ]
                .into_iter()
                .flatten(),
            );
        }
        all
    }

    fn about_voters(&self, members: &Membership) -> Option<String> {
        let voters = if self.is_bound() { members.voters().count() } else { self.settings.list.len() };
        let with_data = members.voters().filter(|voter| !self.is_without_data(*voter)).count();
        match voters {
            1..3 => Some(format!(
                "With {voters} voter(s), any failure stops the group. It takes three to survive one."
            )),
            3.. if with_data < 2 && self.raft.is_some() => Some(format!(
                "{with_data} voter(s) have the data. It takes two to survive a failure. See group-role."
            )),
            _ => None,
        }
    }

    fn about_list(&self, members: &Membership) -> Option<String> {
        let addresses = members.iter().map(|member| member.address.clone()).collect();
        let differs = members.iter().next().is_some() && self.settings.list != addresses;
        differs.then(|| {
            format!("The parameter 'group' differs from the members, which are {}.", joined(&addresses))
        })
    }

    fn about_rival(&self) -> Option<String> {
        let is_earlier = |it: &&Hello| it.is_primary && it.group == self.predecessor;
        let rival =
            self.successor().filter(|_| !self.is_replaced()).or_else(|| self.peers().find(is_earlier))?;
        let place =
            rival.address.as_ref().map(|address| format!(" The other is at {address}.")).unwrap_or_default();
        Some(format!("GROUP FORCE has made two groups of this name.{place} No client must use both."))
    }

    pub(super) fn obstacle_sentences(&self) -> Vec<String> {
        let of = |member: &Member| {
            let obstacles = self.obstacles_of(member.disk);
            let named = NAMED.into_iter().find(|obstacle| obstacles.has(*obstacle))?;
            Some(format!("{} {}.", member.address, named.description()))
        };
        self.membership().iter().filter_map(of).collect()
    }

    fn about_logins(&self) -> impl Iterator<Item = String> {
        let linked =
            self.links.destinations.iter().filter(|(address, _)| self.links.hello_at(address).is_some());
        linked.filter_map(|(address, destination)| {
            let code = destination.login_error.as_ref()?.split(' ').next()?.trim_start_matches('-');
            Some(format!(
                "The next link to {address} will be refused with {code}. See masterauth and masteruser."
            ))
        })
    }

    fn about_feed(&self) -> impl Iterator<Item = String> {
        let is_refused =
            |address: &&_| self.links.hello_at(address).is_some_and(|it| self.would_drop_feed(it));
        self.links.destinations.keys().filter(is_refused).map(|address| {
            format!(
                "{address} is too old for the change feed, and is left out. Upgrade it, or turn the feed off."
            )
        })
    }

    fn about_modules(&self, member: &Member) -> Option<String> {
        let name = self.hello_of(member.disk)?.lacked_module(&self.parameters)?;
        Some(format!("{} lacks the module {name}.", member.address))
    }

    /// Limits and policies mean nothing at a member that keeps only the log.
    fn about_parameters(&self, member: &Member) -> Option<String> {
        let hello = self.hello_of(member.disk).filter(|it| it.parameters != self.parameters)?;
        let have_data = !self.settings.keeps_only_log && !hello.obstacles.has(Obstacle::NoData);
        let describe = |[name, own, theirs]: [&str; 3]| match name {
            _ if !have_data && !matches!(name, "group-timeout" | "databases") => None,
            MODULES => None,
            USERS => Some("other users or passwords".to_owned()),
            _ => Some(format!("{name} '{theirs}' (here '{own}')")),
        };
        let all: Vec<String> = self.parameters.differences(&hello.parameters).filter_map(describe).collect();
        (!all.is_empty()).then(|| format!("{} has {}.", member.address, all.join(", ")))
    }

    /// The figure has few digits, since the log repeats a warning whenever its text changes.
    fn about_clock(&self, member: &Member) -> Option<String> {
        let lead_ms = self.clocks.lead_ms(member.disk, self.local.wall_less_monotonic_ms)?;
        let (size_ms, side) = (lead_ms.saturating_abs(), if lead_ms > 0 { "ahead of" } else { "behind" });
        (size_ms > WARNED_MS && self.is_up(member.disk)).then(|| {
            format!(
                "The clock of {} is {} s {side} this server's.",
                member.address,
                size_ms.saturating_add(500) / 1000
            )
        })
    }

    fn about_data(&self, member: &Member) -> Option<String> {
        let differs = self.comparing.differing.contains_key(&member.disk);
        differs.then(|| format!("The data of {} have differed from this server's.", member.address))
    }
}

const NO_ROOM: &str = "This server's disk has no room for a new base of the AOF. Enlarge it, or remove dump.rdb and \
    the AOF's directory 'dropped'.";
const LEAVES: &str = "This server leaves as soon as the other members can serve without it.";
