//! Logins at the OIDC provider: of browsers, and of the command line. Each function fails with a [`LoginError`].

use std::net::IpAddr;

use rollcall_api_types::administration::{DeviceLogin, DeviceProgress, IdentityProvider, OidcCallback};
use rollcall_consensus::parts::users::{Provider, User};
use rollcall_logins::oidc::OidcClient;
use rollcall_logins::oidc::device::DevicePoll;
use rollcall_logins::{Profile, ProviderError};
use rollcall_node::rights::Denial;

use crate::audit::{Audit, Entry, Verdict};
use crate::auth::external_users::{logged_in, note_refusal};
use crate::auth::login::LoginError;
use crate::auth::sessions::BegunSession;
use crate::auth::{Users, random_text};

impl Users {
    /// The providers at which a browser can sign in.
    pub fn browser_providers(&self) -> Vec<IdentityProvider> {
        let ldap = self.providers.ldap.as_ref().map(|_| IdentityProvider::Ldap);
        ldap.into_iter()
            .chain(self.oidc().map(|_| IdentityProvider::Oidc))
            .collect()
    }

    /// The page of the provider, and the secret that the browser must keep until it is back.
    pub async fn begin_browser_login(&self, redirect_url: &str) -> Result<(String, String), LoginError> {
        let secret = random_text()?;
        let url = self.oidc()?.authorization_url(&secret, redirect_url).await;
        Ok((url.map_err(|error| self.login_error(&error))?, secret))
    }

    /// Begins a session for a browser that is back.
    pub async fn end_browser_login(
        &self,
        (callback, secret): (&OidcCallback, Option<&str>),
        redirect_url: &str,
        from: IpAddr,
        audit: &Audit,
    ) -> Result<BegunSession, LoginError> {
        let profile = Box::pin(self.oidc()?.redeem(
            callback,
            secret,
            redirect_url,
            self.profile_needs(),
            self.token_time(),
        ))
        .await;
        let (user, entry) = self.admit_profile(profile, from, audit).await?;
        let session = self.begin_session(logged_in(&user), None).await?;
        audit.note(entry, Verdict::Done);
        Ok(session)
    }

    /// Begins a login that the user confirms in any browser.
    pub async fn begin_device_login(&self) -> Result<DeviceLogin, LoginError> {
        let begun = self.oidc()?.begin_device_login(&random_text()?).await;
        begun.map_err(|error| self.login_error(&error))
    }

    /// Issues a token once the user has confirmed.
    pub async fn poll_device_login(
        &self,
        code: &str,
        from: IpAddr,
        audit: &Audit,
    ) -> Result<DeviceProgress, LoginError> {
        let profile = match Box::pin(self.oidc()?.poll_device_login(
            code,
            self.profile_needs(),
            self.token_time(),
        ))
        .await
        {
            Ok(DevicePoll::Confirmed(profile)) => Ok(profile),
            Ok(poll) => {
                return Ok(DeviceProgress {
                    token: None,
                    slow_down: matches!(poll, DevicePoll::SlowDown),
                });
            }
            Err(error) => Err(error),
        };
        let (user, entry) = self.admit_profile(profile, from, audit).await?;
        let token = self.new_token(user.name, user.not_before).await?;
        audit.note(entry, Verdict::Done);
        Ok(DeviceProgress {
            token: Some(token),
            slow_down: false,
        })
    }

    /// Notes a refusal in the audit log, or returns the user and the entry for a success.
    async fn admit_profile(
        &self,
        profile: Result<Profile, ProviderError>,
        from: IpAddr,
        audit: &Audit,
    ) -> Result<(User, Entry), LoginError> {
        let user = async { self.link(Provider::Oidc, &profile?, || false, from, audit).await }.await;
        let user = user.map_err(|error| {
            note_refusal(&error, from, audit);
            self.login_error(&error)
        })?;
        let (_, entry) = self.admit_login(&logged_in(&user), None, from, audit)?;
        Ok((user, entry))
    }

    fn login_error(&self, error: &ProviderError) -> LoginError {
        match self.providers.health.denial(error) {
            denial @ Denial::Unavailable => LoginError::Denied(denial),
            _ => LoginError::Provider(error.clone()),
        }
    }

    fn oidc(&self) -> Result<&OidcClient, LoginError> {
        self.providers
            .oidc
            .as_ref()
            .ok_or(LoginError::NotSetUp("oidc_issuer"))
    }
}
