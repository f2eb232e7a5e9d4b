//! The bytes on disks and between members never change: nodes read the files of all earlier versions, and members of two
//! adjacent versions work together. `formats.txt` has the bytes of the first version. Only add lines to it.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write;

use openraft::raft::{AppendEntriesRequest, VoteResponse};
use openraft::vote::leader_id_adv::CommittedLeaderId;
use openraft::{BasicNode, EntryPayload};

use crate::identity::GroupId;
use crate::log::sample_records;
use crate::messages::{
    Appended, Details, Envelope, Hello, IdentityState, Replica, RpcRequest, RpcResponse, SnapshotPiece,
    Standing, decode, encode,
};
use crate::parts::instances::{Command as Instances, Key, Outcome as Done, Versioned};
use crate::parts::{Command, Outcome, configurations, users, webhooks};
use crate::raft_types::{
    Entry, Membership, Piece, Position, Proposal, StoredMembership, Vote, Write as OneWrite, WriteId,
};
use crate::tables::{MemoryRows, Tables};

const KNOWN: &str = include_str!("formats.txt");

fn position() -> Position {
    Position::new(CommittedLeaderId { term: 3, node_id: 7 }, 300)
}

fn membership() -> Membership {
    let nodes = BTreeMap::from([(7, BasicNode::new("a:1")), (8, BasicNode::new("b:1"))]);
    Membership::new(vec![BTreeSet::from([7]), BTreeSet::from([7, 8])], nodes).unwrap()
}

fn key() -> Key {
    Key {
        namespace: "n".into(),
        group: "g".into(),
        service: "s".into(),
        ip: "10.0.0.1".into(),
        port: 80,
    }
}

/// One entry of each kind.
pub(crate) fn entries() -> Vec<Entry> {
    let id = WriteId {
        process: 1,
        number: 2,
    };
    let write = OneWrite {
        id,
        command: vec![1, 2].into(),
    };
    let piece = Piece {
        write: id,
        parcel: id,
        number: 1,
        n_pieces: 2,
        bytes: vec![3].into(),
    };
    let payloads = [
        EntryPayload::Blank,
        EntryPayload::Normal(Proposal::Writes(vec![write])),
        EntryPayload::Normal(Proposal::Piece(piece)),
        EntryPayload::Membership(membership()),
    ];
    let entry = |payload| Entry {
        log_id: position(),
        payload,
    };
    payloads.map(entry).into()
}

fn requests() -> Vec<RpcRequest> {
    let group = GroupId {
        number: 1,
        initiator: 7,
    };
    let Some(EntryPayload::Normal(Proposal::Writes(writes))) =
        entries().into_iter().nth(1).map(|entry| entry.payload)
    else {
        panic!("the second entry has writes");
    };
    let Some(EntryPayload::Normal(Proposal::Piece(piece))) =
        entries().into_iter().nth(2).map(|entry| entry.payload)
    else {
        panic!("the third entry has a piece");
    };
    vec![
        RpcRequest::Hello(hello()),
        RpcRequest::Bootstrap(group),
        RpcRequest::PreVote(Some(position())),
        RpcRequest::Vote(Vote::new(3, 7), Some(position())),
        RpcRequest::Append(AppendEntriesRequest {
            vote: Vote::new_committed(3, 7),
            prev_log_id: None,
            entries: entries(),
            leader_commit: Some(position()),
        }),
        RpcRequest::Snapshot(SnapshotPiece {
            vote: Vote::new_committed(3, 7),
            position: Some(position()),
            membership: StoredMembership::new(Some(position()), membership()),
            snapshot_id: "s".into(),
            offset: 5,
            data: vec![1].into(),
            done: true,
        }),
        RpcRequest::Writes(writes),
        RpcRequest::Piece(piece),
        RpcRequest::Leaving,
        RpcRequest::Remove(8),
    ]
}

