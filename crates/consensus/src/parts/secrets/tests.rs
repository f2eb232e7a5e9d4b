//! Tests of the rules that only the store can keep when requests race.

use super::*;
use crate::parts::configurations::{self, Authorship, Condition, Kept, Publication, ReleaseKey};
use crate::parts::{self, bridge, proposals};
use crate::tables::{MemoryRows, Tables};

#[derive(Default)]
struct World {
    rows: MemoryRows,
    n_writes: u64,
}

fn key() -> Key {
    Key {
        namespace: "public".into(),
        group: "G".into(),
        data_id: "a".into(),
    }
}

fn id(number: u32) -> VersionId {
    VersionId {
        key: key(),
        name: VersionName {
            secret: "db".into(),
            number,
        },
    }
}

fn ciphertext(nonce: u8) -> Ciphertext {
    Ciphertext {
        key_id: [0; 8],
        nonce: [nonce; 12],
        bytes: vec![1],
        class: Class::Verbatim,
        escaping: Escaping::V1,
    }
}

fn version(nonce: u8) -> Box<Version> {
    Box::new(Version {
        author: Author::default(),
        created: 1,
        ciphertext: Some(ciphertext(nonce)),
    })
}

fn origin() -> Authorship {
    Authorship {
        author: Author::default(),
        time: 1,
        kept: Kept {
            since: 0,
            bytes: u64::MAX,
        },
    }
}

fn publication(text: &str) -> configurations::Command {
    let publication = Publication {
        key: key(),
        text: text.into(),
        md5: [0; 16],
        attributes: Default::default(),
        audience: None,
        condition: Condition::None,
    };
    configurations::Command::Publish(Box::new(publication), origin())
}

fn proposal(text: &str) -> proposals::Command {
    let file = proposals::ProposedFile {
        key: key(),
        base: 0,
        base_md5: None,
        removes: false,
        details: String::new(),
        start: 0,
    };
    let proposal = proposals::Proposal {
        files: vec1::Vec1::new(file),
        author: Author::default(),
        maker: None,
        created: 1,
        digest: text.into(),
    };
    proposals::Command::Open {
        proposal: Box::new(proposal),
        text: text.into(),
        replaces: None,
    }
}

impl World {
    /// The outcome, if this part has decided.
    fn write(&mut self, command: impl Into<parts::Command>) -> Option<Outcome> {
        self.n_writes += 1;
        match command
            .into()
            .apply(&mut Tables::new(&mut self.rows, self.n_writes))
        {
            parts::Outcome::Secrets(outcome) => Some(outcome),
            _ => None,
        }
    }

    fn with_versions(n_versions: u32) -> Self {
        let mut world = World::default();
        for number in 1..=n_versions {
            assert_eq!(
                world.write(Command::Add(id(number), version(1))),
                Some(Outcome::Done)
            );
        }
        world
    }

    /// Each number with the first byte of its nonce.
    fn versions(&self) -> Vec<(u32, Option<u8>)> {
        let all = page(&self.rows, None, usize::MAX).unwrap().into_iter().rev();
        all.map(|(id, version)| (id.name.number, version.ciphertext.map(|it| it.nonce[0])))
            .collect()
    }
}

#[test]
fn a_reference_has_a_name_and_a_number_without_a_colon() {
    let found = |text: &str| {
        let all = references::find(text.as_bytes());
        Vec::from_iter(all.map(|it| {
            it.version
                .map(|name| (name.reference(), it.bytes.start, it.bytes.end))
        }))
    };
    let (first, second) = ("${rollcall.secret.db.1}", "${rollcall.secret.a-2.4294967295}");
    assert_eq!(
        found(&format!("${{secret:db}} {first}{second}")),
        [
            Some((first.to_owned(), 13, 36)),
            Some((second.to_owned(), 36, 69))
        ]
    );
    let long = format!("{}.1}}", "a".repeat(64));
    for rest in [
        "db}",
        "db.0}",
        "db.01}",
        "db.+1}",
        "db.1:x}",
        "Db.1}",
        "1a.1}",
        ".1}",
        "db.1",
        "db.4294967296}",
        &long,
    ] {
        assert_eq!(found(&format!("${{rollcall.secret.{rest}")), [None], "{rest}");
    }
}

#[test]
fn a_number_is_never_used_again() {
    let mut world = World::with_versions(3);
    for number in [1, 3, 1, 3] {
        assert_eq!(world.write(Command::Destroy(id(number))), Some(Outcome::Done));
    }
    assert_eq!(world.versions(), [(2, Some(1)), (3, None)]);
    assert_eq!(world.write(Command::Destroy(id(4))), Some(Outcome::Missing));
    for number in [1, 3, 5] {
        assert_eq!(
            world.write(Command::Add(id(number), version(2))),
            Some(Outcome::Conflict)
        );
    }
    assert_eq!(world.write(Command::Add(id(4), version(2))), Some(Outcome::Done));
    assert_eq!(world.versions(), [(2, Some(1)), (4, Some(2))]);
    assert_eq!(world.rows[&full_key(SECRETS, &COUNT)], 2_u64.to_be_bytes());
}

