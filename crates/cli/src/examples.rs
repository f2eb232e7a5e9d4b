//! The examples at the end of the help of commands.
//!
//! They stand in one list, because several commands share the type of their arguments, and those for users have no type.

use clap::Command;

/// Each line is shown in the help of the command with which it begins. `examples_tests.rs` parses each.
pub(crate) const EXAMPLES: &[&str] = &[
    // What is registered, and what has happened.
    "rollcall status",
    "rollcall status -n prod --exit-code",
    "rollcall services -n prod",
    "rollcall services -A --state down",
    "rollcall instances orders",
    "rollcall instances --ip 10.0.0.0/24",
    "rollcall clients --application orders",
    "rollcall clients --busiest --errors",
    "rollcall why orders",
    "rollcall why 10.0.0.7:8080",
    "rollcall events orders --since 2h",
    "rollcall events -A --kind down,unhealthy --since 30m",
    "rollcall webhooks add deploy https://ci.example.com/hooks/rollcall",
    "rollcall webhooks add on-call --format slack --url-file url.txt --type service.empty",
    // Traffic.
    "rollcall disable orders 10.0.0.7:8080 --for 10m --reason 'heap dump'",
    "rollcall enable orders 10.0.0.7:8080",
    "rollcall enable 10.0.0.7",
    "rollcall quarantine orders 10.0.0.7:8080 --for 1h --reason 'returns wrong prices'",
    "rollcall quarantine 10.0.0.7 --dry-run",
    "rollcall weight orders 10.0.0.7:8080 0.1 --for 30m",
    "rollcall weight orders 10.0.0.7:8080 reset",
    "rollcall fallbacks set -n feature-1 --to dev",
    "rollcall fallbacks set orders -n prod --to prod@west --min-instances 2 --dry-run",
    "rollcall sites set west https://w1:8848 https://w2:8848 -n prod --token-file west.token",
    "rollcall sites drain -n prod --for 4h",
    "rollcall sites drain -n prod --undo",
    "rollcall register web :8080 --when-listening -- ./server",
    "rollcall register db 10.0.0.5:5432 --persistent",
    "rollcall deregister db 10.0.0.5:5432",
    // Configurations.
    "rollcall config list -n prod",
    "rollcall config list 'orders*' -A",
    "rollcall config get orders.yaml -n prod",
    "rollcall config get orders.yaml --version 3 > former.yaml",
    "rollcall config put orders.yaml new.yaml -n prod --check --note 'raise the pool size'",
    "rollcall config put orders.yaml new.yaml -n prod --dry-run",
    "rollcall config edit orders.yaml -n test --check",
    "rollcall config search redis-old -A",
    "rollcall config diff app.yaml new.yaml",
    "rollcall config diff -n test --against prod",
    "rollcall config history orders.yaml -n prod",
    "rollcall config history orders.yaml --key spring.datasource.url",
    "rollcall config undo orders.yaml -n prod",
    "rollcall config rollback orders.yaml 3 -n prod --note 'the new pool is too small'",
    "rollcall config gray put orders.yaml new.yaml --ip 10.0.0.7,10.0.0.8",
    "rollcall config gray put orders.yaml new.yaml --tag canary",
    "rollcall config take-over app.yaml feature.new -n prod --from test",
    "rollcall secrets set orders.yaml db -n prod --value-file db-password",
    "rollcall namespaces add prod --name Production --production",
    // The AI registry.
    "rollcall prompts put greeting greeting.txt --description 'Opens a chat'",
    "rollcall prompts put greeting greeting.txt --as 2.0.0 --note 'asks for the order number'",
    "rollcall skills download code-review 1.2.0 draft.zip",
    "rollcall skills label code-review stable 1.2.0",
    "rollcall skills label code-review canary --remove",
    // The cluster.
    "rollcall drain n1:8848 --wait 2m",
    "rollcall drain n1:8848 --undo",
    "rollcall backup /backups/rollcall.jsonl",
    "rollcall backup --without-credentials - | gzip > staging.jsonl.gz",
    "rollcall restore /backups/rollcall.jsonl --enable-webhooks",
    "rollcall restore staging.jsonl.gz --merge",
    // Users.
    "rollcall users add ann --roles ROLE_OPERATOR --password-file ann.password",
    "rollcall rights add shop 'prod:*:naming/*' rw",
    "rollcall rights add shop 'prod:*:config/orders.yaml' r",
    "rollcall tokens add orders --roles shop > orders.token",
    "rollcall tokens add-app pay -n prod --save pay.token",
    "rollcall audit -n prod --since 14d --until 7d",
    "rollcall tokens add prometheus --roles ROLE_VIEWER --networks 10.1.0.0/16",
    "rollcall login --node https://n1:8848,https://n2:8848 --tls-authority ca.pem --user ann",
    "rollcall login --profile ci --node n1:8848 --operator-token-file ci.token",
];

/// Ends the help of `command`, and of all commands below it, with their examples. `parent` has the words before its name, such
/// as `rollcall config`.
pub(crate) fn with_examples(command: Command, parent: &str) -> Command {
    let path = format!("{parent} {}", command.get_name());
    let mut lines = Vec::new();
    for example in EXAMPLES {
        if is_example_of(&command, &path, example) {
            lines.push(*example);
        }
    }
    let command = command.mut_subcommands(|below| with_examples(below, &path));
    let heading = match lines.len() {
        0 => return command,
        1 => "Example",
        _ => "Examples",
    };
    let examples = format!("{heading}:\n  {}", lines.join("\n  "));
    let text = match command.get_after_help() {
        Some(remarks) => format!("{remarks}\n\n{examples}"),
        None => examples,
    };
    command.after_help(text)
}

/// True when `example` begins with the words of `path`, and does not go on with a subcommand.
fn is_example_of(command: &Command, path: &str, example: &str) -> bool {
    let Some(rest) = example.strip_prefix(path) else {
        return false;
    };
    let next_word = rest.split(' ').nth(1).unwrap_or_default();
    rest.is_empty() || (rest.starts_with(' ') && command.find_subcommand(next_word).is_none())
}
