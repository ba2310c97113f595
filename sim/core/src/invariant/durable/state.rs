//! What a node has saved must be what it knows after its next start. These invariants read the durable image of
//! nodes.conf, sentinel.conf and redis.conf with the code of a start, and compare the result with the running node.
//! They compare the states and not the texts, so they also find what is never written.

use std::collections::BTreeMap;
use std::fmt::Debug;
use std::path::{Path, PathBuf};
use std::time::Duration;

use seawall_config::Config;
use seawall_engine::Engine;
use seawall_ha::cluster::{Address, Cluster, Member, NodeId, OpenSlot, Role, SlotSet};
use seawall_ha::sentinel::{Group, Sentinel};
use seawall_runtime::Monotonic;

use super::twin::apart;
use crate::flex;
use crate::invariant::rule::{Checked, Rule};
use crate::invariant::scene::{Machine, Scene};
use crate::invariant::sentinel::Saved;
use crate::invariant::subjects::Subjects;
use crate::server::{add_drawn_options, initial_config};

/// Some changes are saved within a second, and a save that has failed is tried again after two.
const SAVING_MAX: Duration = Duration::from_millis(3500);
/// A rewrite contains the parameters of some moment in this time.
const REWRITE_MAX: Duration = Duration::from_secs(5);

/// What a node must know again after a start.
#[derive(Debug, PartialEq)]
struct Knowledge<T> {
    /// The part that is on disk whenever the node says that all its changes are saved.
    vital: String,
    rest: T,
}

/// The knowledge of one node, and whether its file has been found to have it.
#[derive(Debug)]
struct Watched<T> {
    known: Knowledge<T>,
    since: Duration,
    is_verified: bool,
}

#[derive(PartialEq)]
struct Peer {
    id: NodeId,
    address: Address,
    primary: Option<NodeId>,
    /// The epoch and the slots, if it has slots.
    claim: Option<(u64, SlotSet)>,
}

type ClusterView = (u64, BTreeMap<u16, OpenSlot>, Vec<Peer>);

/// A server's redis.conf, and the configurations that it has had lately.
#[derive(Debug, Default)]
struct Rewrites {
    text: Vec<u8>,
    is_new: bool,
    recent: Vec<(Duration, Config)>,
}

/// The saved states of all servers and sentinels.
#[derive(Debug, Default)]
pub(in crate::invariant) struct States {
    nodes: BTreeMap<Machine, Watched<ClusterView>>,
    sentinels: BTreeMap<Machine, Watched<Vec<String>>>,
    servers: BTreeMap<Machine, Rewrites>,
}

impl States {
    pub fn on_tick(&mut self, scene: &Scene, subjects: &Subjects) -> Checked {
        (0..scene.sentinel_machines().end)
            .filter(|machine| subjects.is_untouched(scene, *machine))
            .try_for_each(|machine| {
                let place = Place { scene, subjects, machine };
                subjects.engine(machine, |engine| self.check(&place, engine)).unwrap_or(Ok(()))
            })
    }

    /// A server has restarted or follows another primary, which a rewrite may save.
    pub fn on_upstream(&mut self, scene: &Scene, subjects: &Subjects, node: Machine) {
        subjects.engine(node, |engine| {
            if !engine.identity.config_file.is_empty() {
                self.servers.entry(node).or_default().recent.push((scene.now, engine.config.clone()));
            }
        });
    }

    fn check(&mut self, place: &Place<'_>, engine: &Engine) -> Checked {
        if let Some(sentinel) = &engine.sentinel {
            let (known, is_saved) =
                (of_sentinel(sentinel, sentinel), sentinel.saves().has(sentinel.saves().last()));
            let load = |text: &[u8]| load_sentinel(text).map(|loaded| of_sentinel(&loaded, sentinel));
            let Some(path) = sentinel_file(engine) else { return Ok(()) };
            return place.compare(Rule::SentinelConf, &mut self.sentinels, (known, is_saved), &path, load);
        }
        if let Some(cluster) = engine.cluster.as_deref().filter(|_| engine.persistence.loading().is_none()) {
            let (known, is_saved) =
                (of_cluster(cluster), cluster.saves.has(cluster.saves.last()) && cluster.saves.last() > 0);
            let load = |text: &[u8]| {
                Cluster::load(text, 0, Default::default()).map(|mut loaded| {
                    loaded.use_tls(engine.config.cluster.tls);
                    of_cluster(&loaded)
                })
            };
            let path = engine.config.in_directory(&engine.config.cluster.config_file);
            place.compare(Rule::NodesConf, &mut self.nodes, (known, is_saved), &path, load)?;
        }
        match engine.identity.config_file.is_empty() {
            true => Ok(()),
            false => self.servers.entry(place.machine).or_default().check(place, engine),
        }
    }
}

