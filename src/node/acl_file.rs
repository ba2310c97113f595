//! ACL LOAD and ACL SAVE.

use std::path::PathBuf;
use std::rc::Rc;

use seawall_engine::session::SessionHandle;
use seawall_engine::{Engine, Failure};
use seawall_runtime::Runtime;
use tracing::warn;

use super::shared::Shared;
use super::{config_file, users};

const NOT_SAVED: Failure = Failure::fixed(
    "ERR There was an error trying to save the ACLs. Please check the server logs for more information",
);

fn path<R: Runtime>(shared: &Shared<R>) -> PathBuf {
    let config = &shared.engine.borrow().config;
    config.in_directory(&config.aclfile)
}

pub(super) async fn load<R: Runtime>(shared: &Rc<Shared<R>>, client: SessionHandle) -> Result<(), Failure> {
    let path = path(shared);
    let text = R::read_file(&path).map_err(|e| {
        Failure::new(format!("ERR Error loading ACLs, opening file '{}': {e}", path.display()))
    })?;
    let loaded = shared.engine.borrow_mut().load_users(&text, client);
    shared.deliver();
    // A load that has left a line out has still taken the others.
    loaded.and(users::confirm_last(shared, client).await)
}

/// The file of shared users comes last, since it has to know what the ACL file has.
pub(super) async fn save<R: Runtime>(shared: &Rc<Shared<R>>) -> Result<(), Failure> {
    let (has_file, shares_users) = {
        let config = &shared.engine.borrow().config;
        (!config.aclfile.is_empty(), config.shares_users())
    };
    let result = if has_file { write(shared).await } else { Ok(()) };
    result.and(if shares_users { users::save_now(shared).await.map_err(|_| NOT_SAVED) } else { Ok(()) })
}

async fn write<R: Runtime>(shared: &Shared<R>) -> Result<(), Failure> {
    let (_turn, mut written) = (shared.rewriting.lock().await, None);
    let text = |_: &[u8]| {
        let Engine { shared_users, config, .. } = &mut *shared.engine.borrow_mut();
        written = shared_users.before_rewrite(config, true);
        [&config.user_lines().join(&b'\n')[..], b"\n"].concat()
    };
    config_file::replace::<R>(&path(shared), text).await.map_err(|e| {
        warn!("Can't save the ACL file {}: {e}", path(shared).display());
        NOT_SAVED
    })?;
    shared.engine.borrow_mut().config.on_users_saved();
    written.iter().for_each(|users| shared.engine.borrow_mut().shared_users.after_rewrite(users));
    Ok(())
}
