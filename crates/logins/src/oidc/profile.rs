//! Makes the profile of a user from verified claims. What they lack comes from the access token, and then from userinfo.

use std::collections::BTreeSet;
use std::sync::Arc;

use rollcall_settings::providers::OidcSettings;
use serde_json::Value;
use tracing::warn;

use super::claims;
use super::discovery::{Discovery, Metadata};
use super::key_set::seconds;
use crate::outcome::{GroupNeed, Profile, ProviderError, check_count, refused};

/// Why a user of Entra ID with many groups seems to have none.
pub(super) const GROUPS_LEFT_OUT: &str = "the provider has left the groups out of the token (_claim_names), so they give \
    no roles. Let it send only the groups that are assigned to the application, or use application roles";

/// What the caller needs of a profile.
pub struct ProfileNeeds {
    /// Whether it can do without groups.
    pub groups: GroupNeed,
    /// True for a subject that has its name already.
    pub is_known: Box<dyn Fn(&str) -> bool + Send + Sync>,
}

pub(super) struct ProfileReader<'a> {
    pub(super) settings: &'a OidcSettings,
    pub(super) discovery: &'a Arc<Discovery>,
}

impl ProfileReader<'_> {
    pub(super) async fn read(
        &self,
        verified: &Value,
        access_token: &str,
        needs: ProfileNeeds,
        now: u64,
    ) -> Result<Profile, ProviderError> {
        let (metadata, paths) = (self.discovery.current().await?, &self.settings.groups_claims);
        let (id, sub) = claims::id(verified)
            .zip(claims::text(verified, "sub"))
            .ok_or_else(|| refused("the claim sub is no text"))?;
        let subject_of = |id| format!("{} {id}", metadata.issuer);
        // Only a login name with @ is surely not the id of somebody else.
        let former_subject = (id != sub && sub.contains('@')).then(|| subject_of(sub));
        let subject = subject_of(id);
        // By default, Keycloak has roles only in the access token.
        let in_tokens = claims::groups(verified, paths).or_else(|| {
            let access = metadata
                .keys
                .verify(access_token, &metadata.issuer, None, now)
                .ok()??;
            claims::groups(&access, paths).filter(|_| claims::id(&access) == Some(id))
        });
        let is_known = [&subject]
            .into_iter()
            .chain(&former_subject)
            .any(|one| (needs.is_known)(one));
        let lacks_name = !is_known && claims::text(verified, &self.settings.username_claim).is_none();
        // The token of a program is not good for userinfo.
        let info = match (lacks_name || in_tokens.is_none()) && !claims::is_of_program(verified) {
            true => match self.userinfo(&metadata, access_token, id).await {
                Err(_) if !lacks_name && needs.groups == GroupNeed::Optional => Value::Null,
                asked => asked?,
            },
            false => Value::Null,
        };
        if claims::leaves_groups_out(verified, paths) {
            warn!(subject = ?subject, "{GROUPS_LEFT_OUT}");
        }
        let found = in_tokens
            .or_else(|| claims::groups(&info, paths))
            .unwrap_or_default();
        let groups = match check_count(&found) {
            Err(_) if needs.groups == GroupNeed::Optional => BTreeSet::new(),
            counted => counted.map(|()| found)?,
        };
        let name = [self.settings.username_claim.as_str(), "email"]
            .into_iter()
            .find_map(|claim| claims::text(verified, claim).or(claims::text(&info, claim)));
        Ok(Profile {
            name: name.unwrap_or(sub).to_owned(),
            aliases: Vec::new(),
            subject,
            missing_id: None,
            former_subject,
            groups,
            issued: seconds(&verified["iat"]).unwrap_or_default(),
        })
    }

    /// The claims about the user with this id; null if the provider tells none for this token.
    async fn userinfo(&self, metadata: &Metadata, token: &str, id: &str) -> Result<Value, ProviderError> {
        let Ok(url) = metadata.endpoint("userinfo_endpoint") else {
            return Ok(Value::Null);
        };
        let (status, info) = self.discovery.requests.get(&url, Some(token)).await?;
        Ok(if status == 200 && info["sub"] == id {
            info
        } else {
            Value::Null
        })
    }
}
