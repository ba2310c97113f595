//! The variables from which a program learns its addresses.

use clap::ValueEnum;
use percent_encoding::{NON_ALPHANUMERIC, utf8_percent_encode};

use super::ONE_ADDRESS;
use super::served::Served;
use crate::sentinels::primary_name;

/// Not each deployment has these. An inherited one would lead the program to other servers.
pub(super) const OPTIONAL: [&str; 5] =
    ["REDIS_SENTINELS", "REDIS_MASTER_NAME", "REDIS_USERNAME", "REDIS_PASSWORD", "REDIS_REGIONS"];

pub(super) type Variables = Vec<(&'static str, String)>;

pub(super) fn variables(served: &Served) -> Variables {
    let (host, login) = (served.options.host(), served.options.login.as_ref());
    let port = served.ports.get(served.endpoints.len()).unwrap_or(&served.ports[0]);
    let topology = served.scenario.topology.to_possible_value().map(|it| it.get_name().to_owned());
    let topology = served.options.has_proxy.then(|| ONE_ADDRESS.to_owned()).or(topology);
    let sentinels = Some(addresses(served, true)).filter(|it| !it.is_empty());
    let name = sentinels.as_ref().map(|_| primary_name().to_string());
    let url = |port: &u16| format!("redis://{}{host}:{port}", user_info(served).unwrap_or_default());
    let regions = Vec::from_iter(served.ports.iter().skip(served.endpoints.len() + 1).map(url));
    let regions = (!regions.is_empty()).then(|| regions.join(","));
    let optional =
        [sentinels, name, login.and_then(|it| it.user.clone()), login.map(|it| it.password.clone()), regions];
    let always = [
        ("REDIS_URL", url(port)),
        ("REDIS_HOST", host.clone()),
        ("REDIS_PORT", port.to_string()),
        ("REDIS_NODES", addresses(served, false)),
        ("SEAWALL_CONTROL", format!("{host}:{}", served.control_port)),
        ("SEAWALL_TOPOLOGY", topology.unwrap_or_default()),
        ("SEAWALL_SEED", served.options.seed.to_string()),
    ];
    always
        .into_iter()
        .chain(OPTIONAL.into_iter().zip(optional).filter_map(|(name, it)| Some((name, it?))))
        .collect()
}

/// Sentinels of different regions name different primaries, so only those of the first are listed.
fn addresses(served: &Served, of_sentinels: bool) -> String {
    let all = served.endpoints.iter().zip(&served.ports).filter(|(it, _)| it.is_sentinel == of_sentinels);
    let count = all.clone().count() / if of_sentinels { served.scenario.region_count() } else { 1 };
    Vec::from_iter(all.take(count).map(|(_, port)| format!("{}:{port}", served.options.host()))).join(",")
}

/// redis-cli takes an empty user for a name, so the default user is named.
fn user_info(served: &Served) -> Option<String> {
    let login = served.options.login.as_ref()?;
    Some(format!("{}:{}@", in_url(login.user.as_deref().unwrap_or("default")), in_url(&login.password)))
}

pub(super) fn in_url(text: &str) -> String {
    utf8_percent_encode(text, NON_ALPHANUMERIC).to_string()
}
