//! A module reads the nodes of the cluster, and computes hash slots.

use std::ffi::{CStr, CString, c_int, c_uint};
use std::sync::{LazyLock, Mutex};

use seawall_base::hash_slot::{SLOT_COUNT, hash_slot};
use seawall_engine::Engine;
use seawall_engine::host::tag_of_slot;
use seawall_engine::routes::{NodeHealth, NodeView, ShardView};

use super::clients::with_client;
use crate::context::Context;
use crate::ffi::{Array, CText, ERR, Out, Status, c_string, functions, locked};
use crate::heap::{self, Block};
use crate::scope::with_engine;
use crate::text::Text;

functions! {
    GetMyClusterID => own_id,
    GetClusterSize => size,
    GetClusterNodesList => list,
    FreeClusterNodesList => free_list,
    GetClusterNodeInfo => describe,
    GetClusterNodeInfoForClient => describe_for_client,
    ClusterKeySlot => slot_of_string,
    ClusterKeySlotC => slot_of_bytes,
    ClusterCanonicalKeyNameInSlot => key_in_slot,
}

const ID_BYTES: usize = 40;
/// The room that a module has for an address and its final zero.
const ADDRESS_BYTES: usize = 46;

/// Modules keep the pointer, and ask for it without the lock.
static OWN_ID: Mutex<Option<&CStr>> = Mutex::new(None);
static KEYS: LazyLock<Vec<CString>> =
    LazyLock::new(|| (0..SLOT_COUNT).map(tag_of_slot).map(c_string).collect());

/// `None` outside a cluster, and while the modules of the configuration are loaded.
fn with_cluster<T>(work: impl FnOnce(&Engine) -> T) -> Option<T> {
    with_engine(|engine, _| engine.is_in_cluster().then(|| work(engine)))?
}

pub fn note_own_id(engine: &Engine) {
    let Some(id) = engine.is_in_cluster().then(|| engine.node_id()) else { return };
    let mut known = locked(&OWN_ID);
    if known.is_none_or(|known| known.to_bytes() != id.as_bytes()) {
        *known = Some(Box::leak(c_string(id.as_bytes()).into_boxed_c_str()));
    }
}

extern "C" fn own_id() -> CText<'static> {
    with_cluster(note_own_id);
    locked(&OWN_ID).map(CText::from).unwrap_or_default()
}

extern "C" fn size() -> usize {
    with_cluster(|engine| engine.shard_views().iter().flat_map(ShardView::nodes).count()).unwrap_or(0)
}

/// An array of strings that ends with null.
extern "C" fn list(_: Option<&Context>, count: Out<usize>) -> Block {
    let copy = |node: &NodeView<'_>| Block::of(node.id.as_bytes()).as_ptr() as usize;
    let ids = with_cluster(|engine| {
        Vec::from_iter(engine.shard_views().iter().flat_map(ShardView::nodes).map(copy))
    });
    count.set(ids.as_ref().map_or(0, Vec::len));
    ids.map(|ids| Block::of(&Vec::from_iter(ids.into_iter().chain([0]).flat_map(usize::to_ne_bytes))))
        .unwrap_or_default()
}

/// # Safety
/// The block must be null, or come from [`list`].
unsafe extern "C" fn free_list(list: Block) {
    if !list.as_ptr().is_null() {
        // SAFETY: `list` has made it, and nothing is read behind its null.
        let ids = (0..).map(|at| unsafe { list.as_ptr().cast::<Block>().add(at).read() });
        ids.take_while(|id| !id.as_ptr().is_null()).for_each(|id| heap::free(id));
        heap::free(list);
    }
}

fn flags_of(node: &NodeView<'_>, is_primary: bool) -> c_int {
    let flags = [
        node.is_self,
        is_primary,
        !is_primary,
        node.health == NodeHealth::Suspected,
        node.health == NodeHealth::Failed,
    ];
    flags.iter().rfold(0, |bits, is_set| bits << 1 | c_int::from(*is_set))
}

fn padded<const BYTES: usize>(text: &[u8]) -> [u8; BYTES] {
    std::array::from_fn(|at| text.get(at).copied().unwrap_or(0))
}

extern "C" fn describe(
    _: Option<&Context>,
    id: CText,
    address: Out<[u8; ADDRESS_BYTES]>,
    primary: Out<[u8; ID_BYTES]>,
    port: Out<c_int>,
    flags: Out<c_int>,
) -> Status {
    let found = with_cluster(|engine| {
        let shards = engine.shard_views();
        let (shard, node) = shards
            .iter()
            .find_map(|it| Some((it, it.nodes().find(|node| node.id.as_bytes() == id.bytes())?)))?;
        address.set(padded(&node.host.as_bytes()[..node.host.len().min(ADDRESS_BYTES - 1)]));
        primary.set(if node.id == shard.primary.id { [0; _] } else { padded(shard.primary.id.as_bytes()) });
        port.set(node.port_for(engine.config.cluster.tls).into());
        Some(flags_of(node, node.id == shard.primary.id))
    });
    flags.set_some(found.flatten())
}

/// A node has the same address for all clients.
extern "C" fn describe_for_client(
    context: Option<&Context>,
    client: u64,
    id: CText,
    address: Out<[u8; ADDRESS_BYTES]>,
    primary: Out<[u8; ID_BYTES]>,
    port: Out<c_int>,
    flags: Out<c_int>,
) -> Status {
    with_client(client, |_, _| ()).map_or(ERR, |()| describe(context, id, address, primary, port, flags))
}

extern "C" fn slot_of_string(key: &Text) -> c_uint {
    hash_slot(key.bytes()).into()
}

extern "C" fn slot_of_bytes(key: Array<u8>, length: usize) -> c_uint {
    hash_slot(key.slice(length)).into()
}

extern "C" fn key_in_slot(slot: c_uint) -> CText<'static> {
    KEYS.get(slot as usize).map(|key| key.as_c_str().into()).unwrap_or_default()
}
