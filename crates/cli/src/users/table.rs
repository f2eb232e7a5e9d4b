//! The table of the commands about users. Each command is one HTTP request, and each argument one of its parameters.

use self::Input::{File, Fixed, Flag, Named, Word};

/// Where the value of a parameter comes from. The first field is the name of the parameter.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Input {
    /// A required argument, with its help.
    Word(&'static str, &'static str),
    /// An option with the name of the parameter, with its help.
    Named(&'static str, &'static str),
    /// An option that names a file with the value: its name and its help. Other users of the machine see arguments.
    File(&'static str, &'static str, &'static str),
    /// An option that sets the parameter to false: its name and its help.
    Flag(&'static str, &'static str, &'static str),
    /// Always this value.
    Fixed(&'static str, &'static str),
}

/// One command.
#[derive(PartialEq, Eq, Debug)]
pub(super) struct Row {
    /// One word, or two for a command below another.
    pub(super) name: &'static str,
    pub(super) about: &'static str,
    /// Method and path below `/rollcall`.
    pub(super) request: (&'static str, &'static str),
    pub(super) inputs: &'static [Input],
    /// The fields of the answer that are printed as a table.
    pub(super) columns: &'static str,
}

const fn row(
    name: &'static str,
    request: (&'static str, &'static str),
    inputs: &'static [Input],
    columns: &'static str,
    about: &'static str,
) -> Row {
    Row {
        name,
        about,
        request,
        inputs,
        columns,
    }
}

/// The command that needs one of its two files.
pub(super) const SET_PASSWORD: &str = "users password";

// The other commands after which applications may need a restart.
pub(super) const ADD_USER: &str = "users add";
pub(super) const REVOKE: &str = "users revoke";
pub(super) const REMOVE_USER: &str = "users remove";
pub(super) const REMOVE_TOKEN: &str = "tokens remove";
pub(super) const ROTATE_KEY: &str = "tokens rotate-key";

/// The command whose resource may have the name of a namespace.
pub(super) const WHO_CAN: &str = "who-can";

const USER: Input = Word("username", "name of the user");
const ROLE: Input = Word(
    "role",
    "name of the role. ROLE_VIEWER, ROLE_OPERATOR, ROLE_AUDITOR and ROLE_ADMIN are built in",
);
const TOKEN: Input = Word("tokenName", "name of the machine token");
const ROLES: Input = Named("roles", "roles, separated by commas");
const PASSWORD: Input = File(
    "password",
    "password-file",
    "file with the password, - for standard input",
);
const HASH: Input = File(
    "passwordHash",
    "hash-file",
    "file with the bcrypt hash of the password",
);
const RIGHT: &[Input] = &[
    ROLE,
    Word(
        "resource",
        "such as 'dev:*:*', 'dev:*:naming/orders-*' or 'dev:SHOP:config/*.yaml'",
    ),
    Word("action", "r, w or rw"),
];

/// All commands.
#[rustfmt::skip]
pub(super) static ROWS: &[Row] = &[
    row("users", ("GET", "users"), &[], "username roles locked hasPassword", "Lists or changes users"),
    row(ADD_USER, ("POST", "users"), &[USER, PASSWORD, HASH, ROLES], "",
        "Creates a user. Without a password, the user needs a client certificate"),
    row(SET_PASSWORD, ("PUT", "users"),
        &[USER, PASSWORD, HASH, Flag("revokeTokens", "keep-tokens", "let present tokens work until their time is over")], "",
        "Sets the password of a user, and revokes the tokens. Restart the user's applications"),
    row("users lock", ("PUT", "users"), &[USER, Fixed("locked", "true")], "",
        "Refuses all calls of a user, and closes the connections"),
    row("users unlock", ("PUT", "users"), &[USER, Fixed("locked", "false")], "", "Lets a user and the present tokens work again"),
    row(REVOKE, ("PUT", "users"), &[USER, Fixed("revokeTokens", "true")], "",
        "Revokes all tokens of a user. Restart the user's applications"),
    row(REMOVE_USER, ("DELETE", "users"), &[USER], "", "Removes a user"),
    row("roles", ("GET", "roles"), &[], "role users tokens rights", "Lists roles, or changes the roles of a user"),
    row("roles add", ("POST", "roles"), &[USER, ROLE], "", "Gives a role to a user"),
    row("roles remove", ("DELETE", "roles"), &[USER, ROLE], "", "Takes a role from a user"),
    row("rights", ("GET", "rights"), &[], "role resource action", "Lists or changes the permissions of roles"),
    row("rights add", ("POST", "rights"), RIGHT, "", "Gives a permission to a role"),
    row("rights remove", ("DELETE", "rights"), RIGHT, "", "Takes a permission from a role"),
    row("tokens", ("GET", "tokens"), &[], "tokenName roles networks expiresAt", "Lists or changes machine tokens"),
    row("tokens add", ("POST", "tokens"),
        &[TOKEN, Named("roles", "required: one or more roles, separated by commas"),
            Named("networks", "where it is valid, such as 10.0.0.0/8 [default: everywhere]"),
            Named("seconds", "time for which the token is valid [default: no end]")], "",
        "Creates a machine token, and prints it. Nobody can show it again"),
    row(REMOVE_TOKEN, ("DELETE", "tokens"), &[TOKEN], "", "Revokes a machine token"),
    row(ROTATE_KEY, ("POST", "tokenKey"), &[], "",
        "Makes a new key for tokens of users. The former key is valid until the next rotation"),
    row(WHO_CAN, ("GET", "whoCan"),
        &[Word("action", "read or write"), Word("resource", "such as dev:DEFAULT_GROUP:naming/orders, cluster, users, or audit")],
        "kind name", "Lists the users and machine tokens that may do something"),
    ];
