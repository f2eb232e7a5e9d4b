//! Reads the YAML between the two lines `---` at the start of `SKILL.md`.

use rollcall_platform::files::saved_file::{self, with_unix_line_ends};
use serde::Deserialize;
use serde::de::DeserializeOwned;

/// Largest front matter, and largest `_meta.json` that is read, in bytes.
const MAX_BYTES: usize = 64 << 10;
/// Largest number of keys, values and brackets in front matter. Each counts again when an alias repeats it.
const MAX_EVENTS: usize = 20_000;

/// What a skill says about itself.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct FrontMatter {
    /// Its name, unchecked.
    pub name: String,
    /// When an agent should use it.
    pub description: String,
    /// Those that are given of `version`, `metadata.version`, and `version` in `_meta.json`.
    pub versions: Vec<String>,
}

#[derive(Default, Deserialize)]
struct Fields {
    name: Option<String>,
    description: Option<String>,
    version: Option<String>,
}

#[derive(Deserialize)]
struct Versioned {
    version: String,
}

#[derive(Deserialize)]
struct WithMetadata {
    metadata: Versioned,
}

impl FrontMatter {
    /// `meta` is the file `_meta.json`, or empty. The error says what is wrong with `text`.
    pub(super) fn read(text: &str, meta: &[u8]) -> Result<Self, String> {
        let text = with_unix_line_ends(text);
        let is_mark = |line: &&str| line.trim_end() == "---";
        let mut lines = text.trim_start().split_inclusive('\n');
        let is_open = lines.next().as_ref().is_some_and(is_mark);
        let n_lines = lines.clone().position(|line| is_mark(&line)).filter(|_| is_open);
        let n_lines = n_lines
            .ok_or("want front matter with `name` and `description` between two lines `---` at its start")?;
        // With the line break in place of the first mark, errors have the line numbers of the file.
        let yaml = String::from_iter(["\n"].into_iter().chain(lines.take(n_lines)));
        if yaml.len() > MAX_BYTES {
            return Err(format!("want at most {} KiB of front matter", MAX_BYTES >> 10));
        }
        let fields: Option<Fields> = parse(&yaml).map_err(|error| {
            let error = error.without_snippet().to_string();
            format!("its front matter cannot be read: {error}. A value with `: ` or ` #` needs quotes")
        })?;
        let fields = fields.unwrap_or_default();
        let given = |value: Option<String>| Some(value?.trim().to_owned()).filter(|it| !it.is_empty());
        // Other tools keep anything in these two places, so what is no version there is no mistake.
        let nested = parse::<WithMetadata>(&yaml).ok();
        let meta = saved_file::decode(meta, MAX_BYTES as u64).unwrap_or_default();
        let others = [nested.map(|it| it.metadata), serde_json::from_str(&meta).ok()];
        let versions = [fields.version]
            .into_iter()
            .chain(others.map(|it| Some(it?.version)));
        Ok(FrontMatter {
            name: given(fields.name).ok_or("its front matter has no `name`")?,
            description: given(fields.description).ok_or("its front matter has no `description`")?,
            versions: versions.filter_map(given).collect(),
        })
    }
}

/// With the default budget, twelve lines of aliases would take 140 MB.
fn parse<T: DeserializeOwned>(yaml: &str) -> Result<T, serde_saphyr::Error> {
    let options = serde_saphyr::options! {
        budget: serde_saphyr::budget! {
            max_events: MAX_EVENTS,
            max_total_scalar_bytes: 16 * MAX_BYTES,
        },
    };
    serde_saphyr::from_str_with_options(yaml, options)
}