fn hello() -> Hello {
    Hello {
        id: 7,
        address: "a:1".into(),
        group: Some(GroupId {
            number: 1,
            initiator: 7,
        }),
        is_new: true,
        members: vec![7, 8],
        listed: vec!["a:1".into()],
        level: 0,
        details: Box::default(),
    }
}

fn responses() -> Vec<RpcResponse> {
    vec![
        RpcResponse::Hello(hello()),
        RpcResponse::Yes,
        RpcResponse::No,
        RpcResponse::Vote(VoteResponse {
            vote: Vote::new(3, 7),
            vote_granted: true,
            last_log_id: None,
        }),
        RpcResponse::Append(Appended::All),
        RpcResponse::Append(Appended::UpTo(Some(position()))),
        RpcResponse::Append(Appended::Conflict),
        RpcResponse::Append(Appended::HigherVote(Vote::new(4, 8))),
        RpcResponse::Snapshot(Vote::new(3, 7)),
        RpcResponse::Written(301, outcomes()),
        RpcResponse::NotLeader,
        RpcResponse::Refused("no".into()),
    ]
}

fn outcomes() -> Vec<Outcome> {
    let outcomes = [
        Done::Written { version: 5 },
        Done::Deleted,
        Done::Missing,
        Done::Conflict { current: Some(5) },
    ];
    outcomes.map(Outcome::Instances).into()
}

fn commands() -> Vec<Command> {
    let commands = [
        Instances::Put {
            key: key(),
            value: vec![1],
        },
        Instances::PutIf {
            key: key(),
            value: vec![1],
            expected: Some(5),
        },
        Instances::Delete { key: key() },
        Instances::DeleteIf {
            key: key(),
            expected: 5,
        },
    ];
    commands.map(Command::Instances).into()
}

fn configurations() -> Vec<configurations::Command> {
    use configurations::{
        Attributes, Audience, Author, Authorship, Command, Condition, Kept, Key, Publication, ReleaseKey,
    };
    let key = Key {
        namespace: "n".into(),
        group: "g".into(),
        data_id: "d".into(),
    };
    let origin = Authorship {
        author: Author {
            user: Some("u".into()),
            ip: "10.0.0.1".into(),
        },
        time: 300,
        kept: Kept {
            since: 1,
            bytes: 4000,
        },
    };
    let text = |text: &str| Some(text.into());
    let attributes = Attributes {
        kind: text("json"),
        app: text("a"),
        tags: text("t"),
        description: text("d"),
        purpose: text("p"),
        effect: text("e"),
        schema: text("s"),
        encrypted_key: text("k"),
    };
    let publish = |audience, condition| {
        let publication = Publication {
            key: key.clone(),
            text: vec![1],
            md5: [7; 16],
            attributes: attributes.clone(),
            audience,
            condition,
        };
        Command::Publish(Box::new(publication), origin.clone())
    };
    vec![
        publish(None, Condition::None),
        publish(
            Some(Audience::Addresses("1.1.1.1".into())),
            Condition::Md5("m".into()),
        ),
        publish(Some(Audience::Tag("t".into())), Condition::Absent),
        Command::Remove(key.clone(), ReleaseKey::Formal, origin.clone()),
        Command::Promote(key.clone(), ReleaseKey::Beta, origin.clone()),
        Command::Remove(key.clone(), ReleaseKey::Tag("t".into()), origin.clone()),
        Command::Complete,
    ]
}

/// The rows that a configuration has on disk.
fn configuration_rows() -> Vec<(Vec<u8>, Vec<u8>)> {
    let mut rows = MemoryRows::new();
    for (version, command) in (1..).zip(configurations().into_iter().take(3)) {
        let mut tables = Tables::new(&mut rows, version);
        Command::Configurations(command).apply(&mut tables);
        tables.finish().unwrap();
    }
    rows.into_iter().collect()
}

