//! What earlier releases exported of this crate under other names, so that programs written against it still compile.
//! No product code calls any of it.
#![allow(missing_docs, reason = "the present items have the documentation")]

pub(crate) mod top_level {
    pub use crate::namespaces::changes as namespace_changes;
    pub use crate::naming::persistent_instances;

    pub mod audited_change {
        use rollcall_node::rights::Denial;

        use crate::application::Application;
        use crate::audit::{Entry, Target};

        pub use crate::audit::{ChangeFailure, run_change as run};

        pub type Failed = (Option<Denial>, String);

        pub async fn serve<T>(
            app: &Application,
            entry: Entry,
            targets: Vec<Target>,
            work: impl Future<Output = T>,
            outcome: impl FnOnce(&T, &mut Entry) -> Option<Failed>,
        ) -> T {
            run(app, entry, targets, work, |result, entry| {
                outcome(result, entry).map(|(denial, status)| ChangeFailure {
                    denial,
                    is_forbidden: false,
                    status,
                })
            })
            .await
        }
    }

    pub mod capacity {
        pub use crate::status::measure_capacity as run;
    }

    pub mod follow_store {
        pub use crate::startup::follow_store as follow;
    }

    pub mod history_eviction {
        pub use crate::configs::evict_history as run;
    }

    pub mod leadership {
        pub use crate::store::{Reads, while_leader};
    }

    pub mod member_answers {
        pub use crate::startup::{QuestionRow as Row, answer_questions as serve, question_row as row};
    }

    pub mod member_questions {
        pub use crate::request::member_questions::{Answers, Question, ask_all, ask_one, ask_others};
    }

    pub mod operator_retention {
        pub use crate::startup::retain_operator_data as run;
    }

    pub mod scans {
        pub use crate::request::scans::{PAGE_TIME, Scans};
    }

    pub mod sender {
        pub use crate::request::Sender;
    }

    pub mod site_polls {
        use rollcall_api_types::ApiError;
        use rollcall_api_types::site_polls::ListsRequest;

        use crate::application::Application;
        use crate::request::Sender;
        use crate::sites::{Accepted, respond_to_poll};

        pub use crate::sites::{save_lists as save, save_lists_in as save_in};

        pub async fn respond(
            app: &Application,
            caller: &Sender,
            namespace: &str,
            request: &ListsRequest,
        ) -> Result<String, ApiError> {
            let lists = respond_to_poll(app, caller, namespace, request, Accepted::default()).await?;
            Ok(String::from_utf8_lossy(&lists.body).into_owned())
        }
    }

    pub mod store_digests {
        pub use crate::cluster::store_digests as all;
    }

    pub mod store_errors {
        pub use crate::store::write_failure;
    }
}

#[doc(hidden)]
pub mod health {
    pub use crate::status::{Survey, survey};
}

#[doc(hidden)]
pub mod overview {
    pub use crate::status::overview as get;
}

mod backups {
    use rollcall_domain::backup::item::Known;

    use crate::backup::accounts::AccountRestore;
    use crate::backup::restore::{Restore, RestoreError};

    impl Restore<'_> {
        #[doc(hidden)]
        pub async fn write_all(&self, items: Vec<Known>) -> Result<(), RestoreError> {
            let accounts = AccountRestore::begin(self.0, &items, false).await?;
            self.write_part(items, &accounts).await
        }
    }
}

/// Two errors in place of one, since the first could not gain a variant.
pub(crate) mod imports {
    use bytes::Bytes;
    use rollcall_domain::configs::refusal::Refusal;
    use rollcall_domain::import::Item;
    use rollcall_domain::import::archive::Fault;
    use rollcall_domain::import::protocol::Outcome;
    use rollcall_node::NodeError;

    use crate::configs::clone::CloneItem;
    use crate::configs::import::{Import, ImportFailure, ImportSummary};
    use crate::configs::request_error::RequestError;
    use crate::request::Scans;