struct Place<'a> {
    scene: &'a Scene,
    subjects: &'a Subjects,
    machine: Machine,
}

impl Place<'_> {
    fn durable(&self, path: &Path) -> Vec<u8> {
        self.subjects.disk(self.machine, |disk| disk.durable(path).unwrap_or_default().to_vec())
    }

    fn compare<T: PartialEq + Debug>(
        &self,
        rule: Rule,
        all: &mut BTreeMap<Machine, Watched<T>>,
        (known, is_saved): (Knowledge<T>, bool),
        path: &Path,
        load: impl FnOnce(&[u8]) -> Result<Knowledge<T>, String>,
    ) -> Checked {
        let (scene, machine) = (self.scene, self.machine);
        if all.get(&machine).is_none_or(|watched| watched.known != known) {
            all.insert(machine, Watched { known, since: scene.now, is_verified: false });
        }
        let Some(watched) = all.get_mut(&machine).filter(|watched| !watched.is_verified) else {
            return Ok(());
        };
        let loaded = apart(|| load(&self.durable(path)));
        watched.is_verified = loaded.as_ref() == Ok(&watched.known);
        let is_due = scene.ago(watched.since.max(scene.conditions.works_since(machine))) > SAVING_MAX;
        let has_vital = loaded.as_ref().is_ok_and(|loaded| loaded.vital == watched.known.vital);
        let holds = watched.is_verified || !is_due && (has_vital || !is_saved);
        scene.demand(rule, machine, holds, || {
            let (name, path) = (self.subjects.name(machine), path.display());
            format!("after a power loss, {name} would have lost a change of {path}. It knows\n{:?}\nand would load\n{loaded:?}", watched.known)
        })
    }
}

fn of_cluster(cluster: &Cluster) -> Knowledge<ClusterView> {
    let myself = cluster.myself();
    let peer = |member: &Member| Peer {
        id: member.id,
        address: member.address.clone(),
        primary: member.primary().filter(|primary| cluster.member(*primary).is_some()),
        claim: member.is_voter().then(|| (member.config_epoch, member.slots.clone())),
    };
    let joined = cluster.members().filter(|member| member.is_primary() || member.role != Role::Primary);
    let open = if myself.is_primary() { cluster.open.clone() } else { BTreeMap::new() };
    let (id, vote, epoch) = (myself.id, cluster.vote_epoch, myself.is_voter().then_some(myself.config_epoch));
    let vital =
        format!("ID {id}, last vote in epoch {vote}, {:?}, epoch of its slots {epoch:?}", myself.role);
    Knowledge { vital, rest: (cluster.current_epoch, open, joined.map(peer).collect()) }
}

impl Debug for Peer {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let Peer { id, address, primary, claim } = self;
        let claim = claim.as_ref().map(|(epoch, slots)| (epoch, slots.ranges().collect::<Vec<_>>()));
        write!(f, "\n  {id} at {address}, follows {primary:?}, epoch and slots {claim:?}")
    }
}

/// A sentinel that has just started counts epochs as voted in without saving them. So only the votes count that the
/// `running` one has given.
fn of_sentinel(sentinel: &Sentinel, running: &Sentinel) -> Knowledge<Vec<String>> {
    let by_name = sentinel.settings().resolve_hostnames;
    // The running one may have looked up a name since it has saved it.
    let place = |address: &seawall_ha::sentinel::Address| match crate::deployment::number_of(&address.host) {
        Some(node) if !by_name => format!("node {node}:{}", address.port),
        _ => address.with_port(by_name),
    };
    let vital = |group: &Group| {
        let has_voted = running.group(group.name()).is_some_and(|group| group.vote().leader.is_some());
        let (primary, vote) = (place(group.primary().address()), has_voted.then_some(group.vote().epoch));
        format!(", {} at {primary} since epoch {}, vote {vote:?}", group.name(), group.config_epoch())
    };
    let mut rest = vec![format!("epoch {}, {:?}", sentinel.epoch(), sentinel.settings())];
    for group in sentinel.groups() {
        let peer = |id| Some(format!("{id} at {}", sentinel.peer(id)?.address().with_port(by_name)));
        rest.push(format!("{:?}", group.options()));
        rest.extend(group.servers().map(|(_, server)| place(server.address())));
        rest.extend(group.members().filter_map(|(id, _)| peer(id)));
    }
    rest.sort();
    Knowledge {
        vital: format!("id {}{}", sentinel.id(), sentinel.groups().map(vital).collect::<String>()),
        rest,
    }
}

