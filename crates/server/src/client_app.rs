//! Makes the service of the ports for clients from the settings.

use std::sync::Arc;

use rollcall_api::grpc_or_http::{ClientApp, ClientLimits};
use rollcall_api::http::app::{HttpApp, HttpSettings};
use rollcall_api::http::request::cors_and_csrf::BrowserPolicy;
use rollcall_app::application::Application;
use rollcall_core::model::host_port::host;
use rollcall_platform::log::levels::LogLevels;
use rollcall_settings::{Config, TokenPlace};

pub(crate) fn client_app(
    config: &Config,
    application: &Application,
    log_levels: Arc<LogLevels>,
) -> ClientApp {
    let http = HttpApp::with_compression(
        application.clone(),
        HttpSettings {
            context_path: config.context_path.clone(),
            console_context_path: config
                .console
                .as_ref()
                .map_or_else(String::new, |c| c.context_path.clone()),
            body_limit: config.message_limit,
            metadata_limit: config.node.metadata_limit,
            cluster_name: config.node.cluster_name.clone(),
            main_port: config.port,
            log_levels,
            native_api: Some(&rollcall_api_native::Native),
            has_web_console: config.has_web_console,
            browser_rules: BrowserPolicy {
                origins: config.allowed_origins.clone(),
                own_host: host(&config.node.self_address).to_owned(),
                local_names: rollcall_os::host_names::in_hosts_file(),
                checks_hosts: config.operator_token == TokenPlace::NotNeeded,
            },
        },
        config.compresses_lists,
    );
    let limits = ClientLimits {
        message: config.message_limit,
        queue_length: config.queue_length,
        metadata: config.node.metadata_limit,
    };
    ClientApp::new(application.clone(), limits, http)
}
