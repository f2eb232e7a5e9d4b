//! Logins by LDAP and OIDC: with OpenLDAP, Samba, oidc-provider and Keycloak, and with fake servers for all others.

#[cfg(feature = "all")]
mod active_directory;
mod bad_tokens;
mod bearer_tokens;
mod browser;
#[cfg(feature = "all")]
mod cost;
mod device;
mod fake_directory;
mod fake_provider;
#[cfg(feature = "all")]
mod keycloak;
#[cfg(feature = "all")]
mod ldap;
#[cfg(feature = "all")]
mod ldap_servers;
mod ldap_users;
mod oidc;
#[cfg(feature = "all")]
mod previous_release;
#[cfg(feature = "all")]
mod samba;
mod settings;
mod steps;
