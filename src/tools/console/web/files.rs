//! The static files, which are compiled into the program.

use super::http::Response;

macro_rules! files {
    ($($name:literal)*) => {
        &[$(($name, include_str!(concat!("../page/", $name)))),*]
    };
}

const FILES: &[(&str, &str)] = files! {
    "index.html" "console.css" "main.js" "api.js" "bytes.js" "dom.js" "dialog.js" "units.js" "chart.js" "reply.js"
    "overview.js" "picture.js" "doctor.js" "keys.js" "prompt.js" "completion.js" "search.js" "activity.js" "json-text.js"
    "key-search.js" "nodes.js" "features.js" "string-view.js" "deletion.js" "gather.js" "users.js" "audit.js" "pubsub.js"
    "refresh.js"
    "values/key.js" "values/panel.js" "values/string.js" "values/collections.js" "values/elements.js"
    "values/json.js" "values/stream.js" "values/series.js" "values/overviews.js" "values/types.js"
};

pub fn get(path: &str) -> Option<Response> {
    let wanted = if path.is_empty() { "index.html" } else { path };
    let (name, text) = FILES.iter().find(|it| it.0 == wanted)?;
    let content_type = match name.rsplit('.').next() {
        Some("html") => "text/html",
        Some("css") => "text/css",
        _ => "text/javascript",
    };
    Some(Response::text(content_type, *text))
}
