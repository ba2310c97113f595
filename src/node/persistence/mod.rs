//! The data on disk: saves it, and loads it at the start.
//!
//! A save shows the data of one moment ([`Engine::begin_save`](seawall_engine::Engine::begin_save)) and works
//! in slices, between which clients are served. The file is written under a temporary name and synced. Then
//! it is renamed, and its directory is synced. So there is always a complete file, either the old one or the
//! new one.
//!
//! | file | what it does |
//! |---|---|
//! | `start` | decides what to load at the start, loads it, and opens the AOF |
//! | `load`, `ahead`, `replay` | load an RDB file, and the files of an AOF |
//! | `preload` | loads a backup at the start, once |
//! | `reload`, `load_aof` | load again: DEBUG RELOAD, DEBUG LOADAOF |
//! | `triggers` | begins saves: BGSAVE, `save`, FLUSHALL, SHUTDOWN |
//! | `save`, `snapshot`, `sliced`, `form`, `finishing`, `behind` | write a snapshot of the data to a file |
//! | `aof` | executes what the AOF's policy decides |
//! | `places` | writes the place in the replication stream into the AOF |
//! | `switching` | turns the AOF off and on |
//! | `aof_writer`, `held`, `portion` | the AOF's state, with effects that are not written yet |
//! | `rewrite`, `steps` | rewrite the AOF, and change its manifest step by step |
//! | `history` | removes replaced files of the AOF when they are old enough |
//! | `time_file` | records up to which time the AOF is complete |
//! | `gaps` | records for which times this node was current |
//! | `lost`, `watch` | notice that files of the open AOF were removed |
//! | `backup` | BACKUP |
//! | `group` | the AOF as the log of a group |
//! | `replaced` | keeps data that a full resync replaces |
//! | `owned`, `last_save`, `fingerprint` | know which files belong to this node |
//! | `files`, `record`, `pace` | paths and errors; small files for the next start; delays for tests |

mod ahead;
pub(super) mod aof;
mod aof_note;
mod aof_writer;
pub(super) mod backup;
mod behind;
mod files;
mod fingerprint;
mod finishing;
mod forked;
mod form;
mod found_files;
mod gaps;
pub(super) mod group;
mod held;
mod history;
mod last_save;
mod load;
mod load_aof;
mod lost;
mod owned;
mod pace;
mod places;
mod portion;
mod preload;
mod record;
mod reload;
mod replaced;
mod replay;
mod resuming;
mod rewrite;
mod save;
mod sliced;
mod snapshot;
mod start;
mod steps;
mod switching;
mod time_file;
mod triggers;
mod unknown_value;
mod watch;

pub(super) use ahead::Ahead;
pub(super) use aof::tick;
pub(super) use aof_writer::AofWriter;
pub(super) use behind::Behind;
pub(super) use files::{directory_of, read_manifest};
pub(super) use forked::write as write_in_child;
pub(super) use form::Streamed;
pub(super) use gaps::record_gaps;
pub(super) use history::{expire_history, record_history_seconds};
pub(super) use last_save::record_last_save;
pub(super) use load::{Intake, in_portions, load_rdb};
pub(super) use load_aof::load_aof;
pub(super) use lost::watch_files;
pub(super) use pace::Pace;
pub(super) use reload::reload;
pub(super) use replaced::keep_replaced;
pub(super) use resuming::resume_aof;
pub(super) use rewrite::leave_if_off;
pub(super) use save::{end as end_snapshot, keeps_from_saving, remove_temporary, save, write_parts};
pub(super) use snapshot::Snapshot;
pub use start::check_data_files;
pub(super) use start::{Plan, bring_up, find};
pub(super) use switching::{close_aof, leave_log, renew_log, reopen_aof};
pub(super) use triggers::{abort_saves, save_at_end, save_flushed, save_if_due, save_in_background};
pub(super) use unknown_value::{UnknownValue, load_error};
