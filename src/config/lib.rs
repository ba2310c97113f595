//! Configuration: parameters with names, types and defaults; redis.conf; CONFIG GET, SET and REWRITE.
//!
//! Every parameter is declared once, in a row of [`rows`]. Its [`kinds::Kind`] turns the given words into a
//! canonical text, which CONFIG GET shows. A parameter that the server acts on also has a typed field in
//! [`Settings`]. All others are kept as text.
//!
//! Every parameter always has a valid value. Nothing here reads a file, a clock or the system. So whether a
//! port is free, or a renamed command exists, is checked elsewhere.
pub mod acl;
pub mod arguments;
mod audit;
mod bus;
mod checks;
mod cluster;
mod compression;
mod defrag;
pub mod error;
mod feed;
mod file;
mod flex;
mod group;
mod key_events;
pub mod kinds;
mod lists;
#[doc(hidden)]
pub mod loadable;
pub mod loadmodule;
#[doc(hidden)]
pub mod merge;
mod module_rules;
pub mod modules;
mod observation;
pub mod parameter_value;
mod prerequisites;
mod proxy;
mod proxy_settings;
mod region;
mod region_settings;
mod released;
mod rewrite;
mod roles;
pub mod row;
pub mod rows;
#[doc(hidden)]
pub mod search;
pub mod sentinel;
mod sentinel_state;
pub mod settings;
mod sizing;
mod slots;
mod store;
mod threads;
mod thresholds;
mod tls;
mod user;
mod user_lines;
mod value_compression;
pub mod values;

pub use arguments::{Sources, Startup};
pub use audit::AuditSettings;
pub use cluster::{ClusterSettings, SlotStats};
#[doc(hidden)]
pub use defrag::DefragSettings;
pub use error::{ConfigError, Place, SetError, Warning};
#[doc(hidden)]
pub use feed::{FeedPolicy, FeedRules, FeedSettings};
pub use file::Include;
pub use file::{is_directive, is_variable};
#[doc(hidden)]
pub use flex::FlexSettings;
pub use group::GroupSettings;
#[doc(hidden)]
pub use key_events::key_events;
pub use observation::{Endpoint, HttpSettings, TraceEnvironment, TraceSettings};
#[doc(hidden)]
pub use proxy_settings::ProxySettings;
#[doc(hidden)]
pub use region_settings::{RegionPeer, RegionSettings};
pub use row::Apply;
pub use rows::REDIS_VERSION;
pub use sentinel::{SentinelDirective, SentinelLine};
pub use settings::Settings;
pub use slots::SlotMigrationSettings;
pub use store::{Changed, Changes, Config, Rename};
pub use tls::{KeyFiles, TlsSettings};
pub use values::{
    AppendFsync, CertificateUser, ChannelsDefault, ClientCertificates, ClientClass, DisklessLoad,
    EndpointType, FileMode, GroupRole, KeyspaceEvents, LogLevel, MaxmemoryPolicy, MemoryShare, OomScoreAdj,
    OomScoreAdjValues, OutputLimit, OutputLimits, Percentiles, Permission, RdbCompatibility, SavePoint,
    SavePoints, Secret, Supervised,
};
