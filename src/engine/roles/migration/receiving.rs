//! The target's side of MIGRATE. A RESTORE with a large payload waits at the gates, and a slice of the payload is
//! decoded each time that it tries to pass. So the command itself is short, and atomic as ever.

use seawall_base::protocol::request::Request;
use seawall_base::tuned;
use seawall_data::dump::Loaded;

use crate::clients::session::SessionHandle;
use crate::{Call, Engine};

/// Larger payloads are decoded in slices.
const WHOLE_BYTES_MAX: usize = 256 << 10;
/// The index of the payload among the arguments of RESTORE.
const PAYLOAD: usize = 3;

impl Engine {
    /// Decodes a slice of the payload of RESTORE. True if the command may run.
    #[cold]
    pub(crate) fn prepare_restore(&mut self, client: SessionHandle, request: Request<'_>) -> bool {
        let payload = request.arg(PAYLOAD);
        if payload.len() <= tuned!(WHOLE_BYTES_MAX, 0..=256) {
            return true;
        }
        let limits = self.load_limits();
        self.sessions[client].restoring.get_or_insert_default().step(payload, &limits)
    }
}

impl Call<'_> {
    /// The value of this RESTORE, if it has been decoded already. The handler must call this first of all.
    pub fn take_restored(&mut self) -> Option<Loaded<'static>> {
        self.session().restoring.take()?.into_value()
    }
}
