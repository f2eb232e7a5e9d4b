//! Parsers that share no code with Rollcall, and a Spring application, read exactly the values that were set.

use std::collections::BTreeMap;
use std::fs;

use anyhow::{Context, Result, ensure};
use cluster_tests::command_line::rollcall_with;
use cluster_tests::users::TOKEN_FILE;
use cluster_tests::{Cluster, Http};
use fastrand::Rng;
use reqwest::Method;
use serde_json::{Value, json};

use crate::ecosystem::app::Site;
use crate::ecosystem::secrets::KEY;
use crate::ecosystem::steps::JVM_STARTS;

const N_SEEDS: u64 = 500;
/// Stands for the value. Each parser reads it as a text.
const WORD: &str = "VALUE";
/// What values are made of, with `¦` between the parts. The first seeds take each part alone.
const PARTS: &str = " ¦\t¦\n¦\r¦\r\n¦\"¦'¦\\¦#¦ #¦:¦: ¦-¦- ¦---¦...¦#---¦?¦,¦[¦]¦{¦}¦&¦*¦!¦|¦>¦<¦%¦@¦`¦=¦$¦~¦.¦_¦+¦/¦]]>¦-->¦<<¦&amp;¦\
    \\u0041¦\\t¦a¦e¦b: c¦0¦7¦-0¦1.5¦.5¦01234567¦2024_01¦1e3¦0x1F¦0b1¦1:30¦2024-01-01¦2024-1-1 1:02:03¦true¦True¦no¦null¦.inf¦.NaN¦\
    é¦密¦😀¦\u{a0}¦\u{2028}¦\u{2029}¦\u{3000}¦\u{feff}";
const YAML: &str = "\
plain: VALUE
commented: VALUE\t# é
inside: x VALUE/VALUE
after digit: 1VALUE
plain lines: x
  VALUE
  y
single: 'VALUE'
single lines: 'it''s \\
  VALUE
  y'
double: \"VALUE\"
double lines: \"\\\\VALUE
  VALUE\\
  VALUE\"
