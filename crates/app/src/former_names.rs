//! What release 0.6.0 exported of this crate under other names, so that programs written against it still compile.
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
