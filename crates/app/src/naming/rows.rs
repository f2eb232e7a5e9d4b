//! Walks through the rows of a service, hidden ones included.

use std::ops::ControlFlow;

use rollcall_api_types::naming::{InstanceCounts, InstanceStatus};
use rollcall_core::registry::{RowCounts, Service};
use rollcall_core::{Instance, Registry, ServiceKey};

/// What rows sort by.
pub(super) fn order(instance: &Instance) -> (&str, u16, &str) {
    (&instance.ip, instance.port, &instance.cluster)
}

pub(super) fn state_of(instance: &Instance, is_hidden: bool) -> InstanceStatus {
    match (is_hidden, instance.enabled, instance.healthy) {
        (true, _, _) => InstanceStatus::Quarantined,
        (false, false, _) => InstanceStatus::Disabled,
        (false, true, false) => InstanceStatus::Unhealthy,
        (false, true, true) => InstanceStatus::Healthy,
    }
}

/// Calls `visit` with the effective values and the state of each row, in order, until it breaks.
pub(super) fn try_each<B>(
    service: &Service,
    mut visit: impl FnMut(&Instance, InstanceStatus) -> ControlFlow<B>,
) -> ControlFlow<B> {
    let (hidden, view) = service.hidden_and_listed();
    let mut hidden = hidden.iter().peekable();
    for listed in view.instances() {
        while let Some(instance) = hidden.next_if(|hidden| order(hidden) < order(listed)) {
            visit(instance, InstanceStatus::Quarantined)?;
        }
        visit(listed, state_of(listed, false))?;
    }
    hidden.try_for_each(|instance| visit(instance, InstanceStatus::Quarantined))
}

/// Calls `visit` with the effective values and the state of each row, in order.
pub(super) fn each(service: &Service, mut visit: impl FnMut(&Instance, InstanceStatus)) {
    let _: ControlFlow<()> = try_each(service, |instance, state| {
        visit(instance, state);
        ControlFlow::Continue(())
    });
}

/// The number of rows that [`each`] visits.
pub(super) fn count(service: &Service) -> usize {
    let (hidden, view) = service.hidden_and_listed();
    hidden.len() + view.len()
}

pub(crate) fn counts_of(rows: RowCounts) -> InstanceCounts {
    InstanceCounts {
        total: rows.total(),
        healthy: rows.healthy,
        unhealthy: rows.unhealthy,
        disabled: rows.disabled,
        quarantined: rows.quarantined,
        weightless: rows.weightless,
    }
}

/// True when a service has an instance, in whatever state.
pub(super) fn has_instances(registry: &Registry, service: &ServiceKey) -> bool {
    registry
        .service(service)
        .is_some_and(|found| found.status().rows.total() > 0)
}
