//! Reads and saves the node's file of shared users.

use std::io;
use std::path::{Path, PathBuf};
use std::rc::Rc;

use seawall_base::injected;
use seawall_base::saves::Saves;
use seawall_config::Config;
use seawall_engine::Engine;
use seawall_engine::access::{UsersText, has_changes_of_users, update_accounts};
use seawall_runtime::{File, OpenMode, Runtime};
use tracing::{info, warn};

use crate::persistence::directory_of;
use crate::saver::{self, StateFile};
use crate::shared::Shared;

/// A node that went on without its file would accept revoked passwords.
fn read<R: Runtime>(config: &Config) -> io::Result<Vec<u8>> {
    let path = config.shared_users_path();
    match R::read_file(&path) {
        Err(e) if e.kind() == io::ErrorKind::NotFound => Ok(Vec::new()),
        read => read.map_err(|e| io::Error::new(e.kind(), format!("Can't read {}: {e}", path.display()))),
    }
}

/// Puts the users of the file into force. Call it before clients are accepted, and after modules have added their commands.
pub(crate) fn load<R: Runtime>(engine: &mut Engine) -> io::Result<()> {
    if engine.config.shares_users() {
        let (text, moment) = (read::<R>(&engine.config)?, (R::wall_clock().millis(), R::random()));
        engine.shared_users.read_file(&text, &engine.config, moment);
        update_accounts(engine, None);
    }
    refuse_missing_line::<R>(&engine.config)
}

/// A start without the line `acl-shared` would undo the revocations in the file.
fn refuse_missing_line<R: Runtime>(config: &Config) -> io::Result<()> {
    if !config.omits_shared_users() || !has_changes_of_users(&read::<R>(config)?) {
        return Ok(());
    }
    Err(io::Error::other(format!(
        "{} has changes of shared users, but the line 'acl-shared yes' is missing. Put it back. To go by the \
         configuration alone, where passwords that were revoked may be valid, set acl-shared to no.",
        config.shared_users_path().display()
    )))
}

/// Checks what [`load`] needs.
pub(crate) fn check<R: Runtime>(config: &Config) -> io::Result<()> {
    if config.shares_users() { read::<R>(config).map(drop) } else { refuse_missing_line::<R>(config) }
}

pub(super) fn save_if_due<R: Runtime>(shared: &Rc<Shared<R>>) {
    let text = shared.engine.borrow_mut().shared_users.begin_save(R::now());
    text.into_iter().for_each(|text| saver::begin(shared, Save(text)));
}

/// Waits until all that this node knows is on disk.
pub(crate) async fn save_now<R: Runtime>(shared: &Rc<Shared<R>>) -> Result<(), String> {
    let change = shared.engine.borrow_mut().shared_users.ask_for_save();
    save_if_due(shared);
    saver::wait_until_saved::<R, Save>(shared, change).await
}

struct Save(UsersText);

impl StateFile for Save {
    fn saves(engine: &Engine) -> Option<&Saves> {
        Some(engine.shared_users.saves())
    }

    async fn write<R: Runtime>(self, shared: &Shared<R>) -> Result<(), String> {
        let (path, UsersText { bytes, is_whole, aside }) = (&shared.users.path, self.0);
        if let Some(lines) = aside {
            let path = PathBuf::from(format!("{}.aside", path.display()));
            // That must not keep the users of the new deployment from the disk.
            if let Err(e) = replace::<R>(&path, lines).await {
                warn!("Can't save the changes of users that were set aside in {}: {e}", path.display());
            }
        }
        let written = match is_whole {
            _ if injected!("users-file-is-not-written") => Ok(()),
            true => replace::<R>(path, bytes).await,
            false => append::<R>(path, bytes).await,
        };
        written.map_err(|e| format!("{}: {e}", path.display()))
    }

    fn on_saved<R: Runtime>(shared: &Rc<Shared<R>>, result: Result<(), String>) {
        let had_failed = shared.engine.borrow().shared_users.saves().failure.is_some();
        match (&result, had_failed) {
            (Err(why), false) => {
                warn!("Can't save the shared users, so a crash may undo their last changes here: {why}")
            }
            (Ok(()), true) => info!("The shared users are saved again."),
            _ => {}
        }
        shared.engine.borrow_mut().shared_users.end_save(result, R::now());
        save_if_due(shared);
    }
}

/// Fails if the file was removed, and the next save then writes it whole.
async fn append<R: Runtime>(path: &Path, bytes: Vec<u8>) -> io::Result<()> {
    R::open(path, OpenMode::Read)?;
    R::open_private(path)?.append_aside(bytes, true).await
}

async fn replace<R: Runtime>(path: &Path, bytes: Vec<u8>) -> io::Result<()> {
    let temporary = PathBuf::from(format!("{}.tmp", path.display()));
    let written = async {
        let file = R::open_private(&temporary)?;
        file.set_length(0)?;
        file.append_aside(bytes, true).await?;
        R::rename(&temporary, path)
    };
    written.await.inspect_err(|_| _ = R::remove(&temporary))?;
    R::sync_directory(directory_of(path)).await
}
