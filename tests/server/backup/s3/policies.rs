//! What the tools say when a bucket refuses them, or does not do what they have asked for.

use super::super::{Running, address};
use super::mock::{Mock, User, error, reply};
use super::{IS_COMPLETE, expect};

#[test]
fn a_refusal_is_explained_by_the_demand_that_it_names() {
    let user = User::new();
    let refusals = [
        (403, "AccessDenied", "needs s3:x-amz-server-side-encryption", "demands encryption"),
        (
            403,
            "AccessDenied",
            "x-amz-server-side-encryption-aws-kms-key-id differs",
            "demands a certain KMS key",
        ),
        (400, "InvalidRequest", "no X-Amz-Storage-Class", "demands a certain storage class"),
        (403, "AccessDenied", "may not perform: kms:GenerateDataKey", "needs kms:GenerateDataKey"),
        (403, "AccessDenied", "explicit deny", "no header x-amz-server-side-encryption"),
        (400, "KMS.DisabledException", "", "KMS.DisabledException. Check that the KMS key"),
        (400, "InvalidStorageClass", "", "no such --storage-class"),
        (403, "SignatureDoesNotMatch", "x-amz-server-side-encryption:AES256", "Check the credentials"),
    ];
    for (status, code, message, advice) in refusals {
        let body = format!("<Error><Code>{code}</Code><Message>HIDDEN {message}</Message></Error>");
        let store = Mock::store(move |it| it.has("PUT /").then(|| reply(status, "", &body)));
        let text = Running::of(&mut user.backup(&store)).ends(false, advice);
        assert_eq!(text.contains("credentials"), code == "SignatureDoesNotMatch", "{text}");
        assert!(!text.contains("HIDDEN"), "{text}");
    }
    let archive = Mock::start(|_| error(403, "InvalidObjectState"));
    expect(&mut user.restore(&archive), false, "storage class is an archive");
}

#[test]
fn a_backup_that_is_not_encrypted_does_not_pass_for_one_that_is() {
    let (user, store) = (User::new(), Mock::store(|_| None));
    let mut local = user.tool(&store, &["backup", &address(&user.server), "local", "--sse", "AES256"]);
    expect(&mut local, false, "need a target s3://");
    expect(
        user.backup(&store).args(["--sse", "AES256", "--sse-kms-key-id", "a"]),
        false,
        "needs --sse aws:kms",
    );
    assert_eq!(store.count(""), 0);
    let text = Running::of(user.backup(&store).args(["--sse", "AES256"])).ends(true, IS_COMPLETE);
    assert!(text.contains("does not confirm that a b/dump.rdb is encrypted"), "{text}");
}
