//! Handlers for configurations.

use axum::body::Body;
use rollcall_api::http::app::HttpApp;
use rollcall_api_types::configurations::{
    AppliedFolders, Baseline, ChangedKeys, CheckConfiguration, CheckResult, CloneConfigurations,
    CompareConfigurations, Comparison, Configuration, ConfigurationFilters, ConfigurationVersion,
    ConfigurationsPage, DeclareConfigurationsComplete, ExportConfigurations, GetAppliedFolders, GetBaseline,
    GetConfiguration, GetConfigurationFilters, GetGrayRelease, GetHistoryEntry, GrayReleaseWithContent,
    HistoryEntry, HistoryEntryWithContent, ImportConfigurations, KeyVersion, ListBaselines,
    ListConfigurationListeners, ListConfigurationVersions, ListConfigurations, ListHistoryEntries,
    ListKeyVersions, ListenersPage, MergeResult, NamedBaseline, PreviewChangedKeys, PreviewMerge,
    PreviewTakeOver, PromoteGrayRelease, PublishConfiguration, PublishGrayRelease, Published,
    RemoveConfiguration, RestoreConfiguration, SetBaselines, TakeOverResult, TransferReport, UndoLastChange,
    UndoneLastChange, UnpackConfigurations, UnpackedFile, WithdrawGrayRelease,
};
use rollcall_api_types::{ApiError, ErrorCode, ErrorDetail, Page};
use rollcall_app::configs::Refusal;
use rollcall_app::configs::reading::{changed_keys, compare, list, listeners, merge, take_over};
use rollcall_app::configs::refusal_detail;
use rollcall_app::configs::request_error::RequestError;
use rollcall_app::configs::transfer::export::ExportForm;
use rollcall_app::configs::transfer::reports::{self, Transfer};
use rollcall_app::configs::transfer::unpack;
use rollcall_app::configs::writing::edit::Editor;
use rollcall_app::request::{Sender, value_errors};
use rollcall_node::{Subject, Verb};

use crate::failure::Failure;
use crate::payload::Download;
use crate::request::Request;
use crate::row::{Row, configuration, row};

/// The rows of this area.
pub(super) fn rows() -> Vec<Row> {
    use Verb::{Operate, Read, Remove, Write};
    vec![
        row::<ListConfigurations, _>(Read, |q| Subject::Configurations(q.namespace.as_deref()), list),
        row::<GetConfigurationFilters, _>(Read, |q| Subject::Configurations(Some(&q.namespace)), filters),
        row::<GetConfiguration, _>(Read, |q| configuration(&q.name), get),
        row::<PublishConfiguration, _>(Write, configuration, publish).with_texts(),
        row::<RemoveConfiguration, _>(Remove, |q| configuration(&q.name), remove),
        row::<ListConfigurationVersions, _>(Read, |q| configuration(&q.name), versions),
        row::<ListHistoryEntries, _>(Read, |q| configuration(&q.name), entries),
        row::<GetHistoryEntry, _>(Read, |q| configuration(&q.name), entry),
        row::<ListKeyVersions, _>(Read, |q| configuration(&q.name), key_history),
        row::<PreviewChangedKeys, _>(Read, configuration, changed_keys).with_texts(),
        row::<RestoreConfiguration, _>(Write, configuration, restore),
        row::<UndoLastChange, _>(Write, configuration, undo),
        row::<ListConfigurationListeners, _>(Read, |q| configuration(&q.name), listeners),
        row::<CheckConfiguration, _>(Read, configuration, check).with_texts(),
        row::<PreviewTakeOver, _>(Read, configuration, preview_take_over).with_texts(),
        row::<PreviewMerge, _>(Read, configuration, merge).with_texts(),
        row::<GetGrayRelease, _>(Read, |q| configuration(&q.name), get_gray),
        row::<PublishGrayRelease, _>(Write, |q| configuration(&q.name), publish_gray).with_texts(),
        row::<WithdrawGrayRelease, _>(Remove, |q| configuration(&q.release.name), withdraw),
        row::<PromoteGrayRelease, _>(Write, |q| configuration(&q.name), promote),
        row::<CompareConfigurations, _>(Read, |q| Subject::Configurations(Some(&q.namespace)), compare),
        row::<ExportConfigurations, _>(Read, |q| Subject::Configurations(Some(&q.namespace)), export),
        row::<ImportConfigurations, _>(
            Write,
            |q| Subject::Configurations(Some(&q.target.namespace)),
            import,
        ),
        row::<DeclareConfigurationsComplete, _>(Operate, |_| Subject::Cluster, complete),
        row::<UnpackConfigurations, _>(Read, |q| Subject::Configurations(Some(&q.namespace)), unpack),
        row::<CloneConfigurations, _>(
            Write,
            |q| Subject::Configurations(Some(&q.target.namespace)),
            clone,
        )
        .with_texts(),
        row::<ListBaselines, _>(Read, |q| Subject::Configurations(Some(&q.namespace)), baselines),
        row::<GetBaseline, _>(Read, configuration, baseline),
        row::<GetAppliedFolders, _>(Read, |_| Subject::Configurations(None), applied_folders),
        row::<SetBaselines, _>(
            Write,
            |q| Subject::Configurations(Some(&q.namespace)),
            set_baselines,
        ),
    ]
}

