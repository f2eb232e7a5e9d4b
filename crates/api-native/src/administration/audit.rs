//! `audit`: the audit logs of all members.

use rollcall_api_types::Page;
use rollcall_api_types::administration::{AuditEntry, ListAudit};
use rollcall_app::cluster::audit_logs;
use rollcall_node::{Subject, Verb};

use crate::{Failure, Request, Row, row};

pub(super) fn rows() -> Vec<Row> {
    vec![row::<ListAudit, _>(Verb::Read, |_| Subject::AuditLog, list).in_every_state()]
}

async fn list(request: Request<ListAudit>) -> Result<Page<AuditEntry>, Failure> {
    Ok(audit_logs::page(request.app.application(), &request.sender, request.query).await?)
}