    #[derive(Debug, thiserror::Error)]
    pub enum ImportError {
        #[error(transparent)]
        Configuration(#[from] Refusal),
        #[error(transparent)]
        Node(#[from] NodeError),
        #[error("the namespace does not exist")]
        NoNamespace,
        #[error("there is no configuration")]
        Empty,
        #[error("{0}")]
        Archive(Fault),
        #[error("{}", .0.join("; "))]
        AllRefused(Vec<String>),
        #[error("{0} is no id of a configuration")]
        NoId(String),
    }

    #[derive(Debug, thiserror::Error)]
    pub enum ZipImportError {
        #[error("{}", .0.join("; "))]
        AllForbidden(Vec<String>),
        #[error(transparent)]
        Other(#[from] ImportError),
    }

    fn former(failure: ImportFailure) -> ImportError {
        match failure {
            ImportFailure::Configuration(refusal) => ImportError::Configuration(refusal),
            ImportFailure::Node(error) => ImportError::Node(error),
            ImportFailure::NoNamespace => ImportError::NoNamespace,
            ImportFailure::Empty => ImportError::Empty,
            ImportFailure::Archive(fault) => ImportError::Archive(fault),
            ImportFailure::AllRefused(named) | ImportFailure::AllForbidden(named) => {
                ImportError::AllRefused(named)
            }
            ImportFailure::NoId(id) => ImportError::NoId(id),
        }
    }

    impl From<ImportError> for ImportFailure {
        fn from(error: ImportError) -> Self {
            match error {
                ImportError::Configuration(refusal) => ImportFailure::Configuration(refusal),
                ImportError::Node(error) => ImportFailure::Node(error),
                ImportError::NoNamespace => ImportFailure::NoNamespace,
                ImportError::Empty => ImportFailure::Empty,
                ImportError::Archive(fault) => ImportFailure::Archive(fault),
                ImportError::AllRefused(named) => ImportFailure::AllRefused(named),
                ImportError::NoId(id) => ImportFailure::NoId(id),
            }
        }
    }

    impl From<ImportError> for RequestError {
        fn from(error: ImportError) -> Self {
            ImportFailure::from(error).into()
        }
    }

    impl Import<'_> {
        #[doc(hidden)]
        pub async fn run(&self, items: Vec<Item>) -> Result<Vec<Outcome>, ImportError> {
            self.publish_all(items).await.map_err(former)
        }

        #[doc(hidden)]
        pub async fn clone_to(
            &self,
            to: &str,
            chosen: Vec<Result<CloneItem, ImportError>>,
        ) -> Result<ImportSummary, ImportError> {
            let chosen = chosen.into_iter().map(|item| Ok(item?)).collect();
            self.publish_clones(to, chosen).await.map_err(former)
        }

        #[doc(hidden)]
        pub async fn zip_file(
            &self,
            file: Option<Bytes>,
            to: &str,
            scans: &Scans,
        ) -> Result<ImportSummary, ImportError> {
            self.publish_zip(file, to, scans).await.map_err(former)
        }

        #[doc(hidden)]
        pub async fn zip_file_with_cause(
            &self,
            file: Option<Bytes>,
            to: &str,
            scans: &Scans,
        ) -> Result<ImportSummary, ZipImportError> {
            let done = self.publish_zip(file, to, scans).await;
            done.map_err(|failure| match failure {
                ImportFailure::AllForbidden(named) => ZipImportError::AllForbidden(named),
                other => former(other).into(),
            })
        }
    }
}

pub(crate) mod status {
    use rollcall_api_types::ApiError;
    use rollcall_api_types::naming::{Overview, OverviewQuery};

    use crate::application::Application;
    use crate::request::Sender;

    pub async fn overview(
        app: &Application,
        sender: &Sender,
        query: &OverviewQuery,
    ) -> Result<Overview, ApiError> {
        crate::status::coded_overview(app, sender, query)
            .await
            .map(Overview::from)
    }
}
