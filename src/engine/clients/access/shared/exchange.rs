//! What nodes tell each other outside the replication stream.
//!
//! ```text
//! ACL SYNC CHECK digest    ->  no digest if all is equal, and else one for each bucket
//! ACL SYNC MERGE note...   ->  OK. The notes are those of the buckets that differ
//! ACL SYNC LIST bucket...  ->  the notes of these buckets
//! ACL SYNC GET name...     ->  the notes of these users
//! ACL SYNC HAS note        ->  saved, applied or missing
//! ```
//!
//! GET, LIST and MERGE also have the sender's [introduction](Introduction), and the replies to the first two have the
//! receiver's. Each node takes notes only if they are of its deployment. A version without marks ignores an introduction,
//! except in MERGE, and is judged by the marks that it has passed on.
//!
//! An exchange goes both ways, since after a change of the links' password only one of two nodes may be able to log in.

use seawall_base::protocol::client::Value;
use seawall_base::sometimes;
use seawall_base::text::parse_u64;
use seawall_config::acl::DEFAULT;

use super::catalog::{BUCKETS, bucket_of};
use super::deployment::{Place, Side, marks_among};
use super::marks::{Introduction, name_of};
use super::note::Note;
use super::state::SharedUsers;
use crate::roles::group::Data;
use crate::{Call, Failure};

/// The receiver makes the accounts of one request in one step.
const NOTES_MAX: usize = 64;
/// With 10,000 users, these have about as many notes.
const BUCKETS_MAX: usize = 2;
/// Nodes may reach the limits at the same time with different users. They still have to agree.
const MERGED_LIMITS_FACTOR: usize = 4;

/// No user has this name. GET repeats it, which older versions do not.
pub(super) const PEER_MARK: &[u8] = b"";
pub(super) const NOT_SHARING: Failure =
    Failure::fixed("ERR This node has no shared users, since 'acl-shared' is off");
const BAD_NOTE: Failure = Failure::fixed("ERR Invalid description of a shared user");

type Words = Vec<Vec<u8>>;

fn hex(digest: u64) -> Vec<u8> {
    format!("{digest:016x}").into_bytes()
}

pub(super) fn request(verb: &str, arguments: impl IntoIterator<Item = Vec<u8>>) -> Words {
    ["ACL", "SYNC", verb].map(Vec::from).into_iter().chain(arguments).collect()
}

/// A node that has turned out to be of this node's deployment.
#[derive(Clone, Copy, Debug)]
pub struct Partner {
    /// False for a version without marks.
    introduces_itself: bool,
    /// [`SharedUsers::departures`] at that time.
    departures: u64,
}

/// Whose notes count.
impl SharedUsers {
    /// The request that asks a node for its deployment, and for the notes of these users.
    pub fn get_request(&self, place: &Place, names: &[&[u8]]) -> Words {
        let introduction = self.introduction(place);
        let marks = introduction.marks.iter().filter(|_| !place.is_in_cluster()).map(|mark| name_of(*mark));
        let names = names.iter().copied().chain([PEER_MARK]).map(<[u8]>::to_vec);
        request("GET", names.chain(marks).chain([introduction.text()]))
    }

    /// Takes the reply to that request. Fails if that node is of another deployment.
    pub fn on_get_reply(&mut self, place: &Place, reply: &[Value]) -> Result<Partner, Failure> {
        let (introduction, texts) = split(reply.iter().filter_map(Value::as_bytes));
        let introduces_itself = introduction.is_some();
        let other =
            introduction.unwrap_or_else(|| Introduction { marks: marks_among(&texts), ..Default::default() });
        self.meet(place, &other, Side::Asking)?;
        // A user that does not fit here is tried again with the others.
        _ = self.merge(texts.into_iter().filter(|text| *text != PEER_MARK));
        Ok(Partner { introduces_itself, departures: self.departures() })
    }

    /// The request that lets a primary of a cluster join this node's deployment, if it has to.
    pub fn invitation(&self, place: &Place) -> Words {
        request("MERGE", [self.introduction(place).text()])
    }

    /// Adds this node's introduction to requests for a partner. None is left if this node has joined another deployment.
    pub fn addressed_to(&self, place: &Place, partner: Partner, mut requests: Vec<Words>) -> Vec<Words> {
        requests.retain(|_| partner.departures == self.departures());
        let introduction = partner.introduces_itself.then(|| self.introduction(place).text());
        requests.iter_mut().for_each(|request| request.extend(introduction.clone()));
        requests
    }

