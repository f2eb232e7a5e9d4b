//! Renamed items of the library crates still compile under the names and paths of earlier releases.

use std::any::type_name;

use rollcall_consensus::Store;
use rollcall_core::registry;
use rollcall_distro::{Engine, disk_format};
use rollcall_node::Node;
use rollcall_node::operators::switches::Switches;
use rollcall_runtime::disk;
use rollcall_runtime::executor::Executor;

#[track_caller]
fn assert_same<Former: ?Sized, Present: ?Sized>() {
    assert_eq!(type_name::<Former>(), type_name::<Present>());
}

#[test]
fn former_names_lead_to_the_renamed_items() {
    assert_same::<rollcall_consensus::Listed, rollcall_consensus::ConfiguredMembers>();
    assert_same::<rollcall_distro::Basis, rollcall_distro::ServingSource>();
    assert_same::<rollcall_distro::CopyBegun, rollcall_distro::DiskSnapshotPlan>();
    assert_same::<rollcall_distro::CopyTime, rollcall_distro::DiskSnapshotTime>();
    assert_same::<disk_format::CopyPart, disk_format::DiskSnapshotPart>();
    assert_same::<rollcall_node::Basis, rollcall_node::ServingSource>();
    assert_same::<rollcall_node::Heeded, rollcall_node::EffectiveSwitches>();
    assert_same::<rollcall_node::Ticket, rollcall_node::CorrelationId>();
    assert_same::<rollcall_node::Who, rollcall_node::CallChannel>();
    assert_same::<rollcall_node::action::Ticket, rollcall_node::CorrelationId>();
    assert_same::<rollcall_node::call::Who, rollcall_node::CallChannel>();
    assert_same::<rollcall_node::door::Door, rollcall_node::admission::Admission>();
    assert_same::<rollcall_node::ephemeral_copy::Copies, rollcall_node::disk_snapshots::DiskSnapshots>();
    assert_same::<rollcall_node::operators::switches::Heeded, rollcall_node::EffectiveSwitches>();
    assert_same::<dyn registry::Journal, dyn registry::ReplicationLog>();
    assert_same::<disk::ephemeral_copy::EphemeralCopy, disk::snapshot::DiskSnapshot>();
    assert_eq!(rollcall_distro::COPY_LIFE, rollcall_distro::DISK_SNAPSHOT_MAX_AGE);
    assert_eq!(rollcall_node::Ticket(7), rollcall_node::CorrelationId(7));

    // Two methods fit into one array only if their signatures are equal.
    let _ = [Store::step_aside, Store::step_down];
    let _ = [Engine::basis, Engine::serving_source];
    let _ = [Engine::begin_copy, Engine::begin_disk_snapshot];
    let _ = [Engine::end_copy, Engine::end_disk_snapshot];
    let _ = [Engine::open_copy, Engine::open_disk_snapshot];
    let _ = [Engine::take_copy, Engine::load_disk_snapshot_part];
    let _ = [Engine::copy_taken, Engine::disk_snapshot_loaded];
    let _ = [Node::basis, Node::serving_source];
    let _ = [Switches::heeded, Switches::effective];
    let _ = [Executor::set_copy, Executor::set_disk_snapshot];
    let _ = [Executor::copy, Executor::disk_snapshot];
    let _ = |engine: &Engine| -> Vec<disk_format::CopyPart> {
        engine.copy_all().chain(engine.copy_services(&[])).collect()
    };
}

#[test]
fn the_modules_of_app_keep_the_paths_of_0_6_0() {
    use rollcall_app as app;

    let _ = app::status::overview;
    assert_same::<app::audited_change::ChangeFailure, app::audit::ChangeFailure>();
    assert_same::<app::cluster::health::Survey, app::status::Survey>();
    assert_same::<app::leadership::Reads, app::store::Reads>();
    assert_same::<app::member_answers::Row, app::startup::QuestionRow>();
    assert_same::<app::member_questions::Answers<()>, app::request::Answers<()>>();
    assert_same::<app::naming::error::NamingError, app::request::NamingError>();
    assert_same::<app::scans::Scans, app::request::Scans>();
    assert_same::<app::sender::Sender, app::request::Sender>();

    fn ask<Q: app::member_questions::Question>() {
        let _ = app::member_answers::row::<Q>;
        let _ = app::member_questions::ask_all::<Q>;
        let _ = app::member_questions::ask_one::<Q>;
        let _ = app::member_questions::ask_others::<Q>;
    }
    ask::<app::cluster::clients::Move>();
    let _ = |application, entry| app::audited_change::run(application, entry, vec![], async {}, |_, _| None);
    let _ = |application, entry| {
        app::audited_change::serve(application, entry, vec![], async {}, |_, _| {
            None::<app::audited_change::Failed>
        })
    };
    let _ = [app::capacity::run, app::status::measure_capacity];
    let _ = [app::history_eviction::run, app::configs::evict_history];
    let _ = [app::follow_store::follow, app::startup::follow_store];
    let _ = [app::member_answers::serve, app::startup::answer_questions];
    let _ = [app::operator_retention::run, app::startup::retain_operator_data];
    let _ = [app::store_digests::all, app::cluster::store_digests];
    let _ = [app::store_errors::write_failure, app::store::write_failure];
    let _ = [app::site_polls::save_in, app::sites::save_lists_in];
    let _ = (app::site_polls::respond, app::site_polls::save);
    let _ = (app::cluster::clients::drain, app::cluster::clients::end_drain);
    let _ = (app::cluster::health::survey, app::naming::overview::get);
    let _ = (
        app::namespace_changes::create,
        app::persistent_instances::register,
    );
    let _ = (app::leadership::while_leader, app::scans::PAGE_TIME);
}

#[test]
fn the_adapters_for_0_6_0_keep_their_errors() {
    use rollcall_api::status_codes::HttpFailure;
    use rollcall_app::configs::import::{Import, ImportError};
    use rollcall_app::configs::import_zip::ZipImportError;
    use rollcall_app::configs::request_error::RequestError;
    use rollcall_outbound::site_client::{SiteClient, SiteResponse};

    let named = || vec!["a: it needs a review".to_owned()];
    let refused = ZipImportError::from(ImportError::AllRefused(named()));
    assert_eq!(HttpFailure::from(refused).status, 400);
    assert_eq!(
        HttpFailure::from(ZipImportError::AllForbidden(named())).status,
        403
    );
    assert_eq!(
        RequestError::from(ImportError::Empty).to_string(),
        ImportError::Empty.to_string()
    );
    let _ = (Import::run, Import::clone_to);
    let _ = (Import::zip_file, Import::zip_file_with_cause);
    let _ = rollcall_app::backup::restore::Restore::write_all;
    let _ = SiteClient::post;
    let _ = |SiteResponse { status, body }| (status, body);
}
