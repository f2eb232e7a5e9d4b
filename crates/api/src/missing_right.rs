//! Names the role or the permission that a refused call needs.

use rollcall_api_types::ErrorDetail;
use rollcall_node::rights::{AUDITOR, Access, access_of};
use rollcall_node::{Subject, Verb};

/// The right in words, such as `the role ROLE_ADMIN`, and as a code.
pub fn of(verb: Verb, subject: Subject<'_>) -> (String, ErrorDetail) {
    let resource = subject.to_string();
    let (action, role, permission) = match access_of(verb) {
        Access::Read => ("r", "ROLE_VIEWER", ErrorDetail::NeedsRead { resource }),
        Access::Write => ("w", "ROLE_OPERATOR", ErrorDetail::NeedsWrite { resource }),
    };
    let the_role = |role: &str| {
        (
            format!("the role {role}"),
            ErrorDetail::NeedsRole {
                role: role.to_owned(),
            },
        )
    };
    match subject {
        Subject::AuditLog => the_role(AUDITOR),
        _ if subject.is_for_administrators() => the_role("ROLE_ADMIN"),
        _ if verb == Verb::Operate => the_role(role),
        Subject::Service { .. }
        | Subject::Configuration { .. }
        | Subject::Secrets { .. }
        | Subject::AiResource { .. } => (format!("the permission {action} on {subject}"), permission),
        Subject::Services(_) | Subject::Configurations(_) => (
            format!("the permission {action} on what it names in {subject}"),
            permission,
        ),
        _ => the_role(role),
    }
}
