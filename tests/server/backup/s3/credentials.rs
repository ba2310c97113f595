//! Web identity and container credentials, and their renewal.

use std::process::Command;

use super::mock::{Mock, User, error, reply, xml};
use super::{IS_COMPLETE, expect};

const PAST: &str = "2001-01-01T00:00:00Z";
const FUTURE: &str = "2999-01-01T00:00:00.000+00:00";
const AGENT: &str = "AWS_CONTAINER_CREDENTIALS_FULL_URI";

/// Gives the request's token as the access key.
fn agent(expiry: &'static str) -> Mock {
    Mock::start(move |it| issued(it.header("authorization").unwrap_or("none"), expiry))
}

fn issued(key: &str, expiry: &str) -> Vec<u8> {
    let fields = serde_json::json!({
        "AccessKeyId": key, "SecretAccessKey": "HIDDEN", "Token": "a+HIDDEN", "Expiration": expiry,
    });
    reply(200, "", fields.to_string())
}

/// Gives the web identity token as the access key.
fn sts(expiry: &'static str) -> Mock {
    Mock::start(move |request| {
        let start = "Action=AssumeRoleWithWebIdentity&Version=2011-06-15\
            &RoleArn=arn%3Arole%2Fa%2Bb&RoleSessionName=seawall&WebIdentityToken=";
        let key = str::from_utf8(&request.body).unwrap().strip_prefix(start).unwrap();
        let result = format!(
            "<AssumeRoleWithWebIdentityResult><Credentials><AccessKeyId>{key}</AccessKeyId>\
            <SecretAccessKey>HIDDEN</SecretAccessKey><SessionToken>a+HIDDEN</SessionToken>\
            <Expiration>{expiry}</Expiration></Credentials></AssumeRoleWithWebIdentityResult>"
        );
        xml("AssumeRoleWithWebIdentityResponse", "xmlns='https://sts.amazonaws.com/doc/2011-06-15/'", &result)
    })
}

fn with_web_identity(user: &User, store: &Mock, sts: &Mock) -> Command {
    user.write("token", "first\n");
    let mut backup = user.backup_without_keys(store);
    backup.env("AWS_WEB_IDENTITY_TOKEN_FILE", "token").env("AWS_ROLE_ARN", "arn:role/a+b");
    backup.env("AWS_ENDPOINT_URL_STS", &sts.url);
    backup
}

fn in_container(user: &User, store: &Mock, agent: &Mock) -> Command {
    user.write("token", "first\n");
    let mut backup = user.backup_without_keys(store);
    backup.env(AGENT, &agent.url).env("AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE", "token");
    backup
}

/// From the first request with this text on, the token file is another, and the first credentials are refused.
fn store_with_expiry_at(user: &User, text: &'static str) -> Mock {
    let (token, mut valid) = (user.home.0.join("token"), "first");
    Mock::store(move |request| {
        if request.has(text) {
            valid = "second";
            std::fs::write(&token, valid).unwrap();
        }
        let is_valid = request.has(&format!("Credential={valid}/"))
            && request.header("x-amz-security-token") == Some("a+HIDDEN");
        (!is_valid).then(|| error(400, "ExpiredToken"))
    })
}

#[test]
fn credentials_that_expire_during_an_upload_are_renewed_with_the_new_token() {
    let user = User::with_values(1_000_000);
    for text in ["partNumber=2", "HEAD /"] {
        let (sts, agent) = (sts(FUTURE), agent(FUTURE));
        expect(&mut with_web_identity(&user, &store_with_expiry_at(&user, text), &sts), true, IS_COMPLETE);
        expect(&mut in_container(&user, &store_with_expiry_at(&user, text), &agent), true, IS_COMPLETE);
        assert_eq!([sts.count(""), agent.count("")], [2, 2]);
    }
}

#[test]
fn credentials_are_renewed_by_their_expiry_without_a_refusal() {
    let (user, store) = (User::new(), Mock::store(|_| None));
    let mut replies = [issued("old", PAST), error(503, ""), issued("new", FUTURE)].into_iter();
    let agent = Mock::start(move |_| replies.next().unwrap());
    expect(&mut in_container(&user, &store, &agent), true, "Trying again");
    assert_eq!([store.count("=old/"), store.count("=new/")], [1, 5]);
    let sts = sts(PAST);
    expect(&mut with_web_identity(&user, &store, &sts), true, IS_COMPLETE);
    assert_eq!(sts.count(""), 6);
}

#[test]
fn the_agent_is_never_asked_through_a_proxy() {
    let (user, proxy, agent) = (User::new(), Mock::store(|_| None), agent(FUTURE));
    let mut backup = user.backup_without_keys(&proxy);
    backup.env(AGENT, &agent.url).env("AWS_CONTAINER_AUTHORIZATION_TOKEN", "inline");
    expect(backup.env("HTTP_PROXY", &proxy.url), true, IS_COMPLETE);
    assert_eq!([agent.count(""), proxy.count(""), proxy.count("=inline/")], [1, 6, 6]);
}

#[test]
fn no_service_stands_in_for_keys_or_a_named_profile() {
    let (user, store, service) = (User::new(), Mock::store(|_| None), Mock::refusing());
    expect(user.backup(&store).env(AGENT, &service.url), true, IS_COMPLETE);
    expect(in_container(&user, &store, &service).env("AWS_PROFILE", "typo"), false, "no keys in [typo]");
    user.write(".aws/credentials", "[default]\naws_access_key_id=filed\naws_secret_access_key=HIDDEN");
    expect(&mut with_web_identity(&user, &store, &service), true, IS_COMPLETE);
    assert_eq!(service.count(""), 0);
}

#[test]
fn a_failure_to_get_credentials_names_its_cause() {
    let (user, store) = (User::new(), Mock::store(|_| None));
    let denying = Mock::start(|_| error(403, "AccessDenied"));
    let mut backup = with_web_identity(&user, &store, &denying);
    expect(&mut backup, false, "STS gives no credentials: it answers 403 AccessDenied");
    expect(backup.env_remove("AWS_ROLE_ARN"), false, "needs AWS_ROLE_ARN");
    expect(backup.env("AWS_WEB_IDENTITY_TOKEN_FILE", "lost"), false, "Cannot read lost");
    let mut backup = in_container(&user, &store, &Mock::start(|_| reply(200, "", "[\"HIDDEN\"]")));
    expect(&mut backup, false, "has no AccessKeyId");
    user.write("token", "two\nHIDDEN");
    expect(&mut backup, false, "invalid characters");
    let missing = Mock::start(|_| error(404, ""));
    expect(
        user.restore(&store).env_remove("AWS_ACCESS_KEY_ID").env(AGENT, &missing.url),
        false,
        "agent gives no",
    );
    assert_eq!(store.count(""), 0);
}