pub(super) fn editor<'a>(app: &'a HttpApp, sender: &'a Sender) -> Editor<'a> {
    Editor {
        exec: app.exec(),
        configurations: app.configurations(),
        sender,
    }
}

async fn list(request: Request<ListConfigurations>) -> Result<ConfigurationsPage, Failure> {
    Ok(list::searched_page(request.app.application(), &request.sender, &request.query).await?)
}

async fn filters(request: Request<GetConfigurationFilters>) -> Result<ConfigurationFilters, Failure> {
    Ok(list::filters(
        request.app.application(),
        request.sender,
        &request.query.namespace,
    )
    .await?)
}

async fn get(request: Request<GetConfiguration>) -> Result<Configuration, Failure> {
    Ok(request
        .app
        .configurations()
        .history
        .detail(&request.query, &request.sender)
        .await?)
}

async fn publish(request: Request<PublishConfiguration>) -> Result<Published, Failure> {
    Ok(editor(&request.app, &request.sender)
        .publish(&request.query, request.body)
        .await?)
}

async fn remove(request: Request<RemoveConfiguration>) -> Result<(), Failure> {
    Ok(editor(&request.app, &request.sender)
        .remove(request.query)
        .await?)
}

async fn versions(
    request: Request<ListConfigurationVersions>,
) -> Result<Page<ConfigurationVersion>, Failure> {
    Ok(request
        .app
        .configurations()
        .history
        .versions(&request.query)
        .await?)
}

async fn entries(request: Request<ListHistoryEntries>) -> Result<Page<HistoryEntry>, Failure> {
    let history = &request.app.configurations().history;
    Ok(history.entry_page(&request.query).await?)
}

async fn entry(request: Request<GetHistoryEntry>) -> Result<HistoryEntryWithContent, Failure> {
    let history = &request.app.configurations().history;
    Ok(history.entry_detail(&request.query).await?)
}

async fn key_history(request: Request<ListKeyVersions>) -> Result<Page<KeyVersion>, Failure> {
    let app = request.app.application();
    Ok(app
        .configurations()
        .history
        .key_history(app.scans(), request.query)
        .await?)
}

async fn changed_keys(request: Request<PreviewChangedKeys>) -> Result<ChangedKeys, Failure> {
    Ok(changed_keys::of_contents(request.app.application(), request.body).await?)
}

async fn restore(request: Request<RestoreConfiguration>) -> Result<Published, Failure> {
    request.notes.parameter("version", request.body.version);
    Ok(editor(&request.app, &request.sender)
        .restore(&request.query, request.body)
        .await?)
}

async fn undo(request: Request<UndoLastChange>) -> Result<UndoneLastChange, Failure> {
    Ok(editor(&request.app, &request.sender)
        .undo_last(&request.query)
        .await?)
}

async fn listeners(request: Request<ListConfigurationListeners>) -> Result<ListenersPage, Failure> {
    Ok(listeners::page(request.app.application(), &request.sender, &request.query).await?)
}

async fn check(request: Request<CheckConfiguration>) -> Result<CheckResult, Failure> {
    Ok(editor(&request.app, &request.sender)
        .check(request.app.application(), &request.query, request.body)
        .await?)
}

async fn preview_take_over(request: Request<PreviewTakeOver>) -> Result<TakeOverResult, Failure> {
    Ok(take_over::preview(request.app.application(), request.body).await?)
}

async fn merge(request: Request<PreviewMerge>) -> Result<MergeResult, Failure> {
    Ok(merge::merge(request.app.application(), request.body).await?)
}

async fn get_gray(request: Request<GetGrayRelease>) -> Result<GrayReleaseWithContent, Failure> {
    Ok(request
        .app
        .configurations()
        .history
        .gray_detail(&request.query)
        .await?)
}

async fn publish_gray(request: Request<PublishGrayRelease>) -> Result<Published, Failure> {
    request.notes.parameter("ips", request.body.ips.join(","));
    Ok(editor(&request.app, &request.sender)
        .publish_gray(&request.query, request.body)
        .await?)
}

async fn withdraw(request: Request<WithdrawGrayRelease>) -> Result<(), Failure> {
    Ok(editor(&request.app, &request.sender)
        .withdraw(request.query)
        .await?)
}

async fn promote(request: Request<PromoteGrayRelease>) -> Result<Published, Failure> {
    Ok(editor(&request.app, &request.sender)
        .promote(&request.query, request.body)
        .await?)
}

