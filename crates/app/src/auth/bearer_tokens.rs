//! Takes a token of the OIDC provider as the credentials of a request.
//!
//! Such a token has the roles that were assigned to its user, and those of its own groups. Claims depend on the scope and on
//! the kind of token, so it changes nothing about a user who is known.

use std::net::IpAddr;
use std::sync::Arc;

use rollcall_consensus::parts::users::Provider;
use rollcall_logins::ProviderError;
use rollcall_logins::oidc::OidcClient;
use rollcall_node::rights::{Denial, Identity, Session};
use sha2::{Digest, Sha256};

use crate::audit::{Audit, Verdict};
use crate::auth::Users;
use crate::auth::external_users::entry_about;
use crate::auth::providers::CheckedBearer;

impl Users {
    pub(super) async fn by_bearer(
        &self,
        oidc: &OidcClient,
        token: &str,
        from: IpAddr,
        audit: &Audit,
    ) -> Result<Identity, Denial> {
        let bearer = self
            .check_bearer(oidc, token, from, audit)
            .await
            .map_err(|error| self.providers.health.denial(&error))?;
        let directory = self.directory();
        let user = directory
            .user_of_subject(&bearer.subject)
            .ok_or(Denial::NoAccount)?;
        if bearer.end < self.token_time() {
            Err(Denial::Expired)
        } else if user.not_before > user.created && bearer.issued <= user.not_before / 1_000 {
            Err(Denial::Revoked)
        } else {
            let session = Session::Bearer {
                since: user.not_before,
                groups: bearer.groups,
            };
            Ok(Identity::User(user.name.clone(), session))
        }
    }

    async fn check_bearer(
        &self,
        oidc: &OidcClient,
        token: &str,
        from: IpAddr,
        audit: &Audit,
    ) -> Result<CheckedBearer, ProviderError> {
        let (key, keys_hash): ([u8; 32], _) = (Sha256::digest(token).into(), oidc.keys_hash().await?);
        if let Some(known) = self.providers.bearers.get(&key)
            && known.keys_hash == keys_hash
            && self.directory().user_of_subject(&known.subject).is_some()
        {
            return Ok(known);
        }
        let (profile, end) = Box::pin(oidc.bearer(token, self.profile_needs(), self.token_time())).await?;
        self.link(Provider::Oidc, &profile, || true, from, audit).await?;
        let directory = self.directory();
        let row = directory.row_for(Provider::Oidc, &profile)?;
        let stored = directory.external(&row.name).unwrap_or(&row);
        if !directory.mappings(stored).eq(directory.mappings(&row)) {
            audit.note(
                entry_about(&directory, &row, "token with other groups", from),
                Verdict::Done,
            );
        }
        let bearer = CheckedBearer {
            subject: stored.subject.clone(),
            groups: Arc::new(row.groups.clone()),
            issued: profile.issued,
            end,
            keys_hash,
        };
        self.providers.bearers.insert(key, bearer.clone());
        Ok(bearer)
    }
}
