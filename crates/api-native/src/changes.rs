//! Handlers for change sets. Admission control checks the namespace, and the use cases check each file.

use rollcall_api_types::changes::{
    Change, ChangeFile, ChangeFilePreview, ChangeResult, ChangesPage, ExportChanges, GetChange, ListChanges,
    PreviewChangeFile, PublishChange, UndoChange, Undone,
};
use rollcall_app::configs::changes::{ChangeSets, export, history, take_over};
use rollcall_node::{Subject, Verb};

use crate::configurations::editor;
use crate::{Failure, Request, Row, row};

pub(super) fn rows() -> Vec<Row> {
    use Verb::{Read, Write};
    vec![
        row::<PublishChange, _>(Write, |q| Subject::Configurations(Some(&q.namespace)), publish).with_texts(),
        row::<ListChanges, _>(Read, |q| Subject::Configurations(Some(&q.namespace)), list),
        row::<GetChange, _>(Read, |q| Subject::Configurations(q.namespace.as_deref()), get),
        row::<UndoChange, _>(Write, |q| Subject::Configurations(q.namespace.as_deref()), undo),
        row::<ExportChanges, _>(Read, |q| Subject::Configurations(q.read_namespace()), save),
        row::<PreviewChangeFile, _>(Read, |q| Subject::Configurations(Some(&q.namespace)), preview)
            .with_texts(),
    ]
}

async fn publish(request: Request<PublishChange>) -> Result<ChangeResult, Failure> {
    let names = request
        .body
        .items
        .iter()
        .map(|item| item.name_in(&request.query.namespace));
    request.notes.files(names);
    let editor = editor(&request.app, &request.sender);
    let result = ChangeSets::from(editor)
        .publish(&request.query, request.body)
        .await?;
    if let Some(id) = result.id {
        request.notes.parameter("change", id);
    }
    Ok(result)
}

async fn list(request: Request<ListChanges>) -> Result<ChangesPage, Failure> {
    Ok(history::page(request.app.application(), &request.sender, &request.query).await?)
}

async fn get(request: Request<GetChange>) -> Result<Change, Failure> {
    Ok(history::get(request.app.application(), &request.sender, &request.query).await?)
}

async fn undo(request: Request<UndoChange>) -> Result<Undone, Failure> {
    let editor = editor(&request.app, &request.sender);
    let undone = ChangeSets::from(editor)
        .undo(&request.query, request.body)
        .await?;
    request.notes.files(undone.files.iter().cloned());
    if let Some(id) = undone.id {
        request.notes.parameter("change", id);
    }
    Ok(undone)
}

async fn save(request: Request<ExportChanges>) -> Result<ChangeFile, Failure> {
    Ok(export::export(
        request.app.application(),
        &request.sender,
        request.query,
        &request.app.settings().cluster_name,
    )
    .await?)
}

async fn preview(request: Request<PreviewChangeFile>) -> Result<ChangeFilePreview, Failure> {
    let (app, namespace) = (request.app.application(), &request.query.namespace);
    let cluster_name = &request.app.settings().cluster_name;
    Ok(take_over::preview(app, &request.sender, namespace, cluster_name, request.body).await?)
}
