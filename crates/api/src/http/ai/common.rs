//! Parameters and pages that all paths below `/ai` have alike.

use rollcall_core::limits::clipped;
use rollcall_core::model::glob;
use serde_json::Value;

use crate::http::reply::Reply;
use crate::http::request::paging::{Page, write_envelope};
use crate::http::request::params::Params;
use crate::status_codes::HttpFailure;

/// Most bytes on one page, which is in memory as a whole.
const PAGE_BYTES: usize = 32 << 20;

/// The trimmed value of a parameter; empty if it is missing.
pub(super) fn given<'a>(params: &'a Params, name: &str) -> &'a str {
    params.get(name).unwrap_or_default()
}

/// Which names a list has.
pub(super) enum NameFilter {
    Exact(String),
    Pattern(String),
}

impl NameFilter {
    /// Reads `search`, which says how `name` counts.
    pub(super) fn read(params: &Params, name: &str, default: &str) -> Result<Self, HttpFailure> {
        let search = params.get("search").unwrap_or(default).to_ascii_lowercase();
        match (search.as_str(), clipped(name)) {
            ("accurate", name) if !name.is_empty() => Ok(NameFilter::Exact(name.into())),
            ("accurate" | "blur", name) => Ok(NameFilter::Pattern(format!("*{name}*"))),
            (other, _) => Err(HttpFailure::unfit("search", other, "accurate or blur")),
        }
    }

    pub(super) fn matches(&self, found: &str) -> bool {
        match self {
            NameFilter::Exact(name) => name == found,
            NameFilter::Pattern(pattern) => glob::matches(pattern, found),
        }
    }
}

/// The items of one page, as JSON with commas between them.
#[derive(Default)]
pub(super) struct PageItems(String);

impl PageItems {
    pub(super) fn push(&mut self, item: &Value) -> Result<(), HttpFailure> {
        self.0.extend((!self.0.is_empty()).then_some(','));
        self.0.push_str(&item.to_string());
        match self.0.len() > PAGE_BYTES {
            true => Err(HttpFailure::invalid(format!(
                "the page has more than {PAGE_BYTES} bytes; lower pageSize"
            ))),
            false => Ok(()),
        }
    }

    /// The response, for a list that has `total` items.
    pub(super) fn reply(self, params: &Params, page: Page, total: usize) -> Reply {
        Reply::data(params.api(), |out| {
            write_envelope(out, total, page.no(), total.div_ceil(page.size()), |out| {
                out.push(b'[');
                out.append_shared(self.0.into());
                out.push(b']');
            });
        })
    }
}
