//! Logins by LDAP and OIDC: with OpenLDAP, oidc-provider and Keycloak, and with fake servers for what real ones never send.

mod bad_tokens;
mod browser;
mod cost;
mod fake_provider;
mod keycloak;
mod ldap;
mod ldap_servers;
mod oidc;
mod settings;
mod steps;