    /// Takes a partner's reply to ACL SYNC LIST.
    pub fn on_list_reply(&mut self, place: &Place, partner: Partner, reply: &[Value]) -> Result<(), Failure> {
        let (introduction, texts) = split(reply.iter().filter_map(Value::as_bytes));
        introduction.map_or(Ok(()), |other| self.meet(place, &other, Side::Asking))?;
        if partner.departures == self.departures() { self.merge(texts.into_iter()) } else { Ok(()) }
    }
}

/// The introduction among arguments or replies, and the others.
fn split<'t>(texts: impl Iterator<Item = &'t [u8]>) -> (Option<Introduction>, Vec<&'t [u8]>) {
    let mut texts = Vec::from_iter(texts);
    let introduction = texts.last().and_then(|text| Introduction::parse(text));
    texts.truncate(texts.len() - usize::from(introduction.is_some()));
    (introduction, texts)
}

impl SharedUsers {
    /// The request that begins an exchange.
    pub fn check_request(&self) -> Words {
        request("CHECK", [hex(self.known_digest())])
    }

    /// The reply to that request.
    pub fn digests_unless(&self, theirs: &[u8]) -> Vec<Vec<u8>> {
        let count = if theirs == hex(self.known_digest()) { 0 } else { BUCKETS };
        (0..count).map(|bucket| hex(self.known.digest_of(bucket))).collect()
    }

    /// The reply to ACL SYNC GET.
    pub fn notes_of<'n>(&self, names: impl Iterator<Item = &'n [u8]>) -> Vec<&[u8]> {
        let text =
            |name| if name == PEER_MARK { Some(PEER_MARK) } else { self.known.get(name).map(Note::text) };
        names.filter_map(text).collect()
    }

    /// The reply to ACL SYNC LIST.
    pub fn notes_in<'n>(&self, buckets: impl Iterator<Item = &'n [u8]>) -> Vec<&[u8]> {
        let wanted = std::collections::BTreeSet::from_iter(buckets.filter_map(parse_u64));
        self.known
            .notes()
            .filter(|note| wanted.contains(&(bucket_of(note.name()) as u64)))
            .map(Note::text)
            .collect()
    }

    /// The reply to ACL SYNC HAS.
    pub fn state_of(&self, text: &[u8]) -> Result<&'static str, Failure> {
        Ok(match self.known.lacks(&Note::parse(text).ok_or(BAD_NOTE)?) {
            true => "missing",
            false if self.saves().has(self.saves().last()) => "saved",
            false => "applied",
        })
    }

    /// Whether the data have all that this note has.
    pub fn is_published(&self, text: &[u8]) -> bool {
        Note::parse(text).is_some_and(|note| !self.live.lacks(&note))
    }

    /// For each bucket, whether the reply to the check has another digest.
    fn differing(&self, theirs: &[Value]) -> [bool; BUCKETS] {
        std::array::from_fn(|at| {
            theirs.get(at).is_some_and(|it| it.as_bytes() != Some(&hex(self.known.digest_of(at))))
        })
    }

    /// The requests that follow the reply to the check. An older version refuses the whole request that has `default`.
    pub fn merge_requests(&self, theirs: &[Value]) -> Vec<Words> {
        let differing = self.differing(theirs);
        let notes = self.known.notes().filter(|note| differing[bucket_of(note.name())]);
        let (default, others): (Vec<_>, Vec<_>) = notes.partition(|note| note.name() == DEFAULT);
        let chunks = default.chunks(1).chain(others.chunks(seawall_base::tuned!(NOTES_MAX, 1..=3)));
        chunks.map(|notes| request("MERGE", notes.iter().map(|note| note.text().to_vec()))).collect()
    }

    /// The requests for the other node's notes, given its reply to a check. Their replies go to [`SharedUsers::on_list_reply`].
    pub fn list_requests(&self, theirs: &[Value]) -> Vec<Words> {
        let differing = self.differing(theirs);
        let is_wanted = |at: &usize| differing[*at] && theirs[*at].as_bytes() != Some(&hex(0));
        let buckets = Vec::from_iter((0..BUCKETS).filter(is_wanted).map(|at| at.to_string().into_bytes()));
        buckets.chunks(BUCKETS_MAX).map(|buckets| request("LIST", buckets.iter().cloned())).collect()
    }

    /// Adds the notes of another node. One that does not fit holds up no other.
    pub fn merge<'t>(&mut self, texts: impl Iterator<Item = &'t [u8]>) -> Result<(), Failure> {
        let has_no_password = |note: &Note| note.rules().all(|rule| !matches!(rule, [b'>' | b'<', ..]));
        let notes: Option<Vec<Note>> = texts.map(|text| Note::parse(text).filter(has_no_password)).collect();
        Vec::from_iter(notes.ok_or(BAD_NOTE)?.iter().map(|note| self.merge_note(note))).into_iter().collect()
    }

    fn merge_note(&mut self, note: &Note) -> Result<(), Failure> {
        let Some(merged) = self.known.merged(note) else { return Ok(()) };
        self.known.check_room(&merged, MERGED_LIMITS_FACTOR).map_err(Failure::fixed)?;
        sometimes!("users: another node's change is merged");
        self.learn(merged);
        Ok(())
    }
}

