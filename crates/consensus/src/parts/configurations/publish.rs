//! What each edit changes.

use super::history::{self, Cause, ChangeKind, Recorded};
use super::{
    Action, Change, Condition, Edit, Key, Outcome, Publication, RULES, Release, ReleaseKey, hex, text_key,
};
use crate::parts::table_numbers::{
    CHANGE_SETS, CONFIGURATION_HISTORY, CONFIGURATION_STATE, CONFIGURATION_TEXTS, CONFIGURATIONS,
};
use crate::tables::{RowChange, Tables, encode};

/// Key of the row that says that all configurations of a former server are here.
const COMPLETE: &[u8] = b"complete";

/// The key of the row of a release. All releases of a configuration stand together, the formal one first.
pub(super) fn row_key(key: &Key, which: &ReleaseKey) -> Vec<u8> {
    encode(&(key, which)).unwrap_or_default()
}

/// True when the base versions and the condition of an edit hold.
pub(in crate::parts) fn holds(tables: &mut Tables<'_>, edit: &Edit) -> bool {
    let mut present = |which: &ReleaseKey| release(tables, edit.action.key(), which);
    let meets_condition = match &edit.action {
        Action::Publish(publication) => {
            let which = ReleaseKey::of(publication.audience.as_ref());
            match &publication.condition {
                Condition::None => true,
                Condition::Md5(expected) => {
                    present(&which).is_none_or(|former| *expected == hex(&former.md5))
                }
                Condition::Absent => present(&which).is_none(),
                Condition::UniqueApp => has_unique_app(tables, publication),
            }
        }
        Action::Remove(..) | Action::Promote(..) => true,
    };
    meets_condition
        && edit.base.iter().all(|(which, base)| {
            release(tables, edit.action.key(), which).map_or(0, |present| present.version) == *base
        })
}

fn has_unique_app(tables: &mut Tables<'_>, Publication { key, attributes, .. }: &Publication) -> bool {
    let group = encode(&(&key.namespace, &key.group)).unwrap_or_default();
    let (own, mut is_unique) = (encode(key).unwrap_or_default(), true);
    tables.scan(CONFIGURATIONS, &group, |row, value| {
        let has_app =
            postcard::from_bytes::<Release>(value).is_ok_and(|other| other.attributes.app == attributes.app);
        is_unique &= !has_app || row.starts_with(&own);
        std::ops::ControlFlow::Continue(())
    });
    is_unique
}

/// Applies an edit if its conditions hold, whatever the rules say.
pub(in crate::parts) fn edit(tables: &mut Tables<'_>, edit: Edit) -> Outcome {
    if !holds(tables, &edit) {
        return Outcome::Refused;
    }
    let cause = Cause {
        origin: &edit.origin,
        note: edit.note.as_deref(),
    };
    match edit.action {
        Action::Publish(publication) => publish(tables, *publication, cause),
        Action::Remove(key, which) => remove(tables, &key, &which, cause),
        Action::Promote(key, which) => promote(tables, &key, &which, cause),
    }
}

fn publish(tables: &mut Tables<'_>, publication: Publication, cause: Cause<'_>) -> Outcome {
    let Publication {
        key,
        text,
        md5,
        mut attributes,
        audience,
        ..
    } = publication;
    let which = ReleaseKey::of(audience.as_ref());
    let former = release(tables, &key, &which);
    // These two stay when the author does not mention them.
    if let Some(former) = &former {
        attributes.app = attributes.app.or_else(|| former.attributes.app.clone());
        attributes.tags = attributes.tags.or_else(|| former.attributes.tags.clone());
    }
    let (version, origin) = (tables.version(), cause.origin);
    let now = Release {
        id: former.as_ref().map_or(version, |former| former.id),
        version,
        md5,
        size: text.len() as u64,
        created: former.as_ref().map_or(origin.time, |former| former.created),
        modified: origin.time,
        author: origin.author.clone(),
        attributes,
        audience,
    };
    tables.put(CONFIGURATION_TEXTS, &text_key(version), text);
    put(tables, &key, &which, &now);
    let (what, shown) = match former {
        Some(former) => (ChangeKind::Changed, former),
        None => (ChangeKind::Created, now),
    };
    history::add(tables, &key, &which, what, shown, cause);
    Outcome::Published { version }
}

