//! What the machine knows of the member that runs it.

use rollcall_core::{Instance, Registry, RowKey, ServiceKey};

/// The member that runs a machine.
pub trait Member {
    /// Its registry.
    fn registry(&self) -> &Registry;

    /// A number that changes when any role may have changed. Members that agree on all roles have the same number.
    fn view(&self) -> u64;

    /// Its role for a service.
    fn role(&self, service: &ServiceKey) -> Option<Role>;

    /// False while it leaves all exports to other members, whatever its role. A change must also change [`Member::view`].
    fn exports(&self) -> bool {
        true
    }

    /// Why it does not take an instance of Nacos. `is_new` is false for a change of a mirrored row.
    fn refusal(&self, service: &ServiceKey, instance: &Instance, is_new: bool) -> Option<String>;

    /// Whether a row is disabled by an [`Action::Follow`](crate::Action::Follow) of any member.
    fn is_disabled_by_nacos(&self, service: &ServiceKey, row: &RowKey) -> bool;
}

/// What a member does for a service.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Role {
    /// Imports, and exports the first copy.
    Owner,
    /// Exports the second copy.
    Deputy,
    /// Does both, because no other member serves.
    Sole,
}

impl Role {
    /// The role of `me` among the members that serve, in the order of their rank for the service.
    pub fn among<M: PartialEq>(me: &M, mut ranked: impl Iterator<Item = M>) -> Option<Role> {
        match (ranked.next()?, ranked.next()) {
            (first, None) if first == *me => Some(Role::Sole),
            (first, _) if first == *me => Some(Role::Owner),
            (_, second) => (second? == *me).then_some(Role::Deputy),
        }
    }

    /// The numbers of the copies that it exports.
    pub(crate) fn slots(self) -> &'static [usize] {
        match self {
            Role::Owner => &[0],
            Role::Deputy => &[1],
            Role::Sole => &[0, 1],
        }
    }
}
