//! Finds the faults of the settings that show without a provider, so that they stop the start and not the first login.

use rollcall_outbound::trusted_authorities::TrustedAuthorities;
use rollcall_settings::features::UserSettings;

/// A setting with which no login could work.
#[derive(Debug, thiserror::Error)]
#[error("{key}: {rule}")]
pub struct SettingError {
    /// The setting.
    pub key: &'static str,
    /// What is wrong with it.
    pub rule: String,
}

/// Checks the CA files and the filters. Blocks.
///
/// # Errors
/// The first fault.
pub fn check(settings: &UserSettings) -> Result<(), SettingError> {
    let of_ldap = settings.ldap.iter().flat_map(|ldap| &ldap.authority);
    for file in of_ldap.chain(settings.oidc.iter().flat_map(|oidc| &oidc.authority)) {
        TrustedAuthorities::new(Some(file.clone()))
            .check()
            .map_err(|error| SettingError {
                key: file.key,
                rule: match error {
                    rollcall_net::tls::files::TlsError::File { flaw, .. } => {
                        format!("the file {} {flaw}", file.path)
                    }
                    error => error.to_string(),
                },
            })?;
    }
    let Some(ldap) = &settings.ldap else { return Ok(()) };
    for (key, filter) in [
        ("ldap_user_filter", &ldap.user_filter),
        ("ldap_group_filter", &ldap.group_filter),
    ] {
        if let Some(filter) = filter
            && (!filter.starts_with('(') || ldap3::parse_filter(filter).is_err())
        {
            let rule = format!("{filter:?} is no LDAP filter, want one in parentheses");
            return Err(SettingError { key, rule });
        }
    }
    Ok(())
}
