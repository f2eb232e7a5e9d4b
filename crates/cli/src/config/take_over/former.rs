//! A running Nacos server as the source of an import.

use std::path::Path;

use rollcall_consensus::parts::configurations::Attributes;
use rollcall_domain::configs::draft;
use rollcall_domain::import::protocol::{Options, Origin, Policy};
use rollcall_domain::import::{Item, broken_rule};
use rollcall_outbound::nacos::{AdminClient, ConfigName, Login, NacosError};
use rollcall_platform::files::saved_file;
use rollcall_settings::tls::CommandTls;
use smol_str::SmolStr;

use super::encrypted::ClientPort;
use crate::config::import::ImportError;
use crate::config::server::RETRY;

/// Where to take configurations from, and how.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Source {
    /// Address of the Nacos server, such as `http://10.0.0.1:8848/nacos`.
    pub url: String,
    /// User and file with the password.
    pub login: Option<(String, String)>,
    /// Replace also texts that were changed here.
    pub overwrites: bool,
    /// Only say what differs.
    pub is_check: bool,
}

impl Source {
    pub(crate) fn options(&self) -> Options {
        Options {
            policy: if self.overwrites {
                Policy::Overwrite
            } else {
                Policy::Update
            },
            origin: Some(Origin::Server),
            check: self.is_check,
        }
    }
}

/// The main port and the gRPC port of the server.
pub(crate) struct Former {
    pub(crate) admin: AdminClient,
    client_port: ClientPort,
}

/// Why one configuration cannot be read.
pub(crate) enum Unavailable {
    /// The reason lies in the configuration.
    Item(String),
    /// The server fails.
    Server(ImportError),
}

impl From<NacosError> for Unavailable {
    fn from(error: NacosError) -> Self {
        match error.is_refusal() {
            true => Unavailable::Item(error.to_string()),
            false => Unavailable::Server(error.into()),
        }
    }
}

impl Former {
    /// Finds the context path and the version of the server, and logs in.
    pub(crate) async fn connect(source: &Source, tls: &CommandTls) -> Result<Self, ImportError> {
        let login = match &source.login {
            Some((user, file)) => Some(Login {
                user: user.clone(),
                password: saved_file::read_secret(Path::new(file))?,
            }),
            None => None,
        };
        let admin = AdminClient::new(&source.url, login, tls)?.with_patience(RETRY.patience);
        let client_port = ClientPort::new(admin.address(), admin.token().await?);
        Ok(Former { admin, client_port })
    }

    /// Reads a configuration and its author. `None` if it is gone.
    pub(crate) async fn read(
        &self,
        name: &ConfigName,
    ) -> Result<Option<(Item, Option<String>)>, Unavailable> {
        draft::key(&name.namespace, &name.group, &name.data_id)
            .map_err(|refusal| Unavailable::Item(broken_rule(&refusal)))?;
        let Some(mut found) = self.admin.configuration(name).await? else {
            return Ok(None);
        };
        let is_decrypted = found.is_decrypted(&name.data_id);
        let mut content = found
            .content
            .take()
            .ok_or_else(|| Unavailable::Item("the server lists it, and gives no content".into()))?;
        let mut key = found.encrypted_data_key.take();
        if is_decrypted {
            let refused = |cause: &dyn std::fmt::Display| {
                Unavailable::Item(format!(
                    "the server sends it decrypted, and it must not be stored so. Its encrypted form cannot be read as by clients: \
                     {cause}. Import a dump of the database, which has that form"
                ))
            };
            let stored = self
                .client_port
                .query(name)
                .await
                .map_err(|cause| refused(&cause))?;
            if !found
                .stores(stored.content())
                .unwrap_or(stored.content() != content)
            {
                return Err(refused(
                    &"clients get another content than the one that is stored",
                ));
            }
            (content, key) = (
                stored.content().into(),
                stored.encrypted_data_key().map(Into::into).or(key),
            );
        }
        let text = |text: Option<String>| text.map(SmolStr::from);
        let item = Item {
            namespace: name.namespace.clone(),
            group: name.group.clone(),
            data_id: name.data_id.clone(),
            content,
            attributes: Attributes {
                kind: text(found.r#type),
                // A publication without these two would keep the former values.
                app: Some(found.app_name.unwrap_or_default().into()),
                tags: Some(found.config_tags.unwrap_or_default().into()),
                description: text(found.desc),
                purpose: text(found.r#use),
                effect: text(found.effect),
                schema: text(found.schema),
                encrypted_key: text(key),
            },
        };
        Ok(Some((item, found.create_user)))
    }
}
