//! Handlers for secrets. A value travels only in the body of one request, and is never noted.

use rollcall_api_types::Page;
use rollcall_api_types::secrets::{
    AddedSecret, CopiedSecrets, CopySecrets, DestroySecret, ListSecrets, ReencryptSecrets, Reencrypted,
    SecretQuery, SecretVersion, SetSecret,
};
use rollcall_app::secrets::{administration, copying};
use rollcall_node::{Subject, Verb};

use crate::{Failure, Request, Row, row};

pub(super) fn rows() -> Vec<Row> {
    vec![
        // Either of two permissions shows a version, so the handler filters.
        row::<ListSecrets, _>(Verb::Read, |_| Subject::Namespaces, list),
        row::<SetSecret, _>(Verb::Write, subject, set),
        row::<DestroySecret, _>(Verb::Remove, |query| subject(&query.of), destroy),
        row::<ReencryptSecrets, _>(Verb::Operate, |_| Subject::Users, reencrypt),
        row::<CopySecrets, _>(Verb::Operate, |_| Subject::Users, copy),
    ]
}

fn subject(SecretQuery { name, .. }: &SecretQuery) -> Subject<'_> {
    Subject::Secrets {
        namespace: &name.namespace,
        group: &name.group,
        data_id: &name.name,
    }
}

async fn list(request: Request<ListSecrets>) -> Result<Page<SecretVersion>, Failure> {
    Ok(administration::list(request.app.application(), &request.sender, request.query).await?)
}

async fn set(request: Request<SetSecret>) -> Result<AddedSecret, Failure> {
    let added = administration::set(
        request.app.application(),
        &request.sender,
        &request.query,
        request.body,
    )
    .await?;
    request.notes.parameter("version", added.version);
    Ok(added)
}

async fn destroy(request: Request<DestroySecret>) -> Result<(), Failure> {
    Ok(administration::destroy(request.app.application(), &request.query).await?)
}

async fn reencrypt(request: Request<ReencryptSecrets>) -> Result<Reencrypted, Failure> {
    let done = administration::reencrypt(request.app.application(), &request.sender).await?;
    request.notes.parameter("keyId", &done.key_id);
    request.notes.parameter("moved", done.moved);
    Ok(done)
}

async fn copy(request: Request<CopySecrets>) -> Result<CopiedSecrets, Failure> {
    let target = &request.body.to;
    request.notes.parameter("to", target);
    let done = copying::copy(request.app.application(), &request.sender, &request.query, target).await?;
    request.notes.parameter("copied", done.copied);
    Ok(done)
}
