//! What a stored proposal has beside its content.

use rollcall_api_types::configurations::ConfigurationType;
use rollcall_api_types::review::ProposalDetails;
use rollcall_configs::draft::table_key;
use rollcall_consensus::StoreError;
use rollcall_consensus::parts::proposals::ProposedFile;
use serde::{Deserialize, Serialize};

use super::plans::StoredPlan;
use super::{ANY_LEVEL, Document, decode};

/// The note, the attributes and the plan of one file. The digest of a proposal covers their text.
#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct StoredDetails {
    note: Option<String>,
    #[serde(rename = "type")]
    kind: Option<ConfigurationType>,
    description: Option<String>,
    application: Option<String>,
    tags: Option<Vec<String>>,
    plan: Option<StoredPlan>,
}

impl StoredDetails {
    pub(crate) fn of(id: u64, file: &ProposedFile) -> Result<Self, StoreError> {
        let key = table_key(&file.key);
        decode(
            &file.details,
            format_args!("the rollout plan or an attribute in proposal {id} for {key}"),
        )
    }
}

impl Document for StoredDetails {
    fn level(&self) -> u8 {
        let StoredDetails {
            note: _,
            kind: _,
            description: _,
            application: _,
            tags: _,
            plan,
        } = self;
        plan.as_ref().map_or(ANY_LEVEL, StoredPlan::level)
    }
}

impl From<ProposalDetails> for StoredDetails {
    fn from(details: ProposalDetails) -> Self {
        StoredDetails {
            note: details.note,
            kind: details.kind,
            description: details.description,
            application: details.application,
            tags: details.tags,
            plan: details.plan.map(Into::into),
        }
    }
}

impl From<StoredDetails> for ProposalDetails {
    fn from(details: StoredDetails) -> Self {
        ProposalDetails {
            note: details.note,
            kind: details.kind,
            description: details.description,
            application: details.application,
            tags: details.tags,
            plan: details.plan.map(Into::into),
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn released_details_keep_their_fields() {
        let of_0_2 = json!({
            "steps": ["1"], "wait": "5s", "healthPath": "/h", "healthPort": 81, "checkUrl": "http://c/", "timed": true
        });
        for plan in [json!(null), of_0_2, json!({"services": ["a##b@@c"]})] {
            let stored = json!({
                "note": "n", "type": "yaml", "description": null, "application": "a", "tags": ["t"], "plan": plan
            });
            let read: StoredDetails = decode(&stored.to_string(), "it").unwrap();
            let written = StoredDetails::from(ProposalDetails::from(read));
            assert_eq!(json!(written).to_string(), stored.to_string());
        }
    }
}
