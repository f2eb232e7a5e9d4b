//! Tests of the conditions of commands about users.

use super::*;
use crate::tables::MemoryRows;

#[derive(Default)]
struct Store(MemoryRows, u64);

impl Store {
    fn apply(&mut self, command: Command) -> Outcome {
        self.1 += 1;
        command.apply(&mut Tables::new(&mut self.0, self.1))
    }

    fn after(&mut self, command: Command) -> Option<Row> {
        match self.apply(command) {
            Outcome::Done(rows) => rows[1].clone(),
            refused => panic!("{refused:?}"),
        }
    }
}

fn administrator(name: &str) -> User {
    User {
        name: name.into(),
        hash: Some(Secret("hash".into())),
        roles: [ADMINISTRATOR.into()].into(),
        created: 100,
        not_before: 100,
        ..User::default()
    }
}

#[test]
fn there_is_one_first_administrator_and_the_last_one_stays() {
    let mut store = Store::default();
    store.after(Command::FirstAdministrator(administrator("a")));
    assert_eq!(
        store.apply(Command::FirstAdministrator(administrator("b"))),
        Outcome::Exists
    );
    let remove = Command::Remove(Key::User("a".into()));
    for command in [
        remove.clone(),
        Command::Edit("a".into(), vec![Edit::Lock(true)]),
        Command::Edit("a".into(), vec![Edit::RemoveRole(ADMINISTRATOR.into())]),
    ] {
        assert_eq!(store.apply(command), Outcome::LastAdministrator);
    }
    assert_eq!(version(&store.0).unwrap(), 1, "a refusal changes nothing");
    store.after(Command::Add(Row::User(administrator("b"))));
    assert_eq!(store.after(remove.clone()), None);
    assert_eq!(store.apply(remove), Outcome::Missing);
}

#[test]
fn neither_a_slow_clock_nor_a_backup_brings_revoked_tokens_back() {
    let mut store = Store::default();
    store.after(Command::Add(Row::User(administrator("a"))));
    let revoke = Edit::RevokeTokens {
        time: 7,
        spared: None,
    };
    let revoked = Some(Row::User(User {
        not_before: 101,
        ..administrator("a")
    }));
    assert_eq!(store.after(Command::Edit("a".into(), vec![revoke])), revoked);
    let saved = User {
        hash: None,
        ..administrator("a")
    };
    assert_eq!(store.after(Command::Restore(Row::User(saved))), revoked);
}

#[test]
fn two_keys_are_valid_at_a_time() {
    let mut store = Store::default();
    let [one, two, three] = ["1", "2", "3"].map(|key| Secret(key.into()));
    store.after(Command::RotateKey(one));
    store.after(Command::RotateKey(two.clone()));
    assert_eq!(
        store.after(Command::RotateKey(three.clone())),
        Some(Row::TokenKeys(vec![three, two]))
    );
}

#[test]
fn pages_have_each_row_once() {
    let mut store = Store::default();
    for name in ["a", "b", "c"] {
        store.after(Command::Add(Row::User(administrator(name))));
    }
    let all = page(&store.0, 0, usize::MAX).unwrap();
    let single: Vec<_> = (0..9).flat_map(|skip| page(&store.0, skip, 1).unwrap()).collect();
    assert_eq!((all.len(), single), (4, all));
}

#[test]
fn the_maker_of_a_token_follows_a_row_that_earlier_releases_read() {
    let plain = Machine {
        name: "m".into(),
        hash: Secret("h".into()),
        roles: [].into(),
        networks: Vec::new(),
        created: 2,
        expires: None,
        maker: None,
    };
    let made = Row::Machine(Machine {
        maker: Some("u".into()),
        ..plain.clone()
    });
    assert_eq!(Command::Add(Row::Machine(plain.clone())).with_maker(), None);
    let (mut store, add) = (Store::default(), Command::Add(made.clone()).with_maker().unwrap());
    let bytes = postcard::to_vec(&add).unwrap();
    assert_eq!(bytes, b"\x07\x01m\x01h\0\0\x02\0\x01u\0");
    store.after(postcard::from_bytes(&bytes).unwrap());
    assert_eq!(store.apply(add), Outcome::Exists);
    store.after(Command::Restore(made.clone()).with_maker().unwrap());

    let row = &store.0[&full_key(USERS, &made.key().bytes())];
    assert_eq!(row, b"\x03\x01m\x01h\0\0\x02\0\x01u");
    assert_eq!(postcard::from_bytes(row), Ok(Row::Machine(plain)));
    assert_eq!(read_row(row), Some(made));
}

fn bind(provider: Provider, name: &str, former: &str, subject: &str) -> Command {
    let user = ExternalUser {
        name: name.into(),
        provider,
        subject: subject.into(),
        groups: [].into(),
        issued: 0,
    };
    Command::Bind {
        user,
        former: former.into(),
        time: 2,
    }
}

#[test]
fn a_name_has_one_subject_and_a_subject_has_one_name() {
    let (mut store, first) = (Store::default(), bind(Provider::Ldap, "a", "", "1"));
    assert_eq!(postcard::to_vec(&first).unwrap(), b"\x08\x01a\0\x011\0\0\0\x02");
    store.after(Command::Add(Row::User(administrator("a"))));
    for (command, passes) in [
        bind(Provider::Oidc, "a", "", "1"),
        first.clone(),
        first,
        bind(Provider::Ldap, "a", "", "2"),
        bind(Provider::Ldap, "b", "", "1"),
        bind(Provider::Ldap, "a", "1", "2"),
        bind(Provider::Ldap, "b", "", "1"),
    ]
    .into_iter()
    .zip([false, true, true, false, false, true, true])
    {
        assert_eq!(
            store.apply(command.clone()) != Outcome::Exists,
            passes,
            "{command:?}"
        );
    }
    assert!(
        page(&store.0, 0, usize::MAX)
            .unwrap()
            .contains(&Row::User(administrator("a")))
    );
}