#[test]
fn nothing_names_a_version_that_is_missing_or_destroyed() {
    let mut world = World::with_versions(2);
    for broken in [
        "${rollcall.secret.db.3}",
        "${rollcall.secret.db}",
        "${rollcall.secret.db.1}${rollcall.secret.x.1}",
    ] {
        assert_eq!(world.write(publication(broken)), Some(Outcome::BrokenReference));
        assert_eq!(world.write(proposal(broken)), Some(Outcome::BrokenReference));
    }
    assert_eq!(world.write(publication("${rollcall.secret.db.1}")), None);
    let release = world.n_writes;
    assert_eq!(world.write(proposal("${rollcall.secret.db.2}")), None);
    let open = world.n_writes;
    assert_eq!(
        world.write(Command::Destroy(id(1))),
        Some(Outcome::UsedByRelease(release))
    );
    assert_eq!(
        world.write(Command::Destroy(id(2))),
        Some(Outcome::UsedByProposal(open))
    );

    // A removal keeps the secrets.
    world.write(configurations::Command::Remove(
        key(),
        ReleaseKey::Formal,
        origin(),
    ));
    assert_eq!(world.versions().len(), 2);
    assert_eq!(world.write(Command::Destroy(id(1))), Some(Outcome::Done));
    assert_eq!(
        world.write(publication("${rollcall.secret.db.1}")),
        Some(Outcome::BrokenReference)
    );
}

#[test]
fn the_first_secret_gives_no_meaning_to_an_older_text() {
    let text = "${rollcall.secret.db.1}";
    for earlier in [parts::Command::from(publication(text)), proposal(text).into()] {
        let mut world = World::default();
        assert_eq!(world.write(earlier), None);
        assert_eq!(
            world.write(Command::Add(id(1), version(1))),
            Some(Outcome::HasReference)
        );
    }
}

#[test]
fn a_reencryption_revives_nothing() {
    let mut world = World::with_versions(4);
    world.write(Command::Destroy(id(1)));
    world.write(Command::Destroy(id(4)));
    let all =
        [(1, 1), (2, 1), (3, 9), (4, 1)].map(|(number, former)| (id(number), [former; 12], ciphertext(2)));
    assert_eq!(
        world.write(Command::Reencrypt(all.into())),
        Some(Outcome::Reencrypted(1))
    );
    assert_eq!(world.versions(), [(2, Some(2)), (3, Some(1)), (4, None)]);
}

#[test]
fn a_restore_replaces_no_ciphertext() {
    let mut world = World::with_versions(2);
    let destroyed = Box::new(Version {
        ciphertext: None,
        ..*version(0)
    });
    world.write(Command::Destroy(id(1)));
    assert_eq!(
        world.write(Command::Restore(id(2), version(2))),
        Some(Outcome::Conflict)
    );
    for (number, saved) in [
        (2, version(1)),
        (2, destroyed.clone()),
        (5, destroyed),
        (1, version(3)),
    ] {
        assert_eq!(
            world.write(Command::Restore(id(number), saved)),
            Some(Outcome::Done)
        );
    }
    assert_eq!(world.versions(), [(1, Some(3)), (2, Some(1)), (5, None)]);
}

#[test]
fn a_full_store_takes_a_version_when_one_is_destroyed() {
    let mut world = World::with_versions(2);
    world
        .rows
        .insert(full_key(SECRETS, &COUNT), MAX_VERSIONS.to_be_bytes().into());
    assert_eq!(
        world.write(Command::Add(id(3), version(1))),
        Some(Outcome::TooMany)
    );
    world.write(Command::Destroy(id(1)));
    assert_eq!(world.write(Command::Add(id(3), version(1))), Some(Outcome::Done));
}

#[test]
fn secrets_and_a_bridge_exclude_each_other() {
    let source = bridge::NacosAccess {
        nodes: Vec::new(),
        login: None,
        namespaces: Vec::new(),
    };
    let bridge = Some(Box::new(bridge::Bridge {
        source,
        started: 1,
        only_here: Vec::new(),
    }));
    let start = bridge::Command::Set {
        base: 0,
        bridge,
        compared: None,
    };
    let mut world = World::with_versions(1);
    assert_eq!(world.write(start.clone()), Some(Outcome::BesideBridge));
    world.write(Command::Destroy(id(1)));
    assert_eq!(world.write(start), None);
    assert_eq!(
        world.write(Command::Add(id(2), version(1))),
        Some(Outcome::BesideBridge)
    );
    assert_eq!(
        world.write(Command::Restore(id(1), version(1))),
        Some(Outcome::BesideBridge)
    );
}

#[test]
fn class_and_escaping_outlast_the_log_and_a_reencryption() {
    for (class, escaping, suffix) in [
        (Class::Verbatim, Escaping::V1, &[][..]),
        (Class::Simple, Escaping::V1, &[1]),
        (Class::Text, Escaping::V1, &[2]),
        (Class::Text, Escaping::V2, &[2, 1]),
    ] {
        let stated = |nonce| version(nonce).with_class(class).with_escaping(escaping);
        for command in [Command::adding, Command::restoring] {
            let command = parts::Command::from(command(id(1), stated(1)));
            let logged = postcard::to_vec(&command).unwrap();
            let mut world = World::default();
            world.write(postcard::from_bytes::<parts::Command>(&logged).unwrap());
            world.write(Command::Reencrypt(vec![(id(1), [1; 12], ciphertext(2))]));
            assert_eq!(page(&world.rows, None, 1).unwrap(), [(id(1), stated(2))]);
            let former_row = postcard::to_vec(&version(2)).unwrap();
            assert_eq!(
                world.rows[&full_key(SECRETS, &id(1).row_key())],
                [&former_row[..], suffix].concat()
            );
        }
    }
}
