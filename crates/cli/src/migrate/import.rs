//! `rollcall migrate import`: brings all data of a Nacos server, and then reads them back and compares.

use std::collections::BTreeSet;

use rollcall_core::registry::RecordKey;
use rollcall_migration::{Difference, Holdings, Presence, Subject};
use rollcall_transfer::import::protocol::{Options, Policy};

use super::comparison::Comparison;
use super::findings::{Findings, TOKEN_KEY_ADVICE};
use super::holdings;
use super::inventory::{Inventory, for_all};
use crate::config::import::from_server::{self, Former};
use crate::config::import::pipeline::Pipeline;
use crate::config::import::{ImportError, accounts, namespaces};
use crate::config::server::Server;
use crate::exit_code::{FAILURE, SUCCESS};
use crate::invocation::Outcome;
use crate::output::Output;

struct Import<'a> {
    here: &'a Server,
    former: &'a Former,
    inventory: Inventory,
    there: Holdings,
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
    pipeline.brings_instances = true;
    let inventory = Inventory::read(former).await?;
    accounts::check_risks(here, options, &inventory.accounts.records).await?;
    let mut there = Holdings::of_nacos(&inventory.naming);
    there.add_accounts(&inventory.accounts.records);
    let import = Import {
        here,
        former,
        inventory,
        there,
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
    // With a bridge, applications move by a restart.
    let keeps_tokens = import.inventory.server.has_auth && !for_bridge;
    let key = if keeps_tokens { TOKEN_KEY_ADVICE } else { "" };
    let gap = if problems.is_empty() { "" } else { "\n" };
    let output = Output::Text(format!("{findings}{key}{problems}{gap}{comparison}\n{verdict}\n"));
    Ok(Outcome { output, code })
}

impl Import<'_> {
    /// How the sides relate in all that this import brings.
    fn compare_with<'a>(&'a self, here: &'a Holdings) -> Vec<Difference<'a>> {
        let mut all = self.there.compare(here);
        all.retain(|it| !self.for_bridge || !matches!(it.subject, Subject::Instance(..)));
        all
    }

    /// Writes what is missing, and on request what differs. Returns a line for each item that the node refuses.
    async fn write_services(&self) -> Result<Vec<String>, ImportError> {
        let here = holdings::read(self.here).await?;
        let mut due = self.compare_with(&here);
        due.retain(|it| match (it.subject, it.presence) {
            (Subject::Setting(RecordKey::Namespace(_)), _) => false,
            (_, Presence::Different) => self.options.policy == Policy::Overwrite,
            (_, presence) => presence == Presence::Missing,
        });
        // Settings come first, so that no instance gets the wrong health check.
        let (settings, rest): (Vec<_>, _) = due
            .into_iter()
            .partition(|it| matches!(it.subject, Subject::Setting(_)));
        let mut refused = Vec::new();
        for (what, due) in [("Settings imported", settings), ("Instances imported", rest)] {
            let write = async |difference| holdings::write(self.here, difference).await;
            refused.extend(for_all(what, due.into_iter(), write).await?.into_iter().flatten());
        }
        Ok(refused)
    }

    async fn write(&self, pipeline: &mut Pipeline<'_>) -> Result<(), ImportError> {
        namespaces::create(pipeline, &self.inventory.naming.namespaces).await?;
        if !self.for_bridge {
            let listing = &self.inventory.configurations;
            from_server::configurations(pipeline, self.former, listing).await?;
            pipeline
                .declare_complete(listing.refused_search.is_none() && pipeline.report.n_failed == 0)
                .await;
        }
        let refused = self.write_services().await?;
        let unfit = self
            .there
            .refused
            .iter()
            .chain(&self.inventory.naming.refused_services);
        refused
            .iter()
            .chain(unfit)
            .for_each(|line| pipeline.report.fail(line));
        for binding in &self.inventory.accounts.orphaned_roles {
            pipeline
                .report
                .warn(accounts::orphaned_roles(&binding.username, &binding.role));
        }
        // Last, because a new password may end the login of this command.
        accounts::import(pipeline, &self.inventory.accounts.records).await
    }

    async fn compare(&self) -> Result<Comparison, ImportError> {
        let mut comparison = Comparison::default();
        // Both sides have the default namespace.
        comparison.counts.insert("namespaces", [1, 1]);
        if !self.for_bridge {
            self.compare_configurations(&mut comparison).await?;
        }
        let here = holdings::read(self.here).await?;
        self.compare_with(&here)
            .into_iter()
            .for_each(|difference| comparison.add(difference));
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
        from_server::configurations(&mut pipeline, self.former, listing).await?;
        from_server::list_only_here(&mut pipeline, &self.inventory.naming.namespaces, &listing.names).await?;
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
}
