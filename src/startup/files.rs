//! The files that a configuration names, as they are read at the start. Any of them may be a pipe.

use std::io::ErrorKind;
use std::path::{Path, PathBuf};

use seawall::config::Config;
use seawall::runtime::Runtime;
use seawall::runtime::tokio::{Tokio, host, input};
use seawall::text::pattern::{Case, matches};

/// Fails if a file can be neither written nor created.
pub type Writable = fn(&Path) -> std::io::Result<()>;

/// The names and texts of the files that an `include` names: one path, or all that match a pattern.
pub fn included(name: &str) -> Result<Vec<(String, Vec<u8>)>, String> {
    let read = |path: &Path| {
        let text = input::read(path).map_err(|e| format!("can't read {}: {e}", path.display()))?;
        Ok((path.display().to_string(), text))
    };
    if !is_pattern(name) || host::exists(Path::new(name)) {
        return Ok(vec![read(Path::new(name))?]);
    }
    matching(name)?.iter().filter(|path| host::exists(path)).map(|path| read(path)).collect()
}

fn is_pattern(name: &str) -> bool {
    name.contains(['*', '?', '['])
}

/// The paths that match, sorted. Each part of the path may be a pattern.
fn matching(pattern: &str) -> Result<Vec<PathBuf>, String> {
    let mut paths = vec![PathBuf::from(if pattern.starts_with('/') { "/" } else { "." })];
    for part in pattern.split('/').filter(|part| !matches!(*part, "" | ".")) {
        let found: Result<Vec<_>, _> = paths.iter().map(|directory| entries(directory, part)).collect();
        paths = found?.concat();
    }
    Ok(paths)
}

/// A directory that cannot be listed is an error, because the password may be in it.
fn entries(directory: &Path, part: &str) -> Result<Vec<PathBuf>, String> {
    if !is_pattern(part) {
        return Ok(vec![directory.join(part)]);
    }
    let names = match Tokio::list(directory) {
        Err(e) if matches!(e.kind(), ErrorKind::NotFound | ErrorKind::NotADirectory) => Vec::new(),
        listed => listed.map_err(|e| format!("can't read {}: {e}", directory.display()))?,
    };
    let is_wanted =
        |name: &&String| *name == part || matches(part.as_bytes(), name.as_bytes(), Case::Matters);
    Ok(names.iter().filter(is_wanted).map(|name| directory.join(name)).collect())
}

/// A pipe is empty if its writer has failed, or if it was read before. The server would then have no password.
pub fn check_acl_pipe(config: &Config, empty_files: &[String]) -> Result<(), String> {
    let path = Path::new(&config.dir).join(&config.aclfile);
    if empty_files.iter().any(|empty| Path::new(empty) == path) && input::is_stream(&path) {
        return Err(format!(
            "The aclfile {} is not a regular file, and nothing came through it. Check the program that writes to it",
            path.display()
        ));
    }
    Ok(())
}

/// Reads the certificates and keys that come through pipes. The node needs them again at each reload.
pub fn keep_tls_pipes(config: &Config) -> Result<(), String> {
    let tls = &config.tls;
    let serves_https = config.http.tls && config.http.port != 0;
    if !config.has_tls_port() && !tls.replication && !config.cluster.tls && !serves_https {
        return Ok(());
    }
    let pairs = [&tls.server, &tls.client].into_iter().flat_map(|pair| [&pair.cert_file, &pair.key_file]);
    for name in pairs.chain([&tls.ca_cert_file]).filter(|name| !name.is_empty()) {
        let kept = input::keep(&config.in_directory(name));
        kept.map_err(|e| format!("Failed to configure TLS. Can't read {name}: {e}"))?;
    }
    Ok(())
}
