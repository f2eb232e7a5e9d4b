//! All rows about users at one moment, in the forms that requests need.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;
use std::sync::Arc;

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use rollcall_consensus::parts::users::{
    ADMINISTRATOR, ExternalUser, Grant, GroupRole, Key, Machine, Provider, Row, Secret, User,
};
use rollcall_core::Millis;
use rollcall_domain::users::jwt::{TokenKey, Tokens};
use rollcall_domain::users::rules::rank_of;
use rollcall_node::rights::{Account, Accounts, Denial, Identity, Permission};
use rollcall_platform::ip_network::Network;
use rollcall_settings::features::UserSettings;
use sha2::{Digest, Sha256};
use smol_str::SmolStr;

/// Beginning of each machine token.
pub const MACHINE_PREFIX: &str = "rollcall_";

/// Rows by their names.
pub type Rows = BTreeMap<Key, Row>;

/// The version of these rows; 0 when there are none.
pub(crate) fn version(rows: &Rows) -> u64 {
    match rows.get(&Key::Version) {
        Some(Row::Version(version)) => *version,
        _ => 0,
    }
}

/// The hash under which the store keeps a machine token. Tokens are random, so the hash need not be slow.
pub fn machine_hash(token: &str) -> Secret {
    Secret(URL_SAFE_NO_PAD.encode(Sha256::digest(token)))
}

/// All users, permissions and tokens.
pub struct Directory {
    /// The rows of the store.
    pub rows: Rows,
    /// What each user and each machine token may do.
    pub accounts: Arc<Accounts>,
    /// Signs and checks tokens of users.
    pub tokens: Tokens,
    /// Machine tokens by their hashes.
    by_hash: BTreeMap<String, (Machine, Vec<Network>)>,
    /// The roles of groups, with `admin_group`.
    pub(super) group_roles: BTreeSet<GroupRole>,
    /// What the setting `oidc_admin_group` gives.
    pub(super) admin_group: Option<GroupRole>,
    /// The names of the users of OIDC.
    by_subject: BTreeMap<SmolStr, SmolStr>,
}

impl Directory {
    /// Takes the rows. Keys of tokens in the settings replace those in the rows.
    pub(super) fn new(rows: Rows, settings: &UserSettings) -> Self {
        let set_keys = settings.token_keys.as_slice();
        let keys = match (set_keys, rows.get(&Key::TokenKeys)) {
            ([], Some(Row::TokenKeys(keys))) => keys
                .iter()
                .filter_map(|key| TokenKey::read(&key.0).ok())
                .collect(),
            _ => set_keys.to_vec(),
        };
        let admin_group = settings
            .oidc
            .as_ref()
            .and_then(|oidc| oidc.admin_group.as_deref());
        let admin_group = admin_group.map(|group| GroupRole {
            provider: Provider::Oidc,
            group: group.into(),
            role: ADMINISTRATOR.into(),
        });
        let (mut group_roles, mut by_subject) = (BTreeSet::from_iter(admin_group.clone()), BTreeMap::new());
        for row in rows.values() {
            match row {
                Row::GroupRole(mapping) => group_roles.extend([mapping.clone()]),
                Row::External(user) if !user.subject.is_empty() => {
                    by_subject.extend([(user.subject.clone(), user.name.clone())])
                }
                _ => {}
            }
        }
        let mut directory = Directory {
            group_roles,
            admin_group,
            by_subject,
            rows,
            accounts: Arc::default(),
            tokens: Tokens::new(keys),
            by_hash: BTreeMap::new(),
        };
        let by_hash = directory.machines().filter_map(|machine| {
            let networks: Result<_, _> = machine.networks.iter().map(|text| Network::read(text)).collect();
            Some((machine.hash.0.clone(), (machine.clone(), networks.ok()?)))
        });
        directory.by_hash = by_hash.collect();
        directory.accounts = Arc::new(directory.make_accounts(&settings.dns_roles));
        directory
    }

    fn make_accounts(&self, dns_roles: &BTreeSet<SmolStr>) -> Accounts {
        let mut of_role: BTreeMap<&SmolStr, Vec<Permission>> = BTreeMap::new();
        for grant in self.grants() {
            of_role
                .entry(&grant.role)
                .or_default()
                .extend(Permission::read(&grant.resource, &grant.action));
        }
        let of_role: BTreeMap<_, Arc<[_]>> = of_role
            .into_iter()
            .map(|(role, all)| (role, all.into()))
            .collect();
        let account = |roles: &BTreeSet<SmolStr>, created| Account {
            roles: roles.clone(),
            rank: roles.iter().map(|role| rank_of(role)).max().unwrap_or_default(),
            permissions: roles
                .iter()
                .filter_map(|role| of_role.get(role).cloned())
                .collect(),
            created,
            ..Account::default()
        };
        let mut accounts = Accounts {
            dns: Arc::new(account(dns_roles, 0)),
            locked: self
                .users()
                .filter(|user| user.is_locked)
                .map(|user| user.name.clone())
                .collect(),
            ..Accounts::default()
        };
        for user in self.users().filter(|user| !user.is_locked) {
            let account = Account {
                not_before: user.not_before,
                spared: user.spared,
                ..account(&self.roles_of(user), user.created)
            };
            accounts.users.insert(user.name.clone(), Arc::new(account));
        }
        for machine in self.machines() {
            let account = Account {
                expires: machine.expires.map(Millis),
                ..account(&machine.roles, machine.created)
            };
            accounts.machines.insert(machine.name.clone(), Arc::new(account));
        }
        accounts
    }

