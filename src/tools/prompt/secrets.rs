//! Tells which lines may hold a password.

use seawall_config::{rows, sentinel};

/// A password follows these in AUTH, HELLO, MIGRATE and ACL.
const KEYWORDS: [&str; 4] = ["auth", "auth2", "setuser", "setrole"];

/// The position of a word does not count, and quotes need not be closed: a mistyped line has the password too.
pub fn may_have_password(line: &str) -> bool {
    let line = line.to_lowercase();
    let is_client = line.contains("cli ") && (line.contains(" -a") || line.contains(" --pass"));
    let words = Vec::from_iter(line.split(|c: char| c.is_whitespace() || c == '"' || c == '\''));
    // The arguments of ACL SYNC have the hashes of passwords.
    let is_acl_sync = words.contains(&"acl") && words.contains(&"sync");
    is_client || is_acl_sync || words.into_iter().any(is_sign_of_password)
}

fn is_sign_of_password(word: &str) -> bool {
    KEYWORDS.contains(&word)
        || rows::find(word.as_bytes()).is_some_and(|(row, _)| row.secret)
        || sentinel::is_secret(word.as_bytes())
        || word.contains("://") && (word.contains('@') || word.contains("pass"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lines_with_passwords_are_told_from_others() {
        for line in [
            "AUTH \"open",
            "3 'auth' a",
            "HELLO 3 AUTH ann a",
            "node1 CONFIG SET port 1 PrimaryAuth a",
            "config set group-sentinel-pass a",
            "ACL SETUSER ann >a",
            "acl SYNC merge 'shared-user:1-1 ann on'",
            "MIGRATE h 1 k 0 1 AUTH2 ann a",
            "SENTINEL SET main auth-pass a",
            "connect redis://:a@h",
            "redis-cli -a a",
        ] {
            assert!(may_have_password(line), "{line}");
        }
        for line in
            ["GET auth:1", "CONFIG SET maxmemory 1", "ACL LIST", "FLUSHALL SYNC", "SET mail ann@example.org"]
        {
            assert!(!may_have_password(line), "{line}");
        }
    }
}
