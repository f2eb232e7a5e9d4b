//! The table of the paths below `/rollcall` that are older than the native API.

use rollcall_node::Surface;
use rollcall_wire::api_version::Api::{V1, V3};

use crate::http::cluster::connections;
use crate::http::naming::service;
use crate::http::request::verb_and_subject::{
    ANY_CONFIGURATIONS, CLUSTER, CONFIGURATION, CONFIGURATIONS, OPERATE, READ, SERVICE, SERVICE_OR_ALL,
    SERVICE_OR_NAMESPACE, USERS, WRITE,
};
use crate::http::route::{Route, route};
use crate::http::{configs, rollcall};

/// Paths that only Rollcall has. They are outside the context path.
#[rustfmt::skip]
pub(crate) static OWN_PATHS: &[Route] = &[
    process!(V1, "/rollcall/state", GET(READ CLUSTER) rollcall::state::GET),
    operators!(V1, "/rollcall/rows", GET(READ SERVICE) rollcall::rows::LIST),
    process!(V1, "/rollcall/owner", GET(READ SERVICE) rollcall::rows::OWNER),
    operators!(V1, "/rollcall/subscribers", GET(READ CLUSTER) service::subscribers::HERE),
    process!(V1, "/rollcall/evenOut", POST(OPERATE CLUSTER) connections::moving::EVEN_OUT_HERE),
    process!(V1, "/rollcall/digests", GET(READ CLUSTER) rollcall::digests::GET),
    process!(V1, "/rollcall/repairs", GET(READ CLUSTER) rollcall::digests::REPAIRS),
    process!(V1, "/rollcall/agreement", GET(READ CLUSTER) rollcall::digests::AGREEMENT),
    process!(V1, "/rollcall/store",
        GET(READ CLUSTER) rollcall::store::GET,
        DELETE(OPERATE CLUSTER) rollcall::store::REMOVE),
    operators!(V1, "/rollcall/backup",
        GET(OPERATE USERS) rollcall::backup::SAVE,
        POST(OPERATE USERS) rollcall::backup::RESTORE),
    operators!(V1, "/rollcall/configurationListeners", GET(READ CLUSTER) configs::listeners::HERE),
    operators!(V3, "/rollcall/configurations/gray", GET(READ CONFIGURATIONS) configs::gray::LIST),
    operators!(V3, "/rollcall/configurations/promote", POST(WRITE CONFIGURATION) configs::gray::PROMOTE),
    operators!(V3, "/rollcall/configurations/undo", POST(WRITE CONFIGURATION) configs::history::UNDO),
    operators!(V3, "/rollcall/configurations/import", POST(WRITE ANY_CONFIGURATIONS) configs::transfer::batch::POST),
    operators!(V1, "/rollcall/configurations/complete", POST(OPERATE CLUSTER) configs::transfer::COMPLETE),
    operators!(V1, "/rollcall/quarantine",
        GET(READ CLUSTER) rollcall::quarantine::LIST,
        POST(OPERATE SERVICE) rollcall::quarantine::SET,
        DELETE(OPERATE SERVICE) rollcall::quarantine::LIFT),
    operators!(V1, "/rollcall/emptyPushGuard",
        GET(READ SERVICE_OR_ALL) rollcall::empty_list_guard::GET,
        PUT(OPERATE SERVICE_OR_NAMESPACE) rollcall::empty_list_guard::SET,
        DELETE(OPERATE SERVICE_OR_NAMESPACE) rollcall::empty_list_guard::END),
    process!(V1, "/rollcall/users",
        GET(READ USERS) rollcall::users::LIST,
        POST(OPERATE USERS) rollcall::users::ADD,
        PUT(OPERATE USERS) rollcall::users::CHANGE,
        DELETE(OPERATE USERS) rollcall::users::REMOVE),
    process!(V1, "/rollcall/roles",
        GET(READ USERS) rollcall::rights::ROLES,
        POST(OPERATE USERS) rollcall::rights::GIVE_ROLE,
        DELETE(OPERATE USERS) rollcall::rights::TAKE_ROLE),
    process!(V1, "/rollcall/rights",
        GET(READ USERS) rollcall::rights::LIST,
        POST(OPERATE USERS) rollcall::rights::ADD,
        DELETE(OPERATE USERS) rollcall::rights::REMOVE),
    process!(V1, "/rollcall/whoCan", GET(READ USERS) rollcall::rights::WHO_CAN),
    process!(V1, "/rollcall/tokens",
        GET(READ USERS) rollcall::tokens::LIST,
        POST(OPERATE USERS) rollcall::tokens::ADD,
        DELETE(OPERATE USERS) rollcall::tokens::REMOVE),
    process!(V1, "/rollcall/tokenKey", POST(OPERATE USERS) rollcall::tokens::ROTATE_KEY),
    process!(V1, "/rollcall/audit", GET(READ USERS) rollcall::audit::LIST),
];
