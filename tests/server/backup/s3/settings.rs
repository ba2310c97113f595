//! Where requests go: URLs, variables, profiles, addressing styles and proxies.

use super::super::address;
use super::mock::{Mock, User, error};
use super::{IS_COMPLETE, expect};

#[test]
fn a_mistyped_url_makes_no_directory() {
    let (user, store) = (User::new(), Mock::refusing());
    let backup = |target| user.tool(&store, &["backup", &address(&user.server), target]);
    expect(&mut backup("at-12:30"), true, IS_COMPLETE);
    for target in ["s3:/bucket/x", "S3:bucket", "s3//bucket", "s3:\\\\bucket", "gs:/bucket"] {
        expect(&mut backup(target), false, "s3://BUCKET/PREFIX");
        expect(&mut user.tool(&store, &["restore", "at-12:30", "--to", target]), false, "local path");
    }
    assert_eq!(std::fs::read_dir(&user.home.0).unwrap().count(), 1);
    expect(&mut backup("./s3:/bucket/x"), true, IS_COMPLETE);
    expect(&mut user.tool(&store, &["restore", "s3:/bucket/x"]), true, "9 keys");
    expect(&mut backup("s3:/bucket/y"), false, "local path");
}

#[test]
fn the_more_specific_variable_counts() {
    let (user, general, store) = (User::new(), Mock::refusing(), Mock::store(|_| None));
    let mut backup = user.backup(&general);
    expect(
        backup.env("AWS_ENDPOINT_URL_S3", &store.url).env("AWS_DEFAULT_REGION", "one\n"),
        true,
        IS_COMPLETE,
    );
    expect(backup.env("AWS_REGION", "two"), true, IS_COMPLETE);
    assert_eq!([store.count("/one/s3/"), store.count("/two/s3/"), general.count("")], [6, 6, 0]);
    expect(backup.args(["--s3-endpoint", &general.url]), false, "403");
}

#[test]
fn a_profile_gives_region_and_keys() {
    let (user, store) = (User::new(), Mock::store(|_| None));
    user.write(".aws/credentials", "[own]\naws_access_key_id=filed\naws_secret_access_key=HIDDEN");
    user.write(
        ".aws/config",
        "\u{feff}[profile own]\r\n# old =\r\n Region = fr-par # Paris\n[default]\nregion=b",
    );
    expect(user.backup_without_keys(&store).env("AWS_PROFILE", "own"), true, IS_COMPLETE);
    assert_eq!([store.count("/fr-par/s3/"), store.count("=filed/")], [6, 6]);
}

#[test]
fn the_bucket_can_be_a_part_of_the_host_name() {
    let user = User::new();
    let store = Mock::store(|it| it.has("/backups/").then(|| error(403, "SecondLevelDomainForbidden")));
    // The store is also the proxy, so no name has to be resolved.
    let named = store.url.replace("127.0.0.1", "localhost");
    let route = [("AWS_ENDPOINT_URL", &named), ("HTTP_PROXY", &store.url)];
    let option = ["--s3-addressing-style", "virtual"];
    expect(user.backup(&store).envs(route), false, &option.join(" "));
    expect(user.backup(&store).envs(route).args(option), true, IS_COMPLETE);
    assert_eq!(store.count("host: backups.localhost:"), 6);
    expect(user.backup(&store).args(option), false, "no host name");
    expect(user.restore(&store).envs(route).env("AWS_S3_ADDRESSING_STYLE", "virtual"), true, "9 keys");
    expect(user.restore(&store).env("AWS_S3_ADDRESSING_STYLE", "dns"), false, "not auto, path or virtual");
    user.write(".aws/config", "[default]\ns3 =\n  addressing_style = virtual\n");
    expect(user.restore(&store).envs(route), true, "9 keys");
}

#[test]
fn the_proxy_is_chosen_by_scheme_and_named_in_errors() {
    let (user, store, proxy) = (User::new(), Mock::store(|_| None), Mock::refusing());
    let (name, socks) = (format!("the proxy {}", proxy.address()), format!("socks5://{}", proxy.address()));
    expect(user.backup(&store).env("HTTPS_PROXY", &proxy.url).env("ALL_PROXY", &socks), true, IS_COMPLETE);
    expect(user.backup(&store).env("http_proxy", &socks), false, "HTTP_PROXY must be");
    assert_eq!(proxy.count(""), 0);
    for variable in ["HTTP_PROXY", "http_proxy", "ALL_PROXY"] {
        expect(user.backup(&store).env(variable, format!("me:HIDDEN@{}", proxy.address())), false, &name);
    }
    assert_eq!(proxy.count("proxy-authorization: Basic"), 3);
    let secured = ["--s3-endpoint", &store.url.replace("http", "https")];
    expect(user.backup(&store).args(secured).env("HTTPS_PROXY", &proxy.url), false, &name);
    assert_eq!(proxy.count(&format!("CONNECT {}", store.address())), 1);
}

#[test]
fn no_proxy_takes_names_addresses_ports_and_ranges() {
    let (user, store, proxy) = (User::new(), Mock::start(|_| error(403, "Direct")), Mock::refusing());
    let check = |host, list: &str, words| {
        let mut restore = user.restore(&store);
        restore.env("AWS_ENDPOINT_URL", store.url.replace("127.0.0.1", host));
        expect(restore.env("HTTP_PROXY", &proxy.url).env("NO_PROXY", list), false, words);
    };
    for list in ["a, 127.0.0.0/8", "::1 127.0.0.1", "*", "127.*", store.address()] {
        check("127.0.0.1", list, "Direct");
    }
    for list in ["127.1.0.0/16,", "127.0.0.1:1", "0.0.1", "127.0.0.0/99", "::/0"] {
        check("127.0.0.1", list, "the proxy");
    }
    check("localhost", ".LocalHost", "Direct");
    check("localhost", "host,,", "the proxy");
}
