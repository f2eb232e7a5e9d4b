//! For whom a route is meant, and which of these classes need a login while clients need none.

/// The callers for whom a route is meant. A call has the same class in every version of the API.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum ApiClass {
    /// Applications: what an SDK sends to register, discover, read, publish and listen.
    Client,
    /// Operators and their scripts.
    Administrator,
    /// Web consoles, and all callers of the native API.
    Console,
}

impl ApiClass {
    /// Name in the OpenAPI document.
    pub fn name(self) -> &'static str {
        match self {
            ApiClass::Client => "client",
            ApiClass::Administrator => "administrator",
            ApiClass::Console => "console",
        }
    }
}

/// The classes that need a login even if clients need none.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct ClosedClasses {
    /// The setting `auth_admin_api`.
    pub administrator: bool,
    /// The setting `auth_console_api`.
    pub console: bool,
}

impl ClosedClasses {
    /// True when the routes of `class` are closed.
    pub fn contains(self, class: ApiClass) -> bool {
        match class {
            ApiClass::Client => false,
            ApiClass::Administrator => self.administrator,
            ApiClass::Console => self.console,
        }
    }

    /// True when any class is closed.
    pub fn any(self) -> bool {
        self.administrator || self.console
    }
}
