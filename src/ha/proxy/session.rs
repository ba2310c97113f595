//! What a proxy knows of a client's session: all that a new link needs to restore it.

use std::collections::BTreeSet;

use seawall_base::injected;
use seawall_base::protocol::client::encode;

use super::frames::{Flags, Malformed, Space};
use super::settings::Settings;

/// What the primary has told of a session.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(super) struct Session {
    settings: Vec<u8>,
    login: Vec<u8>,
    subscriptions: BTreeSet<(Space, Vec<u8>)>,
    subscription_bytes: usize,
    /// The client has got all its messages up to this number of the group's messages.
    pub messages: u64,
    /// The requests of the open transaction, from MULTI on, and their number.
    queued: Vec<u8>,
    queued_count: u64,
}

impl Session {
    pub fn settings(&self) -> Settings<'_> {
        Settings::parse(&self.settings).unwrap_or_default()
    }

    pub fn encoded_settings(&self) -> &[u8] {
        &self.settings
    }

    pub fn is_subscribed(&self) -> bool {
        !self.subscriptions.is_empty()
    }

    pub fn memory_bytes(&self) -> usize {
        self.login.capacity() + self.queued.capacity() + self.subscription_bytes
    }

    pub fn on_settings(&mut self, bytes: &[u8]) -> Result<(), Malformed> {
        let settings = Settings::parse(bytes).ok_or(Malformed("the state of the session cannot be read"))?;
        if !settings.is_in_transaction {
            (self.queued, self.queued_count) = (Vec::new(), 0);
        }
        self.settings = bytes.to_vec();
        Ok(())
    }

    pub fn on_subscription(&mut self, space: Space, name: &[u8], is_added: bool) {
        let (subscription, bytes) = ((space, name.to_vec()), name.len() + size_of::<(Space, Vec<u8>)>());
        if is_added {
            self.subscription_bytes += if self.subscriptions.insert(subscription) { bytes } else { 0 };
        } else if self.subscriptions.remove(&subscription) {
            self.subscription_bytes -= bytes;
        }
    }

    /// Keeps a request that has been answered, if a new link has to repeat it.
    #[inline]
    pub fn on_answer(&mut self, flags: Flags, request: &[u8]) {
        if flags.has(Flags::LOGIN) {
            self.login = request.to_vec();
        }
        if flags.has(Flags::QUEUED) {
            self.queued.extend_from_slice(request);
            self.queued_count += 1;
        }
    }

    /// Their number, and their bytes. The login comes first, since the others need its permissions.
    pub fn restoring_requests(&self) -> (u64, Vec<u8>) {
        let tracking = self.settings().tracking;
        let login = if injected!("login-not-restored") { &[] } else { &self.login[..] };
        let mut requests = [login, tracking].concat();
        self.subscriptions.iter().for_each(|(space, name)| encode(&mut requests, &[space.command(), name]));
        requests.extend_from_slice(&self.queued);
        let single = u64::from(!login.is_empty()) + u64::from(!tracking.is_empty());
        (single + self.subscriptions.len() as u64 + self.queued_count, requests)
    }
}

/// In a strong cluster a client has a session at several shards. Only one has its subscriptions, and one its transaction.
impl Session {
    /// Whether it watches keys, or has begun a transaction.
    pub fn has_transaction(&self) -> bool {
        self.settings().watches || self.settings().is_in_transaction
    }

    /// What all sessions of a client have in common: the login and the settings.
    pub fn common_part(&self) -> Session {
        let settings =
            Settings { is_authenticated: false, ..self.settings() }.with_transaction_of(Settings::default());
        Session { settings: settings.encoded(), login: self.login.clone(), ..Session::default() }
    }

    pub fn with_subscriptions_of(self, other: &Session) -> Session {
        Session {
            subscriptions: other.subscriptions.clone(),
            subscription_bytes: other.subscription_bytes,
            ..self
        }
    }

    pub fn with_transaction_of(self, other: &Session) -> Session {
        let settings = self.settings().with_transaction_of(other.settings()).encoded();
        Session { settings, queued: other.queued.clone(), queued_count: other.queued_count, ..self }
    }
}
