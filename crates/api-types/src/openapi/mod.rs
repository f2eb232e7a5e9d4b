//! The OpenAPI document of all endpoints. Nodes serve `docs/openapi.json`, which this command writes from the types:
//!
//! ```sh
//! UPDATE_OPENAPI=1 cargo test --workspace --lib openapi
//! ```

#[cfg(test)]
mod from_types;

use crate::endpoint::Declaration;
use crate::{
    administration, ai, bridge, configurations, drains, events, fallbacks, naming, review, rollouts, secrets,
    site_polls, sites, webhooks,
};

/// The document as JSON.
pub static DOCUMENT: &str = include_str!("../../../../docs/openapi.json");

/// The endpoints of each area, with its tag in the document.
const AREAS: [(&str, &[Declaration]); 16] = [
    ("naming", naming::ENDPOINTS),
    ("fallbacks", fallbacks::ENDPOINTS),
    ("sites", sites::ENDPOINTS),
    ("sites", site_polls::ENDPOINTS),
    ("sites", drains::ENDPOINTS),
    ("ai", ai::ENDPOINTS),
    ("artifacts", crate::artifacts::ENDPOINTS),
    ("events", events::ENDPOINTS),
    ("configurations", configurations::ENDPOINTS),
    ("changes", crate::changes::ENDPOINTS),
    ("administration", administration::ENDPOINTS),
    ("review", review::ENDPOINTS),
    ("bridge", bridge::ENDPOINTS),
    ("rollouts", rollouts::ENDPOINTS),
    ("secrets", secrets::ENDPOINTS),
    ("webhooks", webhooks::ENDPOINTS),
];

/// All endpoints.
pub fn declarations() -> impl Iterator<Item = &'static Declaration> {
    AREAS.into_iter().flat_map(|(_, endpoints)| endpoints)
}
