//! The state of a session, apart from its login, its subscriptions and its queued requests.

use super::fields::{Fields, put_bytes, put_number};

/// A session whose settings are longer cannot continue on a new link.
pub const SETTINGS_BYTES_MAX: usize = 64 << 10;

/// The primary sends all settings whenever one has changed, and the proxy returns the latest on a new link.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Settings<'a> {
    /// The selected database.
    pub db: u64,
    /// The state of CLIENT REPLY, as the engine numbers it. 0 means that all requests are answered.
    pub reply_mode: u8,
    /// The name of its user, which a new link must give it too. Empty before the first frame.
    pub user: &'a [u8],
    /// From CLIENT SETNAME.
    pub name: &'a [u8],
    /// From CLIENT SETINFO.
    pub library_name: &'a [u8],
    /// From CLIENT SETINFO.
    pub library_version: &'a [u8],
    /// The request that turns its tracking on, or nothing.
    pub tracking: &'a [u8],
    /// It speaks RESP3.
    pub is_resp3: bool,
    /// It has a user.
    pub is_authenticated: bool,
    /// CLIENT NO-TOUCH.
    pub no_touch: bool,
    /// CLIENT NO-EVICT.
    pub no_evict: bool,
    /// CLIENT CACHING applies to its next command.
    pub caching: bool,
    /// It has sent WATCH since its last transaction.
    pub watches: bool,
    /// It has sent MULTI.
    pub is_in_transaction: bool,
    /// A request of that transaction was refused.
    pub is_refused: bool,
    /// It has state that no new link can restore.
    pub is_bound: bool,
}

impl<'a> Settings<'a> {
    /// Appends their encoding.
    pub fn write(&self, out: &mut Vec<u8>) {
        let Settings { is_resp3, is_authenticated, no_touch, no_evict, caching, watches, .. } = *self;
        let Settings { is_in_transaction, is_refused, is_bound, .. } = *self;
        let flags = [
            is_resp3,
            is_authenticated,
            no_touch,
            no_evict,
            caching,
            watches,
            is_in_transaction,
            is_refused,
            is_bound,
        ];
        put_number(out, flags.iter().rfold(0, |all, flag| all << 1 | u64::from(*flag)));
        put_number(out, self.db);
        out.push(self.reply_mode);
        [self.user, self.name, self.library_name, self.library_version, self.tracking]
            .iter()
            .for_each(|it| put_bytes(out, it));
    }

    pub(super) fn encoded(&self) -> Vec<u8> {
        let mut bytes = Vec::new();
        self.write(&mut bytes);
        bytes
    }

    pub(super) fn with_transaction_of(
        self,
        Settings { watches, is_in_transaction, is_refused, .. }: Settings<'_>,
    ) -> Self {
        Settings { watches, is_in_transaction, is_refused, ..self }
    }

    /// No bytes stand for the settings of a new connection. `None` if they cannot be read.
    pub fn parse(bytes: &'a [u8]) -> Option<Settings<'a>> {
        if bytes.is_empty() {
            return Some(Settings::default());
        }
        let mut fields = Fields(bytes);
        // A flag of a later version stands for state that this one would lose.
        let flags = fields.number().filter(|flags| flags >> 9 == 0 && bytes.len() <= SETTINGS_BYTES_MAX)?;
        let flag = |place: u32| flags >> place & 1 == 1;
        Some(Settings {
            db: fields.number()?,
            reply_mode: fields.byte()?,
            user: fields.bytes()?,
            name: fields.bytes()?,
            library_name: fields.bytes()?,
            library_version: fields.bytes()?,
            tracking: fields.bytes()?,
            is_resp3: flag(0),
            is_authenticated: flag(1),
            no_touch: flag(2),
            no_evict: flag(3),
            caching: flag(4),
            watches: flag(5),
            is_in_transaction: flag(6),
            is_refused: flag(7),
            is_bound: flag(8),
        })
    }
}
