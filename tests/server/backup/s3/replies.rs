//! The replies in which stores differ.

use super::mock::{AMAZON, Mock, Objects, User, error, reply, xml};
use super::{IS_COMPLETE, expect};

const MORE: &str = "<IsTruncated>true</IsTruncated><NextContinuationToken>a+b=</NextContinuationToken>";

#[test]
fn replies_are_read_in_any_namespace() {
    let user = User::with_values(1_000_000);
    for (namespace, vendor) in [("xmlns='http://doc.s3.amazonaws.com/2006-03-01'", "goog"), ("", "amz")] {
        let mut objects = Objects::new(namespace, vendor);
        let store = Mock::start(move |request| objects.answer(request));
        expect(&mut user.backup(&store), true, IS_COMPLETE);
        assert_eq!(store.count("partNumber"), 2);
        expect(&mut user.restore(&store), true, "9 keys");
    }
}

#[test]
fn a_store_without_conditional_writes_gets_plain_ones() {
    let user = User::new();
    for status in [400, 501] {
        let store =
            Mock::store(move |it| it.header("if-none-match").map(|_| error(status, "NotImplemented")));
        expect(&mut user.backup(&store), true, IS_COMPLETE);
    }
}

#[test]
fn a_prefix_is_empty_only_if_its_whole_list_is() {
    let user = User::new();
    let list = |content| xml("ListBucketResult", AMAZON, content);
    let second_pages = [
        (list("<Contents><Key>a b/backup.json</Key></Contents>"), "is not empty"),
        (
            xml("s:ListBucketResult", "xmlns:s='a'", "<s:Contents><s:Key>a b/c</s:Key></s:Contents>"),
            "is not empty",
        ),
        (list("<Contents><Key>a+b%2F</Key></Contents><EncodingType>url</EncodingType>"), IS_COMPLETE),
        (list("<IsTruncated>true</IsTruncated>"), "not that of S3"),
        (list("<Contents>"), "not that of S3"),
        (xml("html", "", ""), "not that of S3"),
        (list(MORE), "has not ended"),
    ];
    for (second, words) in second_pages {
        let store = Mock::store(move |it| match it.has("continuation-token=a%2Bb%3D&") {
            true => Some(second.clone()),
            false => it.has("list-type").then(|| list(MORE)),
        });
        expect(&mut user.backup(&store), words == IS_COMPLETE, words);
        assert_eq!(store.count("PUT /") > 0, words == IS_COMPLETE);
    }
}

#[test]
fn the_region_that_a_refusal_names_is_used() {
    let (user, other) = (User::new(), Mock::refusing());
    let moved = reply(301, &format!("x-amz-bucket-region: eu-west-3\r\nlocation: {}\r\n", other.url), "");
    for refusal in [moved, reply(400, "", "<Error><Region>eu-west-3</Region></Error>")] {
        let store = Mock::store(move |it| (!it.has("/eu-west-3/s3/")).then(|| refusal.clone()));
        expect(&mut user.backup(&store), true, "in the region eu-west-3");
        assert_eq!((store.count("us-east-1"), other.count("")), (1, 0));
        expect(&mut user.restore(&store), true, "9 keys");
    }
    let mut regions = (0..).map(|it| format!("x-amz-bucket-region: r{it}\r\n"));
    expect(&mut user.backup(&Mock::start(move |_| reply(301, &regions.next().unwrap(), ""))), false, "301");
}