#[doc(hidden)]
impl Call<'_> {
    /// Fails without `acl-shared`.
    pub fn check_users_are_shared(&self) -> Result<(), Failure> {
        if self.config().shares_users() { Ok(()) } else { Err(NOT_SHARING) }
    }

    /// Fails at a server that waits for its group, or for the group's data. It may yet set its changes aside, and a replica that had taken them for
    /// those of its deployment would then lose its own with them.
    pub fn check_deployment_is_known(&self) -> Result<(), Failure> {
        let waits = self.engine.group.as_ref().is_some_and(|it| matches!(it.data, Data::Own | Data::Invalid));
        if waits && !self.engine.follows_outsider() {
            return Err(Failure::fixed("TRYAGAIN This node does not have its group's data yet"));
        }
        Ok(())
    }

    /// What follows the notes in the reply to ACL SYNC GET or LIST.
    pub fn introduction_if_asked(&self) -> Option<Vec<u8>> {
        Introduction::parse(self.request.arg(self.request.len() - 1))?;
        Some(self.engine.shared_users.introduction(&Place::of(self.engine)).text())
    }

    /// ACL SYNC MERGE.
    pub fn merge_shared_users<'t>(&mut self, texts: impl Iterator<Item = &'t [u8]>) -> Result<(), Failure> {
        let (introduction, texts) = split(texts);
        self.take_from_other_node(|users, place| {
            introduction.map_or(Ok(()), |other| users.meet(place, &other, Side::Asked))?;
            users.merge(texts.into_iter())
        })
    }

    /// Puts into force what `take` adds to the users.
    pub(super) fn take_from_other_node(
        &mut self,
        take: impl FnOnce(&mut SharedUsers, &Place) -> Result<(), Failure>,
    ) -> Result<(), Failure> {
        if self.engine.cluster.as_ref().is_some_and(|cluster| cluster.members().nth(1).is_none()) {
            // After CLUSTER RESET, its old cluster goes on sending until it forgets this node.
            return Err(Failure::fixed("TRYAGAIN This node knows no other node"));
        }
        let place = Place::of(self.engine);
        let result = take(&mut self.engine.shared_users, &place);
        // The audit log records an exchange only if it has changed something.
        self.engine.changes += u64::from(!self.engine.shared_users.outdated.is_empty());
        self.put_users_into_force();
        result
    }

    /// ACL SYNC STATUS: each node's address, and whether it has what this node knows of a user. `None` if the handler has to
    /// return without a reply, and runs again.
    pub fn ask_for_user_states(&mut self, name: &[u8]) -> Result<Option<Vec<Value>>, Failure> {
        let unknown = Failure::fixed(
            "ERR This node knows no change of this user. It does not exist, or is as each node's configuration has it",
        );
        let note = self.engine.shared_users.known.get(name).ok_or(unknown)?.text().to_vec();
        if self.is_nested() {
            return Err(Failure::fixed("ERR ACL SYNC STATUS is not allowed inside a transaction"));
        }
        Ok(self.probe_shards(request("HAS", [note])).map(|answers| answers.into_iter().flatten().collect()))
    }
}
