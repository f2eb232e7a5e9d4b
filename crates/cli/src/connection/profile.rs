//! What `rollcall login` keeps: one private file for each cluster. It has tokens, but never a password.

use std::io::{self, Write};
use std::path::PathBuf;

use rollcall_api_types::Time;
use rollcall_os::environment::HOME_VARIABLE;
use rollcall_os::files::{directory_of, make_private_directory};
use rollcall_platform::files::new_file::NewFile;
use rollcall_platform::files::saved_file::{self, UnreadableFile};
use serde::{Deserialize, Serialize};

/// The profile of a command that names none.
pub(crate) const DEFAULT_PROFILE: &str = "default";

/// How to reach one cluster.
#[derive(Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub(crate) struct Profile {
    /// The URLs of the nodes.
    pub nodes: Vec<String>,
    /// The namespace of commands that name none.
    pub namespace: Option<String>,
    pub tls_authority: Option<String>,
    pub tls_certificate: Option<String>,
    pub tls_key: Option<String>,
    /// A token that cannot be renewed, such as a machine token.
    pub token: Option<String>,
    pub login: Option<Login>,
}

/// The tokens of a user.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Login {
    pub user: String,
    pub token: String,
    /// When half of the life of `token` is over, by the clock of this machine.
    pub renew_at: Time,
    /// Gets a new `token`. Machine tokens have none.
    pub refresh_token: Option<String>,
}

/// Why a profile cannot be used.
#[derive(Debug, thiserror::Error)]
pub(crate) enum ProfileError {
    #[error("{0:?} is no name of a profile, want 1 to 64 ASCII letters, digits, - and _")]
    Name(String),
    #[error("there is no place for profiles, set {} or XDG_CONFIG_HOME", HOME_VARIABLE)]
    NoHome,
    #[error("there is no profile {0}. Create it with `rollcall login --profile {0} --node URL`")]
    Missing(String),
    #[error(transparent)]
    Unreadable(UnreadableFile),
    /// The error of the parser may quote a token, so only its line is shown.
    #[error("{} is no profile, see its line {}. Remove it with `rollcall logout`, and log in again", .0.display(), .1)]
    Damaged(PathBuf, usize),
    #[error("cannot write {}: {}", .0.display(), .1)]
    Unwritable(PathBuf, io::Error),
}

/// The file of a profile. It need not exist.
#[derive(Clone, Debug)]
pub(crate) struct ProfileFile {
    pub name: String,
    pub path: PathBuf,
}

impl ProfileFile {
    /// The file below `XDG_CONFIG_HOME`, or else below `~/.config`.
    pub(crate) fn named(name: &str) -> Result<Self, ProfileError> {
        let is_plain = |c: char| c.is_ascii_alphanumeric() || matches!(c, '-' | '_');
        if !(1..=64).contains(&name.len()) || !name.chars().all(is_plain) {
            return Err(ProfileError::Name(name.into()));
        }
        let dir = |variable| {
            std::env::var_os(variable)
                .map(PathBuf::from)
                .filter(|dir| dir.is_absolute())
        };
        let home = dir("XDG_CONFIG_HOME").or_else(|| Some(dir(HOME_VARIABLE)?.join(".config")));
        Ok(ProfileFile {
            name: name.into(),
            path: home
                .ok_or(ProfileError::NoHome)?
                .join(format!("rollcall/{name}.toml")),
        })
    }

    /// The profile; `None` if there is no file, also if the directory is that of another user, as after `sudo -u`.
    pub(crate) fn read(&self) -> Result<Option<Profile>, ProfileError> {
        if !self.path.exists() {
            return Ok(None);
        }
        let text = saved_file::read(&self.path).map_err(ProfileError::Unreadable)?;
        toml::from_str(&text).map(Some).map_err(|error| {
            let before = error.span().and_then(|span| text.get(..span.start));
            ProfileError::Damaged(
                self.path.clone(),
                before.unwrap_or_default().matches('\n').count() + 1,
            )
        })
    }

    /// Replaces the file as a whole. Only this user can read it.
    pub(crate) fn write(&self, profile: &Profile) -> Result<(), ProfileError> {
        let write = || {
            make_private_directory(directory_of(&self.path))?;
            let mut file = NewFile::create(&self.path)?;
            file.write_all(toml::to_string(profile).map_err(io::Error::other)?.as_bytes())?;
            file.finish()
        };
        write().map_err(|error| ProfileError::Unwritable(self.path.clone(), error))
    }

    /// Removes the file. False if there was none.
    pub(crate) fn remove(&self) -> Result<bool, ProfileError> {
        match std::fs::remove_file(&self.path) {
            Ok(()) => Ok(true),
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(false),
            Err(error) => Err(ProfileError::Unwritable(self.path.clone(), error)),
        }
    }
}
