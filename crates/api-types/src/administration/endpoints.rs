//! The endpoints for the session, the cluster, namespaces and users.

use super::access_log::{AccessLogQuery, AccessLogSummary};
use super::audit::{AuditEntry, AuditQuery, BackupQuery};
use super::cluster::{
    Agreement, AtNode, ClientMove, ClusterNode, LogFilter, LogLevelChange, MovedClients, NodeSettings,
    Repair, StoreMemberId, StoreStatus, Switch, SwitchName, SwitchValue,
};
use super::namespaces::{Namespace, NamespaceId, NamespaceTexts, NewNamespaceId};
use super::providers::{
    DeviceCode, DeviceLogin, DeviceProgress, GroupRole, ListedGroupRole, LoginCheck, LoginCheckRequest,
    OidcRedirect,
};
use super::session::{FirstPassword, IssuedTokens, PasswordChange, Session, SignInRequest, TokenRequest};
use super::users::{
    Account, AccountName, CreatedToken, MachineToken, NewMachineToken, NewUser, Permission, Role, User,
    UserChange, Warnings, WhoCanQuery,
};
use crate::Conditional;
use crate::endpoint::{Json, JsonLines, NoQuery, Nothing};
use crate::page::{Page, Paging};

crate::endpoints! {
    /// Tells who the caller is and what the caller may do. Needs no credentials.
    GetSession: GET "session" (NoQuery, Nothing) -> Json<Session>;
    /// Signs in, and sets the cookie of a session that all nodes accept.
    ///
    /// The cookie counts only in requests with the header `X-Rollcall-Request`.
    SignIn: POST "session" (NoQuery, Json<SignInRequest>) -> Json<Session>;
    /// Ends the session at all nodes, and removes its cookie. Other sessions and tokens of its user stay valid.
    SignOut: DELETE "session" (NoQuery, Nothing) -> Nothing;
    /// Issues a token for a password or for a refresh token, as `rollcall login` uses them.
    IssueToken: POST "session/token" (NoQuery, Json<TokenRequest>) -> Json<IssuedTokens>;
    /// Begins a login of a browser at the OIDC provider, and sets a cookie for ten minutes.
    ///
    /// When the browser is back, send `code` and `state` to `POST session` of any node.
    BeginOidcLogin: POST "session/oidc" (NoQuery, Nothing) -> Json<OidcRedirect>;
    /// Begins a login at the OIDC provider for a program without a browser (RFC 8628).
    BeginDeviceLogin: POST "session/device" (NoQuery, Nothing) -> Json<DeviceLogin>;
    /// Issues a token once the user has confirmed a device login.
    PollDeviceLogin: POST "session/device/token" (NoQuery, Json<DeviceCode>) -> Json<DeviceProgress>;
    /// Changes the caller's own password, and ends the other sessions and tokens of the user.
    ChangePassword: PUT "session/password" (AccountName, Json<PasswordChange>) -> Nothing;
    /// Creates the first administrator.
    ///
    /// Send the setup secret from the log of this node, or its operator token, as `Authorization: Bearer`.
    CreateFirstAdministrator: POST "session/administrator" (NoQuery, Json<FirstPassword>) -> Json<User>;
    /// Gives this document. Needs no credentials.
    GetOpenApi: GET "openapi.json" (NoQuery, Nothing) -> Json<serde_json::Value>;

    /// Lists the namespaces in which the caller may do anything, the default one first.
    ListNamespaces: GET "namespaces" (Paging, Nothing) -> Json<Page<Namespace>>;
    /// Creates a namespace, also one that is in use already.
    CreateNamespace: POST "namespace" (NewNamespaceId, Json<NamespaceTexts>) -> Json<Namespace>;
    /// Changes the name or the description of a namespace.
    UpdateNamespace: PUT "namespace" (Conditional<NamespaceId>, Json<NamespaceTexts>) -> Json<Namespace>;
    /// Removes a namespace that has no services and no configurations.
    RemoveNamespace: DELETE "namespace" (Conditional<NamespaceId>, Nothing) -> Nothing;

    /// Lists the members of the cluster.
    ListNodes: GET "nodes" (Paging, Nothing) -> Json<Page<ClusterNode>>;
    /// Shows the settings of a node, without secrets.
    GetNodeSettings: GET "node/settings" (AtNode, Nothing) -> Json<NodeSettings>;
    /// Shows the levels of the log of a node.
    GetLogFilter: GET "node/log" (AtNode, Nothing) -> Json<LogFilter>;
    /// Sets a level of the log of a node, until its process ends.
    SetLogLevel: PUT "node/log" (Conditional<AtNode>, Json<LogLevelChange>) -> Json<LogFilter>;
    /// Asks gRPC clients of a node to move to other members.
    MoveClients: POST "node/move" (AtNode, Json<ClientMove>) -> Json<MovedClients>;
    /// Drains a node: its gRPC clients move to the other members, and it takes no new ones.
    ///
    /// The drain outlasts restarts. The node stays a member and serves HTTP. While no other member takes clients, it does.
    DrainNode: PUT "node/drain" (AtNode, Nothing) -> Json<MovedClients>;
    /// Ends the drain of a node.
    EndDrain: DELETE "node/drain" (AtNode, Nothing) -> Nothing;
    /// Lets each member with clearly more clients than the mean send up to a tenth of them to the others.
    EvenOut: POST "nodes/even-out" (NoQuery, Nothing) -> Json<MovedClients>;
    /// Shows the replicated store, as one node sees it.
    GetStore: GET "store" (AtNode, Nothing) -> Json<StoreStatus>;
    /// Removes a member from the store for ever. It must be silent, or off the member list.
    RemoveStoreMember: DELETE "store/member" (StoreMemberId, Nothing) -> Nothing;
    /// Compares the instances, the operator data and the stores of all members. Takes up to a few seconds.
    CheckAgreement: GET "agreement" (NoQuery, Nothing) -> Json<Agreement>;
    /// Lists the last repairs of all members, the newest first.
    ListRepairs: GET "repairs" (Paging, Nothing) -> Json<Page<Repair>>;
    /// Lists the switches.
    ListSwitches: GET "switches" (Paging, Nothing) -> Json<Page<Switch>>;
    /// Sets a switch on all nodes.
    SetSwitch: PUT "switch" (Conditional<SwitchName>, Json<SwitchValue>) -> Json<Switch>;

    /// Lists the users.
    ListUsers: GET "users" (Paging, Nothing) -> Json<Page<User>>;
    /// Creates a user.
    CreateUser: POST "user" (AccountName, Json<NewUser>) -> Json<Warnings>;
    /// Changes the password, the roles or the lock of a user, or revokes the user's tokens.
    UpdateUser: PUT "user" (Conditional<AccountName>, Json<UserChange>) -> Json<Warnings>;
    /// Removes a user.
    RemoveUser: DELETE "user" (Conditional<AccountName>, Nothing) -> Nothing;
    /// Lists the roles, with their holders and permissions.
    ListRoles: GET "roles" (Paging, Nothing) -> Json<Page<Role>>;
    /// Gives a permission to a role. Nobody needs to have the role yet.
    AddPermission: POST "permission" (Permission, Nothing) -> Json<Warnings>;
    /// Takes a permission from a role.
    RemovePermission: DELETE "permission" (Permission, Nothing) -> Nothing;
    /// Lists the users and machine tokens that may read or write something.
    WhoCan: GET "who-can" (WhoCanQuery, Nothing) -> Json<Page<Account>>;
    /// Lists the roles that groups of LDAP and OIDC give.
    ListGroupRoles: GET "group-roles" (Paging, Nothing) -> Json<Page<ListedGroupRole>>;
    /// Gives a role to the members of a group, also to those who have logged in already.
    AddGroupRole: POST "group-role" (GroupRole, Nothing) -> Json<Warnings>;
    /// Takes a role from a group.
    RemoveGroupRole: DELETE "group-role" (GroupRole, Nothing) -> Nothing;
    /// Tries the settings of this node for LDAP and OIDC step by step. Creates no user.
    CheckLogin: POST "login-check" (NoQuery, Json<LoginCheckRequest>) -> Json<LoginCheck>;
    /// Lists the machine tokens.
    ListTokens: GET "tokens" (Paging, Nothing) -> Json<Page<MachineToken>>;
    /// Creates a machine token.
    CreateToken: POST "token" (AccountName, Json<NewMachineToken>) -> Json<CreatedToken>;
    /// Revokes a machine token.
    RemoveToken: DELETE "token" (Conditional<AccountName>, Nothing) -> Nothing;
    /// Makes a new key for the tokens and sessions of users. Those of the present key stay valid, and older ones end.
    RotateTokenKey: POST "token-key" (NoQuery, Nothing) -> Nothing;

    /// Lists the entries of the audit logs of all members, the newest first.
    ListAudit: GET "audit" (AuditQuery, Nothing) -> Json<Page<AuditEntry>>;
    /// Sums up the access logs of all members: each different request once, with its count.
    ///
    /// The switch `accessLog` starts the log.
    SummarizeAccessLog: GET "access-log" (AccessLogQuery, Nothing) -> Json<AccessLogSummary>;
    /// Downloads a backup, for `rollcall restore`.
    DownloadBackup: GET "backup" (BackupQuery, Nothing) -> JsonLines;
}
