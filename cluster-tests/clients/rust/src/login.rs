//! Runs the commands of the tests of logins. `clients/README.md` lists them.

use std::collections::HashMap;
use std::sync::Arc;

use anyhow::{Context, Result, bail};
use nacos_sdk::api::config::{ConfigService, ConfigServiceBuilder};
use nacos_sdk::api::naming::{NamingService, NamingServiceBuilder};
use nacos_sdk::api::props::ClientProps;

use crate::configurations::{Heard, publish, text_of};
use crate::sdk::{GROUP, Seen, instance};

/// Answers each line of standard input. Blocks only the main thread, where no task of the client runs.
pub async fn obey(servers: &str) -> Result<()> {
    let server = servers.split(',').next().context("no server")?;
    let mut sessions = HashMap::new();
    for line in std::io::stdin().lines() {
        let answer = match line?.split(' ').collect::<Vec<_>>().as_slice() {
            ["connect", name, namespace, credentials @ ..] => {
                let session = Session::connect(server, namespace, credentials).await?;
                sessions.insert(name.to_string(), session);
                Ok(String::new())
            }
            [verb, name, arguments @ ..] => {
                let session = sessions.get_mut(*name).context("no such session")?;
                session.run(verb, name, arguments).await
            }
            other => bail!("no command: {other:?}"),
        };
        match answer {
            Ok(text) => println!("done {text}"),
            Err(error) => println!("error {error:#}"),
        }
    }
    Ok(())
}

struct Session {
    naming: NamingService,
    configurations: ConfigService,
    seen: Option<Seen>,
    heard: Arc<Heard>,
}

impl Session {
    async fn connect(server: &str, namespace: &str, credentials: &[&str]) -> Result<Self> {
        let props = ClientProps::new().server_addr(server).namespace(namespace);
        let (naming, configurations) = if let &[user, password] = credentials {
            let props = props.auth_username(user).auth_password(password);
            (
                NamingServiceBuilder::new(props.clone()).enable_auth_plugin_http(),
                ConfigServiceBuilder::new(props).enable_auth_plugin_http(),
            )
        } else {
            (
                NamingServiceBuilder::new(props.clone()),
                ConfigServiceBuilder::new(props),
            )
        };
        Ok(Session {
            naming: naming.build().await?,
            configurations: configurations.build().await?,
            seen: None,
            heard: Arc::default(),
        })
    }

    async fn run(&mut self, verb: &str, name: &str, arguments: &[&str]) -> Result<String> {
        let (naming, configurations) = (&self.naming, &self.configurations);
        match (verb, arguments) {
            ("register", &[service]) => {
                let one = instance("10.9.0.1", 8080);
                naming.register_instance(service.into(), None, one).await?;
            }
            ("subscribe", []) => self.seen = Some(Seen::subscribe(naming, name).await?),
            ("seen", []) => return Ok(self.seen.as_ref().context("no subscriber")?.addresses().join(" ")),
            ("publish", [data_id, text]) => publish(configurations, data_id, text).await?,
            ("read", []) => return Ok(text_of(configurations, name).await?.unwrap_or_default()),
            ("listen", []) => {
                let heard = self.heard.clone();
                configurations
                    .add_listener(name.into(), GROUP.into(), heard)
                    .await?;
            }
            ("heard", []) => return Ok(self.heard.texts().join(" ")),
            _ => bail!("unknown command {verb}"),
        }
        Ok(String::new())
    }
}
