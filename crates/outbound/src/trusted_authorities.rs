//! The CAs of the machine and of one setting, for connections to servers outside the cluster.

use std::sync::Arc;
use std::time::Duration;

use rollcall_net::tls::files::TlsError;
use rollcall_net::tls::options::{CommandTls, File, Files};
use rollcall_net::tls::trust::command_config;
use rollcall_os::blocking_work::on_another_thread;
use rustls::ClientConfig;
use tokio::sync::Mutex;
use tokio::time::Instant;

/// Time after which the certificates are read again.
const CACHE_TTL: Duration = Duration::from_mins(1);

/// Reads CA certificates when they are needed, and follows changes of their files.
pub struct TrustedAuthorities {
    tls: CommandTls,
    read: Mutex<Option<(Instant, Arc<ClientConfig>)>>,
}

impl TrustedAuthorities {
    /// Reads no file yet.
    pub fn new(authority: Option<File>) -> Self {
        let files = Files {
            authority,
            ..Files::default()
        };
        TrustedAuthorities {
            tls: CommandTls {
                files,
                trusts_any_server: false,
            },
            read: Mutex::default(),
        }
    }

    /// Checks the file of the setting. Blocks.
    ///
    /// # Errors
    /// What is wrong with it.
    pub fn check(&self) -> Result<(), TlsError> {
        match self.tls.files.authority {
            Some(_) => command_config(&self.tls).map(drop),
            None => Ok(()),
        }
    }

    /// The configuration for a connection.
    ///
    /// # Errors
    /// What is wrong with the file.
    pub async fn config(&self) -> Result<Arc<ClientConfig>, TlsError> {
        let mut read = self.read.lock().await;
        if let Some((_, config)) = read.as_ref().filter(|(time, _)| time.elapsed() < CACHE_TTL) {
            return Ok(config.clone());
        }
        let tls = self.tls.clone();
        let config = Arc::new(on_another_thread(move || command_config(&tls)).await?);
        *read = Some((Instant::now(), config.clone()));
        Ok(config)
    }
}
