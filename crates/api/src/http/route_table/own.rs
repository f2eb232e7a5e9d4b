//! The table of the paths below `/rollcall` that are older than the native API.

use rollcall_node::Surface;
use rollcall_wire::api_version::Api::{V1, V3};

use crate::http::cluster::connections;
use crate::http::naming::service;
use crate::http::request::route_class::ADMIN;
use crate::http::request::verb_and_subject::{
    ANY_CONFIGURATIONS, AUDIT_LOG, CLUSTER, CONFIGURATION, CONFIGURATIONS, OPERATE, READ, SERVICE,
    SERVICE_OR_ALL, SERVICE_OR_NAMESPACE, USERS, WRITE,
};
use crate::http::route::{Route, route};
use crate::http::{configs, rollcall};

/// Paths that only Rollcall has. They are outside the context path.
#[rustfmt::skip]
pub(crate) static OWN_PATHS: &[Route] = &[
    process!(V1, "/rollcall/state", GET(ADMIN READ CLUSTER) rollcall::state::GET),
    operators!(V1, "/rollcall/rows", GET(ADMIN READ SERVICE) rollcall::rows::LIST),
    process!(V1, "/rollcall/owner", GET(ADMIN READ SERVICE) rollcall::rows::OWNER),
    operators!(V1, "/rollcall/subscribers", GET(ADMIN READ CLUSTER) service::subscribers::HERE),
    process!(V1, "/rollcall/evenOut", POST(ADMIN OPERATE CLUSTER) connections::moving::EVEN_OUT_HERE),
    process!(V1, "/rollcall/digests", GET(ADMIN READ CLUSTER) rollcall::digests::GET),
    process!(V1, "/rollcall/repairs", GET(ADMIN READ CLUSTER) rollcall::digests::REPAIRS),
    process!(V1, "/rollcall/agreement", GET(ADMIN READ CLUSTER) rollcall::digests::AGREEMENT),
    process!(V1, "/rollcall/store",
        GET(ADMIN READ CLUSTER) rollcall::store::GET,
        DELETE(ADMIN OPERATE CLUSTER) rollcall::store::REMOVE),
    operators!(V1, "/rollcall/backup",
        GET(ADMIN OPERATE USERS) rollcall::backup::SAVE,
        POST(ADMIN OPERATE USERS) rollcall::backup::RESTORE),
    operators!(V1, "/rollcall/configurationListeners", GET(ADMIN READ CLUSTER) configs::listeners::HERE),
    operators!(V3, "/rollcall/configurations/gray", GET(ADMIN READ CONFIGURATIONS) configs::gray::LIST),
    operators!(V3, "/rollcall/configurations/promote", POST(ADMIN WRITE CONFIGURATION) configs::gray::PROMOTE),
    operators!(V3, "/rollcall/configurations/undo", POST(ADMIN WRITE CONFIGURATION) configs::history::UNDO),
    operators!(V3, "/rollcall/configurations/import", POST(ADMIN WRITE ANY_CONFIGURATIONS) configs::transfer::batch::POST),
    operators!(V1, "/rollcall/configurations/complete", POST(ADMIN OPERATE CLUSTER) configs::transfer::COMPLETE),
    operators!(V1, "/rollcall/quarantine",
        GET(ADMIN READ CLUSTER) rollcall::quarantine::LIST,
        POST(ADMIN OPERATE SERVICE) rollcall::quarantine::SET,
        DELETE(ADMIN OPERATE SERVICE) rollcall::quarantine::LIFT),
    operators!(V1, "/rollcall/emptyPushGuard",
        GET(ADMIN READ SERVICE_OR_ALL) rollcall::empty_list_guard::GET,
        PUT(ADMIN OPERATE SERVICE_OR_NAMESPACE) rollcall::empty_list_guard::SET,
        DELETE(ADMIN OPERATE SERVICE_OR_NAMESPACE) rollcall::empty_list_guard::END),
    process!(V1, "/rollcall/users",
        GET(ADMIN READ USERS) rollcall::users::LIST,
        POST(ADMIN OPERATE USERS) rollcall::users::ADD,
        PUT(ADMIN OPERATE USERS) rollcall::users::CHANGE,
        DELETE(ADMIN OPERATE USERS) rollcall::users::REMOVE),
    process!(V1, "/rollcall/roles",
        GET(ADMIN READ USERS) rollcall::rights::ROLES,
        POST(ADMIN OPERATE USERS) rollcall::rights::GIVE_ROLE,
        DELETE(ADMIN OPERATE USERS) rollcall::rights::TAKE_ROLE),
    process!(V1, "/rollcall/rights",
        GET(ADMIN READ USERS) rollcall::rights::LIST,
        POST(ADMIN OPERATE USERS) rollcall::rights::ADD,
        DELETE(ADMIN OPERATE USERS) rollcall::rights::REMOVE),
    process!(V1, "/rollcall/whoCan", GET(ADMIN READ USERS) rollcall::rights::WHO_CAN),
    process!(V1, "/rollcall/tokens",
        GET(ADMIN READ USERS) rollcall::tokens::LIST,
        POST(ADMIN OPERATE USERS) rollcall::tokens::ADD,
        DELETE(ADMIN OPERATE USERS) rollcall::tokens::REMOVE),
    process!(V1, "/rollcall/tokenKey", POST(ADMIN OPERATE USERS) rollcall::tokens::ROTATE_KEY),
    process!(V1, "/rollcall/audit", GET(ADMIN READ AUDIT_LOG) rollcall::audit::LIST),
];