/// Commands about users with their outcomes, the rows that they leave, and the request for these rows.
fn forms_of_users() -> Vec<(&'static str, Vec<u8>)> {
    use users::Command::{Add, Edit, FirstAdministrator, Remove, Restore, RotateKey};
    let secret = || users::Secret("h".into());
    let user = users::User {
        name: "u".into(),
        roles: [users::ADMINISTRATOR.into()].into(),
        created: 1,
        ..users::User::default()
    };
    let grant = users::Grant {
        role: "r".into(),
        resource: "*".into(),
        action: "w".into(),
    };
    let machine = users::Machine {
        name: "m".into(),
        hash: secret(),
        roles: ["r".into()].into(),
        networks: vec!["::1".into()],
        created: 2,
        expires: Some(3),
        maker: None,
    };
    let edits = vec![
        users::Edit::Password(secret()),
        users::Edit::Lock(false),
        users::Edit::RevokeTokens {
            time: 4,
            spared: Some(5),
        },
        users::Edit::AddRole("r".into()),
        users::Edit::RemoveRole("s".into()),
    ];
    let commands = [
        FirstAdministrator(user.clone()),
        FirstAdministrator(user),
        Edit("u".into(), edits),
        Add(users::Row::Grant(grant, 0)),
        Restore(users::Row::Machine(machine)),
        RotateKey(secret()),
        Remove(users::Key::User("u".into())),
        Remove(users::Key::User("v".into())),
    ];
    let mut forms = applied_to_users(commands);
    forms.push((
        "question",
        encode(&RpcRequest::Users { known: 1, skip: 2 }).unwrap().into(),
    ));
    forms.push((
        "answer",
        encode(&RpcResponse::Users(3, vec![users::Row::Version(3)]))
            .unwrap()
            .into(),
    ));
    forms
}

/// These commands with their outcomes, and the rows that they leave.
fn applied_to_users<const N: usize>(commands: [users::Command; N]) -> Vec<(&'static str, Vec<u8>)> {
    let (mut rows, mut forms) = (MemoryRows::new(), Vec::new());
    for (version, command) in (1..).zip(commands.map(Command::Users)) {
        forms.push(("command", postcard::to_vec(&command).unwrap()));
        let outcome = command.apply(&mut Tables::new(&mut rows, version));
        forms.push(("outcome", postcard::to_vec(&outcome).unwrap()));
    }
    forms.extend(
        rows.into_iter()
            .map(|(key, value)| ("row", [key, value].concat())),
    );
    forms
}

/// The commands about users and groups of LDAP and OIDC.
fn forms_of_providers() -> Vec<(&'static str, Vec<u8>)> {
    let user = users::ExternalUser {
        name: "u".into(),
        provider: users::Provider::Oidc,
        subject: "s".into(),
        groups: ["g".into()].into(),
        issued: 1,
    };
    let mapping = users::GroupRole {
        provider: users::Provider::Ldap,
        group: "g".into(),
        role: "r".into(),
    };
    let commands = [
        users::Command::Link(user, 2),
        users::Command::Add(users::Row::GroupRole(mapping)),
    ];
    applied_to_users(commands)
}

fn form_of_batch_with_instances() -> (&'static str, Vec<u8>) {
    let instances = vec![Instances::Delete { key: key() }];
    let batch = configurations::Command::BatchWithInstances(Vec::new(), Default::default(), instances);
    let command = Command::Configurations(batch);
    ("command", postcard::to_vec(&command).unwrap())
}

/// The commands of level 2, the entry of the history with a note, and the introduction that names this level.
fn forms_of_level_2() -> Vec<(&'static str, Vec<u8>)> {
    use configurations::{Action, Command as Plain, Edit, ReleaseKey};
    let edits = configurations().into_iter().filter_map(|command| {
        let (action, origin) = match command {
            Plain::Publish(publication, origin) => publication
                .audience
                .is_none()
                .then_some((Action::Publish(publication), origin))?,
            Plain::Promote(key, which, origin) => (Action::Promote(key, which), origin),
            Plain::Remove(key, ReleaseKey::Formal, origin) => {
                (Action::Remove(key, ReleaseKey::Formal), origin)
            }
            _ => return None,
        };
        Some(Command::Configurations(Plain::Edit(Box::new(Edit {
            action,
            base: vec![(ReleaseKey::Formal, 0)],
            note: Some("why".into()),
            origin,
        }))))
    });
    let (mut rows, mut forms) = (MemoryRows::new(), Vec::new());
    for command in edits {
        forms.push(("command", postcard::to_vec(&command).unwrap()));
        command.apply(&mut Tables::new(&mut rows, 1));
    }
    let history = rows.into_iter().filter(|(key, _)| key[0] == 5);
    forms.extend(history.map(|(key, value)| ("row", [key, value].concat())));
    let hello = RpcResponse::Hello(Hello { level: 2, ..hello() });
    forms.push(("answer", encode(&hello).unwrap().into()));
    forms
}

