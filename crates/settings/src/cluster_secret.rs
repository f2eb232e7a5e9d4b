//! The secret of the cluster, from the settings or from a file.
//!
//! Whoever reaches the peer port can record a handshake and then try out any number of secrets, so a short secret is no
//! secret.

use std::collections::BTreeSet;
use std::net::IpAddr;
use std::path::Path;

use rollcall_platform::files::saved_file;

use crate::draft::Draft;
use crate::error::ConfigError;
use crate::tls_checks::certifies_members;

/// Least number of characters.
const LENGTH: usize = 16;
/// Least number of different characters.
const VARIETY: usize = 8;

/// Reads the secret, which is empty for none. When other machines reach the peer port, checks that nobody can guess the
/// secret. Returns also whether only listed members may use the peer port, because there is no secret.
///
/// # Errors
/// There is no secret although one is needed, the secret can be guessed, or its file cannot be read.
pub(crate) fn read(draft: &Draft, bind: IpAddr, is_cluster: bool) -> Result<(String, bool), ConfigError> {
    let (key, secret) = match (&draft.cluster.cluster_secret, &draft.cluster.cluster_secret_file) {
        (Some(_), Some(_)) if !draft.has_nacos_secret => {
            let rule = "is given beside cluster_secret, want only one of the two";
            return Err(draft.error("cluster_secret_file", rule));
        }
        (_, Some(path)) => (
            "cluster_secret_file",
            from_file(draft, "cluster_secret_file", path)?,
        ),
        (secret, None) => ("cluster_secret", secret.clone().unwrap_or_default()),
    };
    if secret.is_empty() && certifies_members(draft) {
        return Ok((secret, false));
    }
    // Without a secret, every process on this machine could pretend to be a member, and members need no token.
    if is_cluster && secret.is_empty() && draft.access.operator_token_file.is_some() {
        let rule = "needs a cluster_secret when there are, or may be, other members";
        return Err(draft.error("operator_token_file", rule));
    }
    if !is_cluster || bind.is_loopback() {
        return Ok((secret, false));
    }
    let rule = match weakness(&secret) {
        None => return Ok((secret, false)),
        Some(_) if secret.is_empty() && draft.cluster.trust_listed_members => {
            return Ok((secret, true));
        }
        Some(_) if secret.is_empty() => format!(
            "is required, since the peer port is bound to {bind} and there are, or may be, other members. Give all \
             members the same secret, or set trust_listed_members in a private network"
        ),
        Some(weakness) => weakness,
    };
    Err(draft.error(key, rule))
}

/// Reads the secret that is accepted beside `first`.
///
/// # Errors
/// There is no first secret, the second one can be guessed, or its file cannot be read.
pub(crate) fn read_second(draft: &Draft, bind: IpAddr, first: &str) -> Result<Option<String>, ConfigError> {
    let (as_text, in_file) = ("second_cluster_secret", "second_cluster_secret_file");
    let error = |key: &str, rule: &str| Err(draft.error(key, rule));
    let text = draft
        .cluster
        .second_cluster_secret
        .clone()
        .filter(|text| !text.is_empty());
    let (key, secret) = match (text, &draft.cluster.second_cluster_secret_file) {
        (None, None) => return Ok(None),
        (Some(secret), None) => (as_text, secret),
        (None, Some(path)) => (in_file, from_file(draft, in_file, path)?),
        (Some(_), Some(_)) => {
            return error(
                in_file,
                "is given beside second_cluster_secret, want only one of the two",
            );
        }
    };
    match weakness(&secret) {
        _ if first.is_empty() => error(key, "needs a cluster_secret"),
        Some(weakness) if !bind.is_loopback() => error(key, &weakness),
        _ => Ok(Some(secret)),
    }
}

/// Reads the secret in the file at `path`, which the setting `key` names.
pub(super) fn from_file(draft: &Draft, key: &str, path: &str) -> Result<String, ConfigError> {
    let rule = match saved_file::read_secret(Path::new(path)) {
        Ok(secret) if !secret.is_empty() => return Ok(secret),
        Ok(_) => format!("the file {path} has no text"),
        Err(error) => format!("cannot read the file {path}: {}", error.cause),
    };
    Err(draft.error(key, rule))
}

/// Says why a secret can be guessed, without showing it.
pub(crate) fn weakness(secret: &str) -> Option<String> {
    let length = secret.chars().count();
    let variety = secret.chars().collect::<BTreeSet<_>>().len();
    (length < LENGTH || variety < VARIETY).then(|| {
        format!(
            "can be guessed: it has {length} characters, {variety} of them different, want at least {LENGTH} and \
             {VARIETY}, such as the output of `openssl rand -hex 32`"
        )
    })
}

#[cfg(test)]
mod tests {
    use super::super::defaults_and_checks::config;
    use super::super::keys::Setting;
    use super::super::{Config, ConfigError};
    use super::*;

    const SECRET: &str = "correct horse battery";
    const MEMBERS: &str = "127.0.0.1:8848,127.0.0.1:8858";