    /// The user with this name.
    pub fn user(&self, name: &str) -> Option<&User> {
        match self.rows.get(&Key::User(name.into())) {
            Some(Row::User(user)) => Some(user),
            _ => None,
        }
    }

    /// What LDAP or OIDC has last said about the user with this name.
    pub fn external(&self, name: &str) -> Option<&ExternalUser> {
        match self.rows.get(&Key::External(name.into())) {
            Some(Row::External(user)) => Some(user),
            _ => None,
        }
    }

    pub(super) fn user_of_subject(&self, subject: &str) -> Option<&User> {
        self.user(self.by_subject.get(subject)?)
    }

    /// All roles of a user: the own ones, and those of the groups.
    pub fn roles_of(&self, user: &User) -> BTreeSet<SmolStr> {
        let mappings = self
            .external(&user.name)
            .into_iter()
            .flat_map(|user| self.mappings(user));
        mappings
            .map(|mapping| &mapping.role)
            .chain(&user.roles)
            .cloned()
            .collect()
    }

    /// The roles that the groups of a user give.
    pub(super) fn mappings<'a>(&'a self, user: &'a ExternalUser) -> impl Iterator<Item = &'a GroupRole> {
        user.groups.iter().flat_map(move |group| {
            let first = GroupRole {
                provider: user.provider,
                group: group.clone(),
                role: SmolStr::default(),
            };
            self.group_roles
                .range(first..)
                .take_while(move |mapping| mapping.provider == user.provider && mapping.group == *group)
        })
    }

    /// Each role of a user with its origin, in words.
    pub(super) fn role_origins(&self, user: &ExternalUser) -> Vec<String> {
        let own = self.user(&user.name).into_iter().flat_map(|user| &user.roles);
        let of_groups = self
            .mappings(user)
            .map(|mapping| format!("{} (group {})", mapping.role, mapping.group));
        own.map(|role| format!("{role} (local)"))
            .chain(of_groups)
            .collect()
    }

    /// All users, by name.
    pub fn users(&self) -> impl Iterator<Item = &User> {
        self.rows.values().filter_map(|row| match row {
            Row::User(user) => Some(user),
            _ => None,
        })
    }

    /// All machine tokens, by name.
    pub fn machines(&self) -> impl Iterator<Item = &Machine> {
        self.rows.values().filter_map(|row| match row {
            Row::Machine(machine) => Some(machine),
            _ => None,
        })
    }

    /// All permissions, the oldest first.
    pub fn grants(&self) -> impl Iterator<Item = &Grant> {
        let all = self.rows.values().filter_map(|row| match row {
            Row::Grant(grant, given) => Some((*given, grant)),
            _ => None,
        });
        all.collect::<BTreeSet<_>>().into_iter().map(|(_, grant)| grant)
    }

    /// True when some user is an administrator.
    pub fn has_administrator(&self) -> bool {
        self.users().any(User::can_administer)
    }

    /// Checks a machine token that has come from this address at the wall time `now`.
    pub(super) fn machine(&self, token: &str, from: IpAddr, now: Millis) -> Result<Identity, Denial> {
        self.machine_with(&machine_hash(token), from, now)
    }

    /// The same for a session that was begun with the machine token `name`, which was created at `created`.
    pub(super) fn machine_of_session(
        &self,
        (name, created): (&str, u64),
        from: IpAddr,
        now: Millis,
    ) -> Result<Identity, Denial> {
        match self.rows.get(&Key::Machine(name.into())) {
            Some(Row::Machine(machine)) if machine.created == created => {
                self.machine_with(&machine.hash, from, now)
            }
            _ => Err(Denial::NoAccount),
        }
    }

    fn machine_with(&self, hash: &Secret, from: IpAddr, now: Millis) -> Result<Identity, Denial> {
        let (machine, networks) = self.by_hash.get(&hash.0).ok_or(Denial::Invalid)?;
        if !networks.is_empty() && !networks.iter().any(|network| network.has(from)) {
            return Err(Denial::Network);
        }
        if machine.expires.is_some_and(|end| end <= now.0) {
            return Err(Denial::Expired);
        }
        Ok(Identity::Machine(machine.name.clone(), machine.created))
    }
}
