//! The HTTP service: the application, and the settings and metrics of its requests.

use std::fmt::Debug;
use std::sync::Arc;

use axum::body::Body;
use bytes::Bytes;
use futures_util::future::BoxFuture;
use http::Response;
use http::request::Parts;
use rollcall_api_types::endpoint::PREFIX;
use rollcall_app::application::Application;
use rollcall_app::auth::Users;
use rollcall_app::callers::request_record::RequestRecord;
use rollcall_app::configs::Configurations;
use rollcall_app::request::Sender;
use rollcall_node::Login;
use rollcall_node::rights::Identity;
use rollcall_platform::log::levels::LogLevels;
use rollcall_platform::opaque_arc::OpaqueArc;
use rollcall_runtime::executor::Executor;

use crate::http::request::cors_and_csrf::BrowserPolicy;
use crate::http::request::error::HttpError;
use crate::http::request::name_and_metadata_checks::Checked;
use crate::http::request::params::Params;
use crate::http::request_metrics::HttpCalls;
use crate::list_compression::ListCompression;
use crate::status_codes::HttpFailure;

/// The HTTP service. Clones are cheap.
#[derive(Clone)]
pub struct HttpApp {
    service: OpaqueArc<Service>,
    entrance: Entrance,
}

/// The port through which requests come.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Entrance {
    /// The main port or the gRPC port, with all paths.
    Clients,
    /// The port for consoles. It has only their paths, below a context path of its own.
    Consoles,
}

struct Service {
    application: Application,
    settings: HttpSettings,
    calls: Arc<HttpCalls>,
    compression: Arc<ListCompression>,
}

/// Settings of the HTTP service.
#[derive(Clone, Debug)]
pub struct HttpSettings {
    /// Path before all paths of the protocol, such as `/nacos`; empty for none.
    pub context_path: String,
    /// Path before all paths on the port for consoles.
    pub console_context_path: String,
    /// True when the web console is served.
    pub has_web_console: bool,
    /// Largest body, in bytes.
    pub body_limit: usize,
    /// Largest sum of the lengths of all metadata keys and values.
    pub metadata_limit: usize,
    /// Name of the cluster.
    pub cluster_name: String,
    /// Main port, for tools that ask for it.
    pub main_port: u16,
    /// Levels of the log.
    pub log_levels: Arc<LogLevels>,
    /// What web pages may do.
    pub browser_rules: BrowserPolicy,
    /// What serves the paths below `/rollcall/v1/`.
    pub native_api: Option<&'static dyn NativeApi>,
}

/// The entry to the native API, which a crate above this one serves.
pub trait NativeApi: Debug + Sync {
    /// The response to a request for the native `path`, and the path of its row for metrics.
    fn answer<'a>(
        &self,
        app: &'a HttpApp,
        path: &'a str,
        parts: &'a Parts,
        body: Box<dyn UnreadBody + 'a>,
        record: &'a mut RequestRecord<'_>,
    ) -> BoxFuture<'a, (Option<&'static str>, Response<Body>)>;

    /// The response to a request that no handler has answered.
    fn failure(&self, error: HttpError) -> Response<Body>;
}

/// The body of a native request. It is read only after admission control.
pub trait UnreadBody: Send {
    /// As [`HttpApp::read_body`].
    fn read<'a>(self: Box<Self>, app: &'a HttpApp, growth: usize) -> BoxFuture<'a, Result<Bytes, HttpError>>
    where
        Self: 'a;

    /// Reads it without keeping it, for a short time.
    fn discard<'a>(self: Box<Self>) -> BoxFuture<'a, ()>
    where
        Self: 'a;
}

impl HttpApp {
    /// Creates the HTTP service.
    pub fn new(application: Application, settings: HttpSettings) -> Self {
        Self::with_compression(application, settings, None)
    }

    /// Does the same with a value of the setting `compress_lists`. The gRPC services beside this one follow it too.
    pub fn with_compression(
        application: Application,
        settings: HttpSettings,
        compresses_lists: Option<bool>,
    ) -> Self {
        let sources = application.executor().sources();
        HttpApp {
            service: OpaqueArc::new(Service {
                calls: HttpCalls::start(sources),
                compression: ListCompression::start(compresses_lists, application.executor()),
                application,
                settings,
            }),
            entrance: Entrance::Clients,
        }
    }

    /// The same service for the port for consoles.
    pub fn for_consoles(&self) -> Self {
        HttpApp {
            entrance: Entrance::Consoles,
            ..self.clone()
        }
    }

    /// The port through which requests come.
    pub fn entrance(&self) -> Entrance {
        self.entrance
    }

    /// The node with all its features.
    pub fn application(&self) -> &Application {
        &self.service.application
    }

    /// The node and the executor of its actions.
    pub fn exec(&self) -> &Executor {
        self.application().executor()
    }

    /// The configurations of applications.
    pub fn configurations(&self) -> &Configurations {
        self.application().configurations()
    }

    /// The users.
    pub fn users(&self) -> &Users {
        self.application().users()
    }

    /// Metrics of requests.
    pub(super) fn calls(&self) -> &HttpCalls {
        &self.service.calls
    }

    /// The rule for long lists.
    pub(crate) fn compression(&self) -> &Arc<ListCompression> {
        &self.service.compression
    }

    /// The settings.
    pub fn settings(&self) -> &HttpSettings {
        &self.service.settings
    }

    /// Checks names, addresses, port and metadata in the parameters.
    ///
    /// # Errors
    /// As [`Params::check`].
    pub fn check(&self, params: &Params) -> Result<Checked, HttpFailure> {
        params.check(self.settings().metadata_limit)
    }

    /// Path before all paths of the protocol; empty for none.
    pub fn context_path(&self) -> &str {
        match self.entrance {
            Entrance::Clients => &self.settings().context_path,
            Entrance::Consoles => &self.settings().console_context_path,
        }
    }

    /// The native API, and its path that `path` means, at the root or below the context path.
    pub(super) fn native_path<'a>(&self, path: &'a str) -> Option<(&'static dyn NativeApi, &'a str)> {
        let paths = [Some(path), path.strip_prefix(self.context_path())];
        let path = paths.into_iter().flatten().find(|path| path.starts_with(PREFIX));
        self.settings().native_api.zip(path)
    }

    /// True when `auth_console_api` asks for a login on the routes for consoles, the native API among them.
    pub fn consoles_need_login(&self) -> bool {
        self.users().settings.closed_classes.console
    }

    /// True when `identity` proves nothing, and clients are served all the same.
    pub fn serves_without_account(&self, identity: &Identity) -> bool {
        let rights = self.exec().node().rights();
        rights.login() != Login::On
            && *identity != Identity::SetupSecret
            && rights.scope_with_login(identity, self.exec().now()).is_err()
    }

    /// True when this sender may operate without credentials, because it is on this machine, and no other one reaches the node.
    pub fn is_open_to(&self, sender: &Sender) -> bool {
        self.settings().browser_rules.checks_hosts && !sender.is_forwarded && !self.consoles_need_login()
    }

    /// The build of the web console; `None` when this node serves none.
    pub fn console_build(&self) -> Option<&'static str> {
        rollcall_console::build().filter(|_| self.settings().has_web_console)
    }
}