    fn draft(settings: &[(&str, &str)]) -> Draft {
        let mut draft = Draft::defaults().unwrap();
        for (key, text) in settings {
            let setting = Setting {
                key: (*key).into(),
                text: (*text).into(),
                source_name: "test".into(),
            };
            draft.set(&setting).unwrap();
        }
        draft
    }

    fn load(settings: &[(&str, &str)]) -> Result<Config, ConfigError> {
        config(draft(settings))
    }

    fn error(settings: &[(&str, &str)]) -> String {
        let error = load(settings).err();
        error.map(|error| error.to_string()).unwrap_or_default()
    }

    fn exposed(secret: &str) -> [(&str, &str); 4] {
        let bind = ("bind", "0.0.0.0");
        [
            bind,
            ("members", MEMBERS),
            ("advertise", "127.0.0.1:8848"),
            ("cluster_secret", secret),
        ]
    }

    #[test]
    fn the_second_secret_must_be_as_good_as_the_first() {
        let with = |second| [&exposed(SECRET)[..], &[("second_cluster_secret", second)]].concat();
        assert!(error(&with("a")).starts_with("second_cluster_secret (test): can be guessed"));
        assert_eq!(load(&with("")).unwrap().second_cluster_secret, None);
    }

    #[test]
    fn certificates_replace_the_secret_only_where_nobody_gets_in_without_one() {
        let files = [
            ("peer_certificate", "a"),
            ("peer_key", "b"),
            ("peer_authority", "c"),
        ];
        let with = |files, mode| error(&[&exposed("")[..], files, &[("peer_tls", mode)]].concat());
        assert_eq!(with(&files[..], "required"), "");
        assert!(with(&files[..], "used").contains("is required"));
        assert!(with(&files[..2], "required").contains("is required"));
    }

    #[test]
    fn a_secret_that_can_be_guessed_is_refused_where_others_reach_the_peer_port() {
        for secret in ["a", "fifteen letters", "aaaaaaaaaaaaaaaaaaaaaaaa"] {
            let text = error(&exposed(secret));
            assert!(
                text.starts_with("cluster_secret (test): can be guessed: "),
                "{text}"
            );
            assert!(secret.len() == 1 || !text.contains(secret), "{text}");
        }
        assert_eq!(load(&exposed(SECRET)).unwrap().notes, [""; 0]);
        assert!(load(&[("members", MEMBERS), ("cluster_secret", "a")]).is_ok());
    }

    #[test]
    fn a_secret_file_counts_more_than_the_identity_of_a_nacos_server() {
        let file = tempfile::NamedTempFile::new().unwrap();
        std::fs::write(file.path(), SECRET).unwrap();
        let path = ("cluster_secret_file", file.path().to_str().unwrap());
        let mut draft = draft(&[("members", MEMBERS), path, ("cluster_secret", "identity")]);
        draft.has_nacos_secret = true;
        assert_eq!(config(draft).unwrap().cluster_secret, SECRET);
    }

    #[test]
    fn the_secret_may_be_in_a_file() {
        let file = tempfile::NamedTempFile::new().unwrap();
        let path = file.path().to_str().unwrap();
        let in_file = ("cluster_secret_file", path);
        let text = error(&[("members", MEMBERS), in_file]);
        assert_eq!(
            text,
            format!("cluster_secret_file (test): the file {path} has no text")
        );
        std::fs::write(path, format!("{SECRET}\n")).unwrap();
        assert_eq!(
            load(&[("members", MEMBERS), in_file]).unwrap().cluster_secret,
            SECRET
        );
        std::fs::write(path, format!("\u{feff}{SECRET} \r\n")).unwrap();
        assert_eq!(
            load(&[("members", MEMBERS), in_file]).unwrap().cluster_secret,
            SECRET
        );
        let text = error(&[("members", MEMBERS), in_file, ("cluster_secret", SECRET)]);
        assert!(text.contains("is given beside cluster_secret"), "{text}");
        let text = error(&[("members", MEMBERS), ("cluster_secret_file", "/nowhere/secret")]);
        assert!(text.contains("cannot read the file /nowhere/secret"), "{text}");
    }

    #[test]
    fn a_published_secret_is_used_with_a_warning() {
        for secret in [
            "ThisIsMyCustomSecretKey012345678",
            "VGhpc0lzTXlDdXN0b21TZWNyZXRLZXkwMTIzNDU2Nzg=",
            "your_identity_value",
            "eW91cl9pZGVudGl0eV92YWx1ZQ==",
        ] {
            let config = load(&exposed(secret)).unwrap();
            assert_eq!(config.cluster_secret, secret);
            assert!(
                config
                    .warnings
                    .concat()
                    .starts_with("cluster_secret is a well-known")
            );
            let rotating = load(&[&exposed(SECRET)[..], &[("second_cluster_secret", secret)]].concat());
            assert_eq!(rotating.unwrap().well_known_secrets(), ["second_cluster_secret"]);
            assert!(load(&[("cluster_secret", secret)]).unwrap().warnings.is_empty());
        }
    }
}
