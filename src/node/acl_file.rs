//! ACL LOAD and ACL SAVE.

use std::path::PathBuf;

use seawall_engine::Failure;
use seawall_engine::session::SessionHandle;
use seawall_runtime::Runtime;
use tracing::warn;

use super::config_file;
use super::shared::Shared;

fn path<R: Runtime>(shared: &Shared<R>) -> PathBuf {
    let config = &shared.engine.borrow().config;
    config.in_directory(&config.aclfile)
}

pub(super) fn load<R: Runtime>(shared: &Shared<R>, client: SessionHandle) -> Result<(), Failure> {
    let path = path(shared);
    let text = R::read_file(&path).map_err(|e| {
        Failure::new(format!("ERR Error loading ACLs, opening file '{}': {e}", path.display()))
    })?;
    shared.engine.borrow_mut().load_users(&text, client)?;
    shared.deliver();
    Ok(())
}

pub(super) async fn save<R: Runtime>(shared: &Shared<R>) -> Result<(), Failure> {
    let _turn = shared.rewriting.lock().await;
    let text = |_: &[u8]| [&shared.engine.borrow().config.user_lines().join(&b'\n')[..], b"\n"].concat();
    config_file::replace::<R>(&path(shared), text).await.map_err(|e| {
        warn!("Can't save the ACL file {}: {e}", path(shared).display());
        Failure::fixed("ERR There was an error trying to save the ACLs. Please check the server logs for more information")
    })
}
