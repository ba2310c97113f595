//! What the engine asks of the code that runs modules.

use std::cell::RefCell;
use std::collections::BTreeSet;
use std::io::{self, Write};
use std::rc::Rc;
use std::task::{Context, Poll};

use seawall_base::protocol::reply::Reply;
use seawall_base::protocol::request::{OwnedRequest, Request};
use seawall_base::time::{Monotonic, Now};
use seawall_config::loadable::{ModuleLine, ModuleParameter};
use seawall_config::{ConfigError, SetError};
use seawall_data::dump::Opaque;
use seawall_data::dump::module::ModuleAux;
use seawall_data::types::module::{Module as Value, ModuleRef};

pub use super::terms::{Caller, Child, Client, Event, Load, Stage, Ticket, WaitEnd};
use crate::clients::client::SessionHandle;
use crate::clients::session::Session;
use crate::command::Command;
use crate::{Call, Engine, Failure};

/// Makes the host of a node.
pub type NewHost = fn() -> Rc<dyn Host>;
/// What the child of a snapshot does with its copy of the engine.
pub type ChildWork<'a> = &'a mut dyn FnMut(&mut Engine, &mut dyn Write) -> io::Result<()>;

/// Runs the code of modules. A method that gets the engine may call back into it, and so be entered again.
#[allow(unused_variables, reason = "the defaults do nothing")]
pub trait Host {
    /// Loads the modules of the configuration, before the data. An error stops the start.
    fn start(&self, engine: &mut Engine, now: Now) -> Result<(), String>;

    /// Tells where the engine lives from now on, so that it can be lent while the node sleeps.
    fn attach(&self, node: Rc<dyn AsRef<RefCell<Engine>>>) {}

    /// Ready once after [`Host::wake`].
    fn poll_work(&self, cx: &mut Context<'_>) -> Poll<()>;

    /// Asks for a [`Host::step`].
    fn wake(&self);

    /// Answers blocked clients, fires timers and lends the lock. Returns the time of the next timer.
    fn step(&self, engine: &mut Engine, now: Now) -> Option<Monotonic>;

    /// Tells the modules that have subscribed.
    fn on_event(&self, engine: &mut Engine, event: &Event);

    /// Frees the values that the engine has dropped.
    fn free_values(&self, engine: &mut Engine) {}

    /// Runs the jobs that wait for the end of the atomic batch.
    fn end_batch(&self, engine: &mut Engine) {}

    /// Notes that a wait should end, for [`Event::WaitEnded`] or the next step. False if the module does not allow that.
    fn on_wait_end(&self, ticket: Ticket, end: WaitEnd) -> bool;

    /// All that modules have allocated.
    fn memory_bytes(&self) -> usize {
        0
    }

    /// Lets a type read the fields of a value for a key. `None` if it cannot.
    fn read_value(&self, engine: &mut Engine, key: (usize, &[u8]), fields: &Opaque) -> Option<Value>;

    /// Lets a type copy a value for another key. `None` if it cannot.
    fn copy_value(&self, value: ModuleRef<'_>, to: (usize, &[u8])) -> Option<Value> {
        None
    }

    /// False for a value of a loaded module's type that has no way to save or load its values.
    fn can_save(&self, value: ModuleRef<'_>) -> bool {
        true
    }

    /// The size that a module reports for one of its values.
    fn value_bytes(&self, value: ModuleRef<'_>, samples: usize) -> usize {
        0
    }

    /// The auxiliary data of all types, each from [`ModuleAux::encode`].
    fn save_aux(&self, engine: &mut Engine, is_before_keys: bool) -> Vec<Vec<u8>> {
        Vec::new()
    }

    /// Lets a type read its auxiliary data. False if it cannot.
    fn load_aux(&self, engine: &mut Engine, aux: ModuleAux<'_>) -> bool {
        false
    }

    /// Loads a module for a client. It must claim all unclaimed parameters of the configuration.
    fn load(&self, engine: &mut Engine, line: &ModuleLine) -> Result<(), ConfigError> {
        Err(line.place.error("This program loads modules only at its start"))
    }

    /// The parameters of all modules, with their present values.
    fn parameters(&self, engine: &mut Engine) -> Vec<ModuleParameter> {
        Vec::new()
    }

    /// Sets and applies parameters by their names: all or none.
    fn set_parameters(&self, engine: &mut Engine, pairs: &[(&[u8], &[u8])]) -> Result<(), SetError> {
        Ok(())
    }

    /// Appends the sections that these arguments of INFO ask for. They are in lower case.
    fn write_info(&self, engine: &mut Engine, words: &BTreeSet<Vec<u8>>, text: &mut String) {}

    /// Writes the map that COMMAND DOCS has for a command of a module.
    fn write_docs(&self, command: &Command, reply: &mut Reply<'_>) {
        reply.map(0);
    }

    /// The number of a module's filters, and the names of its options.
    fn describe(&self, module: &str) -> (usize, Vec<&'static str>) {
        (0, Vec::new())
    }

    /// Shows a request to the filters. Returns it if they have changed it.
    fn filter(&self, engine: &mut Engine, client_id: u64, request: Request<'_>) -> Option<OwnedRequest> {
        None
    }

    /// The positions that a module has declared secret in this command of a client's present request.
    fn redacted(&self, session: &Session, command: &str) -> Vec<usize> {
        Vec::new()
    }

    /// The client for whose command the code of a module is running.
    fn running_client(&self) -> Option<SessionHandle> {
        None
    }

    /// Lets modules check a password. `None` if they leave that to the server.
    fn log_in(&self, call: &mut Call<'_>, user: &[u8], password: &[u8]) -> Option<Login> {
        None
    }

    /// Gives a blocked client an error at this time.
    fn refuse_at(&self, ticket: Ticket, at: Monotonic, failure: Failure) {}

    /// A client has logged in with the server's own check, or has sent RESET.
    fn on_user_change(&self, engine: &mut Engine, client_id: u64) {}

    /// A new client has shown this certificate, which is in base64.
    fn on_certificate(&self, client_id: u64, certificate: String) {}

    /// Runs `work` on the engine as it is now, apart from the node.
    fn fork(&self, engine: &mut Engine, work: ChildWork<'_>) -> io::Result<Box<dyn Child>>;
}

/// What modules have made of a login.
pub enum Login {
    /// The client has its new user.
    Accepted,
    /// The module may have named the error.
    Refused(Option<Failure>),
    /// The command runs again when the module has decided.
    Blocked,
}