/// The one file with all that a sentinel knows. `None` if it keeps its state apart.
fn sentinel_file(engine: &Engine) -> Option<PathBuf> {
    let is_apart = !engine.sentinel.as_ref()?.settings().state_file.is_empty();
    (!is_apart).then(|| engine.identity.config_file.clone().into())
}

fn load_sentinel(text: &[u8]) -> Result<Sentinel, String> {
    let config = load_config(Config::of_sentinel(), text)?;
    Sentinel::load(&config, "a new id".into(), 0, Monotonic(0)).map_err(|error| error.to_string())
}

fn load_config(mut config: Config, text: &[u8]) -> Result<Config, String> {
    config.load("the copy", text, &mut |_| Ok(Vec::new())).map_err(|error| error.to_string())?;
    Ok(config)
}

/// The epoch of the last vote that a sentinel would know after a power loss. `None` if that cannot be told.
pub(in crate::invariant) fn saved_vote(scene: &Scene, subjects: &Subjects, machine: Machine) -> Option<u64> {
    let path = subjects
        .engine(machine, sentinel_file)?
        .filter(|_| subjects.disk(machine, |disk| disk.touched_at()) <= Some(Duration::from_millis(1)))?;
    let text = Place { scene, subjects, machine }.durable(&path);
    Some(Saved::parse(&String::from_utf8_lossy(&text)).vote)
}

impl Rewrites {
    /// A text that the server has written is judged one tick later, when it has to be durable.
    fn check(&mut self, place: &Place<'_>, engine: &Engine) -> Checked {
        let (scene, path) = (place.scene, Path::new(&engine.identity.config_file));
        let text = place.subjects.disk(place.machine, |disk| disk.peek(path)).unwrap_or_default();
        let is_calm = scene.ago(scene.conditions.works_since(place.machine)) > REWRITE_MAX;
        let is_changed = text != self.text;
        let is_due = std::mem::replace(&mut self.is_new, is_changed && !self.text.is_empty())
            && !is_changed
            && is_calm;
        self.text = text;
        self.recent.retain(|(at, _)| scene.ago(*at) < REWRITE_MAX);
        self.recent.push((scene.now, engine.config.clone()));
        if !is_due {
            return Ok(());
        }
        let (node, text) = (place.subjects.ids[place.machine], place.durable(path));
        let wrong = load_config(add_drawn_options(node, initial_config()), &text).and_then(|loaded| {
            let started = add_drawn_options(node, load_config(initial_config(), &text)?);
            Ok(self.difference(&flex::in_force(loaded), &started, &engine.config))
        });
        let wrong = wrong.unwrap_or_else(|why| Some(format!("would not start: {why}")));
        scene.demand(Rule::ConfigRewrite, place.machine, wrong.is_none(), || {
            format!("after a power loss, node {} {}", place.machine, wrong.unwrap_or_default())
        })
    }

    /// A parameter whose loaded value the server has not had lately. Each change of its primary is known. Any other
    /// parameter that has changed may have had more values between two ticks.
    ///
    /// In `started` the seed's options override the file, as they do at a start. What they set is not lost.
    fn difference(&self, loaded: &Config, started: &Config, present: &Config) -> Option<String> {
        let (loaded, present) = (loaded.get(&[b"*"]), present.get(&[b"*"]));
        let is_excused = |saved: &(Vec<u8>, Vec<u8>), own: &(Vec<u8>, Vec<u8>)| {
            let is_primary = matches!(&saved.0[..], b"replicaof" | b"slaveof");
            let mut values = self.recent.iter().filter_map(|(_, old)| old.get(&[&saved.0]).pop());
            values.any(|old| old == *saved || !is_primary && old != *own)
                || started.get(&[&saved.0]).contains(own)
        };
        let mut pairs = loaded.iter().zip(&present);
        let ((name, value), (_, own)) = pairs.find(|(saved, own)| saved != own && !is_excused(saved, own))?;
        let [name, value, own] = [name, value, own].map(|text| String::from_utf8_lossy(text));
        Some(format!("would have lost its parameter {name}: it would load {value:?}, and has {own:?}"))
    }
}
