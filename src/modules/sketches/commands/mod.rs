//! The commands of the sketches. Replies and error texts are those of Redis 8.10, also where they have no error code.

mod bloom_options;
mod bloom_reads;
mod bloom_writes;
mod budget;
mod common;
mod count_min;
mod cuckoo_reads;
mod cuckoo_writes;
mod lookups;
mod scan_dump;
mod t_digest_reads;
mod t_digest_writes;
mod top_k;

use seawall_engine::command::Command;

pub use common::MODULE;

/// The commands of this family.
pub const COMMANDS: &[Command] = &[
    bloom_writes::ADD,
    bloom_reads::CARD,
    bloom_reads::DEBUG,
    bloom_reads::EXISTS,
    bloom_reads::INFO,
    bloom_writes::INSERT,
    bloom_writes::LOAD,
    bloom_writes::LOADCHUNK,
    bloom_writes::MADD,
    bloom_reads::MEXISTS,
    bloom_writes::RESERVE,
    bloom_reads::SCANDUMP,
    cuckoo_writes::ADD,
    cuckoo_writes::ADDNX,
    cuckoo_writes::COMPACT,
    cuckoo_reads::COUNT,
    cuckoo_reads::DEBUG,
    cuckoo_writes::DEL,
    cuckoo_reads::EXISTS,
    cuckoo_reads::INFO,
    cuckoo_writes::INSERT,
    cuckoo_writes::INSERTNX,
    cuckoo_writes::LOADCHUNK,
    cuckoo_reads::MEXISTS,
    cuckoo_writes::RESERVE,
    cuckoo_reads::SCANDUMP,
    count_min::INCRBY,
    count_min::INFO,
    count_min::INITBYDIM,
    count_min::INITBYPROB,
    count_min::MERGE,
    count_min::QUERY,
    t_digest_writes::ADD,
    t_digest_reads::BYRANK,
    t_digest_reads::BYREVRANK,
    t_digest_reads::CDF,
    t_digest_writes::CREATE,
    t_digest_reads::INFO,
    t_digest_reads::MAX,
    t_digest_writes::MERGE,
    t_digest_reads::MIN,
    t_digest_reads::QUANTILE,
    t_digest_reads::RANK,
    t_digest_writes::RESET,
    t_digest_reads::REVRANK,
    t_digest_reads::TRIMMED_MEAN,
    top_k::ADD,
    top_k::COUNT,
    top_k::INCRBY,
    top_k::INFO,
    top_k::LIST,
    top_k::QUERY,
    top_k::RESERVE,
];
