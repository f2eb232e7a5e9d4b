//! Finds out that a publication would change nothing, so that a job that runs again does not disturb a rollout.

use rollcall_configs::draft::table_key;
use rollcall_configs::refusal::Refusal;
use rollcall_configs::writer::Writer;
use rollcall_consensus::parts::configurations::{Action, Attributes, Condition, Edit, Release, ReleaseKey};
use rollcall_runtime::executor::Executor;

use crate::configs::writing::Writes;

impl Writes {
    /// True when an edit publishes the text and the attributes that a release has.
    pub(crate) async fn repeats(&self, edit: &Edit, release: &Release) -> Result<bool, Refusal> {
        let Action::Publish(publication) = &edit.action else {
            return Ok(false);
        };
        let mut attributes = publication.attributes.clone();
        // The store keeps these two unless the author mentions them.
        attributes.app = attributes.app.or_else(|| release.attributes.app.clone());
        attributes.tags = attributes.tags.or_else(|| release.attributes.tags.clone());
        let is_alike = publication.audience.is_none()
            && publication.md5 == release.md5
            && said(&attributes) == said(&release.attributes);
        Ok(is_alike && self.reads.texts.text(release.version).await? == publication.text)
    }

    /// True when two releases have the same text and attributes.
    pub(crate) async fn are_alike(&self, one: &Release, other: &Release) -> Result<bool, Refusal> {
        let is_alike = one.md5 == other.md5 && said(&one.attributes) == said(&other.attributes);
        Ok(is_alike
            && self.reads.texts.text(one.version).await? == self.reads.texts.text(other.version).await?)
    }

    /// The version of the formal release, if the edits only publish it once more during a rollout, which that would end. Only
    /// a reader may learn this.
    pub(super) async fn repeated_beside_rollout(
        &self,
        edits: &[Edit],
        writer: &Writer,
        exec: &Executor,
    ) -> Result<Option<u64>, Refusal> {
        let [edit] = edits else {
            return Ok(None);
        };
        let key = table_key(edit.action.key());
        let may_read = || {
            let scope = exec.node().rights().scope(&writer.standing.identity, exec.now());
            scope.shows(&key)
        };
        if writer.standing.is_copy || !self.rollouts.contains(&key) || !may_read() {
            return Ok(None);
        }
        self.store.catch_up().await?;
        let releases = self.table.releases(&key);
        let (Some(formal), Action::Publish(publication)) = (releases.formal(), &edit.action) else {
            return Ok(None);
        };
        let meets_condition = match &publication.condition {
            Condition::None => true,
            Condition::Md5(expected) => *expected == formal.md5_text(),
            Condition::Absent | Condition::UniqueApp => false,
        };
        let is_on_base = edit
            .base
            .iter()
            .all(|base| *base == (ReleaseKey::Formal, formal.version));
        let is_repeated = meets_condition && is_on_base && self.repeats(edit, formal).await?;
        Ok(is_repeated.then_some(formal.version))
    }
}

/// The attributes as readers get them. Some clients send an empty text for one that they lack.
fn said(attributes: &Attributes) -> [&str; 8] {
    let Attributes {
        kind,
        app,
        tags,
        description,
        purpose,
        effect,
        schema,
        encrypted_key,
    } = attributes;
    [
        kind,
        app,
        tags,
        description,
        purpose,
        effect,
        schema,
        encrypted_key,
    ]
    .map(|text| text.as_deref().unwrap_or_default())
}
