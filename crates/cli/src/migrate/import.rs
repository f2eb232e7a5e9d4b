//! `rollcall migrate import`: brings all data of a Nacos server, and then reads them back and compares.

use std::collections::BTreeSet;

use rollcall_domain::import::dump::Record;
use rollcall_domain::import::protocol::{Options, Policy};

use super::comparison::{Comparison, Presence};
use super::findings::Findings;
use super::inventory::{Inventory, ListedService, for_all};
use super::services::{ServiceImport, has_settings};
use crate::config::import::pipeline::Pipeline;
use crate::config::import::present_accounts::PresentAccounts;
use crate::config::import::{ImportError, accounts, namespaces};
use crate::config::server::Server;
use crate::config::take_over::{self, Former};
use crate::exit_code::{FAILURE, SUCCESS};
use crate::invocation::Outcome;
use crate::output::Output;

struct Import<'a> {
    here: &'a Server,
    former: &'a Former,
    inventory: Inventory,
    options: Options,
    /// Configurations and persistent instances are left out.
    for_bridge: bool,
}

/// Runs the command.
pub(super) async fn run(
    here: &Server,
    former: &Former,
    options: Options,
    for_bridge: bool,
) -> Result<Outcome, ImportError> {
    let mut pipeline = match for_bridge {
        true => Pipeline::without_configurations(here, options),
        false => Pipeline::start(here, options).await?,
    };
    let inventory = Inventory::read(&former.admin).await?;
    let import = Import {
        here,
        former,
        inventory,
        options,
        for_bridge,
    };
    let ended = Box::pin(async {
        import.write(&mut pipeline).await?;
        import.compare().await
    });
    let comparison = match ended.await {
        Ok(comparison) => comparison,
        Err(error) => return pipeline.conclude(Err(error)).map(Outcome::from),
    };
    let (code, verdict) = match (pipeline.report.n_failed == 0 && comparison.is_equal(), for_bridge) {
        (true, false) => (SUCCESS, "All of these are here."),
        (true, true) => (
            SUCCESS,
            "All of these are here. `rollcall bridge start` brings configurations and instances.",
        ),
        (false, _) => (
            FAILURE,
            "Not all is here. Correct what has failed, and repeat; --overwrite replaces what differs.",
        ),
    };
    let (findings, problems) = (
        Findings::left_behind(&import.inventory),
        pipeline.report.problems(),
    );
    let gap = if problems.is_empty() { "" } else { "\n" };
    let output = Output::Text(format!("{findings}{problems}{gap}{comparison}\n{verdict}\n"));
    Ok(Outcome { output, code })
}

impl Import<'_> {
    /// The services of which there is something to bring.
    fn services(&self) -> std::vec::IntoIter<&ListedService> {
        let has_data = |it: &&ListedService| has_settings(&it.settings) || it.persistent().next().is_some();
        Vec::from_iter(self.inventory.services.iter().filter(has_data)).into_iter()
    }

    async fn write(&self, pipeline: &mut Pipeline<'_>) -> Result<(), ImportError> {
        namespaces::create(pipeline, &self.inventory.namespaces).await?;
        if !self.for_bridge {
            let listing = &self.inventory.configurations;
            take_over::configurations(pipeline, self.former, listing).await?;
            pipeline
                .declare_complete(listing.refused_search.is_none() && pipeline.report.n_failed == 0)
                .await;
        }
        let write = async |service| {
            let import = ServiceImport::compare(self.here, service, !self.for_bridge).await?;
            import.write(self.options.policy == Policy::Overwrite).await
        };
        for line in for_all("Services imported", self.services(), write)
            .await?
            .concat()
        {
            pipeline.report.fail(line);
        }
        for line in &self.inventory.refused_services {
            pipeline.report.fail(line);
        }
        // Last, because a new password may end the login of this command.
        accounts::import(pipeline, &self.inventory.accounts).await
    }

    async fn compare(&self) -> Result<Comparison, ImportError> {
        let mut comparison = Comparison::default();
        let present = self.here.namespaces().await?;
        let present: BTreeSet<_> = present.iter().map(|it| it.normal_id()).collect();
        for id in self.inventory.namespaces.iter().map(|it| it.normal_id()) {
            comparison.add(
                "namespaces",
                format_args!("namespace {id}"),
                Presence::of(present.contains(id)),
            );
        }
        if !self.for_bridge {
            self.compare_configurations(&mut comparison).await?;
        }
        let compare = async |service| ServiceImport::compare(self.here, service, !self.for_bridge).await;
        for service in for_all("Services compared", self.services(), compare).await? {
            service
                .items
                .iter()
                .for_each(|it| comparison.add(it.kind, &it.label, it.presence));
            service
                .only_here
                .iter()
                .for_each(|it| comparison.note("only here", it));
        }
        self.compare_accounts(&PresentAccounts::read(self.here).await?, &mut comparison);
        Ok(comparison)
    }

    async fn compare_configurations(&self, comparison: &mut Comparison) -> Result<(), ImportError> {
        let mut pipeline = Pipeline::start(
            self.here,
            Options {
                check: true,
                ..self.options
            },
        )
        .await?;
        let listing = &self.inventory.configurations;
        take_over::configurations(&mut pipeline, self.former, listing).await?;
        take_over::list_only_here(&mut pipeline, &self.inventory.namespaces, &listing.names).await?;
        // `public` and the namespace without a name are one here.
        let names: BTreeSet<_> = listing.names.iter().map(ToString::to_string).collect();
        let report = &mut pipeline.report;
        comparison.counts.insert(
            "configurations",
            [names.len(), report.n_equal + report.n_imported_before],
        );
        comparison.lines += &report.take_details();
        Ok(())
    }

    fn compare_accounts(&self, present: &PresentAccounts, comparison: &mut Comparison) {
        for record in &self.inventory.accounts {
            let (kind, label, is_here) = match record {
                Record::User { name, .. } => {
                    ("users", format!("user {name}"), present.users.contains_key(name))
                }
                Record::Role { user, role } => (
                    "roles of users",
                    format!("role {role} of user {user}"),
                    present.has_role(user, role),
                ),
                Record::Permission {
                    role,
                    resource,
                    action,
                } => (
                    "permissions",
                    format!("permission {resource} {action} of role {role}"),
                    present.has_permission([role, resource, action]),
                ),
                Record::Namespace { .. } => continue,
            };
            comparison.add(kind, label, Presence::of(is_here));
        }
        for (role, what) in present.only_here(&self.inventory.accounts).concat() {
            comparison.note("only here", format_args!("{what} in role {role}"));
        }
    }
}