/// Introductions with the name of the cluster, and each identity state.
fn forms_with_details() -> [(&'static str, Vec<u8>); 5] {
    let states = [
        IdentityState::Checking,
        IdentityState::Original,
        IdentityState::MovedFrom("b:1".into()),
        IdentityState::CloneOf("b:1".into()),
        IdentityState::RivalOf("b:1".into()),
    ];
    states.map(|identity_state| {
        let details = Details {
            cluster: "c".into(),
            identity_state,
            leader: Some(8),
            expects_at: Some("d:1".into()),
            knows_predecessor: true,
            n_lost_to_leader: 2,
            standing: Standing::default(),
        };
        let hello = Hello {
            level: 6,
            details: Box::new(details),
            ..hello()
        };
        let envelope = Envelope {
            from: 7,
            to: None,
            group: None,
            request: RpcRequest::Hello(hello),
            cluster: "c".into(),
        };
        ("question", encode(&envelope).unwrap().into())
    })
}

/// The request for digests, and a response. Its bytes also pin the hash function.
fn forms_of_comparison() -> [(&'static str, Vec<u8>); 2] {
    let mut digests = crate::digests::Digests::new(300);
    digests.add(b"\x01key", 7);
    let response = RpcResponse::Replica(Replica {
        digests: Some(digests),
        leads_with: Some(Vote::new_committed(3, 7)),
        n_entries: 301,
    });
    [
        ("question", encode(&RpcRequest::Replica).unwrap().into()),
        ("answer", encode(&response).unwrap().into()),
    ]
}

/// The commands that skip an event of a webhook.
fn forms_of_level_4() -> [(&'static str, Vec<u8>); 2] {
    [webhooks::Waiting::Message(2), webhooks::Waiting::Notice(3)].map(|event| {
        let skip = webhooks::Command::Skip {
            name: "w".into(),
            version: 1,
            event,
            time: 4,
            not_before: 5,
        };
        ("command", postcard::to_vec(&Command::Webhooks(skip)).unwrap())
    })
}

/// The commands about webhooks with their outcomes, and the rows that they leave.
fn forms_of_webhooks() -> Vec<(&'static str, Vec<u8>)> {
    use webhooks::{Attempt, Checkpoint, Collection, Effect, Message};
    let put = webhooks::Command::Put {
        name: "w".into(),
        definition: users::Secret("d".into()),
        is_enabled: true,
        base: Some(0),
        time: 5,
    };
    let message = |time| Message {
        id: "i".into(),
        time,
        topic: Some([time as u8; 16]),
        body: "b".into(),
    };
    let collect = webhooks::Command::Collect(Box::new(Collection {
        checkpoint: Checkpoint {
            revision: 1,
            cursor: 300,
            scope: "s".into(),
        },
        states: vec![(vec![1], Some(vec![2])), (vec![3], None)],
        messages: [6, 7, 8].map(|time| (message(time), vec![1])).into(),
    }));
    let effects = [
        Effect::None,
        Effect::Delivered {
            below: 1,
            n_dropped: 2,
            not_before: 3,
        },
        Effect::Failed {
            n_failures: 4,
            not_before: 5,
        },
        Effect::Gone,
    ];
    let settled = effects
        .into_iter()
        .zip(1..)
        .map(|(effect, time)| webhooks::Command::Settle {
            name: "w".into(),
            version: 1,
            attempt: Attempt {
                time,
                took: 2,
                node: "a:1".into(),
                event_id: "i".into(),
                event_type: "t".into(),
                n_events: 3,
                status: Some(500),
                error: Some("e".into()),
            },
            effect,
        });
    let expire = webhooks::Command::Expire {
        id: 1,
        before: 8,
        time: 9,
    };
    let commands = [put.clone(), put, collect].into_iter().chain(settled);
    let commands = commands.chain([expire, webhooks::Command::Remove("x".into())]);
    let (mut rows, mut forms) = (MemoryRows::new(), Vec::new());
    for (command, version) in commands.map(Command::Webhooks).zip(1..) {
        forms.push(("command", postcard::to_vec(&command).unwrap()));
        let outcome = command.apply(&mut Tables::new(&mut rows, version));
        forms.push(("outcome", postcard::to_vec(&outcome).unwrap()));
    }
    forms.extend(
        rows.into_iter()
            .map(|(key, value)| ("row", [key, value].concat())),
    );
    forms
}

/// All forms, each with its bytes.
fn forms() -> String {
    let mut out = String::new();
    let mut add = |name: &str, bytes: &[u8]| {
        let bytes: String = bytes.iter().map(|byte| format!("{byte:02x}")).collect();
        writeln!(out, "{name} {bytes}").unwrap();
    };
    for record in sample_records() {
        add("record", &record);
    }
    let to_bytes = |value: &Versioned| postcard::to_vec(value).unwrap();
    add(
        "instance",
        &to_bytes(&Versioned {
            version: 5,
            value: vec![1],
        }),
    );
    add("key", &postcard::to_vec(&key()).unwrap());
    for command in commands() {
        add("command", &postcard::to_vec(&command).unwrap());
    }
    for request in requests() {
        let group = Some(GroupId {
            number: 1,
            initiator: 7,
        });
        let envelope = Envelope {
            from: 7,
            to: Some(8),
            group,
            request,
            cluster: String::new(),
        };
        add("question", &encode(&envelope).unwrap());
    }
    for response in responses() {
        add("answer", &encode(&response).unwrap());
    }
    for command in configurations() {
        let command = Command::Configurations(command);
        add("command", &postcard::to_vec(&command).unwrap());
    }
    for (key, value) in configuration_rows() {
        add("row", &[key, value].concat());
    }
    let outcomes = [
        configurations::Outcome::Published { version: 5 },
        configurations::Outcome::Removed,
        configurations::Outcome::Missing,
        configurations::Outcome::Refused,
        configurations::Outcome::Done,
    ];
    for outcome in outcomes.map(Outcome::Configurations) {
        add("outcome", &postcard::to_vec(&outcome).unwrap());
    }
    add("question", &encode(&RpcRequest::Committed).unwrap());
    add("answer", &encode(&RpcResponse::Committed(300)).unwrap());
    for (name, bytes) in forms_of_users()
        .into_iter()
        .chain(forms_of_level_2())
        .chain(forms_of_webhooks())
        .chain(forms_of_level_4())
        .chain(crate::parts::rollouts::tests::forms())
        .chain(crate::parts::proposals::tests::forms())
        .chain(forms_of_providers())
        .chain([form_of_batch_with_instances()])
        .chain(forms_with_details())
        .chain(forms_of_comparison())
        .chain(crate::parts::change_set_tests::forms())
    {
        add(name, &bytes);
    }
    out
}

#[test]
fn bytes_on_disks_and_between_members_stay_as_they_are() {
    let forms = forms();
    assert!(forms == KNOWN, "the forms have changed, they are now:\n{forms}");
}

#[test]
fn an_introduction_without_a_level_or_details_is_read() {
    for level in [0, 2] {
        let bytes = encode(&RpcResponse::Hello(Hello { level, ..hello() })).unwrap();
        std::assert_matches!(decode(&bytes), Ok(RpcResponse::Hello(read)) if read.level == level);
    }
}