fn remove(tables: &mut Tables<'_>, key: &Key, which: &ReleaseKey, cause: Cause<'_>) -> Outcome {
    let gone = match which {
        ReleaseKey::Formal => releases(tables, key),
        _ => {
            let found = release(tables, key, which);
            found.map(|found| (which.clone(), found)).into_iter().collect()
        }
    };
    if gone.is_empty() {
        return Outcome::Missing;
    }
    for (which, former) in gone {
        tables.remove(CONFIGURATIONS, &row_key(key, &which));
        history::add(tables, key, &which, ChangeKind::Removed, former, cause);
    }
    Outcome::Removed
}

fn promote(tables: &mut Tables<'_>, key: &Key, which: &ReleaseKey, cause: Cause<'_>) -> Outcome {
    let Some(gray) = release(tables, key, which).filter(|gray| gray.audience.is_some()) else {
        return Outcome::Missing;
    };
    let text = tables.get(CONFIGURATION_TEXTS, &text_key(gray.version));
    let former = release(tables, key, &ReleaseKey::Formal);
    // What a gray release does not say about itself stays as it is.
    let mut attributes = gray.attributes.clone();
    if let Some(former) = former.as_ref().map(|former| &former.attributes) {
        attributes.kind = attributes.kind.or_else(|| former.kind.clone());
        attributes.description = attributes.description.or_else(|| former.description.clone());
        attributes.purpose = attributes.purpose.or_else(|| former.purpose.clone());
        attributes.effect = attributes.effect.or_else(|| former.effect.clone());
        attributes.schema = attributes.schema.or_else(|| former.schema.clone());
    }
    let publication = Publication {
        key: key.clone(),
        text: text.unwrap_or_default(),
        md5: gray.md5,
        attributes,
        audience: None,
        condition: Condition::None,
    };
    let published = publish(tables, publication, cause);
    remove(tables, key, which, cause);
    published
}

pub(super) fn complete(tables: &mut Tables<'_>) -> Outcome {
    tables.put(CONFIGURATION_STATE, COMPLETE, Vec::new());
    Outcome::Done
}

impl Change {
    /// Reads a changed row. A row of an unknown form, and one that no reader needs, gives nothing.
    pub(in crate::parts) fn read(row: &RowChange) -> Option<Change> {
        if row.table == CONFIGURATION_STATE {
            return match row.key.as_slice() {
                COMPLETE => Some(Change::Complete),
                RULES => postcard::from_bytes(row.value.as_deref()?)
                    .ok()
                    .map(Change::Rules),
                _ => super::marks::read(row),
            };
        }
        if row.table == CHANGE_SETS {
            return super::change_sets::read(row).map(Change::Set);
        }
        if row.table == CONFIGURATION_HISTORY {
            let number = u64::from_be_bytes(*row.key.first_chunk()?);
            let recorded = Recorded::read(number, row.value.as_deref()?).ok()?;
            return Some(Change::Recorded(Box::new(recorded)));
        }
        let (key, which) = postcard::from_bytes(&row.key).ok()?;
        let now = match &row.value {
            Some(value) => Some(Box::new(postcard::from_bytes(value).ok()?)),
            None => None,
        };
        Some(Change::Release { key, which, now })
    }
}

fn put(tables: &mut Tables<'_>, key: &Key, which: &ReleaseKey, release: &Release) {
    if let Ok(row) = encode(release) {
        tables.put(CONFIGURATIONS, &row_key(key, which), row);
    }
}

pub(in crate::parts) fn release(tables: &mut Tables<'_>, key: &Key, which: &ReleaseKey) -> Option<Release> {
    let row = tables.get(CONFIGURATIONS, &row_key(key, which))?;
    postcard::from_bytes(&row).ok()
}

/// All releases of a configuration.
pub(in crate::parts) fn releases(tables: &mut Tables<'_>, key: &Key) -> Vec<(ReleaseKey, Release)> {
    let mut found = Vec::new();
    let prefix = encode(key).unwrap_or_default();
    tables.scan(CONFIGURATIONS, &prefix, |row, value| {
        let which = postcard::from_bytes::<(Key, ReleaseKey)>(row).map(|(_, which)| which);
        if let (Ok(which), Ok(release)) = (which, postcard::from_bytes(value)) {
            found.push((which, release));
        }
        std::ops::ControlFlow::Continue(())
    });
    found
}

/// Compares the texts themselves: an author can make two with the same MD5.
pub(super) fn has_content(tables: &mut Tables<'_>, release: &Release, publication: &Publication) -> bool {
    let [key, new_key] = [&release.attributes, &publication.attributes]
        .map(|attributes| attributes.encrypted_key.as_deref().unwrap_or_default());
    release.md5 == publication.md5
        && key == new_key
        && tables
            .get(CONFIGURATION_TEXTS, &text_key(release.version))
            .as_ref()
            == Some(&publication.text)
}