anchored: &a VALUE
alias: *a
tagged: !!str VALUE
flow: [VALUE, 'VALUE', {k: VALUE, l: \"VALUE\"}, m: VALUE]
list:
- VALUE
- k: |
    VALUE
  l:
    VALUE
- |-
  VALUE
kept: |+ # a > b

  x
    VALUE

# between
indented: |2
    x
  VALUE
folded: >
  x
  VALUE
  y
---
last: |
  VALUE";
/// `BARE` is a reference without quotes.
const JSON: &str = "{\"a\": \"VALUE\",\n\"b\\\"\": [\"\\\\VALUE é VALUE\", BARE], \"c\": BARE}";
const PROPERTIES: &str =
    "a=VALUE\nb : VALUE\nc VALUE\nd=x\\\\VALUE/VALUE\ne=x\\\n  VALUE\\\nVALUE\n# f\ng[]=VALUE,x\nh=VALUE";
const XML: &str = "<!DOCTYPE r [<!-- ' --><!ENTITY e \"x>\">]>\n<r a=\"VALUE\" b='>VALUE'><?p \"?><c>VALUE</c>\n\
    <d>]]VALUE> &e;]VALUE]></d><f><![CDATA[VALUE]]></f><g><![CDATA[<]]VALUE> ]VALUE]>]]></g></r>";

/// A node, and the token of `reader`, which receives all secrets.
struct World {
    cluster: Cluster,
    token: String,
    operator: Http,
    reader: Http,
}

impl World {
    async fn start() -> Result<Self> {
        let cluster = Cluster::builder(1)
            .with_login()
            .flag("--encryption-keys", KEY)
            .start()
            .await;
        let run = async |command: &str| {
            let printed =
                rollcall_with(cluster.node(0), TOKEN_FILE, &Vec::from_iter(command.split(' '))).await?;
            ensure!(printed.code == 0, "{command}: {printed:?}");
            Ok(printed.output.trim_end().to_owned())
        };
        cluster.all_vote().await;
        run("rights add reader public:*:config/* r").await?;
        run("rights add reader public:*:secret/* r").await?;
        let token = run("tokens add reader --roles reader").await?;
        Ok(World {
            operator: cluster.node(0).operator(),
            reader: cluster.node(0).http().with_token(&token),
            cluster,
            token,
        })
    }

    /// Adds a version, and returns its reference.
    async fn set(&self, name: &str, value: &str) -> Result<String> {
        let http = &self.operator;
        let request = http.request(Method::POST, &format!("/rollcall/v1/secret?name={name}&secret=s"));
        let added = http.send(request.json(&json!({"value": value}))).await?.json()?;
        Ok(added["reference"].as_str().context("no reference")?.to_owned())
    }

    /// Publishes a content, and returns what a recipient gets.
    async fn publish(&self, name: &str, content: &str) -> Result<String> {
        let http = &self.operator;
        http.send(http.publication("DEFAULT_GROUP", name, content))
            .await?
            .with_status(200)?;
        let query = format!("GET /nacos/v1/cs/configs?group=DEFAULT_GROUP&dataId={name}");
        Ok(self.reader.call(&query).await?.with_status(200)?.text)
    }
}

async fn run_java(site: &Site, class: &str, args: &[String]) -> Result<()> {
    let app = site.start(
        class,
        &["-Dfile.encoding=UTF-8".into()],
        &format!("ecosystem.spring.{class}"),
        args,
    )?;
    ensure!(app.wait_exit(3 * JVM_STARTS).await.success(), "{}", app.log());
    Ok(())
}

fn value_of(seed: u64) -> String {
    let parts = Vec::from_iter(PARTS.split('¦'));
    let mut random = Rng::with_seed(seed);
    let mixed: String = (0..random.usize(2..6))
        .map(|_| parts[random.usize(..parts.len())])
        .collect();
    parts
        .get(seed as usize)
        .copied()
        .unwrap_or(&mixed)
        .replace("${", "$")
}

/// True when `read` has the keys and texts of `model`, with `value` for each [`WORD`].
fn agrees(model: &Value, read: &Value, value: &str) -> bool {
    match (model, read) {
        (Value::Array(model), Value::Array(read)) => {
            model.len() == read.len()
                && model
                    .iter()
                    .zip(read)
                    .all(|(model, read)| agrees(model, read, value))
        }
        (Value::Object(model), Value::Object(read)) => {
            model.len() == read.len()
                && model
                    .iter()
                    .all(|(key, model)| read.get(key).is_some_and(|read| agrees(model, read, value)))
        }
        (Value::String(model), Value::String(read)) => model.replace(WORD, value) == *read,
        (Value::String(model), Value::Number(_) | Value::Bool(_)) => {
            !value.contains(char::is_whitespace)
                && (read.is_boolean() || !value.contains('e'))
                && serde_json::from_str::<Value>(&model.replace(WORD, value))
                    .is_ok_and(|wanted| wanted == *read)
        }
        _ => false,
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "run by scripts/test.sh ecosystem"]
async fn the_parsers_of_java_read_each_value_at_each_place_and_nothing_else_changes() -> Result<()> {
    let world = World::start().await?;
    let site = Site::beside(&world.cluster, "spring").await?;
    let folder = tempfile::tempdir()?;
    let path = |name: &str| folder.path().join(name);
    let templates = [
        ("unix.yaml", YAML.to_owned()),
        ("windows.yaml", format!("\u{feff}{YAML}\n").replace('\n', "\r\n")),
        ("unix.json", JSON.to_owned()),
        (
            "comments.json",
            format!("/* \" é */{JSON}").replace('\n', " // \"\r\n"),
        ),
        ("unix.properties", PROPERTIES.to_owned()),
        ("windows.properties", PROPERTIES.replace('\n', "\r\n")),
        ("unix.xml", XML.to_owned()),
        (
            "latin.xml",
            format!("<?xml version='1.0' encoding='ISO-8859-1'?>{XML}"),
        ),
    ];
    for (name, template) in &templates {
        fs::write(path(name), template.replace("BARE", "\"VALUE\""))?;
        for seed in 0..N_SEEDS {
            let name = format!("{seed}-{name}");
            let reference = world.set(&name, &value_of(seed)).await?;
            let content = template.replace("BARE", WORD).replace(WORD, &reference);
            fs::write(
                path(&name),
                world.publish(&name, &content).await.context(name.clone())?,
            )?;
        }
    }
    run_java(&site, "Parsers", &[folder.path().display().to_string()]).await?;
    let mut wrong = Vec::new();
    for reader in ["plain", "spring"] {
        let parsed = |name: &str| {
            let read = fs::read(path(&format!("{name}.{reader}")))?;
            anyhow::Ok(serde_json::from_slice::<Value>(&read)?)
        };
        for (name, _) in &templates {
            let model = parsed(name)?;
            ensure!(
                model.is_array() && model.to_string().contains(WORD),
                "{reader}, {name}: {model}"
            );
            for seed in 0..N_SEEDS {
                let (read, value) = (parsed(&format!("{seed}-{name}"))?, value_of(seed));
                // No escape keeps Spring from trimming a text of XML.
                let is_trimmed = reader == "spring" && name.ends_with(".xml") && value.trim_ascii() != value;
                if !is_trimmed && !agrees(&model, &read, &value) {
                    wrong.push(format!(
                        "{reader}, {name}, seed {seed}: {value:?} is read as {read}"
                    ));
                }
            }
        }
    }
    ensure!(wrong.is_empty(), "{}", wrong.join("\n"));
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "run by scripts/test.sh ecosystem"]
async fn spring_reads_a_pem_key_and_100_random_passwords() -> Result<()> {
    let world = World::start().await?;
    let mut site = Site::beside(&world.cluster, "spring").await?;
    site.log_in("spring.cloud.nacos", "reader", &world.token);
    let mut random = Rng::with_seed(1);
    let passwords = std::iter::repeat_with(|| String::from_iter((0..20).map(|_| random.char('!'..='~'))));
    let mut values = Vec::from_iter(passwords.filter(|password| !password.contains("${")).take(100));
    values.push(rcgen::KeyPair::generate()?.serialize_pem().trim_end().to_owned());
    values.extend(
        [
            "01234567",
            "2024_01",
            "a]]>b",
            "x7Kq]",
            "Ab\\tc1",
            "pä 密码",
            "Mail2\"\nvalues.added: \"x",
        ]
        .map(String::from),
    );
    let mut wanted = BTreeMap::new();
    let mut imports = Vec::new();
    for (extension, whole, entry, separator) in [
        ("yaml", "ALL\n", "values.KEY: VALUE", "\n"),
        ("yaml", "ALL\n", "values.KEY: \"VALUE\"", "\n"),
        ("yaml", "ALL\n", "values.KEY: 'VALUE'", "\n"),
        ("yaml", "ALL\n", "values.KEY: |-\n  VALUE", "\n"),
        ("properties", "ALL\n", "values.KEY=VALUE", "\n"),
        ("json", "{\"values\": {ALL}}", "\"KEY\": \"VALUE\"", ","),
        ("json", "{\"values\": {ALL}}", "\"KEY\": \"VALUE\" // c\n", ","),
        (
            "xml",
            "<values>ALL</values>",
            "<KEY>\n  <![CDATA[VALUE]]>\n</KEY>",
            "\n",
        ),
        ("xml", "<values>ALL</values>", "<KEY>VALUE</KEY>", "\n"),
    ] {
        // A content has at most 100 references.
        for some in values.chunks(100) {
            let name = format!("{}.{extension}", imports.len());
            let mut entries = Vec::new();
            for value in some {
                let key = format!("{extension}{}", wanted.len());
                entries.push(
                    entry
                        .replace("KEY", &key)
                        .replace(WORD, &world.set(&name, value).await?),
                );
                wanted.insert(key, value.clone());
            }
            world
                .publish(&name, &whole.replace("ALL", &entries.join(separator)))
                .await?;
            imports.push(format!("nacos:{name}"));
        }
    }
    let output = site.scratch().join("values.json");
    let args = [
        "--spring.config.name=bound".into(),
        "--spring.main.web-application-type=none".into(),
        format!("--spring.cloud.nacos.server-addr={}", site.servers()),
        format!("--spring.config.import={}", imports.join(",")),
        format!("--output={}", output.display()),
    ];
    run_java(&site, "Bound", &args).await?;
    let read: BTreeMap<String, String> = serde_json::from_slice(&fs::read(output)?)?;
    let pairs = wanted
        .iter()
        .map(|(key, value)| (key, Some(value), read.get(key)));
    let wrong = Vec::from_iter(pairs.filter(|(_, wanted, read)| wanted != read));
    ensure!(wrong.is_empty(), "{wrong:?}");
    assert_eq!(read.len(), wanted.len());
    Ok(())
}
