//! backup.json: what `seawall backup` has written, and from where. It is written last.

use std::fs::File;
use std::io;
use std::num::NonZeroUsize;
use std::os::unix::fs::FileExt;

use seawall_data::dump::footer::Checksum;
use serde::{Deserialize, Serialize};

/// The name of the file.
pub const NAME: &str = "backup.json";
const FORMAT: &str = "seawall-backup-1";
const CHUNK_BYTES: usize = 256 << 10;

#[derive(Serialize, Deserialize)]
pub struct Description {
    format: String,
    pub shards: Vec<ShardFile>,
}

/// The snapshot of one shard.
#[derive(Serialize, Deserialize)]
pub struct ShardFile {
    /// The name of an RDB file in the same directory.
    pub file: String,
    pub bytes: u64,
    /// Its [`checksum`], which tells the file from that of another backup.
    pub crc64: String,
    pub keys: u64,
    /// The file has the hashes of their passwords.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub shared_users: Option<NonZeroUsize>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub triggers: Option<NonZeroUsize>,
    /// The first and last of each range of slots. Keys of other shards' slots are not restored.
    /// `None` outside a cluster.
    pub slots: Option<Vec<[u16; 2]>>,
    /// The moment of the snapshot, in Unix seconds by the node's clock.
    pub time: Option<i64>,
    /// Why it may lack writes from before that moment. Only `--allow-stale` takes such a snapshot.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub stale: Option<String>,
    /// The address of the node that has given it, and its program.
    pub node: String,
    pub server: Option<String>,
    pub replication_id: Option<String>,
    pub replication_offset: Option<u64>,
}

impl ShardFile {
    /// Sets the entry of each of its slots.
    pub fn mark_slots(&self, marks: &mut [bool], value: bool) {
        for [first, last] in self.slots.iter().flatten() {
            marks.get_mut(usize::from(*first)..=usize::from(*last)).unwrap_or_default().fill(value);
        }
    }
}

impl Description {
    pub fn of(shards: Vec<ShardFile>) -> Description {
        Description { format: FORMAT.into(), shards }
    }

    pub fn text(&self) -> String {
        // Numbers, texts and lists can always be written.
        serde_json::to_string_pretty(self).unwrap_or_default() + "\n"
    }

    /// Reads the text, also after an editor has put a byte order mark before it.
    pub fn parse(text: &[u8]) -> Result<Description, String> {
        let text = text.strip_prefix("\u{feff}".as_bytes()).unwrap_or(text);
        let foreign =
            |why: String| format!("it is damaged, or not from this version of seawall backup ({why})");
        let description: Description = serde_json::from_slice(text).map_err(|e| foreign(e.to_string()))?;
        if description.format != FORMAT {
            return Err(foreign(format!("its format is not {FORMAT}")));
        }
        if description.shards.is_empty() || description.shards.iter().any(|it| it.file.contains('/')) {
            return Err(foreign("it must name files in its own directory".into()));
        }
        Ok(description)
    }
}

/// The CRC-64 of an RDB file in hexadecimal digits. `on_read` gets the size of each read.
///
/// The last eight bytes are left out. They are the file's own checksum, with which every file would give zero.
pub fn checksum(file: &File, on_read: impl Fn(u64)) -> io::Result<String> {
    let end = file.metadata()?.len().saturating_sub(size_of::<u64>() as u64);
    let (mut checksum, mut buffer) = (Checksum::default(), vec![0; CHUNK_BYTES]);
    while checksum.bytes() < end {
        let chunk = &mut buffer[..(end - checksum.bytes()).min(CHUNK_BYTES as u64) as usize];
        file.read_exact_at(chunk, checksum.bytes())?;
        checksum.add(chunk);
        on_read(chunk.len() as u64);
    }
    Ok(format!("{:016x}", checksum.value()))
}