async fn compare(request: Request<CompareConfigurations>) -> Result<Page<Comparison>, Failure> {
    Ok(compare::page(request.app.application(), &request.sender, &request.query).await?)
}

async fn export(request: Request<ExportConfigurations>) -> Result<Download, Failure> {
    let app = &request.app;
    let place = app
        .configurations()
        .transfers
        .may_export(request.sender.from)
        .await;
    let chosen = reports::exported(app.application(), &request.sender, &request.query).await?;
    Ok(Download {
        file_name: format!("configurations-{}.zip", request.query.namespace),
        body: Body::from_stream(
            app.configurations()
                .transfers
                .export(chosen, ExportForm::Rollcall, place)
                .await?,
        ),
    })
}

async fn import(request: Request<ImportConfigurations>) -> Result<TransferReport, Failure> {
    let note = |changed| request.notes.changed(changed);
    let transfer = Transfer::new(request.app.application(), &request.sender, &request.query, &note);
    Ok(transfer.import(request.body).await?)
}

async fn complete(request: Request<DeclareConfigurationsComplete>) -> Result<(), Failure> {
    Ok(request.app.configurations().copies.declare_complete().await?)
}

async fn unpack(request: Request<UnpackConfigurations>) -> Result<UnpackedFile, Failure> {
    Ok(unpack::unpack(request.app.application(), &request.query.namespace, request.body).await?)
}

async fn clone(request: Request<CloneConfigurations>) -> Result<TransferReport, Failure> {
    let note = |changed| request.notes.changed(changed);
    let transfer = Transfer::new(request.app.application(), &request.sender, &request.query, &note);
    Ok(transfer.copy(request.body).await?)
}

async fn baselines(request: Request<ListBaselines>) -> Result<Page<NamedBaseline>, Failure> {
    Ok(request
        .app
        .configurations()
        .baselines
        .page(&request.query, &request.sender)
        .await?)
}

async fn baseline(request: Request<GetBaseline>) -> Result<Baseline, Failure> {
    Ok(request.app.configurations().baselines.of(&request.query).await?)
}

async fn applied_folders(request: Request<GetAppliedFolders>) -> Result<AppliedFolders, Failure> {
    Ok(request
        .app
        .configurations()
        .baselines
        .applied_folders(&request.sender)
        .await?)
}

async fn set_baselines(request: Request<SetBaselines>) -> Result<(), Failure> {
    let (app, namespace) = (&request.app, &request.query.namespace);
    let limits = app.exec().node().limits();
    Ok(app
        .configurations()
        .baselines
        .set(namespace, request.body.items, &request.sender, limits)
        .await?)
}

impl From<RequestError> for Failure {
    fn from(error: RequestError) -> Self {
        let refusal = match error {
            RequestError::Api(error) => return error.into(),
            RequestError::Node(error) => return error.into(),
            RequestError::InFile(name, error) => {
                let mut failure = Failure::from(*error);
                failure.error.message = format!("{name}: {}", failure.error.message);
                failure.error.file = Some(name);
                return failure;
            }
            RequestError::Unreadable(ref resource) => {
                let resource = resource.clone();
                return Failure::lacking_right(error, ErrorDetail::NeedsRead { resource });
            }
            RequestError::Unwritable(ref resource) => {
                let resource = resource.clone();
                return Failure::lacking_right(error, ErrorDetail::NeedsWrite { resource });
            }
            RequestError::Configuration(refusal) => refusal,
        };
        let in_content = |refusal: &Refusal| {
            ApiError::new(ErrorCode::Invalid, refusal)
                .because(refusal_detail(refusal))
                .at("content")
        };
        // The rules name values as the protocols of Nacos do.
        let error = match refusal {
            Refusal::NoText(_) => value_errors::blank("content"),
            Refusal::Syntax { .. } => in_content(&refusal),
            Refusal::Harm(ref harm) if harm.is_mistake() => in_content(&refusal),
            Refusal::Blank { name: "dataId", .. } => value_errors::blank("name"),
            Refusal::TooLong { name: "desc", max } => value_errors::too_long("description", max),
            Refusal::TooLong { name: "appName", max } => value_errors::too_long("application", max),
            Refusal::TooLong { name: "betaIps", max } => value_errors::too_long("ips", max),
            Refusal::TooManyTags(max) => value_errors::too_many("tags", max),
            Refusal::Address(value) => ApiError::invalid("ips", format_args!("{value:?} is no IP address"))
                .because(ErrorDetail::Address { value }),
            Refusal::Tag(_) => {
                let allowed = "A-Z a-z 0-9 - _ . :";
                ApiError::invalid("tag", format_args!("want only {allowed}"))
                    .because(ErrorDetail::characters(allowed))
            }
            other => return other.into(),
        };
        error.into()
    }
}
