//! The arguments of `rollcall config`.

use clap::Command;
use rollcall_domain::configs::draft::KINDS;

use crate::common_flags::{all_namespaces, file, group, json, limit, namespace, option, switch, word};
use crate::library::http_flag;

/// Describes the command.
pub(crate) fn describe() -> Command {
    let kind = option(
        "type",
        "type",
        "json, yaml, properties, toml, xml, html, text [default: by the name]",
    );
    let kind = kind.value_parser(KINDS).hide_possible_values(true);
    let md5 = option("md5", "md5", "publish only if the present text has this MD5");
    let entry = option(
        "entry",
        "number",
        "a former text: the number of an entry that `history` shows",
    );
    let search = many(
        "search",
        "Finds the lines that have a text, in upper or lower case",
    )
    .arg(word("text", "what to look for"))
    .args([
        all_namespaces(),
        group("only this group"),
        limit("only the first configurations"),
        json(),
    ]);
    let watch = one("watch", "Prints the text now and after each change, until Ctrl-C").args([
        json().help("print one line of JSON for each version"),
        http_flag(),
    ]);
    Command::new("config")
        .about("Reads and changes the configurations of applications")
        .subcommand_required(true)
        .arg_required_else_help(true)
        .disable_help_subcommand(true)
        .subcommand(many("list", "Lists the configurations of a namespace, then its gray releases").arg(json()))
        .subcommand(one("get", "Prints the text of a configuration").arg(entry))
        .subcommand(
            one("put", "Publishes the text in a file. All but the text stays as it is")
                .arg(file("the text, - for standard input").required(true))
                .args([kind, md5]),
        )
        .subcommand(one("edit", "Opens a configuration in $VISUAL or $EDITOR, and publishes the new text"))
        .subcommand(
            one("remove", "Removes a configuration, with its gray releases")
                .alias("delete")
                .arg(option("note", "text", "why, for the history")),
        )
        .subcommands([search, watch, diff()])
        .subcommand(one("listeners", "Lists who listens to a configuration, and who has the present text").arg(json()))
        .subcommand(one("history", "Lists all changes with their authors, the newest first").arg(json()))
        .subcommand(one("undo", "Takes back the last change. A second time brings the change back"))
        .subcommand(import())
        .subcommand(
            many("export", "Saves the configurations of a namespace in a zip file")
                .arg(file("the zip file, - for standard output").required(true)),
        )
        .subcommand(Command::new("complete").about("Declares the import from a former server complete").after_help(
            "With the setting awaits_import, no client hears before that a configuration does not exist.",
        ))
}

/// A command about one configuration.
fn one(name: &'static str, about: &'static str) -> Command {
    many(name, about).args([
        word("data_id", "name of the configuration"),
        group("group [default: DEFAULT_GROUP]"),
    ])
}

/// A command about a namespace.
fn many(name: &'static str, about: &'static str) -> Command {
    Command::new(name).about(about).arg(namespace())
}

fn diff() -> Command {
    many(
        "diff",
        "Shows the last change, or what differs from a file or another namespace",
    )
    .arg(
        word("data_id", "name of the configuration")
            .required(false)
            .required_unless_present("against"),
    )
    .arg(file("the text to compare with, - for standard input").conflicts_with("against"))
    .arg(group("group [default: DEFAULT_GROUP; all without a data id]"))
    .arg(option(
        "against",
        "namespace",
        "compare with this namespace, by key where that is possible",
    ))
    .arg(switch(
        "exit_code",
        "exit with 1 if something differs, and with 2 for an error",
    ))
    .arg(json().requires("against"))
    .after_help(
        "Examples:\n  rollcall config diff app.yaml new.yaml\n  rollcall config diff -n test --against prod",
    )
}

fn import() -> Command {
    let policy = option("policy", "policy", "abort, skip or overwrite what exists")
        .value_parser(["abort", "skip", "overwrite"])
        .hide_possible_values(true)
        .default_value("abort")
        .conflicts_with("from");
    let from = option(
        "from",
        "url",
        "take over a Nacos server, such as http://10.0.0.1:8848/nacos",
    );
    let user = option(
        "user",
        "name",
        "user of that server; ROLLCALL_USER names the one here",
    )
    .requires("password_file");
    let password = option("password_file", "path", "file with the password of that user");
    let overwrite = switch("overwrite", "replace also texts that were changed here").conflicts_with("policy");
    let check = switch(
        "check",
        "change nothing; say what would be imported, and what would fail",
    );
    let source = file("the zip file or the dump, - for standard input");
    many(
        "import",
        "Imports a zip file, an SQL dump of Nacos, or a running Nacos server",
    )
    .arg(source.required_unless_present("from").conflicts_with("from"))
    .args([policy, from, user, password, overwrite, check])
    .after_help(
        "A repetition goes on where the import has stopped. From a server, all namespaces come, and newer\n\
             texts replace older ones, but no text that was changed here.",
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_import_comes_from_a_file_or_from_a_server_and_a_diff_needs_two_sides() {
        for (arguments, is_right) in [
            ("import f --policy skip", true),
            ("import f --check --overwrite", true),
            (
                "import --from http://a:1 --user u --password-file p --check",
                true,
            ),
            ("import", false),
            ("import f --from http://a:1", false),
            ("import f --overwrite --policy skip", false),
            ("import --from http://a:1 --user u", false),
            ("diff --against prod", true),
            ("diff a --against prod --json", true),
            ("diff", false),
            ("diff a f --against prod", false),
            ("get", false),
            ("", false),
        ] {
            let words = ["config"].into_iter().chain(arguments.split_whitespace());
            assert_eq!(
                describe().try_get_matches_from(words).is_ok(),
                is_right,
                "{arguments}"
            );
        }
    }
}
