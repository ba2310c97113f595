//! The settings of a world at the start of a run. Those of links and disks can be changed during the run.

use std::ops::Range;
use std::time::Duration;

use seawall_disk_model::PowerLoss;

/// The settings of one direction of a link.
#[derive(Clone, Debug, PartialEq)]
pub struct LinkSettings {
    /// The range of a segment's travel time.
    pub latency: Range<Duration>,
    /// Probability that a segment is lost. It is sent again after a retransmission timeout, which doubles
    /// with every loss.
    pub loss: f64,
    /// Probability that a device on the way resets the connection when it sees a segment, for both ends.
    pub reset: f64,
    /// Bytes per second, shared by all connections. `None` means unlimited.
    pub rate: Option<u64>,
    /// Nothing passes in this direction, neither data nor SYN, FIN or RST.
    pub down: bool,
    /// Segments that contain this text take so much longer. What the same connection sends after them waits,
    /// as it does behind a segment that is lost again and again.
    pub late: Option<(&'static str, Duration)>,
}

impl Default for LinkSettings {
    fn default() -> Self {
        let latency = Duration::from_micros(200)..Duration::from_millis(2);
        LinkSettings { latency, loss: 0.0, reset: 0.0, rate: None, down: false, late: None }
    }
}

impl LinkSettings {
    /// How much longer a segment with these data takes.
    pub(crate) fn delay_of(&self, data: &[u8]) -> Duration {
        let Some((text, delay)) = self.late else { return Duration::ZERO };
        let is_late = data.windows(text.len().max(1)).any(|part| part == text.as_bytes());
        if is_late { delay } else { Duration::ZERO }
    }
}

/// How the lookups of host names behave.
#[derive(Clone, Debug, PartialEq)]
pub struct LookupSettings {
    /// The range of the time that a lookup takes.
    pub latency: Range<Duration>,
    /// Probability that a lookup fails, although the name exists.
    pub failure: f64,
    /// For this time after a change of a name, each lookup returns the old or the new addresses by chance.
    pub cached: Duration,
}

impl Default for LookupSettings {
    fn default() -> Self {
        let latency = Duration::from_micros(200)..Duration::from_millis(20);
        LookupSettings { latency, failure: 0.0, cached: Duration::ZERO }
    }
}

/// The settings of the network. Timeouts are Linux's defaults.
#[derive(Clone, Debug, PartialEq)]
pub struct NetworkOptions {
    /// The settings of every link that was not changed individually.
    pub link: LinkSettings,
    /// The most bytes of one direction of a connection that may be under way or unread. A writer waits when
    /// this is reached.
    pub window_bytes: usize,
    /// The most bytes in one segment.
    pub segment_bytes: usize,
    /// Probability that a read or write on a stream transfers fewer bytes than it could.
    pub short_io: f64,
    /// The retransmission timeout after the first loss, and the limit up to which it doubles.
    pub retransmit: Range<Duration>,
    /// A stream fails with `TimedOut` after this time without an acknowledgement.
    pub user_timeout: Duration,
    /// After this time the kernel stops sending what a closed socket left behind.
    pub orphan_timeout: Duration,
    /// Number of SYNs after the first one, sent after 1, 2, 4 ... seconds. Then the connection attempt fails
    /// with `TimedOut`.
    pub syn_retries: u32,
}

impl Default for NetworkOptions {
    fn default() -> Self {
        NetworkOptions {
            link: LinkSettings::default(),
            window_bytes: 64 * 1024,
            segment_bytes: 16 * 1024,
            short_io: 0.0,
            retransmit: Duration::from_millis(200)..Duration::from_secs(120),
            user_timeout: Duration::from_secs(924),
            orphan_timeout: Duration::from_secs(100),
            syn_retries: 6,
        }
    }
}

/// The settings of one node's disk. All probabilities are per operation.
#[derive(Clone, Debug)]
pub struct DiskSettings {
    /// Its size in bytes. Writes beyond it fail with `StorageFull`.
    pub capacity_bytes: u64,
    /// Probability that a read fails with EIO.
    pub read_error: f64,
    /// Probability that a write fails with EIO. This includes changes of a file's length or name.
    pub write_error: f64,
    /// Probability that a sync of a file or directory fails with EIO. The data that it should have made
    /// durable are then given up.
    pub sync_error: f64,
    /// Probability that a read or write transfers fewer bytes than requested.
    pub short_io: f64,
    /// The range of the time that a sync takes.
    pub sync_latency: Range<Duration>,
    /// The range of the time for which a read blocks the process.
    pub read_latency: Range<Duration>,
    /// The range of the time for which a write blocks the process, because the page cache is full until the
    /// disk has caught up.
    pub write_latency: Range<Duration>,
    /// What power loss does to unsynced data.
    pub power_loss: PowerLoss,
    /// What the disk reports wrongly.
    pub lies: Lies,
}

/// Ways in which the disk lies to the server. They have the same effect as a server that uses its disk
/// carelessly, so injected bugs use them.
#[derive(Clone, Debug, Default)]
pub struct Lies {
    /// A sync of a directory reports success without doing anything.
    pub directory_sync_skipped: bool,
    /// A sync of a file whose path contains this text reports success at once, and is done later.
    pub sync_reported_early: Option<&'static str>,
    /// A failed sync reports success.
    pub sync_errors_hidden: bool,
    /// Changes what is written to files.
    pub forgery: Option<Forgery>,
}

/// Returns the bytes that reach the file instead of those that were written. The writer is told that all went
/// well.
pub type Forgery = fn(path: &str, bytes: &[u8]) -> Vec<u8>;

impl Default for DiskSettings {
    fn default() -> Self {
        DiskSettings {
            capacity_bytes: u64::MAX,
            read_error: 0.0,
            write_error: 0.0,
            sync_error: 0.0,
            short_io: 0.0,
            sync_latency: Duration::from_micros(100)..Duration::from_millis(5),
            read_latency: Duration::ZERO..Duration::ZERO,
            write_latency: Duration::ZERO..Duration::ZERO,
            power_loss: PowerLoss { sector_kept: 0.5, tails_in_order: false, names_in_order: true },
            lies: Lies::default(),
        }
    }
}

/// All settings of a run except its seed.
#[derive(Clone, Debug)]
pub struct Options {
    /// The settings of the network.
    pub network: NetworkOptions,
    /// The settings of every node's disk at the start.
    pub disk: DiskSettings,
    /// Virtual time after which the run fails.
    pub time_limit: Duration,
}

impl Default for Options {
    fn default() -> Self {
        let time_limit = Duration::from_secs(24 * 3600);
        Options { network: NetworkOptions::default(), disk: DiskSettings::default(), time_limit }
    }
}
