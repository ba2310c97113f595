//! Scans one database over all primaries of a side, and checks the number of names against each primary's INFO.

use std::io;
use std::time::Duration;

use seawall_base::protocol::client::{Value, encode};

use super::endpoint::Endpoint;
use super::error::{Error, Result};
use super::link::Link;
use super::plan::BATCH_KEYS_MAX;
use super::status::Status;
use super::values::Key;
use crate::deployment::coverage::{Coverage, Verdict};

/// How long a request must wait, twice, to show that writes are paused.
const PAUSE_WAIT: Duration = Duration::from_millis(500);

/// The length that names are taken to have before the first page.
const NAME_BYTES: usize = 4096;

/// A position in the scan.
#[derive(Default)]
pub struct Scan {
    /// The index of the primary that gives the next page.
    pub link: usize,
    /// How many names the last page had, also those that are not selected.
    pub page_keys: usize,
    is_checked: bool,
    part: Option<Part>,
}

/// The scan of one primary.
struct Part {
    /// `None` at the end.
    cursor: Option<Vec<u8>>,
    coverage: Coverage,
    /// The INFO that was counted last.
    status: Status,
    was_paused: bool,
    /// The longest name of the last page.
    name_bytes: usize,
}

impl Scan {
    /// A scan that fails if it has given too few keys.
    pub fn checked() -> Scan {
        Scan { is_checked: true, ..Scan::default() }
    }

    /// The next names. `link` is the primary with the index [`Scan::link`], and has `db` selected.
    pub fn next(&mut self, endpoint: &Endpoint, link: &mut Link, db: u64) -> Result<Vec<Key>> {
        let mut part = self.part.take().map_or_else(|| Part::begin(link, db), Ok)?;
        let keys = part.page(link, db)?;
        if part.cursor.is_some() {
            self.part = Some(part);
            return Ok(keys);
        }
        self.link += 1;
        if self.is_checked { check(&part, endpoint, link, db).map(|()| keys) } else { Ok(keys) }
    }
}

impl Part {
    fn begin(link: &mut Link, db: u64) -> Result<Part> {
        link.refresh()?;
        let (coverage, status) = (Coverage::new(link.status.0.key_count(db)), link.status.clone());
        Ok(Part { cursor: Some(b"0".to_vec()), coverage, was_paused: false, status, name_bytes: NAME_BYTES })
    }

    /// INFO goes in one packet with SCAN, so that it costs no round trip, and is of nearly the same moment.
    fn page(&mut self, link: &mut Link, db: u64) -> Result<Vec<Key>> {
        let cursor = self.cursor.take().unwrap_or_default();
        let count = link.status.fitting_replies(self.name_bytes).min(BATCH_KEYS_MAX).to_string();
        link.queue(&[b"SCAN", &cursor[..], b"COUNT", count.as_bytes()]);
        link.request_status()?;
        let reply = link.receive(|| "SCAN".into())?;
        let (cursor, keys) = scanned(&reply).ok_or_else(|| link.unexpected("SCAN"))?;
        link.check_status()?;
        self.name_bytes = keys.iter().map(Vec::len).max().unwrap_or(self.name_bytes);
        let before = std::mem::replace(&mut self.status, link.status.clone());
        let gone = self.status.gone_since(&before);
        self.coverage.on_page(keys.len() as u64, self.status.0.key_count(db), gone);
        self.was_paused |= self.status.is_paused() == Some(true);
        self.cursor = (cursor != b"0").then(|| cursor.to_vec());
        Ok(keys)
    }
}

fn check(part: &Part, endpoint: &Endpoint, link: &mut Link, db: u64) -> Result<()> {
    if part.coverage.verdict() == Verdict::Complete {
        return Ok(());
    }
    // Without the values a scan is so much faster that the count has little time to change.
    let mut again = Part::begin(link, db)?;
    while again.cursor.is_some() {
        again.page(link, db)?;
    }
    check_length(&again, endpoint, link, db)
}

fn check_length(part: &Part, endpoint: &Endpoint, link: &mut Link, db: u64) -> Result<()> {
    let other_cause = match part.coverage.verdict() {
        Verdict::Complete | Verdict::Unclear => return Ok(()),
        // A region counts the expired keys that it hides until its peers have caught up.
        Verdict::ShortUnlessPaused if link.status.is_region() => return Ok(()),
        Verdict::ShortUnlessPaused if part.was_paused || is_paused_unseen(endpoint, link) => return Ok(()),
        Verdict::ShortUnlessPaused if link.status.is_paused().is_none() => {
            " If CLIENT PAUSE holds up its writes, the user needs +evalsha to find that out."
        }
        Verdict::Short | Verdict::ShortUnlessPaused => "",
    };
    Err(Error::Interrupted(format!(
        "{}: SCAN has given {} keys of database {db}, and INFO counts {}. If it is a proxy, name a server \
         behind it. In a cluster, slots may be moving.{other_cause}",
        link.title, part.coverage.scanned, part.coverage.lowest.all
    )))
}

/// The INFO of Redis does not show a pause. It holds up the call of a script, even of one that does not exist,
/// while the server answers other requests.
fn is_paused_unseen(endpoint: &Endpoint, link: &mut Link) -> bool {
    let is_held = |link: &mut Link| -> io::Result<bool> {
        let (mut connection, mut request) =
            (link.node.connect(&endpoint.search.login, PAUSE_WAIT)?, Vec::new());
        encode(&mut request, &["EVALSHA", &"0".repeat(40), "0"]);
        connection.send(&request)?;
        let mut waits = || connection.receive().is_err_and(|e| e.kind() == io::ErrorKind::WouldBlock);
        Ok(waits() && link.refresh().is_ok() && waits())
    };
    link.status.is_paused().is_none() && is_held(link).unwrap_or(false)
}

fn scanned(reply: &Value) -> Option<(&[u8], Vec<Key>)> {
    let [cursor, keys] = reply.as_values()? else { return None };
    let keys = keys.as_values()?.iter().map(|key| key.as_bytes().map(<[u8]>::to_vec));
    Some((cursor.as_bytes()?, keys.collect::<Option<_>>()?))
}
