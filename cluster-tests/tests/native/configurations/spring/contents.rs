//! Makes contents as Spring applications have them, and edits them at random.

use std::fmt::Write;

use fastrand::Rng;

use super::reading::CONDITION;

pub(super) const PROFILES: [&str; 4] = ["dev", "test", "stage", "prod"];
/// Each document without a profile sets it, so their order counts.
pub(super) const SHARED_KEY: &str = "owner";
const SECTIONS: [&str; 3] = ["cache", "mail", "queue"];
const KEYS: [&str; 5] = ["url", "opens", "max-idle", "mode", "code"];
const VALUES: [&str; 20] = [
    "22:30",
    "18:30",
    "08:30",
    "0x1F",
    "1_000",
    "010",
    "0b11",
    "1e3",
    "1.10",
    "on",
    "no",
    "true",
    "80",
    "8080",
    "2027-01-04",
    "10.0.0.1",
    "30s",
    "jdbc:mysql://db/shop",
    "1:30.5",
    "fast",
];

/// A value, and whether YAML has it plain, in either quotes, or with a tag.
#[derive(Clone)]
struct Scalar(&'static str, usize);

type Pairs = Vec<(&'static str, Scalar)>;

#[derive(Clone)]
struct Route {
    id: String,
    timeout: Scalar,
    filters: Vec<String>,
}

#[derive(Clone)]
struct Document {
    profile: Option<&'static str>,
    /// The mapping that has its keys.
    section: &'static str,
    pairs: Pairs,
    /// Each is above the key with this index, or else at the end.
    comments: Vec<(usize, String)>,
    hosts: Vec<String>,
    routes: Vec<Route>,
    /// What an anchor shares with `client`.
    defaults: Pairs,
}

#[derive(Clone)]
pub(super) struct Content {
    pub(super) kind: &'static str,
    indent: usize,
    documents: Vec<Document>,
}

/// The same on all platforms.
fn below(random: &mut Rng, n: usize) -> usize {
    random.u32(..n.max(1) as u32) as usize
}

fn scalar(random: &mut Rng) -> Scalar {
    Scalar(VALUES[below(random, VALUES.len())], below(random, 6))
}

fn fresh(random: &mut Rng, start: &str) -> String {
    format!("{start}{}", random.u32(100_000..1_000_000))
}

fn route(random: &mut Rng) -> Route {
    Route {
        id: fresh(random, "shop"),
        timeout: scalar(random),
        filters: (0..below(random, 3)).map(|_| fresh(random, "Retry=")).collect(),
    }
}

fn document(random: &mut Rng, profile: Option<&'static str>, section: &'static str) -> Document {
    Document {
        profile,
        section,
        pairs: KEYS[..2 + below(random, 2)]
            .iter()
            .map(|key| (*key, scalar(random)))
            .collect(),
        comments: Vec::new(),
        hosts: (0..below(random, 3)).map(|_| fresh(random, "host")).collect(),
        routes: Vec::new(),
        defaults: Vec::new(),
    }
}

/// Adds, removes or moves an item.
fn edit_list<T>(random: &mut Rng, items: &mut Vec<T>, new: T) {
    let taken = (!items.is_empty() && random.bool()).then(|| items.remove(below(random, items.len())));
    let added = match (taken, below(random, 3)) {
        (Some(_), 0) => return,
        (Some(moved), 1) => moved,
        _ => new,
    };
    // People mostly append.
    let place = if random.bool() {
        items.len()
    } else {
        below(random, items.len() + 1)
    };
    items.insert(place, added);
}

impl Content {
    pub(super) fn new(random: &mut Rng) -> Self {
        let mut first = document(random, None, "db");
        first.routes = (0..2 + below(random, 3)).map(|_| route(random)).collect();
        first.defaults = vec![("timeout", scalar(random)), ("retries", scalar(random))];
        let mut content = Content {
            kind: if below(random, 3) == 0 {
                "properties"
            } else {
                "yaml"
            },
            indent: 2 + 2 * below(random, 2),
            documents: vec![first],
        };
        (0..2 + below(random, 3)).for_each(|_| content.add_document(random));
        content
    }

    fn add_document(&mut self, random: &mut Rng) {
        let new = match below(random, 3) {
            0 => (None, SECTIONS[below(random, SECTIONS.len())]),
            _ => (Some(PROFILES[below(random, PROFILES.len())]), "db"),
        };
        if self.documents.iter().all(|it| (it.profile, it.section) != new) {
            let place = 1 + below(random, self.documents.len());
            self.documents.insert(place, document(random, new.0, new.1));
        }
    }

    /// The content after one to three edits.
    pub(super) fn edited(&self, random: &mut Rng) -> Self {
        let mut content = self.clone();
        (0..=below(random, 3)).for_each(|_| content.edit(random));
        content
    }

    fn edit(&mut self, random: &mut Rng) {
        let (index, n_documents) = (below(random, self.documents.len()), self.documents.len());
        let kind = below(random, 14);
        let own = &mut self.documents[if kind < 5 { 0 } else { index }];
        let (pair, item, value) = (
            below(random, own.pairs.len()),
            below(random, own.routes.len()),
            scalar(random),
        );
        let (new_route, new_name) = (route(random), fresh(random, "new"));
        match kind {
            0 | 1 if own.routes.len() > 1 => edit_list(random, &mut own.routes, new_route),
            0..=2 => own.routes[item].timeout = value,
            3 => edit_list(random, &mut own.routes[item].filters, new_name),
            4 => own.defaults[below(random, 2)].1 = value,
            5 | 6 => own.pairs[pair].1.1 = value.1,
            7 => own.pairs[pair].1 = value,
            8 => {
                let key = KEYS[below(random, KEYS.len())];
                match own.pairs.iter().position(|(own, _)| *own == key) {
                    Some(place) if own.pairs.len() > 1 => drop(own.pairs.remove(place)),
                    Some(_) => {}
                    None => own.pairs.insert(pair + below(random, 2), (key, value)),
                }
            }
            9 => edit_list(random, &mut own.hosts, new_name),
            10 => own.comments.push((pair + below(random, 2), new_name)),
            11 if index > 0 && random.bool() => drop(self.documents.remove(index)),
            11 if index > 0 => self.documents.swap(index, 1 + below(random, n_documents - 1)),
            _ => self.add_document(random),
        }
    }

    pub(super) fn text(&self) -> String {
        let texts = self.documents.iter().map(|it| match self.kind {
            "yaml" => it.yaml(&" ".repeat(self.indent)),
            _ => it.properties(),
        });
        let texts: Result<Vec<_>, _> = texts.collect();
        texts
            .unwrap_or_default()
            .join(if self.kind == "yaml" { "---\n" } else { "#---\n" })
    }
}

impl Scalar {
    fn yaml(&self) -> String {
        match self.1 {
            0 => format!("\"{}\"", self.0),
            1 => format!("'{}'", self.0),
            2 => format!("!!str {}", self.0),
            _ => self.0.to_owned(),
        }
    }
}

impl Document {
    fn comments_at(&self, index: usize, indent: &str) -> String {
        let own = self.comments.iter().filter(|(at, _)| *at == index);
        own.map(|(_, text)| format!("{indent}# {text}\n")).collect()
    }

    fn yaml(&self, tab: &str) -> Result<String, std::fmt::Error> {
        let mut text = match self.profile {
            Some(name) => format!("spring:\n{tab}config.activate.on-profile: {name}\n"),
            None => format!("{SHARED_KEY}: {}\n", self.section),
        };
        if let [(first, one), (second, other)] = &self.defaults[..] {
            writeln!(text, "defaults: &shared\n{tab}{first}: &limit {}", one.yaml())?;
            writeln!(
                text,
                "{tab}{second}: {}\nclient:\n{tab}<<: *shared\n{tab}wait: *limit",
                other.yaml()
            )?;
        }
        writeln!(text, "{}:", self.section)?;
        for (index, (key, value)) in self.pairs.iter().enumerate() {
            writeln!(
                text,
                "{}{tab}{key}: {}",
                self.comments_at(index, tab),
                value.yaml()
            )?;
        }
        if !self.hosts.is_empty() {
            writeln!(text, "{tab}hosts: [{}]", self.hosts.join(", "))?;
        }
        text.push_str(if self.routes.is_empty() { "" } else { "\nroutes:\n" });
        for Route { id, timeout, filters } in &self.routes {
            writeln!(
                text,
                "{tab}- id: {id}\n{tab}  uri: lb://{id}\n{tab}  timeout: {}",
                timeout.yaml()
            )?;
            for (index, filter) in filters.iter().enumerate() {
                let key = if index == 0 {
                    format!("{tab}  filters:\n")
                } else {
                    String::new()
                };
                writeln!(text, "{key}{tab}  {tab}- {filter}")?;
            }
        }
        Ok(text + &self.comments_at(self.pairs.len(), ""))
    }

    fn properties(&self) -> Result<String, std::fmt::Error> {
        let mut text = match self.profile {
            Some(name) => format!("{CONDITION}={name}\n"),
            None => format!("{SHARED_KEY}={}\n", self.section),
        };
        for (index, (key, Scalar(value, style))) in self.pairs.iter().enumerate() {
            let sign = if *style == 0 { " = " } else { "=" };
            writeln!(
                text,
                "{}{}.{key}{sign}{value}",
                self.comments_at(index, ""),
                self.section
            )?;
        }
        for (index, host) in self.hosts.iter().enumerate() {
            writeln!(text, "{}.hosts[{index}]={host}", self.section)?;
        }
        for (n, Route { id, timeout, filters }) in self.routes.iter().enumerate() {
            writeln!(
                text,
                "routes[{n}].id={id}\nroutes[{n}].uri=lb://{id}\nroutes[{n}].timeout={}",
                timeout.0
            )?;
            for (index, filter) in filters.iter().enumerate() {
                writeln!(text, "routes[{n}].filters[{index}]={filter}")?;
            }
        }
        // Without the empty line, Spring takes the next `#---` for a part of the comment.
        let last = self.comments_at(self.pairs.len(), "");
        Ok(text + &last + if last.is_empty() { "" } else { "\n" })
    }
}
