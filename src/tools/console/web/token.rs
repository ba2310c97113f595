//! How a call carries the token of its session, and how it is told that it has none.
//!
//! The page uses a header of its own, since a proxy with Basic authentication needs `Authorization`. Programs may send
//! `Authorization: Bearer` instead.

use serde_json::json;

use super::http::{Request, Response};

const OWN_HEADER: &str = "seawall-token";

/// Empty if there is none.
pub fn of(request: &Request) -> &str {
    let bearer = || request.header("authorization")?.strip_prefix("Bearer ");
    request.header(OWN_HEADER).or_else(bearer).unwrap_or_default()
}

/// Refuses a token or a login. The page gets 403, because after any 401 a browser forgets the password of a proxy.
pub fn refusal(request: &Request, why: &str) -> Response {
    let mut response = Response::json(&json!({ "error": why, "kind": "unauthorized" }));
    if request.header(OWN_HEADER).is_some() {
        response.status = 403;
        return response;
    }
    response.status = 401;
    response.with_header("WWW-Authenticate", "Bearer realm=\"Seawall console\"")
}

/// 256 random bits, in hexadecimal.
pub fn random() -> Result<String, String> {
    let mut bytes = [0; 32];
    getrandom::fill(&mut bytes).map_err(|e| format!("The system gives no random numbers: {e}"))?;
    Ok(hex::encode(bytes))
}
